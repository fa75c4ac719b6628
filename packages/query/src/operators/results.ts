import { nameOfNode, plainNode, RingtideError } from "@ringtide/common";
import { isAggregate, PATH_TAG } from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, DataType, ERA_SPAN, eraOf, valueAt } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import type { Plan, ResultInput, ResultsMerge, RowColumn, Rows } from "../model.ts";
import {
  filterPartitions,
  mapBatches,
  type PartitionedBatch,
  PartitionList,
  partitioned,
  slicePartitions,
  withColumns,
} from "../partitions.ts";
import { computationIn, sourceOfColumn } from "../series.ts";
import { tagSetOf } from "../set-batch.ts";
import type { TimeShift } from "../time-shift.ts";
import { checkAlias, noRows } from "./columns.ts";
import type { StepResources } from "./context.ts";
import { zeroCounts } from "./fill.ts";
import { withKeyColumns } from "./partition-columns.ts";
import { sortRows } from "./sort.ts";
import { mergeSubqueries, sortedByTime, withFewerKeys } from "./subqueries.ts";

/* Turns the results of inner queries into the input of an outer one. */

/** Stands for `SELECT *`. Unlike `*` in an expression, it includes the device and the tags. */
export const ALL_COLUMNS = "\0all";
/** A column that has a value in every row, for `count(*)`. */
export const EVERY_ROW = "\0row";

const MAX_LISTED_COLUMNS = 20;
const ERA_TICKS = Number(ERA_SPAN);

/** Column names are case-sensitive, except for the Device column. */
export function isSameName(a: string, b: string): boolean {
  return a === b || (a.toLowerCase() === "device" && b.toLowerCase() === "device");
}

/** A column of an inner result, with the position of its values. */
interface InnerColumn extends Pick<RowColumn, "name" | "type" | "isMissing" | "prefix" | "source"> {
  readonly origin: "column" | "key" | "row";
  readonly at: number;
  readonly isKey?: boolean;
}

/** `results` has the rows of each input of the merge. */
export function readResults(results: readonly Rows[], merge: ResultsMerge, run: StepResources): Rows {
  if (results.every(({ foundNothing }) => foundNothing === true)) return noRows();
  const shifted = results.map((rows, at) => withShift(rows, merge.inputs[at] as ResultInput, run.pacer));
  const { plan, statement } = merge.inputs[0] as ResultInput;
  let rows = shifted.length === 1 ? (shifted[0] as Rows) : joinResults(shifted, run);
  if (shifted.length > 1 && statement.alignByTags !== undefined) {
    // A tag set that has only shifted points is missing from the unshifted result, whose columns come first.
    const columns = rows.columns.map((column, at) => {
      const item = statement.items[shifted[0]?.columns[at]?.item ?? -1]?.expression;
      return { ...column, aggregate: item?.kind === "call" && isAggregate(item.function) ? item.function : undefined };
    });
    rows = { ...rows, batches: zeroCounts({ ...rows, columns }, run).batches };
  }
  const innerKeys = plan.partitionKey === "device" ? ["Device"] : (plan.partitionKey ?? []);
  const tags = statement.groupByTags ?? [];
  const aliases = new Set(statement.items.map(({ alias }) => alias));
  const values = rows.columns.map(
    (column, at): InnerColumn => ({
      ...column,
      source: (aliases.has(column.name) ? undefined : sourceOfColumn(column)) ?? plainNode(column.name),
      origin: "column",
      at,
      isKey: column.isPartitionKey ?? tags.includes(column.name),
    }),
  );
  const all = [
    ...innerKeys.map((name, at): InnerColumn => ({ name, type: DataType.TEXT, origin: "key", at })),
    ...values,
  ];
  const keys = merge.keys.map((name) => findColumn(all, name));
  const columnsOf = (text: string): readonly InnerColumn[] => {
    const operand = merge.operands?.get(text);
    if (operand !== undefined) {
      const own = new Set(shifted[operand.input]?.columns.filter(({ item }) => item === operand.item));
      return values.filter(({ at }) => own.has(rows.columns[at] as RowColumn));
    }
    if (text === EVERY_ROW) return [{ name: "*", type: DataType.BOOLEAN, origin: "row", at: 0 }];
    if (text === "*") return values.filter(({ isKey }) => isKey !== true);
    if (text === ALL_COLUMNS)
      return all.filter((one) => one.name !== PATH_TAG && !keys.slice(0, merge.resultKeys).includes(one));
    const column = findColumn(all, text);
    return [column.name.startsWith("root.") ? { ...column, name: nameOfNode(text) } : column];
  };
  const read: InnerColumn[] = [];
  const columns = merge.items.flatMap(({ text, alias }, item) => {
    const found = columnsOf(text);
    checkAlias(alias, found.length);
    return found.map((column): RowColumn => {
      const { name, type, isMissing = false, prefix = 0, source = plainNode(name) } = column;
      read.push(column);
      return { name: alias ?? name, key: name, source, type, item, prefix, isMissing, aggregate: undefined };
    });
  });
  const { lastTime } = merge;
  const inRange =
    lastTime === undefined
      ? rows.batches
      : mapBatches(rows.batches, (batch) => rowsUntil(partitioned(batch), lastTime));
  const batches = arrangeRows(inRange, read, keys, merge, run);
  return {
    columns,
    batches: merge.perSeriesPart === undefined ? batches : withUniqueTimes(batches, merge.perSeriesPart),
  };
}

