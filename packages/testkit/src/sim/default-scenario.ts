import type { ConnectOptions } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { checkLinearizable } from "../history/checker/check.ts";
import { HistoryRecorder } from "../history/recorder.ts";
import type { Process } from "../ports/world.ts";
import type { SeededRandom } from "../random/seeded-random.ts";
import { KeySpace } from "../workload/key-space.ts";
import type { WorkloadSession } from "../workload/points.ts";
import { prepareWorkload, runWorkload } from "../workload/workload.ts";
import { writeBursts } from "./bursts.ts";
import { checkFileSlots, checkSlotOwners } from "./checks/slot-check.ts";
import { Violation } from "./checks/violation.ts";
import { compareConstantly } from "./comparisons.ts";
import { CountedRows } from "./counted-rows.ts";
import { loseRows } from "./lost-rows.ts";
import { PinnedSession } from "./pinned-session.ts";
import { splitsToCome } from "./placement.ts";
import { requireEqualReplicas, whatIsMissing } from "./quiet-point.ts";
import type { SeedContext } from "./run-seed.ts";
import type { SimCluster } from "./sim-cluster.ts";
import { clientAddress } from "./sim-config.ts";
import { Simulation } from "./simulation.ts";
import { churnStorageGroups } from "./storage-group-churn.ts";

/** Virtual time of one seed in ms. The time left after the faults and the recovery is run without faults. */
const SEED_MS = 120_000;
const FAULTS_MS = 80_000;
/** After the last fault, the cluster must recover within this time. */
const RECOVERY_LIMIT_MS = 60_000;
/** Longer than a node ever takes to answer. */
const REQUEST_TIMEOUT_MS = 10_000;
const READER_TIMEOUT_MS = 500;
const READER_THINK_MS = 1500;
/**
 * How long clients are more active after a leader change. The old leader may still consider itself leader then, so
 * these requests are the most likely to expose bugs.
 */
const UNSETTLED_MS = 1200;
/** Number of clients with an ordinary session, and of clients with a session at every node. */
const FREE_CLIENTS = 2;
const PINNED_CLIENTS = 2;
/** Share of the seeds in which replicas are compared continuously. That causes many more flushes. */
const COMPARISONS_CHANCE = 0.3;
/** Share of the seeds that end with a data file that is damaged on all replicas. */
const LOSS_CHANCE = 0.5;
/** Client number for the reads at the end. */
const FINAL_CLIENT = 99;
const MIN_OPERATIONS = 200;
/** When faults left clients hardly any time to work, they get up to this many more seconds without faults. */
const MAX_PEACE_ROUNDS = 60;

interface DefaultOptions {
  /** Compare replicas continuously, regardless of the seed. */
  readonly alwaysCompares?: boolean;
  /** The virtual time at which the faults end. Default: 80 s. */
  readonly faultsMs?: number;
}

/** Runs a cluster under faults of every kind, from its formation to the comparison of all replicas. */
export async function runDefault(context: SeedContext, options: DefaultOptions = {}): Promise<number> {
  const simulation = new Simulation(context);
  const recorder = new HistoryRecorder(() => Math.floor(context.world.nowMs * 1e6));
  try {
    await story(simulation, context.random, recorder, options);
  } finally {
    simulation.finish();
  }
  checkHistory(recorder);
  return recorder.size;
}

export function runCompare(context: SeedContext): Promise<number> {
  return runDefault(context, { alwaysCompares: true });
}

