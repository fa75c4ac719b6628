import { type ByteCache, nodesOf, PathPattern, splitPath } from "@ringtide/common";
import {
  areInOneEra,
  bytesOf,
  type Column,
  type ColumnBatch,
  columnAt,
  columnFromValues,
  concatBatches,
  DataType,
  digestOf,
  type LastNames,
  lastRowsOf,
  parseDate,
  type TextVector,
  takeRows,
  valuesIn,
  withTimesOf,
} from "@ringtide/tsfile";
import type { SeriesOrder } from "../api.ts";
import { batchBytes, textBytes, textColumn } from "../columns.ts";
import { LastBatch } from "../last-points.ts";
import { type RowColumn, type Rows, type Source, type Step, WHOLE } from "../model.ts";
import { plainNote } from "../note.ts";
import { noRows } from "./columns.ts";
import type { StepContext } from "./context.ts";

/** Replicas send path, value, type and time, followed on request by the series number. */
const VALUE = 1;
const TYPE = 2;
const TIME = 3;
const NUMBER = 4;

interface LastContext extends StepContext {
  /** See `QueryOptions.lastNames`. */
  readonly cache: ByteCache<unknown> | undefined;
}

/** Produces the rows of SELECT LAST: one per series, with the timestamp of its last point. */
export async function lastRows(rows: Rows, step: Extract<Step, { kind: "last" }>, run: LastContext): Promise<Rows> {
  const { rules } = run.source;
  const columns = step.names.map((name): RowColumn => {
    return { name, type: DataType.TEXT, aggregate: undefined, item: WHOLE, key: name };
  });
  if (run.found.every((matches) => matches.length === 0)) return noRows(rules.keepsColumns ? columns : []);
  const { last, batches } = rows;
  if (last?.staysApart === true) return { columns, batches, last };
  const named = last === undefined ? await arranged(batches, step, run) : withNames(last.names, batches);
  if (!step.numbersValues) return { columns, batches: withTimes(named, []) };
  const numbers = { ...(columns[VALUE] as RowColumn), type: DataType.DOUBLE, isHidden: true };
  return { columns: [...columns, numbers], batches: withTimes(named, [numbersOf]) };
}

async function arranged(
  batches: AsyncIterable<ColumnBatch>,
  { until, ordersNames }: Extract<Step, { kind: "last" }>,
  run: LastContext,
): Promise<AsyncIterable<ColumnBatch>> {
  const { items, rules } = run.source;
  const inTime = until === undefined ? batches : upTo(until, batches);
  const ordered = ordersNames ? inOrderOf(inTime, run) : inTime;
  if (items.some(({ alias }) => alias !== undefined)) return await withAliases(ordered, run);
  return rules.lastShowsAliases ? ordered : withStoredPaths(ordered);
}

async function* withNames(names: LastNames, points: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const batch of points) yield lastRowsOf(names, batch);
}

/** Replaces aliases with real paths, which replicas send in a trailing TEXT column. */
async function* withStoredPaths(batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const last = batch instanceof LastBatch ? undefined : columnAt(batch, batch.columns.length - 1);
    if (last?.type !== DataType.TEXT || textBytes(last.values.offsets) === 0) {
      yield batch;
      continue;
    }
    const stored = valuesIn(last);
    const paths = valuesIn(columnAt(batch, 0)).map((path, row) => String(stored[row] ?? path));
    yield { rows: batch.rows, times: batch.times, columns: [textColumn(paths), ...batch.columns.slice(1)] };
  }
}

/** Converts the values to numbers for sorting. Texts become null. */
function numbersOf(batch: ColumnBatch): Column {
  const types = valuesIn(columnAt(batch, TYPE));
  const numbers = valuesIn(columnAt(batch, VALUE)).map((value, row) => {
    if (types[row] === "TEXT" || types[row] === "STRING" || types[row] === "BLOB") return undefined;
    if (types[row] === "DATE") return parseDate(String(value));
    return types[row] === "BOOLEAN" ? Number(value === "true") : Number(value);
  });
  return columnFromValues(DataType.DOUBLE, numbers);
}

async function* upTo(last: bigint, batches: AsyncIterable<ColumnBatch>): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    const times = columnAt(batch, TIME).values;
    if (!(times instanceof BigInt64Array)) continue;
    const kept = Uint32Array.from(times.keys()).filter((row) => (times[row] as bigint) <= last);
    if (kept.length > 0) yield takeRows(batch, kept);
  }
}

/** Any order other than path order requires all series in memory, so larger results stay in path order. */
const MAX_ORDERED = 100_000;

async function* inOrderOf(batches: AsyncIterable<ColumnBatch>, run: LastContext): AsyncGenerator<ColumnBatch> {
  const { budget } = run;
  const held: ColumnBatch[] = [];
  let rows = 0;
  for await (const batch of batches) {
    if (rows > MAX_ORDERED) {
      yield batch;
      continue;
    }
    budget.reserve(batchBytes(batch));
    held.push(batch);
    rows += batch.rows;
    if (rows > MAX_ORDERED) yield* held.splice(0);
  }
  if (held.length === 0) return;
  const batch = concatBatches(held);
  yield takeRows(batch, await cachedOrder(columnAt(batch, 0), columnAt(batch, NUMBER), run));
  budget.release(batchBytes(batch));
}

