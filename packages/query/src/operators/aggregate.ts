import { RingtideError } from "@ringtide/common";
import { entryOf, nodesOfTarget, type RowWindows, resultTypeOf } from "@ringtide/sql";
import { DataType, SeriesType, seriesTypeNamed, typeName } from "@ringtide/tsfile";
import { withNulls } from "../columns.ts";
import { splitLastNode } from "../expressions/held.ts";
import {
  fromPathsOf,
  hasSeveralMatches,
  jointMatch,
  keepLongestFromPath,
  levelMatch,
  type Matched,
} from "../expressions/matches.ts";
import { type NameStyle, nameOf } from "../expressions/name.ts";
import { Accumulators, type AggregateCall } from "../functions/accumulators.ts";
import { needsAllPoints, needsCoordinator, spansWindows } from "../functions/aggregates.ts";
import { keepsFloats } from "../functions/kernel.ts";
import { integratesIntervals, LENGTH_ITEM } from "../held-model.ts";
import {
  type AggregateColumn,
  type AggregateItem,
  type AggregateLevelsStep,
  type AggregateOfComputed,
  type AggregateStep,
  type OperandColumn,
  type PartSeries,
  type ResolvedSeries,
  type RowColumn,
  type Rows,
  type Source,
  WHOLE,
  type WindowsStep,
} from "../model.ts";
import { filterPartitions, type PartitionedBatch, startOf } from "../partitions.ts";
import { ALL_TIMES } from "../ranges.ts";
import { sourceOfColumn } from "../series.ts";
import type { WindowSpec } from "../window-spec.ts";
import {
  aggregateColumns,
  aggregateTypeOf,
  columnKey,
  levelKey,
  levelOfDevice,
  seriesKey,
} from "./aggregate-columns.ts";
import { combinedType } from "./common-type.ts";
import { type Combination, operandCombinations } from "./computed-columns.ts";
import type { StepContext } from "./context.ts";
import { lacksAllOperands, type ReadColumn } from "./held/combinations.ts";
import { mergeAggregates, nameAtLevel } from "./level.ts";
import { rowsPerBatch } from "./merge.ts";
import { DataDrivenWindows, placeOfDecider } from "./row-windows.ts";
import { type CompleteCells, TimeWindows, type Windowing, windowedBatches } from "./time-windows.ts";
import { Episodes, keyPlaces, ValueGroups } from "./value-groups.ts";
import { windowGrid, windowsOrRange } from "./window-grid.ts";

/* The coordinator's aggregate operator, for whatever the replicas cannot aggregate. */

/** A result column, and the call that computes it. */
export interface Output {
  readonly column: RowColumn;
  readonly call: AggregateCall;
  /** If set, the end of each episode replaces the result of the call. */
  readonly isEpisodeEnd?: true;
}

/** What one call aggregates: a column, or a combination of columns. */
interface Argument extends Pick<AggregateCall, "inputs" | "parameters"> {
  /** For a combination, this column is not in the batches. */
  readonly column: RowColumn;
}

type Windows = Pick<AggregateStep, "windows" | "descending" | "isSparse" | "keys" | "partitionKeys"> &
  Partial<Pick<AggregateStep, "decider" | "lastPoint">>;

/** The maximum values (rows × columns) of a result batch, which take a few milliseconds to compute. */
const MAX_BATCH_VALUES = 65_536;

/** Aggregates computed columns, separately in each partition. */
export function aggregateRows(rows: Rows, step: AggregateStep | AggregateLevelsStep, run: StepContext): Rows {
  if ("levels" in step) return aggregateLevels(rows, step, run);
  const ofItems = step.items.map((aggregate) => argumentsOf(aggregate, rows.columns));
  const outputs = step.items.flatMap(({ name, called, parameters, role }, item) =>
    (ofItems[item] ?? []).map(({ column: input, inputs }): Output => {
      const { key, prefix = 0, operands = [], needsFirstOperand, match } = input;
      const { takes, result } = entryOf(name);
      const read = inputs.map((at) => rows.columns[at] as RowColumn);
      // Both check the same types, but clients know the wording of their errors.
      const type =
        step.isSparse === true
          ? checkedType({ name, parameters }, read.slice(0, takes.length))
          : aggregateTypeOf(name, asSeries(input, item), run.source.rules.ranksAnyType && !isDataDriven(step.windows));
      const isMissing = result === "input" && read.some((one) => one.isMissing === true);
      const column = {
        name: role === "key" ? key : `${called}(${key})`,
        type,
        aggregate: name,
        item,
        key,
        prefix,
        operands,
        needsFirstOperand,
        isMissing,
        hasFloats: keepsFloats(name, read[0]),
        match,
      };
      const call = { name, inputs, parameters, type };
      if (role === "end" && step.windows?.kind === "episode")
        return { column: { ...column, type: SeriesType.TIMESTAMP }, call, isEpisodeEnd: true };
      // count_time(*) counts the rows of all series together, so none of them is its source.
      const hasOwnSource = name === "count_time" && step.isSparse !== true;
      return { column: hasOwnSource ? { ...column, source: key } : column, call };
    }),
  );
  // The checks of keys and deciders have more specific messages.
  const result = computeOutputs(rows, outputs, step, run);
  checkOneDevice(rows.columns, step);
  return result;
}

