import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session, type SyncReport, tabletFromArrays } from "@ringtide/client";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { Link } from "../../support/link.ts";
import { runScript, Script } from "../../support/scripts.ts";

let source: LocalClusterState;
let target: LocalClusterState;
let from: Session;
let to: Session;
beforeAll(async () => {
  source = await startTestCluster({ nodes: 1 });
  // The target has one node, because the sync client would connect to other nodes directly, bypassing the link.
  target = await startTestCluster({ nodes: 1 });
  from = await connect({ addresses: [source.nodes[0]?.rpc ?? ""] });
  to = await connect({ addresses: [target.nodes[0]?.rpc ?? ""] });
});
afterAll(async () => {
  for (const session of [from, to]) await session?.close();
  for (const state of [source, target]) await endTestCluster(state);
});

const DEVICES = Array.from({ length: 100 }, (_, i) => `root.line.d${i}`);
const ROWS = 1000;
const PERIOD_SECONDS = 8;

const random = new SeededRandom(SEED);

/** Creates incompressible rows of about 8 bytes each. */
function backlogOf(device: string) {
  const times = Array.from({ length: ROWS }, (_, i) => i);
  const values = times.map(() => random.unit() * 1e9);
  return tabletFromArrays({ device, times, columns: [{ name: "s", type: "DOUBLE", values }] });
}

async function countOf(condition: string): Promise<number> {
  const rows = await (await to.execute(`SELECT count(s) FROM root.line.*${condition}`)).toArray();
  return (rows[0]?.values ?? []).reduce<number>((sum, count) => sum + Number(count), 0);
}

it("sends new rows within two periods, ahead of most of the backlog from an outage", async () => {
  for (const device of DEVICES) await from.insert(backlogOf(device));
  const { port } = addressOf(target.nodes[0]?.sync ?? "");
  const link = await Link.to(port, { bytesPerSecond: 20_000, delayMs: 20 });
  onTestFinished(() => link.close());
  const start = (port: number, ...more: string[]) =>
    new Script("start-sync-client.sh", [
      ...["--server_port", `${port}`, "--target_path", "root", "--home", source.directory],
      ...["--data_dirs", source.nodes[0]?.dataDirectory ?? "", ...more],
    ]);
  const client = start(link.port, "--sync_period_in_second", `${PERIOD_SECONDS}`);
  onTestFinished(() => client.end());
  await expect.poll(() => countOf(""), { timeout: 20_000 }).toBeGreaterThan(0);
  for (const device of DEVICES) await from.execute(`INSERT INTO ${device}(time, s) VALUES (${ROWS + 1}, 1)`);
  const newest = () => countOf(` WHERE time > ${ROWS}`);
  await expect.poll(newest, { timeout: 2000 * PERIOD_SECONDS }).toBe(DEVICES.length);
  expect(await countOf("")).toBeLessThan((DEVICES.length * ROWS) / 2);
  const { host, port: endpoint } = addressOf(source.nodes[0]?.rpc ?? "");
  const report = await runScript("nodetool.sh", ["-h", host, "-p", `${endpoint}`, "sync", "--json"]);
  expect((JSON.parse(report.out) as SyncReport).copies).toMatchObject([{ state: "sends" }]);
  // Send the rest without the slow link, to save time.
  await client.end();
  expect(await start(port, "--once").finished()).toMatchObject({ code: 0 });
  expect(await countOf("")).toBe(DEVICES.length * (ROWS + 1));
});
