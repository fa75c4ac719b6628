/* The definitions of all aggregates. Their names, numbers and types are in the catalog of the `sql` package. */

import type { AggregateName } from "@ringtide/sql";
import {
  type Column,
  columnFromValues,
  DataType,
  hasBit,
  rowNumbers,
  rowsOf,
  SeriesType,
  storedType,
  type Value,
  valuesIn,
} from "@ringtide/tsfile";
import { integratesIntervals } from "../held-model.ts";
import { type Hold, InputAccumulators, InputRows } from "./accumulator.ts";
import { Count, EndPoint, Extreme, ExtremePoint, type Sign, Sum, Variance, WeightedSum } from "./array-accumulators.ts";
import { Correlation } from "./correlation.ts";
import { doublesOf, NumberWriter } from "./numbers.ts";
import {
  Area,
  type CellObject,
  DistinctValues,
  FilledRows,
  IntervalArea,
  ObjectAccumulator,
  RankedValues,
  TrueRuns,
  ValueAtExtreme,
  ValueCounts,
} from "./object-accumulators.ts";

/** Returns the results of some cells as a column. */
export type Finish = (cells: Uint32Array, type: SeriesType) => Column;

/** Requests the accumulators that a function needs, and returns how its result is read from them. */
type Accumulate = (input: InputAccumulators) => Finish;

/** A column of partial results. Row i belongs to row `targets[i]` of the merged column, or else to row i. */
interface PartialColumn {
  readonly values: Column;
  /** The columns of `usedPartsOf`. */
  readonly using: readonly Column[];
  readonly targets?: Uint32Array | undefined;
}

/** Merges partial results. `rows` has the numbers of the merged rows, from 0. */
type Merge = (sources: readonly PartialColumn[], rows: Uint32Array, type: SeriesType) => Column;

type Compose = (parts: readonly Column[], type: SeriesType) => Column;

/** An aggregate whose results for several series or groups can be merged. */
interface MergedAggregate {
  readonly accumulate: Accumulate;
  readonly merge: Merge;
  /** Other aggregates whose results `merge` also needs. */
  readonly using?: readonly AggregateName[];
}

/** An aggregate that is computed from other, merged aggregates if its points are in several series or groups. */
interface ComposedAggregate {
  readonly accumulate: Accumulate;
  readonly parts: readonly AggregateName[];
  readonly compose: Compose;
}

/** An aggregate with an object per cell. It has no partial results, so one node must read all its points. */
interface ObjectAggregate {
  readonly create: (call: {
    readonly type: DataType;
    readonly parameters: ReadonlyMap<string, string>;
    readonly hold: Hold;
  }) => CellObject;
  /** Set if it has parameters or several inputs, which a fragment cannot express. */
  readonly needsCoordinator?: true;
  /** Set if the result of a window depends on the points of other windows. */
  readonly spansWindows?: true;
}

/** `using` and `parts` determine the columns of messages between nodes, so those of a release must not change. */
type Aggregate = MergedAggregate | ComposedAggregate | ObjectAggregate;

const MIN: Sign = -1;
const MAX: Sign = 1;