function checkOneDevice(columns: readonly RowColumn[], { oneDevice }: AggregateStep): void {
  if (oneDevice === undefined) return;
  const paths = fromPathsOf(columns);
  // Several paths of FROM may match the same device.
  const deviceOf = ({ match }: RowColumn) => ({ match: levelMatch(match, (path) => path) });
  if (oneDevice.isFiltered ? !hasSeveralMatches(columns.map(deviceOf)) : paths.length <= 1) return;
  const examples = paths.length > 1 ? `, such as ${paths[0]} and ${paths[1]}` : "";
  throw new RingtideError(
    "SQL_SEMANTIC",
    `${oneDevice.part} needs the rows of one device, but finds several${examples}: add ALIGN BY DEVICE`,
  );
}

/** Aggregates series that are aligned by time into the columns that replicas would send for the step. */
export function windowsOfRows(rows: Rows, step: WindowsStep, run: StepContext): Rows {
  const read = rows.columns.flatMap(({ series }, at) =>
    series === undefined ? [] : [{ series, key: seriesKey(series, step.levels), inputs: [at] }],
  );
  return computeOutputs(rows, seriesOutputs(step.items, read, step.levels !== undefined, run.source), step, run);
}

function computeOutputs(rows: Rows, outputs: readonly Output[], windows: Windows, run: StepContext): Rows {
  const columns = outputs.map(({ column }) => column);
  const calls = outputs.map(({ call }) => call);
  const types = rows.columns.map(({ type }) => type);
  const accumulators = new Accumulators(calls, types, (bytes, advice) => run.budget.reserve(bytes, advice));
  const finish = ({ batch, cells }: CompleteCells): readonly PartitionedBatch[] => {
    const all = { ...batch, columns: accumulators.finish(cells) };
    if (windowing instanceof Episodes)
      all.columns = all.columns.map((column, at) => (outputs[at]?.isEpisodeEnd ? windowing.endsOf(cells) : column));
    const result = batch.series === undefined ? all : withoutMissingSeries(all, columns, run.source);
    return result.rows === 0 ? [] : [result];
  };
  const windowing = windowingOf(accumulators, calls, rows.columns, windows, run);
  return { ...rows, columns, batches: windowedBatches(rows.batches, windowing, finish, run.pacer) };
}

/** The query memory for each data-driven window and call that is computed at a time. */
const BYTES_PER_WINDOW = 4096;
const MAX_RUNS = 2048;

function windowingOf(
  accumulators: Accumulators,
  calls: readonly AggregateCall[],
  inputs: readonly RowColumn[],
  { windows, decider, keys, partitionKeys, lastPoint, descending, isSparse = false }: Windows,
  { budget, source }: StepContext,
): Windowing {
  const maxRows = rowsPerBatch(calls.length, MAX_BATCH_VALUES);
  const maxRuns = Math.min(MAX_RUNS, maxRows, Math.ceil(budget.maxBytes / BYTES_PER_WINDOW / calls.length));
  const places = keys === undefined ? [] : keyPlaces(inputs, keys, source.keepsMissing === true);
  if (windows?.kind === "episode") {
    const subject = places.findIndex((at) => inputs[at]?.item === decider);
    const grid = source.windows && windowGrid(source.windows);
    return new Episodes(accumulators, {
      grid,
      inputs,
      keys: places,
      maxRuns,
      subject,
      isCondition: windows.isCondition,
      lastPoint,
    });
  }
  if (isDataDriven(windows)) {
    return new DataDrivenWindows(accumulators, windows, placeOfDecider(inputs, windows, decider), maxRuns);
  }
  const grid = windowsOrRange(windows, isSparse ? ALL_TIMES : source.range);
  // Time in which nothing holds would otherwise become a group of only nulls.
  const skipsEmptyRows = places.length > 0 && inputs.some(({ operands }) => operands?.[0]?.item === LENGTH_ITEM);
  const countsRuns = calls.some(({ name }) => name === "count_if");
  if (keys !== undefined)
    return new ValueGroups(accumulators, {
      inputs,
      keys: places,
      maxRuns,
      grid,
      descending,
      budget,
      skipsEmptyRows,
      partitionKeys,
      isOneGroup: partitionKeys === 0 && keys.length === 0 && !isSparse,
      interrupt: countsRuns ? accumulators.interrupt.bind(accumulators) : undefined,
    });
  const links = windows !== undefined && calls.some(({ name }) => spansWindows(name)) && grid.isAdjacent;
  const order = descending ? "descending" : "ascending";
  return new TimeWindows(accumulators, {
    grid,
    output: isSparse ? "sparse" : order,
    isOnePartition: !isSparse && !source.byDevice,
    maxRows,
    budget,
    link: links ? accumulators.link.bind(accumulators) : undefined,
  });
}

