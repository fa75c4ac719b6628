import { groupName } from "@ringtide/common";
import type { GroupsReport } from "@ringtide/proto";
import { bytesOf, type ClusterFacts, leaderOf } from "./facts.ts";

/** Implements `nodetool slots` and `nodetool groups`. */
export function groupsReport(facts: ClusterFacts): GroupsReport {
  return {
    groups: facts.groups.map(({ group, members, slots, home, wanted }) => ({
      group: groupName(group),
      members,
      leader: leaderOf(facts, group),
      slots,
      home,
      bytes: bytesOf(facts, group),
      ...(wanted !== undefined && { wanted }),
    })),
  };
}
