import { existsSync, rmSync, writeFileSync } from "node:fs";
import { addressOf, killNode, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { Script, temporaryDirectory } from "../../support/scripts.ts";

it("waits for a node that is killed and comes back", async () => {
  const cluster = await startTestCluster({ nodes: amount(1, 3) });
  onTestFinished(() => endTestCluster(cluster));
  const cwd = temporaryDirectory();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const rows = Array.from({ length: 20_000 }, (_, i) => `${i},${i}\n`);
  writeFileSync(`${cwd}/long.csv`, `Time,root.a.d.v(INT32)\n${rows.join("")}`);
  const { host, port } = addressOf(rpcAddresses(cluster)[0] ?? "");
  const script = new Script("import-csv.sh", ["-h", host, "-p", String(port), "-batch", "20", "long.csv"], { cwd });
  onTestFinished(() => script.end());
  await eventually(
    "the import has begun",
    () => existsSync(`${cwd}/long.csv.progress`) || script.child.exitCode !== null,
  );
  await killNode(cluster.directory, 1);
  await restartNode(cluster.directory, 1);
  expect(await script.finished()).toMatchObject({ code: 0, out: "imported 20,000 rows of long.csv\n" });
  const session = await connect({ addresses: rpcAddresses(cluster) });
  onTestFinished(() => session.close());
  const count = await session.execute("SELECT count(v) FROM root.a.d", { consistency: "strong" });
  expect(await count.toArray()).toMatchObject([{ values: [20_000n] }]);
});
