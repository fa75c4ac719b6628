import { assert, crc32c, type Precision, splitSeries, utf8Bytes } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import type { StatementResult } from "@ringtide/session";
import {
  callOf,
  type FunctionName,
  NOWHERE,
  PLAIN_SELECT,
  type SelectItem,
  type SelectStatement,
  type Statement,
} from "@ringtide/sql";
import { type ColumnBatch, isPresent, MIN_TIME, timeAt, type Value, valueAt } from "@ringtide/tsfile";

/** The aggregates of one series for one day, used to compare two clusters. */
export interface DaySum {
  readonly series: string;
  /** Days since 1970 in UTC. */
  readonly day: number;
  readonly count: number;
  readonly first: string;
  readonly last: string;
  /** Empty for non-numeric types. */
  readonly sum: string;
  /** The largest absolute value. */
  readonly largest: string;
  /** The time of the first point, in the cluster's timestamp precision. */
  readonly firstTime: string;
}

export interface SumsOptions {
  readonly precision: Precision;
  /** Runs a statement. `text` is only for display. */
  readonly perform: (statement: Statement, text: string) => Promise<StatementResult>;
}

interface OfDevice {
  readonly device: string;
  readonly series: readonly { readonly measurement: string; readonly isNumber: boolean }[];
}

const TICKS_PER_DAY: Readonly<Record<Precision, bigint>> = {
  ms: 86_400_000n,
  us: 86_400_000_000n,
  ns: 86_400_000_000_000n,
};
/** The maximum number of series and of days per query. */
const MAX_SERIES = 128;
const MAX_DAYS = 1000n;
/** Longer texts are represented by their size and checksum. */
const MAX_TEXT_BYTES = 64;
const NUMBERS: ReadonlySet<string> = new Set(["INT32", "INT64", "FLOAT", "DOUBLE"]);
const OF_NUMBERS = ["sum", "min_value", "max_value"] as const;

/** Yields the aggregates of all series at or below a path, device by device, for each day that has points. */
export async function* daySums(path: string, options: SumsOptions): AsyncGenerator<DaySum> {
  const dayTicks = TICKS_PER_DAY[options.precision];
  for await (const some of devicesBelow(path, options))
    for (let days = await daysFrom(MIN_TIME, some, options); days !== undefined; ) {
      const start = BigInt(days.first) * dayTicks;
      const end = start + MAX_DAYS * dayTicks;
      const last = BigInt(days.last + 1) * dayTicks;
      yield* sumsBetween(start, last < end ? last : end, some, options);
      days = last <= end ? undefined : await daysFrom(end, some, options);
    }
}

/** The series of a device are listed consecutively, so only a few are in memory at a time. */
async function* devicesBelow(path: string, { perform }: SumsOptions): AsyncGenerator<OfDevice> {
  const pathText = { text: path, place: NOWHERE };
  const statement = { kind: "showTimeseries", path: pathText, limit: undefined, offset: 0 } as const;
  const { columns, batches } = rowsIn(await perform(statement, `the series of ${path}`));
  const [names, types] = ["timeseries", "datatype"].map((wanted) =>
    columns.findIndex(({ name }) => name.toLowerCase() === wanted),
  ) as [number, number];
  let device = "";
  let series: OfDevice["series"][number][] = [];
  for await (const batch of batches)
    for (let row = 0; row < batch.rows; row++) {
      const found = splitSeries(String(valueIn(batch, names, row)));
      if (series.length > 0 && (found.device !== device || series.length === MAX_SERIES)) {
        yield { device, series };
        series = [];
      }
      device = found.device;
      series.push({ measurement: found.measurement, isNumber: NUMBERS.has(String(valueIn(batch, types, row))) });
    }
  if (series.length > 0) yield { device, series };
}

