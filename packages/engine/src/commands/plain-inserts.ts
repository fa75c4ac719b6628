import { assert, hasCode } from "@ringtide/common";
import {
  batchOfRow,
  type EncoderVersion,
  encodeBlock,
  MAX_TIME,
  MIN_TIME,
  type PlainRow,
  plainRow,
  type SeriesType,
  seriesTypeOf,
  typedAs,
} from "@ringtide/tsfile";
import type { ApplyOutcome, DeviceBlock, LooseValue, NumberRules, OwnSchema, PlainInsert, WrittenRow } from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import { castLoose, fitExactly, fitLoose } from "./values.ts";

/*
 * Plain rows are only for series that exist and have the same types. An insert with any other row is declined: nothing
 * of it is written or remembered, and its sender repeats it as another command. So the rules for new series and for
 * values that do not fit stand in one place.
 */

/** True when all series of the row exist, and have its types. */
export function hasSeriesOf({ rowTargets }: OwnSchema, { device, layout }: PlainRow): boolean {
  return rowTargets.find(device, layout) !== undefined;
}

/** Applies each insert by itself. A repeat counts as taken if its first attempt was. */
export function insertPlain(state: ReplicaState, index: number, inserts: readonly PlainInsert[]): ApplyOutcome {
  const { schema, requests, memtable } = state;
  const declined: number[] = [];
  let affected = 0;
  const add = (rows: readonly PlainRow[]): ApplyOutcome => {
    for (const { device: path, time, layout, values } of rows) {
      const target = schema.rowTargets.find(path, layout);
      assert(target !== undefined, "the series of a plain row were found before");
      memtable.addRow(target.device, index, { time, series: target.series, values });
    }
    affected += rows.length;
    return { ok: true, affected: rows.length };
  };
  for (const [i, { request, rows }] of inserts.entries()) {
    const isTaken = rows.every((row) => hasSeriesOf(schema, row)) && requests.once(request, () => add(rows)).ok;
    if (!isTaken) declined.push(i);
  }
  return { ok: true, affected, declined };
}

/**
 * A row of a statement with the values that its series would store. Undefined when it has no time, or when a series is
 * missing or does not take its value. `schema` may be outdated, because the types are compared again in the log.
 */
export function asPlainRow(row: WrittenRow, schema: OwnSchema, numbers: NumberRules = "exact"): PlainRow | undefined {
  const { device, time, measurements, values } = row;
  if (time === undefined || !isInt64(time) || measurements.length !== values.length) return undefined;
  if (values.some((value) => value.kind === "integer" && !isInt64(value.value))) return undefined;
  const types: SeriesType[] = [];
  for (const measurement of measurements) {
    const series = schema.find(device, measurement);
    if (series === undefined) return undefined;
    types.push(seriesTypeOf(series));
  }
  try {
    const fit = numbers === "exact" ? fitExactly : fitLoose;
    const stored = types.map((type, i) => castLoose(fit(values[i] as LooseValue, type, device), type, device) ?? null);
    return plainRow({ device, measurements, types }, time, stored);
  } catch (error) {
    // The leader refuses the row, if its schema says the same.
    if (hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) return undefined;
    throw error;
  }
}

function isInt64(value: bigint): boolean {
  return value >= MIN_TIME && value <= MAX_TIME;
}

/** The same row as a block. */
export function blockOfRow(row: PlainRow, encoderVersion: EncoderVersion): DeviceBlock {
  const { device, layout } = row;
  const meanings = layout.types.map((type) => typedAs(type).meaning);
  return { device, measurements: layout.measurements, meanings, block: encodeBlock(batchOfRow(row), encoderVersion) };
}
