import { addNode, addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type GroupsReport, operate, type Session } from "@ringtide/client";
import { amount, eventually, isFull, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { COLUMNS, SyncWriter } from "../../robustness/support/sync-writer.ts";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { LINK_ADDRESS, Sites, TARGET } from "../../support/sites.ts";

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.line${i % 3}.d${i}`);
/** Rows per device before the link goes down. The same number is written while it is down. */
const ROWS = amount(20_000, 150_000);
const BYTES_PER_SECOND = amount(1_000_000, 5_000_000);
const PERIOD_SECONDS = 2;
const SETTLED_MS = 60_000;
const ARRIVED_MS = amount(120_000, 600_000);

let source: LocalClusterState;
let target: LocalClusterState;
let sites: Sites;
let from: Session;
let to: Session;
beforeAll(async () => {
  [source, target] = await Promise.all([
    startTestCluster(),
    startTestCluster({ nodes: 1, flags: { cluster_name: "centre", ip_white_list: `${LINK_ADDRESS}/32` } }),
  ]);
  sites = await Sites.between(source, target, { bytesPerSecond: BYTES_PER_SECOND, delayMs: 20 });
  from = await connect({ addresses: rpcAddresses(source) });
  to = await connect({ addresses: rpcAddresses(target) });
});
afterAll(async () => {
  for (const session of [from, to]) await session?.close();
  await sites?.end();
  for (const state of [source, target]) await endTestCluster(state);
});

async function groups(): Promise<GroupsReport["groups"]> {
  return (await operate<GroupsReport>(addressOf(source.nodes[0]?.rpc ?? ""), { do: "groups" })).groups;
}

async function write(writers: readonly SyncWriter[], rows: number): Promise<void> {
  const one = async (writer: SyncWriter) => {
    while (writer.written < rows) await writer.step(true);
  };
  await Promise.all(writers.map(one));
}

/** Compacts all files. Returns their total size afterward, counting one replica per group. */
async function merge(): Promise<number> {
  await from.execute("FULL MERGE");
  await caughtUp(rpcAddresses(source));
  return (await groups()).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Drains the nodes one at a time, so that their groups change leaders. Returns the number of leader changes. */
async function changeLeaders(): Promise<number> {
  let changes = 0;
  for (const { rpc } of source.nodes) {
    const before = await groups();
    await operate(addressOf(rpc), { do: "drain" });
    await eventually(
      "others lead",
      async () => {
        const now = await groups();
        const led = (group: string) => now.find((one) => one.group === group)?.leader ?? 0;
        changes += before.filter(({ group, leader }) => led(group) !== leader).length;
        return now.every(({ leader }) => leader > 0);
      },
      { limitMs: SETTLED_MS },
    );
    await operate(addressOf(rpc), { do: "undrain" });
  }
  return changes;
}

/** Adds a node, so that groups split and replicas move. Returns the number of additional groups. */
async function split(): Promise<number> {
  const before = (await groups()).length;
  source = await addNode(source.directory);
  sites.source = source;
  sites.startSender(source.nodes.length, PERIOD_SECONDS);
  return (await groups()).length - before;
}

async function rowsOf(session: Session, path: string) {
  const rows = await (await session.execute(`SELECT * FROM ${path}`)).toArray();
  return rows.map(({ time, values }) => [time, ...values]);
}

it(`sends each row once, whatever the source cluster does while the link is down (SEED=${SEED})`, async () => {
  const random = new SeededRandom(SEED);
  const writers = await Promise.all(
    DEVICES.map((device) => SyncWriter.open(device, rpcAddresses(source), random.fork())),
  );
  onTestFinished(async () => {
    for (const writer of writers) await writer.close();
  });
  await from.execute("INSERT INTO root.line0.other(time, a, b) VALUES (1, 1, 1.5), (2, 2, 2.5)");
  await write(writers, ROWS);
  for (const { number } of source.nodes) sites.startSender(number, PERIOD_SECONDS);
  await eventually("ranges are being sent", async () => sites.link.sentBytes > BYTES_PER_SECOND / 2, {
    limitMs: SETTLED_MS,
  });
  sites.link.break();
  const sentBefore = sites.link.sentBytes;

  await write(writers, 2 * ROWS);
  await from.execute("DELETE TIMESERIES root.line0.other.b");
  await from.execute("DELETE FROM root.line0.other.a WHERE time = 1");
  await from.execute("INSERT INTO root.line0.other(time, b) VALUES (2, 'of another type')");
  const fileBytes = await merge();
  const changes = await changeLeaders();
  expect(changes).toBeGreaterThan(0);
  // Only the full run adds a node, because that is slow.
  const parts = isFull ? await split() : 0;
  if (isFull) expect(parts).toBeGreaterThan(0);
  await merge();

  const sinceMs = performance.now();
  sites.link.mend();
  let problem = "";
  await eventually(
    "the centre has every row",
    async () => {
      problem = await sites.missing(writers).catch(String);
      return problem === "";
    },
    { limitMs: ARRIVED_MS },
  ).catch((error: Error) => expect.fail(`${error.message}: ${problem}`));
  const seconds = Math.round((performance.now() - sinceMs) / 1000);
  const { code, out, err } = await sites.run(1, "--verify");
  expect(code, out + err).toBe(0);
  expect(await rowsOf(to, `${TARGET}.line0.other`)).toEqual(await rowsOf(from, "root.line0.other"));
  const { sentBytes } = sites.link;
  const points = writers.reduce((sum, writer) => sum + writer.rows, 0) * COLUMNS;
  console.log(
    `${points} points; the link went away after ${sentBefore} bytes, leaders changed ${changes} times, ${parts} groups more; ` +
      `${seconds} s later all were there: ${sentBytes} bytes sent, data files of ${fileBytes} bytes, ${(sentBytes / fileBytes).toFixed(2)} x`,
  );
  // Up to 2 s of traffic was in flight when the link broke, plus each client's initial window.
  const window = 2 * BYTES_PER_SECOND + source.nodes.length * 128 * 1024;
  expect(sentBytes).toBeLessThan(1.05 * fileBytes + window);
}, 1_200_000);
