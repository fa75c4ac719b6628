import { sql } from "@ringtide/client";
import { hasCode, type Precision, ticksLiteral } from "@ringtide/common";
import { blobText, dateText, type Value } from "@ringtide/tsfile";
import type { ImportSession } from "../../import-session.ts";
import type { Gathered } from "../ingest/batch.ts";
import { backQuoted } from "../ingest/series-types.ts";
import { ownText } from "../options.ts";
import { hullOf, type TimeRange } from "./extents.ts";
import type { Footprint } from "./footprint.ts";

/* Compares the points of an import with those that the cluster has. */

/** With these bounds, a statement stays below the limit on its length. */
const MAX_NAMES = 500;
const MAX_NAME_CHARACTERS = 200_000;
/** A longer name may make a path invalid, which must not fail the query for other series. */
const LONG_NAME_CHARACTERS = 4000;
const MAX_TIMES = 10_000;
/** A result stays below what the console's import can receive. */
const MAX_ROWS = 100_000;
const MAX_COUNTED_SERIES = 1000;

export interface ReplacedPoint {
  /** The name of the table. */
  readonly table: string;
  readonly line: number;
  readonly path: string;
  readonly time: bigint;
  readonly stored: string;
  readonly given: string;
}

interface Query {
  readonly devices: readonly string[];
  readonly measurements: readonly string[];
  readonly condition: string;
  readonly limit: number;
}

interface Stored {
  /** By device and time. A row has the device first, like the types. */
  readonly rows: Map<unknown, Map<bigint, readonly unknown[]>>;
  readonly types: readonly (string | undefined)[];
  readonly isTruncated: boolean;
}

/** Counts the stored points that an import would replace with other values. It needs READ_TIMESERIES on their series. */
export class StoredPoints {
  readonly #session: ImportSession;
  readonly #signal: AbortSignal;
  count = 0;
  /** The counts of the first series. */
  readonly bySeries = new Map<string, number>();
  range: TimeRange | undefined;
  first: ReplacedPoint | undefined;

  constructor(session: ImportSession, signal: AbortSignal) {
    this.#session = session;
    this.#signal = signal;
  }

  /** Returns false if the table's series have no point in its time range. It does not read the table. */
  async mayMeet({ range, devices }: Footprint): Promise<boolean> {
    if (range === undefined || devices === undefined) return range !== undefined;
    for (const [types, alike] of Map.groupBy(devices, ([, { measurements }]) => measurements))
      for (const some of chunksOf(alike, ([device]) => device))
        for (const measurements of chunksOf([...types.keys()], String)) {
          const condition = this.#during(
            some.reduce<TimeRange>((hull, [, own]) => hullOf(own, hull), some[0]?.[1] ?? range),
          );
          const query = { devices: some.map(([device]) => device), measurements, condition, limit: 1 };
          if ((await this.#read(query)).rows.size > 0) return true;
        }
    return false;
  }

  async compare(table: string, batch: readonly Gathered[]): Promise<void> {
    const signatureOf = ({ target }: Gathered): string =>
      target.columns.map(({ measurement, type }) => `${measurement} ${type}`).join();
    for (const alike of Map.groupBy(batch, signatureOf).values())
      for (const some of chunksOf(alike, ({ target }) => target.device))
        for (const columns of chunksOf(some[0]?.target.columns ?? [], ({ measurement }) => measurement)) {
          const measurements = columns.map(({ measurement }) => measurement);
          for await (const stored of this.#storedAt(some, measurements))
            for (const gathered of some) this.#compareDevice(table, gathered, measurements, stored);
        }
  }

  /** Reads the time range of the rows. If that has far more points than the rows, it reads their times instead. */
  async *#storedAt(all: readonly Gathered[], measurements: readonly string[]): AsyncGenerator<Stored> {
    const devices = [...new Set(all.map(({ target }) => target.device))];
    const times = BigInt64Array.from(all.flatMap((gathered) => gathered.times)).sort();
    const rangeOf = (some: BigInt64Array): string => this.#during({ from: some[0] ?? 0n, to: some.at(-1) ?? 0n });
    const limit = Math.min(MAX_ROWS, 2 * times.length + 1);
    const whole = await this.#read({ devices, measurements, condition: rangeOf(times), limit });
    if (!whole.isTruncated) {
      yield whole;
      return;
    }
    const distinct = times.filter((time, at) => time !== times[at - 1]);
    const step = Math.min(MAX_TIMES, Math.floor(MAX_ROWS / devices.length));
    for (let from = 0; from < distinct.length; from += step) {
      const some = distinct.subarray(from, from + step);
      const condition = `${rangeOf(some)} AND time IN (${Array.from(some, (time) => this.#literal(time)).join(", ")})`;
      yield await this.#read({ devices, measurements, condition, limit: MAX_ROWS });
    }
  }

  #compareDevice(table: string, gathered: Gathered, measurements: readonly string[], stored: Stored): void {
    const { target, records, times, columns } = gathered;
    const byTime = stored.rows.get(target.device);
    if (byTime === undefined) return;
    const storedRows = times.map((time) => byTime.get(time));
    const first = target.columns.findIndex(({ measurement }) => measurement === measurements[0]);
    for (const [i, { measurement, type }] of target.columns.slice(first, first + measurements.length).entries()) {
      const path = `${target.device}.${measurement}`;
      const storedType = stored.types[i + 1];
      const comparedType = storedType === "FLOAT" || storedType === "DOUBLE" ? storedType : type;
      for (const [row, value] of columns[first + i]?.entries() ?? []) {
        const old = storedRows[row]?.[i + 1] ?? null;
        if (value === null || old === null || old === value) continue;
        const given = givenText(value, type);
        const known = old instanceof Uint8Array ? blobText(old) : String(old);
        if (comparable(given, comparedType) === comparable(known, comparedType)) continue;
        this.#add({ table, line: records[row]?.line ?? 0, path, time: times[row] ?? 0n, stored: known, given });
      }
    }
  }

