/* The notes about the readings that `consumption` has ignored or suspects, and those that `increase` has taken for resets. */

import { nearestTtlFinder } from "@ringtide/common";
import { type Call, callsIn, expressionsOf, levelsOf, type SelectStatement, seriesIn } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import type { QueryRun } from "../coordinator/reply.ts";
import { type Finding, MAX_FINDINGS } from "../findings.ts";
import { hintNote, type Note, plainNote, warningNote } from "../note.ts";
import { DEFECTS } from "../operators/meters/defects.ts";
import { timeRangeOf } from "../plan/range.ts";
import { type FindingSummary, suggest } from "./hint-probes.ts";

export function noteOnDefects({ select, findings, example, place }: FindingSummary): Note {
  const counts = DEFECTS.map(() => 0);
  for (const { values } of findings) (counts[values[0] as number] as number) += values[1] as number;
  const total = counts.reduce((sum, count) => sum + count);
  const readings = `${findings.length === MAX_FINDINGS ? "at least " : ""}${total} ${total === 1 ? "reading" : "readings"}`;
  const kinds = DEFECTS.flatMap((name, at) => (counts[at] === 0 ? [] : `${name}: ${counts[at]}`)).join(", ");
  return plainNote(
    `consumption ignored ${readings} (${kinds}), such as ${place}. To list them, ${listingOf(select, example)}`,
  );
}

function listingOf(select: SelectStatement, example: Finding): string {
  const { device, measurement: name } = example;
  const calls = expressionsOf(select)
    .flatMap(callsIn)
    .filter((one) => one.function === "consumption");
  const callOn = (text: string): Call | undefined => calls.find((one) => seriesIn(one)[0]?.text === text);
  const ofReference = callOn(`${device}.${name}`);
  const call = ofReference ?? callOn(name) ?? calls[0];
  if (call === undefined && select.subquery !== undefined) return listingOf(select.subquery.select, example);
  const defect = `meter_defect(${[name, ...(call?.shownParameters ?? [])].join(", ")})`;
  const [input] = call?.inputs ?? [];
  const isMeasurement = input?.kind === "series" && [name, "*"].includes(input.path.text);
  if (select.subquery !== undefined || (!isMeasurement && ofReference === undefined)) return `select ${defect}`;
  const from = ofReference === undefined ? select.from.map(({ text }) => text).join(", ") : device;
  return `write: SELECT ${name}, ${defect} FROM ${from} WHERE ${defect} IS NOT NULL ALIGN BY DEVICE`;
}

/**
 * Returns those of the meters' oldest readings that may follow expired ones. Expired points may be deleted already, so
 * a new meter looks the same. A statement without a lower bound asks only for the readings that exist.
 */
export function readingsAfterExpiry(
  { cluster, options: { now } }: QueryRun,
  select: SelectStatement,
  oldest: readonly Finding[],
): readonly Finding[] {
  const hasStart = ({ where, groupBy }: SelectStatement): boolean =>
    groupBy !== undefined || timeRangeOf(where, now).from > MIN_TIME;
  if (oldest.length === 0 || !levelsOf(select).some(hasStart)) return [];
  const expired = cluster.expired?.(oldest.map(({ device }) => device)) ?? [];
  const floorOf = nearestTtlFinder(expired.map(({ path, from }) => [path, from]));
  return oldest.filter(({ device }) => (floorOf(device) ?? MIN_TIME) > MIN_TIME);
}

export function noteOnOldestReadings({ count, place }: FindingSummary): Note {
  const text = `consumption is missing before a meter's oldest reading, such as ${place} (${count} in total). Unless the meter is new, its earlier readings have expired: make the TTL longer than the time range plus the longest silence`;
  return { kind: "missingConsumption", level: "note", text };
}

export function warningOnSteps({ run, count, example, place }: FindingSummary): Note {
  const [before = 0, after = 0] = example.values;
  if (after < before)
    return warningNote(
      `consumption may be wrong: ${place} ${shownStep(run, example) ?? "decreases"}, which counts as the correction of an earlier error (${count} in total). If the meter was replaced, set 'maxRate' to its highest real rate`,
    );
  return warningNote(
    `consumption may be too high: ${place} ${shownStep(run, example) ?? "rises"}, far more than the steps around it (${count} in total). Check these readings, and set 'maxRate' to the meter's highest real rate`,
  );
}

/** Returns undefined unless the caller has typed the statement: SHOW gives a run's notes to users who may not read its series. */
function shownStep({ options }: QueryRun, { values }: Finding): string | undefined {
  const [before, after] = values.map(shownReading);
  return options.sql === undefined ? undefined : `goes from ${before} to ${after}`;
}

/** The digits that a FLOAT gains as a double are noise. */
function shownReading(value: number): number {
  return Number.isInteger(value) ? value : Number(value.toPrecision(Math.fround(value) === value ? 8 : 12));
}

export function hintOnResets({ run, select, count, example, place }: FindingSummary): Note {
  const calls = expressionsOf(select).flatMap(callsIn);
  const edits = calls.flatMap(({ function: name, place: own }) =>
    name === "increase" && own !== undefined ? { place: { ...own, length: name.length }, text: "consumption" } : [],
  );
  // `consumption` needs windows of time, and has no counterpart of `rate`.
  const isReplaceable = select.groupByRows === undefined && calls.every((call) => call.function !== "rate");
  const text = isReplaceable ? suggest(run, select, edits)?.text : undefined;
  const advice = text === undefined ? `use consumption(${example.measurement})` : `write: ${text}`;
  return hintNote(
    `${place} ${shownStep(run, example) ?? "decreases"}, which looks like a wrong reading or a replaced meter (${count} in total), but increase and rate count every decrease as a reset. For a meter, ${advice}`,
  );
}