const AGGREGATES: Readonly<Record<AggregateName, Aggregate>> = {
  count: { accumulate: count, merge: mergeCounts },
  sum: selfMerging(sum("sum")),
  avg: { accumulate: sum("mean"), parts: ["sum", "count"], compose: divide },
  min_value: selfMerging(extremeValue(MIN)),
  max_value: selfMerging(extremeValue(MAX)),
  extreme: selfMerging(fromBothEnds(extremeValue, rowByRow(fartherFromZero))),
  spread: {
    accumulate: fromBothEnds(extremeValue, rowByRow(distance)),
    parts: ["min_value", "max_value"],
    compose: rowByRow(distance),
  },
  min_time: { accumulate: endTime(MIN), merge: aggregatePartials(extremeValue(MIN)) },
  max_time: { accumulate: endTime(MAX), merge: aggregatePartials(extremeValue(MAX)) },
  time_duration: {
    accumulate: fromBothEnds(endTime, rowByRow(duration)),
    parts: ["min_time", "max_time"],
    compose: rowByRow(duration),
  },
  first_value: endValue(MIN, "min_time"),
  last_value: endValue(MAX, "max_time"),
  time_of_min: timeOfExtreme(MIN, "min_value"),
  time_of_max: timeOfExtreme(MAX, "max_value"),
  var_pop: { accumulate: variance("population").accumulate, merge: mergeVariances, using: ["sum", "count"] },
  var_samp: variance("sample"),
  variance: variance("sample"),
  stddev_pop: variance("population", Math.sqrt),
  stddev_samp: variance("sample", Math.sqrt),
  stddev: variance("sample", Math.sqrt),
  // The inputs of these six come from `operators/held`, which also converts their results to seconds.
  time_weighted_avg: { accumulate: weighted("mean"), merge: mergeWeightedMeans, using: ["duration"] },
  duration: { accumulate: weighted("length"), merge: aggregatePartials(sum("sum")) },
  duration_if: { accumulate: weighted("sum"), merge: aggregatePartials(sum("sum")) },
  increase: selfMerging(sum("sum")),
  consumption: selfMerging(sum("sum")),
  rate: selfMerging(sum("sum")),
  mode: { create: ({ type, hold }) => new ValueCounts(hold, type === DataType.BOOLEAN) },
  median: { create: ({ hold }) => new RankedValues(hold, "median") },
  count_distinct: { create: ({ hold }) => new DistinctValues(hold) },
  percentile: {
    create: ({ type, parameters, hold }) =>
      new RankedValues(hold, Number(parameters.get("percent")), type === DataType.INT64),
    needsCoordinator: true,
  },
  integral: {
    create: ({ parameters }) => (integratesIntervals(parameters) ? new IntervalArea(parameters) : new Area(parameters)),
    needsCoordinator: true,
    spansWindows: true,
  },
  count_if: { create: ({ parameters }) => new TrueRuns(parameters), needsCoordinator: true },
  count_time: { create: () => new FilledRows(), needsCoordinator: true },
  corr: { create: () => new Correlation(), needsCoordinator: true },
  max_by: { create: () => new ValueAtExtreme(true), needsCoordinator: true },
  min_by: { create: () => new ValueAtExtreme(false), needsCoordinator: true },
};

/** Adds the accumulators of a call to those of its input. For `others`, see `AggregateCall.otherSeries`. */
export function accumulate(
  name: AggregateName,
  parameters: ReadonlyMap<string, string> | undefined,
  input: InputAccumulators,
  others: readonly InputAccumulators[] = [],
): Finish {
  const aggregate = AGGREGATES[name];
  if ("accumulate" in aggregate) return aggregate.accumulate(input);
  const call = { type: storedType(input.type), parameters: parameters ?? new Map<string, string>() };
  const key = JSON.stringify([name, call.type, ...call.parameters]);
  const create = (): ObjectAccumulator =>
    new ObjectAccumulator((hold) => aggregate.create({ ...call, hold }), input.hold);
  const own = input.shared(key, create);
  const ofOthers = others.map((other) => other.shared(key, create));
  return (cells, type) => own.finish(cells, type, ofOthers);
}

export function needsCoordinator(name: AggregateName): boolean {
  return "needsCoordinator" in AGGREGATES[name];
}

export function spansWindows(name: AggregateName): boolean {
  return "spansWindows" in AGGREGATES[name];
}

/** True if the function has no partial results, so that one node must read the points of all its series. */
export function needsAllPoints(name: AggregateName): boolean {
  return "create" in AGGREGATES[name];
}

/** True if the result may depend on the order in which the rows arrive. */
export function needsOrderedRows(name: AggregateName): boolean {
  return needsAllPoints(name) && !["median", "percentile", "count_distinct", "corr"].includes(name);
}

/** Returns the partial aggregates that replicas send for a level or a tag set. */
export function partsOf(name: AggregateName): readonly AggregateName[] {
  const aggregate = AGGREGATES[name];
  return "parts" in aggregate ? aggregate.parts : [name, ...usedPartsOf(name)];
}

/** Returns the other partial aggregates that are needed to merge this one. */
export function usedPartsOf(name: AggregateName): readonly AggregateName[] {
  const aggregate = AGGREGATES[name];
  return "merge" in aggregate ? (aggregate.using ?? []) : [];
}

