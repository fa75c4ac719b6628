import { balancedPlacements, isInLeaderSite, type RunningCluster, siteOf } from "@ringtide/cluster";
import { groupName, listed, RingtideError } from "@ringtide/common";
import type { LeaderSitesReport } from "@ringtide/proto";
import { collectFacts } from "./facts.ts";

const NAMED_SITES = 10;

export function leaderSitesReport({ metaState: { plan, table } }: RunningCluster): LeaderSitesReport {
  const nodes = plan.nodes.filter((node) => isInLeaderSite(node, plan.leaderSites)).map(({ id }) => id);
  const elsewhere = table.groups.filter(({ members }) => !members.some((id) => nodes.includes(id)));
  return { sites: plan.leaderSites, nodes, groupsElsewhere: elsewhere.map(({ group }) => groupName(group)) };
}

/** Names the sites whose nodes should lead. An empty list lets all nodes lead. */
export async function setLeaderSites(cluster: RunningCluster, sites: readonly string[]): Promise<LeaderSitesReport> {
  const { coordinator, metaState } = cluster;
  await coordinator.catchUpMetaForWrite();
  const known = [...new Set(metaState.plan.nodes.flatMap((node) => siteOf(node) ?? []))].sort();
  const unknown = sites.find((site) => !known.includes(site));
  if (unknown !== undefined) {
    const advice =
      known.length === 0
        ? "set location in the configuration of each node, and restart it"
        : `the sites are ${listed(known, NAMED_SITES)}`;
    throw new RingtideError("CONFIG_INVALID_VALUE", `no node is in the site '${unknown}': ${advice}`);
  }
  const chosen = known.filter((site) => sites.includes(site));
  const { affected } = await coordinator.writeMeta(undefined, { kind: "setLeaderSites", sites: chosen });
  if (affected > 0) await balanceLeaders(cluster);
  return leaderSitesReport(cluster);
}

/** Automatic placement takes preferred leaders out of the other sites, but gives none to a site that was added. */
async function balanceLeaders(cluster: RunningCluster): Promise<void> {
  const facts = await collectFacts(cluster);
  for (const { group, home } of balancedPlacements(facts, facts.statuses)) {
    const plan = cluster.metaState.table.plan(group);
    if (plan === undefined || plan.wanted !== undefined || plan.parts !== undefined) continue;
    if (plan.home === home || !plan.members.includes(home)) continue;
    await cluster.coordinator.writeMeta(undefined, { kind: "moveGroup", group, home, wanted: plan.members });
  }
}
