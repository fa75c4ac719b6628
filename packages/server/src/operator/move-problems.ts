import { duePlacements } from "@ringtide/cluster";
import { groupName, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import { nodetool } from "./commands.ts";
import { type Evidence, replicaOf } from "./facts.ts";
import { LONG_IDLE_MS, lacksLeader } from "./group-problems.ts";

/** Finds problems with replica moves and node removals. */
export function moveProblems(evidence: Evidence): readonly Problem[] {
  return [...pausedMoves(evidence), ...stuckMoves(evidence), ...stuckRemovals(evidence)];
}

function pausedMoves(evidence: Evidence): readonly Problem[] {
  if (!evidence.isPaused) return [];
  return [
    {
      problem: "moves-paused",
      text: "moves are paused: no new move starts, and no node can be removed or replaced",
      advice: "to resume them, run: nodetool moves --resume",
      commands: [nodetool(evidence, "moves --resume")],
    },
  ];
}

function stuckMoves(evidence: Evidence): readonly Problem[] {
  return evidence.groups.flatMap(({ group, members, wanted = [] }) =>
    wanted
      .filter((id) => !members.includes(id))
      .flatMap((id) => {
        const reason = whyStuck(evidence, group, id);
        if (reason === undefined) return [];
        return [
          {
            problem: "move-stuck",
            text: `the move of ${groupName(group)} to node ${id} is stuck: ${reason}`,
            advice: `fix the cause, or cancel the move: nodetool moves --cancel. The group is planned again if node ${id} is removed or marked as dead`,
            commands: [nodetool(evidence, "moves"), nodetool(evidence, "moves --cancel")],
          },
        ];
      }),
  );
}

function whyStuck(evidence: Evidence, group: number, node: NodeId): string | undefined {
  const status = evidence.statuses.get(node);
  if (status === undefined) return evidence.starting?.includes(node) ? undefined : "the node is down";
  if (status.diskLevel > 0) return "its disk is nearly full";
  if (lacksLeader(evidence, group)) return "the group has no leader";
  const replica = replicaOf(evidence, group, node);
  if ((replica?.stopped ?? "") !== "") return "its replica has stopped";
  const { idleMs = 0, from = 0 } = replica?.incoming ?? {};
  return idleMs > LONG_IDLE_MS ? `no data received from node ${from} for ${Math.round(idleMs / 1000)} s` : undefined;
}

/** Finds leaving nodes with replicas that no other node can take. */
function stuckRemovals(evidence: Evidence): readonly Problem[] {
  const due = duePlacements(evidence, evidence.statuses);
  return evidence.nodes
    .filter(({ isLeaving }) => isLeaving)
    .flatMap(({ id }) => {
      const stuck = evidence.groups.filter(({ group, members, wanted }) => {
        const next = wanted ?? due.find((placement) => placement.group === group)?.members ?? members;
        return next.includes(id);
      });
      if (stuck.length === 0) return [];
      return [
        {
          problem: "removal-stuck",
          text: `node ${id} cannot leave: no other node can take its replicas of ${stuck.map(({ group }) => groupName(group)).join(", ")}`,
          advice: `start the nodes that are down, free disk space, or add a node. To keep node ${id}: nodetool keep ${id}`,
          commands: [nodetool(evidence, "status"), nodetool(evidence, `keep ${id}`)],
        },
      ];
    });
}
