import { type RunningCluster, type SavedContact, type SourcePlan, secondsSince } from "@ringtide/cluster";
import { type Metrics, supports } from "@ringtide/common";

/** Metrics for the clusters that sync to this one. They come from the meta state, so each node reports all sources. */
export class SourceMetrics {
  readonly #gauges: ReturnType<typeof gaugesIn>;

  constructor(metrics: Metrics) {
    this.#gauges = gaugesIn(metrics);
  }

  read({ metaState, time }: Pick<RunningCluster, "metaState" | "time">): void {
    const { silent, behind, period } = this.#gauges;
    for (const gauge of [silent, behind, period]) gauge.clear();
    if (!supports(metaState, "sites")) return;
    const contactOf = ({ feed }: SourcePlan): SavedContact | undefined => metaState.sourceContacts.get(feed);
    const newestFirst = Array.from(metaState.sources.values()).sort(
      (a, b) => (contactOf(b)?.atMs ?? 0) - (contactOf(a)?.atMs ?? 0),
    );
    // `--from-start` leaves the record of the former feed behind.
    const feeds = Map.groupBy(newestFirst, ({ clusterUuid, targetPath }) => `${clusterUuid} ${targetPath}`);
    const current = Array.from(feeds.values()).flatMap((ofCluster) => ofCluster.slice(0, 1));
    // Of several clusters with the same labels, the one that has been silent longest is set last.
    for (const source of current) {
      const labels = { source: source.clusterName, path: source.targetPath };
      const { atMs, completeMs, periodMs = 0 } = contactOf(source) ?? {};
      silent.set(atMs === undefined ? Number.POSITIVE_INFINITY : secondsSince(atMs, time.nowMs), labels);
      period.set(periodMs / 1000, labels);
      if (completeMs !== undefined) behind.set(secondsSince(completeMs, time.nowMs), labels);
      // A client that reports its period also reports its lag, so this one has never completed a round.
      else if (periodMs > 0) behind.set(Number.POSITIVE_INFINITY, labels);
    }
  }
}

function gaugesIn(metrics: Metrics) {
  const gauge = (name: string, help: string) =>
    metrics.gauge({ name: `ringtide_source_${name}`, help, labels: ["source", "path"] });
  return {
    silent: gauge("silent_seconds", "Time since the source's last contact; infinite if unknown"),
    behind: gauge("behind_seconds", "Time since this cluster last had all rows of the source; infinite if never"),
    period: gauge("period_seconds", "The source's sync period; 0 if unknown"),
  };
}