async function story(
  simulation: Simulation,
  random: SeededRandom,
  recorder: HistoryRecorder,
  { alwaysCompares, faultsMs = FAULTS_MS }: DefaultOptions,
): Promise<void> {
  const { cluster } = simulation;
  const { scheduler } = cluster.world;
  await cluster.form();
  const keys = keySpace(simulation, random);
  const process = cluster.addClientProcess();
  const { clients, readers } = await cluster.runFor(openSessions(simulation), 60_000);
  const [first] = clients[0] ?? [];
  if (first === undefined) throw new Error("no session");
  await cluster.runFor(prepareWorkload(first, keys, process.clock, 60_000), 90_000);
  const stop = new AbortController();
  const besides = { session: first, clock: process.clock, stop: stop.signal, timeoutMs: REQUEST_TIMEOUT_MS };
  const workload = runWorkload({
    clients,
    keys,
    recorder,
    clock: process.clock,
    random: random.fork(),
    stop: stop.signal,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    thinkMs: random.between(350, 1500),
    readers: { sessions: readers, timeoutMs: READER_TIMEOUT_MS, thinkMs: READER_THINK_MS },
    eager: () => cluster.checks.sinceLeaderChangeMs < UNSETTLED_MS,
    mix: { writes: 0.63, deletes: 0.06, flushes: 0.01, passing: 0.02, tablets: 0.3 },
  });
  const counted = simulation.isElastic
    ? new CountedRows({ ...besides, random: random.fork(), splitsToCome: () => splitsToCome(cluster) })
    : undefined;
  const work = Promise.all([
    workload,
    counted?.run(),
    churnStorageGroups({ ...besides, random: random.fork() }),
    ...(simulation.hasSmallLimits ? [writeBursts({ ...besides, random: random.fork() })] : []),
    ...(random.chance(COMPARISONS_CHANCE) || alwaysCompares === true
      ? [compareConstantly({ ...besides, random: random.fork(), scene: simulation.scene })]
      : []),
  ]);
  work.catch(() => undefined); // its errors are handled below
  simulation.beginFaults();
  while (scheduler.nowMs < faultsMs) {
    await simulation.run(1000);
  }
  await allIsWell(simulation, stop, work);
  if (await simulation.rotInPeace()) await allIsWell(simulation, stop, work);
  for (let round = 0; round < MAX_PEACE_ROUNDS && finishedOf(recorder) < MIN_OPERATIONS; round++)
    await cluster.run(1000);
  stop.abort();
  await cluster.runFor(work, REQUEST_TIMEOUT_MS * 3);
  if (counted !== undefined) await cluster.runFor(counted.last(), 60_000);
  await finale(simulation, first, keys, recorder);
}

/**
 * Waits for the cluster to recover. While clients work, entries are nearly always in flight, so if the first wait
 * fails, it stops the clients and waits again.
 */
async function allIsWell(simulation: Simulation, stop: AbortController, work: Promise<unknown>): Promise<void> {
  if (await simulation.recover(RECOVERY_LIMIT_MS)) return;
  stop.abort();
  await simulation.cluster.runFor(work, REQUEST_TIMEOUT_MS * 3);
  if (!(await simulation.recover(RECOVERY_LIMIT_MS)))
    throw new Violation("all is well again after the faults", whatIsMissing(simulation.cluster));
}

function keySpace(simulation: Simulation, random: SeededRandom): KeySpace {
  const cluster = simulation.cluster.node(0).node?.cluster;
  if (cluster === undefined) throw new Error("node 1 is not running");
  return new KeySpace({
    groups: cluster.metaState.table.groups.length,
    slotStrategy: cluster.record.slotStrategy,
    devicesPerGroup: 2,
    hotTimes: 1,
    coldTimes: 30,
    hotShare: random.between(0.2, 0.7),
  });
}

interface Sessions {
  readonly clients: WorkloadSession[][];
  /** One for each node. */
  readonly readers: WorkloadSession[];
}

/**
 * Opens the sessions. Some clients have one session, which chooses its nodes itself. Others have one session at each
 * node, so that every node is asked.
 */
