import { RingtideError } from "@ringtide/common";
import type { SentRows } from "@ringtide/session";
import {
  type Column,
  columnFromValues,
  type LogicalType,
  MAX_PLAIN_ROWS,
  type RowBatch,
  RowBuilder,
  layoutOf as rowLayoutOf,
  typedAs,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { type Fields, MAX_NAMES } from "./fields.ts";
import { type JsonReader, Token, tooMany } from "./json-reader.ts";
import { deviceOf, type Field, type Insert, type Layout, type Lot, layoutOf, type Problem } from "./layouts.ts";
import { RejectedValues, shown } from "./rejected-values.ts";
import { int64Of, typedValue } from "./values.ts";

const MAX_RECORDS = 100_000;
const MAX_VALUES = 1_000_000;
/** A device with at least this many records is written as blocks. For fewer, single rows are cheaper. */
const BLOCK_FROM_ROWS = 8;
const LISTS = ["devices", "timestamps", "measurements_list", "data_types_list", "values_list"] as const;

interface Row {
  readonly device: string;
  readonly time: bigint;
  readonly layout: Layout;
  /** Undefined for a null and for a rejected value. */
  readonly values: readonly (Value | undefined)[];
}

/** Decodes the body of `insertRecords`. Records and values that are invalid are left out and counted. */
export function* readRecordsRequest(fields: Fields, quotesKeywords: boolean): Generator<void, Insert> {
  const reader = new RecordReader(fields, quotesKeywords);
  const byDevice = new Map<string, Row[]>();
  while (reader.advance()) {
    const row = reader.read();
    yield;
    if (row === undefined) continue;
    const earlier = byDevice.get(row.device);
    if (earlier === undefined) byDevice.set(row.device, [row]);
    else earlier.push(row);
  }
  const blocks: SentRows[] = [];
  const singles: Row[] = [];
  for (const rows of byDevice.values()) {
    if (rows.length < BLOCK_FROM_ROWS) singles.push(...rows);
    else
      for (let from = 0, to = 1; from < rows.length; from = to++) {
        while (rows[to]?.layout === rows[from]?.layout) to++;
        blocks.push(columnsOf(rows.slice(from, to)));
        yield;
      }
  }
  const lots: Lot[] = blocks.length > 0 ? [{ columns: () => blocks }] : [];
  for (let from = 0; from < singles.length; from += MAX_PLAIN_ROWS) {
    const rows = singles.slice(from, from + MAX_PLAIN_ROWS);
    const columns = () => rows.map((row) => columnsOf([row]));
    lots.push({ batch: batchOf(rows), columns });
    yield;
  }
  return { lots, isAligned: fields.flag("is_aligned"), rejected: reader.rejected };
}

/** Returns undefined if a row needs a block. */
function batchOf(rows: readonly Row[]): RowBatch | undefined {
  const builder = RowBuilder.shared();
  for (const { device, time, layout, values } of rows) {
    const fields = layout.filter((_, i) => values[i] !== undefined) as Field[];
    const own = rowLayoutOf(
      fields.map(({ name }) => name),
      fields.map(({ type }) => type),
    );
    const present = values.filter((value) => value !== undefined);
    if (own === undefined || !builder.tryRow(device, own, time, present)) return undefined;
  }
  return builder.finish();
}

const PARTS = [0];

/** Converts rows of one device and layout. A measurement with only nulls is left out, and so creates no series. */
function columnsOf(rows: readonly Row[]): SentRows {
  const { device, layout } = rows[0] as Row;
  const measurements: string[] = [];
  const meanings: (LogicalType | undefined)[] = [];
  const columns: Column[] = [];
  for (const [i, field] of layout.entries()) {
    const values = rows.map((row) => row.values[i]);
    if ("code" in field || values.every((value) => value === undefined)) continue;
    measurements.push(field.name);
    meanings.push(typedAs(field.type).meaning);
    columns.push(columnFromValues(field.type, values));
  }
  const times = new BigInt64Array(rows.length);
  for (const [i, { time }] of rows.entries()) times[i] = time;
  return { device, measurements, meanings, columns, times, parts: PARTS };
}

/** Reads the five parallel lists of a request side by side. */
class RecordReader {
  readonly rejected = new RejectedValues();
  readonly #lists: readonly [JsonReader, JsonReader, JsonReader, JsonReader, JsonReader];
  readonly #quotesKeywords: boolean;
  #index = -1;
  #values = 0;
  /** The total length of the distinct layouts. */
  #names = 0;
  /** Most records repeat the measurements and types of the one before, which are then not decoded again. */
  #last = { names: "[]", types: "[]", layout: [] as Layout | Problem };
  readonly #layouts = new Map<string, Layout | Problem>();

  constructor(fields: Fields, quotesKeywords: boolean) {
    const list = (i: 0 | 1 | 2 | 3 | 4) => fields.reader(LISTS[i]);
    this.#lists = [list(0), list(1), list(2), list(3), list(4)];
    this.#quotesKeywords = quotesKeywords;
  }

  /** Moves to the next record. Returns false after the last one. */
  advance(): boolean {
    const isFirst = ++this.#index === 0;
    const ended = this.#lists.filter((list) => !(isFirst ? list.open() : list.next()));
    if (ended.length === LISTS.length) return false;
    if (ended.length > 0)
      throw new RingtideError("TABLET_SHAPE", `${ended[0]?.name} has ${this.#index} items, but other lists have more`);
    if (this.#index === MAX_RECORDS) throw tooMany("the request", MAX_RECORDS, "records");
    return true;
  }

  /** Returns undefined if the record has nothing to write. */
  read(): Row | undefined {
    const [devices, times] = this.#lists;
    const device = deviceOf(devices.readString(), this.#quotesKeywords);
    const time = int64Of(times, times.token());
    const layout = this.#readLayout();
    if (typeof device !== "string") return this.#skip(device);
    if (time === undefined)
      return this.#skip({ code: "TIME_OUT_OF_RANGE", reason: `the timestamp ${shown(times.written)} is not an INT64` });
    if ("code" in layout) return this.#skip(layout);
    const values = this.#readValues(device, layout);
    return values.some((value) => value !== undefined) ? { device, time, layout, values } : undefined;
  }

  #readLayout(): Layout | Problem {
    const [, , nameLists, typeLists] = this.#lists;
    const last = this.#last;
    const [sameNames, sameTypes] = [nameLists.takes(last.names), typeLists.takes(last.types)];
    if (sameNames && sameTypes) return last.layout;
    const names = sameNames ? (JSON.parse(last.names) as string[]) : nameLists.readStrings(MAX_NAMES);
    const types = sameTypes ? (JSON.parse(last.types) as string[]) : typeLists.readStrings(MAX_NAMES);
    const texts = {
      names: sameNames ? last.names : nameLists.written,
      types: sameTypes ? last.types : typeLists.written,
    };
    const key = texts.names + texts.types;
    let layout = this.#layouts.get(key);
    if (layout === undefined) {
      this.#names += names.length;
      if (this.#names > MAX_VALUES) throw tooMany("the request", MAX_VALUES, "measurements");
      layout =
        names.length === types.length
          ? layoutOf(names, types, this.#quotesKeywords)
          : { code: "TABLET_SHAPE", reason: `${names.length} measurements, but ${types.length} data types` };
      this.#layouts.set(key, layout);
    }
    this.#last = { ...texts, layout };
    return layout;
  }

  #readValues(device: string, layout: Layout): readonly (Value | undefined)[] {
    const reader = this.#lists[4];
    const values: (Value | undefined)[] = [];
    let problems: Problem[] | undefined;
    for (let more = reader.open(); more; more = reader.next()) {
      const token = reader.token();
      const field = layout[values.length];
      const value =
        token === Token.NULL || !field || "code" in field ? undefined : typedValue(reader, token, field.type);
      if (values.push(value) > MAX_NAMES) throw tooMany("a record", MAX_NAMES, "values");
      if (value !== undefined || token === Token.NULL || !field) continue;
      problems ??= [];
      if ("code" in field) problems.push(field);
      else {
        const reason = `${device}.${field.name}: ${shown(reader.written)} is not ${typeName(field.type)}`;
        problems.push({ code: "TYPE_MISMATCH", reason });
      }
    }
    this.#values += values.length;
    if (this.#values > MAX_VALUES) throw tooMany("the request", MAX_VALUES, "values");
    if (values.length === layout.length) {
      for (const problem of problems ?? []) this.#reject(problem, 1);
      return values;
    }
    const reason = `${layout.length} measurements, but ${values.length} values`;
    this.#reject({ code: "TABLET_SHAPE", reason }, values.length);
    return [];
  }

  #skip(problem: Problem): undefined {
    const reader = this.#lists[4];
    let count = 0;
    for (let more = reader.open(); more; more = reader.next()) {
      reader.token();
      if (++count > MAX_NAMES) throw tooMany("a record", MAX_NAMES, "values");
    }
    this.#reject(problem, count);
  }

  #reject({ code, reason }: Problem, count: number): void {
    this.rejected.add(code, count, () => `record ${this.#index}: ${reason}`);
  }
}
