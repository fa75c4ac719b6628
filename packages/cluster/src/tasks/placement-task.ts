import { groupName, type NodeId } from "@ringtide/common";
import { areSame, type DataGroupPlan, holdersOf, isOnProbation, type NodeRecord } from "../base/members.ts";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import { Unchanged } from "../base/unchanged.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { Absences } from "../health/absences.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { MAX_PARTS } from "../meta/plan-command.ts";
import type { MetaState } from "../meta/state.ts";
import { duePlacements } from "./due-placements.ts";
import { plannedCluster } from "./placement-input.ts";
import { type DueMove, hasMajority, scheduleMoves } from "./schedule-moves.ts";

interface PlacementTaskParts extends TaskPorts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  /** Returns each member's status, or undefined for one that does not respond. */
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  readonly absences: Pick<Absences, "isSilent" | "areTooManySilent">;
  readonly diskLevelOf: (node: NodeId) => number | undefined;
  readonly time: Pick<ClusterTime, "nowMs">;
  readonly minGroupsPerNode: number;
}

const INTERVAL_MS = 1000;
/** Planning asks every node and takes CPU time, so it is rare while only the sizes of the groups change. */
const IDLE_INTERVAL_MS = 60_000;
/** Only the statuses show that the target of a move lacks space, or has space again. */
const WATCH_INTERVAL_MS = 5000;
/** Nodes that join within this time are planned together. */
const SETTLE_MS = 2000;
/** Replicas move when all groups have split, or when none has split for this long. */
const LONGEST_SPLIT_MS = 60_000;
/** A split creates enough groups for this many times the nodes, because a split on every join would stall writes. */
const GROWTH = 1.5;

/**
 * Plans where the replicas of the data groups should be, and starts the moves. Runs on the meta leader. A
 * new leader continues from the current plan.
 */
export class PlacementTask extends PeriodicTask {
  readonly #parts: PlacementTaskParts;
  #nodes = "";
  /** The inputs of the last round, if only a change of them can make another round useful. */
  #idle: { readonly inputs: string; readonly untilMs: number } | undefined;
  #changedMs = Number.NEGATIVE_INFINITY;
  /** Tracks how long the number of pending splits has been unchanged. */
  readonly #splits: Unchanged;

  constructor(parts: PlacementTaskParts) {
    super(parts, {
      name: "place_replicas",
      failureMessage: "replica placement failed; retrying",
      intervalMs: INTERVAL_MS,
      isWanted: () => this.#isSettled(parts.clock.monotonicMs()),
      run: () => this.#roundUnlessIdle(),
    });
    this.#parts = parts;
    this.#splits = new Unchanged(parts.clock);
  }

  async #roundUnlessIdle(): Promise<void> {
    const nowMs = this.#parts.clock.monotonicMs();
    const inputs = this.#inputs();
    if (inputs === this.#idle?.inputs && nowMs < this.#idle.untilMs) return;
    this.#idle = undefined;
    const next = await this.#round();
    if (next === "idle") this.#idle = { inputs, untilMs: nowMs + IDLE_INTERVAL_MS };
    if (next === "watch") this.#idle = { inputs, untilMs: nowMs + WATCH_INTERVAL_MS };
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

  /** The plan, and what the heartbeats say about the nodes. */
  #inputs(): string {
    const { state, absences, diskLevelOf, time } = this.#parts;
    const { plan, table } = state;
    const nodes = plan.nodes.map((node) => [
      node,
      absences.isSilent(node.id),
      diskLevelOf(node.id),
      isOnProbation(node, time.nowMs),
    ]);
    return JSON.stringify([plan.replicas, plan.isPaused, plan.leaderSites, nodes, table.groups]);
  }

