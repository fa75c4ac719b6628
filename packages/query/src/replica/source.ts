import { type Column, type ColumnBatch, columnAt, DataType, emptyColumn, takeRows } from "@ringtide/tsfile";
import { throwIfAborted } from "../budget.ts";
import { projectColumns } from "../columns.ts";
import type { DeviceSeries, Fragment, ResolvedSeries } from "../model.ts";
import { type BlockTest, compileBlockTest } from "../operators/block-filter.ts";
import type { FilterColumn } from "../operators/filter.ts";
import { passingRows } from "../operators/filter-rows.ts";
import { judgeOf } from "../operators/judge.ts";
import { mergeByTime, type TypedStream } from "../operators/merge.ts";
import { isEmptyRange } from "../ranges.ts";
import { byDevice, filtersEachDevice, isSkipped } from "../series.ts";
import { isThere, type ReplicaContext, type ScanContext, withFilterSeries } from "./resolve.ts";

/**
 * Reads these series, which must be in path order, as rows aligned by time across devices, with one column per series.
 * Blocks that fail `needsBlock` may be skipped.
 */
export function readRows(
  context: ScanContext,
  series: readonly ResolvedSeries[],
  needsBlock?: BlockTest,
): AsyncGenerator<ColumnBatch> {
  // A row may combine several devices, in which case one device's statistics cannot rule it out.
  return alignDevices(context, series, (part, isOnly) => scanDevice(context, part, isOnly ? needsBlock : undefined));
}

/** Like `readRows`, but each device contributes only its own rows that satisfy the fragment's predicate. */
export function readPassingDevices(
  context: ReplicaContext,
  series: readonly ResolvedSeries[],
): AsyncGenerator<ColumnBatch> {
  const { fragment, reader } = context;
  return alignDevices(context, series, (part) =>
    readPassingRows(context, withFilterSeries(part, fragment, reader), [...part.series.keys()], false),
  );
}

async function* alignDevices(
  context: ScanContext,
  series: readonly ResolvedSeries[],
  read: (part: DeviceSeries, isOnly: boolean) => AsyncGenerator<ColumnBatch>,
): AsyncGenerator<ColumnBatch> {
  const parts = await byDevice(context.pacer, series);
  const streams = parts.map((part): TypedStream => {
    return { types: part.series.map((one) => one.type), batches: read(part, parts.length === 1) };
  });
  const positions = new Map(series.map((one, at) => [one, at]));
  const order = parts.flatMap((part) => part.series.map((one) => positions.get(one) as number));
  yield* mergeDevices(context, streams, order);
}

/** `order[i]` is the output position of column i of the merged streams. */
async function* mergeDevices(
  context: ScanContext,
  streams: readonly TypedStream[],
  order: readonly number[],
): AsyncGenerator<ColumnBatch> {
  const source = new Array<number>(order.length).fill(0);
  order.forEach((at, i) => {
    source[at] = i;
  });
  const { fragment, budget, pacer } = context;
  const merged = mergeByTime(streams, { descending: fragment.descending, budget, pacer });
  for await (const batch of merged) {
    throwIfAborted(context.signal);
    yield projectColumns(batch, source);
  }
}

/** Scans one device. Series that were dropped after the query resolved them are null. */
async function* scanDevice(
  context: ScanContext,
  { device, series }: DeviceSeries,
  needsBlock: BlockTest | undefined,
): AsyncGenerator<ColumnBatch> {
  const { fragment, reader, signal } = context;
  throwIfAborted(signal);
  if (isEmptyRange(fragment.range)) return;
  const { range, descending } = fragment;
  const there = series.filter((one) => isThere(reader, one));
  if (there.length === 0) return;
  const measurements = there.map(({ measurement }) => measurement);
  const request = { device, measurements, range, descending, signal };
  if (there.length === series.length) {
    const test = needsBlock !== undefined && { needsBlock };
    yield* firstRows(reader.scanDevice({ ...request, ...test }), mostRows(fragment));
    return;
  }
  const places = new Map(there.map((one, at) => [one, at]));
  for await (const batch of firstRows(reader.scanDevice(request), mostRows(fragment))) {
    const columns = series.map((one) => {
      const at = places.get(one);
      return at === undefined ? emptyColumn(one.type, batch.rows) : columnAt(batch, at);
    });
    yield { rows: batch.rows, times: batch.times, columns };
  }
}

/** Returns the maximum rows that one device can contribute. Without a filter, this is offset + limit. */
function mostRows({ operation, predicate }: Fragment): number | undefined {
  if (operation.kind !== "raw" || operation.limit === undefined || predicate !== undefined) return undefined;
  return operation.filter === "here" ? operation.offset + operation.limit : undefined;
}

/** Yields the first rows of a stream. A partial batch is copied, because a slice would retain the whole batch. */
async function* firstRows(batches: AsyncIterable<ColumnBatch>, most: number | undefined): AsyncGenerator<ColumnBatch> {
  let left = most ?? Number.POSITIVE_INFINITY;
  if (left === 0) return;
  for await (const batch of batches) {
    yield batch.rows <= left
      ? batch
      : takeRows(
          batch,
          Uint32Array.from({ length: left }, (_, row) => row),
        );
    left -= batch.rows;
    if (left <= 0) return;
  }
}

/** Returns a function that finds the columns for a series of the predicate. */
export function findColumns(
  fragment: Fragment,
  series: readonly ResolvedSeries[],
): (text: string) => readonly FilterColumn[] {
  const columns = series.map((one, index) => ({ index, type: one.type, name: one.path }));
  if (filtersEachDevice(fragment)) {
    return (text) =>
      columns.filter(
        ({ index, type }) =>
          series[index]?.measurement === text && !isSkipped(fragment, text, { measurement: text, type }),
      );
  }
  const patterns = [...fragment.patterns, ...fragment.filterPatterns];
  return (text) => {
    const wanted = new Set(patterns.flatMap((pattern, at) => (pattern === text ? [at] : [])));
    return columns.filter((column) => series[column.index]?.patterns.some((at) => wanted.has(at)));
  };
}

/**
 * Reads the rows that satisfy the fragment's predicate, projected to `selected`. Rows without any selected value are
 * dropped. With `mark` they are kept, and an all-true BOOLEAN column is appended.
 */
export function readPassingRows(
  context: ScanContext,
  series: readonly ResolvedSeries[],
  selected: readonly number[],
  mark: boolean,
): AsyncGenerator<ColumnBatch> {
  const { predicate } = context.fragment;
  const find = findColumns(context.fragment, series);
  const judge = predicate === undefined ? undefined : judgeOf(predicate, find, context.pacer);
  const needsBlock = predicate === undefined ? undefined : compileBlockTest(predicate, find);
  const needsValue = !mark && selected.length < series.length;
  const passing = passingRows(readRows(context, series, needsBlock), selected, { judge, needsValue });
  return mark ? marked(passing) : passing;
}

async function* marked(batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const { rows, times, columns } of batches) yield { rows, times, columns: [...columns, trueColumn(rows)] };
}

function trueColumn(rows: number): Column {
  return { type: DataType.BOOLEAN, values: new Uint8Array(rows).fill(1), present: undefined };
}
