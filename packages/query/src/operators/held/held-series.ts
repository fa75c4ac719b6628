/* Computes one column for the rows of a timeline: the held values of a series, or the steps of a counter. */

import type { Holding } from "@ringtide/sql";
import {
  type Column,
  columnFromValues,
  concatColumns,
  DataType,
  hasBit,
  presenceBytes,
  rowsOf,
  setBit,
  type TimeVector,
  takeColumn,
  type Value,
  valueAt,
} from "@ringtide/tsfile";
import type { Hold } from "../../functions/accumulator.ts";
import { doublesOf, halvesOf, remainderAt } from "../../functions/numbers.ts";
import type { TimelineSpec } from "../../held-model.ts";
import { type ReportedSeries, ResetCheck } from "../meters/reports.ts";
import { INSERTED, type TimelineRows } from "./timeline.ts";

/** Carries the last point of each slot from one batch to the next. */
export class HeldSeries {
  readonly #holding: Holding;
  readonly #now: bigint;
  readonly #hasIntervals: boolean;
  readonly #charge: Hold;
  readonly #resets: ResetCheck;
  readonly #values: (Value | undefined)[] = [];
  readonly #bases: bigint[] = [];
  readonly #offsets: number[] = [];

  /** `charge` is told the memory of the texts that are carried. */
  constructor(holding: Holding, { now, hasIntervals }: TimelineSpec, charge: Hold, series: ReportedSeries) {
    this.#resets = new ResetCheck(series);
    this.#holding = holding;
    this.#now = now;
    this.#hasIntervals = hasIntervals;
    this.#charge = charge;
  }

  reset(slot: number): void {
    this.#resets.reset(slot);
    this.#carry(slot, undefined, 0n, Number.NEGATIVE_INFINITY);
  }

  /** Takes rows that precede the range. */
  addEarlier(input: Column, { base, offsets }: TimeVector, slot: number, from: number, to: number): void {
    let row = to - 1;
    while (row >= from && !hasBit(input.present, row)) row--;
    if (row >= from) this.#carry(slot, valueAt(input, row) as Value, base, offsets[row] as number);
  }

  /** A slot must have at most one run. */
  columnFor(input: Column, timeline: TimelineRows): Column {
    const carried: (Value | undefined)[] = [undefined];
    for (const slot of timeline.runs.ids) carried.push(this.#values[slot]);
    const values = concatColumns([input, columnFromValues(input.type, carried)]);
    const found = this.#findRows(input, timeline);
    if (this.#holding.kind === "value") return takeColumn(values, found);
    if (this.#holding.kind === "step") return stepsOf(values, found, timeline, this.#holding.rollover, this.#resets);
    // A meter has 0 while a reading holds. Its amounts are added once later readings have confirmed them.
    return {
      type: DataType.DOUBLE,
      values: new Float64Array(timeline.rows),
      present: takeColumn(values, found).present,
    };
  }

  /**
   * Returns for each row the position of the value that holds. For the point of a counter, that is the value before it.
   * The rows of the input are followed by a null, and then by the carried value of each run.
   */
  #findRows(input: Column, { rows, times: { base, offsets }, sources, lengths, runs }: TimelineRows): Uint32Array {
    const { maxAge } = this.#holding;
    const isCounter = this.#holding.kind === "step";
    const isMeter = this.#holding.kind === "meter";
    // For an aggregate over time, a value has expired at its maximum age, whether or not another series has a point there.
    const minLength = this.#holding.isOverTime === true || isCounter || isMeter ? 1 : 0;
    // Counters and meters hold only in rows of non-zero length. Otherwise another series' point at the moment when WHERE
    // expires would decide whether a window has an increase.
    const needsInterval = (isCounter || isMeter) && this.#hasIntervals;
    const { present } = input;
    const now = Number(this.#now - base);
    const last = isCounter || isMeter ? now - 1 : now;
    const none = rowsOf(input);
    const found = new Uint32Array(rows);
    for (let run = 0; run < runs.count; run++) {
      const slot = runs.ids[run] as number;
      const carriedBase = this.#bases[slot] as bigint;
      let latest = none + 1 + run;
      let since = this.#offsets[slot] as number;
      // The offset is added last, because a double cannot represent every tick beyond 2^53.
      let expiry = (carriedBase === base ? 0 : Number(carriedBase - base)) + maxAge + since;
      for (let row = runs.from[run] as number, end = runs.to[run] as number; row < end; row++) {
        const source = sources[row] as number;
        const time = offsets[row] as number;
        if (source !== INSERTED && hasBit(present, source)) {
          found[row] = isCounter ? (time <= expiry ? latest : none) : source;
          if (isMeter && time >= now) found[row] = none;
          latest = source;
          since = time;
          expiry = time + maxAge;
        } else {
          const length = lengths[row] as number;
          const holds = time + Math.max(length, minLength) <= expiry && time <= last;
          found[row] = holds && (length > 0 || !needsInterval) ? latest : none;
        }
      }
      if (latest < none) this.#carry(slot, valueAt(input, latest) as Value, base, since);
    }
    return found;
  }

  #carry(slot: number, value: Value | undefined, base: bigint, offset: number): void {
    const addedBytes = textBytesOf(value) - textBytesOf(this.#values[slot]);
    this.#values[slot] = value;
    this.#bases[slot] = base;
    this.#offsets[slot] = offset;
    if (addedBytes !== 0) this.#charge(addedBytes);
  }
}

function textBytesOf(value: Value | undefined): number {
  return typeof value === "string" ? 2 * value.length : 0;
}

/** The step is 0 at a first point, and while a value holds. `rollover` is 0 for a counter that does not wrap around. */
function stepsOf(
  column: Column,
  earlier: Uint32Array,
  { rows, sources, runs, times }: TimelineRows,
  rollover: number,
  resets: ResetCheck,
): Column {
  const values = doublesOf(column);
  const halves = column.type === DataType.INT64 ? halvesOf(column.values) : undefined;
  const steps = new Float64Array(rows);
  const present = new Uint8Array(presenceBytes(rows));
  for (let run = 0; run < runs.count; run++) {
    const slot = runs.ids[run] as number;
    let isOpen = resets.isOpen(slot);
    for (let row = runs.from[run] as number, end = runs.to[run] as number; row < end; row++) {
      const source = sources[row] as number;
      const before = earlier[row] as number;
      const isPoint = source !== INSERTED && hasBit(column.present, source);
      const hasPrevious = hasBit(column.present, before);
      if (isPoint || hasPrevious) setBit(present, row);
      if (!isPoint || !hasPrevious) continue;
      const value = values[source] as number;
      // A double cannot hold a large INT64 counter, but it can hold its steps.
      const previous = values[before] as number;
      const remainder = halves === undefined ? 0 : remainderAt(halves, before);
      const step = value - previous + (halves === undefined ? 0 : remainderAt(halves, source) - remainder);
      steps[row] = step < 0 ? stepAfterDecrease(previous, remainder, value, rollover) : step;
      if (isOpen || !(step >= 0)) isOpen = resets.add(slot, times.base, times.offsets[row] as number, previous, value);
    }
  }
  return { type: DataType.DOUBLE, values: steps, present };
}

/** `remainder` is what rounding took from the previous value. */
export function stepAfterDecrease(previous: number, remainder: number, value: number, rollover: number): number {
  return rollover > 0 ? Math.max(0, rollover - previous - remainder) + value : value;
}
