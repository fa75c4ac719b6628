import type { Clock, Logger } from "@ringtide/common";
import type { Latencies, SpeedReport } from "../base/liveness-report.ts";
import type { Slowness } from "../base/status.ts";

/** A node is slow if a latency exceeds SLOW_MS, and TIMES_SLOWER times that of the other nodes, for SLOW_FOR_MS. */
const SLOW_MS = 50;
const TIMES_SLOWER = 5;
const SLOW_FOR_MS = 10_000;
/**
 * A slow node leads again once it has been fast for this long. Leading may be what made it slow, so the time doubles
 * with each relapse. A node that stays fast for the longest time starts over.
 */
const FIRST_RECOVERY_MS = 30_000;
const LONGEST_RECOVERY_MS = 64 * FIRST_RECOVERY_MS;

/** Decides whether this node is so much slower than the others that it should not lead. */
export class NodeSpeed {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #report: SpeedReport = { syncMs: undefined, roundTripMs: undefined, isSlow: false };
  #slowness: Slowness | undefined;
  #slowSinceMs: number | undefined;
  #lastSlowMs = Number.NEGATIVE_INFINITY;
  #recoveryMs = FIRST_RECOVERY_MS;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** What this node's heartbeats say about its speed. */
  get report(): SpeedReport {
    return this.#report;
  }

  /** The last measurement by which the node was slow. Undefined once it may lead again. */
  get slowness(): Slowness | undefined {
    return this.#slowness;
  }

  /** Called periodically with the latencies of this node and of the peers that it reaches. */
  judge(own: Latencies, others: readonly Latencies[]): void {
    const nowMs = this.#clock.monotonicMs();
    const found = slownessOf("disk", "syncMs", own, others) ?? slownessOf("network", "roundTripMs", own, others);
    // Between the syncs of a slow disk with few writes, nothing shows that it has become fast.
    const mayStillBeSlow = this.#slowness?.cause === "disk" && (own.syncMs === undefined || own.syncMs > SLOW_MS);
    if (found !== undefined) this.#slowSinceMs ??= nowMs;
    else if (!mayStillBeSlow) this.#slowSinceMs = undefined;
    const isLasting = nowMs - (this.#slowSinceMs ?? nowMs) >= SLOW_FOR_MS;
    if (found !== undefined && isLasting) this.#noteSlow(found, nowMs);
    else if (this.#slowness !== undefined && nowMs - this.#lastSlowMs >= this.#recoveryMs) {
      this.#slowness = undefined;
      this.#logger.info("this node is no longer slow, and accepts leaderships again", {});
    }
    this.#report = { ...own, isSlow: this.#slowness !== undefined };
  }

  #noteSlow(slowness: Slowness, nowMs: number): void {
    if (this.#slowness === undefined) {
      const isRelapse = nowMs - this.#lastSlowMs < this.#recoveryMs + LONGEST_RECOVERY_MS;
      this.#recoveryMs = isRelapse ? Math.min(2 * this.#recoveryMs, LONGEST_RECOVERY_MS) : FIRST_RECOVERY_MS;
      this.#logger.warn("this node is much slower than the others, and transfers its leaderships", { ...slowness });
    }
    this.#slowness = slowness;
    this.#lastSlowMs = nowMs;
  }
}

/** Compares with the upper median of the others: if half of them are slow too, every commit waits for a slow node. */
function slownessOf(
  cause: Slowness["cause"],
  latency: keyof Latencies,
  own: Latencies,
  others: readonly Latencies[],
): Slowness | undefined {
  const ms = own[latency];
  if (ms === undefined || ms <= SLOW_MS) return undefined;
  const sorted = others.flatMap((other) => other[latency] ?? []).sort((a, b) => a - b);
  const othersMs = sorted[sorted.length >> 1];
  if (othersMs === undefined || ms <= TIMES_SLOWER * othersMs) return undefined;
  return { cause, ms: Math.round(ms), othersMs };
}