  #add(point: ReplacedPoint): void {
    const { path, time } = point;
    const count = this.bySeries.get(path);
    if (count !== undefined) this.bySeries.set(path, count + 1);
    else if (this.bySeries.size < MAX_COUNTED_SERIES) this.bySeries.set(ownText(path), 1);
    this.count++;
    this.first ??= point;
    this.range = hullOf({ from: time, to: time }, this.range);
  }

  async #read({ devices, measurements, condition, limit }: Query): Promise<Stored> {
    const rows: Stored["rows"] = new Map();
    const items = measurements.map((name) => (name.startsWith('"') ? name : backQuoted(name)));
    try {
      const from = devices.map((device) => sql.path(device).text);
      const text = `SELECT ${items.join(", ")} FROM ${from.join(", ")} WHERE ${condition} LIMIT ${limit} ALIGN BY DEVICE`;
      const result = await this.#session.execute(text, { signal: this.#signal, consistency: "strong" });
      const all = await result.toArray();
      for (const { time = 0n, values } of all) {
        const byTime = rows.get(values[0]) ?? new Map<bigint, readonly unknown[]>();
        rows.set(values[0], byTime.set(BigInt(time), values));
      }
      return { rows, types: result.columns.map(({ type }) => type), isTruncated: all.length === limit };
    } catch (error) {
      if (!hasCode(error, "PATH_NOT_FOUND", "PATH_INVALID")) throw error;
      return { rows, types: [], isTruncated: false };
    }
  }

  #during({ from, to }: TimeRange): string {
    return `time >= ${this.#literal(from)} AND time <= ${this.#literal(to)}`;
  }

  #literal(time: bigint): string {
    return ticksLiteral(time, this.#session.cluster.precision as Precision);
  }
}

/** Splits the items into lists whose names fit into one statement. */
function* chunksOf<T>(items: readonly T[], nameOf: (item: T) => string): Generator<readonly T[]> {
  let chunk: T[] = [];
  let characters = 0;
  for (const item of items) {
    const { length } = nameOf(item);
    if (length > LONG_NAME_CHARACTERS) {
      yield [item];
      continue;
    }
    chunk.push(item);
    characters += length;
    if (chunk.length < MAX_NAMES && characters < MAX_NAME_CHARACTERS) continue;
    yield chunk;
    chunk = [];
    characters = 0;
  }
  if (chunk.length > 0) yield chunk;
}

/** Formats a value of the file as a result would show it. */
function givenText(value: Value, type: string): string {
  if (type === "DATE") return dateText(Number(value));
  return type === "BLOB" ? String(value).toLowerCase() : String(value);
}

/** A FLOAT has several decimal forms. */
function comparable(text: string, type: string): string {
  return type === "FLOAT" ? String(Math.fround(Number(text))) : text;
}
