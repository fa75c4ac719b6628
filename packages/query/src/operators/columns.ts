import { type BrokenRule, RingtideError } from "@ringtide/common";
import type { AggregateName } from "@ringtide/sql";
import type { ColumnBatch } from "@ringtide/tsfile";
import { projectColumns } from "../columns.ts";
import { type RowColumn, type Rows, type Step, WHOLE } from "../model.ts";
import { seriesKey } from "./aggregate-columns.ts";
import type { AskedRun } from "./asked-run.ts";
import { nameAtLevel, orderedLevels } from "./level.ts";

/** Arranges the result columns by item, then FROM prefix, then series. */
export function arrangeColumns(
  rows: Rows,
  { levels, hasTime }: Extract<Step, { kind: "columns" }>,
  run: AskedRun,
): Rows {
  const places = new ColumnPlaces(rows.columns);
  const columns: RowColumn[] = [];
  const picked: number[] = [];
  for (const [item, { aggregate, called, alias }] of run.source.items.entries()) {
    const keys = placesIn(run, item, levels);
    checkAlias(alias, keys.length);
    for (const { key, prefix } of keys) {
      const at = places.of(aggregate, item, key);
      const name = alias ?? (aggregate === undefined ? key : `${called}(${key})`);
      const { type } = rows.columns[at] as RowColumn;
      columns.push({ name, type, aggregate, item, key, prefix });
      picked.push(at);
    }
  }
  return columns.length === 0 ? noRows() : { columns, batches: projected(rows.batches, picked, hasTime) };
}

/** Removes the columns that only earlier steps needed. */
export function hideColumns({ columns, batches }: Rows): Rows {
  const shown = columns.flatMap(({ isHidden }, at) => (isHidden === true ? [] : [at]));
  return { columns: shown.map((at) => columns[at] as RowColumn), batches: projected(batches, shown, true) };
}

interface Place {
  readonly key: string;
  /** The index of the FROM path. Always 0 with GROUP BY LEVEL, which combines the paths. */
  readonly prefix: number;
}

/** Lists the columns of an item. With GROUP BY LEVEL, each level name appears once. */
function placesIn({ source, found }: AskedRun, item: number, levels: readonly number[] | undefined): readonly Place[] {
  const places: Place[] = [];
  const names = new Set<string>();
  for (const [prefix, pattern] of source.items[item]?.patterns.entries() ?? []) {
    for (const series of found[pattern] ?? []) {
      if (levels === undefined) places.push({ key: series.path, prefix });
      else names.add(nameAtLevel(source, item, seriesKey(series, levels)));
    }
  }
  return levels === undefined ? places : orderedLevels(names, source.answers).map((key) => ({ key, prefix: 0 }));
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

/** Projects the batches to these columns, in this order. */
export async function* projected(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly number[],
  hasTime: boolean,
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const part = projectColumns(batch, columns);
    yield hasTime ? part : { rows: part.rows, times: undefined, columns: part.columns };
  }
}
