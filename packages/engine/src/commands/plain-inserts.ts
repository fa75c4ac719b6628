import { hasCode } from "@ringtide/common";
import { MAX_TIME, MIN_TIME, type PlainRow, plainRow, type SeriesType, seriesTypeOf } from "@ringtide/tsfile";
import type { ApplyOutcome, LooseValue, NumberRules, OwnSchema, PlainInsert, WrittenRow } from "../api.ts";
import type { RowIds } from "../memory/row-pages.ts";
import type { ReplicaState } from "../memory/state.ts";
import type { Device, Schema } from "../schema/schema.ts";
import { castLoose, fitExactly, fitLoose } from "./values.ts";

/*
 * Plain inserts carry unencoded single rows, and only for existing series of the same types. An insert with any other
 * row is declined: nothing is written or remembered, and the sender retries it as a regular insert. This keeps the
 * rules for new series and incompatible values in one place.
 */

/** True when all series of the row exist with matching types. */
export function hasSeriesOf({ rowTargets }: OwnSchema, { device, layout }: PlainRow): boolean {
  return rowTargets.find(device, layout) !== undefined;
}

/** The device and the series of each row. */
interface Targets {
  readonly devices: Device[];
  readonly ids: RowIds[];
}

/** Returns undefined unless all series exist with matching types. */
function targetsOf({ rowTargets }: Schema, rows: readonly PlainRow[]): Targets | undefined {
  const targets: Targets = { devices: [], ids: [] };
  for (const { device: path, layout } of rows) {
    const device = rowTargets.find(path, layout);
    if (device === undefined) return undefined;
    targets.devices.push(device);
    targets.ids.push(device.rowIds);
  }
  return targets;
}

/** Applies each insert independently. A duplicate counts as accepted if its first attempt was. */
export function insertPlain(state: ReplicaState, index: number, inserts: readonly PlainInsert[]): ApplyOutcome {
  const { schema, requests, memtable } = state;
  const declined: number[] = [];
  let affected = 0;
  for (const [i, { request, rows }] of inserts.entries()) {
    const targets = targetsOf(schema, rows);
    const add = ({ devices, ids }: Targets): ApplyOutcome => {
      for (let at = 0; at < rows.length; at++)
        memtable.addPlainRow(devices[at] as Device, index, rows[at] as PlainRow, ids[at] as RowIds);
      affected += rows.length;
      return { ok: true, affected: rows.length };
    };
    const isTaken = targets !== undefined && requests.once(request, () => add(targets)).ok;
    if (!isTaken) declined.push(i);
  }
  return { ok: true, affected, declined };
}

/**
 * Converts a statement's row to the values that its series would store. Returns undefined if it has no time, or a
 * series is missing or rejects its value. `schema` may be stale, because `apply` compares the types again.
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
    // The leader will reject the row if its schema agrees.
    if (hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) return undefined;
    throw error;
  }
}

function isInt64(value: bigint): boolean {
  return value >= MIN_TIME && value <= MAX_TIME;
}
