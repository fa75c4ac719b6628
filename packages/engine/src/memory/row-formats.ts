import { ByteReader, ByteWriter } from "@ringtide/common";
import { type RowFormat, type RowLayout, readWidths, writeWidths } from "@ringtide/tsfile";

/** Approximate memory of a format, and of each of its columns. */
const FORMAT_BYTES = 704;
const COLUMN_BYTES = 144;

/** The formats for another thread. Cloning their objects would block the event loop. */
export interface FormatsCopy {
  readonly layouts: readonly RowLayout[];
  readonly widths: Uint8Array;
}

/** The formats of one memtable. Rows refer to them by number. */
export class RowFormats {
  readonly list: RowFormat[] = [];
  /** A narrow format belongs to one log entry. All other formats with the same types are interchangeable. */
  readonly #numbers = new Map<RowFormat | string, number>();
  #last: RowFormat | undefined;
  #lastNumber = 0;
  #sizeBytes = 0;

  constructor(copy?: FormatsCopy) {
    if (copy === undefined) return;
    const reader = new ByteReader(copy.widths, "formats of a memtable");
    for (const layout of copy.layouts) this.list.push(readWidths(reader, layout));
  }

  *copy(): Generator<void, FormatsCopy> {
    const writer = new ByteWriter();
    for (const format of this.list) yield writeWidths(writer, format);
    return { layouts: this.list.map(({ layout }) => layout), widths: writer.finish() };
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  numberOf(format: RowFormat): number {
    if (format === this.#last) return this.#lastNumber;
    const key = format.isNarrow ? format : format.typesKey;
    this.#last = format;
    this.#lastNumber = this.#numbers.get(key) ?? this.#add(key, format);
    return this.#lastNumber;
  }

  #add(key: RowFormat | string, format: RowFormat): number {
    this.#numbers.set(key, this.list.length);
    this.#sizeBytes += FORMAT_BYTES + COLUMN_BYTES * format.columns.length + format.layout.bytes.length;
    return this.list.push(format) - 1;
  }
}
