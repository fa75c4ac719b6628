import { type BrokenRule, PathPattern, RingtideError } from "@ringtide/common";
import { type AggregateName, entryOf } from "@ringtide/sql";
import {
  areAllColumns,
  type ColumnBatch,
  columnAt,
  DataType,
  emptyColumn,
  SeriesType,
  selectFromBlock,
} from "@ringtide/tsfile";
import { keepLongestFromPath, levelMatch, matcherOf, spansDevices } from "../expressions/matches.ts";
import { nameOfItem } from "../expressions/name.ts";
import {
  FILTER_ITEM,
  type Match,
  type PlannedColumn,
  type PlannedItem,
  type PlannedKey,
  type ResolvedSeries,
  type RowColumn,
  type Rows,
  type Source,
  type Step,
  WHOLE,
} from "../model.ts";
import { filterPartitions, isPartitioned, mapBatches, partitioned, withColumns } from "../partitions.ts";
import { isExact, isFullPath } from "../series.ts";
import { levelOfDevice, seriesKey } from "./aggregate-columns.ts";
import type { StepContext } from "./context.ts";
import { rowsWithValues } from "./filter.ts";
import { nameAtLevel, orderedLevels } from "./level.ts";
import type { SortKey } from "./sort.ts";

/** Arranges the result columns by item, then FROM prefix, then series. */
export function arrangeColumns(rows: Rows, { levels }: Extract<Step, { kind: "columns" }>, run: StepContext): Rows {
  const places = new ColumnPlaces(rows.columns);
  const columns: RowColumn[] = [];
  const picked: number[] = [];
  const missingTypes: SeriesType[] = [];
  for (const [item, planned] of run.source.items.entries()) {
    const { aggregate, alias } = planned;
    const keys = placesIn(run, item, levels);
    checkAlias(alias, keys.length);
    for (const { key, prefix, isMissing, match } of keys) {
      const name = alias ?? nameOfItem(planned, key, run.source.rules);
      if (isMissing === true) {
        const type = typeOfMissing({ aggregate });
        columns.push({ name, type, aggregate, item, key, prefix, isMissing, match });
        picked.push(rows.columns.length + missingTypes.length);
        missingTypes.push(type);
        continue;
      }
      const at = places.of(aggregate, item, key);
      const { type } = rows.columns[at] as RowColumn;
      columns.push({ name, type, aggregate, item, key, prefix, match });
      picked.push(at);
    }
  }
  if (columns.length === missingTypes.length) return noRows();
  for (const column of filterColumns(run)) {
    columns.push(column);
    picked.push(places.of(undefined, WHOLE, column.key));
  }
  const batches = missingTypes.length === 0 ? rows.batches : withEmptyColumns(rows.batches, missingTypes);
  return { columns, batches: projectBatches(batches, picked, rows.columns.length + missingTypes.length) };
}

/** Lists the series of `Source.matchFilter`, each under the name that the condition has for it. */
function* filterColumns({ source, found }: StepContext): Generator<RowColumn> {
  for (const [name, patterns] of source.matchFilter?.patterns ?? [])
    for (const [prefix, pattern] of patterns.entries()) {
      const matchOf = matcherFor(source, prefix, name);
      for (const series of found[pattern] ?? []) {
        const { path: key, type } = series;
        yield { name, key, type, aggregate: undefined, item: FILTER_ITEM, match: matchOf(series) };
      }
    }
}

/** Returns a function for the match of a name's series. Consecutive series of a device share theirs. */
function matcherFor(
  { matchedPaths }: Source,
  prefix: number,
  name: string,
): (series: Pick<ResolvedSeries, "path" | "device">) => Match | undefined {
  const from = isFullPath(name) ? undefined : matchedPaths?.[prefix];
  const matchOf = from === undefined ? undefined : matcherOf(from, prefix, name);
  let last: { readonly device: string; readonly match: Match | undefined } | undefined;
  return ({ path, device }) => {
    if (last?.device !== device) last = { device, match: matchOf?.(path) };
    return last.match;
  };
}

async function* withEmptyColumns(
  batches: AsyncIterable<ColumnBatch>,
  types: readonly SeriesType[],
): AsyncGenerator<ColumnBatch> {
  for await (const { rows, times, columns } of batches)
    yield { rows, times, columns: [...columns, ...types.map((type) => emptyColumn(type, rows))] };
}

/** A series that no device has defaults to TEXT, unless an aggregate with a fixed result type is applied to it. */
export function typeOfMissing({ aggregate }: Pick<PlannedItem, "aggregate">): SeriesType {
  const result = aggregate === undefined ? "input" : entryOf(aggregate).result;
  return typeof result === "string" && result !== "input" ? SeriesType[result] : DataType.TEXT;
}

