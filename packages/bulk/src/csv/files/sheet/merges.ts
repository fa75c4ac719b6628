import { ByteWriter, counted } from "@ringtide/common";
import { unreadable } from "../../parsing/text-file.ts";
import type { Cell, Range, Row } from "../xlsx/cells.ts";

const MAX_RANGES = 4_000_000;
const RANGE_BYTES = 12;

/** The merged ranges of a sheet. They are kept as bytes, because pandas writes one for every few rows. */
export class Merges {
  readonly #path: string;
  readonly #ranges = new ByteWriter();

  constructor(path: string) {
    this.#path = path;
  }

  get count(): number {
    return this.#ranges.length / RANGE_BYTES;
  }

  add({ top, bottom, left, right }: Range): void {
    if (this.count === MAX_RANGES)
      throw unreadable(this.#path, `the sheet has more than ${counted(MAX_RANGES, "merged range")}: split it`);
    this.#ranges.u32(top).u32(bottom).u16(left).u16(right);
  }

  /** Yields the ranges in the order of their first rows. */
  *fromTop(): Generator<Range, undefined> {
    const { memory } = this.#ranges;
    // The keys are the first row and the range's number, which a typed array sorts without using the heap.
    const keys = new Float64Array(this.count);
    for (let i = 0; i < keys.length; i++) keys[i] = memory.getUint32(i * RANGE_BYTES, true) * MAX_RANGES + i;
    for (const key of keys.sort()) {
      const at = (key % MAX_RANGES) * RANGE_BYTES;
      yield {
        top: memory.getUint32(at, true),
        bottom: memory.getUint32(at + 4, true),
        left: memory.getUint16(at + 8, true),
        right: memory.getUint16(at + 10, true),
      };
    }
  }
}

/**
 * Repeats the value of a merged range in each of its rows. It stays in the first column: a title or a remark across
 * several columns is not a value of each.
 */
export class MergeFiller {
  readonly #ranges: Generator<Range, undefined>;
  #next: Range | undefined;
  /** The ranges that reach the current row, by their first column. */
  readonly #open = new Map<number, { readonly range: Range; readonly first: Cell | undefined }>();

  constructor(merges: Merges) {
    this.#ranges = merges.fromTop();
    this.#next = this.#ranges.next().value;
  }

  /** Takes the rows in order. A row gets no cells if merged ranges cover all of its own. */
  fill(row: Row): Row {
    if (this.#next === undefined && this.#open.size === 0) return row;
    const { index } = row;
    const cells = new Map(row.cells.map((cell) => [cell.column, cell]));
    while (this.#next !== undefined && this.#next.top <= index) {
      const range = this.#next;
      this.#open.set(range.left, { range, first: range.top === index ? cells.get(range.left) : undefined });
      this.#next = this.#ranges.next().value;
    }
    const repeated: Cell[] = [];
    for (const { range, first } of this.#open.values()) {
      if (range.bottom < index) {
        this.#open.delete(range.left);
        continue;
      }
      // LibreOffice keeps the values that a range hides.
      const isFirstRow = range.top === index;
      for (let column = range.left + (isFirstRow ? 1 : 0); column <= range.right; column++) cells.delete(column);
      if (first !== undefined && !isFirstRow) repeated.push(first);
    }
    return { index, cells: cells.size === 0 ? [] : [...repeated, ...cells.values()] };
  }
}
