import { type Clock, type ComputeTask, RingtideError, type SharedFile, type TaskPorts } from "@ringtide/common";
import { type TaskCounts, type TaskData, TaskReader, type TimeRange } from "@ringtide/engine";
import { MemoryBudget, QueryPacer } from "../../budget.ts";
import { WindowChunk, type WindowState } from "../../operators/windows.ts";
import { decodeFragment } from "../../wire/fragment.ts";
import { scanGathering } from "../device-filter.ts";
import { type DeviceKind, storedSeries } from "../device-kinds.ts";
import type { StateUse } from "../gather-devices.ts";
import { type AggregateOperation, gatherUnit, gridOf, keptPoints, type SeriesUnit } from "../gather-series.ts";
import { type FoldSource, type PartialFold, TaskFolds } from "../level-folds.ts";
import type { ScanContext } from "../resolve.ts";
import { type SentStates, StatesWriter } from "./sent-states.ts";

/** A time slice of a unit, and the windows [from, to) of the grid that it overlaps. */
export interface SliceWork extends SeriesUnit {
  readonly range: TimeRange;
  readonly from: number;
  readonly to: number;
}

interface FleetWork {
  readonly kinds: readonly DeviceKind[];
  /** The position of each device's kind. */
  readonly kindOf: Uint32Array;
  readonly use: StateUse;
  /** For each kind, the columns of GROUP BY LEVEL. With them, the task returns folds instead of states. */
  readonly folds: readonly (readonly FoldSource[])[] | undefined;
}

export interface AggregateInput {
  readonly fragment: Uint8Array;
  /** The windows [from, to) of the caller's chunk. */
  readonly from: number;
  readonly to: number;
  readonly data: TaskData;
  readonly work: FleetWork | readonly SliceWork[];
  /** A flag shared with the caller. Setting it to 1 ends the task early. */
  readonly stop: Int32Array<SharedArrayBuffer>;
}

export interface AggregateOutput {
  /** The states of each slice, or of each device in `done`. */
  readonly states: SentStates;
  readonly done: Uint32Array;
  /** The devices with too much data for a scan of the fleet. */
  readonly skipped: Uint32Array;
  readonly folds: readonly PartialFold[];
  readonly counts: TaskCounts | undefined;
}

export const AGGREGATE_TASK: ComputeTask<AggregateInput, AggregateOutput> = {
  module: import.meta.url,
  name: "aggregateTask",
};

/** Aggregates a part of a fragment in a worker thread. Throws DISK_CORRUPT (details: path) for a damaged file. */
export async function aggregateTask(
  input: AggregateInput,
  { clock }: TaskPorts,
  files: readonly SharedFile[],
): Promise<AggregateOutput> {
  const { work } = input;
  const fragment = decodeFragment(input.fragment);
  const { signal } = new AbortController();
  const pacer = new TaskPacer(clock, signal, input.stop);
  const source = new TaskReader(input.data, files, pacer, fragment.countsBlocks);
  const contextOf = (series: SeriesUnit["series"]): ScanContext => {
    const reader = { ...source.next(devicesOf(series)), scanDevices: source.scanDevices.bind(source) };
    return { fragment, reader, budget: new MemoryBudget(fragment.maxMemoryBytes), signal, pacer };
  };
  const grid = gridOf(fragment.operation as AggregateOperation, fragment);
  if ("kinds" in work) {
    const context = contextOf([]);
    const result = await gatherFleet(context, new WindowChunk(grid, input.from, input.to, keptPoints(context)), work);
    return { ...result, counts: source.counts };
  }
  const states = new StatesWriter();
  for (const slice of work) {
    const context = contextOf(slice.series);
    const chunk = new WindowChunk(grid, slice.from, slice.to, keptPoints(context));
    states.add(await gatherUnit(context, chunk, slice, slice.range), slice.from - input.from);
  }
  const none = new Uint32Array(0);
  return { states: states.finish(), done: none, skipped: none, folds: [], counts: source.counts };
}

/** Groups the series of a unit by device, in the same order for the planner and the task. */
export function devicesOf(all: SeriesUnit["series"]): Parameters<TaskReader["next"]>[0] {
  return Array.from(
    Map.groupBy(all, ({ device }) => device),
    ([path, series]) => {
      return { path, names: series.map(({ measurement }) => measurement), series: series.map(storedSeries) };
    },
  );
}

async function gatherFleet(
  context: ScanContext,
  chunk: WindowChunk,
  { kinds, kindOf, use, folds: sources }: FleetWork,
): Promise<Omit<AggregateOutput, "counts">> {
  // The data identifies devices by position.
  const list = {
    paths: new Array<string>(kindOf.length).fill(""),
    kinds: Array.from(kindOf, (at) => kinds[at] as DeviceKind),
  };
  const folds = new TaskFolds(chunk.to - chunk.from, context.budget);
  const adders = sources?.map((ofKind) => folds.adderOf(ofKind));
  const states = new StatesWriter();
  const sent: number[] = [];
  const done = (device: number, gathered: readonly WindowState[]) => {
    if (adders !== undefined) adders[kindOf[device] as number]?.(gathered);
    else {
      states.add(gathered, 0);
      sent.push(device);
    }
    chunk.points.release();
    return true;
  };
  const skipped = await scanGathering(context, chunk, list, { done, use });
  return { states: states.finish(), done: Uint32Array.from(sent), skipped, folds: folds.finish() };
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
