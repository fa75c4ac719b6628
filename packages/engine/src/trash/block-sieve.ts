import {
  type BlockView,
  blockBatch,
  type Column,
  convertExactly,
  type DataType,
  encodeBlock,
  isPresent,
  knownEncoderVersion,
  lowerBound,
  openBlock,
  type TimeVector,
} from "@ringtide/tsfile";
import type { ScanBatch, TimeRange } from "../api.ts";
import { withoutEmptyRows } from "../sources/source.ts";
import { type RowRange, withoutValues } from "../sources/without-values.ts";

/** Removes points from a block and counts them. A block that loses no point is not decoded. */
export class BlockSieve {
  readonly #block: Uint8Array;
  readonly #view: BlockView;
  /** By column and row: 1 for a point that remains. Only examined columns have an entry. */
  readonly #remaining = new Map<number, Uint8Array>();
  readonly #counts: number[];
  readonly #converted = new Map<number, Column>();
  #times: TimeVector | undefined;

  constructor(block: Uint8Array) {
    this.#block = block;
    this.#view = openBlock(block);
    this.#counts = Array.from({ length: this.#view.columnCount }, (_, column) => this.#view.count(column));
  }

  /** The columns that still have points. */
  get columns(): readonly number[] {
    return this.#counts.flatMap((count, column) => (count > 0 ? [column] : []));
  }

  /** Counts the remaining points of a column in a time range. */
  count(column: number, range: TimeRange): number {
    const { from, to } = this.#rowsIn(range);
    const count = this.#counts[column] as number;
    if (from >= to || count === 0) return 0;
    if (to - from === this.#view.rows) return count;
    return this.#remainingOf(column)
      .subarray(from, to)
      .reduce((sum, one) => sum + one, 0);
  }

  /** Removes the points of a column in a time range. Returns their number. */
  remove(column: number, range: TimeRange): number {
    const removed = this.count(column, range);
    const { from, to } = this.#rowsIn(range);
    this.#counts[column] = (this.#counts[column] as number) - removed;
    if (removed > 0 && this.#counts[column] > 0) this.#remainingOf(column).fill(0, from, to);
    return removed;
  }

  typeOf(column: number): DataType {
    return this.#view.type(column);
  }

  /** Converts a numeric column, and removes the points whose values would change. Returns their number. */
  convert(column: number, type: DataType): number {
    const values = convertExactly(this.#view.column(column), type).column;
    this.#converted.set(column, values);
    const mask = this.#remainingOf(column);
    let removed = 0;
    for (let row = 0; row < mask.length; row++) {
      if (mask[row] === 0 || isPresent(values, row)) continue;
      mask[row] = 0;
      removed++;
    }
    this.#counts[column] = (this.#counts[column] as number) - removed;
    return removed;
  }

  /** Removes the points for which a scan of `columns` has found a value. Returns their number. */
  removeExisting(found: ScanBatch, columns: readonly number[]): number {
    const { offsets, base } = this.#allTimes();
    const shift = Number(found.times.base - base);
    const remaining = columns.map((column) => this.#remainingOf(column));
    const values = found.columns;
    let removed = 0;
    for (let run = 0; run < found.runs.count; run++) {
      let row = 0;
      for (let other = found.runs.from[run] as number; other < (found.runs.to[run] as number); other++) {
        const time = (found.times.offsets[other] as number) + shift;
        while (row < offsets.length && (offsets[row] as number) < time) row++;
        if (offsets[row] !== time) continue;
        for (let i = 0; i < columns.length; i++) {
          const mask = remaining[i] as Uint8Array;
          if (mask[row] === 0 || !isPresent(values[i] as Column, other)) continue;
          const column = columns[i] as number;
          mask[row] = 0;
          this.#counts[column] = (this.#counts[column] as number) - 1;
          removed++;
        }
      }
    }
    return removed;
  }

  /** Returns a block of the remaining `columns`, of which there must be at least one. */
  finish(): Uint8Array {
    const view = this.#view;
    const isComplete = this.#counts.every((count, column) => count > 0 && count === view.count(column));
    if (isComplete && this.#converted.size === 0) return this.#block;
    const { rows, times, columns: all } = blockBatch(this.#block);
    const columns = this.columns.map((column) => {
      const values = this.#converted.get(column) ?? (all[column] as Column);
      return withoutValues(values, rows, gapsOf(this.#remaining.get(column)));
    });
    return encodeBlock(withoutEmptyRows({ rows, times, columns }), knownEncoderVersion(view.encoderVersion));
  }

  #rowsIn({ from, to }: TimeRange): RowRange {
    return { from: this.#rowAt(from), to: this.#rowAt(to + 1n) };
  }

  /** The first row at or after a time. */
  #rowAt(time: bigint): number {
    const { base, firstTime, lastTime, rows } = this.#view;
    const offset = Number(time - base);
    if (offset <= firstTime) return 0;
    return offset > lastTime ? rows : lowerBound(this.#allTimes().offsets, offset);
  }

  #allTimes(): TimeVector {
    this.#times ??= this.#view.times();
    return this.#times;
  }

  #remainingOf(column: number): Uint8Array {
    let mask = this.#remaining.get(column);
    if (mask !== undefined) return mask;
    const { rows } = this.#view;
    mask = new Uint8Array(rows).fill(1);
    if (this.#view.count(column) < rows) {
      const values = this.#view.column(column);
      for (let row = 0; row < rows; row++) if (!isPresent(values, row)) mask[row] = 0;
    }
    this.#remaining.set(column, mask);
    return mask;
  }
}

function gapsOf(mask: Uint8Array | undefined): readonly RowRange[] {
  const gaps: RowRange[] = [];
  if (mask === undefined) return gaps;
  for (let from = mask.indexOf(0); from >= 0; ) {
    const next = mask.indexOf(1, from);
    const to = next < 0 ? mask.length : next;
    gaps.push({ from, to });
    from = mask.indexOf(0, to);
  }
  return gaps;
}
