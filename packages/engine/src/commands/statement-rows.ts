import { hasCode } from "@ringtide/common";
import {
  layoutOf,
  MAX_TIME,
  MIN_TIME,
  type RowBatch,
  RowBuilder,
  type RowLayout,
  type SeriesType,
  seriesTypeOf,
} from "@ringtide/tsfile";
import type { LooseValue, NumberRules, SchemaView, WrittenRow } from "../api.ts";
import { castLoose, fitExactly, fitLoose } from "./values.ts";

/** A larger batch could exceed the limits with which replicas read it. */
const MAX_VALUES = 2 ** 20;

type SchemaOf = (device: string) => Pick<SchemaView, "find"> | undefined;

/**
 * Converts the rows of a statement to the values that their series would store. Returns undefined if a row has no time
 * or no value, if a series is missing or rejects its value, or if there are too many. The schema may be stale, because the group compares the
 * types again.
 */
export function batchOfRows(
  rows: readonly WrittenRow[],
  schemaOf: SchemaOf,
  numbers: NumberRules = "exact",
): RowBatch | undefined {
  if (rows.reduce((count, { values }) => count + values.length, 0) > MAX_VALUES) return undefined;
  const builder = RowBuilder.shared();
  const fit = numbers === "exact" ? fitExactly : fitLoose;
  let layout: RowLayout | undefined;
  try {
    for (const [i, row] of rows.entries()) {
      const { device, time, measurements, values } = row;
      const before = rows[i - 1];
      if (device !== before?.device || measurements !== before.measurements) layout = layoutOfSeries(row, schemaOf);
      if (layout === undefined || time === undefined || !isInt64(time) || measurements.length !== values.length)
        return undefined;
      if (values.some((value) => value.kind === "integer" && !isInt64(value.value))) return undefined;
      const cast = layout.types.map((type, at) => castLoose(fit(values[at] as LooseValue, type, device), type, device));
      const stored = cast.filter((value) => value !== undefined);
      const isStored = (_: unknown, at: number) => cast[at] !== undefined;
      const own =
        stored.length === cast.length ? layout : layoutOf(measurements.filter(isStored), layout.types.filter(isStored));
      if (own === undefined || !builder.tryRow(device, own, time, stored)) return undefined;
    }
  } catch (error) {
    // The leader will reject the row if its schema agrees.
    if (hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) return undefined;
    throw error;
  }
  return rows.length === 0 ? undefined : builder.finish();
}

function layoutOfSeries({ device, measurements }: WrittenRow, schemaOf: SchemaOf): RowLayout | undefined {
  const schema = schemaOf(device);
  const types: SeriesType[] = [];
  for (const measurement of measurements) {
    const series = schema?.find(device, measurement);
    if (series === undefined) return undefined;
    types.push(seriesTypeOf(series));
  }
  return layoutOf(measurements, types);
}

function isInt64(value: bigint): boolean {
  return value >= MIN_TIME && value <= MAX_TIME;
}
