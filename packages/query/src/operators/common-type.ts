import { OTHER_TYPE_REASON, RingtideError } from "@ringtide/common";
import type { FunctionName } from "@ringtide/sql";
import { type Column, computeStatistics, DataType, largeIntegerOf, type SeriesType } from "@ringtide/tsfile";
import type { AnswerStyle } from "../api.ts";
import type { Findings } from "../findings.ts";

/** The kind of finding for a measurement whose large integers share a DOUBLE column. */
export const ROUNDED_INTEGERS = "roundedIntegers";

/** The kind of finding for large integers that were converted on the way to a result. It has no note. */
const CONVERTED_INTEGERS = "convertedIntegers";

/** Call it before values are converted for a shared column. Afterward, a rounded integer looks like a stored DOUBLE. */
export function recordLargeIntegers(
  values: Column,
  column: { readonly measurement: string; readonly type: SeriesType } | undefined,
  findings: Findings,
): void {
  if (values.type !== DataType.INT64 || column?.type !== DataType.DOUBLE) return;
  if (largeIntegerOf(computeStatistics(values, undefined)) !== undefined)
    findings.add({ kind: CONVERTED_INTEGERS, device: "", measurement: column.measurement, time: 0n, values: [] });
}

export function mayHaveLargeIntegers(measurement: string, findings: Findings): boolean {
  if (!findings.hasRoomFor(CONVERTED_INTEGERS)) return true;
  return findings.all.some((finding) => finding.kind === CONVERTED_INTEGERS && finding.measurement === measurement);
}

export function noteOnRounding(measurements: readonly string[]): string {
  return `rounded integers beyond ±2^53 in ${measurements.join(", ")}: ${OTHER_TYPE_REASON}`;
}

/** Reports that a shared column rounds integers of a measurement, with a note or an error. */
export function reportRounding(measurement: string, { mixedNumbers }: AnswerStyle, findings: Findings): void {
  // TYPE_MISMATCH would make the query run again without some series.
  if (mixedNumbers === "exact")
    throw new RingtideError("VALUE_OUT_OF_RANGE", `the result would have ${noteOnRounding([measurement])}`);
  if (mixedNumbers === "noted") findings.add({ kind: ROUNDED_INTEGERS, device: "", measurement, time: 0n, values: [] });
}

/** True for the aggregates that use only the timestamps of points, and can therefore combine series of any types. */
export function ignoresValues(name: FunctionName | undefined): boolean {
  return name === "count" || name === "min_time" || name === "max_time";
}
