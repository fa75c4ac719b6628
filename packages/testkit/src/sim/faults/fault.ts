import { META_GROUP } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { DifferenceCheck } from "../checks/difference-check.ts";
import type { Violation } from "../checks/violation.ts";
import { isMarkedDamaged } from "../damage-marks.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { Troubles } from "./troubles.ts";

export const FAULT_KINDS = [
  "kill",
  "power loss",
  "power loss of all",
  "clean restart",
  "pause",
  "partition",
  "one-way partition",
  "isolated node",
  "small MTU",
  "blocked port",
  "reset connections",
  "slow link",
  "late answers",
  "drop messages",
  "duplicate messages",
  "reorder messages",
  "clock skew",
  "clock jump",
  "wrong clock at boot",
  "wrong clocks at boot of all",
  "slow disk",
  "stalled disk",
  "disk full",
  "disk full in a transfer",
  "write error",
  "sync error",
  "rotten log",
  "rotten file",
  "rotten store",
  "empty disk",
  "older copy",
  "leader transfer",
  "membership change",
  "flush",
  "stale host names",
  "swapped addresses",
  "burst of senders",
] as const;
/** Every seed has this fault. It waits for moments so rare that other faults hardly ever hit them. */
export const MAINTENANCE_KIND = "crash in background work";
/** A third of the seeds have this fault, once or a few times. */
export const STATE_KIND = "differing replica";
/** Faults of the seeds in which nodes join and leave. */
export const ELASTIC_KINDS = ["node joins", "node leaves", "group moves", "lost disk"] as const;
/** Faults that are injected while groups split, in some of those seeds. */
export const SPLIT_KINDS = ["voter lost in a split", "answers lost in a split"] as const;
export type FaultKind =
  | (typeof FAULT_KINDS)[number]
  | typeof MAINTENANCE_KIND
  | typeof STATE_KIND
  | (typeof ELASTIC_KINDS)[number]
  | (typeof SPLIT_KINDS)[number];

/** Damaged bytes on a disk. */
interface Damage {
  /** Restores the bytes, as from a backup. */
  readonly repair: () => void;
  /** True if the bad bytes are no longer on the disk, or are in a log, which continues after them. */
  readonly isGone: () => boolean;
}

/** The context that is passed to every fault. */
export interface Scene {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly troubles: Troubles;
  /** Nodes whose disk has damage that may not be repaired yet. Meanwhile no other node may be damaged. */
  readonly damaged: Map<SimNode, Damage>;
  /** Nodes that run with an empty disk instead of their own. */
  readonly strangers: Set<SimNode>;
  /** Nodes that run on a stale copy of their disk. */
  readonly olderCopies: Set<SimNode>;
  /** Tracks the replicas that applied an entry differently from the others. */
  readonly differences: DifferenceCheck;
  /** Starts a machine with an empty disk. Its node joins the cluster. */
  join(node: SimNode, how: { readonly replace: boolean }): void;
  /** Writes a line to the trace. */
  say(line: string): void;
  /** Counts an expected consequence of a fault, for the coverage table. */
  count(name: string): void;
  /** Checks what a node has done so far, before a fault makes it do something else at the same moment. */
  look(node: SimNode): void;
  /** Reports a violation that a fault has detected. */
  accuse(violation: Violation): void;
}

export function createScene(parts: Pick<Scene, "cluster" | "random" | "join" | "say" | "count">): Scene {
  const { checks } = parts.cluster;
  return {
    ...parts,
    troubles: new Troubles(parts.cluster),
    damaged: new Map(),
    strangers: new Set(),
    olderCopies: checks.olderCopies,
    differences: checks.differences,
    look: (node) => checks.observe(node),
    accuse: (violation) => checks.report(violation),
  };
}

/** A fault that lasts for a while. */
export interface FaultUnderWay {
  /** Duration in ms of virtual time. */
  readonly forMs: number;
  /** Undoes the fault. Called once, even when the node was restarted in the meantime. */
  readonly end: () => void;
}

/** Starts a fault. Returns undefined if the fault is not applicable now. */
export type StartFault = (scene: Scene) => FaultUnderWay | undefined;

export function upNodes({ cluster }: Scene): SimNode[] {
  return cluster.nodes.filter((node) => node.state === "runs" && !node.isPaused);
}

/** Starts a node that is down, unless something else has started it. */
export function startAgain({ say }: Scene, node: SimNode): void {
  if (node.state === "off" || node.state === "failed") node.start();
  say(`${node.name} is started`);
}

/** Picks a running node whose loss still leaves a majority of all nodes running. */
export function spareNode(scene: Scene): SimNode | undefined {
  const up = upNodes(scene);
  const { nodes } = scene.cluster;
  return (up.length - 1) * 2 > nodes.length ? scene.random.pick(up) : undefined;
}

/**
 * True if damage to one node can affect only a minority of each group. Every group must have at least three voters that
 * all may vote, and no membership change in progress. Only the meta group has learners without such a change.
 */
export function canSpareCopies({ cluster, damaged }: Scene): boolean {
  if (damaged.size > 0 || cluster.nodes.some((node) => node.state !== "runs")) return false;
  return cluster.nodes.every((node) =>
    (node.node?.cluster.localStatus().replicas ?? []).every(({ group, appliedIndex, commitIndex }) => {
      const status = node.node?.cluster.replica(group)?.raft.status();
      if (status === undefined) return false;
      const { voters, votersOutgoing, learners } = status.configuration;
      return (
        status.mayVote &&
        !isMarkedDamaged(node, group) &&
        voters.length > 2 &&
        votersOutgoing.length === 0 &&
        (learners.length === 0 || group === META_GROUP) &&
        appliedIndex === commitIndex
      );
    }),
  );
}

export function shuffled<T>(random: SeededRandom, items: readonly T[]): T[] {
  const left = [...items];
  const out: T[] = [];
  while (left.length > 0) out.push(...left.splice(random.below(left.length), 1));
  return out;
}
