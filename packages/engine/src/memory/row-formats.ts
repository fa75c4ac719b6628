import type { RowFormat } from "@ringtide/tsfile";

/** Approximate memory of a format, and of each of its columns. */
const FORMAT_BYTES = 512;
const COLUMN_BYTES = 112;

/** The formats of one memtable. Rows refer to them by number. */
export class RowFormats {
  readonly list: RowFormat[] = [];
  /** A narrow format belongs to one log entry. All other formats with the same types are interchangeable. */
  readonly #numbers = new Map<RowFormat | string, number>();
  #last: RowFormat | undefined;
  #lastNumber = 0;
  #sizeBytes = 0;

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
