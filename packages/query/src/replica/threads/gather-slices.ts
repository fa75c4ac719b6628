/* Aggregates devices with much data. Threads take time slices of a long device, or several shorter devices. */

import type { SlicedRead, TimeRange } from "@ringtide/engine";
import { madeFrom } from "../../functions/aggregates.ts";
import { compileBlockTest } from "../../operators/block-filter.ts";
import type { WindowChunk, WindowState } from "../../operators/windows.ts";
import { isEmptyRange } from "../../ranges.ts";
import { type DeviceKind, seriesOfDevice } from "../device-kinds.ts";
import { type DeviceDone, rangeOfChunk } from "../gather-devices.ts";
import { gatherUnit, itemsOf, type SeriesUnit, statesOfUnit } from "../gather-series.ts";
import type { FragmentThreads, ReplicaContext } from "../resolve.ts";
import type { DeviceList } from "../selection.ts";
import { findColumns } from "../source.ts";
import { devicesOf, type SliceWork } from "./aggregate-task.ts";
import { StatesReader } from "./sent-states.ts";
import { CELL_VALUES, runTasks, type Task, threadsFor } from "./task-queue.ts";

/** A device with less than this part of a task's work costs more to pass to a thread than to read. */
const SMALL_PARTS = 256;
/** Every task has all series of its unit, so a filter that aligns more of them runs on the event loop. */
const MAX_UNIT_SERIES = 1024;

interface Units {
  readonly positions: Iterable<number>;
  readonly unitAt: (position: number) => SeriesUnit;
  readonly range: TimeRange;
  readonly done: DeviceDone;
}

/** Aggregates the rows of several devices that satisfy one predicate together. Returns the states of the selected series. */
export async function gatherAligned(
  context: ReplicaContext,
  chunk: WindowChunk,
  unit: SeriesUnit,
): Promise<readonly WindowState[]> {
  let result: readonly WindowState[] = [];
  const done: DeviceDone = (_, states) => {
    result = states;
    return true;
  };
  await gatherUnits(context, chunk, { positions: [0], unitAt: () => unit, range: context.fragment.range, done });
  return result;
}

/** Aggregates some devices of a list, each by itself and in any order, until `done` returns false. */
export function gatherAlone(
  context: ReplicaContext,
  chunk: WindowChunk,
  { paths, kinds }: DeviceList,
  positions: Iterable<number>,
  done: DeviceDone,
): Promise<void> {
  const unitAt = (at: number) => {
    const kind = kinds[at] as DeviceKind;
    const selected = Array.from({ length: kind.selected }, (_, i) => i);
    return { series: seriesOfDevice(kind, paths[at] as string), selected };
  };
  return gatherUnits(context, chunk, { positions, unitAt, range: rangeOfChunk(context, chunk), done });
}

async function gatherUnits(context: ReplicaContext, chunk: WindowChunk, units: Units): Promise<void> {
  const { unitAt, range, done } = units;
  const threads = isEmptyRange(range) || chunk.from === chunk.to ? undefined : threadsFor(context);
  const gatherHere = async (at: number, unit: SeriesUnit) => done(at, await gatherUnit(context, chunk, unit, range));
  const large: number[] = [];
  let total = 0;
  for (const at of units.positions) {
    await context.pacer.pace();
    const unit = unitAt(at);
    const values = threads === undefined ? 0 : await valuesForThreads(context, threads, chunk, unit, range);
    total += values;
    if (values > 0) large.push(at);
    else if (!(await gatherHere(at, unit))) return;
  }
  if (threads !== undefined && total >= threads.taskValues)
    await runTasks(context, threads, chunk, sliceTasks(context, threads, chunk, { ...units, positions: large }));
  else for (const at of large) if (!(await gatherHere(at, unitAt(at)))) return;
}

