/* Records the last hour of a node's writes and queries, for the console. */

import type { HistorySample, NodeHistory } from "@ringtide/cluster";
import type { Clock } from "@ringtide/common";

export const HISTORY_STEP_MS = 10_000;
/** One hour. */
export const HISTORY_STEPS = 360;

/** Each bucket ends 9% above the previous one. They cover 0.1 ms to about half an hour. */
const BUCKETS_PER_DOUBLING = 8;
const BUCKETS = 24 * BUCKETS_PER_DOUBLING;
const LEAST_MS = 0.1;

/** The latencies of one step. The buckets of the Prometheus histograms are too wide for a curve. */
class Latencies {
  readonly #buckets = new Uint32Array(BUCKETS);
  count = 0;

  add(ms: number): void {
    const bucket = Math.min(BUCKETS - 1, Math.max(0, Math.ceil(Math.log2(ms / LEAST_MS) * BUCKETS_PER_DOUBLING)));
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
    this.count++;
  }

  /** Returns the 99th percentile, rounded up to the end of its bucket, and starts the next step. */
  takeP99Ms(): number | null {
    if (this.count === 0) return null;
    let left = Math.ceil(this.count * 0.99);
    const bucket = this.#buckets.findIndex((count) => {
      left -= count;
      return left <= 0;
    });
    this.#buckets.fill(0);
    this.count = 0;
    return Number((LEAST_MS * 2 ** (bucket / BUCKETS_PER_DOUBLING)).toPrecision(3));
  }
}

/** It is updated once per call, and uses the monotonic clock only. */
export class Activity {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #samples: HistorySample[] = [];
  readonly #writes = new Latencies();
  readonly #queries = new Latencies();
  #rows = 0;
  /** The end of the last step. Undefined until the first tick. */
  #endMs: number | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  wrote(rows: number, ms: number): void {
    this.#rows += rows;
    this.#writes.add(ms);
  }

  queried(ms: number): void {
    this.#queries.add(ms);
  }

  /** Ends the steps that are due. There are several if the process was suspended. */
  tick(diskFreeBytes: () => number | null): void {
    const nowMs = this.#clock.monotonicMs();
    this.#endMs ??= nowMs;
    const due = Math.floor((nowMs - this.#endMs) / HISTORY_STEP_MS);
    if (due === 0) return;
    this.#endMs += due * HISTORY_STEP_MS;
    const queries = this.#queries.count;
    this.#samples.push([this.#rows, queries, this.#writes.takeP99Ms(), this.#queries.takeP99Ms(), diskFreeBytes()]);
    this.#rows = 0;
    for (let i = 1; i < Math.min(due, HISTORY_STEPS + 1); i++) this.#samples.push([0, 0, null, null, null]);
    this.#samples.splice(0, this.#samples.length - HISTORY_STEPS);
  }

  get history(): NodeHistory {
    const nowMs = this.#clock.monotonicMs();
    return { ageMs: Math.round(nowMs - (this.#endMs ?? nowMs)), samples: [...this.#samples] };
  }
}