/** Removes the columns that only earlier steps needed. */
export function hideColumns({ columns, batches }: Rows): Rows {
  const shown = columns.flatMap(({ isHidden }, at) => (isHidden === true ? [] : [at]));
  return {
    columns: shown.map((at) => columns[at] as RowColumn),
    batches: projectBatches(batches, shown, columns.length),
  };
}

interface Place {
  readonly key: string;
  /** The index of the FROM path. Always 0 with GROUP BY LEVEL, which combines the paths. */
  readonly prefix: number;
  readonly isMissing?: true;
  readonly match: Match | undefined;
}

/** Lists the columns of an item. With GROUP BY LEVEL, each level name appears once, for its longest path of FROM. */
function placesIn(
  { source, found }: StepContext,
  item: number,
  levels: readonly number[] | undefined,
): readonly Place[] {
  const places: Place[] = [];
  const ofLevels = new Map<string, Place>();
  const { patterns = [], text = "" } = source.items[item] ?? {};
  const hasSeries = patterns.some((pattern) => (found[pattern]?.length ?? 0) > 0);
  const depthsMayDiffer = spansDevices(text);
  for (const [prefix, pattern] of patterns.entries()) {
    const matchOf = matcherFor(source, prefix, text);
    if (source.keepsMissing === true && found[pattern]?.length === 0) {
      const { path } = new PathPattern(source.patterns[pattern] as string);
      const hasOwnColumn = levels === undefined && isExact(path);
      const match = hasOwnColumn ? matchOf({ path, device: "" }) : undefined;
      if (hasOwnColumn || (!hasSeries && prefix === 0)) places.push({ key: path, prefix, isMissing: true, match });
    }
    for (const series of found[pattern] ?? []) {
      if (levels === undefined) {
        places.push({ key: series.path, prefix, match: matchOf(series) });
        continue;
      }
      const key = nameAtLevel(source, item, seriesKey(series, levels));
      if (ofLevels.has(key) && !depthsMayDiffer) continue;
      const match = levelMatch(matchOf(series), (path) => levelOfDevice(path, levels));
      keepLongestFromPath(ofLevels, key, { key, prefix: 0, match });
    }
  }
  if (ofLevels.size === 0) return places;
  return orderedLevels(new Set(ofLevels.keys()), source.rules).map((key) => ofLevels.get(key) as Place);
}

/** Returns the result of a query that matched no series. */
export function noRows(columns: readonly RowColumn[] = []): Rows {
  return { columns, batches: noBatches(), foundNothing: true };
}

export async function* noBatches(): AsyncGenerator<ColumnBatch> {
  // An empty result.
}

export function checkAlias(alias: string | undefined, columns: number): void {
  if (alias !== undefined && columns > 1)
    throw new RingtideError("SQL_SEMANTIC", `alias '${alias}' would name ${columns} columns`, {
      details: { rule: "ambiguousAlias", alias } satisfies BrokenRule,
    });
}

/** Finds columns by function, item and key. */
class ColumnPlaces {
  readonly #ofFunctions = new Map<AggregateName | undefined, Map<string, number>>();

  constructor(columns: readonly RowColumn[]) {
    for (const [at, { aggregate, item, key }] of columns.entries()) {
      const ofFunction = this.#ofFunctions.get(aggregate) ?? new Map<string, number>();
      this.#ofFunctions.set(aggregate, ofFunction);
      ofFunction.set(item === WHOLE ? key : `${item} ${key}`, at);
    }
  }

  of(aggregate: AggregateName | undefined, item: number, key: string): number {
    const ofFunction = this.#ofFunctions.get(aggregate);
    return ofFunction?.get(key) ?? ofFunction?.get(`${item} ${key}`) ?? -1;
  }
}

/** Keeps these of the `count` columns, in this order. */
function projectBatches(
  batches: AsyncGenerator<ColumnBatch>,
  places: readonly number[],
  count: number,
): AsyncGenerator<ColumnBatch> {
  if (areAllColumns(places, count)) return batches;
  return mapBatches(batches, (batch) => {
    const block = isPartitioned(batch) ? undefined : selectFromBlock(batch, places);
    if (block !== undefined) return block;
    const columns = places.map((at) => columnAt(batch, at));
    return withColumns(batch, columns);
  });
}

