import { type Column, isPresent } from "@ringtide/tsfile";
import type { RunOfRows } from "./collector.ts";

/** The earliest point with the least or the greatest value of a window. */
export interface ExtremePoint {
  readonly value: number | bigint;
  readonly time: bigint;
}

/** Extends `before` with rows whose least or greatest value is `value`. The rows may be in either time order. */
export function withExtreme(
  side: "least" | "greatest",
  before: ExtremePoint | undefined,
  value: number | bigint | undefined,
  column: Column,
  { times, from, to }: RunOfRows,
): ExtremePoint | undefined {
  if (value === undefined) return before;
  if (before !== undefined && (side === "least" ? value > before.value : value < before.value)) return before;
  const values = column.values as ArrayLike<number | bigint>;
  const ascends = (times.offsets[from] as number) <= (times.offsets[to - 1] as number);
  for (let i = from; i < to; i++) {
    const row = ascends ? i : to - 1 - (i - from);
    if (values[row] !== value || !isPresent(column, row)) continue;
    const time = times.base + BigInt(times.offsets[row] as number);
    return before?.value === value && before.time <= time ? before : { value, time };
  }
  return before;
}

/** Returns the extreme of two consecutive spans. The earlier one wins a tie. */
export function joinExtremes(
  side: "least" | "greatest",
  earlier: ExtremePoint | undefined,
  later: ExtremePoint | undefined,
): ExtremePoint | undefined {
  if (earlier === undefined || later === undefined) return earlier ?? later;
  return (side === "least" ? later.value < earlier.value : later.value > earlier.value) ? later : earlier;
}
