/* Turns the results of inner queries into the input of an outer one. */

import { RingtideError } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  DataType,
  ERA_SPAN,
  emptyColumn,
  eraOf,
  valueAt,
  valuesIn,
} from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { textColumn } from "../columns.ts";
import type { Plan, ResultInput, ResultsMerge, Rows } from "../model.ts";
import {
  filterPartitions,
  mapBatches,
  type PartitionedBatch,
  PartitionList,
  partitioned,
  slicePartitions,
} from "../partitions.ts";
import { tagSetOf } from "../set-batch.ts";
import type { TimeShift } from "../time-shift.ts";
import { levelOfDevice } from "./aggregate-columns.ts";
import { noRows } from "./columns.ts";
import type { StepResources } from "./context.ts";
import { withKeyColumns } from "./partition-columns.ts";
import { type OuterColumn, resolveColumns } from "./result-columns.ts";
import { sortRows } from "./sort.ts";
import { joinAdjacentRows, mergeSubqueries, sortedByTime, withFewerKeys } from "./subqueries.ts";

const ERA_TICKS = Number(ERA_SPAN);

interface Reading {
  readonly merge: ResultsMerge;
  readonly inputs: readonly AsyncGenerator<ColumnBatch>[];
  readonly read: readonly OuterColumn[];
  readonly keys: readonly OuterColumn[];
}

/** `results` has the rows of each input of the merge. They are sorted only if they do not arrive in a suitable order. */
export function readResults(results: readonly Rows[], merge: ResultsMerge, run: StepResources): Rows {
  if (results.every(({ foundNothing }) => foundNothing === true)) return noRows();
  const { columns, read, keys } = resolveColumns(results, merge);
  const { lastTime, perSeriesPart } = merge;
  const inputs = results.map(({ batches }, at) => {
    const { shift, plan } = merge.inputs[at] as ResultInput;
    const shifted = shift !== undefined && plan.answer.hasTime ? shiftRows(batches, shift, run.pacer) : batches;
    return lastTime === undefined ? shifted : mapBatches(shifted, (batch) => rowsUntil(partitioned(batch), lastTime));
  });
  const arePartitioned = keys.every(({ inner }, position) =>
    inner.every(
      (key) => key === undefined || (key.origin === "key" && key.at === position && key.levels === undefined),
    ),
  );
  const batches = (arePartitioned && !addsDevices(merge) ? mergeInputs : sortInputs)(
    { merge, inputs, read, keys },
    run,
  );
  return { columns, batches: perSeriesPart === undefined ? batches : withUniqueTimes(batches, perSeriesPart) };
}

function addsDevices({ inputs }: ResultsMerge): boolean {
  return inputs.some((input) => input.addsDevices === true);
}

function rowsUntil(batch: PartitionedBatch, time: bigint): PartitionedBatch {
  const { base, offsets } = batch.times;
  const last = Number(time - base);
  return filterPartitions(
    batch,
    new Uint8Array(batch.rows).map((_, row) => Number((offsets[row] as number) <= last)),
  );
}

/** Streams inputs whose partitions begin with the keys of the outer query. */
function mergeInputs({ merge, inputs, read, keys }: Reading, run: StepResources): AsyncGenerator<ColumnBatch> {
  const { needsTimeOrder, joins, keepsOrder = false, descending = false, reversesSets = false } = merge;
  const sources = inputs.map((batches, input) => {
    const { plan } = merge.inputs[input] as ResultInput;
    const own: OuterColumn[] = [];
    const places = read.map((column) => (column.inner[input] === undefined ? undefined : own.push(column) - 1));
    const regroups = (plan.partitionKey === "device" ? 1 : (plan.partitionKey?.length ?? 0)) > keys.length;
    const selected = selectColumns(batches, own, input, regroups || keys.length === 0 ? keys.length : undefined);
    const isOrdered = (!regroups || keepsOrder) && isOrderedByTime(plan, descending);
    return { places, batches: needsTimeOrder && !isOrdered ? sortedByTime(selected, descending, run) : selected };
  });
  const [only] = sources;
  if (only !== undefined && sources.length === 1 && !only.places.includes(undefined)) return only.batches;
  return mergeSubqueries(sources, { types: read.map(({ type }) => type), joins, descending, reversesSets }, run);
}

