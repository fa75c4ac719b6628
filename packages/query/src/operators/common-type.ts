import { OTHER_TYPE_REASON, RingtideError } from "@ringtide/common";
import type { FunctionName } from "@ringtide/sql";
import type { AnswerStyle } from "../api.ts";
import type { Findings } from "../findings.ts";

/** The kind of finding for a measurement whose large integers share a DOUBLE column. */
export const ROUNDED_INTEGERS = "roundedIntegers";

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