/** Merges columns of one partial aggregate into `rows` values of `type`. The sources may have narrower types. */
export function mergePartials(
  name: AggregateName,
  type: SeriesType,
  rows: number,
  sources: readonly PartialColumn[],
): Column {
  const aggregate = AGGREGATES[name];
  const only = sources.length === 1 && sources[0]?.targets === undefined ? sources[0]?.values : undefined;
  if (only?.type === storedType(type) && rowsOf(only) === rows) return only;
  if (!("merge" in aggregate)) throw new TypeError(`${name} is not a partial aggregate`);
  return aggregate.merge(sources, rowNumbers(0, rows), type);
}

/** Computes an aggregate from the merged columns of `partsOf`. */
export function finishPartials(name: AggregateName, type: SeriesType, parts: readonly Column[]): Column {
  const aggregate = AGGREGATES[name];
  if ("compose" in aggregate) return aggregate.compose(parts, type);
  const own = parts[0] as Column;
  if (own.type === storedType(type)) return own;
  // A count arrives as DOUBLE in a `SetsMessage`.
  const values = doublesOf(own);
  const out = new NumberWriter(type, values.length);
  for (let row = 0; row < values.length; row++) if (hasBit(own.present, row)) out.set(row, values[row] as number);
  return out.column();
}

/** True for types whose minimum and maximum are not in the block statistics. */
export function isRankedByRows(type: SeriesType): boolean {
  return type === SeriesType.STRING || type === DataType.TEXT || type === DataType.BOOLEAN;
}

function count(input: InputAccumulators): Finish {
  const counts = input.find<Sum>("sum") ?? input.shared("count", () => new Count());
  return (cells, type) => counts.counts(cells, type);
}

function mergeCounts(sources: readonly PartialColumn[], rows: Uint32Array, type: SeriesType): Column {
  // In a `SetsMessage`, a count that no source has is null, and one of 0 is not.
  if (type === DataType.DOUBLE) return aggregatePartials(sum("sum"))(sources, rows, type);
  const counts = new Count();
  counts.resize(rows.length);
  for (const { values, targets = rows } of sources) counts.addPartials(values, targets);
  return counts.counts(rows, type);
}

function sum(result: "sum" | "mean"): Accumulate {
  return (input) => {
    const sums = input.shared("sum", () => new Sum());
    return (cells) => sums.finish(cells, result);
  };
}

function weighted(result: "sum" | "length" | "mean"): Accumulate {
  return (input) => {
    const sums = input.shared("weighted sum", () => new WeightedSum());
    return (cells) => sums.finish(cells, result);
  };
}

function mergeWeightedMeans(sources: readonly PartialColumn[], rows: Uint32Array): Column {
  const sums = new WeightedSum();
  sums.resize(rows.length);
  for (const { values, using, targets = rows } of sources) sums.addPartials(values, using[0] as Column, targets);
  return sums.finish(rows, "mean");
}

function divide(parts: readonly Column[], type: SeriesType): Column {
  const { present } = parts[0] as Column;
  const sums = doublesOf(parts[0] as Column);
  const counts = doublesOf(parts[1] as Column);
  const out = new NumberWriter(type, sums.length);
  for (let row = 0; row < sums.length; row++)
    if (hasBit(present, row)) out.set(row, (sums[row] as number) / (counts[row] as number));
  return out.column();
}

function extremeValue(sign: Sign): Accumulate {
  return (input) => {
    const extremes = input.shared(sign === MIN ? "min" : "max", () =>
      isRankedByRows(input.type) ? new ExtremePoint(sign, input.hold) : new Extreme(sign),
    );
    return (cells, type) => extremes.finish(cells, type);
  };
}

function timeOfExtreme(sign: Sign, value: AggregateName): MergedAggregate {
  return {
    accumulate: (input) => {
      const points = input.shared(`point of ${value}`, () => new ExtremePoint(sign, input.hold));
      return (cells) => points.times(cells);
    },
    using: [value],
    merge: (sources, rows) => {
      const points = new ExtremePoint(sign, chargeNothing);
      points.resize(rows.length);
      for (const { values: times, using, targets = rows } of sources)
        points.addPoints(using[0] as Column, times, targets);
      return points.times(rows);
    },
  };
}