function rowsUntil(batch: PartitionedBatch, time: bigint): PartitionedBatch {
  const { base, offsets } = batch.times;
  const last = Number(time - base);
  return filterPartitions(
    batch,
    new Uint8Array(batch.rows).map((_, row) => Number((offsets[row] as number) <= last)),
  );
}

/** Finds a column by its name. A column that is named by a series' path is also found by the end of that path. */
function findColumn(columns: readonly InnerColumn[], text: string): InnerColumn {
  const wanted = nameOfNode(text);
  const isPath = (name: string): boolean => /^root\.[^ ]*$/.test(name.replaceAll(/"[^"]*"/g, ""));
  const exact = columns.filter(({ name }) => name === wanted || name === text);
  const found =
    exact.length > 0
      ? exact
      : columns.filter(({ name }) => isSameName(name, wanted) || (name.endsWith(`.${text}`) && isPath(name)));
  if (found.length === 1) return found[0] as InnerColumn;
  const names = (found.length === 0 ? columns : found).map(({ name }) => name).filter((name) => name !== PATH_TAG);
  const list = names.slice(0, MAX_LISTED_COLUMNS).join(", ") + (names.length > MAX_LISTED_COLUMNS ? ", …" : "");
  throw new RingtideError(
    "SQL_SEMANTIC",
    found.length === 0
      ? `the subquery has no column ${wanted}: its columns are ${list}. ${adviceOnMissing(wanted)}`
      : `${wanted} matches several columns of the subquery: ${list}. Name them with AS, or add ALIGN BY DEVICE to the subquery`,
  );
}

function adviceOnMissing(name: string): string {
  if (isSameName(name, "device")) return "Add ALIGN BY DEVICE to the subquery";
  if (name.toLowerCase() === "time") return "To aggregate the time, select time AS t in the subquery";
  const computed = computationIn(`.${name}`);
  return computed === undefined
    ? "Select it in the subquery, or name a column with AS"
    : `To compute, write ${computed}`;
}

/** Yields the columns of `read` in the partitions of `keys`. It sorts only if the rows do not arrive in a suitable order. */
function arrangeRows(
  batches: AsyncGenerator<ColumnBatch>,
  read: readonly InnerColumn[],
  keys: readonly InnerColumn[],
  { inputs, needsTimeOrder }: ResultsMerge,
  run: StepResources,
): AsyncGenerator<ColumnBatch> {
  const { plan } = inputs[0] as ResultInput;
  if (keys.every(({ origin, at }, position) => origin === "key" && at === position)) {
    const grouped = mapBatches(selectColumns(batches, read), (batch) => withFewerKeys(partitioned(batch), keys.length));
    const innerKeys = plan.partitionKey === "device" ? 1 : (plan.partitionKey?.length ?? 0);
    const isOrdered = keys.length === innerKeys && ascendsInPartitions(plan);
    return needsTimeOrder && !isOrdered ? sortedByTime(grouped, false, run) : grouped;
  }
  const order = [...keys.map((_, at) => read.length + at), ...(needsTimeOrder ? [undefined] : [])];
  const sorted = sortRows(selectColumns(batches, [...read, ...keys]), {
    keys: order.map((column) => ({ column, descending: false, nullsFirst: true })),
    maxRows: undefined,
    budget: run.budget,
    pacer: run.pacer,
  });
  return mapBatches(sorted, (batch) => partitionByColumns(batch, read.length));
}

function ascendsInPartitions({ merge, steps, answer }: Plan): boolean {
  const has = (kind: string): boolean => steps.some((step) => step.kind === kind);
  if (answer.descending || has("sort") || has("last")) return false;
  if (merge.by !== "results") return true;
  return (
    !has("reverse") &&
    (merge.operands !== undefined || (merge.needsTimeOrder && merge.keys.length === merge.resultKeys))
  );
}

async function* selectColumns(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly InnerColumn[],
): AsyncGenerator<ColumnBatch> {
  const keys = columns.flatMap(({ origin, at }) => (origin === "key" ? [at] : []));
  for await (const batch of batches) {
    if (batch.rows === 0) continue;
    for (const [part, texts] of withKeyColumns(partitioned(batch), keys)) {
      const selected = columns.map(({ origin, at }): Column => {
        if (origin === "row") return { type: DataType.BOOLEAN, values: new Uint8Array(part.rows), present: undefined };
        return origin === "key" ? (texts[keys.indexOf(at)] as Column) : columnAt(part, at);
      });
      yield withColumns(part, selected);
    }
  }
}

/** Turns the columns from `firstKey` on, by which the rows are sorted, into partitions. */
function partitionByColumns(batch: ColumnBatch, firstKey: number): PartitionedBatch {
  const keys = batch.columns.slice(firstKey);
  const list = new PartitionList();
  for (let row = 0; row < batch.rows; row++)
    list.add(tagSetOf(keys.map((key) => String(valueAt(key, row) ?? ""))), row + 1);
  return list.of({ ...batch, columns: batch.columns.slice(0, firstKey) });
}

/** Throws if a time repeats within a partition, which means that its rows are not those of one series. */
async function* withUniqueTimes(batches: AsyncIterable<ColumnBatch>, neededBy: string): AsyncGenerator<ColumnBatch> {
  let partition: string | undefined;
  let base: bigint | undefined;
  let previous = Number.NaN;
  for await (const batch of batches) {
    const { partitions, ends, times } = partitioned(batch);
    for (let at = 0, row = 0; at < partitions.length; at++) {
      if (partitions[at] !== partition || times.base !== base) previous = Number.NaN;
      partition = partitions[at];
      base = times.base;
      for (const end = ends[at] as number; row < end; row++) {
        if (times.offsets[row] === previous)
          throw new RingtideError(
            "SQL_SEMANTIC",
            `${neededBy} needs one row per time, but the subquery has several: name the columns that tell them apart in ALIGN BY TAGS(…) of the outer query`,
          );
        previous = times.offsets[row] as number;
      }
    }
    yield batch;
  }
}

/** A full outer join by partition and time. */
function joinResults(results: readonly Rows[], run: StepResources): Rows {
  const columns = results.flatMap((rows) => rows.columns);
  const sources = results.map((rows) => ({
    batches: mapBatches(rows.batches, partitioned) as AsyncGenerator<PartitionedBatch>,
    places: results.flatMap((other) => other.columns.map((_, at) => (other === rows ? at : undefined))),
  }));
  const types = columns.map(({ type }) => type);
  const options = { types, joins: true, descending: false, reversesSets: false };
  return { columns, batches: mergeSubqueries(sources, options, run) };
}

function withShift(rows: Rows, { shift, plan }: ResultInput, pacer: QueryPacer): Rows {
  if (shift === undefined) return rows;
  const columns = rows.columns.map((column) => ({ ...column, name: `time_shift(${column.name}, ${shift.text})` }));
  return { columns, batches: plan.answer.hasTime ? shiftRows(rows.batches, shift, pacer) : rows.batches };
}

/** Moves runs of rows by the same distance, because calendar arithmetic is too slow for each row. */
async function* shiftRows(
  batches: AsyncIterable<ColumnBatch>,
  shift: TimeShift,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  for await (const input of batches) {
    const batch = partitioned(input);
    const { base, offsets } = batch.times;
    const moved = new Float64Array(batch.rows);
    const mask = new Uint8Array(batch.rows);
    const eras: { readonly base: bigint; readonly firstRow: number }[] = [];
    for (let row = 0; row < batch.rows; ) {
      if (pacer.isDue) await pacer.pace();
      const first = offsets[row] as number;
      const time = base + BigInt(first);
      const target = shift.forward(time);
      const length = shift.nextChange(time) - time;
      const era = eraOf(target ?? time);
      if (era !== eras.at(-1)?.base) eras.push({ base: era, firstRow: row });
      const start = Number((target ?? time) - era);
      const end = first + Math.min(Number(length), ERA_TICKS - start);
      for (; row < batch.rows && (offsets[row] as number) >= first && (offsets[row] as number) < end; row++) {
        moved[row] = start + ((offsets[row] as number) - first);
        mask[row] = target === undefined ? 0 : 1;
      }
    }
    for (const [at, era] of eras.entries()) {
      const end = eras[at + 1]?.firstRow ?? batch.rows;
      const rows = slicePartitions({ ...batch, times: { base: era.base, offsets: moved } }, era.firstRow, end);
      yield filterPartitions(rows, mask.subarray(era.firstRow, end));
    }
  }
}