/** Returns the first and last day with points at or after `time`, or undefined if there are none. */
async function daysFrom(
  time: bigint,
  some: OfDevice,
  { precision, perform }: SumsOptions,
): Promise<{ readonly first: number; readonly last: number } | undefined> {
  const items = some.series.flatMap(({ measurement }) => [
    call("min_time", measurement),
    call("max_time", measurement),
  ]);
  const where = callOf(">=", [{ kind: "time" }, { kind: "constant", value: ticks(time) }]);
  const select = selectOf(some, items, { where });
  const { columns, batches } = rowsIn(await perform(select, `the days of ${some.device}`));
  const times: bigint[] = [];
  for await (const batch of batches)
    for (let row = 0; row < batch.rows; row++)
      for (const column of columns.keys()) {
        const value = valueIn(batch, column, row);
        if (typeof value === "bigint") times.push(value);
      }
  if (times.length === 0) return undefined;
  const days = times.map((each) => dayOf(each, TICKS_PER_DAY[precision]));
  return { first: Math.min(...days), last: Math.max(...days) };
}

async function* sumsBetween(
  start: bigint,
  end: bigint,
  some: OfDevice,
  { precision, perform }: SumsOptions,
): AsyncGenerator<DaySum> {
  const { device, series } = some;
  const day = { months: 0, ticks: TICKS_PER_DAY[precision] };
  const groupBy = { start: ticks(start), end: ticks(end), bounds: "[)", interval: day, step: day } as const;
  const items = series.flatMap(({ measurement, isNumber }) =>
    (["count", "min_time", "first_value", "last_value", ...(isNumber ? OF_NUMBERS : [])] as const).map((name) =>
      call(name, measurement),
    ),
  );
  const select = selectOf(some, items, { groupBy });
  const { columns, batches } = rowsIn(await perform(select, `the sums of ${device}`));
  const byName = new Map(columns.map(({ name }, column) => [name, column]));
  for await (const batch of batches) {
    if (batch.times === undefined) continue;
    for (let row = 0; row < batch.rows; row++)
      for (const { measurement } of series) {
        const path = `${device}.${measurement}`;
        const value = (name: string) => valueIn(batch, byName.get(`${name}(${path})`) ?? -1, row);
        const count = Number(value("count") ?? 0);
        if (count === 0) continue;
        const ends = [value("min_value"), value("max_value")].flatMap((end) =>
          end === null ? [] : Math.abs(Number(end)),
        );
        yield {
          firstTime: textOf(value("min_time")),
          largest: ends.length === 0 ? "" : String(Math.max(...ends)),
          ...{ series: path, count, day: dayOf(timeAt(batch.times, row), TICKS_PER_DAY[precision]) },
          ...{ first: textOf(value("first_value")), last: textOf(value("last_value")), sum: textOf(value("sum")) },
        };
      }
  }
}

function call(name: FunctionName, measurement: string): SelectItem {
  const path = { text: measurement, place: NOWHERE };
  return { expression: callOf(name, [{ kind: "series", path }]), alias: undefined };
}

function selectOf(
  { device }: OfDevice,
  items: readonly SelectItem[],
  clauses: Partial<Pick<SelectStatement, "where" | "groupBy">>,
): SelectStatement {
  return { ...PLAIN_SELECT, items, from: [{ text: device, place: NOWHERE }], ...clauses };
}

function ticks(value: bigint) {
  return { kind: "ticks", value } as const;
}

/** Returns days since 1970, rounded down so that days before 1970 also start at midnight. */
function dayOf(time: bigint, dayTicks: bigint): number {
  const day = time / dayTicks;
  return Number(time < day * dayTicks ? day - 1n : day);
}

function rowsIn(result: StatementResult): ResultSet {
  assert(result.kind === "rows", "a query returns rows");
  return result.rows;
}

/** Returns a value, or null if it or its column is missing. A concurrent deletion of the series removes the column. */
function valueIn({ columns }: ColumnBatch, column: number, row: number): Value | null {
  const found = columns[column];
  return found === undefined || !isPresent(found, row) ? null : valueAt(found, row);
}

function textOf(value: Value | null): string {
  if (typeof value !== "string") return value === null ? "" : String(value);
  const bytes = utf8Bytes(value);
  // Do not reword: `--verify` compares this text between clusters, which may run different releases.
  return bytes.length <= MAX_TEXT_BYTES ? value : `${bytes.length} bytes, CRC-32C ${crc32c(bytes).toString(16)}`;
}
