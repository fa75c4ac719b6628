import { assert, RingtideError } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  DataType,
  SeriesType,
  typeName,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { AnswerStyle } from "../api.ts";
import { type Aggregate, byLevelOf, type Composed, type Folded, foldingOf, partsOf } from "../functions/aggregates.ts";
import type { KeyedColumn, PlannedItem, RowColumn, Rows, Source } from "../model.ts";
import { comparePaths } from "../series.ts";
import { columnKey } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { commonType, widened } from "./common-type.ts";

/** A column that is folded from partial results of several series, or of several groups. */
export interface LevelColumn extends KeyedColumn {
  readonly aggregate: AggregateName;
  readonly folding: Folded;
  /** The columns of the batch that are folded into this one. */
  readonly sources: readonly number[];
  /** For each aggregate that the fold uses, the columns that correspond to `sources`. */
  readonly used: readonly (readonly number[])[];
}

/** Groups the columns to fold together, in order of first appearance. Throws SQL_SEMANTIC without a common type. */
export function foldPlan(columns: readonly KeyedColumn[]): LevelColumn[] {
  const folded = new Map<string, { column: KeyedColumn; sources: number[] }>();
  columns.forEach((column, at) => {
    const key = columnKey(column.item, column.aggregate, column.key);
    const known = folded.get(key);
    if (known === undefined) {
      folded.set(key, { column, sources: [at] });
      return;
    }
    const type = commonType(known.column.type, column.type);
    if (type === undefined) {
      throw new RingtideError(
        "SQL_SEMANTIC",
        `${column.aggregate}(${column.key}) would mix ${typeName(known.column.type)} and ${typeName(column.type)} series`,
      );
    }
    if (type !== known.column.type) known.column = { ...known.column, type };
    known.sources.push(at);
  });
  return [...folded.values()].map(({ column, sources }) => {
    const { aggregate } = column;
    assert(aggregate !== undefined, "only aggregates are folded");
    const folding = foldingOf(aggregate);
    const { using = [] } = folding;
    const used = using.map((name) => folded.get(columnKey(column.item, name, column.key))?.sources ?? []);
    return { ...column, aggregate, folding, sources, used };
  });
}

function foldColumn(batch: ColumnBatch, { type, folding, sources, used }: LevelColumn): Column {
  const fold = folding.fold(batch.rows);
  const valuesOf = (at: number | undefined): ((row: number) => Value | null) => {
    if (at === undefined) return () => null;
    const column = columnAt(batch, at);
    return (row) => valueAt(column, row);
  };
  for (const [i, source] of sources.entries()) {
    const [values, others, more] = [source, used[0]?.[i], used[1]?.[i]].map(valuesOf);
    for (let row = 0; row < batch.rows; row++) fold.add(row, values?.(row), others?.(row), more?.(row));
  }
  return columnFromValues(
    type,
    fold.values.map((value) => widened(value, type)),
  );
}

const LAST_NODE = /(?<=^|[."])(?:"(?:[^"]|"")*"|[^."]+)$/;

export interface NamedItems extends Pick<Source, "answers"> {
  readonly items: readonly Pick<PlannedItem, "aggregate" | "text">[];
}

/** Returns the level name of an item's column. With `countsMeasurementsTogether`, `count(*)` has a single name. */
export function nameAtLevel({ answers, items }: NamedItems, item: number, key: string): string {
  const { aggregate, text = "" } = items[item] ?? {};
  const isOne = answers.countsMeasurementsTogether && aggregate === "count" && text.endsWith("*");
  return isOne ? key.replace(LAST_NODE, "*") : key;
}

/** Sorts the names of an item's columns into the order that the client expects. */
export function orderedLevels(names: ReadonlySet<string>, { ordersLevelsByName }: AnswerStyle): readonly string[] {
  return ordersLevelsByName ? [...names].sort(comparePaths) : [...names];
}

/** An aggregate by level, with the indexes of its partial aggregates among the folded columns. */
interface LevelFunction extends RowColumn {
  readonly byLevel: Aggregate["byLevel"];
  readonly parts: readonly number[];
}

/** Folds the partial aggregates of all groups, and computes the final aggregates from them. */
export function foldLevels(rows: Rows, { source }: AskedRun): Rows {
  const columns = rows.columns.map((column) => ({ ...column, key: nameAtLevel(source, column.item, column.key) }));
  return foldAggregates(
    { ...rows, columns },
    source.items.map(({ aggregate }) => aggregate),
    source.answers,
  );
}

/** Folds columns that have the same key, and computes the items' aggregates from them. */
export function foldAggregates(rows: Rows, items: readonly (AggregateName | undefined)[], answers: AnswerStyle): Rows {
  const folded = foldPlan(rows.columns);
  const places = new Map(folded.map(({ item, aggregate, key }, at) => [columnKey(item, aggregate, key), at]));
  const ofItems = Map.groupBy(folded, ({ item }) => item);
  const functions = items.flatMap((aggregate, item): LevelFunction[] => {
    if (aggregate === undefined) return [];
    const byLevel = byLevelOf(aggregate);
    const keys = new Set(ofItems.get(item)?.map(({ key }) => key));
    return orderedLevels(keys, answers).map((key) => {
      const parts = partsOf(aggregate).map((part) => places.get(columnKey(item, part, key)) ?? -1);
      const { type: ofPart = DataType.DOUBLE } = folded[parts[0] ?? -1] ?? {};
      const type = "fold" in byLevel ? ofPart : SeriesType[aggregateResultType(aggregate, typeName(ofPart))];
      return { name: key, aggregate, item, key, type, byLevel, parts };
    });
  });
  return { columns: functions, batches: foldedBatches(rows.batches, folded, functions) };
}

async function* foldedBatches(
  batches: AsyncIterable<ColumnBatch>,
  folded: readonly LevelColumn[],
  functions: readonly LevelFunction[],
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const { rows, times } = batch;
    const all = folded.map((column) => foldColumn(batch, column));
    const columns = functions.map(({ byLevel, parts, type }) => {
      const own = parts.map((at) => all[at] as Column);
      return "fold" in byLevel ? (own[0] as Column) : composed(own, rows, byLevel, type);
    });
    yield { rows, times, columns };
  }
}

function composed(parts: readonly Column[], rows: number, { compose }: Composed, type: SeriesType): Column {
  const values: (Value | null | undefined)[] = [];
  const ofRow: Value[] = [];
  for (let row = 0; row < rows; row++) {
    ofRow.length = 0;
    for (const part of parts) {
      const value = valueAt(part, row);
      if (value !== null) ofRow.push(value);
    }
    values.push(ofRow.length < parts.length ? null : compose(ofRow));
  }
  return columnFromValues(type, values);
}