function isDataDriven(windows: WindowSpec | RowWindows | undefined): windows is RowWindows {
  return windows !== undefined && windows.kind !== "regular" && windows.kind !== "listed";
}

/**
 * True if an operand is one of a device's series. The name is not enough: it may be an alias that another item selected,
 * and `*` does not match aliases.
 */
function isAmong({ item, key }: OperandColumn, series: ReadonlyMap<string, PartSeries>, { items }: Source): boolean {
  // Only a reference series is named by its path, and every device has it.
  if (key.startsWith("root.")) return true;
  return items[item]?.patterns.some((pattern) => series.get(key)?.patterns.includes(pattern)) === true;
}

/** Sets a column to null, even a count, for devices that have none of its series. A device without any has no rows. */
function withoutMissingSeries(
  batch: PartitionedBatch,
  columns: readonly RowColumn[],
  source: Source,
): PartitionedBatch {
  const ofKinds = new Map<readonly PartSeries[], readonly boolean[]>();
  for (const series of new Set(batch.series)) {
    const byName = new Map(series.map((one) => [one.measurement, one]));
    ofKinds.set(
      series,
      columns.map(({ operands = [], needsFirstOperand }) =>
        (needsFirstOperand ? operands.slice(0, 1) : operands).some((one) => isAmong(one, byName, source)),
      ),
    );
  }
  const maskOf = (test: (hasSeries: readonly boolean[]) => boolean): Uint8Array => {
    const mask = new Uint8Array(batch.rows).fill(1);
    if (ofKinds.values().every(test)) return mask;
    for (const [at, series] of batch.series?.entries() ?? [])
      if (!test(ofKinds.get(series) ?? [])) mask.fill(0, startOf(batch, at), batch.ends[at]);
    return mask;
  };
  // An expression of only times and constants has a value for every device.
  const values = batch.columns.map((column, at) =>
    columns[at]?.operands?.length === 0
      ? column
      : withNulls(
          column,
          maskOf((hasSeries) => hasSeries[at] === true),
        ),
  );
  return filterPartitions(
    { ...batch, columns: values, series: undefined },
    maskOf((hasSeries) => hasSeries.includes(true)),
  );
}

/** Lists the columns that an aggregate is applied to, or their combinations. */
function argumentsOf(aggregate: AggregateOfComputed, columns: readonly RowColumn[]): readonly Argument[] {
  const { name, parameters, shownParameters = written(parameters), text } = aggregate;
  const lists = aggregate.inputs.map((input) =>
    columns.flatMap((column, at) => (column.item === input ? [{ ...column, at }] : [])),
  );
  const all = lists.flat();
  if (entryOf(name).reads !== undefined || integratesIntervals(parameters)) {
    const [values = [], lengths = []] = lists;
    return values.map((column) => {
      checkedType(aggregate, [column]);
      const key = [column.key, ...shownParameters].join(", ");
      return { column: { ...column, key }, inputs: [column, ...lengths].map(({ at }) => at), parameters };
    });
  }
  if (all.length === 0 || !needsCoordinator(name)) return all.map((column) => ({ column, inputs: [column.at] }));
  const combine = aggregate.isPerDevice === true ? combinationsWithinDevices : operandCombinations;
  const combinations: Iterable<Combination> = name === "count_time" ? [{ operands: all, prefix: 0 }] : combine(lists);
  return Array.from(combinations, ({ operands: read, prefix }): Argument => {
    if (text === undefined) checkedType(aggregate, read);
    const key = text ?? [...read.map((column) => column.key), ...shownParameters].join(", ");
    const type = read[0]?.type ?? DataType.TEXT;
    const operands = read.flatMap((column) => column.operands ?? []);
    const column = { name: key, key, aggregate: undefined, item: WHOLE, type, operands, prefix };
    const isMissing = read.some((one) => one.isMissing === true);
    return { column: { ...column, isMissing, match: jointMatch(read) }, inputs: read.map(({ at }) => at), parameters };
  });
}

