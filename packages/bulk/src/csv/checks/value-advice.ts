import { counted, listed } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { marksOf, type PlannedColumn } from "../columns/planned-columns.ts";
import type { ColumnUse } from "../ingest/targets.ts";
import { shown } from "../options.ts";
import { ambiguous } from "../parsing/text-file.ts";
import { type Plan, REDO } from "../plan.ts";
import { mixedSourcesIn } from "./duplicate-advice.ts";

/* Checks a file's values: errors stop the import before the first write, and notices follow at the end. */

const MAX_NAMED = 5;

/** Whether a column may be ambiguous, depending on the type of its series. */
export function mayBeInDoubt({ type, values }: PlannedColumn): boolean {
  return type === undefined && values.doubt !== undefined && values.doubt.kind !== "notFinite";
}

/** Throws CSV_AMBIGUOUS if a numeric column would become TEXT. An existing numeric series rejects the rows with words. */
export function checkValues(plan: Plan, uses: readonly ColumnUse[]): void {
  const doubtful = uses.filter(({ column, isInferred }) => isInferred && mayBeInDoubt(column));
  const columns = [...new Set(doubtful.map(({ column }) => column))];
  const first = columns.find(({ values }) => values.doubt?.words.length === 0) ?? columns[0];
  const doubt = first?.values.doubt;
  if (first === undefined || doubt === undefined) return;
  const typed = (type: string) => `--type ${shellQuoted(`${first.name}=${type}`)}`;
  const where = `column ${shown(first.name)} has numbers, but ${doubt.what}`;
  if (doubt.words.length === 0) {
    const numbers =
      doubt.kind === "forms" ? "correct the file" : `pass ${typed("DOUBLE")}, which rejects the rows with text`;
    throw ambiguous(
      plan.file.path,
      `${where}. To store all its values as text, pass ${typed("TEXT")}. To store numbers, ${numbers}`,
    );
  }
  const words = [...new Set(columns.flatMap(({ values }) => values.doubt?.words ?? []))].slice(0, 20);
  const others =
    columns.length === 1
      ? ""
      : ` (also in ${listed(
          columns.slice(1).map(({ name }) => shown(name)),
          MAX_NAMED,
        )})`;
  const nulls = nullFlags(words);
  throw ambiguous(
    plan.file.path,
    `${where}${others}, which would make its series TEXT. If that means null, pass ${nulls}. To store text, pass ${typed("TEXT")}`,
  );
}

function nullFlags(words: readonly string[]): string {
  return words.map((word) => `--null ${shellQuoted(word)}`).join(" ");
}

function isText({ type }: ColumnUse): boolean {
  return type === "TEXT" || type === "STRING";
}

/** Marks such as `-` are null only in a file that creates their series, so both outcomes name the flag. */
export function* markNotices(
  nullMarks: readonly string[],
  failed: readonly PlannedColumn[],
  uses: readonly ColumnUse[],
): Generator<string> {
  const names = failed.map(({ name }) => name);
  if (names.length > 0)
    yield `no series is created for ${listed(names, MAX_NAMED)}, which ${names.length === 1 ? "has" : "have"} only failed calculations`;
  const rejected = [...new Set(uses.flatMap((use) => (isText(use) ? [] : marksOf(use.column))))].slice(0, 20);
  if (nullMarks.length > 0)
    yield `once the series exist, import-csv rejects rows with such marks: later imports need ${nullFlags(nullMarks.slice(0, 20))}`;
  else if (rejected.length > 0)
    yield `rows with ${listed(rejected.map(shown), MAX_NAMED)} are rejected, because their series exist and have a type. If that means null, pass ${nullFlags(rejected)}`;
}

/** Reports which values were dropped, changed or guessed. */
export function* valueNotices(plan: Plan, uses: readonly ColumnUse[]): Generator<string> {
  const others = [...new Set(uses.filter((use) => !isText(use)).map(({ column }) => column))];
  const texts = uses.filter(({ column, isInferred }) => isInferred && column.values.whyText !== undefined);
  for (const { name, values } of texts.slice(0, MAX_NAMED).map(({ column }) => column))
    yield `${name} becomes TEXT, because ${values.whyText}. To store numbers, delete the series and import again with --type ${shellQuoted(`${name}=DOUBLE`)}`;
  if (texts.length > MAX_NAMED) yield `${texts.length - MAX_NAMED} more columns with some numbers become TEXT`;
  const units = others.filter(({ unit }) => unit !== undefined).map(({ name, unit }) => `${name} (${unit})`);
  if (units.length > 0)
    yield `numbers are stored without their unit, which becomes the attribute unit: ${listed(units, MAX_NAMED)}`;
  const missing = Map.groupBy(
    others.flatMap(({ values }) => [...(values.missing ?? [])]),
    ([word]) => word,
  );
  const sum = (counts: readonly (readonly [unknown, number])[]) => counts.reduce((all, [, count]) => all + count, 0);
  const dropped = Array.from(missing, ([word, counts]) => `${shown(word)} in ${counted(sum(counts), "field")}`);
  if (dropped.length > 0) yield `read as null: ${listed(dropped, MAX_NAMED)}`;
  if (plan.isExported) return;
  yield* notFiniteNotices(uses);
  const found = others.flatMap(({ name, values }) =>
    values.sentinels.map(([value, count]) => ({ name, value, count })),
  );
  for (const [value, places] of [...Map.groupBy(found, (one) => one.value)].slice(0, MAX_NAMED)) {
    // In other columns, a number such as 99 may be a real value.
    const flags = value < -99 && places.length > 1 ? [String(value)] : places.map(({ name }) => `${name}=${value}`);
    const fields = counted(sum(places.map(({ count }) => [value, count])), "field");
    yield `${value} is stored as a number in ${fields} of ${listed(
      places.map(({ name }) => name),
      MAX_NAMED,
    )}, far from the other values. If it means null, ${REDO} ${flags
      .slice(0, 20)
      .map((flag) => `--null ${shellQuoted(flag)}`)
      .join(" ")}`;
  }
  const flag = mixedSourcesIn(plan);
  if (flag !== undefined)
    yield `all rows are stored in the same series. If they come from several sources, ${REDO} ${flag}`;
}

function* notFiniteNotices(uses: readonly ColumnUse[]): Generator<string> {
  const floats = new Set(uses.filter(({ type }) => type === "DOUBLE" || type === "FLOAT").map(({ column }) => column));
  const columns = [...floats].filter(({ type, values }) => type === undefined && values.doubt?.kind === "notFinite");
  if (columns.length === 0) return;
  const words = [...new Set(columns.flatMap(({ values }) => values.doubt?.words ?? []))].slice(0, 20);
  const names = columns.map(({ name }) => name);
  const nulls = nullFlags(words);
  yield `${words.join(", ")} is stored as a number in ${listed(names, MAX_NAMED)}, and distorts sums and averages. If it means null, ${REDO} ${nulls}`;
}
