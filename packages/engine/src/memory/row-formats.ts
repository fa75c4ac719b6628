import { ByteReader, ByteWriter } from "@ringtide/common";
import { isSendable, type RowFormat, type RowLayout, readWidths, writeWidths } from "@ringtide/tsfile";

/** Approximate memory of a format, and of each of its columns. */
const FORMAT_BYTES = 704;
const COLUMN_BYTES = 144;
/** Full formats have numbers of their own up to this memory. Each device of a fleet may have other names. */
const MAX_NAMED_BYTES = 1024 * 1024;

/** The formats for another thread. Cloning their objects would block the event loop. */
export interface FormatsCopy {
  readonly layouts: readonly RowLayout[];
  readonly widths: Uint8Array;
}

/** The formats of one memtable. Rows refer to them by number. */
export class RowFormats {
  readonly list: RowFormat[] = [];
  /** The layout of the rows that have each number. Undefined if rows with any names of these types share it. */
  readonly layouts: (RowLayout | undefined)[] = [];
  /** A narrow format belongs to one log entry. All other formats with the same types are interchangeable. */
  readonly #numbers = new Map<RowFormat | string, number>();
  #last: RowFormat | undefined;
  #lastNumber = 0;
  #sizeBytes = 0;
  #namedBytes = 0;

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
    this.#last = format;
    this.#lastNumber = this.#numbers.get(format) ?? this.#numberOfNew(format);
    return this.#lastNumber;
  }

  #numberOfNew(format: RowFormat): number {
    const bytes = FORMAT_BYTES + COLUMN_BYTES * format.columns.length + format.layout.bytes.length;
    // A layout that cannot be sent, such as one with a BLOB, is another object for each row.
    const isNamed = format.isNarrow || (isSendable(format.layout) && this.#namedBytes + bytes <= MAX_NAMED_BYTES);
    const shared = isNamed ? undefined : this.#numbers.get(format.typesKey);
    if (shared !== undefined) return shared;
    if (isNamed && !format.isNarrow) this.#namedBytes += bytes;
    this.#numbers.set(isNamed ? format : format.typesKey, this.list.length);
    this.#sizeBytes += bytes;
    this.layouts.push(isNamed ? format.layout : undefined);
    return this.list.push(format) - 1;
  }
}
