import { widthOf } from "../columns.ts";
import type { RowLayout } from "../row-layout.ts";
import { packedValueAt } from "../row-values.ts";
import { storedType } from "../series-types.ts";
import { ERA_SPAN } from "../times.ts";
import { DataType, isBytesType, type Value } from "../types.ts";

/*
 * A row of a batch is its time and its values, one after the other. At full width, the time is an i64, and the values
 * are as in row-values.ts. A narrow number is an unsigned integer n of 0, 1, 2 or 4 bytes, and stands for
 * (base + n) / 10^exponent. For a narrow time, that is its offset within the era of the format.
 */

export const TWO_32 = 2 ** 32;
/** The bits of a time's upper half that belong to its offset within the era. */
export const ERA_SHIFT = 20;
const OFFSET_MASK = (1 << ERA_SHIFT) - 1;
/** The largest base. Below it, scaling by a power of ten and rounding gives exact integers. */
export const MAX_BASE = 2 ** 50;
export const POWERS_OF_TEN: readonly number[] = Array.from({ length: 13 }, (_, power) => Number(`1e${power}`));

export interface Narrowing {
  readonly width: number;
  readonly base: number;
  /** 0 for integers and times. */
  readonly exponent: number;
}

export interface NarrowTime extends Narrowing {
  /** The start of the era, divided by its length. */
  readonly era: number;
}

/** How one column of a row is stored. */
export class ColumnFormat implements Narrowing {
  readonly type: DataType;
  readonly isNarrow: boolean;
  /** For a TEXT or BLOB, the width of its length. */
  readonly width: number;
  readonly base: number;
  readonly exponent: number;
  readonly scale: number;
  /** The low 32 bits of `base`. */
  readonly baseLow: number;
  readonly isReal: boolean;
  /** The position in the row if all texts are empty. */
  readonly position: number;
  readonly textsBefore: number;

  constructor(type: DataType, narrowing: Narrowing | undefined, position: number, textsBefore: number) {
    this.type = type;
    this.isNarrow = narrowing !== undefined;
    this.width = narrowing?.width ?? widthOf(type);
    this.base = narrowing?.base ?? 0;
    this.baseLow = this.base | 0;
    this.isReal = type === DataType.DOUBLE || type === DataType.FLOAT;
    this.exponent = narrowing?.exponent ?? 0;
    this.scale = POWERS_OF_TEN[this.exponent] as number;
    this.position = position;
    this.textsBefore = textsBefore;
  }

  /** Returns base + n for a narrow column. */
  integerAt(memory: DataView, at: number): number {
    return this.base + unsignedAt(memory, at, this.width);
  }

  valueAt(memory: DataView, at: number): Value {
    const { type } = this;
    if (!this.isNarrow) return packedValueAt(type, memory, at);
    const number = this.integerAt(memory, at) / this.scale;
    if (type === DataType.INT64) return BigInt(number);
    if (type === DataType.INT32) return number | 0;
    return type === DataType.FLOAT ? Math.fround(number) : number;
  }
}

function unsignedAt(memory: DataView, at: number, width: number): number {
  if (width === 1) return memory.getUint8(at);
  if (width === 2) return memory.getUint16(at, true);
  return width === 0 ? 0 : memory.getUint32(at, true);
}

/* The fields of a column in `RowFormat.#flat`. A column at full width has the scale 0. */
const POSITION = 0;
const WIDTH = 1;
const BASE = 2;
const SCALE = 3;
const FIELDS = 4;

const fullFormats = new WeakMap<RowLayout, RowFormat>();

/** How rows of one layout are stored. Its methods take the position of a row. */
export class RowFormat {
  readonly layout: RowLayout;
  readonly types: readonly DataType[];
  /** Equal for formats with equal types. */
  readonly typesKey: string;
  readonly time: ColumnFormat;
  /** Only for a narrow time. */
  readonly era: number;
  readonly columns: readonly ColumnFormat[];
  /** The TEXT and BLOB columns. */
  readonly texts: readonly ColumnFormat[];
  /** The size of a row whose texts are empty. */
  readonly fixedBytes: number;
  readonly isNarrow: boolean;
  /** The columns again, in one piece of memory. Each row of a device has another format, and objects would miss the cache. */
  readonly #flat: Float64Array;

