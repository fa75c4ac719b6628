import { RingtideError } from "@ringtide/common";
import type { DeviceRows } from "@ringtide/session";
import {
  type Column,
  type ColumnValues,
  DataType,
  hasBytes,
  isBytesType,
  isSeriesType,
  type SeriesType,
  type TextVector,
  typedAs,
  widthOf,
} from "@ringtide/tsfile";
import { timesFrom, valuesFrom } from "./big-endian.ts";
import { decodeColumn } from "./compressed/columns.ts";

/** A tablet as clients send it. */
export interface SentTablet {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly types: readonly number[];
  readonly rows: number;
  readonly times: Uint8Array;
  readonly values: Uint8Array;
  /** The encoding of each column. If absent, the values are unencoded. */
  readonly encodings?: readonly number[];
}

const TIME_BYTES = 8;

/** Decodes a tablet. Errors: TABLET_SHAPE, UNSUPPORTED. */
export function readTablet(tablet: SentTablet): DeviceRows {
  const { device, measurements, types, rows, times } = tablet;
  if (rows < 1 || times.length !== rows * TIME_BYTES || types.length !== measurements.length)
    throw shape(device, `${rows} rows, ${times.length} bytes of timestamps and ${types.length} types do not match`);
  const reader = new TabletReader(tablet);
  const typed = types.map((code) => typedAs(typeOfCode(code)));
  const values = typed.map(({ type }, i) => reader.values(type, tablet.encodings?.[i]));
  const columns = values.map((column) => withoutNulls(column, reader.present(), rows));
  reader.end();
  return { device, measurements, times: timesFrom(times), columns, meanings: typed.map(({ meaning }) => meaning) };
}

function shape(device: string, what: string): RingtideError {
  return new RingtideError("TABLET_SHAPE", `tablet of ${device}: ${what}`);
}

/** Ringtide's type codes equal IoTDB's. Throws UNSUPPORTED for a type that Ringtide lacks. */
export function typeOfCode(code: number): SeriesType {
  if (isSeriesType(code)) return code;
  throw new RingtideError("UNSUPPORTED", `data type ${code} of this client is not supported`);
}

class TabletReader {
  readonly #tablet: SentTablet;
  #at = 0;

  constructor(tablet: SentTablet) {
    this.#tablet = tablet;
  }

  #take(bytes: number): Uint8Array {
    const { values, device } = this.#tablet;
    if (bytes > values.length - this.#at)
      throw shape(device, `${values.length} bytes of values are too few for its types`);
    this.#at += bytes;
    return values.subarray(this.#at - bytes, this.#at);
  }

  values(type: DataType, encoding: number | undefined): ColumnValues {
    if (isBytesType(type)) return { type, values: this.#texts() };
    if (encoding !== undefined) {
      const { values, end } = decodeColumn(type, encoding, this.#tablet.values, this.#at, this.#tablet.rows);
      this.#at = end;
      return values;
    }
    return valuesFrom(type, this.#take(this.#tablet.rows * widthOf(type)));
  }

  /** Reads length-prefixed texts. They are packed within one copy, instead of being copied one by one. */
  #texts(): TextVector {
    const { values, rows, device } = this.#tablet;
    const view = new DataView(values.buffer, values.byteOffset, values.byteLength);
    const offsets = new Uint32Array(rows + 1);
    const from = this.#at;
    for (let row = 0; row < rows; row++) {
      this.#take(4);
      const length = view.getInt32(this.#at - 4);
      if (length < 0) throw shape(device, `a text has the negative length ${length}`);
      this.#take(length);
      offsets[row + 1] = (offsets[row] as number) + length;
    }
    const bytes = values.slice(from, this.#at);
    for (let row = 0; row < rows; row++) {
      const start = (offsets[row] as number) + 4 * (row + 1);
      bytes.copyWithin(offsets[row] as number, start, start + (offsets[row + 1] as number) - (offsets[row] as number));
    }
    return { offsets, bytes: bytes.subarray(0, offsets[rows]) };
  }

  /** Reads the null bitmap of the next column. Clients before IoTDB 0.13 send none. */
  present(): Uint8Array | undefined {
    const { rows, values } = this.#tablet;
    if (this.#at === values.length || this.#take(1)[0] === 0) return undefined;
    // On the wire, a set bit means null.
    const present = this.#take((rows >>> 3) + 1).slice(0, (rows + 7) >>> 3);
    for (let i = 0; i < present.length; i++) present[i] = ~(present[i] as number);
    if ((rows & 7) !== 0) present[present.length - 1] = (present.at(-1) as number) & ((1 << (rows & 7)) - 1);
    return present;
  }

  end(): void {
    const { values, device } = this.#tablet;
    if (this.#at !== values.length)
      throw shape(device, `${values.length - this.#at} bytes are left over after the last column`);
  }
}

/** Clients send arbitrary values for nulls. Stored rows must have 0 or an empty text there. */
function withoutNulls(column: ColumnValues, present: Uint8Array | undefined, rows: number): Column {
  if (present === undefined) return { ...column, present };
  const isNull = (row: number) => (((present[row >>> 3] as number) >>> (row & 7)) & 1) === 0;
  if (hasBytes(column)) return { type: column.type, values: keepTexts(column.values, isNull), present };
  for (let row = 0; row < rows; row++) {
    if (!isNull(row)) continue;
    if (column.type === DataType.INT64) column.values[row] = 0n;
    else column.values[row] = 0;
  }
  return { ...column, present };
}

function keepTexts({ offsets, bytes }: TextVector, isNull: (row: number) => boolean): TextVector {
  const kept = new Uint32Array(offsets.length);
  const out = bytes.slice();
  for (let row = 0; row < offsets.length - 1; row++) {
    const [from, to] = [offsets[row] as number, offsets[row + 1] as number];
    const length = isNull(row) ? 0 : to - from;
    out.copyWithin(kept[row] as number, from, from + length);
    kept[row + 1] = (kept[row] as number) + length;
  }
  return { offsets: kept, bytes: out.subarray(0, kept.at(-1)) };
}
