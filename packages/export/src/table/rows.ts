import { firstWhere } from "@ringtide/common";
import { earlier } from "@ringtide/engine";
import type { Values } from "@ringtide/parquet";
import type { Value } from "@ringtide/tsfile";

/** Rows of one device, sorted by time. */
export interface Rows {
  /** In ticks of the cluster's precision. */
  readonly times: readonly bigint[];
  /** Keyed by column number. Absent columns have no values. */
  readonly columns: ReadonlyMap<number, Values>;
}

/** The rows [from, to). */
export function sliceRows({ times, columns }: Rows, from: number, to: number): Rows {
  if (from === 0 && to === times.length) return { times, columns };
  return {
    times: times.slice(from, to),
    columns: new Map(Array.from(columns, ([column, values]) => [column, values.slice(from, to)])),
  };
}

export function withoutEmptyRows({ times, columns }: Rows): Rows {
  const all = Array.from(columns.values());
  const left = times.flatMap((_, row) => (all.some((values) => values[row] !== null) ? [row] : []));
  if (left.length === times.length) return { times, columns };
  return {
    times: left.map((row) => times[row] ?? 0n),
    columns: new Map(Array.from(columns, ([column, values]) => [column, left.map((row) => values[row] ?? null)])),
  };
}

/** Returns the index of the first row at or after a time. */
export function rowAt(times: readonly bigint[], time: bigint): number {
  return firstWhere(0, times.length, (row) => (times[row] as bigint) >= time);
}

/** For each column, the columns of the same measurement with other types. A row has a value in at most one of them. */
export type Siblings = ReadonlyMap<number, readonly number[]>;

/**
 * Merges time-sorted sources, which are given oldest first. For equal times, the newest value wins per column. Holds
 * one piece of each source in memory.
 */
export async function* mergeSources(
  sources: readonly AsyncIterator<Rows, undefined>[],
  siblings: Siblings,
): AsyncGenerator<Rows> {
  const pieces: (Rows | undefined)[] = await Promise.all(sources.map(nextOf));
  for (;;) {
    const there = pieces.filter((piece) => piece !== undefined);
    if (there.length === 0) return;
    // All sources are fully loaded up to this time.
    const until = there.map(({ times }) => times.at(-1) ?? 0n).reduce(earlier);
    const parts: Rows[] = [];
    for (const [i, piece] of pieces.entries()) {
      if (piece === undefined) continue;
      const end = rowAt(piece.times, until + 1n);
      if (end > 0) parts.push(sliceRows(piece, 0, end));
      pieces[i] =
        end < piece.times.length
          ? sliceRows(piece, end, piece.times.length)
          : await nextOf(sources[i] as AsyncIterator<Rows, undefined>);
    }
    yield unionOf(parts, siblings);
  }
}

async function nextOf(source: AsyncIterator<Rows, undefined>): Promise<Rows | undefined> {
  for (;;) {
    const { done, value } = await source.next();
    if (done === true) return undefined;
    if (value.times.length > 0) return value;
  }
}

function unionOf(parts: readonly Rows[], siblings: Siblings): Rows {
  const [first] = parts;
  if (first !== undefined && parts.length === 1) return first;
  const times = Array.from(new Set(parts.flatMap((part) => part.times))).sort((a, b) => (a < b ? -1 : 1));
  const columns = new Map<number, (Value | null)[]>();
  for (const part of parts) {
    const rows = part.times.map((time) => rowAt(times, time));
    for (const [column, values] of part.columns) {
      const merged = columns.get(column) ?? Array.from<Value | null>({ length: times.length }).fill(null);
      columns.set(column, merged);
      const others = (siblings.get(column) ?? []).flatMap((sibling) => [columns.get(sibling) ?? []]);
      for (const [i, row] of rows.entries()) {
        const value = values[i] ?? null;
        if (value === null) continue;
        merged[row] = value;
        for (const other of others) if (row < other.length) other[row] = null;
      }
    }
  }
  return { times, columns };
}
