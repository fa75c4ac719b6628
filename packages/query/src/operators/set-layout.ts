import { ByteCache, RingtideError } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import { commonType, DataType, SeriesType, typeName } from "@ringtide/tsfile";
import { partsOf, usedPartsOf } from "../functions/aggregates.ts";
import type { ResolvedSeries, SetItem } from "../model.ts";
import { comparePaths } from "../series.ts";
import { aggregateColumns, columnKey } from "./aggregate-columns.ts";
import { ignoresValues } from "./common-type.ts";

/** A measurement that an item matches, with the type that holds its values in all devices. */
export interface SetMeasurement {
  readonly item: number;
  readonly aggregate: AggregateName | undefined;
  readonly measurement: string;
  readonly type: SeriesType;
  /** See `RowColumn.hasFloats`. */
  readonly hasFloats?: boolean;
}

/** A column that replicas send: the points of a measurement, or one of its partial aggregates. */
interface SentColumn extends SetMeasurement {
  /** The columns of the other partial aggregates that the merge of this one needs. */
  readonly using: readonly number[];
}

/** A column that one series of a device contributes to. */
interface ColumnInput {
  readonly series: number;
  readonly column: number;
  readonly aggregate: AggregateName | undefined;
}

const MAX_CACHED_PARTS = 256;
const PART_BYTES = 1024;
/** By all that a layout depends on. */
const RECENT = new ByteCache<SetLayout>(1 << 20);

/**
 * The columns of a group's messages. The replica and the coordinator both derive them from the series that the replica
 * names. Throws SQL_SEMANTIC for types that cannot share a column, or that an aggregate does not support.
 */
export class SetLayout {
  /** Ordered by item and name. */
  readonly measurements: readonly SetMeasurement[];
  readonly columns: readonly SentColumn[];
  readonly #itemsOfPattern: ReadonlyMap<number, readonly SetItem[]>;
  readonly #places = new Map<string, number>();

  /** A query needs its layout three times, and the next one usually has the same. */
  static of(items: readonly SetItem[], series: readonly ResolvedSeries[]): SetLayout {
    if (items.length + series.length > MAX_CACHED_PARTS) return new SetLayout(items, series);
    let key = "";
    for (const { item, name, pattern } of items) key += `${item} ${name} ${pattern},`;
    for (const { measurement, type, patterns } of series)
      key += `${type} ${patterns.join()} ${measurement.length} ${measurement}`;
    const known = RECENT.get(key);
    if (known !== undefined) return known;
    const layout = new SetLayout(items, series);
    RECENT.put(key, layout, PART_BYTES * (items.length + layout.columns.length));
    return layout;
  }

  private constructor(items: readonly SetItem[], series: readonly ResolvedSeries[]) {
    this.#itemsOfPattern = Map.groupBy(items, ({ pattern }) => pattern);
    const found = new Map<string, SetMeasurement & { readonly first: ResolvedSeries }>();
    const floats = new Set<string>();
    for (const one of series)
      for (const { item, name, pattern } of this.#itemsOf(one)) {
        if (name !== undefined) aggregateColumns([{ name, pattern, item }], [one], false);
        const { measurement } = one;
        const key = columnKey(item, name, measurement);
        const { first = one, type = one.type } = found.get(key) ?? {};
        const common = ignoresValues(name) ? type : requireCommonType(type, first, one);
        if (one.type === DataType.FLOAT) floats.add(key);
        const hasFloats = common === DataType.DOUBLE && floats.has(key);
        found.set(key, { item, aggregate: name, measurement, first, type: common, hasFloats });
      }
    this.measurements = [...found.values()].sort(
      (a, b) => a.item - b.item || comparePaths(a.measurement, b.measurement),
    );
    const columns = this.measurements.flatMap(({ item, aggregate: whole, measurement, type }) =>
      sentParts(whole).map((aggregate) => ({ item, aggregate, measurement, type: partType(aggregate, type) })),
    );
    for (const [at, { item, aggregate, measurement }] of columns.entries())
      this.#places.set(columnKey(item, aggregate, measurement), at);
    this.columns = columns.map((column) => {
      const using = column.aggregate === undefined ? [] : usedPartsOf(column.aggregate);
      return { ...column, using: using.map((aggregate) => this.placeOf({ ...column, aggregate })) };
    });
  }

  /** Returns −1 for a column that the layout lacks. */
  placeOf({ item, aggregate, measurement }: Omit<SetMeasurement, "type">): number {
    return this.#places.get(columnKey(item, aggregate, measurement)) ?? -1;
  }

  inputsOf(all: readonly ResolvedSeries[]): ColumnInput[] {
    return all.flatMap((one, series) =>
      this.#itemsOf(one).flatMap(({ item, name }) =>
        sentParts(name).map((aggregate) => {
          return { series, aggregate, column: this.placeOf({ item, aggregate, measurement: one.measurement }) };
        }),
      ),
    );
  }

  /** An item may match a series through several FROM paths. */
  #itemsOf({ patterns }: ResolvedSeries): SetItem[] {
    const items = patterns.flatMap((pattern) => this.#itemsOfPattern.get(pattern) ?? []);
    return [...new Map(items.map((one) => [one.item, one])).values()];
  }
}

function sentParts(aggregate: AggregateName | undefined): readonly (AggregateName | undefined)[] {
  return aggregate === undefined ? [undefined] : partsOf(aggregate);
}

function partType(aggregate: AggregateName | undefined, type: SeriesType): SeriesType {
  // A double holds a count exactly, and needs no bigint for each window.
  if (aggregate === "count") return DataType.DOUBLE;
  return aggregate === undefined ? type : SeriesType[aggregateResultType(aggregate, typeName(type))];
}

/** `type` is the common type of the series so far, of which `first` is one. */
function requireCommonType(type: SeriesType, first: ResolvedSeries, next: ResolvedSeries): SeriesType {
  const common = commonType(type, next.type);
  if (common !== undefined) return common;
  throw new RingtideError(
    "SQL_SEMANTIC",
    `ALIGN BY TAGS: ${first.path} is ${typeName(first.type)}, but ${next.path} is ${typeName(next.type)}: select the devices of one type`,
  );
}
