import type { Owner } from "../../ports/owner.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { hasGrown, splitsToCome } from "../placement.ts";
import { staleHostNames, swappedAddresses } from "./address-faults.ts";
import { clockJump, clockSkew, wrongClockAtBoot, wrongClocksAtBootOfAll } from "./clock-faults.ts";
import { flush, leaderTransfer, membershipChange } from "./cluster-actions.ts";
import { olderCopy } from "./copy-faults.ts";
import {
  fullDisk,
  fullDiskInTransfer,
  rottenFile,
  rottenLog,
  rottenStore,
  slowDisk,
  stalledDisk,
  syncError,
  writeError,
} from "./disk-faults.ts";
import { groupMoves, lostDisk, nodeJoins, nodeLeaves } from "./elastic-faults.ts";
import {
  ELASTIC_KINDS,
  FAULT_KINDS,
  type FaultKind,
  type FaultUnderWay,
  MAINTENANCE_KIND,
  type Scene,
  SPLIT_KINDS,
  STATE_KIND,
  type StartFault,
  shuffled,
} from "./fault.ts";
import { burstOfSenders } from "./load-faults.ts";
import {
  blockedPort,
  dropMessages,
  duplicateMessages,
  isolatedNode,
  lateAnswers,
  oneWayPartition,
  partition,
  reorderMessages,
  resetConnections,
  slowLink,
  smallMtu,
} from "./network-faults.ts";
import {
  cleanRestart,
  crashInMaintenance,
  emptyDisk,
  kill,
  losePower,
  losePowerOfAll,
  pause,
} from "./process-faults.ts";
import { answersLostInSplit, voterLostInSplit } from "./split-faults.ts";
import { differingReplica } from "./state-faults.ts";

const STARTS: Readonly<Record<FaultKind, StartFault>> = {
  kill,
  "power loss": losePower,
  "power loss of all": losePowerOfAll,
  "clean restart": cleanRestart,
  pause,
  partition,
  "one-way partition": oneWayPartition,
  "isolated node": isolatedNode,
  "small MTU": smallMtu,
  "blocked port": blockedPort,
  "reset connections": resetConnections,
  "slow link": slowLink,
  "late answers": lateAnswers,
  "drop messages": dropMessages,
  "duplicate messages": duplicateMessages,
  "reorder messages": reorderMessages,
  "clock skew": clockSkew,
  "clock jump": clockJump,
  "wrong clock at boot": wrongClockAtBoot,
  "wrong clocks at boot of all": wrongClocksAtBootOfAll,
  "slow disk": slowDisk,
  "stalled disk": stalledDisk,
  "disk full": fullDisk,
  "disk full in a transfer": fullDiskInTransfer,
  "write error": writeError,
  "sync error": syncError,
  "rotten log": rottenLog,
  "rotten file": rottenFile,
  "rotten store": rottenStore,
  "empty disk": emptyDisk,
  "older copy": olderCopy,
  "leader transfer": leaderTransfer,
  "membership change": membershipChange,
  flush,
  "stale host names": staleHostNames,
  "swapped addresses": swappedAddresses,
  "burst of senders": burstOfSenders,
  [MAINTENANCE_KIND]: crashInMaintenance,
  [STATE_KIND]: differingReplica,
  "node joins": nodeJoins,
  "node leaves": nodeLeaves,
  "group moves": groupMoves,
  "lost disk": lostDisk,
  "voter lost in a split": voterLostInSplit,
  "answers lost in a split": answersLostInSplit,
};

/**
 * The faults of one seed. Each seed has only some kinds of faults and its own fault rate, so combinations that would be
 * rare in a full mix are common in some seeds.
 */
export interface FaultPlan {
  readonly kinds: readonly FaultKind[];
  readonly meanGapMs: number;
  /** Nodes also join and leave. */
  readonly isElastic?: true;
  /** Differences between replicas are also injected. */
  readonly hasDifferences?: boolean;
}

/** In an elastic seed: the share of faults that add, remove or move something, and the longest mean gap. */
const ELASTIC_SHARE = 0.4;
const LONGEST_ELASTIC_GAP_MS = 2500;

const MAINTENANCE_EVERY_MS = 10_000;
/** Polling interval for injecting a difference, which needs all nodes to be healthy. That is rare. */
const LOOK_FOR_PEACE_MS = 500;
const NEXT_DIFFERENCE_MS = 20_000;
const STORE_RETRIES = 20;

/** Share of the seeds with joins in which all other faults end before groups split. */
const CALM_CHANCE = 0.8;
const LOOK_FOR_SPLIT_MS = 50;
/** Groups have to begin splitting within this time. */
const LONGEST_CALM_MS = 8000;

export function drawPlan(random: SeededRandom): FaultPlan {
  const share = random.between(0.15, 0.7);
  const kinds = FAULT_KINDS.filter(() => random.chance(share));
  return { kinds: kinds.length > 0 ? kinds : [random.pick(FAULT_KINDS)], meanGapMs: random.between(700, 5000) };
}