interface KeptOrder {
  readonly inOrder: SeriesOrder;
  /** Of the paths and numbers of the rows. */
  readonly digests: string;
  readonly rows: Uint32Array;
}

/** The hash function keeps a copy of its largest input. */
const DIGESTED_BYTES = 256 * 1024;

/** Like `expectedOrder`, which costs more than the rest of the query. Its result holds while the same series have rows. */
async function cachedOrder(paths: Column, ids: Column, run: LastContext): Promise<Uint32Array> {
  const { source, inOrder, cache, pacer } = run;
  const { offsets, bytes } = paths.values as TextVector;
  const parts = [bytesOf(offsets), bytes.subarray(offsets[0], offsets.at(-1)), bytesOf(ids.values as BigInt64Array)];
  let digests = "";
  for (const part of parts)
    for (let at = 0; at < part.length; at += DIGESTED_BYTES) {
      digests += ` ${await digestOf(part.subarray(at, at + DIGESTED_BYTES))}`;
      if (pacer.isDue) await pacer.pace();
    }
  const key = `order ${JSON.stringify([source.patterns, source.items.map(({ patterns }) => patterns)])}`;
  const kept = cache?.get(key) as KeptOrder | undefined;
  if (kept?.digests === digests && kept.inOrder === inOrder) return kept.rows;
  const rows = expectedOrder(paths, ids, source, inOrder);
  cache?.put(key, { inOrder, digests, rows } satisfies KeptOrder, rows.byteLength + digests.length);
  return rows;
}

/** Returns the row indexes in the order that the client expects: by item, then FROM path, then `inOrder`. */
export function expectedOrder(paths: Column, ids: Column, source: Source, inOrder: SeriesOrder): Uint32Array {
  const numbers = valuesIn(ids);
  const series = valuesIn(paths).map((path, row) => {
    return { path: String(path), row, nodes: nodesOf(String(path)), number: Number(numbers[row]) };
  });
  const patterns = source.items.flatMap((item) =>
    item.patterns.map((at) => new PathPattern(source.patterns[at] ?? "root")),
  );
  const groups = patterns.map((): (typeof series)[number][] => []);
  for (const one of series) groups[patterns.findIndex((pattern) => pattern.matches(one.nodes))]?.push(one);
  return Uint32Array.from(groups.flatMap(inOrder), ({ row }) => row);
}

/** Turns the time column into row timestamps, splitting batches where the era changes. */
async function* withTimes(
  batches: AsyncIterable<ColumnBatch>,
  added: readonly ((batch: ColumnBatch) => Column)[],
): AsyncGenerator<ColumnBatch> {
  for await (const batch of batches) {
    if (batch instanceof LastBatch && added.length === 0 && areInOneEra(batch.pointTimes)) {
      yield new LastBatch(batch.source, "result");
      continue;
    }
    const times = columnAt(batch, TIME).values;
    if (!(times instanceof BigInt64Array)) continue;
    yield* withTimesOf(times, [...batch.columns.slice(0, TIME), ...added.map((make) => make(batch))]);
  }
}

/** A SELECT item, and the number of series that it matches. */
interface NamedItem {
  readonly alias: string | undefined;
  readonly patterns: readonly PathPattern[];
  series: number;
}

/** Renames SELECT LAST rows to their item's alias, if that item matches one series. A series has one row per name. */
async function withAliases(
  batches: AsyncIterable<ColumnBatch>,
  { source, budget, pacer, notes }: StepContext,
): Promise<AsyncGenerator<ColumnBatch>> {
  const items = source.items.map(({ alias, patterns }): NamedItem => {
    return { alias, patterns: patterns.map((at) => new PathPattern(source.patterns[at] ?? "root")), series: 0 };
  });
  const held: { readonly batch: ColumnBatch; readonly itemsOf: readonly (readonly NamedItem[])[] }[] = [];
  for await (const batch of batches) {
    budget.reserve(batchBytes(batch));
    const itemsOf: (readonly NamedItem[])[] = [];
    for (const path of valuesIn(columnAt(batch, 0))) {
      if (pacer.isDue) await pacer.pace();
      const nodes = splitPath(String(path));
      const ofSeries = items.filter(({ patterns }) => patterns.some((pattern) => pattern.matches(nodes)));
      for (const item of ofSeries) item.series++;
      itemsOf.push(ofSeries);
    }
    held.push({ batch, itemsOf });
  }
  for (const { alias, series } of items)
    if (alias !== undefined && series > 1)
      notes.push(plainNote(`alias ${alias} matches ${series} series, so they keep their paths`));
  return (async function* () {
    for (const { batch, itemsOf } of held) yield renamed(batch, itemsOf);
  })();
}

function renamed(batch: ColumnBatch, itemsOf: readonly (readonly NamedItem[])[]): ColumnBatch {
  const rows: number[] = [];
  const names: string[] = [];
  for (const [row, path] of valuesIn(columnAt(batch, 0)).entries()) {
    const ofSeries = itemsOf[row] ?? [];
    const own = ofSeries.map(({ alias, series }) => (series === 1 ? alias : undefined) ?? String(path));
    for (const name of new Set(own)) {
      rows.push(row);
      names.push(name);
    }
  }
  const repeated = takeRows(batch, Uint32Array.from(rows));
  return { ...repeated, columns: [textColumn(names), ...repeated.columns.slice(1)] };
}
