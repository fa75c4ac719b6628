import { type DataType, isBytesType, type SeriesType, storedType, widthOf } from "@ringtide/tsfile";

/**
 * Locates the values in the rows of one list of types. A row's body is a table with a u32 for each TEXT or BLOB, and then
 * its packed values. An entry of the table is the total length of the texts up to and including that one.
 */
export class RowFormat {
  /** The position in the list of `RowFormats`. */
  readonly number: number;
  readonly types: readonly DataType[];
  readonly tableBytes: number;
  /** For each column and for the end: the position in the body if all texts are empty. */
  readonly #positions: number[] = [];
  /** For each column and for the end: the number of texts before it. */
  readonly #textsBefore: number[] = [];

  constructor(number: number, types: readonly DataType[]) {
    this.number = number;
    this.types = types;
    this.tableBytes = 4 * types.filter(isBytesType).length;
    let position = this.tableBytes;
    let texts = 0;
    for (const type of [...types, undefined]) {
      this.#positions.push(position);
      this.#textsBefore.push(texts);
      if (type === undefined) break;
      // The width of a TEXT or BLOB is that of its length.
      position += widthOf(type);
      if (isBytesType(type)) texts++;
    }
  }

  /** Returns the position of a value in the page. The column after the last one gives the end of the row. */
  positionOf(page: DataView, body: number, column: number): number {
    const texts = this.#textsBefore[column] as number;
    return body + (this.#positions[column] as number) + (texts === 0 ? 0 : page.getUint32(body + 4 * texts - 4, true));
  }

  /** Fills the table of a row whose values are in place. */
  writeTable(page: DataView, body: number): void {
    let textBytes = 0;
    for (let column = 0, entry = body; entry < body + this.tableBytes; column++) {
      if (!isBytesType(this.types[column] as DataType)) continue;
      textBytes += page.getUint32(this.positionOf(page, body, column), true);
      page.setUint32(entry, textBytes, true);
      entry += 4;
    }
  }
}

/** Approximate memory of a format, and of each of its columns. */
const FORMAT_BYTES = 512;
const COLUMN_BYTES = 32;

/** The formats of one memtable. Rows refer to them by number. */
export class RowFormats {
  readonly list: RowFormat[] = [];
  readonly #byKey = new Map<string, RowFormat>();
  /** Consecutive rows usually have the same types, and often the same array of them. */
  #lastTypes: readonly SeriesType[] | undefined;
  #last: RowFormat | undefined;
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The array must not change afterwards. */
  of(types: readonly SeriesType[]): RowFormat {
    if (this.#last === undefined || (types !== this.#lastTypes && !hasTypes(this.#last, types)))
      this.#last = this.#find(types.map(storedType));
    this.#lastTypes = types;
    return this.#last;
  }

  #find(types: readonly DataType[]): RowFormat {
    const key = String.fromCharCode(...types);
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const format = new RowFormat(this.list.length, types);
    this.list.push(format);
    this.#byKey.set(key, format);
    this.#sizeBytes += FORMAT_BYTES + COLUMN_BYTES * types.length;
    return format;
  }
}

function hasTypes(format: RowFormat, types: readonly SeriesType[]): boolean {
  return format.types.length === types.length && types.every((type, i) => storedType(type) === format.types[i]);
}
