/* Runs aggregates of expressions by level without a column per series. See `plan/streaming.ts`. */

import {
  type Column,
  type ColumnBatch,
  columnFromValues,
  commonType,
  DataType,
  rowsOf,
  type SeriesType,
  storedType,
  valueAt,
} from "@ringtide/tsfile";
import { Accumulators, type AggregateCall } from "../functions/accumulators.ts";
import { partsOf } from "../functions/aggregates.ts";
import {
  type AggregateLevelsStep,
  type PartSeries,
  type ResolvedSeries,
  type RowColumn,
  type Rows,
  type RowsPlan,
  type Streaming,
  WHOLE,
} from "../model.ts";
import { aggregateLevels, asSeries, type Output } from "../operators/aggregate.ts";
import { aggregateTypeOf, columnKey, levelOfDevice } from "../operators/aggregate-columns.ts";
import { Aggregation } from "../operators/aggregation.ts";
import { arrangeColumns, noBatches, noRows } from "../operators/columns.ts";
import { hasRounded } from "../operators/common-type.ts";
import { computeColumns } from "../operators/compute.ts";
import { rowsPerBatch } from "../operators/merge.ts";
import { runsOf } from "../operators/time-windows.ts";
import { type WindowGrid, windowsOrRange } from "../operators/window-grid.ts";
import { partitioned } from "../partitions.ts";
import { findAgain } from "../plan/select.ts";
import { maxColumnsOf } from "../plan/streaming.ts";
import { NO_TIMES } from "../ranges.ts";
import { COLUMN_BYTES, checkFound, findSeries } from "../series.ts";
import { Catalog } from "./catalog.ts";
import type { PlanRows, StepObserver } from "./observer.ts";
import type { QueryRun } from "./reply.ts";
import { labelsOf, windowChunks } from "./window-chunks.ts";

type DeviceStreaming = Extract<Streaming, { of: "devices" }>;

/**
 * Computes the expressions device by device, and aggregates them with a partition for each level. The plan's own steps
 * then derive the columns from one device of each level and kind, so that names, order and notes stay the same.
 * Returns undefined if the plan should use its columns.
 */
export async function streamLevels(
  query: QueryRun,
  plan: RowsPlan,
  streaming: DeviceStreaming,
  observer: StepObserver,
  runPlan: (plan: RowsPlan) => Promise<Rows>,
): Promise<PlanRows | undefined> {
  if (!(await query.followUp((run) => hasManySeries(run, plan, streaming)))) return undefined;
  const { source } = plan;
  const { compute, lastStep: step } = streaming;
  const devices = await runPlan({
    ...plan,
    source: { ...source, byDevice: true },
    merge: { by: "device", alwaysStreams: true },
    steps: [{ kind: "measurements", listsSeries: true, ordersByFrom: false }, compute],
    streaming: undefined,
  });
  const levels = new LevelAggregation(query, windowsOrRange(source.windows, source.range), step, devices.columns);
  await levels.update(devices.batches);
  const series = levels.namedSeries();
  const found = findSeries(source, [series]);
  checkFound(source, found);
  if (plan.steps.some(({ kind }) => kind === "notes"))
    await observer.beforeStep(noRows(), { kind: "notes" }, { query, source, found });
  const { budget, pacer, notes, findings } = query;
  const run = {
    source,
    found,
    budget,
    pacer,
    notes,
    findings,
    inOrder: source.rules.order ?? (<T>(all: T): T => all),
  };
  const columns = series.map(
    ({ path, type }): RowColumn => ({ name: path, key: path, type, aggregate: undefined, item: WHOLE }),
  );
  const arranged = arrangeColumns({ columns, batches: noBatches() }, { kind: "columns", levels: undefined }, run);
  const computed = await computeColumns(arranged, compute, run);
  if (computed.foundNothing === true) return { ...computed, found };
  return { ...aggregateLevels(computed, step, run, (outputs) => levels.partials(outputs, computed.columns)), found };
}

async function hasManySeries(run: QueryRun, plan: RowsPlan, streaming: DeviceStreaming): Promise<boolean> {
  const { patterns, pathTags, groups, items } = findAgain(plan.source, run.cluster);
  const samples = await new Catalog(run).series(patterns, { groups, pathTags, range: NO_TIMES, onePerKind: true });
  const columnsPerSeries = Math.max(1, streaming.compute.items.length - items.length + 1);
  return run.received.series * columnsPerSeries > maxColumnsOf(plan, streaming, samples, run.options);
}

/** Partial aggregates of the computed columns of devices, by level and window. */
class LevelAggregation {
  readonly #query: QueryRun;
  readonly #grid: WindowGrid;
  readonly #step: AggregateLevelsStep;
  readonly #calls: AggregateCall[] = [];
  /** The position in `#calls` of each item, partial aggregate and measurement. */
  readonly #places = new Map<string, number>();
  readonly #aggregation: Aggregation;
  /** By level name: its partition, and the first device of each kind. */
  readonly #levels = new Map<string, { readonly partition: number; readonly firstDevices: Map<string, string> }>();
  /** A kind is the JSON of a device's series. */
  readonly #kinds = new WeakMap<readonly PartSeries[], string>();

