/* Finds the rows of a result that have the same target and time. */

import { callsIn, hasPlainSets, isAggregate, rowKeysOf, type SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent } from "@ringtide/tsfile";

/** True if two rows with the same keys may have the same time without being adjacent. */
export function mayRepeatEarlierTimes(select: SelectStatement): boolean {
  return !hasPlainSets(select) && !hasUniqueTimes(select);
}

function hasUniqueTimes(select: SelectStatement): boolean {
  const { items, subquery, alignByTags, groupByRows, last } = select;
  if (groupByRows !== undefined) return alignByTags === undefined;
  if (items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)))) return true;
  if (subquery === undefined) return alignByTags === undefined && !last;
  const keys = rowKeysOf(select);
  return hasUniqueTimes(subquery.select) && rowKeysOf(subquery.select).every((key) => keys.includes(key));
}

/** True if the times strictly ascend or descend. */
export function isMonotonic({ rows, times }: ColumnBatch): boolean {
  if (rows < 2 || times === undefined) return rows < 2;
  const { offsets } = times;
  const direction = Math.sign((offsets[1] as number) - (offsets[0] as number));
  for (let row = 1; row < rows; row++)
    if (direction * ((offsets[row] as number) - (offsets[row - 1] as number)) <= 0) return false;
  return true;
}

/** The time of a target's last value or, with `keepsAll`, those of all its values. */
export class SeenTimes {
  #base = 0n;
  #lastOffset = Number.NaN;
  readonly #offsetsByBase: Map<bigint, Set<number>> | undefined;

  constructor(keepsAll: boolean) {
    this.#offsetsByBase = keepsAll ? new Map() : undefined;
  }

  /** Adds the times at which the column has a value, and returns the first one that it has seen before. */
  add(batch: ColumnBatch, place: number): bigint | undefined {
    const column = columnAt(batch, place);
    const base = batch.times?.base ?? 0n;
    const offsets = batch.times?.offsets;
    if (base !== this.#base) this.#lastOffset = Number.NaN;
    this.#base = base;
    if (this.#offsetsByBase?.has(base) === false) this.#offsetsByBase.set(base, new Set());
    const seen = this.#offsetsByBase?.get(base);
    for (let row = 0; row < batch.rows; row++) {
      if (!isPresent(column, row)) continue;
      const offset = offsets?.[row] ?? 0;
      if (offset === this.#lastOffset || seen?.has(offset) === true) return base + BigInt(offset);
      this.#lastOffset = offset;
      seen?.add(offset);
    }
    return undefined;
  }
}
