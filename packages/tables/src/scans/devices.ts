/* Collects the rows of a result that lists series, such as that of SELECT LAST, by device. */

import { PathPattern, splitSeries } from "@ringtide/common";
import type { SeriesTable } from "../base/series-table.ts";
import { matchesAny } from "./statements.ts";

export interface Device<Series> {
  readonly path: string;
  /** By measurement, as it is written in a path. */
  readonly series: Map<string, Series>;
}

const BATCH_DEVICES = 2048;

/** Takes series in the order of their paths, and returns the table's devices once all their series have arrived. */
export class DeviceCollector<Series> {
  readonly #patterns: readonly PathPattern[];
  /** A device and its ancestors. The series of `a.b` can come between `a.a` and `a.c`, which are series of `a`. */
  readonly #open: Device<Series>[] = [];
  readonly #complete: Device<Series>[] = [];

  constructor({ devices }: SeriesTable) {
    this.#patterns = devices.map((text) => new PathPattern(text));
  }

  add(path: string, series: Series): void {
    const { device, measurement } = splitSeries(path);
    while (this.#open.length > 0 && !path.startsWith(`${this.#open.at(-1)?.path}.`)) this.#completeInnermost();
    if (this.#open.at(-1)?.path !== device) this.#open.push({ path: device, series: new Map() });
    this.#open.at(-1)?.series.set(measurement, series);
  }

  /** Returns the complete devices if there are enough for a batch. */
  takeBatch(): Device<Series>[] | undefined {
    return this.#complete.length >= BATCH_DEVICES ? this.#complete.splice(0) : undefined;
  }

  finish(): Device<Series>[] {
    while (this.#open.length > 0) this.#completeInnermost();
    return this.#complete;
  }

  #completeInnermost(): void {
    const device = this.#open.pop() as Device<Series>;
    if (matchesAny(this.#patterns, device.path)) this.#complete.push(device);
  }
}