/** Applies SLIMIT and SOFFSET to the result columns. */
export function chooseColumns(
  { columns, batches, ...rows }: Rows,
  { offset, limit, needsValue, sortedBy, keyItems = [] }: Extract<Step, { kind: "choose" }>,
): Rows {
  const isValue = ({ item, isHidden }: RowColumn) => item !== WHOLE && isHidden !== true && !keyItems.includes(item);
  const values = columns.flatMap((column, at) => (isValue(column) ? [at] : []));
  checkColumnOffset(offset, values.length);
  const chosen = new Set(values.slice(offset, limit === undefined ? undefined : offset + limit));
  const left = columns.flatMap((column, at) =>
    chosen.has(at) || !isValue(column) || sortedBy.includes(column.item) ? [at] : [],
  );
  const some = projectBatches(batches, left, columns.length);
  const places = left.flatMap((at, place) => (chosen.has(at) ? [place] : []));
  return {
    ...rows,
    columns: left.map((at) => {
      const column = columns[at] as RowColumn;
      return chosen.has(at) || !isValue(column) ? column : { ...column, isHidden: true };
    }),
    batches: needsValue ? rowsWithoutNull(some, places, "all") : some,
  };
}

/** Throws SQL_SEMANTIC if SOFFSET skips all columns. */
export function checkColumnOffset(offset: number, columns: number): void {
  if (offset < columns) return;
  throw new RingtideError("SQL_SEMANTIC", `SOFFSET ${offset} is past the last column: the result has ${columns}`, {
    details: { rule: "columnOffsetRange", skipped: offset, columns } satisfies BrokenRule,
  });
}

/** Returns the indexes of an item's columns, or of the column with that name. */
function placesOf(columns: readonly RowColumn[], { item, text }: PlannedColumn): readonly number[] {
  return columns.flatMap((column, at) => ((item === WHOLE ? column.key === text : column.item === item) ? [at] : []));
}

/** Returns the columns that WITHOUT NULL checks. Throws SQL_SEMANTIC for one that is not in the result. */
export function nullablePlaces(
  columns: readonly RowColumn[],
  { items: named, keyItems = [] }: Extract<Step, { kind: "withoutNull" }>,
): readonly number[] {
  if (named === undefined)
    return columns.flatMap(({ item, isHidden }, at) =>
      item === WHOLE || isHidden === true || keyItems.includes(item) ? [] : [at],
    );
  const shown = new Set(columns.flatMap(({ key, isHidden }) => (isHidden === true ? [] : [key])));
  return named.flatMap((column) => {
    const places = placesOf(columns, column);
    if (places.length > 0 && places.every((at) => shown.has(columns[at]?.key ?? ""))) return places;
    throw new RingtideError("SQL_SEMANTIC", `WITHOUT NULL: ${column.text} is not a column of the result`, {
      details: { rule: "withoutNullColumn" } satisfies BrokenRule,
    });
  });
}

/** Resolves the ORDER BY keys to columns. Throws SQL_SEMANTIC if a key matches no column or several. */
export function sortKeys(columns: readonly RowColumn[], keys: readonly PlannedKey[]): readonly SortKey[] {
  return keys.flatMap(({ by, ...order }): SortKey[] => {
    if (by === "time") return [{ ...order, column: undefined }];
    const places = "name" in by ? placesNamed(columns, by.name) : placesOf(columns, by);
    const text = "name" in by ? by.name : by.text;
    if (places.length === 0) throw new RingtideError("SQL_SEMANTIC", `ORDER BY: there is no column ${text}`);
    if (!("name" in by) && places.length > 1) {
      throw new RingtideError(
        "SQL_SEMANTIC",
        `ORDER BY needs one column per key, but ${text || "an expression"} matches ${places.length}: use ALIGN BY DEVICE, or name one series. With GROUP BY LEVEL, add ALIGN BY TAGS() for a row per level`,
      );
    }
    return places.map((column) => ({ ...order, column }));
  });
}

/** Hidden columns come first, because they hold the sortable numbers for values that are displayed as text. */
function placesNamed(columns: readonly RowColumn[], name: string): readonly number[] {
  const places = columns.flatMap(({ item, key }, at) =>
    item === WHOLE && key.toLowerCase() === name.toLowerCase() ? [at] : [],
  );
  return places.toSorted((a, b) => Number(columns[b]?.isHidden === true) - Number(columns[a]?.isHidden === true));
}

/** Drops the rows in which `any` or `all` of the columns are null. */
export function rowsWithoutNull(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly number[],
  quantifier: "any" | "all",
): AsyncGenerator<ColumnBatch> {
  return mapBatches(batches, (batch) => {
    const mask = quantifier === "all" ? rowsWithValues(batch, columns) : fullRows(batch, columns);
    return filterPartitions(partitioned(batch), mask);
  });
}

function fullRows(batch: ColumnBatch, columns: readonly number[]): Uint8Array {
  const mask = new Uint8Array(batch.rows).fill(1);
  for (const at of columns) {
    const filled = rowsWithValues(batch, [at]);
    for (let row = 0; row < mask.length; row++) mask[row] = (mask[row] as number) & (filled[row] as number);
  }
  return mask;
}