async function openSessions({ cluster }: Simulation): Promise<Sessions> {
  const clients: WorkloadSession[][] = [];
  const readers: WorkloadSession[] = [];
  const addresses = cluster.nodes.map(({ name }) => clientAddress(name));
  for (let client = 0; client < FREE_CLIENTS; client++) {
    const rotated = [...addresses.slice(client), ...addresses.slice(0, client)];
    clients.push([(await cluster.connect({ addresses: rotated })).session]);
  }
  for (let client = 0; client < PINNED_CLIENTS; client++) {
    const process = cluster.addClientProcess();
    const sessions: WorkloadSession[] = [];
    // The first of these clients does not retry, so it sees the outcome that the node itself reports.
    const options = client === 0 ? { retryTimeoutMs: 0 } : {};
    for (const address of addresses) sessions.push(await openPinned(cluster, address, process, options));
    clients.push(sessions);
  }
  for (const address of addresses) readers.push(await openPinned(cluster, address, cluster.addClientProcess()));
  return { clients, readers };
}

async function openPinned(
  cluster: SimCluster,
  address: string,
  process: Process,
  options: Partial<ConnectOptions> = {},
): Promise<PinnedSession> {
  // While its node is unreachable, the client keeps its old session.
  const once = { addresses: [address], openTimeoutMs: 0, ...options };
  const open = async () => (await cluster.connect(once, process)).session;
  return new PinnedSession(await open(), { open, nowMs: () => process.clock.monotonicMs() });
}

/** Runs after the faults: reads every point once more, flushes all groups, and compares the replicas. */
async function finale(
  simulation: Simulation,
  session: WorkloadSession,
  keys: KeySpace,
  recorder: HistoryRecorder,
): Promise<void> {
  const { cluster } = simulation;
  const isRotten = simulation.rotFilesInPeace();
  await cluster.runFor(readAll(session, keys, recorder), 120_000);
  if (!isRotten) simulation.rotOnTwoNodes();
  await requireEqualReplicas(cluster, session);
  checkSlotOwners(cluster);
  await cluster.runFor(checkFileSlots(cluster), 60_000);
  if (simulation.scene.random.chance(LOSS_CHANCE)) await loseRows(simulation.scene);
  const leftMs = SEED_MS - cluster.world.nowMs;
  if (leftMs > 0) await cluster.run(leftMs);
}

/** Reads a value. At most one replica of its group is damaged, so the read must succeed. */
async function readOnce(session: WorkloadSession, sql: string): Promise<unknown> {
  try {
    const result = await session.execute(sql, { consistency: "strong" });
    return (await result.toArray())[0]?.values[0];
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    throw new Violation("damage on one node fails no query", `${sql}: ${String(error)}`);
  }
}

async function readAll(session: WorkloadSession, keys: KeySpace, recorder: HistoryRecorder): Promise<void> {
  for (const device of keys.devices) {
    const times = new Set<number>();
    for (const { key } of recorder.operations()) {
      const [series = "", time = ""] = key.split("@");
      if (series === `${device}.${keys.measurement}`) times.add(Number(time));
    }
    for (const time of times) {
      const pending = recorder.begin(FINAL_CLIENT, "read", `${device}.${keys.measurement}@${time}`, null);
      const sql = `SELECT ${keys.measurement} FROM ${device} WHERE time = ${time}`;
      const value = await readOnce(session, sql);
      pending.done(value === undefined || value === null ? null : Number(value));
    }
  }
}

function checkHistory(recorder: HistoryRecorder): void {
  const operations = recorder.operations();
  const result = checkLinearizable(operations);
  if (!result.ok) throw new Violation("linearizable histories", `${result.key}: ${result.reason}`);
  const finished = finishedOf(recorder);
  if (finished < MIN_OPERATIONS)
    throw new Violation("every seed does work", `${finished} operations finished, expected at least ${MIN_OPERATIONS}`);
}

/** Number of operations that succeeded. */
function finishedOf(recorder: HistoryRecorder): number {
  return recorder.operations().filter(({ return: returned, ok }) => returned !== null && ok !== false).length;
}
