/*
 * In SQL, `consumption` is 0 after a meter's last reading. Nothing was measured then, so panels and the explorer's
 * downloads have no value for that time.
 */

import { later, type ResultSet } from "@ringtide/query";
import {
  callOf,
  callsIn,
  type Expression,
  entryOf,
  isChoice,
  type PathText,
  type SelectItem,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { type Column, type ColumnBatch, clearBit, presenceBytes, timeAt, valueAt } from "@ringtide/tsfile";
import { type RowsResult, shapeOf } from "../../sql-route/response.ts";
import { keyColumnsOf } from "./columns.ts";
import { linesOf } from "./downsample.ts";
import { MAX_LISTED } from "./newest.ts";
import { readRangeOf } from "./statement.ts";
import { resultWindows, type WindowOptions } from "./windows.ts";

/** When the meters behind the cells of a result were last read. A cell of several meters ends with the last of them. */
export interface MeterEnds {
  readonly columns: number;
  readonly keyColumns: number;
  /** By the keys of a row, then by column. */
  readonly times: ReadonlyMap<string, ReadonlyMap<number, bigint>>;
  /** The start of the range, and so of a row without a time. */
  readonly from: bigint;
  /** How far the time of a row is after the first tick of its window. */
  readonly labelShift: bigint;
}

const REPLACE_NULL = ["case", "case of", "coalesce"];

/** Returns the meters without which an item has no value. A maximum age is the user's own rule for silence. */
function metersOf({ expression }: SelectItem): readonly PathText[] {
  const calls = callsIn(expression);
  if (
    calls.some(({ function: name }) => REPLACE_NULL.includes(name) || isChoice(name) || entryOf(name).kind === "shift")
  )
    return [];
  return calls.flatMap((call) =>
    call.function === "consumption" && !call.parameters?.has("maxAge") ? seriesIn(call) : [],
  );
}

/** Returns a statement with the same keys and columns, which has `max_time` of one meter of each item that has any. */
function endsQuery(select: SelectStatement, position: number, anyMeter: PathText): SelectStatement {
  const timeOf = (name: "min_time" | "max_time", path: PathText): Expression =>
    callOf(name, [{ kind: "series", path }]);
  const items = select.items.map((item) => {
    const meters = metersOf(item);
    const meter = meters[position] ?? meters[0];
    if (meter !== undefined) return { expression: timeOf("max_time", meter), alias: undefined };
    const series = seriesIn(item.expression);
    const stored = series.find(({ isTag }) => isTag !== true);
    const isKey = series.length > 0 && stored === undefined;
    return isKey ? item : { expression: timeOf("min_time", stored ?? anyMeter), alias: undefined };
  });
  const { groupByClock: _clock, groupByRows: _rows, having: _having, withoutNull: _null, ...rest } = select;
  return { ...rest, items, where: undefined, groupBy: undefined, orderBy: undefined, limit: undefined, offset: 0 };
}

function keyAt({ columns }: ColumnBatch, keyColumns: number, row: number): string {
  return JSON.stringify(columns.slice(0, keyColumns).map((column) => String(valueAt(column, row))));
}

/** Returns undefined if the statement has no meter, or if it says with FILL what empty windows show. */
export async function readMeterEnds(
  select: SelectStatement,
  options: WindowOptions,
  perform: (query: SelectStatement) => Promise<RowsResult>,
): Promise<MeterEnds | undefined> {
  const meters = select.items.map(metersOf);
  const [anyMeter] = meters.flat();
  if (anyMeter === undefined || select.subquery !== undefined || select.fill.length > 0) return undefined;
  const times = new Map<string, Map<number, bigint>>();
  let shape: Pick<MeterEnds, "columns" | "keyColumns"> | undefined;
  for (let position = 0; meters.some(({ length }) => position < length); position++) {
    const query = endsQuery(select, position, anyMeter);
    const result = await perform(query);
    const { columns } = shapeOf(result);
    const keyColumns = keyColumnsOf(query, columns);
    const ofMeters = [...columns.keys()].filter((at) => columns[at]?.name.startsWith("max_time("));
    for await (const batch of result.rows.batches)
      for (let row = 0; row < batch.rows; row++) {
        const key = keyAt(batch, keyColumns, row);
        const ends = times.get(key) ?? new Map<number, bigint>();
        if (times.size < MAX_LISTED) times.set(key, ends);
        for (const at of ofMeters) {
          const time = valueAt(batch.columns[at] as Column, row);
          if (typeof time === "bigint") ends.set(at, later(time, ends.get(at) ?? time));
        }
      }
    // The columns do not correspond if a device has only some of the meters.
    if (shape !== undefined && shape.columns !== columns.length) return undefined;
    shape = { columns: columns.length, keyColumns };
  }
  const windows = resultWindows(select, options);
  const labelShift = windows?.isLabeledByEnd === true ? BigInt(windows.length) - 1n : 0n;
  return shape && { ...shape, times, from: readRangeOf(select, options.now).from, labelShift };
}

function withoutSilentCells(batch: ColumnBatch, { times, keyColumns, from, labelShift }: MeterEnds): ColumnBatch {
  const presence = new Map<number, Uint8Array>();
  for (const rows of batch.rows === 0 ? [] : linesOf(batch, keyColumns))
    for (const [at, end] of times.get(keyAt(batch, keyColumns, rows[0] as number)) ?? [])
      for (const row of rows) {
        if (end > from && (batch.times === undefined || timeAt(batch.times, row) - labelShift < end)) continue;
        const own = batch.columns[at]?.present;
        const present = presence.get(at) ?? Uint8Array.from(own ?? new Uint8Array(presenceBytes(batch.rows)).fill(255));
        presence.set(at, present);
        clearBit(present, row);
      }
  const columns = batch.columns.map((column, at) => ({ ...column, present: presence.get(at) ?? column.present }));
  return { ...batch, columns };
}

/** Replaces the values of the windows that begin at or after the last reading with null. */
export function withoutSilence(result: RowsResult, ends: MeterEnds | undefined): RowsResult {
  const { rows } = result;
  if (ends?.columns !== rows.columns.length) return result;
  const source = rows.batches[Symbol.asyncIterator]();
  // A generator would not pass on its end to a query that was never read.
  const iterator: AsyncIterator<ColumnBatch> = {
    next: async () => {
      const step = await source.next();
      return step.done === true ? step : { value: withoutSilentCells(step.value, ends) };
    },
    return: async () => (await source.return?.()) ?? { done: true, value: undefined },
  };
  const batches: ResultSet["batches"] = { [Symbol.asyncIterator]: () => iterator };
  return { ...result, rows: { ...rows, batches } };
}
