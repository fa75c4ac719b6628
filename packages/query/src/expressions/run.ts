import { assert } from "@ringtide/common";
import type { Column, ColumnBatch } from "@ringtide/tsfile";
import { isWork, type Work } from "../work.ts";
import type { ProgramRun } from "./bound.ts";
import { Scratch } from "./scratch.ts";
import type { Slot, Step } from "./steps.ts";

/** Returns a function that computes the slot `output` for each batch, pausing between steps. */
export function runOf(slots: readonly Slot[], steps: readonly Step[], output: number): ProgramRun {
  const unread = unreadAfter(steps, output);
  const scratch = new Scratch();
  const forSteps = (rows: number) => scratch.take(rows);
  const forResult = (rows: number) => new Float64Array(rows);
  return function* (batch) {
    const columns: (Column | undefined)[] = [];
    const read = (at: number): Column => {
      const column = columns[at] ?? slots[at]?.read?.(batch);
      assert(column !== undefined, "a step's inputs are computed before it runs");
      columns[at] = column;
      return column;
    };
    for (const [at, step] of steps.entries()) {
      if (at > 0) yield;
      const made = step.computation.kernel(step.inputs.map(read), batch, step.output === output ? forResult : forSteps);
      columns[step.output] = isWork(made) ? yield* made : made;
      for (const slot of unread[at] ?? []) scratch.giveBack(read(slot));
    }
    const result = read(output);
    return slots[output]?.read === undefined ? zeroMissing(result) : result;
  };
}

/** Evaluates every run on the batch, and returns one column per run. */
export function* runAll(runs: readonly ProgramRun[], batch: ColumnBatch): Work<readonly Column[]> {
  const columns: Column[] = [];
  for (const run of runs) {
    if (columns.length > 0) yield;
    columns.push(yield* run(batch));
  }
  return columns;
}

/** Returns, for each step, the computed slots that no later step reads. */
function unreadAfter(steps: readonly Step[], output: number): readonly (readonly number[])[] {
  const computed = new Set(steps.map((step) => step.output));
  computed.delete(output);
  const unread: number[][] = [];
  for (const { inputs } of steps.toReversed()) unread.push(inputs.filter((slot) => computed.delete(slot)));
  return unread.reverse();
}

/** Zeroes the null rows of a column, so that equal columns always have the same bytes. */
function zeroMissing(column: Column): Column {
  const { present, values } = column;
  if (present === undefined || !ArrayBuffer.isView(values)) return column;
  const cells = values instanceof BigInt64Array ? new Float64Array(values.buffer, values.byteOffset) : values;
  for (let byte = 0; byte < present.length; byte++) {
    const bits = present[byte] as number;
    if (bits === 0xff) continue;
    const end = Math.min(byte * 8 + 8, cells.length);
    for (let row = byte * 8; row < end; row++) if (((bits >>> (row & 7)) & 1) === 0) cells[row] = 0;
  }
  return column;
}
