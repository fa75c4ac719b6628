import { type BatchRows, MAX_TIME, MIN_TIME, type TimeVector } from "@ringtide/tsfile";
import { filledRows, type Source } from "../sources/source.ts";
import type { CapturedDevice } from "./device-queue.ts";
import { MemoryRows } from "./memory-rows.ts";
import type { Layer, SourcePass, Steps } from "./source-pass.ts";

/** Stamps are stored in 31 bits. */
const MAX_STAMP = 2 ** 30;

/** The blocks and buffered rows that some captured devices have in memory. It reads device after device. */
export class MemoryLayer implements Layer {
  readonly name = "memory";
  readonly minTime: bigint;
  readonly maxTime: bigint;
  /** In the order of the selection. */
  readonly #devices: readonly CapturedDevice[];

  /** Clears `isInPlace` for the devices whose sources do not follow each other in time. */
  constructor(devices: readonly CapturedDevice[], isInPlace: Uint8Array) {
    let earliest: Source | undefined;
    let latest: Source | undefined;
    for (const [at, { inMemory }] of devices.entries())
      for (const [i, source] of inMemory.entries()) {
        const { base, first, last } = source;
        const before = inMemory[i - 1];
        if (before !== undefined && !isBefore(before.base, before.last, base, first)) isInPlace[at] = 0;
        if (earliest === undefined || isBefore(base, first, earliest.base, earliest.first)) earliest = source;
        if (latest === undefined || isBefore(latest.base, latest.last, base, last)) latest = source;
      }
    this.#devices = devices;
    this.minTime = earliest === undefined ? MAX_TIME : earliest.base + BigInt(earliest.first);
    this.maxTime = latest === undefined ? MIN_TIME : latest.base + BigInt(latest.last);
  }

  *stampsOf(end: bigint): Steps<Uint32Array> {
    yield;
    return Uint32Array.from(this.#devices, ({ inMemory }) => {
      const mayOverlap = inMemory.some(({ base, first }) => base + BigInt(first) <= end);
      return mayOverlap ? 1 + ((inMemory.at(-1) as Source).index % MAX_STAMP) : 0;
    });
  }

  *read(pass: SourcePass): Steps {
    const devices = this.#devices;
    const isDescending = pass.request.descending === true;
    for (let next = 0; next < devices.length; ) {
      const memory = new MemoryRows();
      const some: { readonly at: number; readonly sources: Source[] }[] = [];
      for (; next < devices.length && !memory.isFull; next++) {
        const device = devices[next] as CapturedDevice;
        if (pass.isRead[next] === 0 || device.inMemory.length === 0) continue;
        const sources = device.inMemory.filter(({ base, first, last }) => {
          pass.moveTo(base);
          return pass.overlaps(next, first, last);
        });
        some.push({ at: next, sources });
        for (const source of sources) memory.add(pass.needsOnlyTimes ? device.withoutSeries() : device, source);
      }
      for (const { at, sources } of some) {
        for (const [i, source] of (isDescending ? sources.reverse() : sources).entries()) {
          if (pass.isRead[at] === 0) break;
          // Each collected batch is reversed by itself.
          if (isDescending && i > 0) yield* pass.takeCollected();
          const device = devices[at] as CapturedDevice;
          addSource(pass, at, source, memory.rowsOf(pass.needsOnlyTimes ? device.withoutSeries() : device, source));
        }
        if (pass.isFull) yield* pass.takeCollected();
      }
      yield;
    }
  }
}

function addSource(pass: SourcePass, at: number, { index, base }: Source, { batch, from, to }: BatchRows): void {
  const filled = pass.needsOnlyTimes ? undefined : filledRows(batch);
  pass.runs.clear();
  pass.moveTo(base);
  pass.addRows(at, { index, times: batch.times as TimeVector, filled, all: () => batch }, from, to);
  pass.collect(at, batch, pass.runs);
}

function isBefore(base: bigint, offset: number, otherBase: bigint, otherOffset: number): boolean {
  return base === otherBase ? offset < otherOffset : base < otherBase;
}
