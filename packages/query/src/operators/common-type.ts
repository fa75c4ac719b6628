import { listed, RingtideError } from "@ringtide/common";
import type { FunctionName } from "@ringtide/sql";
import {
  type Column,
  commonType,
  computeStatistics,
  DataType,
  exactValue,
  isPresent,
  largeIntegerOf,
  mayBeRounded,
  type SeriesType,
  typeName,
} from "@ringtide/tsfile";
import type { Findings } from "../findings.ts";
import type { Source } from "../model.ts";
import type { Note } from "../note.ts";

export const OTHER_TYPE_REASON = "other devices have this measurement with another type. Query them separately";

/** The kind of finding for a column whose rounded integers change the result. */
const ROUNDED_INTEGERS = "roundedIntegers";

/** The kind of finding for an integer that was rounded on the way to a result. Its `time` is that integer. */
const CONVERTED_INTEGERS = "convertedIntegers";

const MAX_LISTED = 10;
/** The tag values before the measurement in a `seriesKey`. */
const TAG_VALUES = /^\[.*\]\./s;

export interface RoundingContext {
  readonly source: Pick<Source, "rules">;
  readonly findings: Findings;
}

type SharedColumn = { readonly type: SeriesType } & ({ readonly key: string } | { readonly measurement: string });

/** Returns the type of the column `name`, which combines series. With `mustBeEqual`, numbers have no common type. */
export function combinedType(name: string, known: SeriesType, other: SeriesType, mustBeEqual = false): SeriesType {
  const type = mustBeEqual && known !== other ? undefined : commonType(known, other);
  if (type !== undefined) return type;
  throw new RingtideError("SQL_SEMANTIC", `${name} would mix ${typeName(known)} and ${typeName(other)} series`);
}

/** Call it before values are converted for a shared column. Afterward, a rounded integer looks like a stored DOUBLE. */
export function recordLargeIntegers(values: Column, column: SharedColumn | undefined, findings: Findings): void {
  if (values.type !== DataType.INT64 || column?.type !== DataType.DOUBLE) return;
  if (largeIntegerOf(computeStatistics(values, undefined)) === undefined) return;
  const measurement = "key" in column ? column.key.replace(TAG_VALUES, "") : column.measurement;
  let previous: bigint | undefined;
  for (let row = 0; row < values.values.length && findings.hasRoomFor(CONVERTED_INTEGERS); row++) {
    const integer = values.values[row] as bigint;
    if (integer === previous || !isPresent(values, row)) continue;
    previous = integer;
    if (exactValue(integer, DataType.DOUBLE) === undefined)
      findings.add({ kind: CONVERTED_INTEGERS, device: "", measurement, time: integer, values: [] });
  }
}

export function hasRounded(findings: Findings): boolean {
  return findings.has(CONVERTED_INTEGERS);
}

/** Reports the first rounded integer of a column that `matters`, with a note or an error. */
export function checkRounding(
  column: Column,
  run: RoundingContext,
  matters: (value: number, row: number) => boolean = () => true,
): void {
  const { findings } = run;
  if (column.type !== DataType.DOUBLE || !hasRounded(findings) || !column.values.some(mayBeRounded)) return;
  const converted = findings.all.filter(({ kind }) => kind === CONVERTED_INTEGERS);
  const byMagnitude = Map.groupBy(converted, ({ time }) => Math.abs(Number(time)));
  // If the findings are incomplete, any large value may be a rounded integer.
  const unlisted = findings.hasRoomFor(CONVERTED_INTEGERS) ? undefined : converted;
  for (let row = 0; row < column.values.length; row++) {
    const value = column.values[row] as number;
    if (!mayBeRounded(value) || !isPresent(column, row)) continue;
    const causes = byMagnitude.get(Math.abs(value)) ?? unlisted;
    if (causes === undefined || !matters(value, row)) continue;
    reportRounding([...new Set(causes.map(({ measurement }) => measurement))], run);
    return;
  }
}

/** Call it for the merged parts of an aggregate. The difference of two rounded integers no longer looks rounded. */
export function checkParts(aggregate: FunctionName, parts: readonly Column[], run: RoundingContext): void {
  if (aggregate === "spread") for (const part of parts) checkRounding(part, run);
}

function reportRounding(measurements: readonly string[], { source, findings }: RoundingContext): void {
  const { mixedNumbers } = source.rules;
  // TYPE_MISMATCH would make the query run again without some series.
  if (mixedNumbers === "exact")
    throw new RingtideError("VALUE_OUT_OF_RANGE", `the result would have ${noteOnRounding(measurements)}`);
  if (mixedNumbers !== "noted") return;
  for (const measurement of measurements)
    findings.add({ kind: ROUNDED_INTEGERS, device: "", measurement, time: 0n, values: [] });
}

function noteOnRounding(measurements: readonly string[]): string {
  return `rounded integers beyond ±2^53 in ${listed(measurements.toSorted(), MAX_LISTED)}: ${OTHER_TYPE_REASON}`;
}

/** Returns one note if rounding has changed the rows so far. */
export function notesOnRounding(findings: Findings): readonly Note[] {
  if (!findings.has(ROUNDED_INTEGERS)) return [];
  const measurements = findings.all.flatMap(({ kind, measurement }) => (kind === ROUNDED_INTEGERS ? measurement : []));
  return [{ kind: "roundedIntegers", level: "note", text: noteOnRounding(measurements) }];
}

/** True for the aggregates that use only the timestamps of points, and can therefore combine series of any types. */
export function ignoresValues(name: FunctionName | undefined): boolean {
  return name === "count" || name === "min_time" || name === "max_time";
}