function endPoints(input: InputAccumulators, sign: Sign): EndPoint {
  return input.shared(sign === MIN ? "first" : "last", () => new EndPoint(sign, input.hold));
}

function endTime(sign: Sign): Accumulate {
  return (input) => {
    const points = endPoints(input, sign);
    return (cells) => points.times(cells);
  };
}

function endValue(sign: Sign, time: AggregateName): MergedAggregate {
  return {
    accumulate: (input) => {
      const points = endPoints(input, sign);
      points.keepsValues = true;
      return (cells, type) => points.finish(cells, type);
    },
    using: [time],
    merge: (sources, rows, type) => {
      const points = new EndPoint(sign, chargeNothing);
      points.keepsValues = true;
      points.resize(rows.length);
      for (const { values, using, targets = rows } of sources) points.addPoints(values, using[0] as Column, targets);
      return points.finish(rows, type);
    },
  };
}

function variance(of: "population" | "sample", transform = (value: number): number => value): ComposedAggregate {
  const resultOf = (squares: number, points: number): number | undefined => {
    const degreesOfFreedom = of === "sample" ? points - 1 : points;
    return degreesOfFreedom > 0 ? transform(squares / degreesOfFreedom) : undefined;
  };
  return {
    accumulate: (input) => {
      const variances = input.shared("variance", () => new Variance());
      return (cells) => variances.finish(cells, resultOf);
    },
    parts: ["var_pop", "sum", "count"],
    compose: rowByRow((ofPopulation, _sum, points) => resultOf(Number(ofPopulation) * Number(points), Number(points))),
  };
}

function mergeVariances(sources: readonly PartialColumn[], rows: Uint32Array): Column {
  const variances = new Variance();
  variances.resize(rows.length);
  for (const { values, using, targets = rows } of sources) variances.addPartials(values, targets, using);
  return variances.finish(rows, (squares, points) => (points > 0 ? squares / points : undefined));
}

/** The maximum wins a tie. */
function fartherFromZero(min: Value, max: Value): Value {
  return min === max || -(min as number | bigint) > (max as number | bigint) ? min : max;
}

/** Subtracts INT64 values before converting them, so that close values lose no precision. */
function distance(min: Value, max: Value): number {
  return typeof min === "bigint" && typeof max === "bigint" ? Number(max - min) : Number(max) - Number(min);
}

function duration(first: Value, last: Value): bigint {
  return BigInt(last) - BigInt(first);
}

/** Defines a function of the least and the greatest value, or of the first and the last time. */
function fromBothEnds(end: (sign: Sign) => Accumulate, compose: Compose): Accumulate {
  return (input) => {
    const low = end(MIN)(input);
    const high = end(MAX)(input);
    return (cells, type) => compose([low(cells, input.type), high(cells, input.type)], type);
  };
}

/** Applies a function to each row in which no part is null. */
function rowByRow(resultOf: (...parts: Value[]) => Value | undefined): Compose {
  return (parts, type) => {
    const columns = parts.map(valuesIn);
    const results = Array.from(columns[0] ?? [], (_, row) => {
      const values = columns.map((column) => column[row] ?? null);
      return values.every((value) => value !== null) ? resultOf(...values) : undefined;
    });
    return columnFromValues(type, results);
  };
}

/** Defines an aggregate that merges its own results, as a sum of sums does. */
function selfMerging(own: Accumulate): MergedAggregate {
  return { accumulate: own, merge: aggregatePartials(own) };
}

/** Merges partial results by aggregating them like points. The function must not depend on their times. */
function aggregatePartials(outer: Accumulate): Merge {
  return (sources, rows, type) => {
    const input = new InputAccumulators(type, chargeNothing);
    const finish = outer(input);
    for (const accumulator of input.all) accumulator.resize(rows.length);
    const maxRows = sources.reduce((max, { values }) => Math.max(max, rowsOf(values)), 0);
    const times = { base: 0n, offsets: new Float64Array(maxRows) };
    const from = rowNumbers(0, maxRows);
    const to = rowNumbers(1, maxRows + 1);
    for (const { values, targets = rows } of sources)
      input.update(new InputRows([values], times, { count: rowsOf(values), ids: targets, from, to }));
    return finish(rows, type);
  };
}

/** A merge retains no more text than its sources have, and only until it returns. */
function chargeNothing(): void {}
