import { assert } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, DataType, SeriesType, typeName } from "@ringtide/tsfile";
import type { DialectRules } from "../api.ts";
import { finishPartials, mergePartials, partsOf, usedPartsOf } from "../functions/aggregates.ts";
import type { KeyedColumn, PlannedItem, RowColumn, Rows, Source } from "../model.ts";
import { comparePaths } from "../series.ts";
import { columnKey } from "./aggregate-columns.ts";
import { checkParts, combinedType, type RoundingContext, recordLargeIntegers } from "./common-type.ts";
import type { StepContext } from "./context.ts";

/** A column that is merged from partial results of several series, or of several groups. */
interface LevelColumn extends KeyedColumn {
  readonly aggregate: AggregateName;
  /** The columns of the batch that are merged into this one. */
  readonly sources: readonly number[];
  /** For each aggregate that the merge uses, the columns that correspond to `sources`. */
  readonly used: readonly (readonly number[])[];
}

/** Groups the columns to merge, in order of first appearance. Throws SQL_SEMANTIC without a common type. */
export function levelColumns(columns: readonly KeyedColumn[]): LevelColumn[] {
  const merged = new Map<string, { column: KeyedColumn; sources: number[] }>();
  columns.forEach((column, at) => {
    const key = columnKey(column.item, column.aggregate, column.key);
    const known = merged.get(key);
    if (known === undefined) {
      merged.set(key, { column, sources: [at] });
      return;
    }
    const type = combinedType(`${column.aggregate}(${column.key})`, known.column.type, column.type);
    if (type !== known.column.type) known.column = { ...known.column, type };
    known.sources.push(at);
  });
  return [...merged.values()].map(({ column, sources }) => {
    const { aggregate } = column;
    assert(aggregate !== undefined, "only aggregates are merged");
    const used = usedPartsOf(aggregate).map(
      (name) => merged.get(columnKey(column.item, name, column.key))?.sources ?? [],
    );
    return { ...column, aggregate, sources, used };
  });
}

function mergedColumn(batch: ColumnBatch, column: LevelColumn, { findings }: RoundingContext): Column {
  const { aggregate, type, sources, used } = column;
  const partials = sources.map((source, i) => ({
    values: columnAt(batch, source),
    using: used.map((columns) => columnAt(batch, columns[i] as number)),
  }));
  for (const { values } of partials) recordLargeIntegers(values, column, findings);
  return mergePartials(aggregate, type, batch.rows, partials);
}

const LAST_NODE = /(?<=^|[."])(?:"(?:[^"]|"")*"|[^."]+)$/;

interface NamedItems extends Pick<Source, "rules"> {
  readonly items: readonly Pick<PlannedItem, "aggregate" | "text">[];
}

/** Returns the level name of an item's column. With `countsMeasurementsTogether`, `count(*)` has a single name. */
export function nameAtLevel({ rules, items }: NamedItems, item: number, key: string): string {
  const { aggregate, text = "" } = items[item] ?? {};
  const isOne = rules.countsMeasurementsTogether && aggregate === "count" && text.endsWith("*");
  return isOne ? key.replace(LAST_NODE, "*") : key;
}

/** Sorts the names of an item's columns into the order that the client expects. */
export function orderedLevels(names: ReadonlySet<string>, { ordersLevelsByName }: DialectRules): readonly string[] {
  return ordersLevelsByName ? [...names].sort(comparePaths) : [...names];
}

/** An aggregate by level, with the indexes of its partial aggregates among the merged columns. */
interface LevelFunction extends RowColumn {
  readonly aggregate: AggregateName;
  readonly parts: readonly number[];
}

/** Merges the partial aggregates of all groups, and computes the final aggregates from them. */
export function mergeLevels(rows: Rows, run: StepContext): Rows {
  const { source } = run;
  const columns = rows.columns.map((column) => ({ ...column, key: nameAtLevel(source, column.item, column.key) }));
  return mergeAggregates(
    { ...rows, columns },
    source.items.map(({ aggregate }) => aggregate),
    run,
  );
}

/** Merges columns that have the same key, and computes the items' aggregates from them. */
export function mergeAggregates(rows: Rows, items: readonly (AggregateName | undefined)[], run: RoundingContext): Rows {
  const merged = levelColumns(rows.columns);
  const places = new Map(merged.map(({ item, aggregate, key }, at) => [columnKey(item, aggregate, key), at]));
  const ofItems = Map.groupBy(merged, ({ item }) => item);
  const functions = items.flatMap((aggregate, item): LevelFunction[] => {
    if (aggregate === undefined) return [];
    const isOwnPart = partsOf(aggregate)[0] === aggregate;
    const keys = new Set(ofItems.get(item)?.map(({ key }) => key));
    return orderedLevels(keys, run.source.rules).map((key) => {
      const parts = partsOf(aggregate).map((part) => places.get(columnKey(item, part, key)) ?? -1);
      const { type: ofPart = DataType.DOUBLE } = merged[parts[0] ?? -1] ?? {};
      const type = isOwnPart ? ofPart : SeriesType[aggregateResultType(aggregate, typeName(ofPart))];
      return { name: key, aggregate, item, key, type, parts };
    });
  });
  return { columns: functions, batches: mergedBatches(rows.batches, merged, functions, run) };
}

async function* mergedBatches(
  batches: AsyncIterable<ColumnBatch>,
  merged: readonly LevelColumn[],
  functions: readonly LevelFunction[],
  run: RoundingContext,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const { rows, times } = batch;
    const all = merged.map((column) => mergedColumn(batch, column, run));
    const columns = functions.map(({ aggregate, parts, type }) => {
      const own = parts.map((at) => all[at] as Column);
      checkParts(aggregate, own, run);
      return finishPartials(aggregate, type, own);
    });
    yield { rows, times, columns };
  }
}