/**
 * Adapts a plan to a seed in which nodes join and leave. The cluster then changes the members of its groups
 * automatically, so manual membership changes are left out. So are swapped addresses, because a replacement names the
 * lost node by its address.
 */
export function makeElastic({ kinds, meanGapMs }: FaultPlan): FaultPlan {
  const others = kinds.filter((kind) => kind !== "membership change" && kind !== "swapped addresses");
  return {
    kinds: others.length > 0 ? others : ["kill"],
    meanGapMs: Math.min(meanGapMs, LONGEST_ELASTIC_GAP_MS),
    isElastic: true,
  };
}

/** Injects the faults of a plan until `stop`, which also ends the active faults. */
export class Nemesis {
  readonly counts = new Map<FaultKind, number>();
  readonly #scene: Scene;
  readonly #plan: FaultPlan;
  readonly #owner: Owner;
  readonly #underWay = new Set<FaultUnderWay>();
  #stopped = false;
  /** While true, no random faults start. */
  #isCalm = false;

  constructor(scene: Scene, plan: FaultPlan) {
    this.#scene = scene;
    this.#plan = plan;
    this.#owner = scene.cluster.world.scheduler.owner("nemesis");
  }

  start(): void {
    this.#next();
    this.#nextInMaintenance();
    if (this.#plan.isElastic) this.#awaitGrowth();
    if (this.#plan.hasDifferences) this.#nextDifference(LOOK_FOR_PEACE_MS);
  }

  /** Ends all faults once the cluster has grown. Groups split soon after, accompanied by a single fault. */
  #awaitGrowth(): void {
    const { cluster, random } = this.#scene;
    this.#owner.after(LOOK_FOR_SPLIT_MS, "look for a split", () => {
      if (this.#stopped) return;
      if (!hasGrown(cluster)) {
        this.#awaitGrowth();
        return;
      }
      if (!random.chance(CALM_CHANCE)) return;
      this.#endAll();
      this.#isCalm = true;
      this.#awaitSplit(cluster.world.nowMs + LONGEST_CALM_MS);
    });
  }

  #awaitSplit(untilMs: number): void {
    const { cluster, random } = this.#scene;
    this.#owner.after(LOOK_FOR_SPLIT_MS, "look for a split", () => {
      if (this.#stopped) return;
      if (splitsToCome(cluster) > 0) this.#isCalm = this.begin(random.pick(SPLIT_KINDS));
      else if (cluster.world.nowMs < untilMs) this.#awaitSplit(untilMs);
      else this.#isCalm = false;
    });
  }

  #next(): void {
    const { random } = this.#scene;
    const gapMs = -Math.log(1 - random.unit()) * this.#plan.meanGapMs;
    this.#owner.after(gapMs, "fault", () => {
      if (this.#stopped) return;
      if (!this.#isCalm) this.#beginAny();
      this.#next();
    });
  }

  #nextInMaintenance(): void {
    this.#owner.after(MAINTENANCE_EVERY_MS, "fault", () => {
      if (this.#stopped) return;
      if (!this.#isCalm) this.begin(MAINTENANCE_KIND);
      this.#nextInMaintenance();
    });
  }

  #nextDifference(afterMs: number): void {
    this.#owner.after(afterMs, "fault", () => {
      if (!this.#stopped) this.#nextDifference(this.begin(STATE_KIND) ? NEXT_DIFFERENCE_MS : LOOK_FOR_PEACE_MS);
    });
  }

  /** Starts a random fault. Few elastic kinds are applicable at any time, so the first applicable one is used. */
  #beginAny(): void {
    const { random } = this.#scene;
    const { kinds, isElastic } = this.#plan;
    if (isElastic && random.chance(ELASTIC_SHARE)) shuffled(random, ELASTIC_KINDS).some((kind) => this.begin(kind));
    else this.#beginOrRetry(random.pick(kinds), STORE_RETRIES);
  }

  /** A store may only be damaged while all replicas are up to date, which is rare among other faults. */
  #beginOrRetry(kind: FaultKind, retries: number): void {
    if (this.begin(kind) || kind !== "rotten store" || retries === 0) return;
    this.#owner.after(LOOK_FOR_PEACE_MS, "fault", () => {
      if (!this.#stopped && !this.#isCalm) this.#beginOrRetry(kind, retries - 1);
    });
  }

  /** Starts a fault, even after `stop`. Returns false if it is not applicable now. */
  begin(kind: FaultKind): boolean {
    const fault = STARTS[kind](this.#scene);
    if (fault === undefined) return false;
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.#underWay.add(fault);
    this.#owner.after(fault.forMs, "fault ends", () => {
      if (SPLIT_KINDS.some((each) => each === kind)) this.#isCalm = false;
      this.#end(fault);
    });
    return true;
  }

  #end(fault: FaultUnderWay): void {
    if (this.#underWay.delete(fault)) fault.end();
  }

  #endAll(): void {
    for (const fault of [...this.#underWay]) this.#end(fault);
  }

  /** Starts no more faults and ends the active ones. This also starts the nodes that a fault has stopped. */
  stop(): void {
    this.#stopped = true;
    this.#endAll();
  }
}
