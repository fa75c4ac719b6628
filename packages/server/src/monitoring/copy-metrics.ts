import type { RunningCluster } from "@ringtide/cluster";
import { type Metrics, TICKS_PER_MS } from "@ringtide/common";

/** Metrics for sync targets and exports. Each node reports on the groups that it leads. */
export class CopyMetrics {
  readonly #gauges: ReturnType<typeof gaugesIn>;

  constructor(metrics: Metrics) {
    this.#gauges = gaugesIn(metrics);
  }

  read(cluster: RunningCluster): void {
    const gauges = this.#gauges;
    for (const gauge of Object.values(gauges)) gauge.clear();
    const statuses = cluster.localStatus().replicas.flatMap(({ feeds = [] }) => feeds);
    const ticksPerSecond = Number(TICKS_PER_MS[cluster.record.precision]) * 1000;
    for (const { id, name, settings } of cluster.metaState.feeds) {
      if (settings.kind === "ahead" || settings.kind === "table") continue;
      const known = statuses.filter(({ feed }) => feed === id);
      if (known.length === 0) continue;
      const copy = { copy: name };
      gauges.behindBytes.set(
        known.reduce((bytes, { bytesBehind }) => bytes + bytesBehind, 0),
        copy,
      );
      gauges.behindSeconds.set(Math.max(...known.map(({ secondsBehind = 0 }) => secondsBehind)), copy);
      gauges.waitingSeconds.set(Math.max(...known.map(({ secondsWaiting = 0 }) => secondsWaiting)), copy);
      gauges.refused.set(
        known.reduce((count, { refused }) => count + (refused?.count ?? 0), 0),
        copy,
      );
      const lost = known.flatMap((one) => one.lost ?? []);
      const seconds = lost.flatMap(({ from, to }) => [from, to]).map((ticks) => Number(ticks) / ticksPerSecond);
      gauges.hasLost.set(lost.length > 0 ? 1 : 0, copy);
      gauges.firstLost.set(lost.length > 0 ? Math.min(...seconds) : 0, copy);
      gauges.lastLost.set(lost.length > 0 ? Math.max(...seconds) : 0, copy);
    }
    for (const { feed, path, destination } of cluster.metaState.exports.tasks) {
      const known = statuses.filter((one) => one.feed === feed);
      if (known.length === 0) continue;
      const task = { path, destination };
      gauges.exportBehindSeconds.set(Math.max(...known.map(({ secondsBehind = 0 }) => secondsBehind)), task);
      gauges.exportHasLost.set(known.some(({ lost }) => lost !== undefined) ? 1 : 0, task);
    }
  }
}

function gaugesIn(metrics: Metrics) {
  const gauge = (name: string, help: string) =>
    metrics.gauge({
      name: `ringtide_copy_${name}`,
      help: `${help} (groups that this node leads)`,
      labels: ["copy"],
    });
  const ofExport = (name: string, help: string) =>
    metrics.gauge({
      name: `ringtide_export_${name}`,
      help: `${help} (groups that this node leads)`,
      labels: ["path", "destination"],
    });
  return {
    exportBehindSeconds: ofExport(
      "behind_seconds",
      "Time since the task's tables were last up to date, plus up to one commit interval; 0 before they have any rows",
    ),
    exportHasLost: ofExport("has_lost_rows", "1 if points expired before the task exported them"),
    behindBytes: gauge("behind_bytes", "Size of the rows that the sync target has not received yet"),
    behindSeconds: gauge(
      "behind_seconds",
      "Time since the sync target was last up to date; also 0 before it has any rows",
    ),
    waitingSeconds: gauge("waiting_seconds", "Time for which pending rows have not been requested by any sync client"),
    refused: gauge("refused_series", "Number of series whose rows the sync target rejected"),
    hasLost: gauge("has_lost_rows", "1 if points expired before the sync target received them"),
    firstLost: gauge(
      "first_lost_time_seconds",
      "Unix time of the start of the range that expired before the sync target received it, or 0",
    ),
    lastLost: gauge(
      "last_lost_time_seconds",
      "Unix time of the end of the range that expired before the sync target received it, or 0",
    ),
  };
}