  /** A column without a narrowing has its full width. */
  constructor(layout: RowLayout, time: NarrowTime | undefined, narrowings: readonly (Narrowing | undefined)[]) {
    this.layout = layout;
    this.types = layout.types.map(storedType);
    this.typesKey = String.fromCharCode(...this.types);
    this.time = new ColumnFormat(DataType.INT64, time, 0, 0);
    this.era = time?.era ?? 0;
    const texts: ColumnFormat[] = [];
    let position = this.time.width;
    this.columns = this.types.map((type, i) => {
      const column = new ColumnFormat(type, narrowings[i], position, texts.length);
      position += column.width;
      if (isBytesType(type)) texts.push(column);
      return column;
    });
    this.texts = texts;
    this.fixedBytes = position;
    this.isNarrow = this.time.isNarrow || this.columns.some(({ isNarrow }) => isNarrow);
    const flat: number[] = [];
    for (const { position, width, base, scale, isNarrow } of this.columns)
      flat.push(position, width, base, isNarrow ? scale : 0);
    this.#flat = Float64Array.from(flat);
  }

  /** Returns the format without narrow columns. It is the same object each time. */
  static full(layout: RowLayout): RowFormat {
    let format = fullFormats.get(layout);
    if (format === undefined) {
      format = new RowFormat(layout, undefined, []);
      fullFormats.set(layout, format);
    }
    return format;
  }

  eraAt(memory: DataView, row: number): number {
    return this.time.isNarrow ? this.era : memory.getInt32(row + 4, true) >> ERA_SHIFT;
  }

  /** Returns the time as an offset within its era. Unlike `timeAt`, it creates no bigint. */
  offsetAt(memory: DataView, row: number): number {
    if (this.time.isNarrow) return this.time.integerAt(memory, row);
    return (memory.getInt32(row + 4, true) & OFFSET_MASK) * TWO_32 + memory.getUint32(row, true);
  }

  timeAt(memory: DataView, row: number): bigint {
    if (!this.time.isNarrow) return memory.getBigInt64(row, true);
    return BigInt(this.era) * ERA_SPAN + BigInt(this.offsetAt(memory, row));
  }

  /**
   * Copies a number or boolean of this type to `target` at full width. `row` must be moved by the length of the texts
   * before the column. Copying integers keeps all bits, also those of a NaN.
   */
  widen(column: number, type: DataType, memory: DataView, row: number, target: DataView, to: number): void {
    const flat = this.#flat;
    const at = row + ((flat[FIELDS * column + POSITION] as number) | 0);
    const width = (flat[FIELDS * column + WIDTH] as number) | 0;
    const scale = flat[FIELDS * column + SCALE] as number;
    if (scale === 0) {
      if (width === 1) target.setUint8(to, memory.getUint8(at));
      else target.setInt32(to, memory.getInt32(at, true), true);
      if (width === 8) target.setInt32(to + 4, memory.getInt32(at + 4, true), true);
      return;
    }
    const integer = (flat[FIELDS * column + BASE] as number) + unsignedAt(memory, at, width);
    if (type === DataType.DOUBLE) target.setFloat64(to, integer / scale, true);
    else if (type === DataType.FLOAT) target.setFloat32(to, integer / scale, true);
    else {
      target.setInt32(to, integer, true);
      if (type === DataType.INT64) target.setInt32(to + 4, Math.floor(integer / TWO_32), true);
    }
  }

  sizeAt(memory: DataView, row: number): number {
    const { texts } = this;
    let textBytes = 0;
    for (let i = 0; i < texts.length; i++)
      textBytes += memory.getUint32(row + (texts[i] as ColumnFormat).position + textBytes, true);
    return this.fixedBytes + textBytes;
  }

  valuesAt(memory: DataView, row: number): Value[] {
    let textBytes = 0;
    return this.columns.map((column) => {
      const at = row + column.position + textBytes;
      if (isBytesType(column.type)) textBytes += memory.getUint32(at, true);
      return column.valueAt(memory, at);
    });
  }
}
