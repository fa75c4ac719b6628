import { DrivenStream, type GroupNumber, PathPattern, parentOf, RingtideError, supports } from "@ringtide/common";
import { type AggregateName, aggregateResultType } from "@ringtide/sql";
import { type Column, DataType, emptyColumn, SeriesType, typeName } from "@ringtide/tsfile";
import { type NameStyle, nameOfItem } from "../expressions/name.ts";
import { finishPartials, mergePartials, partsOf } from "../functions/aggregates.ts";
import { keepsFloats } from "../functions/kernel.ts";
import type {
  PlannedItem,
  ResolvedSeries,
  RowColumn,
  Rows,
  RowsPlan,
  SetsMerge,
  SetsOperation,
  Source,
} from "../model.ts";
import { checkAlias, typeOfMissing } from "../operators/columns.ts";
import { checkParts, type RoundingContext, recordLargeIntegers } from "../operators/common-type.ts";
import { SetLayout, type SetMeasurement } from "../operators/set-layout.ts";
import type { PartitionedBatch } from "../partitions.ts";
import { tagIn } from "../plan/sets.ts";
import { comparePaths, isExact } from "../series.ts";
import { tagOperand } from "../set-batch.ts";
import { choiceKey } from "../wire/fragment.ts";
import type { GroupReply, QueryRun } from "./reply.ts";
import { type MergedRows, mergeSets } from "./set-merger.ts";
import { TableCopyUse } from "./table-copies.ts";

/** Tells a remote group how to name the devices of its rows. */
export function setsOperationFor(
  { cluster, options }: QueryRun,
  { groups, patterns }: Source,
  operation: SetsOperation,
  group: GroupNumber,
): SetsOperation {
  const hasDevices = operation.items[0]?.name === undefined;
  if (!hasDevices || !supports(options, "numberedDevices") || cluster.isLocal?.(group) === true) return operation;
  const { maxMemoryBytes, tableCopies } = options;
  // The names of all groups may take a quarter of the memory.
  const maxNameBytes = Math.floor(maxMemoryBytes / 4 / groups.length);
  if (tableCopies === undefined) return { ...operation, maxNameBytes };
  // The cache accounts for the copies. Those that it evicts while the query runs take at most half of the query's memory.
  const roomBytes = Math.floor(Math.min(tableCopies.maxBytes, maxMemoryBytes / 2) / groups.length);
  const devices = new Set(patterns.map((pattern) => parentOf(new PathPattern(pattern).nodes)));
  const scope = JSON.stringify([Array.from(devices), cluster.visible]);
  return { ...operation, maxNameBytes, table: new TableCopyUse(tableCopies, group, scope, roomBytes) };
}

/** Merges the groups' responses to a plan of `setRows`, and derives the columns from the series that they name. */
export function readSets(
  run: QueryRun,
  { source, descending }: RowsPlan,
  read: SetsMerge,
  replies: readonly GroupReply[],
): Rows {
  const { items, keys, tags, maxRows, reversesSets } = read.operation;
  const tagKeys = read.items.map(({ expression }) => tagIn(expression));
  const numbers = tagKeys.flatMap((key, item) => (key === undefined ? [item] : []));
  const named = replies.flatMap(({ series }) => series).sort((a, b) => comparePaths(a.path, b.path));
  if (run.options.integerSources !== undefined) requireIntegers(named, new Set(run.options.integerSources));
  const layout = SetLayout.of(items, named);
  const typesOf = ({ columns }: SetLayout) => [...columns.map(({ type }) => type), ...tags.map(() => DataType.TEXT)];
  const groups = replies.map((reply) => {
    const own = replies.length === 1 ? layout : SetLayout.of(items, reply.series);
    const places = [
      ...layout.columns.map((column) => own.placeOf(column)),
      ...tags.map((_, at) => own.columns.length + at),
    ];
    return { reply, types: typesOf(own), places };
  });
  const ofItems = Map.groupBy(layout.measurements, ({ item }) => item);
  const outputs = read.items.flatMap(({ alias }, item): Output[] => {
    const key = tagKeys[item];
    if (key === undefined)
      return outputsOf(
        source.items[numbers.indexOf(item)] as PlannedItem,
        item,
        ofItems.get(item),
        layout,
        source.rules,
      );
    const column = { name: alias ?? key, aggregate: undefined, item, key: tagOperand(key), type: DataType.TEXT };
    return [{ column, parts: [layout.columns.length + tags.indexOf(key)] }];
  });
  const hasPartials = items[0]?.name !== undefined;
  const beforeConversion = (values: Column, at: number): void =>
    recordLargeIntegers(values, layout.columns[at], run.findings);
  const keptRanks = () => {
    const { tableCopies: cache } = run.options;
    return (
      cache && { cache, key: `ranks ${JSON.stringify([source.patterns, choiceKey(source), keys, tags, descending])}` }
    );
  };
  const plan = {
    descending,
    reversesSets,
    maxRows,
    hasPartials,
    types: typesOf(layout),
    tags,
    beforeConversion,
    keptRanks,
  };
  const context = { source, findings: run.findings };
  const merging = mergeSets(run, groups, plan, (merged) => resultBatch(merged, layout, outputs, context));
  return { columns: outputs.map(({ column }) => column), batches: new DrivenStream(merging, run.pacer) };
}

