/* The coordinator's step that replaces points with held values, in each partition. */

import { type Column, type ColumnBatch, columnAt, DataType, type SeriesType } from "@ringtide/tsfile";
import type { QueryPacer } from "../../budget.ts";
import { splitLastNode } from "../../expressions/held.ts";
import { hasSeveralMatches } from "../../expressions/matches.ts";
import { doublesOf } from "../../functions/numbers.ts";
import { INTERVAL_ITEM, isMeter, LENGTH_ITEM, POINT_ITEM, POINTS_OF_HELD_ITEM } from "../../held-model.ts";
import type { HoldStep, RowColumn, Rows } from "../../model.ts";
import { mapKeepingEmpty, type PartitionedBatch, PartitionList, partitioned, startOf } from "../../partitions.ts";
import { valuesOfSet } from "../../set-batch.ts";
import type { StepContext } from "../context.ts";
import { MeterColumns, type ReadLaterPoints } from "../meters/meter-columns.ts";
import type { ReportedSeries } from "../meters/reports.ts";
import type { Partition } from "../time-windows.ts";
import { type HeldBatch, HeldRows, heldType } from "./held-rows.ts";
import { INSERTED } from "./timeline.ts";

/**
 * Keeps the positions of the columns, and appends those of POINTS_OF_HELD_ITEM, LENGTH_ITEM, POINT_ITEM and INTERVAL_ITEM.
 * `readLater` is undefined unless the columns are stored series.
 */
export function holdValues(
  rows: Rows,
  { holdings, timeline, lastPoint }: HoldStep,
  { budget, pacer, findings }: StepContext,
  readLater: ReadLaterPoints | undefined,
): Rows {
  const outputs = rows.columns.map(({ item, isMissing }, input) => ({
    input,
    holding: isMissing === true ? undefined : holdings[item],
  }));
  const types = rows.columns.map(({ type }) => type);
  const columns = rows.columns.map(
    (column, at): RowColumn => ({ ...column, type: heldType(column.key, column.type, outputs[at]?.holding) }),
  );
  const isShared = hasSeveralMatches(rows.columns);
  // The points tell which rows belong to which device.
  for (const [input, column] of isShared ? rows.columns.entries() : []) {
    if (outputs[input]?.holding === undefined) continue;
    columns[input] = { ...(columns[input] as RowColumn), pointsAt: columns.length };
    columns.push({ ...addedColumn(POINTS_OF_HELD_ITEM, column.type), match: column.match });
    outputs.push({ input, holding: undefined });
  }
  const seriesOf = (input: number, partitionOf: (slot: number) => string): ReportedSeries => ({
    findings,
    mayExpire: readLater !== undefined,
    nameOf: (slot) => {
      const { parent, name } = splitLastNode(rows.columns[input]?.key ?? "");
      return { device: parent === "" ? deviceOf(partitionOf(slot)) : parent.slice(0, -1), measurement: name };
    },
  });
  const partitions: HeldPartitions = new HeldPartitions(
    new HeldRows(
      timeline,
      types,
      outputs,
      (bytes) => budget.reserve(bytes),
      (input) => seriesOf(input, (slot) => partitions.keyOf(slot)),
    ),
  );
  const meterColumns = outputs.flatMap(({ input, holding }) =>
    holding !== undefined && isMeter(holding)
      ? { input, holding, seriesOf: (key: string) => seriesOf(input, () => key) }
      : [],
  );
  const meters = holdings.some(isMeter) ? new MeterColumns(meterColumns, timeline, budget) : undefined;
  const held = heldBatches(meters?.readAhead(rows.batches, readLater) ?? rows.batches, partitions, pacer);
  let batches =
    meters === undefined
      ? held
      : mapKeepingEmpty(held, (batch) => meters.fill(partitioned(batch), columnAt(batch, columns.length)));
  const added = [addedColumn(LENGTH_ITEM, DataType.DOUBLE), addedColumn(POINT_ITEM, DataType.BOOLEAN)];
  if (isShared && timeline.hasIntervals) {
    added.push(addedColumn(INTERVAL_ITEM, DataType.BOOLEAN));
    batches = mapKeepingEmpty(batches, (batch) => withIntervalFlags(partitioned(batch), columns.length));
  }
  if (lastPoint !== undefined)
    batches = mapKeepingEmpty(batches, (batch) => withoutLengthAt(lastPoint, partitioned(batch), columns.length));
  return { ...rows, columns: [...columns, ...added], batches };
}

