import { rmSync, writeFileSync } from "node:fs";
import { freePort } from "@ringtide/testkit/testing";
import { afterAll, expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

const cwd = temporaryDirectory();
afterAll(() => rmSync(cwd, { recursive: true }));
for (const name of ["owner-key", "a.tsfile"]) writeFileSync(`${cwd}/${name}`, "x");
writeFileSync(`${cwd}/a.csv`, "Time,root.a.d.s\n2026-01-01T00:00:00Z,1\n");

it.each([
  ["set-root-password.sh", "--data", "."],
  ["start-cli.sh", "-e", "SHOW VERSION"],
  ["import-csv.sh", "-f", "a.csv"],
  ["export-csv.sh", "-td", ".", "-q", "SELECT s FROM root.a.d"],
  ["export-parquet.sh", "lake"],
  ["load-tsfile.sh", "a.tsfile"],
])("%s takes the port from -h HOST:PORT", async (script, ...words) => {
  const node = `127.0.0.1:${await freePort()}`;
  const { err } = await runScript(script, ["-h", node, ...words], { cwd, env: { RINGTIDE_NEW_PASSWORD: "secret" } });
  expect(err).toMatch(new RegExp(`^NET_UNREACHABLE: cannot connect to ${node}: `, "m"));
});

it("the shell fails over to the next node of -h when one is down", async () => {
  const nodes = [`127.0.0.1:${await freePort()}`, ...rpcAddresses(await sharedCluster({ nodes: 1 }))];
  expect(await runScript("start-cli.sh", ["-h", nodes.join(), "-e", "SHOW VERSION"])).toMatchObject({ code: 0 });
});
