import { RingtideError } from "@ringtide/common";
import {
  type Column,
  columnFromValues,
  DataType,
  isBytesType,
  pooledValues,
  presenceBytes,
  SeriesType,
  setBit,
  storedType,
  typedAs,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import type { Fields } from "./fields.ts";
import { type JsonReader, Token, tooMany } from "./json-reader.ts";
import { deviceOf, type Field, type Insert, layoutOf } from "./layouts.ts";
import { RejectedValues, shown } from "./rejected-values.ts";
import { int64Of, typedValue } from "./values.ts";

const MAX_VALUES = 4_000_000;
const ROWS_PER_STEP = 4096;
const WORD = 2 ** 32;

/** Decodes the body of `insertTablet`. Values and columns that are invalid are left out and counted. */
export function* readTabletRequest(fields: Fields, quotesKeywords: boolean): Generator<void, Insert> {
  const device = deviceOf(fields.string("device"), quotesKeywords);
  if (typeof device !== "string") throw new RingtideError(device.code, device.reason);
  const [names, types] = [fields.strings("measurements"), fields.strings("data_types")];
  const shape = (what: string) => new RingtideError("TABLET_SHAPE", `tablet of ${device}: ${what}`);
  if (names.length !== types.length) throw shape(`${names.length} measurements, but ${types.length} data types`);
  const times = yield* readTimes(fields.reader("timestamps"), Math.floor(MAX_VALUES / Math.max(1, names.length)));
  const rejected = new RejectedValues();
  const kept: (Field & { readonly column: Column })[] = [];
  const reader = fields.reader("values");
  const wrongShape = () =>
    shape(`values must have one array per measurement (${names.length}), with a value per timestamp (${times.length})`);
  let more = reader.open();
  for (const field of layoutOf(names, types, quotesKeywords)) {
    if (!more) throw wrongShape();
    if ("code" in field) {
      rejected.add(field.code, times.length, () => field.reason);
      yield* reader.skip();
    } else {
      const column = yield* new ColumnReader(reader, times.length, { device, ...field }, rejected).read();
      if (column === undefined) throw wrongShape();
      kept.push({ ...field, column });
    }
    more = reader.next();
  }
  if (more) throw wrongShape();
  const rows = {
    device,
    times,
    parts: [0],
    measurements: kept.map(({ name }) => name),
    meanings: kept.map(({ type }) => typedAs(type).meaning),
    columns: kept.map(({ column }) => column),
  };
  const lots = times.length > 0 && kept.length > 0 ? [{ columns: () => [rows] }] : [];
  return { lots, isAligned: fields.flag("is_aligned"), rejected };
}

/** Stores a safe integer as two halves, which avoids a BigInt per value. */
function setInt64(words: Int32Array, row: number, value: number): void {
  words[2 * row] = value | 0;
  words[2 * row + 1] = Math.floor(value / WORD);
}

function wordsOf(values: BigInt64Array): Int32Array {
  return new Int32Array(values.buffer, values.byteOffset, 2 * values.length);
}

function* readTimes(reader: JsonReader, maxRows: number): Generator<void, BigInt64Array> {
  let times = new BigInt64Array(0);
  let words = wordsOf(times);
  let rows = 0;
  for (let more = reader.open(); more; more = reader.next(), rows++) {
    if (rows === maxRows) throw tooMany("the tablet", MAX_VALUES, "values");
    if (rows === times.length) {
      const larger = new BigInt64Array(4 * rows + 8);
      larger.set(times);
      [times, words] = [larger, wordsOf(larger)];
    }
    const token = reader.token();
    if (token === Token.NUMBER && reader.isShort && Number.isSafeInteger(reader.number))
      setInt64(words, rows, reader.number);
    else {
      const time = int64Of(reader, token);
      if (time === undefined)
        throw new RingtideError("TIME_OUT_OF_RANGE", `timestamps[${rows}]: ${shown(reader.written)} is not an INT64`);
      times[rows] = time;
    }
    if (rows % ROWS_PER_STEP === 0) yield;
  }
  return times.subarray(0, rows);
}

type Series = Field & { readonly device: string };

/** Reads one array of `values` into a column. */
class ColumnReader {
  readonly #reader: JsonReader;
  readonly #rows: number;
  readonly #series: Series;
  readonly #rejected: RejectedValues;
  #more = false;
  #row = 0;
  #nulls = 0;

  constructor(reader: JsonReader, rows: number, series: Series, rejected: RejectedValues) {
    this.#reader = reader;
    this.#rows = rows;
    this.#series = series;
    this.#rejected = rejected;
  }

  /** Returns undefined if the array has another length than the timestamps. */
  *read(): Generator<void, Column | undefined> {
    const type = storedType(this.#series.type);
    const fixed = isBytesType(type) ? undefined : pooledValues(type, this.#rows);
    const present = new Uint8Array(presenceBytes(this.#rows));
    const texts: (Value | undefined)[] = [];
    this.#more = this.#reader.open();
    while (this.#more && this.#row < this.#rows) {
      const end = Math.min(this.#rows, this.#row + ROWS_PER_STEP);
      if (fixed === undefined) this.#readTexts(texts, end);
      else if (fixed.type === DataType.INT64) this.#readInt64s(fixed.values, present, end);
      else if ("length" in fixed.values) this.#readNumbers(fixed.values, present, end);
      yield;
    }
    if (this.#more || this.#row < this.#rows) return undefined;
    if (fixed === undefined) return columnFromValues(type, texts);
    return { ...fixed, present: this.#nulls > 0 ? present : undefined };
  }

  #readTexts(texts: (Value | undefined)[], end: number): void {
    const reader = this.#reader;
    for (; this.#more && this.#row < end; this.#more = reader.next(), this.#row++)
      texts.push(this.#valueOf(reader.token()));
  }

  #readInt64s(values: BigInt64Array, present: Uint8Array, end: number): void {
    const reader = this.#reader;
    const words = wordsOf(values);
    for (; this.#more && this.#row < end; this.#more = reader.next(), this.#row++) {
      const token = reader.token();
      if (token === Token.NUMBER && reader.isShort && Number.isSafeInteger(reader.number))
        setInt64(words, this.#row, reader.number);
      else {
        const value = this.#valueOf(token);
        if (value === undefined) continue;
        values[this.#row] = BigInt(value);
      }
      setBit(present, this.#row);
    }
  }

  #readNumbers(values: Uint8Array | Int32Array | Float32Array | Float64Array, present: Uint8Array, end: number): void {
    const reader = this.#reader;
    const isDouble = this.#series.type === SeriesType.DOUBLE;
    for (; this.#more && this.#row < end; this.#more = reader.next(), this.#row++) {
      const token = reader.token();
      if (isDouble && token === Token.NUMBER && Number.isFinite(reader.number)) values[this.#row] = reader.number;
      else {
        const value = this.#valueOf(token);
        if (value === undefined) continue;
        values[this.#row] = Number(value);
      }
      setBit(present, this.#row);
    }
  }

  /** Returns undefined for a null, and for a value that is rejected. */
  #valueOf(token: Token): Value | undefined {
    const value = token === Token.NULL ? undefined : typedValue(this.#reader, token, this.#series.type);
    if (value !== undefined) return value;
    this.#nulls++;
    if (token !== Token.NULL) this.#reject();
    return undefined;
  }

  #reject(): void {
    const { device, name, type } = this.#series;
    const reason = () =>
      `row ${this.#row} of ${device}.${name}: ${shown(this.#reader.written)} is not ${typeName(type)}`;
    this.#rejected.add("TYPE_MISMATCH", 1, reason);
  }
}