  constructor(query: QueryRun, grid: WindowGrid, step: AggregateLevelsStep, columns: readonly RowColumn[]) {
    this.#query = query;
    this.#grid = grid;
    this.#step = step;
    for (const [item, { name, inputs, parameters }] of step.items.entries())
      for (const [at, column] of columns.entries()) {
        if (column.item !== inputs[0] || column.isMissing === true) continue;
        const series = asSeries(column, item);
        // A type error should name the function of the statement, not one of its parts.
        aggregateTypeOf(name, series, query.rules.ranksAnyType);
        for (const part of partsOf(name)) {
          const type = aggregateTypeOf(part, series, query.rules.ranksAnyType);
          this.#places.set(columnKey(item, part, column.operands?.[0]?.key ?? ""), this.#calls.length);
          this.#calls.push({ name: part, inputs: [at], parameters, type });
        }
      }
    const types = columns.map(({ type }) => type);
    const accumulators = new Accumulators(this.#calls, types, (bytes, advice) => query.budget.reserve(bytes, advice));
    this.#aggregation = new Aggregation(accumulators, grid);
  }

  async update(batches: AsyncIterable<ColumnBatch>): Promise<void> {
    const { budget, pacer } = this.#query;
    let reservedBytes = 0;
    for await (const rows of batches) {
      const batch = partitioned(rows);
      const runs = runsOf(batch, (at) => this.#addDevice(batch.partitions[at] as string, batch.series?.[at] ?? []));
      for (const _ of this.#aggregation.update(batch.columns, batch.times, runs)) {
        budget.reserve(this.#aggregation.sizeBytes - reservedBytes);
        reservedBytes = this.#aggregation.sizeBytes;
        if (pacer.isDue) await pacer.pace();
      }
    }
  }

  /** Returns the partition of the device's level. */
  #addDevice(device: string, series: readonly PartSeries[]): number {
    const name = levelOfDevice(device, this.#step.levels);
    const level = this.#levels.get(name) ?? { partition: this.#levels.size, firstDevices: new Map<string, string>() };
    const kind = this.#kinds.get(series) ?? JSON.stringify(series, ["measurement", "type", "patterns"]);
    this.#kinds.set(series, kind);
    const first = level.firstDevices.get(kind);
    if (first === undefined) {
      this.#query.budget.reserve(series.length * COLUMN_BYTES);
      this.#levels.set(name, level);
    }
    // Columns follow the order of series paths, in which `d-1.s` precedes `d.s`.
    if (first === undefined || (device.startsWith(first) && `${device}.` < `${first}.`))
      level.firstDevices.set(kind, device);
    return level.partition;
  }

  /** The series that determine the columns. */
  namedSeries(): ResolvedSeries[] {
    return [...this.#levels.values()].flatMap(({ firstDevices }) =>
      [...firstDevices].flatMap(([kind, device]) =>
        (JSON.parse(kind) as PartSeries[]).map((one) => ({ ...one, device, path: `${device}.${one.measurement}` })),
      ),
    );
  }

  /** Returns the outputs for `inputs`, which are computed from the named series. Each stands for its whole level. */
  partials(outputs: readonly Output[], inputs: readonly RowColumn[]): Rows {
    const named = new Map(this.namedSeries().map((series) => [series.path, series]));
    const distinct = new Map<string, LevelOutput>();
    for (const { column, call } of outputs) {
      const { device, measurement } = named.get(
        inputs[call.inputs[0] as number]?.operands?.[0]?.key ?? "",
      ) as ResolvedSeries;
      const partition = this.#levels.get(levelOfDevice(device, this.#step.levels))?.partition as number;
      const place = this.#places.get(columnKey(column.item, call.name, measurement));
      // A measurement that was created after the query began has no call.
      if (place === undefined) continue;
      const id = `${partition} ${place}`;
      const { type: shared } = this.#calls[place] as AggregateCall;
      // The devices were converted to the type that all levels have in common. A rounded integer cannot be restored.
      const own = commonType(distinct.get(id)?.column.type ?? column.type, column.type);
      const type = own === undefined || hasRounded(this.#query.findings) ? shared : own;
      distinct.set(id, { column: { ...column, type }, partition, place });
    }
    const all = [...distinct.values()];
    return { columns: all.map(({ column }) => column), batches: this.#batches(all) };
  }

  async *#batches(outputs: readonly LevelOutput[]): AsyncGenerator<ColumnBatch> {
    const { pacer } = this.#query;
    const aggregation = this.#aggregation;
    for (const windows of windowChunks(this.#grid, rowsPerBatch(outputs.length), this.#step.descending)) {
      const columns = new Array<Column>(outputs.length);
      for (const [partition, own] of Map.groupBy(outputs.entries(), ([, output]) => output.partition)) {
        if (pacer.isDue) await pacer.pace();
        const results = aggregation.accumulators.finish(windows.map((window) => aggregation.cellOf(partition, window)));
        for (const [at, { column, place }] of own) columns[at] = narrowed(results[place] as Column, column.type);
      }
      yield { rows: windows.length, times: labelsOf(this.#grid, windows), columns };
    }
  }
}

/** Returns values that were widened to their own type. */
function narrowed(column: Column, type: SeriesType): Column {
  if (column.type === storedType(type)) return column;
  const values = Array.from({ length: rowsOf(column) }, (_, row) => {
    const value = valueAt(column, row);
    if (value === null) return undefined;
    return type === DataType.INT64 ? BigInt(value as number) : Number(value);
  });
  return columnFromValues(type, values);
}

interface LevelOutput {
  readonly column: RowColumn;
  readonly partition: number;
  /** The position of its call. */
  readonly place: number;
}
