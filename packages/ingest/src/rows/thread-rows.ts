import { assert, ByteReader, ByteWriter } from "@ringtide/common";
import { bytesOf, RowBatch, type RowFormat, readWidths, writeWidths } from "@ringtide/tsfile";
import { type Layout, layoutFor, ParsedRows } from "./parsed-rows.ts";

/** Parsed rows and their finished batch on the way from a thread. Typed arrays are cloned much faster than others. */
export interface PackedRows {
  readonly devices: readonly string[];
  /** For each row: the number of its layout, its slot hash and its origin. */
  readonly numbers: Uint32Array;
  readonly layouts: readonly Layout[];
  readonly types: Uint8Array<ArrayBuffer>;
  readonly doubles: Float64Array<ArrayBuffer>;
  readonly texts: Uint8Array<ArrayBuffer>;
  /** The format of each layout, and the memory of the batch. */
  readonly widths: Uint8Array;
  readonly memory: Uint8Array;
}

const NUMBERS = 3;

/** Rows that a thread parses. It also builds their batch, so that the event loop need not visit each value. */
export class ThreadRows extends ParsedRows {
  #batch: RowBatch | undefined;

  pack(): PackedRows {
    assert(this.hashes.length === this.rows, "all rows have hashes");
    const { formats, memory } = this.finish();
    const layouts = new Map<Layout, number>();
    const widths = new ByteWriter();
    const numbers = new Uint32Array(NUMBERS * this.rows);
    this.layouts.forEach((layout, row) => {
      if (!layouts.has(layout)) {
        layouts.set(layout, layouts.size);
        writeWidths(widths, formats[row] as RowFormat);
      }
      numbers[NUMBERS * row] = layouts.get(layout) as number;
      numbers[NUMBERS * row + 1] = this.hashes[row] as number;
      numbers[NUMBERS * row + 2] = this.origins[row] as number;
    });
    return {
      devices: this.devices,
      numbers,
      layouts: Array.from(layouts.keys()),
      types: this.types.slice(0, this.cells),
      doubles: this.doubles.slice(0, this.cells),
      texts: this.texts.slice(0, this.textBytes),
      widths: widths.finish(),
      memory: bytesOf(memory).slice(),
    };
  }

  /** `intern` returns the string to keep for a path. The rows must not be changed afterwards. */
  static unpack(packed: PackedRows, intern: (device: string, hash: number) => string): ThreadRows {
    const rows = new ThreadRows();
    rows.#takeCells(packed);
    const layouts = packed.layouts.map(({ measurements, types }) => layoutFor(measurements, types));
    const reader = new ByteReader(packed.widths, "formats of parsed rows");
    const byLayout = layouts.map((layout) => readWidths(reader, layout));
    const memory = new DataView(packed.memory.buffer);
    const formats: RowFormat[] = [];
    const starts: number[] = [];
    let cell = 0;
    let at = 0;
    packed.devices.forEach((device, row) => {
      const format = byLayout[packed.numbers[NUMBERS * row] as number] as RowFormat;
      const hash = (packed.numbers[NUMBERS * row + 1] as number) | 0;
      rows.devices.push(intern(device, hash));
      rows.layouts.push(format.layout as Layout);
      rows.starts.push(cell);
      rows.hashes.push(hash);
      rows.origins.push(packed.numbers[NUMBERS * row + 2] as number);
      formats.push(format);
      starts.push(at);
      cell += format.types.length + 1;
      at += format.sizeAt(memory, at);
    });
    rows.#batch = new RowBatch(rows.devices, formats, starts, memory, rows.hashes);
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

  override finish(rows?: readonly number[]): RowBatch {
    return (rows === undefined ? this.#batch : undefined) ?? super.finish(rows);
  }
}
