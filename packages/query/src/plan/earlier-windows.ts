/* The windows before the range, in which FILL(previous) searches. */

import { TICKS_PER_MS } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { roughTicks } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import type { RangeWindows } from "../bound-select.ts";
import type { LookBack } from "../model.ts";
import { earlier, later } from "../ranges.ts";
import { clockWindowAt } from "./clock.ts";
import { rangeOf } from "./range.ts";
import { rangeWindowsOf } from "./windows.ts";

export interface EarlierWindows {
  /** What the first attempt of a search reads: a window, or a second of rows. */
  readonly unitTicks: bigint;
  /** No point of a value is farther before this time than the value's row is before the first row of the result. */
  readonly origin: bigint;
  /** Returns the last window that starts at or before the time. Without windows, each time is one. */
  at(time: bigint): TimeRange;
  /** Returns the time of the row of that window. */
  labelAt(time: bigint): bigint;
}

export function earlierWindowsOf(lookBack: LookBack, options: QueryOptions): EarlierWindows {
  const { select, range } = lookBack;
  const { timeWindows } = select;
  if (timeWindows === undefined) {
    const unitTicks = 1000n * TICKS_PER_MS[options.precision];
    return { unitTicks, origin: range.to + 1n, at: (time) => ({ from: time, to: time }), labelAt: (time) => time };
  }
  if (timeWindows.kind === "range") return continuedWindows(lookBack, timeWindows, options);
  // The window that the range cuts ends before the range.
  const at = (time: bigint): TimeRange => {
    const [from, next] = clockWindowAt(timeWindows, time, options);
    return { from: later(from, MIN_TIME), to: earlier(next - 1n, range.to) };
  };
  const unitTicks = roughTicks(timeWindows.interval, options.precision);
  return { unitTicks, origin: at(range.to + 1n).from, at, labelAt: (time) => at(time).from };
}

/** Continues the windows of GROUP BY ([start, end), …) backward. Sliding ones reach into the range, up to its end. */
function continuedWindows({ select, range }: LookBack, windows: RangeWindows, options: QueryOptions): EarlierWindows {
  const { steps, label } = rangeWindowsOf(windows, select.parameters, options);
  const { end } = select.parameters.windowEnds as { readonly end: bigint };
  const last = earlier(label === "last" ? end : end - 1n, rangeOf(select, options.now).to);
  const length = roughTicks(windows.interval, options.precision);
  return {
    unitTicks: later(length, roughTicks(windows.step, options.precision)),
    // A row may be labeled with the end of its window, and calendar windows vary in length.
    origin: range.to - 2n * length,
    at(time) {
      const window = steps.at(time);
      return { from: later(steps.first(window), MIN_TIME), to: earlier(steps.last(window), last) };
    },
    labelAt: (time) => steps[label](steps.at(time)),
  };
}
