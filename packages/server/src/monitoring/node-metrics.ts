import type { RunningCluster } from "@ringtide/cluster";
import { type Clock, type Config, type Gauge, type Metrics, memoryShares, VERSION } from "@ringtide/common";
import type { FragmentMemory } from "@ringtide/query";
import type { Readiness, Serving } from "../readiness.ts";
import { AlertMetrics } from "./alert-metrics.ts";
import { BackupMetrics } from "./backup-metrics.ts";
import { ConnectionMetrics } from "./connection-metrics.ts";
import { CopyMetrics } from "./copy-metrics.ts";
import { DiskMetrics } from "./disk-metrics.ts";
import { HealthMetrics } from "./health-metrics.ts";
import { SourceMetrics } from "./source-metrics.ts";
import { SubscriptionMetrics } from "./subscription-metrics.ts";

interface ServingMetricsParts {
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly queryMemory: FragmentMemory;
}

/** Metrics for the sessions, disks, memory and clock of a cluster member. */
class ServingMetrics {
  readonly #parts: ServingMetricsParts;
  readonly #gauges: ReturnType<typeof servingGaugesIn>;

  constructor(parts: ServingMetricsParts) {
    this.#parts = parts;
    this.#gauges = servingGaugesIn(parts.metrics);
  }

  read({ cluster, sessions }: Serving): void {
    const { clock, queryMemory } = this.#parts;
    const gauges = this.#gauges;
    const { diskLevel, diskFreeBytes, oldestPendingSyncMs, replicas, statesAside, olderCopies, series, diskTenant } =
      cluster.localStatus();
    gauges.sessions.set(sessions.sessionCount);
    if (diskFreeBytes === null) gauges.diskFreeBytes.clear();
    else gauges.diskFreeBytes.set(diskFreeBytes);
    gauges.diskLevel.set(diskLevel);
    gauges.oldestPendingSync.set(oldestPendingSyncMs / 1000);
    gauges.logBytes.set(cluster.logBytes);
    gauges.statesAside.set(statesAside ?? 0);
    gauges.olderCopies.set(olderCopies?.length ?? 0);
    gauges.clockAhead.set((clock.wallMs() - (cluster.time.doubt?.clocksMs ?? cluster.time.nowMs)) / 1000);
    gauges.timeUntrusted.set((cluster.time.doubt?.aheadMs ?? 0) / 1000);
    gauges.clocksAgree.set(cluster.time.isSure ? 1 : 0);
    const memtables = replicas.map(({ group }) => cluster.replica(group)?.storage?.memtableBytes ?? 0);
    gauges.memory.set(
      memtables.reduce((sum, bytes) => sum + bytes),
      { part: "memtables" },
    );
    gauges.memory.set(queryMemory.usedBytes, { part: "queries" });
    gauges.memory.set(cluster.seriesBytes, { part: "series" });
    gauges.series.set(series?.count ?? 0);
    gauges.seriesLimit.set(series?.limit ?? 0);
    gauges.rejectedTenants.clear();
    for (const { tenant } of series?.rejected?.tenants ?? [])
      gauges.rejectedTenants.set(1, { tenant, limit: "series" });
    gauges.rejectedTenants.set(series?.rejected?.acceptsOthers === false ? 1 : 0, { tenant: "all", limit: "series" });
    if (diskTenant !== undefined) gauges.rejectedTenants.set(1, { tenant: diskTenant.tenant, limit: "disk" });
    const { counts } = cluster.snapshots;
    gauges.snapshots.set(counts.out, { direction: "out" });
    gauges.snapshots.set(counts.in, { direction: "in" });
  }
}

