/* The function that a worker thread runs: the pipeline from the scan to the cells, for a part of a pass. */

import { type Clock, type ComputeTask, RingtideError, type SharedFile, type TaskPorts } from "@ringtide/common";
import { type TaskCounts, type TaskData, TaskReader, type TimeRange } from "@ringtide/engine";
import { MemoryBudget, QueryPacer } from "../../budget.ts";
import { type Finding, Findings } from "../../findings.ts";
import type { AggregationState, CellBounds } from "../../operators/aggregation.ts";
import { decodeFragment } from "../../wire/fragment.ts";
import { type AggregatedShape, CellBuffer, gridOf } from "./cell-buffer.ts";
import { heldInputsOf } from "./held-inputs.ts";
import type { Surroundings } from "./held-scan.ts";
import { scanDevices } from "./scan.ts";
import { compileShape } from "./shapes.ts";

export interface AggregateInput {
  readonly fragment: Uint8Array;
  readonly data: TaskData;
  readonly range: TimeRange;
  readonly bounds: CellBounds;
  readonly shapes: readonly Omit<AggregatedShape, "filter" | "aligned">[];
  /** For each device, the position of its shape, and its partition. */
  readonly shapeOf: Uint32Array;
  readonly partitionOf: Uint32Array;
  readonly partitions: number;
  /** Set for held values. */
  readonly surroundings: Surroundings | undefined;
  /** A flag shared with the caller. Setting it to 1 ends the task early. */
  readonly stop: Int32Array<SharedArrayBuffer>;
}

export interface AggregateOutput {
  /** One for each shape. */
  readonly states: readonly AggregationState[];
  readonly counts: TaskCounts | undefined;
  /** A thread has no paths, so each `device` is a position among the devices of the task. */
  readonly findings: readonly Finding[];
}

export const AGGREGATE_TASK: ComputeTask<AggregateInput, AggregateOutput> = {
  module: import.meta.url,
  name: "aggregateTask",
};

/** Throws DISK_CORRUPT (details: path) for a damaged file. */
export async function aggregateTask(
  input: AggregateInput,
  { clock }: TaskPorts,
  files: readonly SharedFile[],
): Promise<AggregateOutput> {
  const { range, partitionOf, partitions, surroundings } = input;
  const fragment = decodeFragment(input.fragment);
  const { signal } = new AbortController();
  const pacer = new TaskPacer(clock, signal, input.stop);
  const reader = new TaskReader(input.data, files, pacer, fragment.countsBlocks);
  const findings = new Findings();
  const context = { fragment, reader, budget: new MemoryBudget(fragment.maxMemoryBytes), signal, pacer, findings };
  const distinct = input.shapes.map((sent): AggregatedShape => {
    const shape = compileShape(context, sent, fragment.predicate);
    const aligned = shape.aligned && { ...shape.aligned, paths: reader.devices };
    return {
      ...shape,
      aligned,
      aggregates: sent.aggregates,
      held: heldInputsOf(fragment, sent.series, sent.aggregates),
    };
  });
  const shapes = Array.from(input.shapeOf, (at) => distinct[at] as AggregatedShape);
  const buffer = new CellBuffer(gridOf(fragment), input.bounds);
  const scan = {
    paths: reader.devices,
    shapes,
    partitionOf,
    partitions,
    range,
    surroundings,
    ...buffer.hintsFor({ shapes, partitionOf, partitions }),
  };
  // The caller has charged the cells. Their texts may exceed one pass, but not the query's memory for each device.
  const texts = new MemoryBudget(fragment.maxMemoryBytes * shapes.length);
  for await (const batch of scanDevices(context, scan))
    for (const _ of buffer.add(batch, scan)) {
      texts.reserve(buffer.valueBytes - texts.usedBytes);
      if (pacer.isDue) await pacer.pace();
    }
  return {
    states: distinct.map((shape) => buffer.aggregationOf(shape).state()),
    counts: reader.counts,
    findings: findings.all,
  };
}

/** Ends the task at its next pause after the caller has set the flag. */
class TaskPacer extends QueryPacer {
  readonly #stop: Int32Array;

  constructor(clock: Clock, signal: AbortSignal, stop: Int32Array) {
    super(clock, signal);
    this.#stop = stop;
  }

  override pace(): Promise<void> {
    if (Atomics.load(this.#stop, 0) === 0) return super.pace();
    return Promise.reject(new RingtideError("QUERY_CANCELLED", "the query no longer needs this task"));
  }
}
