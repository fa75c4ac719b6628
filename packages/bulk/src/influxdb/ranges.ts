/** Whole seconds since 1970, without `to`. A truncated timestamp therefore stays in its range at every precision. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** The last whole second that InfluxDB can express. Its first and last shards reach beyond it. */
const MAX_SECONDS = 9_223_372_036;

export function whereClause({ from, to }: TimeRange): string {
  const upper = to < MAX_SECONDS ? `time < ${to}s` : "time <= 9223372036854775806";
  return from < -MAX_SECONDS ? `WHERE ${upper}` : `WHERE time >= ${from}s AND ${upper}`;
}

export function rangeText({ from, to }: TimeRange): string {
  return [from, to].map((seconds) => new Date(seconds * 1000).toISOString().replace(".000", "")).join(" to ");
}

/** Returns sorted ranges without a shard boundary inside. Shards can overlap after a change of SHARD DURATION. */
export function disjointRanges(shards: readonly TimeRange[]): readonly TimeRange[] {
  const bounds = [...new Set(shards.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b);
  return bounds
    .slice(1)
    .map((to, i) => ({ from: bounds[i] as number, to }))
    .filter(({ from, to }) => shards.some((shard) => shard.from <= from && to <= shard.to));
}

/** Merges each run of up to `maxCount` adjacent ranges. */
export function mergeRanges(ranges: readonly TimeRange[], maxCount: number): readonly TimeRange[] {
  const merged: TimeRange[] = [];
  for (const [i, range] of ranges.entries()) {
    const last = merged.at(-1);
    if (last?.to === range.from && i % maxCount !== 0) merged[merged.length - 1] = { from: last.from, to: range.to };
    else merged.push(range);
  }
  return merged;
}

export function splitRange({ from, to }: TimeRange, maxCount: number): readonly TimeRange[] {
  const step = Math.ceil((to - from) / maxCount);
  const parts: TimeRange[] = [];
  for (let start = from; start < to; start += step) parts.push({ from: start, to: Math.min(to, start + step) });
  return parts;
}
