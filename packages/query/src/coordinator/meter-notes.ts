/* The notes about the readings that `consumption` has ignored or suspects, and those that `increase` has taken for resets. */

import { type Call, callsIn, expressionsOf, type SelectStatement, seriesIn } from "@ringtide/sql";
import { type Finding, MAX_FINDINGS } from "../findings.ts";
import { DEFECTS } from "../operators/meters/rules.ts";
import { type FindingSummary, suggest } from "./hint-probes.ts";

export function noteOnDefects({ select, findings, example, place }: FindingSummary): string {
  const counts = DEFECTS.map(() => 0);
  for (const { values } of findings) (counts[values[0] as number] as number) += values[1] as number;
  const total = counts.reduce((sum, count) => sum + count);
  const readings = `${findings.length === MAX_FINDINGS ? "at least " : ""}${total} ${total === 1 ? "reading" : "readings"}`;
  const kinds = DEFECTS.flatMap((name, at) => (counts[at] === 0 ? [] : `${name}: ${counts[at]}`)).join(", ");
  return `consumption ignored ${readings} (${kinds}), such as ${place}. To list them, ${listingOf(select, example)}`;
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

export function warningOnSteps({ count, example, place }: FindingSummary): string {
  const [before, after] = example.values.map(shownReading);
  return `warning: consumption may be too high: ${place} goes from ${before} to ${after}, far more than the steps around it (${count} in total). Check these readings, and set 'maxRate' to the meter's highest real rate`;
}

/** The digits that a FLOAT gains as a double are noise. */
function shownReading(value: number): number {
  return Number.isInteger(value) ? value : Number(value.toPrecision(Math.fround(value) === value ? 8 : 12));
}

export function hintOnResets({ run, select, count, example, place }: FindingSummary): string {
  const calls = expressionsOf(select).flatMap(callsIn);
  const edits = calls.flatMap(({ function: name, place: own }) =>
    name === "increase" && own !== undefined ? { place: { ...own, length: name.length }, text: "consumption" } : [],
  );
  // `consumption` needs windows of time, and has no counterpart of `rate`.
  const isReplaceable = select.groupByRows === undefined && calls.every((call) => call.function !== "rate");
  const text = isReplaceable ? suggest(run, select, edits)?.text : undefined;
  const [before, after] = example.values.map(shownReading);
  const advice = text === undefined ? `use consumption(${example.measurement})` : `write: ${text}`;
  return `hint: ${place} goes from ${before} to ${after}, which looks like a wrong reading or a replaced meter (${count} in total), but increase and rate count every decrease as a reset. For a meter, ${advice}`;
}
