import {
  type Column,
  columnFromValues,
  DataType,
  isBytesType,
  isPresent,
  presenceBytes,
  type SeriesType,
  setBit,
  sharedMemory,
  storedType,
  type Value,
  valueAt,
} from "@ringtide/tsfile";

/** A value and its presence flag. */
const CELL_BYTES = 9;
const TEXT_BYTES = 32;

/** A growing table that is filled row by row in any order. Numbers are in one typed array, without an object for each. */
export class RowStore {
  rows = 0;
  readonly #types: readonly DataType[];
  readonly #textColumns: readonly number[];
  /** The cell of a text has its position in `#texts`. */
  #cells = new Float64Array(0);
  #longs = new BigInt64Array(0);
  #present = new Uint8Array(0);
  #texts: string[] = [];
  #textBytes = 0;

  constructor(types: readonly SeriesType[]) {
    this.#types = types.map(storedType);
    this.#textColumns = this.#types.flatMap((type, at) => (isBytesType(type) ? [at] : []));
  }

  get sizeBytes(): number {
    return this.rows * this.#types.length * CELL_BYTES + this.#textBytes;
  }

  /** Adds a row of nulls, and returns its number. */
  addRow(): number {
    const needed = (this.rows + 1) * this.#types.length;
    if (needed > this.#cells.length) {
      const [cells, present] = [new Float64Array(2 * needed), new Uint8Array(2 * needed)];
      cells.set(this.#cells);
      present.set(this.#present);
      [this.#cells, this.#longs, this.#present] = [cells, new BigInt64Array(cells.buffer), present];
    }
    return this.rows++;
  }

  /** Converts a number to the type of the column. */
  put(row: number, column: number, value: Value | null | undefined): void {
    const at = row * this.#types.length + column;
    this.#present[at] = value === null || value === undefined ? 0 : 1;
    if (value === null || value === undefined) return;
    if (typeof value === "string") this.#cells[at] = this.#addText(value);
    else if (this.#types[column] === DataType.INT64) this.#longs[at] = BigInt(value);
    else this.#cells[at] = Number(value);
  }

  /** Like `put` with a value of `source`, but faster for the common types. */
  copy(row: number, column: number, source: Column, sourceRow: number): void {
    if (!isPresent(source, sourceRow)) return;
    const at = row * this.#types.length + column;
    this.#present[at] = 1;
    if (source.type === DataType.DOUBLE) this.#cells[at] = source.values[sourceRow] as number;
    else if (source.type === DataType.INT64 && this.#types[column] === DataType.INT64)
      this.#longs[at] = source.values[sourceRow] as bigint;
    else this.put(row, column, valueAt(source, sourceRow));
  }

  valueAt(row: number, column: number): Value | null {
    const at = row * this.#types.length + column;
    if (this.#present[at] === 0) return null;
    const type = this.#types[column] as DataType;
    if (type === DataType.INT64) return this.#longs[at] as bigint;
    const cell = this.#cells[at] as number;
    return type === DataType.BOOLEAN ? cell === 1 : isBytesType(type) ? (this.#texts[cell] as string) : cell;
  }

  /** A row's share of `sizeBytes`. */
  sizeOf(row: number): number {
    let bytes = this.#types.length * CELL_BYTES;
    for (const column of this.#textColumns) {
      const text = this.valueAt(row, column);
      if (typeof text === "string") bytes += TEXT_BYTES + 2 * text.length;
    }
    return bytes;
  }

  /** Removes the rows whose mask byte is 0. The others keep their order. */
  keep(mask: Uint8Array): void {
    const [width, texts, rows] = [this.#types.length, this.#texts, this.rows];
    [this.rows, this.#texts, this.#textBytes] = [0, [], 0];
    for (let row = 0; row < rows; row++) {
      if (mask[row] === 0) continue;
      const to = this.rows++ * width;
      for (let from = row * width, at = to; at < to + width; at++, from++) {
        this.#longs[at] = this.#longs[from] as bigint;
        this.#present[at] = this.#present[from] as number;
      }
      for (const column of this.#textColumns)
        if (this.#present[to + column] === 1)
          this.#cells[to + column] = this.#addText(texts[this.#cells[to + column] as number] as string);
    }
    this.#present.fill(0, this.rows * width, rows * width);
  }

  /** Returns all columns for these rows. */
  columnsOf(rows: Uint32Array): Column[] {
    const allocate = sharedMemory(this.#types, rows.length);
    const [width, cells, longs] = [this.#types.length, this.#cells, this.#longs];
    return this.#types.map((type, column): Column => {
      if (isBytesType(type)) {
        const texts = Array.from(rows, (row) => this.valueAt(row, column));
        return columnFromValues(type, texts);
      }
      const { values } = allocate(type, rows.length);
      const present = new Uint8Array(presenceBytes(rows.length));
      let count = 0;
      for (let i = 0; i < rows.length; i++) {
        const at = (rows[i] as number) * width + column;
        if (this.#present[at] === 0) continue;
        setBit(present, i);
        count++;
        if (type === DataType.INT64) (values as BigInt64Array)[i] = longs[at] as bigint;
        else (values as Float64Array)[i] = cells[at] as number;
      }
      return { type, values, present: count === rows.length ? undefined : present } as Column;
    });
  }

  #addText(text: string): number {
    this.#textBytes += TEXT_BYTES + 2 * text.length;
    return this.#texts.push(text) - 1;
  }
}
