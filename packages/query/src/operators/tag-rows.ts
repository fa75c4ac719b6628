import { type ColumnBatch, columnAt, columnFromValues, DataType, takeRows, valueAs, valueAt } from "@ringtide/tsfile";
import type { DialectRules, TagValues } from "../api.ts";
import { textColumn } from "../columns.ts";
import { nameOfItem } from "../expressions/name.ts";
import { type PlannedItem, type RowColumn, type Rows, type TagsStep, WHOLE } from "../model.ts";
import { comparePaths } from "../series.ts";
import { seriesKey } from "./aggregate-columns.ts";
import { checkAlias } from "./columns.ts";
import { combinedType, recordLargeIntegers } from "./common-type.ts";
import type { StepContext } from "./context.ts";
import { rowsPerBatch } from "./merge.ts";

/** A group of series with the same tag values. */
interface TagGroup {
  readonly values: TagValues;
  /** The input column for each result column, or undefined if the group has no such series. */
  readonly places: (number | undefined)[];
}

/** The result columns: one for each key, then one for each item and measurement. */
export class TagColumns {
  readonly aggregates: RowColumn[] = [];
  readonly #step: TagsStep;
  readonly #positions = new Map<string, number>();

  constructor(step: TagsStep) {
    this.#step = step;
  }

  /** Takes a column whose key is its measurement, and returns its position in `aggregates`. */
  add(column: RowColumn): number {
    const id = `${column.item} ${column.key}`;
    const at = this.#positions.get(id) ?? this.aggregates.length;
    const known = this.aggregates[at] ?? { ...column, name: this.#step.aliases[column.item] ?? column.name };
    const type = combinedType(column.name, known.type, column.type);
    this.#positions.set(id, at);
    const hasFloats = [known, column].some((one) => one.type === DataType.FLOAT || one.hasFloats === true);
    this.aggregates[at] = { ...known, type, hasFloats: hasFloats && type === DataType.DOUBLE };
    return at;
  }

  finish(): RowColumn[] {
    const { keys, aliases } = this.#step;
    for (const [item, alias] of aliases.entries())
      checkAlias(alias, this.aggregates.filter((column) => column.item === item).length);
    const ofKeys = keys.map((key) => ({ name: key, key, type: DataType.TEXT, aggregate: undefined, item: WHOLE }));
    return [...ofKeys, ...this.aggregates];
  }
}

/**
 * Implements GROUP BY TAGS. The input has a column per aggregate, measurement and tag group. Each input row becomes one
 * row per tag group, with the tag values in the first columns.
 */
export async function rowsOfTags(rows: Rows, step: TagsStep, run: StepContext): Promise<Rows> {
  const { source, found, pacer } = run;
  const seriesOf = new Map(found.flat().map((series) => [seriesKey(series, source.levels), series]));
  const columns = new TagColumns(step);
  const groups = new Map<string, TagGroup>();
  for (const [place, read] of rows.columns.entries()) {
    if (pacer.isDue) await pacer.pace();
    // An aggregate that the coordinator computed from rows already has its name.
    const computedFrom = read.operands?.[0]?.series;
    const { measurement = "", tags = "[]" } = computedFrom ?? seriesOf.get(read.key) ?? {};
    const name =
      computedFrom === undefined
        ? nameOfItem(source.items[read.item] as PlannedItem, measurement, source.rules)
        : read.name;
    const group = groups.get(tags) ?? { values: JSON.parse(tags) as TagValues, places: [] };
    group.places[columns.add({ ...read, name, key: measurement })] = place;
    groups.set(tags, group);
  }
  const shape = {
    keys: step.keys,
    groups: inTagOrder([...groups.values()], source.rules),
    results: columns.aggregates,
  };
  return { columns: columns.finish(), batches: pivoted(rows.batches, shape, run) };
}

export function inTagOrder<Group extends Pick<TagGroup, "values">>(
  groups: readonly Group[],
  { tagOrder }: DialectRules,
): readonly Group[] {
  const sorted = groups.toSorted((a, b) => compareValues(a.values, b.values));
  return tagOrder?.(sorted) ?? sorted;
}

/** Series without the tag sort last. */
function compareValues(a: TagValues, b: TagValues): number {
  const at = a.findIndex((value, key) => value !== b[key]);
  const [left = null, right = null] = [a[at], b[at]];
  return left === null || right === null ? Number(left === null) - Number(right === null) : comparePaths(left, right);
}

interface Shape {
  readonly keys: readonly string[];
  readonly groups: readonly TagGroup[];
  readonly results: readonly RowColumn[];
}

async function* pivoted(
  batches: AsyncIterable<ColumnBatch>,
  shape: Shape,
  { pacer, findings }: StepContext,
): AsyncGenerator<ColumnBatch> {
  const maxRows = rowsPerBatch(shape.keys.length + shape.results.length);
  for await (const batch of batches) {
    for (const { places } of shape.groups)
      for (const [at, place] of places.entries())
        if (place !== undefined) recordLargeIntegers(columnAt(batch, place), shape.results[at], findings);
    const all = batch.rows * shape.groups.length;
    for (let from = 0; from < all; from += maxRows) {
      if (pacer.isDue) await pacer.pace();
      yield partOf(batch, shape, from, Math.min(maxRows, all - from));
    }
  }
}

/** Builds `rows` of the batch's pivoted rows, starting at `from`. */
function partOf(batch: ColumnBatch, { keys, groups, results }: Shape, from: number, rows: number): ColumnBatch {
  const windows = Uint32Array.from({ length: rows }, (_, row) => Math.floor((from + row) / groups.length));
  const ofRows = Array.from(windows, (_, row) => groups[(from + row) % groups.length] as TagGroup);
  const tags = keys.map((_, key) => textColumn(ofRows.map(({ values }) => values[key] ?? undefined)));
  const aggregates = results.map(({ type }, at) => {
    const values = ofRows.map(({ places }, row) => {
      const place = places[at];
      const value = place === undefined ? null : valueAt(columnAt(batch, place), windows[row] as number);
      return value === null ? null : valueAs(value, type);
    });
    return columnFromValues(type, values);
  });
  const { times } = takeRows({ rows: batch.rows, times: batch.times, columns: [] }, windows);
  return { rows, times, columns: [...tags, ...aggregates] };
}
