/*
 * If a state is sent on change, together with other values, a condition on it keeps only the rows of its changes. An
 * aggregate of those rows looks plausible, so this hint cannot wait for a symptom in the result.
 */

import { callsIn, type Expression, type PathText, type SelectStatement, seriesIn } from "@ringtide/sql";
import { columnAt, isPresent, rowNumbers, type Value, valueAt } from "@ringtide/tsfile";
import { holdsValues } from "../bind/clauses.ts";
import { measurementsIn } from "../bind/names.ts";
import { isSingleName } from "../expressions/held.ts";
import { aggregatesOf, columnNamed } from "../plan/outer-query.ts";
import { type CheckedSelect, sampleOf, withLocf } from "./hint-probes.ts";

const EQUALITIES: readonly string[] = ["=", "!=", "in", "not in"];
/** A text with more values is a message or an identifier. */
const MAX_STATES = 16;
/** Fewer events may alternate by chance. */
const MIN_CHANGES = 6;

/** `filters` are the series of WHERE that do not hold, and `range` is the query's time range. */
export async function hintOnStateFilter(
  checked: CheckedSelect,
  filters: readonly PathText[],
  range: Expression,
): Promise<string | undefined> {
  const { select, probes } = checked;
  const state = filters.find((path) => isSingleName(path) && isComparedAsState(select, path));
  // With held values, the series of WHERE may hold without `locf`.
  if (state === undefined || holdsValues(select)) return undefined;
  const subject = aggregatesOf(select)
    .flatMap(measurementsIn)
    .find((path) => isSingleName(path) && path.text !== state.text);
  const device = subject && (await deviceSendingChanges(checked, state, range));
  if (subject === undefined || device === undefined) return undefined;
  const scope = { from: seriesIn(columnNamed(device)), alignByDevice: true };
  const sample = sampleOf(scope, [columnNamed(subject.text), columnNamed(state.text)], range);
  let [points, pointsWithState] = [0, 0];
  await probes.forEach(sample, (batch) => {
    const rows = rowNumbers(0, batch.rows).filter((row) => isPresent(columnAt(batch, 0), row));
    points += rows.length;
    pointsWithState += rows.filter((row) => isPresent(columnAt(batch, 1), row)).length;
  });
  if (2 * pointsWithState >= points) return undefined;
  const text = await probes.suggestValid(select, filters.filter((path) => path.text === state.text).map(withLocf));
  return `${device}.${state.text} appears to have points only when it changes, so WHERE skips most points of ${subject.text}. To test the latest value at each time, ${text === undefined ? "use locf in WHERE" : `write: ${text}`}`;
}

export function isComparedAsState({ where }: SelectStatement, { text }: PathText): boolean {
  return (where === undefined ? [] : callsIn(where)).some(
    ({ function: name, inputs }) =>
      EQUALITIES.includes(name) &&
      inputs.some((input) => input.kind === "series" && input.path.text === text) &&
      inputs.some((input) => input.kind === "constant" && ["text", "boolean"].includes(input.value.kind)),
  );
}

/** Returns the first device that has the series, unless it repeats a value, as a periodic sender or a flag does. */
async function deviceSendingChanges(
  { select, probes }: CheckedSelect,
  { text }: PathText,
  range: Expression,
): Promise<string | undefined> {
  const values: (Value | null | undefined)[] = [];
  let device: string | undefined;
  await probes.some(sampleOf({ ...select, alignByDevice: true }, [columnNamed(text)], range), (batch) => {
    device ??= batch.partitions[0];
    for (let row = 0; batch.partitions[0] === device && row < (batch.ends[0] as number); row++)
      values.push(valueAt(columnAt(batch, 0), row));
    return batch.partitions.at(-1) !== device;
  });
  const states = new Set(values).size;
  const hasOnlyChanges = values.length >= MIN_CHANGES && values.every((value, at) => value !== values[at - 1]);
  return hasOnlyChanges && states <= MAX_STATES ? device : undefined;
}
