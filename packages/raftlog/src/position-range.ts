/** The log positions [from, to). */
export interface PositionRange {
  readonly from: number;
  readonly to: number;
}

export function holdsPosition(ranges: readonly PositionRange[], position: number): boolean {
  return ranges.some(({ from, to }) => position >= from && position < to);
}

/** True if a single range contains all of [from, to). */
export function coversRange(ranges: readonly PositionRange[], from: number, to: number): boolean {
  return ranges.some((range) => from >= range.from && to <= range.to);
}

/** Returns the ranges plus `added`, sorted. Adjacent and overlapping ranges are joined. */
export function withRange(ranges: readonly PositionRange[], added: PositionRange): readonly PositionRange[] {
  const apart = ranges.filter(({ from, to }) => to < added.from || from > added.to);
  const joined = ranges.filter((range) => !apart.includes(range));
  const from = Math.min(added.from, ...joined.map((range) => range.from));
  const to = Math.max(added.to, ...joined.map((range) => range.to));
  return [...apart, { from, to }].sort((a, b) => a.from - b.from);
}

/** Returns the ranges that overlap [from, to), clipped at `to` but not at `from`. */
export function rangesWithin(ranges: readonly PositionRange[], from: number, to: number): readonly PositionRange[] {
  return ranges
    .filter((range) => range.to > from && range.from < to)
    .map((range) => (range.to <= to ? range : { from: range.from, to }));
}