/** A statement that was translated for integers would cut off the fractions. */
function requireIntegers(series: readonly ResolvedSeries[], measurements: ReadonlySet<string>): void {
  for (const { path, measurement, type } of series)
    if ((type === DataType.DOUBLE || type === DataType.FLOAT) && measurements.has(measurement))
      throw new RingtideError("TYPE_CHANGED", `${path} became ${typeName(type)} while the statement ran: run it again`);
}

/** A column of the result, and the merged columns that it is made of. A missing measurement has none. */
interface Output {
  readonly column: RowColumn;
  readonly parts: readonly number[];
}

function outputsOf(
  planned: PlannedItem,
  item: number,
  found: readonly SetMeasurement[] | undefined,
  layout: SetLayout,
  style: NameStyle,
): Output[] {
  const { aggregate, alias, text } = planned;
  const columnOf = (key: string, type: SeriesType, hasFloats?: boolean) => {
    return { name: alias ?? nameOfItem(planned, key, style), aggregate, item, key, type, hasFloats };
  };
  if (found === undefined)
    return isExact(`root.x.${text}`)
      ? [{ column: { ...columnOf(text, typeOfMissing({ aggregate })), isMissing: true }, parts: [] }]
      : [];
  checkAlias(alias, found.length);
  return found.map((one) => {
    const { measurement, type, hasFloats } = one;
    if (aggregate === undefined)
      return { column: columnOf(measurement, type, hasFloats), parts: [layout.placeOf(one)] };
    const resultType = SeriesType[aggregateResultType(aggregate, typeName(type))];
    const column = columnOf(measurement, resultType, keepsFloats(aggregate, one));
    return { column, parts: partsOf(aggregate).map((part) => layout.placeOf({ ...one, aggregate: part })) };
  });
}

function resultBatch(
  batch: MergedRows,
  layout: SetLayout,
  outputs: readonly Output[],
  run: RoundingContext,
): PartitionedBatch {
  const { partitions, ends, tags, runEnds } = batch;
  const { rows, times, columns } = runEnds === undefined ? batch : mergeTiedRows(batch, runEnds, layout);
  return {
    rows,
    times,
    partitions,
    ends,
    tags,
    columns: outputs.map((output) => resultColumn(output, columns, rows, run)),
  };
}

/** Merges the partial aggregates that several groups have sent for the same set and window. */
function mergeTiedRows(
  batch: MergedRows,
  ends: readonly number[],
  { columns: sent }: SetLayout,
): Pick<PartitionedBatch, "rows" | "times" | "columns"> {
  const { columns } = batch;
  const targets = new Uint32Array(batch.rows);
  const offsets = new Float64Array(ends.length);
  for (let run = 0, row = 0; run < ends.length; run++) {
    offsets[run] = batch.times.offsets[row] as number;
    while (row < (ends[run] as number)) targets[row++] = run;
  }
  const merged = sent.map(({ aggregate, type, using }, at) => {
    const source = { values: columns[at] as Column, using: using.map((other) => columns[other] as Column), targets };
    return mergePartials(aggregate as AggregateName, type, ends.length, [source]);
  });
  return { rows: ends.length, times: { base: batch.times.base, offsets }, columns: merged };
}

function resultColumn(
  { column: { aggregate, type }, parts }: Output,
  merged: readonly Column[],
  rows: number,
  run: RoundingContext,
): Column {
  const columns = parts.map((at) => merged[at] as Column);
  if (columns[0] === undefined) return emptyColumn(type, rows);
  if (aggregate === undefined) return columns[0];
  checkParts(aggregate, columns, run);
  return finishPartials(aggregate, type, columns);
}
