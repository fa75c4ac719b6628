import { groupName } from "@ringtide/common";
import type { SimNode } from "../sim-node.ts";
import { Violation } from "./violation.ts";

/**
 * Checks a node that runs on a stale copy of its disk and has not reached a peer yet. It must neither lead nor follow a
 * leader, because it would vote and acknowledge entries that it is missing.
 */
export function checkOlderCopy({ node, name }: SimNode): void {
  for (const { group, leader, voters = [] } of node?.cluster.localStatus().replicas ?? [])
    if (leader !== 0 && voters.length > 1)
      throw new Violation("an older copy never votes", `${name}, ${groupName(group)}: node ${leader} leads`);
}
