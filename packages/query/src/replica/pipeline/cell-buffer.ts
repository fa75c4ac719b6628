/* Aggregates the batches of a scan. The event loop and the tasks of worker threads both use it. */
import type { Runs, ScanBatch, ScanRequest, StatisticsBatch, StatisticsOf } from "@ringtide/engine";
import type { TimeBounds } from "../../functions/accumulator.ts";
import { Accumulators } from "../../functions/accumulators.ts";
import type { Fragment } from "../../model.ts";
import { Aggregation, type CellBounds } from "../../operators/aggregation.ts";
import { isUndivided, type WindowGrid, windowsOrRange } from "../../operators/window-grid.ts";
import type { Work } from "../../work.ts";
import type { PlannedShape } from "./model.ts";
import { type ByDevice, distinctShapes } from "./shapes.ts";

export type AggregatedShape = Omit<PlannedShape, "layout" | "outputs">;

/** For each device of a scan, its shape and the partition whose cells get its rows. */
export interface CellOwners {
  readonly shapes: ByDevice<AggregatedShape>;
  readonly partitionOf: Uint32Array;
  /** The number of partitions that the devices have. */
  readonly partitions: number;
}

const STATISTICS_PER_STEP = 256;
/** The bounds of a pack are compared with at most this many cells. */
const MAX_COMPARED_CELLS = 64;

export type ScanHints = Pick<ScanRequest, "statistics" | "needsDevice" | "needsPack" | "isUnordered">;

export function gridOf({ operation, range }: Fragment): WindowGrid {
  return windowsOrRange("windows" in operation ? operation.windows : undefined, range);
}

/** Has one aggregation for each shape, so that an accumulator sees one type. The results combine the shapes. */
export class CellBuffer {
  readonly grid: WindowGrid;
  readonly aggregations = new Map<AggregatedShape, Aggregation>();
  bounds: CellBounds;
  sizeBytes = 0;
  /** The part of `sizeBytes` that depends on the values, such as texts. */
  valueBytes = 0;
  /** What to tell the user if the cells exceed the query's memory. */
  advice: string | undefined;
  /** The memory of the current batch's runs by partition. */
  #runs = new Uint32Array(0);

  constructor(grid: WindowGrid, bounds: CellBounds) {
    this.grid = grid;
    this.bounds = bounds;
  }

  aggregationOf(shape: AggregatedShape): Aggregation {
    let aggregation = this.aggregations.get(shape);
    if (aggregation === undefined) {
      const calls =
        shape.held?.calls ?? shape.aggregates.map(({ name, series, type }) => ({ name, inputs: [series], type }));
      const types = shape.held?.types ?? shape.series.slice(0, shape.selected).map(({ type }) => type);
      const accumulators = new Accumulators(calls, types, (bytes, advice) => {
        this.sizeBytes += bytes;
        this.valueBytes += bytes;
        this.advice ??= advice;
      });
      aggregation = new Aggregation(accumulators, this.grid, this.bounds);
      this.aggregations.set(shape, aggregation);
    }
    return aggregation;
  }

