/* Aggregates a list of devices. Threads take runs of devices that are adjacent in the files. */

import type { FleetTask } from "@ringtide/engine";
import { statesOf, type WindowChunk, type WindowState } from "../../operators/windows.ts";
import { isEmptyRange } from "../../ranges.ts";
import { checkPredicate, scanGathering } from "../device-filter.ts";
import type { DeviceKind } from "../device-kinds.ts";
import { type DeviceDone, perKind, rangeOfChunk, type StateUse } from "../gather-devices.ts";
import { itemsOf } from "../gather-series.ts";
import type { FoldInput, Folds } from "../level-folds.ts";
import type { ReplicaContext } from "../resolve.ts";
import type { DeviceList } from "../selection.ts";
import type { AggregateOutput } from "./aggregate-task.ts";
import { gatherAlone, usesStatistics } from "./gather-slices.ts";
import { StatesReader } from "./sent-states.ts";
import { CELL_VALUES, runTasks, type Task, threadsFor } from "./task-queue.ts";

/** The packs and bodies that a scan of a fleet decodes at the same time. */
const DECODED_BYTES = 2 * 1024 * 1024;
const DEVICES_PER_STEP = 64;

/** Receives the aggregates of devices. See `gatheringVisitor`. */
interface Receiver {
  readonly done: DeviceDone;
  readonly use: StateUse;
  /** Set if `done` only adds to these folds. A task then folds its own devices, and `done` is not called for them. */
  readonly folded?: { readonly folds: Folds; readonly inputsOf: (kind: DeviceKind) => readonly FoldInput[] };
}

/** Aggregates the devices of a list in any order, each with its own rows that satisfy the fragment's predicate. */
export async function gatherDevices(
  context: ReplicaContext,
  chunk: WindowChunk,
  list: DeviceList,
  receiver: Receiver,
): Promise<void> {
  const skipped = await gatherFleet(context, chunk, list, receiver);
  if (skipped.length > 0) await gatherAlone(context, chunk, list, skipped, receiver.done);
}

/** Like `gatherDevices`, but leaves out the devices with much data, and returns them. */
export async function gatherFleet(
  context: ReplicaContext,
  chunk: WindowChunk,
  list: DeviceList,
  receiver: Receiver,
): Promise<Uint32Array> {
  // A scan yields only after it has worked for a while itself, so the short scans of many chunks never would.
  if (context.pacer.isDue) await context.pacer.pace();
  const { paths, kinds } = list;
  const range = rangeOfChunk(context, chunk);
  const threads = isEmptyRange(range) ? undefined : threadsFor(context);
  if (threads === undefined) return scanGathering(context, chunk, list, receiver);
  const { planner, floorOf, taskValues } = threads;
  const seriesOf = (at: number) => (kinds[at] as DeviceKind).stored;
  const request = { devices: paths, seriesOf, range, signal: context.signal, ...(floorOf && { floorOf }) };
  const hasResults = receiver.folded === undefined && threads.testTaskValues === undefined;
  const cells = hasResults ? (chunk.to - chunk.from) * (kinds[0]?.selected ?? 0) : 0;
  const costs = {
    taskValues,
    resultValues: CELL_VALUES * cells,
    usesStatistics: chunk.grid.count === 1 && usesStatistics(context),
  };
  const skipped: number[] = [];
  const planned = planner.fleetTasks(request, costs, (at) => void skipped.push(at));
  if (planned === undefined) return scanGathering(context, chunk, list, receiver);
  checkPredicate(context, list);
  const tasks = async function* () {
    for await (const one of planned) yield taskOf({ context, chunk, list, receiver, skipped }, one);
  };
  await runTasks(context, threads, chunk, tasks());
  return Uint32Array.from(skipped).sort();
}

interface Gathering {
  readonly context: ReplicaContext;
  readonly chunk: WindowChunk;
  readonly list: DeviceList;
  readonly receiver: Receiver;
  readonly skipped: number[];
}

function taskOf(gathering: Gathering, { task, devices }: FleetTask): Task {
  const { chunk, list, receiver } = gathering;
  const { folded } = receiver;
  const kinds: DeviceKind[] = [];
  const numberOf = perKind((kind) => kinds.push(kind) - 1);
  const kindOf = new Uint32Array(devices.length);
  let series = 0;
  for (let i = 0; i < devices.length; i++) {
    const kind = list.kinds[devices[i] as number] as DeviceKind;
    kindOf[i] = numberOf(kind);
    series += kind.selected;
  }
  const folds =
    folded && kinds.map((kind) => folded.inputsOf(kind).map(({ series, name, column }) => ({ series, name, column })));
  const columns = folds === undefined ? series : new Set(folds.flat().map(({ column }) => column)).size;
  return {
    data: task,
    work: { kinds, kindOf, use: folded === undefined ? "reused" : receiver.use, folds },
    decodedBytes: DECODED_BYTES,
    cells: columns * (chunk.to - chunk.from),
    take: (output) => take(gathering, devices, output),
  };
}

async function take(
  { context, chunk, list, receiver, skipped }: Gathering,
  devices: readonly number[],
  output: AggregateOutput,
): Promise<boolean> {
  const { pacer, fragment } = context;
  for (const at of output.skipped) skipped.push(devices[at] as number);
  for (const fold of output.folds) {
    if (pacer.isDue) await pacer.pace();
    receiver.folded?.folds.join(fold);
  }
  const sent = new StatesReader(output.states);
  let kind: DeviceKind | undefined;
  let states: readonly WindowState[] = [];
  for (let i = 0; i < output.done.length; i++) {
    if (i % DEVICES_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    const device = devices[output.done[i] as number] as number;
    const next = list.kinds[device] as DeviceKind;
    if (next === kind && receiver.use !== "kept") for (const state of states) state.clear();
    else states = statesOf(chunk, next.series.slice(0, next.selected), itemsOf(fragment));
    kind = next;
    sent.addTo(states);
    if (!receiver.done(device, states)) return false;
  }
  return true;
}