/** True if the rows of each partition are certain to have this order. */
function isOrderedByTime({ merge, steps, answer }: Plan, descending: boolean): boolean {
  const has = (kind: string): boolean => steps.some((step) => step.kind === kind);
  if (answer.descending !== descending || has("sort") || has("last")) return false;
  if (merge.by !== "results" || merge.names.of === "fields") return true;
  return (
    !has("reverse") &&
    (merge.names.of === "operands" || (merge.needsTimeOrder && merge.keys.length === merge.resultKeys))
  );
}

/** Sorts the rows of all inputs together by the columns of the keys, and turns those into partitions. */
function sortInputs(
  { merge, inputs, read, keys }: Reading,
  { budget, pacer }: StepResources,
): AsyncGenerator<ColumnBatch> {
  // The keys of value groups follow the device or tags. Unlike a missing tag, their null comes last.
  const tags = merge.names.of === "operands" ? merge.resultKeys : keys.length;
  const joins = (merge.joins && inputs.length > 1) || addsDevices(merge);
  const isAdded = read.map((column) => column.addsDevices === true);
  const byKeys = keys.map((_, at) => ({ column: read.length + at, descending: false, nullsFirst: at < tags }));
  const byTime = merge.needsTimeOrder || joins ? [{ column: undefined, descending: false, nullsFirst: true }] : [];
  const sorted = sortRows(concatInputs(inputs, [...read, ...keys]), {
    keys: [...byKeys, ...byTime],
    maxRows: undefined,
    budget,
    pacer,
  });
  return mapBatches(joins ? joinAdjacentRows(sorted, isAdded) : sorted, (batch) => {
    if (joins) for (const [at, key] of keys.entries()) checkEmptyTags(key, columnAt(batch, read.length + at));
    return partitionByColumns(batch, read.length, tags);
  });
}

/** GROUP BY TAGS distinguishes an empty value from a missing tag. Tag sets do not, so their rows would join the wrong group. */
function checkEmptyTags({ name, inner }: OuterColumn, values: Column): void {
  if (inner.some((column) => column?.origin === "key") && Array.from(valuesIn(values)).includes(""))
    throw new RingtideError(
      "SQL_SEMANTIC",
      `the tag ${name} is empty for some series, and these aggregates cannot distinguish that from a missing tag: use ALIGN BY TAGS, which combines both`,
    );
}

async function* concatInputs(inputs: Reading["inputs"], columns: readonly OuterColumn[]): AsyncGenerator<ColumnBatch> {
  for (const [input, batches] of inputs.entries()) yield* selectColumns(batches, columns, input, undefined);
}

/** With `keptKeys`, also joins the partitions that agree in this many first keys. */
async function* selectColumns(
  batches: AsyncIterable<ColumnBatch>,
  columns: readonly OuterColumn[],
  input: number,
  keptKeys: number | undefined,
): AsyncGenerator<PartitionedBatch> {
  const keys = columns.flatMap(({ inner }) => (inner[input]?.origin === "key" ? [inner[input].at] : []));
  for await (const batch of batches) {
    if (batch.rows === 0) continue;
    for (const [part, texts] of withKeyColumns(partitioned(batch), keys)) {
      const selected = columns.map(({ inner, type }): Column => {
        if (inner[input] === undefined) return emptyColumn(type, part.rows);
        const { origin, at, levels } = inner[input];
        if (origin === "row") return { type: DataType.BOOLEAN, values: new Uint8Array(part.rows), present: undefined };
        const column = origin === "key" ? (texts[keys.indexOf(at)] as Column) : columnAt(part, at);
        return levels === undefined ? column : levelNames(column, levels);
      });
      const rows = { ...part, columns: selected };
      yield keptKeys === undefined ? rows : withFewerKeys(rows, keptKeys);
    }
  }
}

function levelNames(devices: Column, levels: readonly number[]): Column {
  const names = new Map<string, string>();
  const texts = Array.from(valuesIn(devices), (device) => {
    if (typeof device !== "string") return undefined;
    if (!names.has(device)) names.set(device, levelOfDevice(device, levels));
    return names.get(device);
  });
  return textColumn(texts);
}

/** Turns the columns from `firstKey` on into partitions. Only in the first `tags` of them is null the empty text. */
function partitionByColumns(batch: ColumnBatch, firstKey: number, tags: number): PartitionedBatch {
  const keys = batch.columns.slice(firstKey);
  const list = new PartitionList();
  for (let row = 0; row < batch.rows; row++) {
    const texts = keys.map((key, at) => {
      const value = valueAt(key, row);
      return value === null ? "" : `${at < tags ? "" : "="}${String(value)}`;
    });
    list.add(tagSetOf(texts), row + 1);
  }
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