/** Estimates the work that threads would take over. Returns 0 for a unit that is better read on the event loop. */
async function valuesForThreads(
  context: ReplicaContext,
  threads: FragmentThreads,
  chunk: WindowChunk,
  unit: SeriesUnit,
  range: TimeRange,
): Promise<number> {
  if (unit.series.length > MAX_UNIT_SERIES) return 0;
  if (threads.testTaskValues !== undefined) return threads.taskValues;
  // One window takes the statistics of whole files, which is faster than looking at their blocks.
  if (chunk.grid.count === 1 && usesStatistics(context)) return 0;
  const least = Math.max(
    threads.taskValues / SMALL_PARTS,
    CELL_VALUES * (chunk.to - chunk.from) * unit.selected.length,
  );
  const read = await capture(context, threads, chunk, unit, range);
  const values = await read.values(Math.max(least, threads.taskValues));
  return values < least ? 0 : values;
}

/** True if statistics can replace the blocks of numbers that lie within a window. */
export function usesStatistics({ fragment }: ReplicaContext): boolean {
  return fragment.predicate === undefined && madeFrom(itemsOf(fragment), false).size === 0;
}

function capture(
  context: ReplicaContext,
  { planner, floorOf }: FragmentThreads,
  chunk: WindowChunk,
  { series }: SeriesUnit,
  range: TimeRange,
): Promise<SlicedRead> {
  const { fragment } = context;
  const { predicate } = fragment;
  const devices = devicesOf(series);
  const skipsBlocks = predicate !== undefined && devices.length === 1;
  return planner.capture({
    devices: devices.map(({ path }) => path),
    seriesOf: (at) => devices[at]?.series ?? [],
    range,
    ...(floorOf && { floorOf }),
    takesStatistics: usesStatistics(context) ? chunk.canTakeWhole.bind(chunk) : undefined,
    needsBlock: skipsBlocks ? compileBlockTest(predicate, findColumns(fragment, series)) : undefined,
  });
}

/** A slice in a task, and the position of its unit if it is the unit's last. */
interface Slice {
  readonly work: SliceWork;
  readonly ends: number | undefined;
}

async function* sliceTasks(
  context: ReplicaContext,
  threads: FragmentThreads,
  chunk: WindowChunk,
  { positions, unitAt, range, done }: Units,
): AsyncGenerator<Task> {
  const { planner, taskValues } = threads;
  const { grid } = chunk;
  /** Results arrive in order, so only one unit at a time has states. */
  let states: readonly WindowState[] | undefined;
  const taskOf = ({ data, slices, decodedBytes, cells }: ReturnType<typeof begin>): Task => {
    const take: Task["take"] = async (output) => {
      const sent = new StatesReader(output.states);
      for (const { work, ends } of slices) {
        states ??= statesOfUnit(context.fragment, chunk, work);
        sent.addTo(states);
        if (ends === undefined) continue;
        if (!done(ends, states)) return false;
        states = undefined;
        await context.pacer.pace();
      }
      return true;
    };
    return { data, work: slices.map(({ work }) => work), decodedBytes, cells, take };
  };
  const begin = () => ({ data: planner.newTask(), slices: [] as Slice[], values: 0, decodedBytes: 0, cells: 0 });
  let next = begin();
  for (const at of positions) {
    const unit = unitAt(at);
    const read = await capture(context, threads, chunk, unit, range);
    const slices = await read.slices(taskValues);
    for (const slice of slices) {
      const from = Math.min(chunk.to, Math.max(chunk.from, grid.firstEndingFrom(slice.range.from)));
      const to = Math.max(from, Math.min(chunk.to, grid.lastBeginningBy(slice.range.to) + 1));
      const cells = (to - from) * unit.selected.length;
      const values = slice.values + CELL_VALUES * cells;
      if (next.values > 0 && next.values + values > taskValues) {
        yield taskOf(next);
        next = begin();
      }
      await read.addTo(next.data, slice.range);
      next.slices.push({
        work: { ...unit, range: slice.range, from, to },
        ends: slice === slices.at(-1) ? at : undefined,
      });
      next.values += values;
      next.cells += cells;
      next.decodedBytes = Math.max(next.decodedBytes, slice.decodedBytes);
    }
  }
  yield taskOf(next);
}
