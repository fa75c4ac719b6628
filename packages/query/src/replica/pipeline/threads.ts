/* Runs the parts of a large aggregate on worker threads, and merges their cells. */

import { encodedMessage, RingtideError, type Steps, waitFor } from "@ringtide/common";
import type { ScanPart, ScanTask } from "@ringtide/engine";
import { throwIfAborted } from "../../budget.ts";
import type { FragmentThreads, ReplicaContext } from "../resolve.ts";
import { AGGREGATE_TASK, type AggregateInput, type AggregateOutput } from "./aggregate-task.ts";
import type { AggregatedShape, CellBuffer, CellOwners } from "./cell-buffer.ts";
import { readSurroundings } from "./held-scan.ts";
import { type DeviceScan, requestOf } from "./scan.ts";
import { distinctShapes } from "./shapes.ts";

/** The cost of returning one window of one series from a thread, in decoded values. */
const CELL_VALUES = 16;
/** The cost of describing a device to a thread. The event loop reads a smaller device about as fast. */
const DEVICE_VALUES = 128;
/** The second task is queued, so that a thread does not wait for the event loop or for an earlier task. */
const TASKS_PER_THREAD = 2;
/** Threads must load and compile their own code, which costs more than a few tasks take on the event loop. */
const MIN_TASKS = 8;
/** The read buffers of a task. */
const READ_BYTES = 1024 * 1024;

export interface AggregatedScan extends Omit<DeviceScan, "shapes">, CellOwners {}

export interface CellTarget {
  readonly buffer: CellBuffer;
  /** Called after cells were added. It may narrow the buffer's bounds. */
  readonly fit: () => void;
  /** Aggregates devices on the event loop. */
  readonly scanHere: (scan: AggregatedScan) => Promise<void>;
}

/** Returns false, without reading anything, if the scan is too small or its functions cannot run on threads. */
export function* aggregateOnThreads(context: ReplicaContext, scan: AggregatedScan, target: CellTarget): Steps<boolean> {
  const { threads, reader } = context;
  const { buffer } = target;
  const { aligned, filter, held, selected } = scan.shapes.at(0) as AggregatedShape;
  if (threads === undefined) return false;
  // A thread has neither the paths nor the schema, so it knows no tags.
  if (filter !== undefined && filter.tagKeys.length > 0) return false;
  for (const shape of distinctShapes(scan.shapes)) {
    if (!buffer.aggregationOf(shape).accumulators.isMergeable) return false;
    yield;
  }

  const { taskValues } = threads;
  const partitionValues = CELL_VALUES * (buffer.bounds.to - buffer.bounds.from) * selected;
  // The devices of a task share their cells only if there are few partitions.
  const sharesCells = scan.partitions < scan.paths.length && scan.partitions * partitionValues < taskValues;
  const hints = buffer.hintsFor(scan);
  // Skipped devices change where tasks end, so the sum of several devices would depend on the number of threads.
  const needsDevice = scan.partitions === scan.paths.length ? hints.needsDevice : undefined;
  const request = requestOf(context, {
    ...scan,
    statistics: held === undefined ? hints.statistics : undefined,
    needsDevice,
    isUnordered: hints.isUnordered,
  });
  const splitting = reader.split?.(request, {
    taskValues,
    minValues: threads.testTaskValues ?? MIN_TASKS * taskValues,
    resultValues: DEVICE_VALUES + partitionValues * (sharesCells ? scan.partitions / scan.paths.length : 1),
    alignsDevices: aligned !== undefined,
    isForced: threads.testTaskValues !== undefined,
  });
  const parts = yield* waitFor(splitting);
  if (parts === undefined) return false;
  yield runParts(context, threads, scan, target, parts);
  return true;
}

interface RunningTask {
  readonly task: ScanTask;
  readonly paths: readonly string[];
  readonly shapes: readonly AggregatedShape[];
  readonly bytes: number;
  readonly output: Promise<AggregateOutput>;
}

/**
 * Runs as many tasks at a time as the memory allows. Results are merged in the order of the parts, so sums depend
 * neither on timing nor on the number of threads. However it ends, no task is left running or charged.
 */