function servingGaugesIn(metrics: Metrics) {
  const gauge = (name: string, help: string, labels: readonly string[] = []) =>
    metrics.gauge({ name: `ringtide_${name}`, help, labels });
  return {
    sessions: gauge("sessions", "Open client sessions on the node"),
    diskFreeBytes: gauge("disk_free_bytes", "Free space on the fullest file system that holds data or the Raft log"),
    diskLevel: gauge(
      "disk_level",
      "0: enough disk space. 1: inserts are rejected (disk_low_water_bytes). 2: schema changes too (disk_reserve_bytes)",
    ),
    oldestPendingSync: gauge("oldest_pending_sync_seconds", "Age of the oldest pending disk write or sync"),
    logBytes: gauge("raftlog_size_bytes", "Size of the node's Raft log"),
    statesAside: gauge("states_aside", "Diverged replica states that the node keeps in aside/"),
    olderCopies: gauge(
      "older_copies",
      "Nodes that cannot start because their data directory is a stale copy (DATA_DIR_STALE)",
    ),
    clockAhead: gauge(
      "clock_ahead_seconds",
      "How far the node's wall clock is ahead of the majority of the nodes; negative if it is behind",
    ),
    timeUntrusted: gauge(
      "clock_untrusted_seconds",
      "How far the clocks of the majority are ahead of the node's trusted time; negative if behind, and 0 while they are trusted",
    ),
    clocksAgree: gauge(
      "clocks_agree",
      "1 if the wall clocks of all nodes agree and are trusted. While it is 0, expired points are not deleted from disk",
    ),
    memory: gauge("memory_used_bytes", "Memory in use, by part of memory_budget_bytes", ["part"]),
    series: gauge("series", "Series in all replicas of the node"),
    seriesLimit: gauge("series_limit", "Number of series at which the node's groups reject new ones (max_series)"),
    rejectedTenants: gauge(
      "tenant_rejected",
      "1 for each tenant, or all, whose new series (limit series) or inserts (limit disk) the node rejects",
      ["tenant", "limit"],
    ),
    snapshots: gauge(
      "snapshots",
      "Snapshot transfers in progress, by direction: out to replicas that are catching up, in to this node",
      ["direction"],
    ),
  };
}

/** Metrics for the node's replicas. The group can be a label because a node has few groups. */
class ReplicaMetrics {
  readonly #gauges: ReturnType<typeof gaugesIn>;

  constructor(metrics: Metrics) {
    this.#gauges = gaugesIn(metrics);
  }

  read(cluster: RunningCluster): void {
    const gauges = this.#gauges;
    // Clear the gauges, or they would keep reporting replicas that have moved away or stopped and closed their storage.
    for (const gauge of Object.values(gauges)) gauge.clear();
    for (const replica of cluster.localStatus().replicas) {
      const group = { group: replica.name };
      gauges.hasLeader.set(replica.leader === 0 ? 0 : 1, group);
      gauges.leads.set(replica.role === "leader" ? 1 : 0, group);
      gauges.isVoter.set(replica.voters?.includes(cluster.self) === true ? 1 : 0, group);
      gauges.serves.set(replica.serves ? 1 : 0, group);
      gauges.stopped.set(replica.stopped === "" ? 0 : 1, group);
      gauges.differs.set(cluster.hasDifference(replica.group) || replica.differs !== undefined ? 1 : 0, group);
      gauges.out.set(replica.differs === "out" ? 1 : 0, group);
      gauges.droppedEntries.set(replica.droppedEntries ?? 0, group);
      gauges.term.set(replica.term, group);
      gauges.commitIndex.set(replica.commitIndex, group);
      gauges.appliedIndex.set(replica.appliedIndex, group);
      const storage = cluster.replica(replica.group)?.storage;
      if (storage === undefined) continue;
      let fileBytes = 0;
      const files = storage.files();
      for (const { sizeBytes } of files) fileBytes += sizeBytes;
      gauges.files.set(files.length, group);
      gauges.fileBytes.set(fileBytes, group);
      gauges.damagedFiles.set(storage.damagedFiles().length, group);
    }
  }
}

function gaugesIn(metrics: Metrics) {
  const gauge = (name: string, help: string) => metrics.gauge({ name: `ringtide_${name}`, help, labels: ["group"] });
  return {
    hasLeader: gauge("replica_has_leader", "1 if this replica knows its group's leader"),
    leads: gauge("replica_leads", "1 if this replica leads its group"),
    isVoter: gauge("replica_is_voter", "1 if this replica votes in its group, 0 if it is a learner"),
    serves: gauge("replica_serves", "1 if this replica serves reads; 0 if it is catching up or has stopped"),
    stopped: gauge("replica_stopped", "1 if this replica has stopped permanently; nodetool status shows the reason"),
    differs: gauge("replicas_differ", "1 if replicas of the group have diverged although they applied the same log"),
    out: gauge("replica_out", "1 if this replica is out of service because it diverged twice within a day"),
    droppedEntries: gauge(
      "replica_dropped_entries",
      "Uncommitted log entries that this replica has discarded after leader changes, since it started",
    ),
    term: gauge("replica_term", "Current Raft term; increases with each election"),
    commitIndex: gauge("replica_commit_index", "Index of the last log entry that this replica knows to be committed"),
    appliedIndex: gauge(
      "replica_applied_index",
      "Index of the last log entry that this replica has applied and made visible to reads",
    ),
    files: gauge("data_files", "Data files of this replica"),
    fileBytes: gauge("data_files_bytes", "Size of the data files of this replica"),
    damagedFiles: gauge("damaged_data_files", "Damaged data files of this replica that are not repaired yet"),
  };
}

