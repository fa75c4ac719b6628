import { asRingtideError, RingtideError, splitPath } from "@ringtide/common";
import { type AggregateName, aggregateResultType, entryOf } from "@ringtide/sql";
import { SeriesType, typeName } from "@ringtide/tsfile";
import { isRankedByRows, partsOf } from "../functions/aggregates.ts";
import { type AggregateColumn, type AggregateItem, type KeyedColumn, type ResolvedSeries, WHOLE } from "../model.ts";

/** Returns a device's level name: `root` and the nodes at these levels are kept, and all others become `*`. */
export function levelOfDevice(device: string, levels: readonly number[]): string {
  // The path is known to be valid, and validating it again would take most of the time.
  const nodes = device.includes('"') ? splitPath(device) : device.split(".");
  return nodes.map((node, at) => (at === 0 || levels.includes(at) ? node : "*")).join(".");
}

/** Returns a series' level name for GROUP BY LEVEL, such as `root.sg.*.s`. */
export function levelKey(device: string, measurement: string, levels: readonly number[]): string {
  return `${levelOfDevice(device, levels)}.${measurement}`;
}

/** Returns a series' name in the result: its path, its level name, or its name by tag values. */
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
 * Returns the distinct aggregate columns for these series, ordered by item and then series. With `parts`, functions are
 * split into the partial aggregates that GROUP BY LEVEL merges. For `ranksAnyType`, see `DialectRules`.
 */
export function aggregateColumns(
  items: readonly AggregateItem[],
  series: readonly ResolvedSeries[],
  parts: boolean,
  ranksAnyType = false,
): AggregateColumn[] {
  const typeOf = (name: AggregateName, one: ResolvedSeries): SeriesType => aggregateTypeOf(name, one, ranksAnyType);
  const columns: AggregateColumn[] = [];
  /** For each item and function, 1 for each series that already has a column. */
  const made = new Map<string, Uint8Array>();
  for (const item of items) {
    const owner = parts ? item.item : ownerOf(item.item, item.name);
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

/** Items share a final aggregate of a series, unless it is one of held values, which also depends on its argument. */
export function ownerOf(item: number, name: AggregateName): number {
  return entryOf(name).reads === undefined ? WHOLE : item;
}

/** The key includes the item, because the same function may cover different series in another item. */
export function columnKey(item: number, name: AggregateName | undefined, series: number | string): string {
  return `${item} ${name} ${series}`;
}

/** Looks up the columns of a replica's response by name. */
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
   * Returns the column's index in the batches, trying `likely` first because columns usually arrive in the requested
   * order. Throws FRAME_MALFORMED if the replica omitted the column or sent another type.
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
    const found = sent === undefined ? "" : `; it sent ${typeName(sent.type)}`;
    throw new RingtideError(
      "FRAME_MALFORMED",
      `group ${this.#group} responded to a query without ${name}(${key}) as ${typeName(type)}${found}`,
    );
  }
}

/** Throws SQL_SEMANTIC if the function does not support the series' type. */
export function aggregateTypeOf(name: AggregateName, series: ResolvedSeries, ranksAnyType: boolean): SeriesType {
  if (ranksAnyType && (name === "min_value" || name === "max_value") && isRankedByRows(series.type)) return series.type;
  try {
    return SeriesType[aggregateResultType(name, typeName(series.type))];
  } catch (error) {
    const path = `${series.device}.${series.measurement}`;
    throw new RingtideError("SQL_SEMANTIC", `${name}(${path}): ${asRingtideError(error).message}`, { cause: error });
  }
}
