/**
 * Measures the cost of membership changes while clients write and query. Two nodes join a cluster of three and leave
 * again. Then a node is lost permanently and replaced by an empty one. Each step reports the bytes of data files
 * transferred, and the minimum that had to move.
 */
import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { parseArgs } from "node:util";
import { addNode, killNode, type LocalNode, removeNode } from "@ringtide/cli";
import { connect, type StatusReport } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { checkCount, countPoints } from "../support/count.ts";
import { round } from "../support/figures.ts";
import { committedOf, hasApplied, nodeNumber, statusAt, untilStatus } from "../support/groups.ts";
import { generate, Loader } from "../support/load.ts";
import { brokenSnapshotsSince, groupsAt, MoveWatcher, snapshotsSince } from "../support/moved-replicas.ts";
import { Replacement } from "../support/replace-node.ts";
import { SteadyReader } from "../support/steady-reader.ts";
import { SteadyWriter } from "../support/steady-writer.ts";
import { openTarget, type Target } from "../support/target.ts";
import { loadAverage } from "../support/usage.ts";
import { groupsOf } from "../support/workload.ts";

const WAIT_MS = 600_000;
const REPLICAS = 3;
/** The node that is killed and replaced. */
const VICTIM = 3;
const ALL = groupsOf("elastic");

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    /** Number of points in millions. */
    points: { type: "string", default: "100" },
    /** Duration of the writes and queries before the first change. */
    seconds: { type: "string", default: "20" },
    set: { type: "string", multiple: true, default: [] },
  },
});

interface Users {
  readonly writer: SteadyWriter;
  readonly reader: SteadyReader;
}

/** Writes the points, and returns how many were acknowledged. */
async function load({ addresses }: Target): Promise<number> {
  const loader = await Loader.open("elastic", generate(), addresses);
  const wanted = Number(flags.points) * 1e6;
  loader.goOn = () => loader.points < wanted;
  for (let pass = 0; loader.goOn(); pass++) await loader.pass(pass);
  await loader.close();
  await flushEveryReplica(addresses);
  return loader.points;
}

/** Formats each node's replica and slot counts. A slot counts once for every node that has a replica of it. */
async function spreadAt(address: string): Promise<string> {
  const groups = await groupsAt(address);
  const nodes = Array.from(new Set(groups.flatMap(({ members }) => members))).sort((a, b) => a - b);
  const of = (id: number) => {
    const own = groups.filter(({ members }) => members.includes(id));
    return `${id}: ${own.length}, ${own.reduce((sum, { slots }) => sum + slots, 0)}`;
  };
  return nodes.map(of).join("; ");
}

