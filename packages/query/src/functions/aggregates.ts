import type { AggregateName } from "@ringtide/sql";
import { type ColumnStatistics, greater, lesser, type Value } from "@ringtide/tsfile";
import { type CollectedName, isCollected } from "./collectors.ts";
import { type Fold, outermost, pairwise, spreadFold, summed } from "./folds.ts";
import type { Spread } from "./spread.ts";
import { extremeOf, greaterText, lesserText, type TextExtremes } from "./text-extremes.ts";
import type { ValueCounts } from "./value-counts.ts";

/** All points of a series in a window. The first and the last time each count from the start of their own era. */
export interface Gathered {
  readonly firstBase: bigint;
  readonly lastBase: bigint;
  readonly statistics: ColumnStatistics;
  /** These are there only for functions that are made from them. */
  readonly spread?: Spread;
  readonly counts?: ValueCounts;
  readonly texts?: TextExtremes;
}

/** What is made of the points one by one, because their statistics do not tell it. */
export type PointsPart = "spread" | "counts" | "texts";

/** What an aggregate does, wherever it runs. */
export interface Aggregate {
  /** Its value in a window that has points. All functions of a series share one pass over its rows. */
  readonly value: (window: Gathered) => Value | undefined;
  /** It is made from this, too. Left out: the statistics of blocks are enough. */
  readonly madeFrom?: PointsPart;
  /** The same for texts and BOOLEAN. */
  readonly ofStrings?: PointsPart;
  /** Its value in a window without points. Left out: none. */
  readonly withoutPoints?: Value;
  /** It returns values of the series themselves, which may be long texts. */
  readonly returnsPoints?: true;
  readonly byLevel: Folded | Composed;
}

/** GROUP BY LEVEL folds the values of several series. */
export interface Folded {
  readonly fold: (rows: number) => Fold;
  /** Other functions whose values the fold needs, too. */
  readonly using?: readonly AggregateName[];
  /** Values cannot be folded: the points of all series have to be gathered together. */
  readonly gathersTogether?: true;
}

/** GROUP BY LEVEL folds other functions, and makes the value of theirs. */
export interface Composed {
  readonly parts: readonly AggregateName[];
  readonly compose: (parts: readonly Value[]) => Value | undefined;
}

/** Functions take and return numbers of one type: INT64 as bigints, all other types as numbers. */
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

/** The value that is farther from 0; of two, the positive one. */
function farther<T extends number | bigint>(a: T | undefined, b: T | undefined): T | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const [low, high]: readonly [T, T] = a < b ? [a, b] : [b, a];
  return -low > high ? low : high;
}

/** Functions of the spread need at least `least` points. */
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

/** The values of several series are of no use: what they are made of is joined. */
const JOINED: Folded = { fold: pairwise((value) => value), gathersTogether: true };

/** All aggregates of single series. Their names, numbers and types stand in the catalogue of the package sql. */
const AGGREGATES: Readonly<Record<Exclude<AggregateName, CollectedName>, Aggregate>> = {
  count: {
    value: ({ statistics }) => statistics.count,
    withoutPoints: 0,
    byLevel: { fold: pairwise(plus) },
  },
  sum: {
    value: ({ statistics }) => sumOf(statistics),
    byLevel: { fold: summed },
  },
  avg: {
    value: ({ statistics }) => sumOf(statistics) / statistics.count,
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
    byLevel: { fold: outermost("earliest"), using: ["min_time"] },
  },
  last_value: {
    value: ({ statistics }) => statistics.last,
    returnsPoints: true,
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
};

/** What an aggregate of a series does. Others are made by collectors. */
export function aggregateOf(name: AggregateName): Aggregate {
  if (isCollected(name)) throw new TypeError(`${name} is made of rows`);
  return AGGREGATES[name];
}

/** What GROUP BY LEVEL does with the values of several series. */
export function byLevelOf(name: AggregateName): Folded | Composed {
  return isCollected(name) ? JOINED : AGGREGATES[name].byLevel;
}

/** The functions that replicas send of a function for GROUP BY LEVEL. */
export function partsOf(name: AggregateName): readonly AggregateName[] {
  const byLevel = byLevelOf(name);
  if ("parts" in byLevel) return byLevel.parts;
  return "fold" in byLevel ? [name, ...(byLevel.using ?? [])] : [name];
}

/** How the values of a part are folded. */
export function foldingOf(part: AggregateName): Folded {
  const byLevel = byLevelOf(part);
  if ("fold" in byLevel) return byLevel;
  throw new TypeError(`${part} is folded by its parts`);
}

/** True when GROUP BY LEVEL needs the points of all series at one place. */
export function gathersTogether(name: AggregateName): boolean {
  const byLevel = byLevelOf(name);
  return "gathersTogether" in byLevel;
}

/** What the functions are made from, besides the statistics of the points. */
export function madeFrom(
  functions: readonly { readonly name: AggregateName }[],
  isString: boolean,
): ReadonlySet<PointsPart> {
  const aggregates = functions.flatMap(({ name }) => (isCollected(name) ? [] : [AGGREGATES[name]]));
  return new Set(aggregates.flatMap((one) => one.madeFrom ?? (isString ? one.ofStrings : undefined) ?? []));
}

/** True when one of the functions returns values of the series themselves. */
export function returnPoints(functions: readonly { readonly name: AggregateName }[]): boolean {
  return functions.some(({ name }) => !isCollected(name) && AGGREGATES[name].returnsPoints === true);
}
