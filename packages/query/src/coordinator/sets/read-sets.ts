import { hasWildcard } from "@ringtide/common";
import {
  type AggregateName,
  aggregateResultType,
  type Expression,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { type Column, DataType, emptyColumn, SeriesType, typeName } from "@ringtide/tsfile";
import { finishPartials, mergePartials } from "../../functions/aggregate-functions.ts";
import { partsOf } from "../../functions/aggregates.ts";
import type { PlannedItem, RowColumn, SetsOperation, Source } from "../../model.ts";
import { checkAlias, typeOfMissing } from "../../operators/columns.ts";
import { SetLayout, type SetMeasurement } from "../../operators/set-layout.ts";
import type { PartitionedBatch } from "../../partitions.ts";
import { choiceByTags } from "../../plan/path-tags.ts";
import { predicateOf, splitByTime } from "../../plan/range.ts";
import { semantic, sourceOfDevices } from "../../plan/select.ts";
import { comparePaths, isExact } from "../../series.ts";
import { type SetRows, tagOperand } from "../../set-batch.ts";
import type { WindowSpec } from "../../window-spec.ts";
import { plainFragment, type QueryRun } from "../reply.ts";
import { type MergedRows, mergeSets } from "./merge-groups.ts";

/** What ALIGN BY TAGS reads from the replicas. */
export interface SetRead
  extends Pick<
    SelectStatement,
    "from" | "items" | "where" | "tagCondition" | "wildcardTypes" | "skipped" | "descending"
  > {
  readonly keys: readonly string[];
  /** The windows of the aggregates. They may reach beyond the range of `where`, which limits the points. */
  readonly windows: WindowSpec | undefined;
  /** Only this many first rows of each set are returned. */
  readonly mostRows: number | undefined;
  /** The sets come in descending order. */
  readonly reversesSets: boolean;
}

/**
 * Reads the rows of tag sets. `where` is evaluated for each row of each device. The items are of one of two kinds:
 *
 * - Measurements and tags. The rows of a set's devices are interleaved by time, and by device path within a time.
 *   `descending` reverses both. A row needs a value that is not a tag.
 * - Aggregates of measurements for which `gathersTogether` is false. A set has a row for each window in which one of
 *   them has a point, or without windows one row at time 0. An aggregate without points is null, even a count.
 *
 * An item has a column for each measurement that it matches, in the order of their names. They are named as with ALIGN BY
 * DEVICE, and `item` is the item's index. A name that no device has gets a column with `isMissing`. A missing tag is null.
 */
export async function readSets(run: QueryRun, read: SetRead): Promise<SetRows> {
  const { keys, windows, mostRows, descending, reversesSets } = read;
  const tagKeys = read.items.map(({ expression }) => tagIn(expression));
  const numbers = tagKeys.flatMap((key, item) => (key === undefined ? [item] : []));
  const source = sourceFor(run, { ...read, items: read.items.filter((_, item) => tagKeys[item] === undefined) });
  const items = source.items.flatMap(({ aggregate: name, patterns }, at) =>
    patterns.map((pattern) => ({ name, pattern, item: numbers[at] as number })),
  );
  const tags = [...new Set(tagKeys.flatMap((key) => key ?? []))];
  const operation: SetsOperation = {
    kind: "sets",
    keys,
    items,
    tags,
    windows,
    mostRows,
    reversesSets,
    keepsEmptySets: false,
  };
  const { range, rest: predicate } = splitByTime(
    read.where && predicateOf(withNamedTags(read.where), { now: run.options.now, expand: (name) => [name] }),
  );
  const pathTags = { ...choiceByTags(read.tagCondition, run.cluster, read), filtersDevices: true };
  const fragment = {
    ...plainFragment(run, { patterns: source.patterns, range }, operation),
    predicate,
    descending,
    pathTags,
  };
  const replies = await run.openSelect(new Map(source.groups.map((group) => [group, fragment])));
  const named = replies.flatMap(({ series }) => series).sort((a, b) => comparePaths(a.path, b.path));
  const layout = new SetLayout(items, named);
  const typesOf = ({ columns }: SetLayout) => [...columns.map(({ type }) => type), ...tags.map(() => DataType.TEXT)];
  const groups = replies.map((reply) => {
    const own = new SetLayout(items, reply.series);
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
      return outputsOf(source.items[numbers.indexOf(item)] as PlannedItem, item, ofItems.get(item), layout);
    const column = { name: alias ?? key, aggregate: undefined, item, key: tagOperand(key), type: DataType.TEXT };
    return [{ column, parts: [layout.columns.length + tags.indexOf(key)] }];
  });
  const folds = items[0]?.name !== undefined;
  const merged = mergeSets(run, groups, { descending, reversesSets, mostRows, folds, types: typesOf(layout) });
  return { columns: outputs.map(({ column }) => column), batches: resultBatches(merged, layout, outputs) };
}

export function isTag(expression: Expression): boolean {
  return tagIn(expression) !== undefined;
}

function tagIn(expression: Expression): string | undefined {
  return expression.kind === "series" && expression.path.isTag === true ? expression.path.text : undefined;
}

function sourceFor({ cluster, options }: QueryRun, { from, items, where }: SetRead): Source {
  const path = seriesIn(where).find(({ text, isTag }) => isTag !== true && (hasWildcard(text) || text === "root"));
  if (path !== undefined) throw semantic(`ALIGN BY TAGS filters on measurements, not on the path '${path.text}'`);
  return sourceOfDevices({ from, items }, cluster, options);
}

/** Gives the tags in a condition names that no measurement has. */
function withNamedTags(condition: Expression): Expression {
  const key = tagIn(condition);
  if (condition.kind === "series" && key !== undefined)
    return { kind: "series", path: { text: tagOperand(key), place: condition.path.place } };
  return condition.kind === "call" ? { ...condition, inputs: condition.inputs.map(withNamedTags) } : condition;
}

/** A column of the result, and the merged columns that it is made of. A missing measurement has none. */
interface Output {
  readonly column: RowColumn;
  readonly parts: readonly number[];
}

function outputsOf(
  { aggregate, called, alias, text }: PlannedItem,
  item: number,
  found: readonly SetMeasurement[] | undefined,
  layout: SetLayout,
): Output[] {
  const columnOf = (key: string, type: SeriesType) => {
    return { name: alias ?? (aggregate === undefined ? key : `${called}(${key})`), aggregate, item, key, type };
  };
  if (found === undefined)
    return isExact(`root.x.${text}`)
      ? [{ column: { ...columnOf(text, typeOfMissing({ aggregate })), isMissing: true }, parts: [] }]
      : [];
  checkAlias(alias, found.length);
  return found.map((one) => {
    if (aggregate === undefined) return { column: columnOf(one.measurement, one.type), parts: [layout.placeOf(one)] };
    const column = columnOf(one.measurement, SeriesType[aggregateResultType(aggregate, typeName(one.type))]);
    return { column, parts: partsOf(aggregate).map((part) => layout.placeOf({ ...one, aggregate: part })) };
  });
}

async function* resultBatches(
  merged: AsyncIterable<MergedRows>,
  layout: SetLayout,
  outputs: readonly Output[],
): AsyncGenerator<PartitionedBatch> {
  for await (const batch of merged) {
    const { partitions, ends, runEnds } = batch;
    const { rows, times, columns } = runEnds.length === batch.rows ? batch : folded(batch, layout);
    yield { rows, times, partitions, ends, columns: outputs.map((output) => resultColumn(output, columns, rows)) };
  }
}

/** Merges the partial aggregates that several groups have sent for the same set and window. */
function folded(batch: MergedRows, { columns: sent }: SetLayout): Pick<PartitionedBatch, "rows" | "times" | "columns"> {
  const { runEnds: ends, columns } = batch;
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

function resultColumn({ column: { aggregate, type }, parts }: Output, merged: readonly Column[], rows: number): Column {
  const columns = parts.map((at) => merged[at] as Column);
  if (columns[0] === undefined) return emptyColumn(type, rows);
  return aggregate === undefined ? columns[0] : finishPartials(aggregate, type, columns);
}
