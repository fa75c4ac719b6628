/* How far a subscription has been delivered. Tokens and the meta state hold it as the same JSON. */

import type { LogPosition, SlotRun } from "@ringtide/engine";
import * as v from "valibot";
import { COUNT, fields, listOf, ofKind, type Schema, TIMESTAMP } from "./command-schema.ts";
import { MAX_RUNS, type Position } from "./position.ts";

const STEP = v.variant("kind", [
  /** `devices` counts those that were delivered of the entry `index`. A split changes the count, hence the `epoch`. */
  ofKind("deletions", { index: COUNT, devices: COUNT, epoch: COUNT }),
  ofKind("rows", { deviceId: COUNT, time: TIMESTAMP }),
  ofKind("gaps", {}),
]);

/** Where the next page of a range begins. A range delivers its deletions, then its rows, and then its gaps. */
export type Step = v.InferOutput<typeof STEP>;

/** The entries of a group that are being delivered. */
export interface OpenRange {
  readonly to: LogPosition;
  /** When `to` was the end of the log. */
  readonly toMs: number;
  readonly step: Step;
}

/** The progress in one group. Its parts continue from it after a split. */
export interface Cursor {
  /** All changes up to here have been delivered. */
  readonly from: LogPosition;
  readonly fromMs: number;
  /** True until the first range of FROM START is complete, which also has the rows up to `from`. */
  readonly isInitial: boolean;
  readonly range?: OpenRange | undefined;
}

/** A tuple, because a token has one for each group, and should fit into a URL. */
type ProgressRun = readonly [
  fromSlot: number,
  toSlot: number,
  index: number,
  history: number,
  fromMs: number,
  isInitial: 0 | 1,
  range: OpenRange | null,
];

/** A cursor for each run of slots. The runs ascend, and leave out no slot. */
export type Progress = readonly ProgressRun[];

const OPEN_RANGE = fields({ to: fields({ index: COUNT, history: COUNT }), toMs: COUNT, step: STEP });
const RUN = v.strictTuple([COUNT, COUNT, COUNT, COUNT, COUNT, v.picklist([0, 1]), v.nullable(OPEN_RANGE)]);

export const PROGRESS: Schema<Progress> = v.pipe(
  listOf(RUN, MAX_RUNS),
  v.check((runs) => runs.length > 0 && runs.every(([from, to], at) => from < to && from === (runs[at - 1]?.[1] ?? 0))),
);

export function progressAt(position: Position, nowMs: number, isFromStart: boolean): Progress {
  return position.map((run) => [...run, nowMs, isFromStart ? 1 : 0, null]);
}

/** A group usually lies within one run. A restored group may cover several, and then repeats from the oldest. */
export function cursorIn(progress: Progress, slots: readonly SlotRun[]): Cursor {
  const runs = progress.filter(([first, end]) => slots.some(([from, to]) => first < to && from < end));
  const oldest = runs.reduce((a, b) => (b[2] < a[2] ? b : a));
  const [, , index, history, fromMs, , range] = oldest;
  const stateOf = (run: ProgressRun): string => JSON.stringify(run.slice(2));
  const isUniform = runs.every((run) => run === oldest || stateOf(run) === stateOf(oldest));
  return {
    from: { index, history },
    fromMs,
    isInitial: runs.some((run) => run[5] === 1),
    range: isUniform && range !== null ? range : undefined,
  };
}

export function withCursor(progress: Progress, slots: readonly SlotRun[], cursor: Cursor): Progress {
  const { from: position, fromMs, isInitial, range = null } = cursor;
  let runs = progress;
  for (const [from, to] of slots) {
    const others = runs.flatMap(([first, end, ...state]): ProgressRun[] => [
      [first, Math.min(end, from), ...state],
      [Math.max(first, to), end, ...state],
    ]);
    const own: ProgressRun = [from, to, position.index, position.history, fromMs, isInitial ? 1 : 0, range];
    runs = [...others.filter(([first, end]) => first < end), own];
  }
  return runs.toSorted(([a], [b]) => a - b);
}

export function slotCountOf(progress: Progress): number {
  return progress.at(-1)?.[1] ?? 0;
}

export function hasOpenRange(progress: Progress): boolean {
  return progress.some((run) => run[6] !== null);
}

/** All changes before this time have been delivered. */
export function completeUntilMs(progress: Progress): number {
  return Math.min(...progress.map((run) => run[4]));
}

/** Returns the position after which the undelivered rows were written. */
export function positionOfRows(progress: Progress): Position {
  return progress.filter((run) => run[5] === 0).map(([from, to, index, history]) => [from, to, index, history]);
}
