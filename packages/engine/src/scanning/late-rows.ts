import { type BatchRows, DecodeBuffer, lowerBound } from "@ringtide/tsfile";
import type { ScanBatch } from "../scans.ts";
import { mergeRuns, RunList, scanBatch } from "./run-collector.ts";

/** The late rows of a device that have not been taken yet. */
interface Remainder {
  readonly id: number;
  readonly batch: ScanBatch;
  from: number;
  readonly to: number;
}

/**
 * Holds the rows of the late sources of some devices while their other sources are read. The reader takes them in time
 * order, so it only has to merge the sources that they fall into.
 */
export class LateRows {
  readonly #buffer = new DecodeBuffer();
  /** By batch, in the order of the scan. */
  #remainders: Remainder[][] = [];
  /** A device with rows in several eras is never looked up here, because none or all of its sources are late. */
  #byDevice = new Map<number, Remainder>();

  /** Replaces all rows with the merged runs of `batches`. A device that is no longer needed may lack its newer versions. */
  load(batches: readonly ScanBatch[], isNeeded: (device: number) => boolean): void {
    this.#buffer.clear();
    this.#remainders = batches.map((collected) => {
      const batch = mergeRuns(collected, isNeeded, this.#buffer);
      const { ids, from, to } = batch.runs;
      return Array.from(ids, (id, run) => ({ id, batch, from: from[run] as number, to: to[run] as number }));
    });
    this.#byDevice = new Map(this.#remainders.flat().map((remainder) => [remainder.id, remainder]));
  }

  hasRowIn(device: number, first: number, last: number): boolean {
    const remainder = this.#byDevice.get(device);
    return remainder !== undefined && rowAt(remainder, first) < rowAt(remainder, last + 1);
  }

  /** Takes the device's rows up to and including the time `last`. Undefined if there are none. */
  takeUntil(device: number, last: number): BatchRows | undefined {
    const remainder = this.#byDevice.get(device);
    if (remainder === undefined) return undefined;
    const { batch, from } = remainder;
    remainder.from = rowAt(remainder, last + 1);
    return remainder.from > from ? { batch, from, to: remainder.from } : undefined;
  }

  /** Yields the rows that were not taken. */
  *rest(isNeeded: (device: number) => boolean): Generator<ScanBatch> {
    for (const remainders of this.#remainders) {
      const runs = new RunList();
      for (const { id, from, to } of remainders) if (from < to && isNeeded(id)) runs.add(id, from, to);
      if (runs.ids.length > 0) yield scanBatch((remainders[0] as Remainder).batch, runs.finish());
    }
  }
}

/** The first remaining row at or after a time. */
function rowAt({ batch, from, to }: Remainder, time: number): number {
  return lowerBound(batch.times.offsets, time, from, to);
}
