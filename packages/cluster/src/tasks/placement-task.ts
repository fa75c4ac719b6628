import { asRingtideError, type Clock, knows, type Logger, type NodeId } from "@ringtide/common";
import { areSame, type DataGroupPlan, holdersOf } from "../base/members.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import { Unchanged } from "../base/unchanged.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { MAX_PARTS } from "../meta/plan-command.ts";
import type { MetaState } from "../meta/state.ts";
import { duePlacements, isStuck } from "./due-placements.ts";
import type { Placement } from "./place-replicas.ts";
import { plannedCluster } from "./placement-input.ts";

interface PlacementTaskParts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  /** Returns each member's status, or undefined for one that does not respond. */
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  readonly minGroupsPerNode: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const INTERVAL_MS = 1000;
/** Nodes that join within this time are planned together. */
const SETTLE_MS = 2000;
/** Replicas move when all groups have split, or when none has split for this long. */
const LONGEST_SPLIT_MS = 60_000;
/** A split creates enough groups for this many times the nodes, because a split on every join would stall writes. */
const GROWTH = 1.5;
/** The most groups that move concurrently. */
export const MAX_MOVES = 2;

/**
 * Plans where the replicas of the data groups should be, and starts a few moves at a time. Runs on the meta leader. A
 * new leader continues from the current plan.
 */
export class PlacementTask {
  readonly #parts: PlacementTaskParts;
  #nextMs = 0;
  #running = false;
  #nodes = "";
  #changedMs = Number.NEGATIVE_INFINITY;
  /** Tracks how long the number of pending splits has been unchanged. */
  readonly #splits: Unchanged;

  constructor(parts: PlacementTaskParts) {
    this.#parts = parts;
    this.#splits = new Unchanged(parts.clock);
  }

  tick(): void {
    const { clock, logger } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#running || nowMs < this.#nextMs || !this.#isSettled(nowMs)) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    this.#running = true;
    this.#round()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        logger.warn("replica placement failed; retrying", { code, reason: message });
      })
      .finally(() => {
        this.#running = false;
      });
  }

  #isSettled(nowMs: number): boolean {
    const { state } = this.#parts;
    const nodes = JSON.stringify([state.plan.replicas, state.members]);
    if (nodes !== this.#nodes) {
      // A new leader need not wait, because it has seen no change.
      if (this.#nodes !== "") this.#changedMs = nowMs;
      this.#nodes = nodes;
    }
    return nowMs - this.#changedMs >= SETTLE_MS;
  }

  async #round(): Promise<void> {
    const { state } = this.#parts;
    if (!knows(state, "plan") || this.#waitsForSplits() || state.plan.isPaused) return;
    const parts = partsNeeded(state, this.#parts.minGroupsPerNode);
    if (parts > 1) {
      await this.#parts.coordinator.writeMeta(undefined, { kind: "splitGroups", parts });
      return;
    }
    if (this.#moving() >= MAX_MOVES || isEverywhere(state)) return;
    const statuses = await this.#parts.statuses();
    // The plan may have changed during the status requests.
    const { plan, table } = state;
    if (plan.isPaused) return;
    let free = MAX_MOVES - this.#moving();
    for (const { group, home, members: wanted } of this.#due(statuses)) {
      const isMove = !areSame(wanted, table.plan(group)?.members ?? []);
      if (isMove && free-- <= 0) continue;
      await this.#parts.coordinator.writeMeta(undefined, { kind: "moveGroup", group, home, wanted });
    }
  }

  #waitsForSplits(): boolean {
    const { plan, table } = this.#parts.state;
    const splits = plan.isPaused ? 0 : table.splitting.length;
    return this.#splits.forMs(splits) < LONGEST_SPLIT_MS && splits > 0;
  }

  /** The number of moving groups, except those whose move is stuck. */
  #moving(): number {
    const { plan, table } = this.#parts.state;
    return table.groups.filter((group) => group.wanted !== undefined && !isStuck(group, plan.nodes)).length;
  }

  #due(statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): readonly Placement[] {
    const { table } = this.#parts.state;
    const due = duePlacements(plannedCluster(this.#parts.state), statuses);
    return due.filter(({ group }) => table.plan(group)?.parts === undefined && mayMove(table.plan(group), statuses));
  }
}

/**
 * The number of parts into which each group should split: more than one when the cluster has grown and has too few
 * groups to spread them evenly.
 */
export function partsNeeded({ plan, table, formation }: MetaState, minGroupsPerNode: number): number {
  if (table.groups.some(({ wanted, parts }) => (wanted ?? parts) !== undefined)) return 1;
  const nodes = plan.nodes.filter(({ isLeaving }) => isLeaving !== true).length;
  // A restored cluster may begin with fewer groups than nodes.
  if (nodes <= Math.min(formation.members.length, table.groups.length)) return 1;
  // Groups with a single slot cannot split.
  if (table.slots.length <= table.groups.length) return 1;
  const needed = minGroupsPerNode * nodes;
  if (table.groups.length >= needed) return 1;
  return Math.min(MAX_PARTS, Math.ceil((needed * GROWTH) / table.groups.length));
}

/** Whether every group is on all nodes and none is leaving. Nothing can move then, whatever the nodes report. */
function isEverywhere({ plan, table }: Pick<MetaState, "plan" | "table">): boolean {
  const { nodes, replicas } = plan;
  if (nodes.length > replicas || nodes.some(({ isLeaving }) => isLeaving === true)) return false;
  return table.groups.every(({ wanted, members, home }) => {
    const isOnAll = members.length === nodes.length && nodes.every(({ id }) => members.includes(id));
    return wanted === undefined && isOnAll && members.includes(home) && plan.isInLeaderSite(home);
  });
}

/**
 * False until a majority has applied the group's last split, and all running replicas have cleaned the other parts'
 * data from their files. Thus only the group's own data crosses the network, and no replica is removed that the parts
 * still need. Stopped replicas are not waited for, nor is the cleaning on a nearly full disk. After `force-quorum`, a
 * group has fewer voters than the plan lists.
 */
function mayMove(plan: DataGroupPlan | undefined, statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): boolean {
  if (plan?.epoch === undefined) return true;
  const { group, members, epoch } = plan;
  const reports = holdersOf(plan).map((id) => replicaIn(statuses.get(id), group));
  const { voters = members } = reports.find((replica) => replica?.role === "leader" && replica.stopped === "") ?? {};
  // Some targets of a move that is stuck on a lost node may already be voters.
  const replicas = [...new Set([...members, ...voters])].flatMap((id) => {
    const replica = replicaIn(statuses.get(id), group);
    const isFull = (statuses.get(id)?.diskLevel ?? 0) > 0;
    return replica === undefined || replica.stopped !== "" ? [] : [{ ...replica, isFull }];
  });
  const isDone = replicas.every(
    (replica) => replica.epoch === epoch && (replica.filesToClean === undefined || replica.isFull),
  );
  return isDone && replicas.length * 2 > Math.min(voters.length, members.length);
}
