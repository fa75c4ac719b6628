import type { NodeId } from "@ringtide/common";
import type { LivenessReport } from "../base/liveness-report.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { TaskPorts } from "../base/periodic-task.ts";
import type { NodeStatus } from "../base/status.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { Absences } from "../health/absences.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import type { Peers } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import { AssignQueriesTask } from "./assign-queries-task.ts";
import { DeadNodeTask } from "./dead-node-task.ts";
import { DropTask } from "./drop-task.ts";
import { ExpireDeletionsTask } from "./expire-deletions-task.ts";
import { ForgetExportsTask } from "./forget-exports-task.ts";
import { PlacementTask } from "./placement-task.ts";
import { SizeSplitTask } from "./size-split-task.ts";

/** Cluster-wide work that the leader of the meta group does. A former leader may repeat a step late. */
export interface LeaderTask {
  /** Starts any work that is due, without waiting for it. Called by the node's periodic timer. */
  tick(): void;
}

interface LeaderTasksParts extends TaskPorts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly peers: Peers;
  readonly absences: Absences;
  readonly state: MetaState;
  readonly coordinator: Coordinator;
  readonly livenessOf: (member: NodeId) => LivenessReport | undefined;
  readonly statuses: () => Promise<ReadonlyMap<NodeId, NodeStatus | undefined>>;
  readonly time: ClusterTime;
}

export function leaderTasks(parts: LeaderTasksParts): readonly LeaderTask[] {
  const { options, livenessOf } = parts;
  return [
    new AssignQueriesTask(parts),
    new DeadNodeTask(parts),
    new DropTask(parts),
    new ExpireDeletionsTask(parts),
    new ForgetExportsTask(parts),
    new PlacementTask({
      ...parts,
      minGroupsPerNode: options.minGroupsPerNode,
      diskLevelOf: (node) => livenessOf(node)?.diskLevel,
    }),
    new SizeSplitTask({ ...parts, groupSplitBytes: options.minGroupsPerNode === 0 ? 0 : options.groupSplitBytes }),
  ];
}
