import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@ringtide/client";
import { dataGroup } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { ledAtHome } from "../../support/cluster.ts";
import { Cluster } from "./cluster.ts";
import { FILE_DAMAGES, flipEverywhere, flipInLog, flipInStore, letScrub, placeOn } from "./damages.ts";
import { type Event, Findings } from "./findings.ts";
import { Load, pause } from "./load.ts";
import type { NodeProcess } from "./node-process.ts";
import { Readers } from "./readers.ts";
import { SMALL_FILES } from "./settings.ts";
import { allWell, filesAgree, lossOf } from "./verify.ts";

interface Scene {
  readonly cluster: Cluster;
  /** The node to damage. It leads a group. */
  readonly node: NodeProcess;
  readonly load: Load;
  readonly findings: Findings;
}

interface Story {
  /** The wall-clock time of the damage, or of the node's start with the damage. */
  readonly sinceMs: number;
  readonly found: Event;
  readonly mended: Event;
}

export interface Damage {
  readonly what: string;
  readonly when: string;
  /** A bug that is injected into the node from its first start. */
  readonly mutation?: string;
  readonly happens: (scene: Scene) => Promise<Story>;
}

export interface DamageResult {
  readonly foundBy: string;
  readonly foundMs: number;
  readonly repairedBy: string;
  readonly mendedMs: number;
  readonly queries: number;
  readonly failedQueries: readonly string[];
  readonly failedWrites: number;
  readonly acknowledgedRows: number;
  readonly lostRows: number;
}

const VICTIM = 3;
const OTHER = 2;
const GROUP = dataGroup(VICTIM, 0);
/** Prevents compaction, so that the damaged file stays and has to be repaired. */
const SETTINGS = { ...SMALL_FILES, compaction_files: "1000", scrub_days: "1" };
/** Rows per device before the damage. They fill two data files per group. */
const BASE_ROWS = 1000;
/** The scrub begins a minute after a node starts, and pauses while the machine is busy. */
const FIND_MS = 300_000;
const REPAIR_MS = 120_000;
const HOME_MS = 120_000;
/** On a busy machine, it takes long to regain a majority. */
const RETRY_MS = 120_000;
const SCRUB_MS = 40_000;
/** Several "hours" for a node with the injected bug `AGES`, whose generation rises every few seconds. */
const HOURS_MS = 10_000;

const now = (by: string): Event => ({ by, atMs: Date.now() });

async function mended({ findings }: Scene, times = 1): Promise<Event> {
  await eventually(
    "the damage is mended",
    () => {
      findings.look();
      return Promise.resolve(findings.mended.length >= times);
    },
    { limitMs: REPAIR_MS },
  );
  return findings.mended.at(-1) as Event;
}

/** Damages a file while its node runs. */
function running(inflict: (scene: Scene) => void, { times = 1, isDeep = false } = {}): Damage["happens"] {
  return async (scene) => {
    const sinceMs = Date.now();
    inflict(scene);
    return { sinceMs, found: await scene.findings.first(FIND_MS, isDeep), mended: await mended(scene, times) };
  };
}

/** Damages a file while its node is down. */
function before(inflict: (scene: Scene) => void): Damage["happens"] {
  return async (scene) => {
    const { cluster, node, findings } = scene;
    await node.kill();
    inflict(scene);
    const sinceMs = Date.now();
    await cluster.restart(node);
    return { sinceMs, found: await findings.first(FIND_MS), mended: await mended(scene) };
  };
}

/** An orphaned file is harmless, and the next start deletes it. */
async function oneMore({ cluster, node, findings }: Scene, isRunning: boolean): Promise<Story> {
  const place = placeOn(node, GROUP);
  const name = place.other.slice(place.other.lastIndexOf("/"));
  if (!isRunning) await node.kill();
  FILE_DAMAGES["one-more"].inflict(place);
  let sinceMs = Date.now();
  const found = isRunning ? await findings.first(FIND_MS) : undefined;
  if (isRunning) await node.kill();
  else sinceMs = Date.now();
  await cluster.restart(node);
  if (existsSync(join(node.spec.dataDirectory, "groups", `${GROUP}`, name))) throw new Error(`${name} is still there`);
  const started = now("the start");
  return { sinceMs, found: found ?? started, mended: found === undefined ? started : now("the next start") };
}

