import { assert, ByteCache, copyBytes } from "@ringtide/common";
import {
  anyLayoutOf,
  type Column,
  DataType,
  type KnownPath,
  pooledValues,
  presenceBytes,
  RowBuilder,
  type RowLayout,
  type SeriesType,
  setBit,
  type Value,
} from "@ringtide/tsfile";
import { converted } from "./conversion.ts";

/** The types that foreign protocols have. */
export type FieldType = (typeof DataType)["BOOLEAN" | "INT64" | "DOUBLE" | "TEXT"];

/** The distinct measurements of a row, as path nodes, and the types of its values. Rows share their layouts. */
export interface Layout extends RowLayout {
  readonly types: readonly FieldType[];
}

const layouts = new ByteCache<Layout>(4 * 1024 * 1024);

/** Returns the same object for equal layouts, as long as it is cached. Batches are written faster with those. */
export function layoutFor(measurements: readonly string[], types: readonly FieldType[]): Layout {
  const key = `${types.join("")}.${measurements.join(".")}`;
  const known = layouts.get(key);
  if (known !== undefined) return known;
  assert(measurements.length > 0 && measurements.length === types.length, "a layout has a type for each measurement");
  assert(new Set(measurements).size === measurements.length, "the measurements of a layout are distinct");
  const layout = anyLayoutOf(measurements, types) as Layout;
  layouts.put(key, layout, 2 * key.length + 48 * types.length);
  return layout;
}

/** Estimates of the memory that a row and a value take until they are written. */
const ROW_BYTES = 96;
const CELL_BYTES = 16;

/** A device with more rows is sent as a tablet. The memtable would split a smaller block into rows anyway. */
export const MAX_BATCH_ROWS = 16;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** The MQTT messages from which a batch was read. Unlike line protocol over HTTP, they do not declare types. */
export interface Messages {
  topicOf(origin: number): string;
  /** Reads a value as another kind, such as the text "21.5" as a number. Returns undefined if it is not one. */
  reinterpreted(cell: number, type: SeriesType): Value | undefined;
}

/**
 * Parsed rows of any devices, in arrival order. Add the values of a row, then call `endRow`. Writing does not change
 * the rows, so they can be written again.
 */
export class ParsedRows extends RowBuilder {
  readonly messages: Messages | undefined;
  declare readonly layouts: Layout[];
  /** For each row, the number of its line or message. */
  readonly origins: number[] = [];

  constructor(messages?: Messages) {
    super();
    this.messages = messages;
  }

  /** An estimate of the memory that the batch takes while it is written. */
  get sizeBytes(): number {
    return ROW_BYTES * this.starts.length + CELL_BYTES * this.cells + this.textBytes;
  }

  override clear(): void {
    super.clear();
    this.origins.length = 0;
  }

  /** Reduces the unfinished row to the values at these ascending positions. */
  keepValues(positions: readonly number[]): void {
    const start = this.rowStart;
    for (const [to, from] of positions.entries()) {
      this.integers.copyWithin(start + to, start + from, start + from + 1);
      this.types[start + to] = this.types[start + from] as number;
    }
    this.cells = start + positions.length;
  }

  /**
   * Makes a row of the values added since the last one. `time` is in the cluster's precision. If a device has several
   * rows with one time, the later one wins, field by field.
   */
  endRow(device: string, layout: Layout, time: number | bigint, origin: number, known?: KnownPath): void {
    this.closeRow(device, layout, time, known);
    this.origins.push(origin);
  }

  timeCellOf(row: number): number {
    return (this.starts[row + 1] ?? this.rowStart) - 1;
  }

  timeOf(row: number): bigint {
    return this.integers[this.timeCellOf(row)] as bigint;
  }

  setTime(row: number, time: bigint): void {
    this.integers[this.timeCellOf(row)] = time;
  }

  setBoolean(cell: number, value: boolean): void {
    this.words[2 * cell] = Number(value);
  }

  typeAt(cell: number): FieldType {
    return this.types[cell] as FieldType;
  }

  valueAt(cell: number): Value {
    const type = this.types[cell];
    if (type === DataType.DOUBLE) return this.doubles[cell] as number;
    if (type === DataType.INT64) return this.integers[cell] as bigint;
    if (type === DataType.BOOLEAN) return this.words[2 * cell] === 1;
    return utf8.decode(this.texts.subarray(this.words[2 * cell], this.words[2 * cell + 1]));
  }

