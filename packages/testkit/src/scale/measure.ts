import type { Session } from "@ringtide/client";
import { META_GROUP } from "@ringtide/common";
import { untilNewestVersion } from "../sim/plain-cluster.ts";
import { isSettled } from "../sim/quiet-point.ts";
import { SimCluster } from "../sim/sim-cluster.ts";
import { clientAddress } from "../sim/sim-config.ts";
import type { SimNode } from "../sim/sim-node.ts";
import { type Counts, Traffic } from "./traffic.ts";

const HOSTS = 1000;
const LIMIT_MS = 600_000;
/** One interval of the keepalive. */
const IDLE_SECONDS = 5;
/** Long enough for the slower follower of each group to receive and sync a batch. */
const AFTER_BATCH_MS = 40;
const REPEATS = 5;
const BY_TAG = "SELECT idle FROM root.fleet.cpu.** WHERE TAGS(host) = 'h7'";

/** The figures of one cluster, with their names in the manual. */
export const FIGURES = {
  groups: "data groups",
  idleHeartbeats: "idle: heartbeats per node and second",
  idleMessages: "idle: all messages per node and second",
  busiestIdleMessages: "idle: the same at the busiest node",
  sockets: "sockets per node",
  raftMessages: "batch of 1,000 hosts: Raft messages",
  syncs: "its syncs",
  slowWrites: "its groups that miss the fast path",
  remoteFragments: "one host by tag: fragments on other nodes",
  readRequests: "its read requests",
  metaMessages: "meta messages per SELECT, once any TTL exists",
  stallMs: "a node loses power: ms until a batch and a query succeed",
  busiestAfterLoss: "then: messages per second at the busiest node",
} as const;

export type Figures = Readonly<Record<keyof typeof FIGURES, number>>;

/** Measures a simulated cluster with default settings that forms with `seeds` nodes, and grows to `nodes`. */
export async function measureScale(nodes: number, seeds: number = nodes): Promise<Figures> {
  const flags = { default_replica_num: "3" };
  const cluster = new SimCluster({ seed: 1, nodes: seeds, changes: {}, flags });
  const traffic = new Traffic(cluster);
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  while (cluster.nodes.length < nodes) {
    const node = cluster.addNode();
    traffic.watch(node);
    node.renew({ replace: false });
    node.start();
    await cluster.runUntil(() => node.state === "runs", LIMIT_MS, `${node.name} joins`);
  }
  // Otherwise the series would be created while the groups split.
  if (nodes > seeds) await untilIdle(cluster);
  const connecting = cluster.connect({ addresses: [clientAddress(cluster.node(nodes - 1).name)] });
  const fleet = new Fleet((await cluster.runFor(connecting, LIMIT_MS)).session);
  await cluster.runFor(fleet.create(), LIMIT_MS);
  await untilIdle(cluster);
  const idle = await traffic.during(() => cluster.run(IDLE_SECONDS * 1000));
  return {
    groups: cluster.node(0).node?.cluster.metaState.table.groups.length ?? 0,
    idleHeartbeats: idle.heartbeats / nodes / IDLE_SECONDS,
    idleMessages: idle.received.values().reduce((sum, count) => sum + count, 0) / nodes / IDLE_SECONDS,
    busiestIdleMessages: Math.max(...idle.received.values()) / IDLE_SECONDS,
    sockets: cluster.world.network.openEnds / nodes,
    ...(await measureRequests(cluster, traffic, fleet)),
    ...(await measureLoss(cluster, traffic, fleet)),
  };
}

async function untilIdle(cluster: SimCluster): Promise<void> {
  const isQuiet = ({ node }: SimNode): boolean => {
    const dataGroups = node?.cluster.metaState.table.groups.map(({ group }) => group) ?? [];
    return [META_GROUP, ...dataGroups].every((group) => node?.cluster.replica(group)?.raft.isQuiet !== false);
  };
  const endMs = cluster.world.nowMs + LIMIT_MS;
  while (!cluster.nodes.every(isQuiet) || !isSettled(cluster)) {
    if (cluster.world.nowMs > endMs) throw new Error(`the cluster is not idle after ${LIMIT_MS} ms`);
    await cluster.run(250);
  }
}

type RequestFigures = Pick<Figures, keyof Figures & keyof Counts>;

/** Takes medians, because periodic messages and syncs coincide with some of the requests. */
async function measureRequests(cluster: SimCluster, traffic: Traffic, fleet: Fleet): Promise<RequestFigures> {
  const batches: Counts[] = [];
  const queries: Counts[] = [];
  const writeBatch = async (): Promise<void> => {
    await cluster.runFor(fleet.write(), LIMIT_MS);
    await cluster.run(AFTER_BATCH_MS);
  };
  while (batches.length < REPEATS) batches.push(await traffic.during(writeBatch));
  while (queries.length < REPEATS) queries.push(await traffic.during(() => cluster.runFor(fleet.readHost(), LIMIT_MS)));
  const median = (all: readonly Counts[], name: keyof RequestFigures): number =>
    all.map((counts) => counts[name]).sort((a, b) => a - b)[REPEATS >> 1] as number;
  return {
    raftMessages: median(batches, "raftMessages"),
    syncs: median(batches, "syncs"),
    slowWrites: median(batches, "slowWrites"),
    remoteFragments: median(queries, "remoteFragments"),
    readRequests: median(queries, "readRequests"),
    metaMessages: median(queries, "metaMessages"),
  };
}

/** In a large cluster, the lost node shares no group with the one that the client uses. */
async function measureLoss(
  cluster: SimCluster,
  traffic: Traffic,
  fleet: Fleet,
): Promise<Pick<Figures, "stallMs" | "busiestAfterLoss">> {
  const startMs = cluster.world.nowMs;
  cluster.node(cluster.nodes.length >> 1).losePower();
  await cluster.runFor(fleet.write(), LIMIT_MS);
  await cluster.runFor(fleet.readHost(), LIMIT_MS);
  const stallMs = cluster.world.nowMs - startMs;
  await cluster.runFor(fleet.checkRows(), LIMIT_MS);
  // Nodes send more heartbeats for a moment when they notice the loss.
  await cluster.run(1000);
  const { received } = await traffic.during(() => cluster.run(IDLE_SECONDS * 1000));
  return { stallMs, busiestAfterLoss: Math.max(...received.values()) / IDLE_SECONDS };
}

/** Writes one row per host and batch. Its reads throw if a row is missing. */
class Fleet {
  readonly #session: Session;
  #batches = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  async create(): Promise<void> {
    await this.write();
    await this.#session.execute("SET TTL TO root.fleet 36500d");
    await this.readHost();
  }

  async write(): Promise<void> {
    const times = [++this.#batches];
    const columns = [{ name: "idle", type: "DOUBLE", values: [1] }] as const;
    await this.#session.insert(
      Array.from({ length: HOSTS }, (_, host) => ({ device: `root.fleet.cpu.host:h${host}`, times, columns })),
    );
  }

  readHost(): Promise<void> {
    return this.#requireRows(BY_TAG, this.#batches);
  }

  checkRows(): Promise<void> {
    return this.#requireRows("SELECT idle FROM root.fleet.cpu.* ALIGN BY DEVICE", HOSTS * this.#batches);
  }

  async #requireRows(sql: string, expected: number): Promise<void> {
    const { length } = await (await this.#session.execute(sql, { consistency: "strong" })).toArray();
    if (length !== expected) throw new Error(`${sql} returned ${length} rows instead of ${expected}`);
  }
}
