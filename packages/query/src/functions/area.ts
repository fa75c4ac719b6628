import { assert } from "@ringtide/common";
import { type Column, isPresent, type Value } from "@ringtide/tsfile";
import type { Collector, RunOfRows, WindowSpan } from "./collector.ts";
import { keysOf } from "./keys.ts";

interface Point {
  readonly time: bigint;
  readonly value: number;
}

/**
 * Implements integral with the trapezoidal rule. Points of one time add no area: the line arrives at the first of them
 * and leaves from the last.
 */
export class Area implements Collector {
  /** In ticks. */
  readonly #unit: number;
  #sum = 0;
  #last: Point | undefined;
  #window: WindowSpan | undefined;
  /** The nearest earlier window with a point, until this one has a point too. */
  #previous: Area | undefined;
  #isContinued = false;
  /** The sum of the areas of the series that were joined to this one. */
  #ofOthers: number | undefined;

  constructor(parameters: ReadonlyMap<string, string>) {
    this.#unit = Number(parameters.get("unit"));
    assert(this.#unit > 0, "a call of integral has its unit in ticks");
  }

  link(window: WindowSpan, previous: Collector | undefined): void {
    this.#window = window;
    if (previous instanceof Area) this.#previous = previous.#last === undefined ? previous.#previous : previous;
  }

  add([column]: readonly Column[], { times: { base, offsets }, from, to }: RunOfRows): void {
    if (column === undefined) throw new TypeError("integral needs a column");
    const keyAt = keysOf(column);
    let first = from;
    while (first < to && !isPresent(column, first)) first++;
    if (first === to) return;
    let offset = offsets[first] as number;
    let value = Number(keyAt(first));
    this.#reach({ time: base + BigInt(offset), value });
    let sum = this.#sum;
    for (let row = first + 1; row < to; row++) {
      if (!isPresent(column, row)) continue;
      const next = Number(keyAt(row));
      sum += this.#trapezoid(value, next, (offsets[row] as number) - offset);
      offset = offsets[row] as number;
      value = next;
    }
    this.#sum = sum;
    this.#last = { time: base + BigInt(offset), value };
  }

  /** Adds the area between the last point so far and the first of a run of rows. */
  #reach(point: Point): void {
    const start = this.#last ?? (this.#previous === undefined ? undefined : this.#previous.#cutToward(point));
    this.#previous = undefined;
    if (start !== undefined) this.#sum += this.#trapezoid(start.value, point.value, Number(point.time - start.time));
  }

  /** Adds the line to the next window's point up to the end of this window, and returns where it was cut. */
  #cutToward(next: Point): Point {
    const last = this.#last;
    assert(last !== undefined && this.#window !== undefined, "the previous window is linked and has a point");
    const time = this.#window.last + 1n;
    const ticks = Number(time - last.time);
    const slope = (next.value - last.value) / Number(next.time - last.time);
    const value = time === next.time ? next.value : slope * ticks + last.value;
    this.#sum += this.#trapezoid(last.value, value, ticks);
    this.#isContinued = true;
    return { time, value };
  }

  #trapezoid(a: number, b: number, ticks: number): number {
    return ticks === 0 ? 0 : 0.5 * (a + b) * (Math.abs(ticks) / this.#unit);
  }

  join(other: Collector): void {
    const area = other.value();
    if (area !== undefined) this.#ofOthers = (this.#ofOthers ?? 0) + Number(area);
  }

  value(): Value | undefined {
    // As in InfluxDB, a line that ends at the very start of a window gives that window no value.
    const hasArea = this.#last !== undefined && (this.#isContinued || this.#last.time !== this.#window?.first);
    return hasArea ? this.#sum + (this.#ofOthers ?? 0) : this.#ofOthers;
  }
}
