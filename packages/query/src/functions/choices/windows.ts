import { lowerBound } from "@ringtide/tsfile";

/** Window i starts at `begin + i × step` and spans `size` positions, which are ticks or points. */
export interface Windows {
  readonly begin: bigint;
  /** No window extends beyond this position. */
  readonly end: bigint;
  readonly size: bigint;
  /** At least `size`, so that windows do not overlap. */
  readonly step: bigint;
}

/** Consecutive rows of one window. */
export interface WindowPart {
  readonly window: bigint;
  readonly from: number;
  readonly to: number;
}

/** Splits rows into window parts, skipping rows outside any window. `positions` ascend and are relative to `first`. */
export function partsIn(
  { begin, end, size, step }: Windows,
  first: bigint,
  positions: Float64Array,
): readonly WindowPart[] {
  const parts: WindowPart[] = [];
  const rowAt = (position: bigint, from: number) => lowerBound(positions, Number(position - first), from);
  let from = rowAt(begin, 0);
  while (from < positions.length) {
    const position = first + BigInt(positions[from] as number);
    const window = (position - begin) / step;
    const start = begin + window * step;
    if (position >= end) break;
    const to = rowAt(start + size < end ? start + size : end, from);
    if (to > from) parts.push({ window, from, to });
    from = Math.max(to, rowAt(start + step, to));
  }
  return parts;
}
