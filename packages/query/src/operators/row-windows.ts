/* Data-driven windows: GROUP BY VARIATION, CONDITION, SESSION and COUNT. */

import { RingtideError } from "@ringtide/common";
import type { RowWindows } from "@ringtide/sql";
import { columnAt, DataType, isPresent, typeName } from "@ringtide/tsfile";
import { comparesTo } from "../functions/object-accumulators.ts";
import { type Key, keysOf } from "../functions/order.ts";
import type { RowColumn } from "../model.ts";
import { type PartitionedBatch, startOf } from "../partitions.ts";
import type { CellStore } from "./aggregation.ts";
import { isInterpolated } from "./fill.ts";
import { checkCondition, trueRows } from "./filter.ts";
import { CellList, type CellSteps, type Partition, type Windowing } from "./time-windows.ts";

/**
 * Returns the column that determines window boundaries. Throws SQL_SEMANTIC unless exactly one suitable one matches.
 */
export function placeOfDecider(inputs: readonly RowColumn[], windows: RowWindows, item: number | undefined): number {
  const name = `GROUP BY ${windows.kind.toUpperCase()}`;
  const places = inputs.flatMap((column, at) => (column.item === item ? [at] : []));
  if (item !== undefined && places.length !== 1) {
    const hint = places.length === 0 ? "" : ": name one, or use ALIGN BY DEVICE";
    throw new RingtideError("SQL_SEMANTIC", `${name} takes one series, not ${places.length}${hint}`);
  }
  const place = places[0] ?? 0;
  const decider = inputs[place];
  const type = decider?.type ?? DataType.DOUBLE;
  if (windows.kind === "condition" && decider !== undefined) checkCondition(decider, name);
  if (windows.kind === "variation" && windows.delta > 0 && !isInterpolated(type)) {
    throw new RingtideError("SQL_SEMANTIC", `${name} with a difference needs numbers, not ${typeName(type)}`);
  }
  return place;
}

type WindowsOfPoints = Exclude<RowWindows, { readonly kind: "episode" }>;

interface RowWindow {
  readonly partition: Partition;
  readonly cell: number;
  rows: number;
  /** The time of the earliest row. */
  base: bigint;
  offset: number;
}

/** Rows may arrive in either time order, and windows are formed in that order. */
export class DataDrivenWindows implements Windowing {
  readonly #store: CellStore;
  readonly #boundary: Boundary;
  readonly #maxRuns: number;
  /** The runs of the current batch that the store does not have yet. */
  readonly #runs: { count: number; readonly ids: Uint32Array; readonly from: Uint32Array; readonly to: Uint32Array };
  readonly #closed: RowWindow[] = [];
  #partition: Partition | undefined;
  #open: RowWindow | undefined;
  #windowCount = 0;

