import type { Session } from "@ringtide/client";
import { hasCode, sleep } from "@ringtide/common";
import type { RoundReport } from "@ringtide/sync-client";
import { World } from "../../ports/world.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import { SimCluster, type SimClusterOptions, TASK_MODULES } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { SimSender, type SimSenderSettings } from "./sim-sender.ts";
import { DEVICES } from "./source-writer.ts";

const SYNC_PORT = 5555;

export interface TwoClustersOptions {
  readonly seed: number;
  /** Default: a new one. */
  readonly world?: World;
  readonly random: SeededRandom;
  /** Nodes will join and leave. */
  readonly isElastic: boolean;
  readonly flags: Readonly<Record<string, string>>;
  readonly changes: NonNullable<SimClusterOptions["changes"]>;
  readonly onRound: (report: RoundReport) => void;
}

/** A source cluster with a sync client per node, and its target cluster, in one world. */
export class TwoClusters {
  readonly world: World;
  readonly source: SimCluster;
  readonly target: SimCluster;
  readonly targetPath: string;
  /** The source has logged that it holds back a deletion, as it does when its disk hangs. It names no series. */
  hasHeldBack = false;
  readonly #senders = new Map<SimNode, SimSender>();
  readonly #settings: () => SimSenderSettings;
  readonly #onRound: (report: RoundReport) => void;

  constructor(options: TwoClustersOptions) {
    const { seed, random, isElastic, flags, changes, onRound } = options;
    const world = options.world ?? new World(seed, { taskModules: TASK_MODULES });
    this.world = world;
    const common = { seed, isSupervised: true, world, changes, blockRows: drawBlockRows(seed) };
    // A machine whose node was removed needs other nodes to rejoin through.
    const nodes = isElastic ? 3 : random.pick([1, 3]);
    const replicas = { default_replica_num: String(nodes), expiry_interval_ms: "5000" };
    this.source = new SimCluster({ ...common, machineName: "edge", nodes, flags: { ...flags, ...replicas } });
    const receives = { is_sync_enable: "true", sync_server_port: String(SYNC_PORT) };
    this.target = new SimCluster({ ...common, machineName: "centre", flags: { ...flags, ...receives } });
    this.targetPath = random.pick(["root", "root.far.f7"]);
    const periodMs = random.pick([1000, 4000]);
    this.#settings = () => ({
      addresses: this.target.nodes.map(({ name }) => ({ host: name, port: SYNC_PORT })),
      credentials: () => undefined,
      targetPath: this.targetPath,
      storageGroups: [],
      sendsDeletions: true,
      // Over a slow link, rounds take longer than a period, so the newest rows are sent ahead.
      ...random.pick([{ maxBytesPerSecond: 0 }, { maxBytesPerSecond: 1000, chunkBytes: 200 }]),
      maxFailures: 5,
      periodMs,
      fromStart: false,
    });
    this.#onRound = onRound;
    for (const cluster of [this.source, this.target]) for (const node of cluster.nodes) this.#equip(cluster, node);
  }

  /** Gives a node a sync client if it belongs to the source cluster. */
  #equip(cluster: SimCluster, node: SimNode): void {
    if (cluster === this.source) this.#senders.set(node, new SimSender(node, this.#settings, this.#onRound));
  }

  get senders(): readonly SimSender[] {
    return Array.from(this.#senders.values());
  }

  /** Starts a machine with an empty disk. Its node joins the cluster. */
  join(cluster: SimCluster, node: SimNode, how: { readonly replace: boolean }): void {
    this.#senders.get(node)?.kill();
    node.renew(how);
    this.#equip(cluster, node);
    node.start();
  }

  async form(): Promise<void> {
    await this.source.form();
    await this.target.form();
  }

  /** Starts the sync clients that have exited, as their supervisor would. */
  startSenders(): void {
    for (const sender of this.senders) if (!sender.runs && sender.node.state !== "off") sender.start();
  }

  /** Describes the first difference between source and target. Undefined if there is none. */
  async difference(source: Session, targetCluster: Session): Promise<string | undefined> {
    if (this.hasHeldBack) return undefined;
    for (const device of DEVICES) {
      const target = device.replace(/^root/, this.targetPath);
      const [here, there] = await Promise.all([contentOf(source, device), contentOf(targetCluster, target)]);
      if (here !== there) return `${device} is ${here} at the source and ${there} at the target`;
    }
    return undefined;
  }
}

/** Names, types, properties and rows of a device. */
async function contentOf(session: Session, device: string): Promise<string> {
  const series = await (await session.execute(`SHOW TIMESERIES ${device}.*`)).toArray();
  const kinds = series
    .map(({ values: [path, alias, , type, , , tags, attributes] }) =>
      [String(path).split(".").at(-1), type, alias, tags, attributes].map(String).join(" "),
    )
    .sort();
  try {
    const names = kinds.map((kind) => kind.split(" ")[0]);
    if (names.length === 0) return "nothing";
    const rows = await (await session.execute(`SELECT ${names.join(", ")} FROM ${device}`)).toArray();
    return `${kinds.join(", ")}: ${rows.map(({ time, values }) => `${time} ${values.join(" ")}`).join("; ")}`;
  } catch (error) {
    if (hasCode(error, "PATH_NOT_FOUND")) return "nothing";
    throw error;
  }
}

/** Waits until both clusters have the same data and `alsoMissing` reports nothing. */
export async function becomeEqual(
  clusters: TwoClusters,
  sessions: { readonly source: Session; readonly target: Session },
  alsoMissing: () => Promise<string | undefined>,
  limitMs: number,
): Promise<void> {
  const untilMs = clusters.world.nowMs + limitMs;
  const { clock } = clusters.target.addClientProcess();
  for (;;) {
    const difference = (await clusters.difference(sessions.source, sessions.target)) ?? (await alsoMissing());
    if (difference === undefined) return;
    if (clusters.world.nowMs > untilMs) throw new Violation("the target receives all source data", difference);
    await sleep(clock, 1000);
  }
}
