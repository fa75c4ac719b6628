import { assert } from "@ringtide/common";
import type { RowWindows } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent } from "@ringtide/tsfile";
import { comparesTo } from "../functions/collectors.ts";
import { type Key, keysOf } from "../functions/keys.ts";
import { trueRows } from "./expression-filter.ts";

/** How a row affects the open window. */
export const Verdict = {
  /** The row belongs to no window, and does not end the open one. */
  IGNORED: 0,
  /** The row belongs to the open window. */
  INSIDE: 1,
  /** The row belongs to no window, and ends the open one. */
  OUTSIDE: 2,
  /** The row starts a new window. */
  FIRST: 3,
} as const;
type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** Finds the boundaries of data-driven windows (GROUP BY VARIATION, CONDITION, SESSION, COUNT) in ordered rows. */
export interface Boundary {
  /** Returns a function that classifies the batch's rows. It must be called for every row, in order. */
  readonly begin: (batch: ColumnBatch) => (row: number) => Verdict;
  /** Whether a window with this many rows is included in the result. */
  readonly takes: (rows: number) => boolean;
}

/** `input` is the index of the column that determines the boundaries. */
export function boundaryOf(windows: RowWindows, input: number): Boundary {
  switch (windows.kind) {
    case "variation":
      return variationBoundary(windows, input);
    case "condition":
      return conditionBoundary(windows, input);
    case "session":
      return sessionBoundary(windows);
    case "count":
      return countBoundary(windows, input);
  }
}

type WindowsOf<Kind> = Extract<RowWindows, { readonly kind: Kind }>;

/** A window holds consecutive rows whose values differ from its first value by at most `delta`. */
function variationBoundary({ delta, ignoresNull }: WindowsOf<"variation">, input: number): Boundary {
  /** The window's first value: `null` for a window of null rows, and undefined if no window is open. */
  let first: Key | null | undefined;
  return {
    begin: (batch) => {
      const column = columnAt(batch, input);
      const keyAt = keysOf(column);
      return (row) => {
        const value = isPresent(column, row) ? keyAt(row) : null;
        if (value === null && ignoresNull) return Verdict.IGNORED;
        if (first !== undefined && areNear(value, first, delta)) return Verdict.INSIDE;
        first = value;
        return Verdict.FIRST;
      };
    },
    takes: () => true,
  };
}

function areNear(value: Key | null, first: Key | null, delta: number): boolean {
  if (delta === 0 || value === null || first === null) return value === first;
  const distance =
    typeof value === "number" && typeof first === "number" ? value - first : Number(BigInt(value) - BigInt(first));
  return Math.abs(distance) <= delta;
}

/** A window holds consecutive rows for which a condition is true. */
function conditionBoundary({ ignoresNull, keep }: WindowsOf<"condition">, input: number): Boundary {
  let isOpen = false;
  return {
    begin: (batch) => {
      const column = columnAt(batch, input);
      // A condition on a series that no device has is all null, and may have any type.
      const values = trueRows(column, batch.rows);
      return (row) => {
        const isThere = isPresent(column, row);
        if (!isThere && ignoresNull) return Verdict.IGNORED;
        const wasOpen = isOpen;
        isOpen = values[row] === 1;
        if (!isOpen) return Verdict.OUTSIDE;
        return wasOpen ? Verdict.INSIDE : Verdict.FIRST;
      };
    },
    takes: (rows) => comparesTo(rows, keep.comparison, keep.rows),
  };
}

/** A window ends when no row follows within `gap` ticks. */
function sessionBoundary({ gap }: WindowsOf<"session">): Boundary {
  const most = Number(gap);
  let before: { readonly base: bigint; readonly offset: number } | undefined;
  return {
    begin: ({ times }) => {
      assert(times !== undefined, "rows have times");
      const { base, offsets } = times;
      /** The previous row's timestamp, relative to this batch's era. */
      let last = before === undefined ? Number.NEGATIVE_INFINITY : Number(before.base - base) + before.offset;
      before = offsets.length === 0 ? before : { base, offset: offsets.at(-1) as number };
      return (row) => {
        const time = offsets[row] as number;
        const distance = Math.abs(time - last);
        last = time;
        return distance > most ? Verdict.FIRST : Verdict.INSIDE;
      };
    },
    takes: () => true,
  };
}

/** Each window holds a fixed number of rows. */
function countBoundary({ rows: most, ignoresNull }: WindowsOf<"count">, input: number): Boundary {
  let rows = most;
  return {
    begin: (batch) => {
      const column = columnAt(batch, input);
      return (row) => {
        if (ignoresNull && !isPresent(column, row)) return Verdict.IGNORED;
        rows = rows === most ? 1 : rows + 1;
        return rows === 1 ? Verdict.FIRST : Verdict.INSIDE;
      };
    },
    takes: (rows) => rows === most,
  };
}