  /** Tells a scan where statistics can replace points, which devices are beyond the bounds, and if the order matters. */
  hintsFor({ shapes, partitionOf, partitions }: CellOwners): ScanHints {
    const isOneWindow = this.grid.count === 1;
    const statistics: ScanRequest["statistics"] = {
      isOneWindow,
      takesSeries: (device, series) =>
        this.aggregationOf(shapes.at(device) as AggregatedShape).accumulators.takesStatistics(series),
      takesSpan: (base, first, last) => isOneWindow || isUndivided(this.grid, base, first, last),
      needsValues: () => this.aggregations.values().some(({ accumulators }) => accumulators.keepsValues),
    };
    // Aligned devices are one partition, which is always needed.
    if (shapes.at(0)?.aligned !== undefined) return { statistics };
    const needsPack: ScanRequest["needsPack"] = (device, statisticsOf, base, first, last) =>
      this.#mayChange(shapes.at(device) as AggregatedShape, partitionOf[device] as number, statisticsOf, {
        base,
        first,
        last,
      });
    const needsDevice = (device: number): boolean => (partitionOf[device] as number) < this.bounds.endPartition;
    return {
      statistics,
      // The only partition of a pass is always needed. A single device may be a part of a larger pass.
      needsDevice: partitions === 1 && shapes.length > 1 ? undefined : needsDevice,
      needsPack: partitions === 1 ? needsPack : undefined,
      // State that can be merged does not depend on the order of the rows.
      isUnordered: distinctShapes(shapes).every((shape) => this.aggregationOf(shape).accumulators.isMergeable),
    };
  }

  /** False if no rows within these bounds can change a cell of the partition, such as its maximum or its first point. */
  #mayChange(shape: AggregatedShape, partition: number, statisticsOf: StatisticsOf, times: TimeBounds): boolean {
    const { base, first, last } = times;
    const aggregation = this.aggregationOf(shape);
    const { accumulators } = aggregation;
    if (!accumulators.mayIgnoreRows) return true;
    const windows = this.grid.inEra(base);
    const from = Math.max(this.bounds.from, windows.firstEndingFrom(first));
    const to = Math.min(this.bounds.to, windows.firstStartingAfter(last));
    if (to - from > MAX_COMPARED_CELLS) return true;
    for (let input = 0; input < shape.selected; input++) {
      const statistics = statisticsOf(input);
      for (let window = from; window < to; window++) {
        const cell = aggregation.cellOf(partition, window);
        if (statistics === undefined || !accumulators.ignores(input, cell, statistics, times)) return true;
      }
    }
    return false;
  }

  /** Pauses after each bounded step and at the end, so that the caller can check `sizeBytes`. */
  *add(batch: ScanBatch | StatisticsBatch, { shapes, partitionOf, partitions }: CellOwners): Work<void> {
    if (batch.kind === "statistics") {
      let steps = 0;
      for (const { device, series, base, statistics } of batch.entries) {
        this.change(shapes.at(device) as AggregatedShape, (aggregation) =>
          aggregation.updateFromStatistics(partitionOf[device] as number, series, base, statistics),
        );
        if (++steps % STATISTICS_PER_STEP === 0) yield;
      }
      return yield;
    }
    const { runs, times } = batch;
    const shape = shapes.at(runs.ids[0] as number) as AggregatedShape;
    const aggregation = this.aggregationOf(shape);
    if (this.#runs.length < 3 * runs.count) this.#runs = new Uint32Array(3 * runs.count);
    // State that can be merged does not depend on which series a row is of.
    const ofPartitions =
      partitions < shapes.length && aggregation.accumulators.isMergeable
        ? joinedRuns(runs, partitionOf, times.offsets, this.#runs)
        : runsOfPartitions(runs, partitionOf, this.#runs);
    const steps = aggregation.update(batch.columns, times, ofPartitions, batch.series);
    while (this.change(shape, () => steps.next()).done !== true) yield;
  }

  narrow(bounds: CellBounds): void {
    this.bounds = bounds;
    for (const shape of this.aggregations.keys()) this.change(shape, (aggregation) => aggregation.narrow(bounds));
  }

  /** Runs a function that may allocate or free cells, and counts their memory. */
  change<T>(shape: AggregatedShape, apply: (aggregation: Aggregation) => T): T {
    const aggregation = this.aggregationOf(shape);
    const beforeBytes = aggregation.sizeBytes;
    const result = apply(aggregation);
    this.sizeBytes += aggregation.sizeBytes - beforeBytes;
    return result;
  }
}

function runsOfPartitions({ count, ids, from, to }: Runs, partitionOf: Uint32Array, out: Uint32Array): Runs {
  for (let run = 0; run < count; run++) out[run] = partitionOf[ids[run] as number] as number;
  return { count, ids: out, from, to };
}

/** Like `runsOfPartitions`, but joins adjacent runs of one partition whose times do not descend. */
function joinedRuns(runs: Runs, partitionOf: Uint32Array, offsets: Float64Array, out: Uint32Array): Runs {
  const { count, ids, from, to } = runs;
  const starts = out.subarray(count);
  const ends = out.subarray(2 * count);
  let joined = 0;
  for (let run = 0; run < count; joined++) {
    const partition = partitionOf[ids[run] as number] as number;
    out[joined] = partition;
    starts[joined] = from[run] as number;
    let end = (to[run++] as number) | 0;
    for (; run < count && from[run] === end && partitionOf[ids[run] as number] === partition; run++) {
      if ((offsets[end] as number) < (offsets[end - 1] as number)) break;
      end = (to[run] as number) | 0;
    }
    ends[joined] = end;
  }
  return { count: joined, ids: out, from: starts, to: ends };
}
