import { assert } from "@ringtide/common";
import type { Operation } from "../operation.ts";
import type { Interval } from "./event-list.ts";

/** The value number of an empty register: its initial state, and its state after a delete. */
export const NOTHING = 0;

/** A read or a write of a value. A delete writes NOTHING. */
export interface RegisterOperation extends Interval {
  readonly isRead: boolean;
  readonly value: number;
}

/** The operations on one key, in the form that the search needs. */
export interface RegisterHistory {
  /** All operations that must be linearized, in the order of their calls. */
  readonly operations: readonly RegisterOperation[];
  /** Call times of the deletes with an unknown outcome, ascending. */
  readonly optionalDeletes: readonly number[];
  /** Number of different values. They are numbered from 0. */
  readonly valueCount: number;
}

/**
 * Prepares a history for the search. Leaves out what cannot change the verdict:
 * - Reads of unknown outcome, and operations that certainly had no effect.
 * - Writes of unknown outcome whose value nobody has read. A linearization stays valid without them.
 *
 * A value that was read took effect before its first reader returned, which gives every remaining write an end. So only
 * deletes stay optional. Every value that is read is also written (see contradictions.ts).
 */
export function registerHistory(history: readonly Operation[]): RegisterHistory {
  const readBy = firstReaderReturns(history);
  const numbers = new Map<number | null, number>([[null, NOTHING]]);
  const operations: RegisterOperation[] = [];
  const optionalDeletes: number[] = [];
  for (const { op, value, call, return: returned, ok } of history) {
    if (ok === false || (op === "read" && returned === null)) continue;
    const until =
      op === "write"
        ? Math.min(returned ?? Number.POSITIVE_INFINITY, readBy.get(value) ?? Number.POSITIVE_INFINITY)
        : returned;
    if (op === "delete" && returned === null) optionalDeletes.push(call);
    if (until === null || until === Number.POSITIVE_INFINITY) continue;
    assert(until >= call, "nothing is read before it is written");
    const number = numbers.get(value) ?? numbers.size;
    numbers.set(value, number);
    operations.push({ isRead: op === "read", value: number, call, return: until });
  }
  operations.sort((a, b) => a.call - b.call);
  optionalDeletes.sort((a, b) => a - b);
  return { operations, optionalDeletes, valueCount: numbers.size };
}

function firstReaderReturns(history: readonly Operation[]): ReadonlyMap<number | null, number> {
  const first = new Map<number | null, number>();
  for (const { op, value, return: returned, ok } of history)
    if (op === "read" && returned !== null && ok !== false)
      first.set(value, Math.min(first.get(value) ?? Number.POSITIVE_INFINITY, returned));
  return first;
}