/** The node applies an INSERT differently from the others. Then a routine flush follows. */
function appliesOtherwise(isLeader: boolean): Damage["happens"] {
  return async (scene) => {
    const { cluster, load, findings } = scene;
    await ledAtHome(cluster.addresses, HOME_MS);
    const device = load.writers[isLeader ? VICTIM - 1 : 0]?.device;
    const session = await connect({ addresses: cluster.addresses });
    const sinceMs = Date.now();
    await session.execute(`INSERT INTO ${device}(time, once) VALUES (1, 1)`);
    await session.execute("FLUSH");
    await session.close();
    return { sinceMs, found: await findings.first(FIND_MS), mended: await mended(scene) };
  };
}

interface Copy {
  /** Whether the node has restarted since the copy was taken. */
  readonly hasStarted: boolean;
  /** Whether only one other node is up. That node has seen the newer generation. */
  readonly isWithOne: boolean;
}

/** Copies a node's data directory consistently, while the node is paused or between a kill and a restart. */
async function copyOf({ cluster, node }: Scene, hasStarted: boolean): Promise<string> {
  const copy = `${node.spec.dataDirectory}-copy`;
  if (hasStarted) await node.kill();
  else node.freeze();
  cpSync(node.spec.dataDirectory, copy, { recursive: true });
  if (hasStarted) await cluster.restart(node);
  else node.thaw();
  return copy;
}

async function putBack(node: NodeProcess, copy: string): Promise<void> {
  await node.kill();
  rmSync(node.spec.dataDirectory, { recursive: true });
  cpSync(copy, node.spec.dataDirectory, { recursive: true });
}

/** A node must refuse to start on a stale copy. It is then replaced, as the error message advises. */
function olderCopy({ hasStarted, isWithOne }: Copy): Damage["happens"] {
  return async (scene) => {
    const { cluster, node, load } = scene;
    const copy = await copyOf(scene, hasStarted);
    await load.goesOn("the copy");
    if (!hasStarted) await pause(HOURS_MS);
    const other = cluster.node(OTHER);
    if (isWithOne) await other.kill();
    await putBack(node, copy);
    const sinceMs = Date.now();
    node.start();
    await node.ended;
    const found = now("the start");
    if (!node.logTail().includes("DATA_DIR_STALE"))
      throw new Error(`the older copy was not refused:\n${node.logTail()}`);
    if (isWithOne) other.start();
    node.startWith({ replaces: true });
    await eventually(
      "the new node has all replicas of the old one",
      async () => {
        const { nodes, groups } = await cluster.status();
        const areThere = nodes.every(({ alive, node: id }) => alive && id !== VICTIM) && nodes.length === 3;
        return (
          areThere && groups.every(({ replicas }) => replicas.length === 3 && replicas.every(({ serves }) => serves))
        );
      },
      { limitMs: REPAIR_MS },
    );
    return { sinceMs, found, mended: now("`add-node.sh --replace`") };
  };
}

/** Within an hour the generation is unchanged, so the leaders must detect that the node has lost entries. */
const olderCopyWithinTheHour: Damage["happens"] = async (scene) => {
  const { cluster, node, load, findings } = scene;
  const copy = await copyOf(scene, false);
  await load.goesOn("the copy");
  await pause(HOURS_MS);
  await putBack(node, copy);
  const sinceMs = Date.now();
  await cluster.restart(node);
  return { sinceMs, found: await findings.first(FIND_MS), mended: await mended(scene) };
};

const RUNNING = "while the node runs";
const STOPPED = "before the node starts";
const AGES = "age-rises-every-few-seconds";