/** Pairs the columns that are computed from one and the same device, so that a level pools only such pairs. */
function* combinationsWithinDevices([
  firsts = [],
  seconds = [],
]: readonly (readonly ReadColumn[])[]): Generator<Combination> {
  const deviceOf = ({ operands = [] }: ReadColumn): string | undefined => {
    const [device, other] = new Set(
      operands.map(({ key }) => (key.startsWith("root.") ? splitLastNode(key).parent : "")),
    );
    return other === undefined ? device : undefined;
  };
  const partners = Map.groupBy(seconds, deviceOf);
  partners.delete(undefined);
  for (const first of firsts)
    for (const second of partners.get(deviceOf(first)) ?? [])
      yield { operands: [first, second], prefix: first.prefix ?? 0 };
}

/** Returns the result type. Throws SQL_SEMANTIC if the aggregate does not support the types of the columns. */
function checkedType(
  { name, parameters }: Pick<AggregateOfComputed, "name" | "parameters">,
  columns: readonly RowColumn[],
): SeriesType {
  const typed = columns.map(({ type, key }) => ({ type: typeName(type), name: key }));
  return seriesTypeNamed(resultTypeOf(name, typed, parameters));
}

/** Formats the parameters as written. The `keep` parameter of count_if comes first, without its name. */
function written(parameters: ReadonlyMap<string, string>): readonly string[] {
  const { keep = [], others = [] } = Object.groupBy(parameters, ([key]) => (key === "keep" ? "keep" : "others"));
  return [
    ...keep.map(([, value]) => (value.startsWith(">=") ? value.slice(2) : `KEEP${value}`)),
    ...others.map(([key, value]) => `"${key}"="${value}"`),
  ];
}

/** Presents a computed column as a series that matches one pattern. */
export function asSeries({ key, type }: RowColumn, pattern: number): ResolvedSeries {
  return { path: key, device: "", measurement: key, type, patterns: [pattern] };
}

interface SeriesArgument extends Omit<Argument, "column"> {
  readonly series: ResolvedSeries;
  /** The series' path, or its level name. */
  readonly key: string;
}

/**
 * Returns a column for each function and series. By level, these are partial aggregates, and a function that has none
 * gets one column for all series with the same key.
 */
function seriesOutputs(
  items: readonly AggregateItem[],
  read: readonly SeriesArgument[],
  isByLevel: boolean,
  { rules }: Source,
): Output[] {
  const argumentOf = ({ series }: AggregateColumn): SeriesArgument => read[series] as SeriesArgument;
  const columns = aggregateColumns(
    items,
    read.map(({ series }) => series),
    isByLevel,
    rules.ranksAnyType,
  );
  const groups = Map.groupBy(columns, (column, at) =>
    isByLevel && needsAllPoints(column.name) ? columnKey(column.item, column.name, argumentOf(column).key) : at,
  );
  return Array.from(groups.values(), ([first, ...others]): Output => {
    const { name, item, type: firstType } = first as AggregateColumn;
    const { key, inputs, parameters } = argumentOf(first as AggregateColumn);
    const type = others.reduce(
      (known, other) => combinedType(`${name}(${key})`, known, other.type, name === "percentile"),
      firstType,
    );
    return {
      column: { name: key, aggregate: name, item, type, key },
      call: { name, type, inputs, parameters, otherSeries: others.map((other) => argumentOf(other).inputs) },
    };
  });
}

