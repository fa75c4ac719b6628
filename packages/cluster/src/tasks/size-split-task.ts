import { groupName, type NodeId } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { type NodeStatus, replicaIn } from "../base/status.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { MetaState } from "../meta/state.ts";
import { sizeOf } from "./due-placements.ts";

type Statuses = ReadonlyMap<NodeId, NodeStatus | undefined>;

interface SizeSplitTaskParts extends TaskPorts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  /** Returns each member's status, or undefined for one that does not respond. */
  readonly statuses: () => Promise<Statuses>;
  /** 0 disables the task. */
  readonly groupSplitBytes: number;
}

const INTERVAL_MS = 10_000;
/** Each replica costs memory and heartbeats, whatever its size. */
const MAX_REPLICAS_PER_NODE = 64;

/**
 * Splits all data groups in two when most of them exceed group_split_bytes, so that disks and snapshots have units of a
 * manageable size. Slots are hashed, so groups are about equal. A single large group has a large device, which a split
 * would not divide. Runs on the meta leader.
 */
export class SizeSplitTask extends PeriodicTask {
  readonly #parts: SizeSplitTaskParts;
  #isFirstRound = true;
  /** The last logged reason why a split is postponed. */
  #obstacle: string | undefined;

  constructor(parts: SizeSplitTaskParts) {
    super(parts, {
      name: "split_by_size",
      failureMessage: "split by size failed; retrying",
      intervalMs: INTERVAL_MS,
      isWanted: () => parts.groupSplitBytes > 0,
      run: () => this.#round(),
    });
    this.#parts = parts;
  }

  async #round(): Promise<void> {
    const { state, coordinator, groupSplitBytes, logger } = this.#parts;
    // The first interval counts from when this node first leads, not from its start.
    if (this.#isFirstRound) {
      this.#isFirstRound = false;
      return;
    }
    if (isChanging(state)) return;
    const statuses = await this.#parts.statuses();
    const { groups } = state.table;
    if (isChanging(state) || hasSharedFiles(state, statuses)) return;
    const large = groups.filter(({ group }) => sizeOf(group, statuses) > groupSplitBytes).length;
    const isDue = large * 2 > groups.length;
    const obstacle = isDue ? obstacleOf(state, statuses) : undefined;
    if (obstacle !== undefined && obstacle !== this.#obstacle)
      logger.warn("groups exceed group_split_bytes, but cannot split now", { reason: obstacle });
    this.#obstacle = obstacle;
    if (!isDue || obstacle !== undefined) return;
    const command = { kind: "splitGroups", parts: 2, ifGroups: groups.length } as const;
    const { affected } = await coordinator.writeMeta(undefined, command);
    if (affected > 0) logger.info("groups split by size", { groups: groups.length, large, groupSplitBytes });
  }
}

/** Whether a split or move is in progress, or a node is leaving. */
function isChanging({ plan, table }: MetaState): boolean {
  if (plan.nodes.some(({ isLeaving }) => isLeaving === true)) return true;
  return table.groups.some(({ wanted, parts }) => (wanted ?? parts) !== undefined);
}

/** Until its files are cleaned, each part of a split reports the full size of its parent, and would split again. */
function hasSharedFiles({ table }: MetaState, statuses: Statuses): boolean {
  return table.groups.some(({ group, epoch }) =>
    Array.from(statuses.values(), (status) => replicaIn(status, group)).some(
      (replica) => replica !== undefined && (replica.epoch !== epoch || replica.filesToClean !== undefined),
    ),
  );
}

/** Returns why the groups must not split now. A split rewrites every file, so all replicas have to be able to. */
function obstacleOf({ plan, table }: MetaState, statuses: Statuses): string | undefined {
  if (plan.isPaused) return "moves are paused";
  if (table.slots.length < 2 * table.groups.length) return "the groups have too few slots";
  for (const { id, isDead } of plan.nodes) {
    if (isDead && !plan.isUsed(id)) continue;
    const status = statuses.get(id);
    if (status === undefined) return `node ${id} does not respond`;
    if (status.diskLevel > 0) return `disk space is low on node ${id}`;
    const own = table.groups.filter(({ members }) => members.includes(id));
    if (2 * own.length > MAX_REPLICAS_PER_NODE)
      return `node ${id} would have more than ${MAX_REPLICAS_PER_NODE} replicas; add nodes`;
    for (const { group } of own) {
      const replica = replicaIn(status, group);
      if (replica?.serves !== true || (replica.damagedFiles ?? 0) > 0)
        return `the replica of ${groupName(group)} on node ${id} is catching up, being repaired or stopped`;
    }
  }
  return undefined;
}