  /** `decider` is the column that determines the boundaries. The store is updated after at most `maxRuns` runs. */
  constructor(store: CellStore, windows: WindowsOfPoints, decider: number, maxRuns: number) {
    this.#store = store;
    this.#boundary = boundaryOf(windows, decider);
    this.#maxRuns = maxRuns;
    this.#runs = {
      count: 0,
      ids: new Uint32Array(maxRuns),
      from: new Uint32Array(maxRuns),
      to: new Uint32Array(maxRuns),
    };
    // Cells are reused in a circle: one for each run, and one for a window that was open before them.
    store.resize(maxRuns + 1);
  }

  *add(batch: PartitionedBatch): CellSteps {
    if (batch.rows === 0) return;
    const classify = this.#boundary.begin(batch);
    for (const [at, key] of batch.partitions.entries()) {
      const end = batch.ends[at] as number;
      if (startOf(batch, at) === end) continue;
      if (key !== this.#partition?.key) {
        this.#close();
        this.#partition = { key, series: batch.series?.[at] };
        this.#boundary.restart();
      }
      let from: number | undefined;
      for (let row = startOf(batch, at); row <= end; row++) {
        const verdict = row === end ? Verdict.IGNORED : classify(row);
        if (verdict === Verdict.INSIDE) {
          from ??= row;
          continue;
        }
        if (from !== undefined) this.#addRun(batch, from, row);
        from = verdict === Verdict.FIRST ? row : undefined;
        if (verdict !== Verdict.IGNORED) this.#close();
        if (this.#runs.count === this.#maxRuns) yield* this.#update(batch);
      }
    }
    yield* this.#update(batch);
  }

  end(): CellSteps {
    this.#close();
    return this.#completeClosed();
  }

  #addRun({ times: { base, offsets } }: PartitionedBatch, from: number, to: number): void {
    const offset = Math.min(offsets[from] as number, offsets[to - 1] as number);
    const partition = this.#partition as Partition;
    this.#open ??= { partition, cell: this.#windowCount++ % (this.#maxRuns + 1), rows: 0, base, offset };
    const window = this.#open;
    window.rows += to - from;
    if (base === window.base ? offset < window.offset : base < window.base) {
      window.base = base;
      window.offset = offset;
    }
    const run = this.#runs.count++;
    this.#runs.ids[run] = window.cell;
    this.#runs.from[run] = from;
    this.#runs.to[run] = to;
  }

  #close(): void {
    if (this.#open !== undefined) this.#closed.push(this.#open);
    this.#open = undefined;
  }

  #update({ columns, times }: PartitionedBatch): CellSteps {
    this.#store.update(columns, times, this.#runs);
    this.#runs.count = 0;
    return this.#completeClosed();
  }

  *#completeClosed(): CellSteps {
    const closed = this.#closed.splice(0);
    const complete = new CellList(this.#maxRuns);
    for (const { partition, cell, rows, base, offset } of closed) {
      if (!this.#boundary.takes(rows)) continue;
      if (!complete.accepts(base)) yield complete.take();
      complete.add(partition, base, offset, cell);
    }
    yield complete.take();
    this.#store.release(new Uint32Array(closed.map(({ cell }) => cell)));
  }
}

/** How a row affects the open window. */
const Verdict = {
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
interface Boundary {
  /** Returns a function that classifies the batch's rows. It must be called for every row, in order. */
  readonly begin: (batch: PartitionedBatch) => (row: number) => Verdict;
  /** Forgets the rows so far, at the start of a partition. */
  readonly restart: () => void;
  /** Whether a window with this many rows is included in the result. */
  readonly takes: (rows: number) => boolean;
}

/** `input` is the index of the column that determines the boundaries. */
function boundaryOf(windows: WindowsOfPoints, input: number): Boundary {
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
    restart: () => {
      first = undefined;
    },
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
    restart: () => {
      isOpen = false;
    },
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
  const maxGap = Number(gap);
  let era = 0n;
  /** The previous row's timestamp, relative to `era`. */
  let last = Number.NEGATIVE_INFINITY;
  return {
    restart: () => {
      last = Number.NEGATIVE_INFINITY;
    },
    begin: ({ times: { base, offsets } }) => {
      last += Number(era - base);
      era = base;
      return (row) => {
        const time = offsets[row] as number;
        const distance = Math.abs(time - last);
        last = time;
        return distance > maxGap ? Verdict.FIRST : Verdict.INSIDE;
      };
    },
    takes: () => true,
  };
}

/** Each window holds a fixed number of rows. */
function countBoundary({ rows: size, ignoresNull }: WindowsOf<"count">, input: number): Boundary {
  let rows = size;
  return {
    restart: () => {
      rows = size;
    },
    begin: (batch) => {
      const column = columnAt(batch, input);
      return (row) => {
        if (ignoresNull && !isPresent(column, row)) return Verdict.IGNORED;
        rows = rows === size ? 1 : rows + 1;
        return rows === 1 ? Verdict.FIRST : Verdict.INSIDE;
      };
    },
    takes: (rows) => rows === size,
  };
}
