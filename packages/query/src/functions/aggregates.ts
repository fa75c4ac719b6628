import type { AggregateName } from "@ringtide/sql";
import { type ColumnStatistics, greater, lesser, type Value } from "@ringtide/tsfile";
import { type CollectedName, isCollected } from "./collectors.ts";
import type { DistinctValues } from "./distinct-values.ts";
import type { ExtremePoint } from "./extreme-points.ts";
import { type Fold, outermost, pairwise, spreadFold, summed, timeOfExtreme } from "./folds.ts";
import type { RankedValues } from "./ranked-values.ts";
import type { Spread } from "./spread.ts";
import { extremeOf, greaterText, lesserText, type TextExtremes } from "./text-extremes.ts";
import type { ValueCounts } from "./value-counts.ts";

/** The summary of a series' points in one window. The first and last times are offsets from their own era bases. */
export interface Gathered {
  readonly firstBase: bigint;
  readonly lastBase: bigint;
  readonly statistics: ColumnStatistics;
  /** The remaining fields are set only for functions that need them. */
  readonly spread?: Spread;
  readonly counts?: ValueCounts;
  readonly texts?: TextExtremes;
  readonly ranked?: RankedValues;
  readonly distinct?: DistinctValues;
  readonly least?: ExtremePoint | undefined;
  readonly greatest?: ExtremePoint | undefined;
}

/** A summary that must be computed point by point, because statistics do not provide it. */
export type PointsPart = "spread" | "counts" | "texts" | "ranked" | "distinct" | "least" | "greatest";

/** The definition of an aggregate, used on both replicas and the coordinator. */
export interface Aggregate {
  /** Returns the value for a non-empty window. All functions of a series share one pass over its rows. */
  readonly value: (window: Gathered) => Value | undefined;
  /** The additional summary that the aggregate needs. If omitted, block statistics are enough. */
  readonly madeFrom?: PointsPart;
  /** Like `madeFrom`, but only for text and BOOLEAN series. */
  readonly ofStrings?: PointsPart;
  /** The value for an empty window. Defaults to null. */
  readonly withoutPoints?: Value;
  /** Set if the aggregate returns stored values, which may be long texts. */
  readonly returnsPoints?: true;
  /** Set if neither the aggregate nor its partial aggregates use the least or the greatest value. */
  readonly ignoresExtremes?: true;
  readonly byLevel: Folded | Composed;
}

/** An aggregate whose per-series values GROUP BY LEVEL folds directly. */
export interface Folded {
  readonly fold: (rows: number) => Fold;
  /** Other aggregates whose values the fold also needs. */
  readonly using?: readonly AggregateName[];
  /** Set if per-series values cannot be folded, so the points of all series must be aggregated together. */
  readonly gathersTogether?: true;
}

/** An aggregate that GROUP BY LEVEL computes from other, folded aggregates. */
export interface Composed {
  readonly parts: readonly AggregateName[];
  readonly compose: (parts: readonly Value[]) => Value | undefined;
}

/** Folds with `join`, which receives two values of one type: bigints for INT64, and numbers otherwise. */
function ofNumbers(join: <T extends number | bigint>(a: T, b: T) => T | undefined, joinTexts?: typeof lesserText) {
  return pairwise((a, b) => {
    if (typeof a === "string" && typeof b === "string") return joinTexts?.(a, b);
    if (typeof a === "boolean") return join(Number(a), Number(b)) === 1;
    return typeof a === "bigint" && typeof b === "bigint" ? join(a, b) : join(Number(a), Number(b));
  });
}

function plus(a: Value, b: Value): Value {
  return typeof a === "bigint" && typeof b === "bigint" ? a + b : Number(a) + Number(b);
}

function sumOf({ sum, lost = 0 }: ColumnStatistics): number {
  return sum + lost;
}

/** Returns the value that is farther from 0, preferring the positive one in a tie. */
function farther<T extends number | bigint>(a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const [low, high]: readonly [T, T] = a < b ? [a, b] : [b, a];
  return -low > high ? low : high;
}

/** Subtracts INT64 values before converting them, so that close values lose no precision. */
function distance(min: Value | undefined, max: Value | undefined): number | undefined {
  if (min === undefined || max === undefined) return undefined;
  return typeof min === "bigint" && typeof max === "bigint" ? Number(max - min) : Number(max) - Number(min);
}

/** Defines a variance-based aggregate that needs at least `least` points. */
function ofSpread(least: 1 | 2, finish: (variance: number) => number): Aggregate {
  const divided = (squares: number, count: number) =>
    count < least ? undefined : finish(squares / (count + 1 - least));
  return {
    value: ({ spread }) => (spread === undefined ? undefined : divided(spread.squares, spread.count)),
    madeFrom: "spread",
    byLevel: {
      parts: ["var_pop", "sum", "count"],
      compose: ([variance, , count]) => divided(Number(variance) * Number(count), Number(count)),
    },
  };
}

const VARIANCE = ofSpread(2, (variance) => variance);
const DEVIATION = ofSpread(2, Math.sqrt);

/** For aggregates whose per-series values cannot be folded, so their underlying state is merged instead. */
const JOINED: Folded = { fold: pairwise((value) => value), gathersTogether: true };