/** Returns the bytes transferred since the wall-clock time `sinceMs`, and the minimum that had to move. */
async function trafficOf(watcher: MoveWatcher, witness: string, nodes: readonly LocalNode[], sinceMs: number) {
  const moved = await watcher.end();
  const status = await statusAt(witness);
  const snapshots = nodes.flatMap(({ rpc, logFile }) => {
    const node = status.nodes.find(({ clientPort }) => rpc.endsWith(`:${clientPort}`))?.node;
    return snapshotsSince(logFile, sinceMs).map((snapshot) => ({ ...snapshot, node }));
  });
  const replicas = moved.map((replica) => {
    const own = snapshots.filter(({ group, node }) => group === replica.group && node === replica.node);
    return { ...replica, snapshots: own.length, receivedBytes: sum(own.map(({ receivedBytes }) => receivedBytes)) };
  });
  const leastBytes = sum(moved.map(({ fileBytes }) => fileBytes));
  const receivedBytes = sum(snapshots.map((each) => each.receivedBytes));
  return {
    replicas,
    leastBytes,
    receivedBytes,
    ratio: round(receivedBytes / leastBytes),
    /** Replicas that caught up from the leader's log alone. */
    withoutSnapshot: replicas.filter((each) => each.snapshots === 0).length,
    brokenSnapshots: sum(nodes.map(({ logFile }) => brokenSnapshotsSince(logFile, sinceMs))),
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Runs and measures one change. `change` returns the cluster's nodes after it. */
async function step(
  name: string,
  { writer, reader }: Users,
  witness: string,
  change: () => Promise<readonly LocalNode[]>,
) {
  const before = await spreadAt(witness);
  const watcher = new MoveWatcher(witness);
  const sinceMs = Date.now();
  const startedMs = performance.now();
  const nodes = await change();
  const endedMs = performance.now();
  const traffic = await trafficOf(watcher, witness, nodes, sinceMs);
  await checkSteady(writer, witness);
  const result = {
    name,
    seconds: round((endedMs - startedMs) / 1000),
    before,
    after: await spreadAt(witness),
    ...traffic,
    writes: writer.between(startedMs, endedMs),
    queries: reader.between(startedMs, endedMs),
  };
  console.log(`${name}: ${result.seconds} s; replicas and slots per node\n  before ${before}\n  after ${result.after}`);
  return result;
}

/** Checks that all acknowledged foreground points exist, and no others except those in flight. */
async function checkSteady(writer: SteadyWriter, address: string): Promise<void> {
  const session = await connect({ addresses: [address] });
  const least = writer.points;
  const found = await countPoints(session, SteadyWriter.storageGroup);
  const most = writer.points + SteadyWriter.pointsUnderWay;
  await session.close();
  if (found < least || found > most) throw new Error(`found ${found} points, expected ${least} to ${most}`);
}

/** True when `lost` has left the cluster, and every group has a full set of live, serving replicas. */
function isWhole({ nodes, groups }: StatusReport, lost: number): boolean {
  return (
    nodes.every(({ node }) => node !== lost) &&
    groups.every(
      ({ replicas }) => replicas.length === REPLICAS && replicas.every(({ alive, serves }) => alive && serves === true),
    )
  );
}

/** Checks that each node has every point in its own replicas. */
async function checkEachNode(nodes: readonly LocalNode[], witness: string, points: number, written: number) {
  const committed = committedOf(await statusAt(witness));
  for (const { rpc } of nodes) {
    const isDone = (status: StatusReport) => hasApplied(status, nodeNumber(status, rpc), committed);
    await untilStatus(witness, `${rpc} has applied everything`, isDone, WAIT_MS);
    const session = await connect({ addresses: [rpc] });
    const found = [
      await countPoints(session, ALL, "weak"),
      await countPoints(session, SteadyWriter.storageGroup, "weak"),
    ];
    await session.close();
    if (found[0] !== points || found[1] !== written)
      throw new Error(`${rpc} has ${found.join(" and ")} points, expected ${points} and ${written}`);
  }
}

async function measure(target: Target) {
  const { directory, addresses, nodes } = target;
  const [witness] = addresses;
  const victim = nodes.find(({ number }) => number === VICTIM);
  if (directory === undefined || witness === undefined || victim === undefined)
    throw new Error("this benchmark must start its own cluster");
  const points = await load(target);
  console.log(`${points} points loaded and flushed`);
  const users = {
    writer: await SteadyWriter.start(addresses),
    reader: await SteadyReader.start(addresses, ALL, points),
  };
  let replacement: Replacement | undefined;
  try {
    const startedMs = performance.now();
    await new Promise((wake) => setTimeout(wake, Number(flags.seconds) * 1000));
    const nowMs = performance.now();
    const quiet = { writes: users.writer.between(startedMs, nowMs), queries: users.reader.between(startedMs, nowMs) };
    const steps: Awaited<ReturnType<typeof step>>[] = [];
    const during = async (name: string, change: () => Promise<readonly LocalNode[]>) => {
      steps.push(await step(name, users, witness, change));
    };
    for (const number of [4, 5]) await during(`node ${number} joins`, async () => (await addNode(directory)).nodes);
    for (const number of [5, 4])
      await during(`node ${number} leaves`, async () => (await removeNode(directory, number)).nodes);
    await during(`node ${VICTIM} is replaced`, async () => {
      const lost = nodeNumber(await statusAt(witness), victim.rpc);
      await killNode(directory, VICTIM);
      rmSync(dirname(victim.logFile), { recursive: true });
      const others = nodes.filter((node) => node !== victim);
      replacement = new Replacement(victim, others, flags.set);
      await untilStatus(witness, "every slot has all replicas", (status) => isWhole(status, lost), WAIT_MS);
      return nodes;
    });
    await users.reader.end();
    await users.writer.end();
    await checkCount(addresses, ALL, points);
    await checkEachNode(nodes, witness, points, users.writer.points);
    return { points, quiet, steps };
  } finally {
    await Promise.allSettled([users.reader.end(), users.writer.end()]);
    await replacement?.end();
  }
}

function print({ points, quiet, steps }: Awaited<ReturnType<typeof measure>>): void {
  console.log(`${points} points; all counts were correct`);
  console.table(
    steps.map((each) => ({
      step: each.name,
      s: each.seconds,
      "replicas moved": each.replicas.length,
      "without snapshot": each.withoutSnapshot,
      "minimum MB": round(each.leastBytes / 1e6),
      "received MB": round(each.receivedBytes / 1e6),
      ratio: each.ratio,
      "failed snapshots": each.brokenSnapshots,
    })),
  );
  console.log("four clients write single rows, and one counts all points; latencies in ms");
  console.table(
    [{ name: "before", ...quiet }, ...steps].map(({ name, writes, queries }) => ({
      when: name,
      "rows/s": writes.rowsPerSecond,
      "write p50": writes.p50Ms,
      "write p99": writes.p99Ms,
      "write max": writes.maxMs,
      "query p50": queries.p50Ms,
      "query p99": queries.p99Ms,
      "query max": queries.maxMs,
    })),
  );
  console.log(`machine load at the end ${loadAverage()}`);
}

const target = await openTarget(flags);
try {
  const result = await measure(target);
  print(result);
  if (flags.json) console.log(JSON.stringify({ ...target.header, ...result }));
} finally {
  await target.end();
}