export interface NodeMetricsOptions {
  readonly metrics: Metrics;
  readonly clock: Clock;
  readonly config: Config;
  readonly queryMemory: FragmentMemory;
  readonly readiness: Readiness;
}

/** Metrics for the node's state. They are computed only when scraped. */
export class NodeMetrics {
  readonly #options: NodeMetricsOptions;
  readonly #ready: Gauge;
  readonly #readyForWrites: Gauge;
  /** The cluster's metrics. Undefined until the node belongs to a cluster, so that unknown values do not show as 0. */
  #ofCluster:
    | {
        readonly serving: ServingMetrics;
        readonly replicas: ReplicaMetrics;
        readonly disks: DiskMetrics;
        readonly connections: ConnectionMetrics;
        readonly copies: CopyMetrics;
        readonly sources: SourceMetrics;
        readonly backups: BackupMetrics;
        readonly alerts: AlertMetrics;
        readonly subscriptions: SubscriptionMetrics;
        readonly health: HealthMetrics;
      }
    | undefined;

  constructor(options: NodeMetricsOptions) {
    const { metrics, config } = options;
    this.#options = options;
    metrics
      .gauge({ name: "ringtide_build_info", help: "Always 1: the label has the node's version", labels: ["version"] })
      .set(1, { version: VERSION });
    this.#ready = metrics.gauge({
      name: "ringtide_ready",
      help: "1 if the node is ready for clients, as reported by /ready",
    });
    this.#readyForWrites = metrics.gauge({
      name: "ringtide_ready_for_writes",
      help: "1 if the node can accept writes, as reported by /health?writes",
    });
    metrics
      .gauge({
        name: "ringtide_connections_limit",
        help: "Maximum number of connections per port (max_concurrent_client_num)",
      })
      .set(config.maxConcurrentClientNum);
    const limit = metrics.gauge({
      name: "ringtide_memory_limit_bytes",
      help: "Memory limit, by part of memory_budget_bytes",
      labels: ["part"],
    });
    const { memtableBytes, queryBytes } = memoryShares(config);
    limit.set(memtableBytes, { part: "memtables" });
    limit.set(queryBytes, { part: "queries" });
  }

  async render(): Promise<string> {
    const { metrics, clock, readiness } = this.#options;
    this.#ready.set(readiness.problem() === undefined ? 1 : 0);
    this.#readyForWrites.set(readiness.writeProblem() === undefined ? 1 : 0);
    if (readiness.serving !== undefined) {
      this.#ofCluster ??= {
        serving: new ServingMetrics(this.#options),
        replicas: new ReplicaMetrics(metrics),
        disks: new DiskMetrics(metrics),
        connections: new ConnectionMetrics(metrics),
        copies: new CopyMetrics(metrics),
        sources: new SourceMetrics(metrics),
        backups: new BackupMetrics(metrics),
        alerts: new AlertMetrics(metrics),
        subscriptions: new SubscriptionMetrics(metrics),
        health: new HealthMetrics(metrics, clock, readiness.serving.cluster),
      };
      this.#ofCluster.serving.read(readiness.serving);
      this.#ofCluster.replicas.read(readiness.serving.cluster);
      const status = readiness.serving.cluster.localStatus();
      this.#ofCluster.disks.read(status);
      this.#ofCluster.connections.read(status, clock.wallMs());
      this.#ofCluster.copies.read(readiness.serving.cluster);
      this.#ofCluster.sources.read(readiness.serving.cluster);
      this.#ofCluster.backups.read(readiness.serving);
      this.#ofCluster.alerts.read(readiness.serving);
      this.#ofCluster.subscriptions.read(readiness.serving);
      await this.#ofCluster.health.read();
    }
    return metrics.render();
  }
}
