import { type Precision, TICKS_PER_MS } from "@ringtide/common";
import { clockWindowAt, earlier, later } from "@ringtide/query";
import type { CalendarOptions, GroupByClock } from "@ringtide/sql";
import type { TranslatedQuery } from "../translator.ts";
import type { RunRange, RunSchedule } from "./schedule.ts";

type Resampling = Pick<TranslatedQuery, "windows" | "every" | "span">;

/**
 * InfluxDB's schedule. A query runs when it is created, and then at the multiples of EVERY, which have the offset and
 * the time zone of its windows.
 */
export class ResampleSchedule implements RunSchedule {
  readonly first: bigint;
  readonly origin: bigint;
  readonly leavesGaps = false;
  readonly #query: Resampling;
  readonly #runs: GroupByClock;
  readonly #options: CalendarOptions;

  constructor(query: Resampling, created: bigint, precision: Precision) {
    const { windows, every } = query;
    // Runs are at least a second apart, and then also cover the ranges of those left out.
    const second = 1000n * TICKS_PER_MS[precision];
    const ticks = ((second + every - 1n) / every) * every;
    this.first = created;
    this.origin = windows.offset;
    this.#query = query;
    this.#runs = { ...windows, interval: { months: 0, ticks }, offset: windows.offset % ticks };
    this.#options = { precision, zone: windows.zone };
  }

  after(time: bigint): bigint {
    return this.#windowAt(time, this.#runs)[1];
  }

  upTo(time: bigint): bigint {
    const [start] = this.#windowAt(time, this.#runs);
    return time < this.first ? start : later(start, this.first);
  }

  runsBetween(from: bigint, to: bigint): number {
    return to <= from ? 0 : Math.max(1, Math.round(Number(to - from) / Number(this.#runs.interval.ticks)));
  }

  firstReading(time: bigint): bigint {
    return time < this.first ? earlier(this.after(time), this.first) : this.after(time);
  }

  /** The range ends at the run's time. `windowsOf` extends it to whole windows. */
  rangeOf(border: bigint): RunRange {
    const end = this.upTo(border);
    const leftOut = this.#runs.interval.ticks - this.#query.every;
    const [, start] = this.#windowAt(end - leftOut - this.#query.span - 1n);
    // FOR alone would miss a day of 25 hours, or a window that straddles two runs.
    return { start: earlier(start, this.incompleteFrom(end)), end };
  }

  /** Returns the windows that a run computes. If EVERY is shorter than a window, the last one may not have ended. */
  windowsOf(border: bigint): RunRange {
    const { every, windows } = this.#query;
    const [current, next] = this.#windowAt(border);
    const includesCurrent = every < windows.interval.ticks && current <= border - every;
    return { start: this.rangeOf(border).start, end: includesCurrent ? next : current };
  }

  /** Returns the start of the first window that had not ended at the previous run, or when the query was created. */
  incompleteFrom(border: bigint): bigint {
    return this.#windowAt(border === this.first ? border : this.upTo(border - 1n))[0];
  }

  windowStartFrom(time: bigint): bigint {
    return this.#windowAt(time - 1n)[1];
  }

  #windowAt(time: bigint, clock: GroupByClock = this.#query.windows): readonly [bigint, bigint] {
    const window = clockWindowAt(clock, time, this.#options);
    // When the clock goes back, a boundary can occur twice. Only the first one starts a window.
    const before = clockWindowAt(clock, window[0] - 1n, this.#options);
    return before[1] > time ? before : window;
  }
}
