import type { RunningCluster } from "@ringtide/cluster";
import { type Clock, type Gauge, groupName, type Metrics } from "@ringtide/common";
import { brokenPairs } from "../health/links.ts";
import { missingReplicas, replicationFacts, replicationOf, tolerableFailures } from "../health/replication.ts";
import { siteReports } from "../health/sites.ts";
import type { Statuses } from "../readiness.ts";
import { Shared } from "../shared.ts";

/** Bounds the status requests that frequent scrapes cause. */
const SHARED_MS = 2000;

/** Metrics for redundancy, links and slowness. They need the status of all nodes, so a silent node delays them by 1 s. */
export class HealthMetrics {
  readonly #cluster: RunningCluster;
  readonly #statuses: Shared<Statuses>;
  readonly #tolerableFailures: Gauge;
  readonly #siteDependentGroups: Gauge;
  readonly #underReplicated: Gauge;
  readonly #missingReplicas: Gauge;
  readonly #linkBroken: Gauge;
  readonly #slow: Gauge;
  readonly #dead: Gauge;
  readonly #maintenance: Gauge;

  constructor(metrics: Metrics, clock: Clock, cluster: RunningCluster) {
    const gauge = (name: string, help: string, labels: readonly string[] = []): Gauge =>
      metrics.gauge({ name: `ringtide_${name}`, help, labels });
    this.#cluster = cluster;
    this.#statuses = new Shared(clock, SHARED_MS, () => cluster.clusterStatus());
    this.#tolerableFailures = gauge(
      "tolerable_failures",
      "Nodes that the cluster can lose without stopping writes, as this node sees the cluster",
    );
    this.#siteDependentGroups = gauge(
      "site_dependent_groups",
      "Groups that would accept no writes if `site` were lost. Absent with fewer than two sites",
      ["site"],
    );
    this.#underReplicated = gauge(
      "under_replicated_groups",
      "Groups of the cluster with fewer up-to-date replicas than configured",
    );
    this.#missingReplicas = gauge(
      "group_missing_replicas",
      "Configured minus up-to-date replicas, for each group with a replica on this node",
      ["group"],
    );
    this.#linkBroken = gauge(
      "link_broken",
      "1 if this node and the node with the id `peer` are both running, but cannot reach each other",
      ["peer"],
    );
    this.#dead = gauge("member_dead", "1 if the node with the id `member` is marked as dead", ["member"]);
    this.#maintenance = gauge("member_maintenance", "1 if the node with the id `member` is in maintenance", ["member"]);
    this.#slow = gauge(
      "node_slow",
      "1 if this node hands over its leaderships because its disk or network is much slower than those of the others",
      ["cause"],
    );
  }

  async read(): Promise<void> {
    const cluster = this.#cluster;
    const statuses = await this.#statuses.get();
    const groups = replicationOf(replicationFacts(cluster, statuses));
    this.#tolerableFailures.set(tolerableFailures(groups));
    this.#siteDependentGroups.clear();
    for (const { site, wouldStop } of siteReports(cluster.members, groups))
      this.#siteDependentGroups.set(wouldStop.length, { site });
    this.#underReplicated.set(groups.filter((group) => missingReplicas(group) > 0).length);
    this.#missingReplicas.clear();
    for (const replication of groups.filter(({ group }) => cluster.replica(group) !== undefined))
      this.#missingReplicas.set(missingReplicas(replication), { group: groupName(replication.group) });

    const ends = brokenPairs(statuses).flatMap(({ nodes }) => (nodes.includes(cluster.self) ? nodes : []));
    this.#linkBroken.clear();
    for (const { id } of cluster.members)
      if (id !== cluster.self) this.#linkBroken.set(Number(ends.includes(id)), { peer: String(id) });
    this.#dead.clear();
    this.#maintenance.clear();
    for (const { id, isDead, maintenanceUntilMs } of cluster.members) {
      this.#dead.set(Number(isDead === true), { member: String(id) });
      this.#maintenance.set(Number(maintenanceUntilMs !== undefined), { member: String(id) });
    }
    const slow = statuses.get(cluster.self)?.slow;
    for (const cause of ["disk", "network"]) this.#slow.set(Number(slow?.cause === cause), { cause });
  }
}
