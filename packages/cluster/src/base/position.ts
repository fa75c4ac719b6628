import type { LogPosition, SlotRun } from "@ringtide/engine";
import * as v from "valibot";
import { COUNT, listOf, type Schema } from "./command-schema.ts";

type PositionRun = readonly [fromSlot: number, toSlot: number, index: number, history: number];

/**
 * How far a reader has seen the cluster's changes: a `LogPosition` for each run of slots, ascending and disjoint. Groups
 * that split continue their parent's log, so it stays valid. Stored and sent as this JSON.
 */
export type Position = readonly PositionRun[];

/** Precedes all changes. So does any position for the slots that it lacks. */
export const START_POSITION: Position = [];

/** Groups have one run each, unless they have split unevenly. */
export const MAX_RUNS = 4096;

export const POSITION: Schema<Position> = v.pipe(
  listOf(v.strictTuple([COUNT, COUNT, COUNT, COUNT]), MAX_RUNS),
  v.check((runs) => runs.every(([from, to], at) => from < to && from >= (runs[at - 1]?.[1] ?? 0))),
);

const LOG_START: LogPosition = { index: 0, history: 0 };

/** Returns the oldest log position of a group's slots. */
export function logPositionIn(position: Position, slots: readonly SlotRun[]): LogPosition {
  let oldest: LogPosition | undefined;
  for (const [from, to] of slots) {
    let missing = to - from;
    for (const [first, end, index, history] of position) {
      if (first >= to || end <= from) continue;
      missing -= Math.min(end, to) - Math.max(first, from);
      if (oldest === undefined || index < oldest.index) oldest = { index, history };
    }
    if (missing > 0) return LOG_START;
  }
  return oldest ?? LOG_START;
}

/** Returns the position with a group's slots at another log position. */
export function withLogPosition(
  position: Position,
  slots: readonly SlotRun[],
  { index, history }: LogPosition,
): Position {
  let runs = position;
  for (const [from, to] of slots) {
    const others = runs.flatMap(([first, end, ...place]): PositionRun[] => [
      [first, Math.min(end, from), ...place],
      [Math.max(first, to), end, ...place],
    ]);
    runs = [...others.filter(([first, end]) => first < end), [from, to, index, history]];
  }
  return runs.toSorted(([a], [b]) => a - b);
}

/** A reader for which expiry waits, and whose position compactions avoid crossing. */
export interface ChangeReader {
  /** Unique among all readers, such as `subscription billing`. */
  readonly name: string;
  /** Paths at or below which it reads. */
  readonly prefixes: readonly string[];
  /** Its saved position. Undefined if it has none yet. */
  readonly position: Position | undefined;
  /** It still has to read the rows from this time on, whenever they were written. */
  readonly needsFrom?: bigint | undefined;
}
