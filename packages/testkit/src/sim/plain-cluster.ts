import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { utf8Bytes } from "@ringtide/common";
import type { SimLogLine } from "../ports/sim-logger.ts";
import type { Process } from "../ports/world.ts";
import type { SeededRandom } from "../random/seeded-random.ts";
import { Violation } from "./checks/violation.ts";
import type { Coverage } from "./coverage.ts";
import { createScene, FAULT_KINDS, type FaultKind, type Scene } from "./faults/fault.ts";
import { type FaultPlan, makeElastic, Nemesis } from "./faults/nemesis.ts";
import { isSettled, whatIsMissing } from "./quiet-point.ts";
import type { SimCluster } from "./sim-cluster.ts";
import { clientAddress } from "./sim-config.ts";
import { OWNER_KEY, type SimNode } from "./sim-node.ts";

/* Helpers for the scenarios other than the default one. */

/** Faults that are left out here, because only the default scenario tracks when their damage has been repaired. */
const NOT_HERE: readonly FaultKind[] = [
  ...(["rotten log", "rotten file", "rotten store"] as const),
  ...(["empty disk", "older copy", "membership change"] as const),
  // The models of these scenarios assume clocks that are roughly right.
  "wrong clock at boot",
  "wrong clocks at boot of all",
  // These scenarios reach a particular node by its host name.
  "stale host names",
  "swapped addresses",
];
export const RECOVERY_LIMIT_MS = 90_000;

export interface PlainFaultsOptions {
  readonly coverage: Coverage;
  readonly say: (line: string) => void;
  /** Nodes join and leave, so that groups split and move. */
  readonly isElastic: boolean;
  /** The faults to inject. Default: a random subset, at a random rate. */
  readonly plan?: FaultPlan;
}

function drawPlainPlan(random: SeededRandom): FaultPlan {
  const kinds = FAULT_KINDS.filter((kind) => !NOT_HERE.includes(kind) && random.chance(0.4));
  return { kinds: kinds.length > 0 ? kinds : ["kill"], meanGapMs: random.between(2000, 8000) };
}

/** Starts a machine with an empty disk. Its node joins the cluster. */
export function joinCluster(node: SimNode, how: { readonly replace: boolean }): void {
  node.renew(how);
  node.start();
}

export function plainNemesis(
  cluster: SimCluster,
  random: SeededRandom,
  join: Scene["join"],
  { coverage, say, isElastic, plan = drawPlainPlan(random) }: PlainFaultsOptions,
): Nemesis {
  const scene = createScene({ cluster, random, say, join, count: (name) => coverage.add(name) });
  return new Nemesis(scene, isElastic ? makeElastic(plan) : plan);
}

/** Writes the files that a real node writes at startup. */
export async function writeOwnerFiles({ disk }: Process, node: SimNode): Promise<void> {
  await disk.replaceFile("/data/owner-key", utf8Bytes(OWNER_KEY));
  await disk.replaceFile("/data/owner-door.json", utf8Bytes(JSON.stringify({ address: clientAddress(node.name) })));
}

export function splitGroups({ nodes }: SimCluster): number {
  return nodes[0]?.node?.cluster.metaState.table.groups.filter(({ epoch }) => epoch !== undefined).length ?? 0;
}

/** Starts all nodes and waits until the cluster has recovered. */
export async function settle(cluster: SimCluster): Promise<void> {
  for (const node of cluster.nodes) {
    node.resume();
    if (node.state === "off" || node.state === "failed") node.start();
  }
  const { world } = cluster;
  let nextLookMs = 0;
  const hasSettled = () => {
    if (world.nowMs < nextLookMs) return false;
    nextLookMs = world.nowMs + 200;
    return isSettled(cluster);
  };
  if (!(await world.scheduler.runUntil(hasSettled, world.nowMs + RECOVERY_LIMIT_MS)))
    throw new Violation("all is well again after the faults", whatIsMissing(cluster));
}

interface FaultsUnderLoad {
  readonly nemesis: Nemesis;
  /** Stops the clients. */
  readonly stop: AbortController;
  /** Settles when the clients have stopped. */
  readonly work: Promise<unknown>;
  readonly coverage: Coverage;
}

/** Ends the faults and counts them, stops the clients, and waits until the cluster has recovered. */
export async function recover(cluster: SimCluster, { nemesis, stop, work, coverage }: FaultsUnderLoad): Promise<void> {
  nemesis.stop();
  stop.abort();
  await settle(cluster);
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  for (const [kind, count] of nemesis.counts) coverage.add(kind, count);
}

/** Passes each log line of the cluster's world to `see`. */
export function watchLogs({ world }: SimCluster, see: (line: SimLogLine) => void): void {
  world.logs.onLine.push(see);
}

export async function untilNewestVersion(cluster: SimCluster, limitMs: number): Promise<void> {
  const isNew = ({ node }: SimNode) => node?.cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION;
  await cluster.runUntil(() => cluster.nodes.every(isNew), limitMs, "the newest version is used");
}
