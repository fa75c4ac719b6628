import { once } from "node:events";
import { createServer } from "node:net";
import { addressOf } from "@ringtide/cli";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

it("doctor names a port that is in use, rejected lines and truncated timestamps", async () => {
  const port = await freePort();
  const other = createServer().listen(port, "127.0.0.1");
  onTestFinished(() => void other.close());
  await once(other, "listening");
  const cluster = await startTestCluster({ nodes: 1, flags: { mqtt_port: String(port) } });
  onTestFinished(() => endTestCluster(cluster));
  const { rpc = "", influx } = cluster.nodes[0] ?? {};
  const write = async (body: string) => (await fetch(`http://${influx}/write?db=a`, { method: "POST", body })).status;
  await expect.poll(() => write("m v=1 1000000000")).toBe(204);
  await expect.poll(() => write('m v=2 2000000001\nm v="\u001b[2J" 3000000000')).toBe(400);

  const { code, out } = await runScript("nodetool.sh", ["-p", String(addressOf(rpc).port), "doctor"]);
  const text = out.replaceAll(/\n +/g, " ");
  expect(code).toBe(1);
  expect(text).toContain(`port-not-open: node 1 could not open mqtt_port (${port})`);
  expect(text).toMatch(/writes-refused: node 1 rejected line protocol data with TYPE_MISMATCH .*root\.a\.m\.v/);
  expect(text).toMatch(/line protocol: \d+ points written.* adjusted \(timeTruncated\).* precision \(ms\)/);
  expect(out).not.toContain("\u001b");
});
