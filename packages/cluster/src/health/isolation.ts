import type { NodeId } from "@ringtide/common";
import { GROUP_PORTS } from "../base/group-port.ts";
import type { DataGroupPlan, NodeRecord } from "../base/members.ts";
import type { Links } from "./links.ts";

interface ClusterShape {
  readonly nodes: readonly NodeRecord[];
  readonly metaVoters: readonly NodeId[];
  readonly groups: readonly DataGroupPlan[];
}

/**
 * Whether this node has been on the losing side of a partition for `forMs`, so that clients should use other nodes.
 *
 * Usually one side has both a majority of the nodes and a majority of the meta voters. Neither is enough on its own: a
 * large site may have most nodes but no group's majority, and three voters may be cut off from 47 working nodes. If the
 * two disagree, the side that has a majority in most data groups wins.
 */
export function isIsolated(links: Links, { nodes, metaVoters, groups }: ClusterShape, forMs: number): boolean {
  const present = new Set(nodes.filter(({ isLost }) => isLost !== true).map(({ id }) => id));
  const reachesMajority = (members: readonly NodeId[]): boolean => {
    const counted = members.filter((node) => present.has(node));
    return GROUP_PORTS.every(
      (port) => counted.filter((node) => links.unreachableMs(node, port) < forMs).length * 2 > counted.length,
    );
  };
  const reachesVoters = reachesMajority(metaVoters);
  if (reachesVoters === reachesMajority([...present])) return !reachesVoters;
  return groups.filter(({ members }) => reachesMajority(members)).length * 2 <= groups.length;
}
