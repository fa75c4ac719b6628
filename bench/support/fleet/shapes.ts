/** The ways in which the queried fleet can differ from TSBS cpu-only. Each shape changes one property. */
import { HOUR_MS, MINUTE_MS, START_MS, STEP_MS } from "./times.ts";

export interface Shape {
  readonly name: string;
  /** Values are doubles with two decimals, instead of integers. */
  readonly hasDoubles?: boolean;
  /** Rows also have two text fields. */
  readonly hasTexts?: boolean;
  /** One value in ten is missing. */
  readonly hasNulls?: boolean;
  /** There are nine kinds of hosts, with two to ten fields. */
  readonly hasKinds?: boolean;
  /** Each host has its own offset within the 10 s between two rows, and each row a delay of up to 100 ms. */
  readonly hasOwnTimes?: boolean;
  /** The time of the first of the regular rows, which are 10 s apart. Defaults to START_MS. */
  readonly regularFromMs?: number;
  /** The times of the rows before the regular ones, ascending. */
  readonly earlierTimesMs?: readonly number[];
  /** The times at which the load flushes, before it writes their rows. */
  readonly flushTimesMs?: readonly number[];
  /** A TTL hides the rows before this time. */
  readonly expiredBeforeMs?: number;
}

function timesBefore(endMs: number, count: number, stepMs: number): number[] {
  return Array.from({ length: count }, (_, i) => endMs - (count - i) * stepMs);
}

const EXPIRED_MS = 5 * MINUTE_MS;
/** A TTL moves with the clock. No rows follow the expired ones for this long, so results stay the same during a run. */
const TTL_GAP_MS = 30 * MINUTE_MS;

const HISTORY = [
  ...timesBefore(START_MS - 12 * HOUR_MS, 48, 12 * HOUR_MS),
  ...timesBefore(START_MS, 72, 10 * MINUTE_MS),
];
const HISTORY_ROWS_PER_FLUSH = 12;

export const INTEGERS: Shape = { name: "integers" };

export const SHAPES: readonly Shape[] = [
  INTEGERS,
  { name: "doubles", hasDoubles: true },
  { name: "nulls", hasNulls: true },
  { name: "texts", hasTexts: true },
  { name: "kinds", hasKinds: true },
  { name: "own-times", hasOwnTimes: true },
  {
    name: "ttl",
    earlierTimesMs: timesBefore(START_MS + EXPIRED_MS, EXPIRED_MS / STEP_MS, STEP_MS),
    expiredBeforeMs: START_MS + EXPIRED_MS,
    regularFromMs: START_MS + EXPIRED_MS + TTL_GAP_MS,
  },
  {
    name: "history",
    earlierTimesMs: HISTORY,
    flushTimesMs: [...HISTORY, START_MS].filter((_, i) => i > 0 && i % HISTORY_ROWS_PER_FLUSH === 0),
  },
];