/** `place` is the position of the lengths among the columns. */
function withIntervalFlags(batch: PartitionedBatch, place: number): PartitionedBatch {
  if (batch.rows === 0) return batch;
  const lengths = doublesOf(columnAt(batch, place));
  const values = new Uint8Array(batch.rows);
  for (let row = 0; row < values.length; row++) values[row] = (lengths[row] as number) > 0 ? 1 : 0;
  return { ...batch, columns: [...batch.columns, { type: DataType.BOOLEAN, values, present: undefined }] };
}

/** `place` is the position of the lengths among the columns. */
function withoutLengthAt(time: bigint, batch: PartitionedBatch, place: number): PartitionedBatch {
  if (batch.rows === 0) return batch;
  const { base, offsets } = batch.times;
  const offset = Number(time - base);
  if (!offsets.includes(offset)) return batch;
  const values = doublesOf(columnAt(batch, place)).map((length, row) => (offsets[row] === offset ? 0 : length));
  return { ...batch, columns: batch.columns.with(place, { type: DataType.DOUBLE, values, present: undefined }) };
}

/** A partition is a device, or a tag set whose last value is the device. Those of a subquery may have none. */
function deviceOf(partition: string): string {
  const values = valuesOfSet(partition);
  return values.findLast((value) => value.startsWith("root.")) ?? values.join(".");
}

function addedColumn(item: number, type: SeriesType): RowColumn {
  return { name: "", key: "", aggregate: undefined, item, type, operands: [] };
}

async function* heldBatches(
  batches: AsyncIterable<ColumnBatch>,
  partitions: HeldPartitions,
  pacer: QueryPacer,
): AsyncGenerator<PartitionedBatch> {
  for await (const batch of batches)
    for (const result of partitions.add(partitioned(batch))) {
      yield result;
      if (pacer.isDue) await pacer.pace();
    }
  for (const result of partitions.end()) {
    yield result;
    if (pacer.isDue) await pacer.pace();
  }
}

interface SlotPartition extends Partition {
  readonly slot: number;
}

/** Gives each partition of a batch a slot. Only the last one keeps its slot for the next batch. */
class HeldPartitions {
  readonly #held: HeldRows;
  /** The last partition of the previous batch, and those of this one. */
  #partitions: SlotPartition[] = [];
  /** How many of them the output has listed. */
  #listed = 0;

  constructor(held: HeldRows) {
    this.#held = held;
  }

  keyOf(slot: number): string {
    return this.#partitions.find((partition) => partition.slot === slot)?.key ?? "";
  }

  *add(batch: PartitionedBatch): Generator<PartitionedBatch> {
    for (const rows of this.#heldRows(batch)) yield this.#withPartitions(rows);
    const empty = new PartitionList();
    for (const { key, series } of this.#partitions.slice(this.#listed)) empty.add(key, 0, series);
    if (empty.partitions.length > 0) yield empty.of({ rows: 0, times: undefined, columns: [] });
    this.#partitions = this.#partitions.slice(-1);
    this.#listed = this.#partitions.length;
  }

  *end(): Generator<PartitionedBatch> {
    this.#held.begin();
    for (const { slot } of this.#partitions)
      for (const rows of this.#held.finish(slot)) yield this.#withPartitions(rows);
    for (const rows of this.#held.flush()) yield this.#withPartitions(rows);
  }

  *#heldRows(batch: PartitionedBatch): Generator<HeldBatch> {
    const held = this.#held;
    let current = this.#partitions[0];
    const taken = current?.slot;
    held.begin(batch.rows === 0 ? undefined : batch);
    for (const [at, key] of batch.partitions.entries()) {
      if (key !== current?.key) {
        if (current !== undefined) yield* held.finish(current.slot);
        current = { key, series: batch.series?.[at], slot: at === taken ? batch.partitions.length : at };
        this.#partitions.push(current);
        held.reset(current.slot);
      }
      yield* held.add(current.slot, startOf(batch, at), batch.ends[at] as number);
    }
    yield* held.flush();
  }

  #withPartitions({ rows, times, columns, sources, runs }: HeldBatch): PartitionedBatch {
    const list = new PartitionList();
    for (let run = 0; run < runs.count; run++) {
      while (this.#partitions[this.#listed - 1]?.slot !== runs.ids[run]) {
        const { key, series } = this.#partitions[this.#listed++] as SlotPartition;
        list.add(key, list.rows, series);
      }
      const { key, series } = this.#partitions[this.#listed - 1] as SlotPartition;
      list.add(key, runs.to[run] as number, series);
    }
    return list.of({ rows, times, columns: [...columns, pointFlags(sources)] });
  }
}

function pointFlags(sources: Int32Array): Column {
  const values = new Uint8Array(sources.length);
  for (let row = 0; row < values.length; row++) values[row] = sources[row] === INSERTED ? 0 : 1;
  return { type: DataType.BOOLEAN, values, present: undefined };
}