  /** Returns a value as a series of this type stores it, or undefined if it does not fit. */
  valueAs(cell: number, type: SeriesType): Value | undefined {
    return converted(this.valueAt(cell), type) ?? this.messages?.reinterpreted(cell, type);
  }

  /** Returns 32 bits that are equal for equal values. */
  hashAt(cell: number): number {
    const type = this.types[cell];
    const low = this.words[2 * cell] as number;
    const high = this.words[2 * cell + 1] as number;
    if (type === DataType.BOOLEAN) return low + 1;
    if (type !== DataType.TEXT) return Math.imul(low ^ (low >>> 15), 0x9e3779b1) ^ high;
    let hash = 0x811c9dc5;
    for (let at = low; at < high; at++) hash = Math.imul(hash ^ (this.texts[at] as number), 0x01000193);
    return hash;
  }

  /** Returns the devices that have more than MAX_BATCH_ROWS rows. */
  devicesWithManyRows(): readonly string[] {
    const { devices, known } = this;
    if (devices.length <= MAX_BATCH_ROWS) return [];
    // Counting by hash needs no map, and rules out nearly all devices of a fleet.
    const byHash = new Uint32Array(known.length === devices.length ? known.length : 0);
    const placeOf = (row: number): number => ((known[row]?.slotHash ?? 0) & 0x7fffffff) % byHash.length;
    for (let row = 0; row < byHash.length; row++) byHash[placeOf(row)] = (byHash[placeOf(row)] as number) + 1;
    const counts = new Map<string, number>();
    for (let row = 0; row < devices.length; row++)
      if (byHash.length === 0 || (byHash[placeOf(row)] as number) > MAX_BATCH_ROWS)
        counts.set(devices[row] as string, (counts.get(devices[row] as string) ?? 0) + 1);
    return Array.from(counts).flatMap(([device, count]) => (count > MAX_BATCH_ROWS ? device : []));
  }

  /** The size of the texts of a row. */
  textBytesOf(row: number): number {
    let bytes = 0;
    for (let cell = this.starts[row] as number; this.textBytes > 0 && cell < this.timeCellOf(row); cell++)
      if (this.types[cell] === DataType.TEXT)
        bytes += (this.words[2 * cell + 1] as number) - (this.words[2 * cell] as number);
    return bytes;
  }

  /** Gathers the values at `offset` from each cell, which are of one type. -1 stands for a row without a value. */
  column(type: FieldType, cells: readonly number[], offset = 0): Column {
    const words = this.words.subarray(2 * offset);
    const present = presenceOf(cells);
    if (type === DataType.TEXT) return { type, values: this.#textColumn(words, cells), present };
    if (type === DataType.BOOLEAN)
      return {
        type,
        values: new Uint8Array(cells.map((cell) => (cell < 0 ? 0 : (words[2 * cell] as number)))),
        present,
      };
    const values = pooledValues(type, cells.length).values as Float64Array | BigInt64Array;
    const out = new Int32Array(values.buffer, values.byteOffset, 2 * cells.length);
    for (let i = 0; i < cells.length; i++) {
      const cell = cells[i] as number;
      if (cell < 0) continue;
      out[2 * i] = words[2 * cell] as number;
      out[2 * i + 1] = words[2 * cell + 1] as number;
    }
    return { type, values, present } as Column;
  }

  #textColumn(
    words: Int32Array,
    cells: readonly number[],
  ): { readonly offsets: Uint32Array; readonly bytes: Uint8Array } {
    const startOf = (cell: number): number => (cell < 0 ? 0 : (words[2 * cell] as number));
    const endOf = (cell: number): number => (cell < 0 ? 0 : (words[2 * cell + 1] as number));
    const offsets = new Uint32Array(cells.length + 1);
    cells.forEach((cell, i) => {
      offsets[i + 1] = (offsets[i] as number) + endOf(cell) - startOf(cell);
    });
    const bytes = new Uint8Array(offsets[cells.length] as number);
    cells.forEach((cell, i) => {
      copyBytes(this.texts, startOf(cell), endOf(cell), bytes, offsets[i] as number);
    });
    return { offsets, bytes };
  }
}

function presenceOf(cells: readonly number[]): Uint8Array | undefined {
  if (!cells.includes(-1)) return undefined;
  const present = new Uint8Array(presenceBytes(cells.length));
  for (let i = 0; i < cells.length; i++) if (cells[i] !== -1) setBit(present, i);
  return present;
}
