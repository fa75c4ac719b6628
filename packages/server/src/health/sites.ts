import { type NodeRecord, siteOf } from "@ringtide/cluster";
import { groupName } from "@ringtide/common";
import type { SiteReport } from "@ringtide/proto";
import { type GroupReplication, type ReplicationFacts, replicationOf, tolerableFailures } from "./replication.ts";

/** Returns how many nodes and which sites may fail, as `status`, `doctor` and the console report it. */
export function toleranceOf(facts: ReplicationFacts): {
  readonly tolerableFailures: number;
  readonly sites?: readonly SiteReport[];
} {
  const groups = replicationOf(facts);
  const sites = siteReports(facts.nodes, groups);
  return { tolerableFailures: tolerableFailures(groups), ...(sites.length > 0 && { sites }) };
}

/** Returns the groups that the loss of each site would stop. Empty unless the nodes name at least two sites. */
export function siteReports(
  members: readonly NodeRecord[],
  groups: readonly GroupReplication[],
): readonly SiteReport[] {
  const present = members.filter(({ isLost }) => isLost !== true);
  const sites = [...new Set(present.flatMap((node) => siteOf(node) ?? []))].sort();
  if (sites.length < 2) return [];
  return sites.map((site) => {
    const nodes = present.filter((node) => siteOf(node) === site).map(({ id }) => id);
    const stopped = groups.filter(({ survives }) => !survives(nodes));
    return { site, nodes, wouldStop: stopped.map(({ group }) => groupName(group)) };
  });
}
