import { assert, ByteReader, ByteWriter } from "@ringtide/common";
import { bytesOf, type KnownPath, RowBatch, type RowFormat, readWidths, writeWidths } from "@ringtide/tsfile";
import { type Layout, layoutFor, ParsedRows } from "./parsed-rows.ts";

/** Parsed rows and their finished batch on the way from a thread. Typed arrays are moved without a copy. */
export interface PackedRows {
  /** The paths of the rows that have no number. */
  readonly paths: readonly string[];
  /** For each row: the number of its layout, its slot hash, its origin, and the number of its path or NO_NUMBER. */
  readonly numbers: Int32Array<ArrayBuffer>;
  readonly layouts: readonly Layout[];
  readonly types: Uint8Array<ArrayBuffer>;
  readonly doubles: Float64Array<ArrayBuffer>;
  readonly texts: Uint8Array<ArrayBuffer>;
  /** The format of each layout, and the memory of the batch. */
  readonly widths: Uint8Array;
  readonly memory: Uint8Array<ArrayBuffer>;
  readonly summary: ReturnType<RowBatch["summary"]>;
  readonly devicesWithManyRows: readonly string[];
}

const NUMBERS = 4;
const NO_NUMBER = -1;

/** Rows that a thread parses. It also builds their batch, so that the event loop need not visit each value. */
export class ThreadRows extends ParsedRows {
  #batch: RowBatch | undefined;
  #devicesWithManyRows: readonly string[] | undefined;

  /** `devices` has the path of each row, or its number. */
  pack(devices: readonly (string | number)[]): PackedRows {
    assert(this.known.length === this.rows, "all rows have hashes");
    const batch = this.finish();
    const { formats, memory } = batch;
    const layouts = new Map<Layout, number>();
    const widths = new ByteWriter();
    const numbers = new Int32Array(NUMBERS * this.rows);
    this.layouts.forEach((layout, row) => {
      if (!layouts.has(layout)) {
        layouts.set(layout, layouts.size);
        writeWidths(widths, formats[row] as RowFormat);
      }
      numbers[NUMBERS * row] = layouts.get(layout) as number;
      numbers[NUMBERS * row + 1] = this.known[row]?.slotHash as number;
      numbers[NUMBERS * row + 2] = this.origins[row] as number;
      const device = devices[row];
      numbers[NUMBERS * row + 3] = typeof device === "number" ? device : NO_NUMBER;
    });
    return {
      paths: devices.filter((device) => typeof device === "string"),
      numbers,
      layouts: Array.from(layouts.keys()),
      types: this.types.slice(0, this.cells),
      doubles: this.doubles.slice(0, this.cells),
      texts: this.texts.slice(0, this.textBytes),
      widths: widths.finish(),
      memory: bytesOf(memory).slice(),
      summary: batch.summary(),
      devicesWithManyRows: this.devicesWithManyRows(),
    };
  }

  /** `numbered` has the paths by number. The rows must not be changed afterwards. */
  static unpack(packed: PackedRows, numbered: readonly KnownPath[]): ThreadRows {
    const rows = new ThreadRows();
    rows.#takeCells(packed);
    const layouts = packed.layouts.map(({ measurements, types }) => layoutFor(measurements, types));
    const reader = new ByteReader(packed.widths, "formats of parsed rows");
    const byLayout = layouts.map((layout) => readWidths(reader, layout));
    const memory = new DataView(packed.memory.buffer);
    const { numbers, paths } = packed;
    const count = numbers.length / NUMBERS;
    const formats = new Array<RowFormat>(count);
    const starts = new Array<number>(count);
    for (const list of [rows.devices, rows.layouts, rows.starts, rows.known, rows.origins]) list.length = count;
    for (let row = 0, cell = 0, at = 0, path = 0; row < count; row++) {
      const format = byLayout[numbers[NUMBERS * row] as number] as RowFormat;
      const slotHash = numbers[NUMBERS * row + 1] as number;
      const number = numbers[NUMBERS * row + 3] as number;
      const known: KnownPath =
        number === NO_NUMBER
          ? { text: paths[path++] as string, slotHash, deviceId: 0 }
          : (numbered[number] as KnownPath);
      known.slotHash ??= slotHash;
      rows.devices[row] = known.text;
      rows.layouts[row] = format.layout as Layout;
      rows.starts[row] = cell;
      rows.known[row] = known;
      rows.origins[row] = (numbers[NUMBERS * row + 2] as number) >>> 0;
      formats[row] = format;
      starts[row] = at;
      cell += format.types.length + 1;
      at += format.sizeAt(memory, at);
    }
    rows.#batch = new RowBatch(rows.devices, formats, starts, memory, rows.known, packed.summary);
    rows.#devicesWithManyRows = packed.devicesWithManyRows;
    return rows;
  }

  #takeCells({ types, doubles, texts }: PackedRows): void {
    this.types = types;
    this.doubles = doubles;
    this.words = new Int32Array(doubles.buffer);
    this.integers = new BigInt64Array(doubles.buffer);
    this.texts = texts;
    this.textBytes = texts.length;
    this.cells = types.length;
    this.rowStart = types.length;
  }

  override devicesWithManyRows(): readonly string[] {
    return this.#devicesWithManyRows ?? super.devicesWithManyRows();
  }

  override finish(rows?: readonly number[]): RowBatch {
    return (rows === undefined ? this.#batch : undefined) ?? super.finish(rows);
  }
}