/** All aggregates of single series. Their names, numbers and types are in the catalog of the `sql` package. */
const AGGREGATES: Readonly<Record<Exclude<AggregateName, CollectedName>, Aggregate>> = {
  count: {
    value: ({ statistics }) => statistics.count,
    withoutPoints: 0,
    ignoresExtremes: true,
    byLevel: { fold: pairwise(plus) },
  },
  sum: {
    value: ({ statistics }) => sumOf(statistics),
    ignoresExtremes: true,
    byLevel: { fold: summed },
  },
  avg: {
    value: ({ statistics }) => sumOf(statistics) / statistics.count,
    ignoresExtremes: true,
    byLevel: { parts: ["sum", "count"], compose: ([sum, count]) => Number(sum) / Number(count) },
  },
  min_value: {
    value: ({ statistics, texts }) => extremeOf(texts, "least") ?? statistics.min,
    ofStrings: "texts",
    byLevel: { fold: ofNumbers(lesser, lesserText) },
  },
  max_value: {
    value: ({ statistics, texts }) => extremeOf(texts, "greatest") ?? statistics.max,
    ofStrings: "texts",
    byLevel: { fold: ofNumbers(greater, greaterText) },
  },
  min_time: {
    value: ({ firstBase, statistics }) => firstBase + BigInt(statistics.firstTime),
    byLevel: { fold: ofNumbers(lesser) },
  },
  max_time: {
    value: ({ lastBase, statistics }) => lastBase + BigInt(statistics.lastTime),
    byLevel: { fold: ofNumbers(greater) },
  },
  first_value: {
    value: ({ statistics }) => statistics.first,
    returnsPoints: true,
    ignoresExtremes: true,
    byLevel: { fold: outermost("earliest"), using: ["min_time"] },
  },
  last_value: {
    value: ({ statistics }) => statistics.last,
    returnsPoints: true,
    ignoresExtremes: true,
    byLevel: { fold: outermost("latest"), using: ["max_time"] },
  },
  extreme: {
    value: ({ statistics }) => farther(statistics.min, statistics.max),
    byLevel: { fold: ofNumbers(farther) },
  },
  stddev: DEVIATION,
  stddev_pop: ofSpread(1, Math.sqrt),
  stddev_samp: DEVIATION,
  variance: VARIANCE,
  var_pop: {
    ...ofSpread(1, (variance) => variance),
    byLevel: { fold: spreadFold, using: ["sum", "count"] },
  },
  var_samp: VARIANCE,
  time_duration: {
    value: ({ firstBase, lastBase, statistics }) =>
      lastBase - firstBase + BigInt(statistics.lastTime) - BigInt(statistics.firstTime),
    byLevel: { parts: ["min_time", "max_time"], compose: ([first, last]) => BigInt(last ?? 0) - BigInt(first ?? 0) },
  },
  mode: {
    value: ({ counts }) => counts?.mostFrequent(),
    madeFrom: "counts",
    byLevel: JOINED,
  },
  median: {
    value: ({ ranked }) => ranked?.median(),
    madeFrom: "ranked",
    byLevel: JOINED,
  },
  count_distinct: {
    value: ({ distinct }) => distinct?.count,
    madeFrom: "distinct",
    withoutPoints: 0,
    byLevel: JOINED,
  },
  spread: {
    value: ({ statistics }) => distance(statistics.min, statistics.max),
    byLevel: { parts: ["min_value", "max_value"], compose: ([min, max]) => distance(min, max) },
  },
  time_of_min: {
    value: ({ least }) => least?.time,
    madeFrom: "least",
    byLevel: { fold: timeOfExtreme("least"), using: ["min_value"] },
  },
  time_of_max: {
    value: ({ greatest }) => greatest?.time,
    madeFrom: "greatest",
    byLevel: { fold: timeOfExtreme("greatest"), using: ["max_value"] },
  },
};

/** Returns the definition of a single-series aggregate. Collectors compute the other aggregates. */
export function aggregateOf(name: AggregateName): Aggregate {
  if (isCollected(name)) throw new TypeError(`${name} is computed by a collector`);
  return AGGREGATES[name];
}

/** Returns how GROUP BY LEVEL combines the values of several series. */
export function byLevelOf(name: AggregateName): Folded | Composed {
  return isCollected(name) ? JOINED : AGGREGATES[name].byLevel;
}

/** Returns the partial aggregates that replicas send for an aggregate under GROUP BY LEVEL. */
export function partsOf(name: AggregateName): readonly AggregateName[] {
  const byLevel = byLevelOf(name);
  if ("parts" in byLevel) return byLevel.parts;
  return "fold" in byLevel ? [name, ...(byLevel.using ?? [])] : [name];
}

/** Returns how the values of a partial aggregate are folded. */
export function foldingOf(part: AggregateName): Folded {
  const byLevel = byLevelOf(part);
  if ("fold" in byLevel) return byLevel;
  throw new TypeError(`${part} cannot be folded directly: fold its partial aggregates`);
}

/** True if GROUP BY LEVEL needs the points of all series on one node. */
export function gathersTogether(name: AggregateName): boolean {
  const byLevel = byLevelOf(name);
  return "gathersTogether" in byLevel;
}

/** Returns the summaries that the functions need in addition to statistics. */
export function madeFrom(
  functions: readonly { readonly name: AggregateName }[],
  isString: boolean,
): ReadonlySet<PointsPart> {
  return new Set(functions.flatMap(({ name }) => pointsPartOf(name, isString) ?? []));
}

/** Like `madeFrom`, for one function. */
export function pointsPartOf(name: AggregateName, isString: boolean): PointsPart | undefined {
  if (isCollected(name)) return undefined;
  return AGGREGATES[name].madeFrom ?? (isString ? AGGREGATES[name].ofStrings : undefined);
}

/** True if any of the functions returns stored values. */
export function returnPoints(functions: readonly { readonly name: AggregateName }[]): boolean {
  return functions.some(({ name }) => !isCollected(name) && AGGREGATES[name].returnsPoints === true);
}

/** False if none of the functions uses the least or the greatest value. Finding those costs more than a sum. */
export function needExtremes(functions: readonly { readonly name: AggregateName }[]): boolean {
  return functions.some(({ name }) => isCollected(name) || AGGREGATES[name].ignoresExtremes !== true);
}
