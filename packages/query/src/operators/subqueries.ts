import { assert, RingtideError } from "@ringtide/common";
import type { PathText } from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  concatBatches,
  DataType,
  emptyColumn,
  type SeriesType,
  sliceBatch,
  takeRows,
  typeName,
} from "@ringtide/tsfile";
import { spreadColumn } from "../columns.ts";
import type { RowColumn, Rows, RowsPlan, Step, SubqueriesMerge } from "../model.ts";
import { mapBatches, mapPartitions, type PartitionedBatch, PartitionList, partitioned } from "../partitions.ts";
import { type TagSet, tagSetOf, valuesOfSet } from "../set-batch.ts";
import type { StepResources } from "./context.ts";
import { rowsPerBatch } from "./merge.ts";
import { withKeyColumns } from "./partition-columns.ts";
import { sortRows } from "./sort.ts";

/** The rows of a subquery, the tag keys of its partitions, and its direction. */
export interface SubqueryRows extends Rows {
  readonly keys: readonly string[];
  readonly descending: boolean;
}

type SubqueryRead = SubqueriesMerge & Pick<RowsPlan, "descending">;

/** Merges the rows of subqueries. A name that none of them has gets a column with `isMissing`. */
export function readSubqueries(subqueries: readonly SubqueryRows[], read: SubqueryRead, run: StepResources): Rows {
  const paths = read.items.map(({ expression }) => {
    assert(expression.kind === "series", "only columns and tags are read from subqueries");
    return expression.path;
  });
  const byName = Map.groupBy(
    subqueries.flatMap(({ columns }) => columns),
    ({ name }) => name,
  );
  const columns = paths.map((path, item) => columnOf(path, item, read.items[item]?.alias, byName.get(path.text) ?? []));
  const sources = subqueries.map((rows) => sourceOf(rows, paths, columns, read, run));
  const [only] = sources;
  if (only !== undefined && sources.length === 1 && only.places.every((place, at) => place === at))
    return { columns, batches: only.batches };
  return { columns, batches: mergeSubqueries(sources, { ...read, types: columns.map(({ type }) => type) }, run) };
}

/** `all` are the columns of the subqueries that have this name. */
function columnOf(
  { text, isTag }: PathText,
  item: number,
  alias: string | undefined,
  all: readonly RowColumn[],
): RowColumn {
  const column = { name: alias ?? text, key: text, item, aggregate: undefined };
  if (isTag === true) return { ...column, type: DataType.TEXT };
  const found = all.filter(({ isMissing }) => isMissing !== true);
  const { type = DataType.TEXT } = found[0] ?? all[0] ?? {};
  const other = found.find((one) => one.type !== type);
  if (other === undefined) return { ...column, type, isMissing: found.length === 0 };
  throw new RingtideError("SQL_SEMANTIC", `the subqueries mix ${typeName(type)} and ${typeName(other.type)} values`);
}

/** Reduces a subquery's rows to the columns that are read, in the sets and the order of the outer query. */
function sourceOf(
  rows: SubqueryRows,
  paths: readonly PathText[],
  columns: readonly RowColumn[],
  { keys, descending, keepsOrder }: SubqueryRead,
  run: StepResources,
): MergedSource {
  const tagKeys: number[] = [];
  /** Positions among the subquery's columns, which are followed by those of `tagKeys`. */
  const taken: number[] = [];
  const byName = Map.groupBy(rows.columns.keys(), (at) => rows.columns[at]?.name);
  const places = paths.map(({ text, isTag }, item) => {
    const at = isTag
      ? rows.keys.indexOf(text)
      : (byName.get(text)?.find((place) => rows.columns[place]?.type === columns[item]?.type) ?? -1);
    return at < 0 ? undefined : taken.push(isTag ? rows.columns.length + tagKeys.push(at) - 1 : at) - 1;
  });
  const regroups = rows.keys.length > keys.length;
  async function* projected(): AsyncGenerator<PartitionedBatch> {
    for await (const batch of rows.batches)
      for (const [part, tags] of withKeyColumns(partitioned(batch), tagKeys)) {
        const own = { ...part, columns: taken.map((at) => tags[at - rows.columns.length] ?? columnAt(part, at)) };
        yield regroups ? withFewerKeys(own, keys.length) : own;
      }
  }
  const sorts = (regroups && !keepsOrder) || rows.descending !== descending;
  return { places, batches: sorts ? sortedByTime(projected(), descending, run) : projected() };
}

/** Implements the step `regroup`. */
export function regroupRows(rows: Rows, { keys, sorts }: Extract<Step, { kind: "regroup" }>, run: StepResources): Rows {
  const batches = mapBatches(rows.batches, (batch) => withFewerKeys(partitioned(batch), keys));
  return { ...rows, batches: sorts ? sortedByTime(batches, false, run) : batches };
}

export function sortedByTime(
  batches: AsyncGenerator<ColumnBatch>,
  descending: boolean,
  { budget, pacer }: StepResources,
): AsyncGenerator<PartitionedBatch> {
  const byTime = { keys: [{ column: undefined, descending, nullsFirst: false }], maxRows: undefined, budget, pacer };
  return mapPartitions(batches, (own) => sortRows(own, byTime));
}