/** Aggregates each computed column, and merges the results that have the same level name. */
export function aggregateLevels(
  rows: Rows,
  step: AggregateLevelsStep,
  run: StepContext,
  partialsOf = (outputs: readonly Output[]): Rows => computeOutputs(rows, outputs, step, run),
): Rows {
  const { items, levels } = step;
  const ofAll = items.find(({ name }) => name === "count_time");
  if (ofAll !== undefined)
    throw new RingtideError("UNSUPPORTED", `${ofAll.called} counts the rows of all series together, not by level`);
  checkOneDevice(rows.columns, step);
  const { rules } = run.source;
  const found = run.source.tagKeys === undefined ? [] : run.found.flat();
  const tagged = new Map(found.map((series) => [series.path, series]));
  const taggedOf = ({ item, operands = [] }: RowColumn): ResolvedSeries | undefined => {
    const series = tagged.get(operands.find(({ key }) => tagged.has(key))?.key ?? "");
    const expression = step.computed[item];
    if (series === undefined || expression === undefined) return series;
    // The argument of an aggregate over held values may be an expression, whose first series a device may lack.
    const names = operands.map(({ key }) => splitLastNode(key).name);
    return { ...series, measurement: nameOf(expression, names, rules) };
  };
  const read = rows.columns.map((column) => {
    const series = taggedOf(column);
    return { ...column, key: series === undefined ? nameOfColumn(column, step, rules) : seriesKey(series, levels) };
  });
  const named = {
    rules,
    items: items.map(({ name: aggregate, inputs: [input = 0] }) => {
      const expression = step.computed[input];
      return { aggregate, text: expression?.kind === "series" ? expression.path.text : "" };
    }),
  };
  const all: SeriesArgument[] = [];
  /** For each result column, the first of its inputs with the longest path of FROM. */
  const firstInputs = new Map<string, RowColumn>();
  for (const [item, aggregate] of items.entries()) {
    for (const { column, inputs, parameters } of argumentsOfLevels(aggregate, rows.columns, read)) {
      const key = nameAtLevel(named, item, column.key);
      all.push({ series: asSeries(column, item), key, inputs, parameters });
      keepLongestFromPath(firstInputs, `${item} ${key}`, column);
    }
  }
  const functions = items.map(({ name }, item) => ({ name, pattern: item, item }));
  const partials = partialsOf(seriesOutputs(functions, all, true, run.source));
  const { columns, batches } = mergeAggregates(
    partials,
    items.map(({ name }) => name),
    run,
  );
  const withName = (column: RowColumn): RowColumn => {
    const { item, key } = column;
    const { name, called } = items[item] as AggregateOfComputed;
    const input = firstInputs.get(`${item} ${key}`) as RowColumn;
    const series = taggedOf(input);
    // GROUP BY TAGS names a column by its measurement, and takes the tag values from one of its series.
    if (series?.tags !== undefined)
      return { ...column, series, name: `${called}(${key.slice(series.tags.length + 1)})` };
    const path = sourceOfColumn(input);
    const source = path === undefined ? key : nameAtLevel(named, item, levelOfPath(path, levels));
    const match = levelMatch(input.match, (device) => levelOfDevice(device, levels));
    const isMissing = input.isMissing === true && entryOf(name).result === "input";
    return { ...column, source, match, isMissing, name: `${called}(${key})` };
  };
  return { ...rows, columns: columns.map(withName), batches };
}

/** Yields the arguments that count. `renamed` has the same columns with their level names as keys. */
function* argumentsOfLevels(
  aggregate: AggregateOfComputed,
  columns: readonly RowColumn[],
  renamed: readonly RowColumn[],
): Generator<Argument> {
  const fullKeys = argumentsOf(aggregate, columns).map(({ column }) => column.key);
  const all = argumentsOf(aggregate, renamed);
  const withSeries = new Set(all.flatMap(({ column }) => (lacksAllOperands(column) ? [] : column.key)));
  const withType = new Set(all.flatMap(({ column }) => (column.isMissing === true ? [] : column.key)));
  // A series below several paths of FROM belongs to the longest, as it does if they are the matches of one pattern.
  const distinct = new Map<string | undefined, Matched & { readonly argument: Argument }>();
  for (const [at, argument] of all.entries())
    keepLongestFromPath(distinct, fullKeys[at], { argument, match: argument.column.match });
  for (const { argument } of distinct.values()) {
    // A missing series must not change the type of its level.
    if (argument.column.isMissing === true && withType.has(argument.column.key)) continue;
    // A device without any of the series joins a level that has them, but adds no column.
    if (withSeries.has(argument.column.key)) yield argument;
  }
}

function levelOfPath(path: string, levels: readonly number[]): string {
  // The column of a missing series has its pattern as the path.
  const nodes = [...nodesOfTarget(path)];
  const measurement = nodes.pop() ?? "";
  return levelKey(nodes.join("."), measurement, levels);
}

/** Returns the name of a computed column, with its series replaced by their level names. */
function nameOfColumn(
  { item, key, operands }: RowColumn,
  { levels, computed }: AggregateLevelsStep,
  style: NameStyle,
): string {
  const expression = computed[item];
  if (expression === undefined || operands === undefined || operands[0]?.item === LENGTH_ITEM) return key;
  const names = operands.map((operand) => levelOfPath(operand.key, levels));
  return nameOf(expression, names, style);
}