async function runParts(
  context: ReplicaContext,
  threads: FragmentThreads,
  all: AggregatedScan,
  { buffer, fit, scanHere }: CellTarget,
  parts: AsyncIterable<ScanPart>,
): Promise<void> {
  const { budget, signal, pacer } = context;
  const stop = new Int32Array(new SharedArrayBuffer(4));
  const queued = new AbortController();
  const cancel = (): void => {
    Atomics.store(stop, 0, 1);
    queued.abort(new RingtideError("QUERY_CANCELLED", "the query no longer needs this task"));
  };
  // A view would be cloned with its whole buffer.
  const fragment = new Uint8Array(encodedMessage(threads.sent));
  const running: RunningTask[] = [];
  const mergeFirst = async (): Promise<void> => {
    const { task, paths, shapes, bytes, output } = running[0] as RunningTask;
    const result = await output;
    throwIfAborted(signal);
    if (result.counts !== undefined && threads.blocks !== undefined) task.addCounts(result.counts, threads.blocks);
    for (const finding of result.findings)
      context.findings.add({ ...finding, device: paths[Number(finding.device)] as string });
    for (const [at, state] of result.states.entries()) {
      buffer.change(shapes[at] as AggregatedShape, (aggregation) => aggregation.merge(state));
      fit();
      if (pacer.isDue) await pacer.pace();
    }
    running.shift();
    budget.chargeTask(-bytes);
  };
  signal.addEventListener("abort", cancel);
  try {
    for await (const part of parts) {
      const { task } = part;
      const scan = scanOfPart(all, part);
      if (task === undefined) {
        while (running.length > 0) await mergeFirst();
        await scanHere(scan);
        continue;
      }
      const { input, shapes, resultBytes } = describeTask(scan, buffer);
      if (resultBytes === 0) continue;
      const surroundings =
        context.fragment.held && (await readSurroundings(context, requestOf(context, scan), scan.shapes.slice()));
      // The size is an estimate. Fractions would leave a rounding error in the memory that all queries share.
      const bytes = READ_BYTES + Math.ceil(task.sizeBytes) + (surroundings?.sizeBytes ?? 0) + resultBytes;
      const mayStart = (): boolean => running.length < TASKS_PER_THREAD * threads.count && budget.hasRoomForTask(bytes);
      while (running.length > 0 && !mayStart()) await mergeFirst();
      throwIfAborted(signal);
      budget.chargeTask(bytes);
      const output = task.run((data, files) => {
        // A signal of its own for each task: Node.js warns about more than ten listeners on one.
        const options = { transfer: [data.bytes.buffer], files, signal: AbortSignal.any([queued.signal]) };
        return threads.compute.run(AGGREGATE_TASK, { ...input, fragment, data, surroundings, stop }, options);
      });
      // A failure is thrown when it is the task's turn.
      output.catch(() => undefined);
      running.push({ task, paths: scan.paths, shapes, bytes, output });
    }
    while (running.length > 0) await mergeFirst();
  } finally {
    signal.removeEventListener("abort", cancel);
    if (running.length > 0) cancel();
    await Promise.allSettled(running.map(({ output }) => output));
    for (const { bytes } of running) budget.chargeTask(-bytes);
  }
}

function scanOfPart(all: AggregatedScan, { devices, range }: ScanPart): AggregatedScan {
  if (all.shapes.at(0)?.aligned !== undefined) return { ...all, range };
  return {
    paths: devices.map((device) => all.paths[device] as string),
    shapes: devices.map((device) => all.shapes.at(device) as AggregatedShape),
    partitionOf: new Uint32Array(devices.map((device) => all.partitionOf[device] as number)),
    partitions: Math.min(all.partitions, devices.length),
    range,
  };
}

interface TaskDescription {
  readonly input: Omit<AggregateInput, "fragment" | "data" | "surroundings" | "stop">;
  readonly shapes: readonly AggregatedShape[];
  /** An upper bound. It is 0 if the pass needs none of the task's cells. */
  readonly resultBytes: number;
}

function describeTask(scan: AggregatedScan, buffer: CellBuffer): TaskDescription {
  const { range, partitionOf } = scan;
  const { grid, bounds } = buffer;
  const from = Math.max(bounds.from, grid.firstEndingFrom(range.from));
  const to = Math.max(from, Math.min(bounds.to, grid.lastBeginningBy(range.to) + 1));
  const shapeOf = new Uint32Array(partitionOf.length);
  const shapes: AggregatedShape[] = [];
  let resultBytes = 0;
  for (const [shape, devices] of Map.groupBy(shapeOf.keys(), (device) => scan.shapes.at(device) as AggregatedShape)) {
    let needed = 0;
    for (const device of devices) {
      shapeOf[device] = shapes.length;
      if ((partitionOf[device] as number) < bounds.endPartition) needed++;
    }
    shapes.push(shape);
    const cellBytes = 1 + buffer.aggregationOf(shape).accumulators.cellBytes;
    resultBytes += Math.min(needed, scan.partitions) * (to - from) * cellBytes;
  }
  const sent = shapes.map(({ series, selected, stored, aggregates }) => ({ series, selected, stored, aggregates }));
  const input = {
    range,
    bounds: { ...bounds, from, to },
    shapes: sent,
    shapeOf,
    partitionOf: partitionOf.slice(),
    partitions: scan.partitions,
  };
  return { input, shapes, resultBytes };
}