export function withFewerKeys(batch: PartitionedBatch, keys: number): PartitionedBatch {
  const list = new PartitionList();
  for (const [at, set] of batch.partitions.entries())
    list.add(keys === 0 ? "" : tagSetOf(valuesOfSet(set).slice(0, keys)), batch.ends[at] as number);
  return list.of(batch);
}

interface MergedSource {
  readonly batches: AsyncGenerator<PartitionedBatch>;
  /** For each column of the result, the source's column, or undefined if it has none. */
  readonly places: readonly (number | undefined)[];
}

interface MergeOptions {
  readonly types: readonly SeriesType[];
  /** If true, rows of different sources with the same set and time become one, and each column has one source. */
  readonly joins: boolean;
  readonly descending: boolean;
  readonly reversesSets: boolean;
}

/** A source with its next row, and the places in the result of the rows before that. */
interface Cursor extends MergedSource {
  batch: PartitionedBatch;
  row: number;
  at: number;
  targets: number[];
}

/** Merges sources whose rows are all in the same order of sets and times. */
export async function* mergeSubqueries(
  sources: readonly MergedSource[],
  options: MergeOptions,
  { pacer }: StepResources,
): AsyncGenerator<PartitionedBatch> {
  const refilled = async (source: MergedSource): Promise<Cursor[]> => {
    const next = await source.batches.next();
    return next.done === true ? [] : [{ ...source, batch: next.value, row: 0, at: 0, targets: [] }];
  };
  try {
    let cursors: Cursor[] = [];
    for (const source of sources) cursors.push(...(await refilled(source)));
    while (cursors.length > 0) {
      if (pacer.isDue) await pacer.pace();
      yield nextBatch(cursors, options);
      const all = cursors;
      cursors = [];
      for (const cursor of all) cursors.push(...(cursor.row < cursor.batch.rows ? [cursor] : await refilled(cursor)));
    }
  } finally {
    for (const { batches } of sources) await batches.return(undefined);
  }
}

function compare(a: Cursor, b: Cursor, { descending, reversesSets }: MergeOptions): number {
  const [setA, setB] = [a.batch.partitions[a.at] as TagSet, b.batch.partitions[b.at] as TagSet];
  if (setA !== setB) return setA < setB === reversesSets ? 1 : -1;
  const [timesA, timesB] = [a.batch.times, b.batch.times];
  const order =
    timesA.base === timesB.base
      ? (timesA.offsets[a.row] as number) - (timesB.offsets[b.row] as number)
      : Number(timesA.base - timesB.base);
  return descending ? -order : order;
}

/** Takes rows until the batch of one source ends, or the era changes. */
function nextBatch(cursors: readonly Cursor[], options: MergeOptions): PartitionedBatch {
  const list = new PartitionList();
  const offsets: number[] = [];
  const batchRows = rowsPerBatch(Math.max(options.types.length, cursors.length));
  let base: bigint | undefined;
  for (let isOver = false; !isOver && offsets.length < batchRows; ) {
    let first = cursors[0] as Cursor;
    for (const cursor of cursors) if (compare(cursor, first, options) < 0) first = cursor;
    const { batch, row, at } = first;
    if (batch.times.base !== (base ?? batch.times.base)) break;
    base = batch.times.base;
    for (const cursor of options.joins ? cursors.filter((one) => compare(one, first, options) === 0) : [first]) {
      cursor.targets.push(offsets.length);
      if (++cursor.row === cursor.batch.ends[cursor.at]) cursor.at++;
      isOver ||= cursor.row === cursor.batch.rows;
    }
    list.add(batch.partitions[at] as TagSet, offsets.push(batch.times.offsets[row] as number));
  }
  const parts = cursors.map(({ batch, row, targets, places }) => ({
    taken: sliceBatch(batch, row - targets.length, row),
    targets: Int32Array.from(targets.splice(0)),
    places,
  }));
  const rows = offsets.length;
  const columns = options.joins ? joined(parts, options.types, rows) : interleaved(parts, options.types, rows);
  return list.of({ rows, times: { base: base ?? 0n, offsets: Float64Array.from(offsets) }, columns });
}

/** The rows that a source gives to a batch. */
interface Part extends Pick<MergedSource, "places"> {
  readonly taken: ReturnType<typeof sliceBatch>;
  readonly targets: Int32Array;
}

function joined(parts: readonly Part[], types: readonly SeriesType[], rows: number): readonly Column[] {
  return types.map((type, at) => {
    const part = parts.find(({ places }) => places[at] !== undefined);
    if (part === undefined) return emptyColumn(type, rows);
    return spreadColumn(columnAt(part.taken, part.places[at] as number), part.targets, rows);
  });
}

function interleaved(parts: readonly Part[], types: readonly SeriesType[], rows: number): readonly Column[] {
  const order = new Uint32Array(rows);
  let next = 0;
  for (const { targets } of parts) for (const target of targets) order[target] = next++;
  const alike = parts.map(({ taken, places }) => ({
    rows: taken.rows,
    times: undefined,
    columns: types.map((type, at) => {
      const place = places[at];
      return place === undefined ? emptyColumn(type, taken.rows) : columnAt(taken, place);
    }),
  }));
  return takeRows(concatBatches(alike), order).columns;
}
