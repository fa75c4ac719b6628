import { utf8Bytes } from "@ringtide/common";
import { type Column, type ColumnBatch, concatBatches, DataType, sliceBatch, takeRows } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import { constantText } from "../columns.ts";
import type { DevicePart, MergedRun } from "../model.ts";
import { deviceStart } from "./devices.ts";
import { MAX_ROWS } from "./merge.ts";

/** Returns a part's rows with the columns of the result, without the Device column. */
export type ProjectPart = (run: MergedRun) => ColumnBatch;

/** Keeps a part until its last run. If devices have different measurements, all parts together are too large. */
function cached(project: ProjectPart): ProjectPart {
  const batches = new Map<DevicePart, ColumnBatch>();
  return (run) => {
    const batch = batches.get(run.part) ?? project(run);
    if (run.from + run.rows < batch.rows) batches.set(run.part, batch);
    else batches.delete(run.part);
    return batch;
  };
}

/** Yields a batch for each run. With `marksDevices`, each device begins with a `deviceStart`. */
export async function* batchesByDevice(
  merged: AsyncIterable<readonly MergedRun[]>,
  project: ProjectPart,
  marksDevices: boolean,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  let last: string | undefined;
  for await (const runs of merged) {
    const batchOf = cached(project);
    for (const run of runs) {
      if (pacer.isDue) await pacer.pace();
      const { device, part, from, rows } = run;
      if (marksDevices && device !== last) yield deviceStart(device, part.series);
      last = device;
      if (rows === 0) continue;
      const { times, columns } = sliceBatch(batchOf(run), from, from + rows);
      yield { rows, times, columns: [constantText(device, rows), ...columns] };
    }
  }
}

/** A batch of several devices has at most this many cells, counting the missing columns of each device. */
const MAX_CELLS = 65_536;

/** Yields batches with the rows of many devices each. A batch costs far more than a row, on the wire too. */
export async function* batchesOfDevices(
  merged: AsyncIterable<readonly MergedRun[]>,
  project: ProjectPart,
  columns: number,
  pacer: QueryPacer,
): AsyncGenerator<ColumnBatch> {
  const maxRows = Math.min(MAX_ROWS, MAX_CELLS / columns);
  for await (const all of merged) {
    const batchOf = cached(project);
    let runs: MergedRun[] = [];
    let rows = 0;
    for (const run of all) {
      if (run.rows === 0) continue;
      const isSameEra = runs[0]?.part.batch.times?.base === run.part.batch.times?.base;
      if (runs.length > 0 && (!isSameEra || rows + run.rows > maxRows)) {
        yield joined(runs, batchOf);
        await pacer.pace();
        [runs, rows] = [[], 0];
      }
      runs.push(run);
      rows += run.rows;
    }
    if (runs.length > 0) yield joined(runs, batchOf);
  }
}

/** The runs of one part are consecutive in it, so the batch needs one slice of each part. */
function joined(runs: readonly MergedRun[], batchOf: ProjectPart): ColumnBatch {
  const slices: ColumnBatch[] = [];
  const shifts = new Map<DevicePart, number>();
  let rows = 0;
  for (const [part, ofPart] of Map.groupBy(runs, ({ part }) => part)) {
    const [first, last] = [ofPart[0] as MergedRun, ofPart.at(-1) as MergedRun];
    slices.push(sliceBatch(batchOf(last), first.from, last.from + last.rows));
    shifts.set(part, rows - first.from);
    rows += last.from + last.rows - first.from;
  }
  let batch = concatBatches(slices);
  if (slices.length > 1) {
    const order = new Uint32Array(rows);
    let at = 0;
    for (const run of runs) {
      const from = run.from + (shifts.get(run.part) as number);
      for (let row = 0; row < run.rows; row++) order[at++] = from + row;
    }
    batch = takeRows(batch, order);
  }
  return { rows, times: batch.times, columns: [deviceColumn(runs, rows), ...batch.columns] };
}

function deviceColumn(runs: readonly MergedRun[], rows: number): Column {
  const joinedNames = runs.map(({ device }) => device).join("");
  const names = utf8Bytes(joinedNames);
  const isAscii = names.length === joinedNames.length;
  const lengths = runs.map(({ device }) => (isAscii ? device.length : utf8Bytes(device).length));
  const bytes = new Uint8Array(runs.reduce((sum, run, at) => sum + run.rows * (lengths[at] as number), 0));
  const offsets = new Uint32Array(rows + 1);
  let [row, start, end] = [0, 0, 0];
  for (const [at, run] of runs.entries()) {
    const name = names.subarray(start, start + (lengths[at] as number));
    for (let i = 0; i < run.rows; i++) {
      bytes.set(name, end);
      end += name.length;
      offsets[++row] = end;
    }
    start += name.length;
  }
  return { type: DataType.TEXT, values: { offsets, bytes }, present: undefined };
}