/** The damage cases, by name. */
export const DAMAGES: ReadonlyMap<string, Damage> = new Map<string, Damage>([
  ...Object.entries(FILE_DAMAGES).flatMap(([name, { what, inflict }]): [string, Damage][] => {
    const isMore = name === "one-more";
    const damage = ({ node }: Scene) => inflict(placeOn(node, GROUP));
    // Nodes cache file trailers, so no read detects this. `verify --deep` does, without waiting for the scrub.
    const isDeep = name === "end";
    return [
      [
        `${name}-running`,
        { what, when: RUNNING, happens: isMore ? (scene) => oneMore(scene, true) : running(damage, { isDeep }) },
      ],
      [`${name}-stopped`, { what, when: STOPPED, happens: isMore ? (scene) => oneMore(scene, false) : before(damage) }],
    ];
  }),
  [
    "everywhere",
    {
      what: "one data file damaged on all three nodes, in three places",
      when: RUNNING,
      happens: running(({ cluster, node }) => flipEverywhere(cluster, placeOn(node, GROUP)), { times: 3 }),
    },
  ],
  ["store", { what: "a byte flipped in `kv/`", when: STOPPED, happens: before(({ node }) => flipInStore(node)) }],
  ["log", { what: "a byte flipped in the log", when: STOPPED, happens: before(({ node }) => flipInLog(node)) }],
  ...(["with-two", "with-one"] as const).flatMap((others): [string, Damage][] => {
    const isWithOne = others === "with-one";
    const up = isWithOne ? "one other up" : "both others up";
    const what = "an older copy of the whole directory";
    return [
      [
        `copy-started-${others}`,
        { what, when: `a start since the copy, ${up}`, happens: olderCopy({ hasStarted: true, isWithOne }) },
      ],
      [
        `copy-${others}`,
        {
          ...{ what, when: `no start since, hours later, ${up}`, mutation: AGES },
          happens: olderCopy({ hasStarted: false, isWithOne }),
        },
      ],
    ];
  }),
  [
    "copy-within-the-hour",
    {
      what: "an older copy of the whole directory",
      when: "no start since, within the hour, both others up",
      happens: olderCopyWithinTheHour,
    },
  ],
  ...[true, false].map((isLeader): [string, Damage] => [
    isLeader ? "bug-leader" : "bug-follower",
    {
      what: "a replica that applies one entry in another way",
      when: isLeader ? "the leader" : "a follower",
      mutation: "inserted-rows-not-applied",
      happens: appliesOtherwise(isLeader),
    },
  ]),
]);

/** Starts a cluster. The victim node runs with the injected bug, if one is given. */
async function startCluster(
  mutation: string | undefined,
  settings: Readonly<Record<string, string>>,
): Promise<Cluster> {
  const cluster = await Cluster.create({ program: "server", settings: { ...SETTINGS, ...settings } });
  try {
    for (const node of cluster.nodes) node.startWith({ mutation: node.number === VICTIM ? mutation : undefined });
    await cluster.ready();
    for (const node of cluster.nodes) letScrub(node);
    return cluster;
  } catch (error) {
    await cluster.end();
    throw error;
  }
}

async function writeBase(cluster: Cluster, load: Load): Promise<void> {
  const session = await connect({ addresses: cluster.addresses });
  for (const rows of [BASE_ROWS / 2, BASE_ROWS]) {
    const has = () => Promise.resolve(load.writers.every((writer) => writer.acknowledgedRows >= rows));
    await eventually(`each device has ${rows} rows`, has, { limitMs: REPAIR_MS });
    await session.execute("FLUSH");
  }
  await session.close();
  await cluster.caughtUp();
}

/** Applies one damage to a cluster under load. Then checks that every node has every row and intact files. */
export async function damageRun(
  { mutation, happens }: Damage,
  settings: Readonly<Record<string, string>> = {},
): Promise<DamageResult> {
  const startedMs = performance.now();
  const cluster = await startCluster(mutation, settings);
  try {
    const { addresses } = cluster;
    const node = cluster.node(VICTIM);
    const load = await Load.start({ addresses, writers: 3, textBytes: 400, paceMs: 50, retryTimeoutMs: RETRY_MS });
    await writeBase(cluster, load);
    const readers = await Readers.start(addresses, load);
    await readers.goRound();
    await ledAtHome(addresses, HOME_MS);
    // The scrub must start after the damage. A restart postpones it.
    if (mutation === undefined && performance.now() - startedMs > SCRUB_MS) {
      await node.kill();
      await cluster.restart(node);
      await ledAtHome(addresses, HOME_MS);
    }
    const findings = new Findings(cluster);
    const { sinceMs, found, mended: end } = await happens({ cluster, node, load, findings });
    await readers.goRound();
    await load.goesOn("the damage");
    await readers.stop();
    await load.stop();
    await cluster.caughtUp();
    const { lostRows, wrongRows } = await lossOf(cluster, load);
    await filesAgree(cluster);
    await allWell(cluster);
    return {
      foundBy: found.by,
      foundMs: found.atMs - sinceMs,
      repairedBy: end.by,
      mendedMs: end.atMs - sinceMs,
      queries: readers.queries,
      failedQueries: readers.failures,
      failedWrites: Object.values(load.failures).reduce((sum, count) => sum + count, 0),
      acknowledgedRows: load.acknowledgedRows,
      lostRows: lostRows + wrongRows,
    };
  } finally {
    await cluster.end();
  }
}
