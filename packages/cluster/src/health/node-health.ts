import type { Clock, Histogram, Metrics } from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { LivenessReport } from "../base/liveness-report.ts";
import type { ClusterVersion } from "../base/version.ts";
import type { DiskWatch, SyncWatch } from "./disk-watch.ts";

/** How long an event loop stall stays in the liveness report. */
const MEMORY_MS = 1000;

export interface NodeHealthOptions {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly log: Pick<RaftLog, "oldestPendingSyncMs" | "isDiskFull" | "directory">;
  readonly syncs: Pick<SyncWatch, "oldestPendingMs" | "medianSyncMs">;
  readonly diskWatch: Pick<DiskWatch, "level" | "isLogFull" | "rejectedTenant">;
  readonly tickMs: number;
  readonly encoderVersion: EncoderVersion;
  readonly clusterVersion: ClusterVersion;
  /** A function, because LOAD CONFIGURATION can change it. */
  readonly heldVersion?: () => ClusterVersion | undefined;
}

/** Measures this node's disk latency, event loop lag and disk level for its liveness report. */
export class NodeHealth {
  readonly #options: NodeHealthOptions;
  readonly #late: Histogram;
  #lastTickMs: number;
  #longestTurnMs = 0;
  #longestAtMs = 0;
  /** True while this node transfers its leaderships to others and accepts none. */
  drains = false;

  constructor(options: NodeHealthOptions) {
    this.#options = options;
    this.#late = options.metrics.histogram({
      name: "ringtide_main_loop_late_seconds",
      help: "Event loop lag, sampled every tick_ms, which shows the duration of the longest event loop turns",
      buckets: [0.01, 0.03, 0.1, 0.3, 1, 3, 10],
    });
    this.#lastTickMs = options.clock.monotonicMs();
  }

  /** Returns the event loop lag in ms. Call it each time the node's periodic timer fires. */
  tick(): number {
    const nowMs = this.#options.clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#lastTickMs - this.#options.tickMs);
    this.#lastTickMs = nowMs;
    this.#late.observe(lateMs / 1000);
    if (lateMs >= this.#longestTurnMs || nowMs - this.#longestAtMs > MEMORY_MS) {
      this.#longestTurnMs = lateMs;
      this.#longestAtMs = nowMs;
    }
    return lateMs;
  }

  medianSyncMs(): number | undefined {
    return this.#options.syncs.medianSyncMs();
  }

  /** Returns the liveness report. It also counts log appends that are still queued or waiting for disk space. */
  liveness(): LivenessReport {
    const { log, syncs, diskWatch, encoderVersion, clusterVersion } = this.#options;
    return {
      oldestPendingSyncMs: Math.max(log.oldestPendingSyncMs(), syncs.oldestPendingMs()),
      longestTurnMs: this.#longestTurnMs,
      diskLevel: diskWatch.level,
      isLogFull: diskWatch.isLogFull(log) || undefined,
      diskTenant: diskWatch.rejectedTenant,
      encoderVersion,
      clusterVersion,
      heldVersion: this.#options.heldVersion?.(),
      drains: this.drains,
    };
  }
}
