import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import { nodetool } from "./commands.ts";
import { allGroups, type Evidence, replicaOf } from "./facts.ts";

/** Finds what `force-quorum` can leave behind. */
export function forceProblems(evidence: Evidence): readonly Problem[] {
  return [...allGroups(evidence).flatMap(({ group }) => twoLeaders(evidence, group)), ...lostNodes(evidence)];
}

/**
 * A deposed leader may keep its role for an election timeout, but cannot commit, because its voters follow the new one.
 * Two leaders can both commit only if they have different voters.
 */
function twoLeaders(evidence: Evidence, group: GroupNumber): readonly Problem[] {
  const leadsInBothSamples = (node: NodeId): boolean =>
    [evidence.earlier, evidence.statuses].every((statuses) => {
      const replica = replicaOf({ statuses }, group, node);
      return replica?.role === "leader" && replica.stopped === "";
    });
  const votersAt = (node: NodeId): string =>
    (replicaOf(evidence, group, node)?.voters ?? []).toSorted((a, b) => a - b).join(", ");
  const leaders = Array.from(evidence.statuses.keys()).filter(leadsInBothSamples);
  if (new Set(leaders.map(votersAt)).size < 2) return [];
  const sides = leaders.map((node) => `node ${node} (voters ${votersAt(node)})`).join(" and ");
  return [
    {
      problem: "two-leaders",
      text: `${groupName(group)} is led by ${sides}: each side accepts writes that the other does not have`,
      advice:
        "nodes have returned after force-quorum without being fenced. Stop them now and keep their data directories. Then fence them: nodetool force-quorum --lost NODES --yes",
      commands: [nodetool(evidence, "status")],
    },
  ];
}

function lostNodes(evidence: Evidence): readonly Problem[] {
  return evidence.nodes
    .filter(({ isLost, isLeaving }) => isLost === true && isLeaving !== true)
    .map(({ id, addresses }) => ({
      problem: "node-lost",
      text: `node ${id} (${addresses.host}, meta port ${addresses.metaPort}) was fenced by force-quorum and cannot return`,
      advice: `replace it, using add-node.sh --replace with an empty data directory, or remove it: nodetool remove ${id}`,
      commands: [nodetool(evidence, `remove ${id}`)],
    }));
}
