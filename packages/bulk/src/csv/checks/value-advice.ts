import { counted } from "@ringtide/common";
import { quoted } from "@ringtide/program";
import type { PlannedColumn } from "../columns/planned-columns.ts";
import type { ColumnUse } from "../ingest/targets.ts";
import { shown } from "../options.ts";
import { ambiguous } from "../parsing/text-file.ts";
import { type Plan, REDO } from "../plan.ts";
import { mixedSourcesIn } from "./duplicate-advice.ts";

/* What an import says about the values of a file: before the first write if it has to stop, else at the end. */

const MAX_NAMED = 5;

function listOf(items: readonly string[]): string {
  const more = items.length - MAX_NAMED;
  return `${items.slice(0, MAX_NAMED).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** False for the columns that no type of a series can make doubtful. */
export function mayBeInDoubt({ type, values }: PlannedColumn, { isExported }: Plan): boolean {
  // An export has NaN where NaN is stored.
  return type === undefined && values.doubt !== undefined && !(isExported && values.doubt.kind === "notFinite");
}

/** Throws CSV_AMBIGUOUS when a series of measurements would become TEXT, or get values that spoil its aggregates. */
export function checkValues(plan: Plan, uses: readonly ColumnUse[]): void {
  const doubtful = uses.filter(({ column, type, isInferred }) => {
    if (!mayBeInDoubt(column, plan)) return false;
    // A series of numbers rejects the rows with words, but it would take NaN.
    return column.values.doubt?.kind === "notFinite" ? type === "DOUBLE" || type === "FLOAT" : isInferred;
  });
  const columns = [...new Set(doubtful.map(({ column }) => column))];
  const first = columns.find(({ values }) => values.doubt?.words.length === 0) ?? columns[0];
  const doubt = first?.values.doubt;
  if (first === undefined || doubt === undefined) return;
  const typed = (type: string) => `--type ${quoted(`${first.name}=${type}`)}`;
  const where = `the column ${shown(first.name)} has numbers, but ${doubt.what}`;
  if (doubt.words.length === 0) {
    const numbers =
      doubt.kind === "forms" ? "correct the file" : `say ${typed("DOUBLE")}, which rejects the rows with texts`;
    throw ambiguous(
      plan.file.path,
      `${where}. To store all its values as texts, say ${typed("TEXT")}. For numbers, ${numbers}`,
    );
  }
  const words = [...new Set(columns.flatMap(({ values }) => values.doubt?.words ?? []))].slice(0, 20);
  const others = columns.length === 1 ? "" : ` (also in ${listOf(columns.slice(1).map(({ name }) => shown(name)))})`;
  const [effect, keep] =
    doubt.kind === "notFinite"
      ? ["which would spoil its sums and means", `To store it, say ${typed("DOUBLE")}`]
      : ["which would make its series TEXT", `To store texts, say ${typed("TEXT")}`];
  const nulls = words.map((word) => `--null ${quoted(word)}`).join(" ");
  throw ambiguous(plan.file.path, `${where}${others}, ${effect}. If that means no value, say ${nulls}. ${keep}`);
}

/** What was dropped, changed or guessed among the values. */
export function* valueNotices(plan: Plan, uses: readonly ColumnUse[]): Generator<string> {
  const isText = ({ type }: ColumnUse) => type === "TEXT" || type === "STRING";
  const others = [...new Set(uses.filter((use) => !isText(use)).map(({ column }) => column))];
  const texts = uses.filter(({ column, isInferred }) => isInferred && column.values.whyText !== undefined);
  for (const { name, values } of texts.slice(0, MAX_NAMED).map(({ column }) => column))
    yield `${name} becomes TEXT, because ${values.whyText}. For numbers, delete the series and import again with --type ${quoted(`${name}=DOUBLE`)}`;
  if (texts.length > MAX_NAMED) yield `${texts.length - MAX_NAMED} more columns with some numbers become TEXT`;
  const units = others.filter(({ unit }) => unit !== undefined).map(({ name, unit }) => `${name} (${unit})`);
  if (units.length > 0) yield `numbers are stored without the unit that follows them: ${listOf(units)}`;
  const missing = Map.groupBy(
    others.flatMap(({ values }) => [...(values.missing ?? [])]),
    ([word]) => word,
  );
  const sum = (counts: readonly (readonly [unknown, number])[]) => counts.reduce((all, [, count]) => all + count, 0);
  const dropped = Array.from(missing, ([word, counts]) => `${shown(word)} in ${counted(sum(counts), "field")}`);
  if (dropped.length > 0) yield `read as no value: ${listOf(dropped)}`;
  if (plan.isExported) return;
  const found = others.flatMap(({ name, values }) =>
    values.sentinels.map(([value, count]) => ({ name, value, count })),
  );
  for (const [value, places] of [...Map.groupBy(found, (one) => one.value)].slice(0, MAX_NAMED)) {
    // Elsewhere, a number such as 99 may be a real value.
    const flags = value < -99 && places.length > 1 ? [String(value)] : places.map(({ name }) => `${name}=${value}`);
    const fields = counted(sum(places.map(({ count }) => [value, count])), "field");
    yield `${value} is stored as a number in ${fields} of ${listOf(places.map(({ name }) => name))}, far from the other values. If it means no value, ${REDO} ${flags
      .slice(0, 20)
      .map((flag) => `--null ${quoted(flag)}`)
      .join(" ")}`;
  }
  const flag = mixedSourcesIn(plan);
  if (flag !== undefined)
    yield `all rows are stored in the same series. If they are of several sources, ${REDO} ${flag}`;
}
