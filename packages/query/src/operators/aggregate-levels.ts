import { RingtideError, splitPath } from "@ringtide/common";
import { type NameStyle, nameOf } from "../expressions/name.ts";
import type { AggregateLevelsStep, AggregateStep, RowColumn, Rows } from "../model.ts";
import { sourceOfColumn } from "../series.ts";
import { levelKey, seriesKey } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { collectedColumns, inputOf } from "./collected-columns.ts";
import { projected } from "./columns.ts";
import { foldAggregates, type NamedItems, nameAtLevel } from "./level.ts";
import { windowsOfRows } from "./windows-of-rows.ts";

export function isByLevel(step: AggregateStep): step is AggregateLevelsStep {
  return "levels" in step;
}

/** Aggregates computed columns by level. */
export function aggregateLevels(rows: Rows, step: AggregateLevelsStep, run: AskedRun): Rows {
  const { items, windows, levels, descending } = step;
  const ofAll = items.find(({ name }) => name === "count_time");
  if (ofAll !== undefined)
    throw new RingtideError("UNSUPPORTED", `${ofAll.called} counts the rows of all series together, not by level`);
  const { answers } = run.source;
  const found = run.source.tagKeys === undefined ? [] : run.found.flat();
  const tagged = new Map(found.map((series) => [series.path, series]));
  const taggedOf = ({ operands }: RowColumn) => tagged.get(operands?.[0]?.key ?? "");
  const read = rows.columns.map((column) => {
    const series = taggedOf(column);
    return { ...column, key: series === undefined ? nameOfColumn(column, step, answers) : seriesKey(series, levels) };
  });
  const isRepeated = repeatsIn([...rows.columns, ...collectedColumns(items, rows.columns)]);
  const inputs = [...read, ...collectedColumns(items, read)].map((column, at): RowColumn => {
    const { key, type, item } = column;
    const patterns = isRepeated[at] === true ? [] : [item];
    return { ...column, series: { path: key, device: "", measurement: key, type, patterns } };
  });
  const functions = items.map((one, item) => ({ name: one.name, pattern: inputOf(one, item), item }));
  const gathered = windowsOfRows(
    { ...rows, columns: inputs },
    { kind: "windows", items: functions, windows, levels, descending },
    run,
    ({ path }) => path,
  );
  const named = {
    answers,
    items: items.map(({ name: aggregate, inputs: [input = 0] }) => {
      const expression = step.computed[input];
      return { aggregate, text: expression?.kind === "series" ? expression.path.text : "" };
    }),
  };
  const together = gathered.columns.map((column) => ({ ...column, key: nameAtLevel(named, column.item, column.key) }));
  const { columns, batches } = foldAggregates(
    { ...gathered, columns: together },
    items.map(({ name }) => name),
    answers,
  );
  const seriesOf = new Map(inputs.map((column) => [column.key, taggedOf(column)]));
  const sources = sourcesByLevel(inputs, step, named);
  const withName = (column: RowColumn): RowColumn => {
    const called = items[column.item]?.called;
    const series = seriesOf.get(column.key);
    const source = sources.get(`${column.item} ${column.key}`) ?? column.key;
    if (series?.tags === undefined) return { ...column, source, name: `${called}(${column.key})` };
    // GROUP BY TAGS names a column by its measurement, and takes the tag values from one of its series.
    return { ...column, series, name: `${called}(${column.key.slice(series.tags.length + 1)})` };
  };
  return {
    ...rows,
    columns: columns.map(withName),
    batches: projected(batches, [...columns.keys()], windows !== undefined),
  };
}

/** Maps the item and key of each aggregate to the level name of its first series. */
function sourcesByLevel(
  inputs: readonly RowColumn[],
  { items, levels }: AggregateLevelsStep,
  named: NamedItems,
): ReadonlyMap<string, string> {
  const ofItems = Map.groupBy(inputs, ({ item }) => item);
  const sources = new Map<string, string>();
  for (const [item, aggregate] of items.entries())
    for (const input of ofItems.get(inputOf(aggregate, item)) ?? []) {
      const key = `${item} ${nameAtLevel(named, item, input.key)}`;
      const path = sources.has(key) ? undefined : sourceOfColumn(input);
      if (path !== undefined) sources.set(key, nameAtLevel(named, item, levelOfPath(path, levels)));
    }
  return sources;
}

function levelOfPath(path: string, levels: readonly number[]): string {
  const nodes = splitPath(path);
  const measurement = nodes.pop() ?? "";
  return levelKey(nodes.join("."), measurement, levels);
}

/** Marks the columns that repeat an earlier one of their item, because several paths of FROM match their series. */
function repeatsIn(columns: readonly RowColumn[]): readonly boolean[] {
  const seen = new Set<string>();
  return columns.map(({ item, key }) => seen.size === seen.add(`${item} ${key}`).size);
}

/** Returns the name of a computed column, with its series replaced by their level names. */
function nameOfColumn(
  { item, key, operands }: RowColumn,
  { levels, computed }: AggregateLevelsStep,
  style: NameStyle,
): string {
  const expression = computed[item];
  if (expression === undefined || operands === undefined) return key;
  const names = operands.map((operand) => levelOfPath(operand.key, levels));
  return nameOf(expression, names, style);
}