  /** Returns "poll" while it waits for something that only the statuses show, such as the cleaning after a split. */
  async #round(): Promise<"idle" | "watch" | "poll"> {
    const { state, coordinator, absences } = this.#parts;
    const { plan } = state;
    const waitsForSplits = this.#waitsForSplits();
    if (plan.isPaused) return "idle";
    if (await this.#revertAbandonedMove()) return "poll";
    const hasDeadReplicas = plan.nodes.some(({ id, isDead }) => isDead && plan.isUsed(id));
    if (!hasDeadReplicas && (waitsForSplits || (await this.#splitIfNeeded()))) return "poll";
    if (isEverywhere(state)) return "idle";
    const statuses = await this.#parts.statuses();
    // The plan may have changed during the status requests.
    if (state.plan.isPaused) return "poll";
    if (await this.#revertMoveToFullTarget(statuses)) return "poll";
    const due = this.#due(statuses);
    // Recovery goes before splits, but a dead node that cannot be replaced must not prevent them.
    const recovery = due.filter((move) => this.#dropped(move).some(({ isDead }) => isDead));
    if (recovery.length === 0 && (await this.#splitIfNeeded())) return "poll";
    const ready = (waitsForSplits ? recovery : due).filter(({ plan: group }) => isReadyToMove(group, statuses));
    const starting = scheduleMoves(ready, state.table.groups, statuses);
    for (const { group, home, members: wanted } of starting)
      await coordinator.writeMeta(undefined, { kind: "moveGroup", group, home, wanted });
    const isIncomplete = Array.from(statuses).some(([id, status]) =>
      status === undefined
        ? !absences.isSilent(id) && plan.nodes.some((node) => node.id === id && !node.isLost)
        : status.replicas.some(({ filesToClean }) => filesToClean !== undefined),
    );
    if (isIncomplete || starting.length > 0 || ready.length < due.length) return "poll";
    const isMoving = state.table.groups.some(({ wanted }) => wanted !== undefined);
    return isMoving || statuses.values().some((status) => status?.spaceShortages !== undefined) ? "watch" : "idle";
  }

  async #splitIfNeeded(): Promise<boolean> {
    const { state, coordinator, minGroupsPerNode } = this.#parts;
    const parts = partsNeeded(state, minGroupsPerNode);
    if (parts > 1) await coordinator.writeMeta(undefined, { kind: "splitGroups", parts });
    return parts > 1;
  }

  /**
   * Reverts a move that waits for a dead target, so that the group is planned again from the replicas that it has. A
   * target that is only silent keeps its move, because it resumes the transfer after a restart.
   */
  async #revertAbandonedMove(): Promise<boolean> {
    const { state, coordinator, logger } = this.#parts;
    const dead = new Set(state.members.filter(({ isDead }) => isDead).map(({ id }) => id));
    const lost = new Set(state.members.filter(({ isLost }) => isLost).map(({ id }) => id));
    for (const { group, home: planned, members, wanted = [] } of state.table.groups) {
      const targets = wanted.filter((id) => !members.includes(id));
      if (!targets.some((id) => dead.has(id))) continue;
      // A group that only grows promotes its live targets without waiting, also after `force-quorum`.
      const grows = members.every((id) => wanted.includes(id) || lost.has(id));
      if (grows && !targets.every((id) => dead.has(id))) continue;
      const home = [planned, ...members].find((id) => members.includes(id) && !dead.has(id));
      if (home === undefined) continue;
      await coordinator.writeMeta(undefined, { kind: "moveGroup", group, home, wanted: members });
      logger.warn("move reverted, because its target is dead", { group: groupName(group), targets });
      return true;
    }
    return false;
  }

  /** Takes a target that has run out of space out of its move. It deletes its replica, and the group is planned again. */
  async #revertMoveToFullTarget(statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): Promise<boolean> {
    const { state, coordinator, logger } = this.#parts;
    for (const plan of state.table.groups) {
      const full = fullTargets(plan, state.members, statuses);
      if (full.length === 0) continue;
      const { group, members } = plan;
      const remaining = (plan.wanted ?? []).filter((id) => !full.includes(id));
      // Other targets continue. The group keeps all its live members meanwhile, so that it never has fewer than before.
      const others = remaining.filter((id) => !members.includes(id));
      const live = members.filter((id) => state.members.some((node) => node.id === id && !node.isLost && !node.isDead));
      const kept = others.length === 0 ? members : [...new Set([...live, ...remaining])];
      const home = [plan.home, ...live].find((id) => live.includes(id));
      if (home === undefined) continue;
      await coordinator.writeMeta(undefined, { kind: "moveGroup", group, home, wanted: kept });
      const fields = { code: "DISK_FULL", group: groupName(group), targets: full };
      logger.warn("move reverted, because its target lacks disk space", fields);
      return true;
    }
    return false;
  }

  #waitsForSplits(): boolean {
    const { plan, table } = this.#parts.state;
    const splits = plan.isPaused ? 0 : table.splitting.length;
    return this.#splits.forMs(splits) < LONGEST_SPLIT_MS && splits > 0;
  }

  #due(statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): readonly DueMove[] {
    const { state, time } = this.#parts;
    return duePlacements({ ...plannedCluster(state), nowMs: time.nowMs }, statuses)
      .map((placement) => ({ placement, plan: state.table.plan(placement.group) as DataGroupPlan }))
      .filter((move) => !this.#isPostponed(move));
  }

  /** The nodes that the move takes out of the group. */
  #dropped({ plan, placement }: DueMove): readonly NodeRecord[] {
    const dropped = holdersOf(plan).filter((id) => !placement.members.includes(id));
    return this.#parts.state.members.filter(({ id }) => dropped.includes(id));
  }

  /** Only automatic moves are postponed, and not those for a removal or a new replication factor. */
  #isPostponed(move: DueMove): boolean {
    const { state, absences, time } = this.#parts;
    const before = move.plan.members;
    const after = move.placement.members;
    const dropped = this.#dropped(move);
    const isOrdered = before.length !== after.length || dropped.some(({ isLeaving, isLost }) => isLeaving || isLost);
    if (isOrdered || areSame(before, after)) return false;
    if (absences.areTooManySilent) return true;
    // A replica on an unreliable node is better than one on a dead node.
    if (dropped.some(({ isDead }) => isDead)) return false;
    const added = state.members.filter(({ id }) => after.includes(id) && !before.includes(id));
    return added.some((node) => isOnProbation(node, time.nowMs));
  }
}

/**
 * The targets of a running move that have no space for their replica. A move that restores redundancy or empties a node
 * may go below the low watermark, but one that only improves the balance may not.
 */
function fullTargets(
  { group, members, wanted }: DataGroupPlan,
  nodes: readonly NodeRecord[],
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
): readonly NodeId[] {
  if (wanted === undefined) return [];
  const isRequired =
    wanted.length > members.length ||
    nodes.some(({ id, isLeaving, isLost, isDead }) => (isLeaving || isLost || isDead) && members.includes(id));
  // A target that already votes has its data, and the replica that it replaces may be gone.
  const voters = [...members, ...wanted].flatMap((id) => {
    const replica = replicaIn(statuses.get(id), group);
    // A new replica's log may still end at an old configuration.
    return members.includes(id) || replica?.role === "leader" ? (replica?.voters ?? []) : [];
  });
  return wanted.filter((id) => {
    const status = statuses.get(id);
    if (status === undefined || members.includes(id) || voters.includes(id)) return false;
    return status.diskLevel > (isRequired ? 1 : 0) || status.spaceShortages?.some((each) => each.group === group);
  });
}

/** A running move is redirected even without a majority, so that its target can be removed. */
function isReadyToMove(plan: DataGroupPlan, statuses: ReadonlyMap<NodeId, NodeStatus | undefined>): boolean {
  if (plan.parts !== undefined || !mayMove(plan, statuses)) return false;
  return plan.wanted !== undefined || hasMajority(plan, statuses);
}

/**
 * The number of parts into which each group should split: more than one when the cluster has grown and has too few
 * groups to spread them evenly.
 */
export function partsNeeded({ plan, table, formation }: MetaState, minGroupsPerNode: number): number {
  if (table.groups.some(({ wanted, parts }) => (wanted ?? parts) !== undefined)) return 1;
  const nodes = plan.nodes.filter(({ isLeaving, isDead }) => !(isLeaving || isDead)).length;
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
