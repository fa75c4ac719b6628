import { asRingtideError, RingtideError, splitPath } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import { SeriesType, typeName } from "@ringtide/tsfile";
import { partsOf } from "../functions/aggregates.ts";
import { isRankedByRows } from "../functions/text-extremes.ts";
import { type AggregateColumn, type AggregateItem, type KeyedColumn, type ResolvedSeries, WHOLE } from "../model.ts";

/** The name of a device in GROUP BY LEVEL. Root and the nodes at these levels stay, all others become `*`. */
export function levelOfDevice(device: string, levels: readonly number[]): string {
  return splitPath(device)
    .map((node, at) => (at === 0 || levels.includes(at) ? node : "*"))
    .join(".");
}

/** The name of a series in GROUP BY LEVEL, such as `root.sg.*.s`. */
export function levelKey(device: string, measurement: string, levels: readonly number[]): string {
  return `${levelOfDevice(device, levels)}.${measurement}`;
}

/** The name of a series in the result: its path, or its name by level or by tags. */
export function seriesKey(series: ResolvedSeries | undefined, levels: readonly number[] | undefined): string {
  if (series === undefined) return "";
  if (levels === undefined) return series.path;
  const { device, measurement, tags } = series;
  return tags === undefined ? levelKey(device, measurement, levels) : `${tags}.${measurement}`;
}

export function keyedColumns(
  columns: readonly AggregateColumn[],
  series: readonly ResolvedSeries[],
  levels: readonly number[] | undefined,
): KeyedColumn[] {
  return columns.map(({ name, item, type, series: at }) => ({
    aggregate: name,
    item,
    type,
    key: seriesKey(series[at], levels),
  }));
}

/**
 * The columns of an answer about these series: each once, in order of items, then series. With `parts`, functions are
 * split into the parts that GROUP BY LEVEL folds. `ranksAnyType` is that of the answer style.
 */
export function aggregateColumns(
  items: readonly AggregateItem[],
  series: readonly ResolvedSeries[],
  parts: boolean,
  ranksAnyType = false,
): AggregateColumn[] {
  const typeOf = (name: AggregateName, one: ResolvedSeries) =>
    ranksAnyType && (name === "min_value" || name === "max_value") && isRankedByRows(one.type)
      ? one.type
      : resultType(name, one);
  const columns: AggregateColumn[] = [];
  /** By item and function: 1 for each series that already has its column. */
  const made = new Map<string, Uint8Array>();
  for (const item of items) {
    const owner = parts ? item.item : WHOLE;
    const functions = (parts ? partsOf(item.name) : [item.name]).map((name) => {
      const key = `${owner} ${name}`;
      const isMade = made.get(key) ?? new Uint8Array(series.length);
      made.set(key, isMade);
      return { name, isMade, types: [] as (SeriesType | undefined)[] };
    });
    const isChecked: boolean[] = [];
    series.forEach((one, at) => {
      if (!one.patterns.includes(item.pattern)) return;
      if (isChecked[one.type] !== true) typeOf(item.name, one);
      isChecked[one.type] = true;
      for (const { name, isMade, types } of functions) {
        if (isMade[at] === 1) continue;
        isMade[at] = 1;
        types[one.type] ??= typeOf(name, one);
        columns.push({ name, item: owner, series: at, type: types[one.type] as SeriesType });
      }
    });
  }
  return columns;
}

/** The item belongs to the key: the same function may cover other series in another item. */
export function columnKey(item: number, name: AggregateName | undefined, series: number | string): string {
  return `${item} ${name} ${series}`;
}

/** Finds the columns of a replica's answer by their names. */
export class SentColumns {
  readonly #group: number;
  readonly #sent: readonly AggregateColumn[];
  readonly #keyOf: (series: number) => string;
  #places: ReadonlyMap<string, number> | undefined;

  /** `keyOf` returns the key of a series, given its index. */
  constructor(group: number, sent: readonly AggregateColumn[], keyOf: (series: number) => string) {
    this.#group = group;
    this.#sent = sent;
    this.#keyOf = keyOf;
  }

  /**
   * The position of the column in the batches. FRAME_MALFORMED when the replica did not send it, or sent another type.
   * `likely` is looked at first: mostly the columns come in the order in which they are asked for.
   */
  placeOf({ item, aggregate: name, key, type }: KeyedColumn, likely: number): number {
    const first = this.#sent[likely];
    const isLikely = first !== undefined && first.name === name && first.item === item && first.type === type;
    if (isLikely && this.#keyOf(first.series) === key) return likely;
    this.#places ??= new Map(
      this.#sent.map((column, at) => [columnKey(column.item, column.name, this.#keyOf(column.series)), at]),
    );
    const at = this.#places.get(columnKey(item, name, key));
    const sent = this.#sent[at ?? -1];
    if (at !== undefined && sent?.type === type) return at;
    const found = sent === undefined ? "" : `, but ${typeName(sent.type)}`;
    throw new RingtideError(
      "FRAME_MALFORMED",
      `group ${this.#group} answered a query without ${name}(${key}) as ${typeName(type)}${found}`,
    );
  }
}

/** SQL_SEMANTIC when the function has no meaning for the series' type. */
function resultType(name: AggregateName, series: ResolvedSeries): SeriesType {
  try {
    return SeriesType[aggregateResultType(name, typeName(series.type))];
  } catch (error) {
    const path = `${series.device}.${series.measurement}`;
    throw new RingtideError("SQL_SEMANTIC", `${name}(${path}): ${asRingtideError(error).message}`, { cause: error });
  }
}
