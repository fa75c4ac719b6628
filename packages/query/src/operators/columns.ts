import { type BrokenRule, PathPattern, RingtideError } from "@ringtide/common";
import { type AggregateName, entryOf } from "@ringtide/sql";
import { areAllColumns, type ColumnBatch, columnAt, DataType, emptyColumn, SeriesType } from "@ringtide/tsfile";
import { type PlannedItem, type RowColumn, type Rows, type Step, WHOLE } from "../model.ts";
import { mapBatches, withColumns } from "../partitions.ts";
import { isExact } from "../series.ts";
import { seriesKey } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { nameAtLevel, orderedLevels } from "./level.ts";

/** Arranges the result columns by item, then FROM prefix, then series. */
export function arrangeColumns(rows: Rows, { levels }: Extract<Step, { kind: "columns" }>, run: AskedRun): Rows {
  const places = new ColumnPlaces(rows.columns);
  const columns: RowColumn[] = [];
  const picked: number[] = [];
  const missingTypes: SeriesType[] = [];
  for (const [item, { aggregate, called, alias }] of run.source.items.entries()) {
    const keys = placesIn(run, item, levels);
    checkAlias(alias, keys.length);
    for (const { key, prefix, isMissing } of keys) {
      const name = alias ?? (aggregate === undefined ? key : `${called}(${key})`);
      if (isMissing === true) {
        const type = typeOfMissing({ aggregate });
        columns.push({ name, type, aggregate, item, key, prefix, isMissing });
        picked.push(rows.columns.length + missingTypes.length);
        missingTypes.push(type);
        continue;
      }
      const at = places.of(aggregate, item, key);
      const { type } = rows.columns[at] as RowColumn;
      columns.push({ name, type, aggregate, item, key, prefix });
      picked.push(at);
    }
  }
  if (columns.length === missingTypes.length) return noRows();
  const batches = missingTypes.length === 0 ? rows.batches : withEmptyColumns(rows.batches, missingTypes);
  return { columns, batches: projectBatches(batches, picked, rows.columns.length + missingTypes.length) };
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
}

/** Lists the columns of an item. With GROUP BY LEVEL, each level name appears once. */
function placesIn({ source, found }: AskedRun, item: number, levels: readonly number[] | undefined): readonly Place[] {
  const places: Place[] = [];
  const names = new Set<string>();
  const { patterns = [] } = source.items[item] ?? {};
  const hasSeries = patterns.some((pattern) => (found[pattern]?.length ?? 0) > 0);
  for (const [prefix, pattern] of patterns.entries()) {
    if (source.keepsMissing === true && found[pattern]?.length === 0) {
      const { path } = new PathPattern(source.patterns[pattern] as string);
      const hasOwnColumn = levels === undefined && isExact(path);
      if (hasOwnColumn || (!hasSeries && prefix === 0)) places.push({ key: path, prefix, isMissing: true });
    }
    for (const series of found[pattern] ?? []) {
      if (levels === undefined) places.push({ key: series.path, prefix });
      else names.add(nameAtLevel(source, item, seriesKey(series, levels)));
    }
  }
  return names.size === 0 ? places : orderedLevels(names, source.answers).map((key) => ({ key, prefix: 0 }));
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
export function projectBatches(
  batches: AsyncGenerator<ColumnBatch>,
  places: readonly number[],
  count: number,
): AsyncGenerator<ColumnBatch> {
  if (areAllColumns(places, count)) return batches;
  return mapBatches(batches, (batch) =>
    withColumns(
      batch,
      places.map((at) => columnAt(batch, at)),
    ),
  );
}
