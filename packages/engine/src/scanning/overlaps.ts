/*
 * Finds the devices whose layers must be merged. In time order, those are the ones with a row that is not later than all
 * their rows in older layers. Without an order, overlapping ranges do no harm: only equal times do.
 */

import { lowerBound, MAX_TIME } from "@ringtide/tsfile";
import type { TimeRange } from "../reads.ts";
import type { ScanBatch, ScanRequest } from "../scans.ts";
import { HiddenPoints } from "./hidden-points.ts";
import type { ScannedFile } from "./scanned-file.ts";
import type { Selection } from "./selection.ts";
import { isOutput, type Layer, SourcePass, type Steps } from "./source-pass.ts";

/** Results are cached in pages of consecutive device ids. */
const PAGE_BITS = 11;
const PAGE_IDS = 1 << PAGE_BITS;
const PAGE_OVERHEAD_BYTES = 300;
/** The late rows that are compared at a time, and those of one device. A device with more is merged. */
const MAX_LATE_ROWS = 512 * 1024;
const MAX_DEVICE_LATE_ROWS = 512;

/** For each device, twice the stamp that it had when it was probed, plus 1 if it must be merged. */
class KnownOverlaps {
  readonly #cache: ScannedFile["overlaps"];
  readonly #key: string;
  readonly #pages: (Uint32Array | undefined)[] = [];

  constructor(cache: ScannedFile["overlaps"], key: string) {
    this.#cache = cache;
    this.#key = key;
  }

  get(deviceId: number): number {
    return this.#pageOf(deviceId)[deviceId & (PAGE_IDS - 1)] as number;
  }

  set(deviceId: number, result: number): void {
    this.#pageOf(deviceId)[deviceId & (PAGE_IDS - 1)] = result;
  }

  #pageOf(deviceId: number): Uint32Array {
    const number = deviceId >>> PAGE_BITS;
    this.#pages[number] ??= this.#load(`${number} ${this.#key}`);
    return this.#pages[number];
  }

  #load(key: string): Uint32Array {
    const known = this.#cache?.get(key);
    if (known !== undefined) return known;
    const page = new Uint32Array(PAGE_IDS);
    this.#cache?.put(key, page, page.byteLength + PAGE_OVERHEAD_BYTES + key.length);
    return page;
  }
}

/**
 * Clears `isInPlace` for the devices whose layers must be merged. Each layer is probed against the older ones where their
 * times overlap, and the result is cached: for a file as long as those exist, and for memory until a device's next late row.
 */
export function* findOverlaps(
  selection: Selection,
  request: ScanRequest,
  layers: readonly Layer[],
  isInPlace: Uint8Array,
): Steps {
  const isUnordered = request.isUnordered === true;
  for (const [i, layer] of layers.entries()) {
    const older = layers
      .slice(0, i)
      .filter(({ minTime, maxTime }) => maxTime >= layer.minTime && (!isUnordered || minTime <= layer.maxTime));
    const end = endOf(older);
    if (end === undefined || end < request.range.from) continue;
    const stamps =
      layer.stampsOf === undefined
        ? new Uint32Array(isInPlace.length).fill(1)
        : yield* layer.stampsOf(end, request.range);
    if (stamps === undefined) continue;
    const all = [...older, layer];
    const key = `${isUnordered ? "equal" : "late"} ${all.map(({ name }) => name).join()}`;
    const known = new KnownOverlaps(all.findLast(({ file }) => file !== undefined)?.file?.overlaps, key);
    const isUnknown = applyKnown(selection, stamps, known, isInPlace);
    if (isUnknown === undefined) continue;
    const probe = new Probe(selection, request, layer, older);
    yield* probe.run(isUnknown.slice(), { from: layer.minTime, to: end });
    for (let at = 0; at < isUnknown.length; at++) {
      if (isUnknown[at] === 0) continue;
      const found = probe.isFound[at] as number;
      known.set(selection.deviceIds[at] as number, 2 * (stamps[at] as number) + found);
      isInPlace[at] = 1 - found;
    }
  }
}

/** The latest time of these layers. */
function endOf(layers: readonly Layer[]): bigint | undefined {
  return layers.reduce<bigint | undefined>(
    (end, { maxTime }) => (end === undefined || maxTime > end ? maxTime : end),
    undefined,
  );
}

/** Returns 1 for each device that must be probed, or undefined if there is none. */
function applyKnown(
  { deviceIds }: Selection,
  stamps: Uint32Array,
  known: KnownOverlaps,
  isInPlace: Uint8Array,
): Uint8Array | undefined {
  let isUnknown: Uint8Array | undefined;
  for (let at = 0; at < isInPlace.length; at++) {
    const stamp = stamps[at] as number;
    if (stamp === 0 || isInPlace[at] === 0) continue;
    const result = known.get(deviceIds[at] as number);
    if (result >>> 1 === stamp) isInPlace[at] = 1 - (result & 1);
    else {
      isUnknown ??= new Uint8Array(isInPlace.length);
      isUnknown[at] = 1;
    }
  }
  return isUnknown;
}

/** Compares the times of one layer with those of older ones. Times are rounded to doubles, which keeps their order. */
class Probe {
  readonly isFound: Uint8Array;
  readonly #selection: Selection;
  readonly #request: ScanRequest;
  readonly #layer: Layer;
  readonly #older: readonly Layer[];
  /** By device: its first time in the layer, and its last time in the older ones. */
  readonly #firsts: Float64Array;
  readonly #ends: Float64Array;
  /** The first time that any of the devices has in the layer. */
  #earliest = MAX_TIME;

  constructor(selection: Selection, request: ScanRequest, layer: Layer, older: readonly Layer[]) {
    const { length } = selection.deviceIds;
    this.isFound = new Uint8Array(length);
    this.#selection = selection;
    this.#request = request;
    this.#layer = layer;
    this.#older = older;
    this.#firsts = new Float64Array(length).fill(Number.POSITIVE_INFINITY);
    this.#ends = new Float64Array(length).fill(Number.NEGATIVE_INFINITY);
  }

  /** Overwrites `isRead`. */
  *run(isRead: Uint8Array, overlap: TimeRange): Steps {
    const firsts = this.#firsts;
    const ends = this.#ends;
    const isUnordered = this.#request.isUnordered === true;
    yield* this.#read([this.#layer], isRead, overlap, (batch) => this.#noteFirsts(batch));
    for (let at = 0; at < isRead.length; at++) if (firsts[at] === Number.POSITIVE_INFINITY) isRead[at] = 0;
    if (!isRead.includes(1)) return;
    const range = {
      from: this.#earliest,
      to: isUnordered && this.#layer.maxTime < overlap.to ? this.#layer.maxTime : overlap.to,
    };
    yield* this.#read(this.#older, isRead, range, (batch) => this.#noteEnds(batch));
    for (let at = 0; at < isRead.length; at++) if ((firsts[at] as number) > (ends[at] as number)) isRead[at] = 0;
    if (!isUnordered) {
      for (let at = 0; at < isRead.length; at++) (this.isFound[at] as number) |= isRead[at] as number;
      return;
    }
    // Devices that did not fit are compared in a further round, so that their result does not depend on the others.
    while (isRead.includes(1)) {
      const late = new LateRows(isRead.slice(), ends, this.isFound);
      yield* this.#read([this.#layer], late.isRead, range, (batch) => late.add(batch));
      yield* this.#read(this.#older, late.isRead, range, (batch) => late.compare(batch));
      for (let at = 0; at < isRead.length; at++) if (late.isRead[at] === 1 || this.isFound[at] === 1) isRead[at] = 0;
    }
  }

  #noteFirsts({ times: { base, offsets }, runs }: ScanBatch): void {
    const start = Number(base);
    let least = Number.POSITIVE_INFINITY;
    for (let run = 0; run < runs.count; run++) {
      const at = runs.ids[run] as number;
      const offset = offsets[runs.from[run] as number] as number;
      this.#firsts[at] = Math.min(this.#firsts[at] as number, start + offset);
      least = Math.min(least, offset);
    }
    if (base + BigInt(least) < this.#earliest) this.#earliest = base + BigInt(least);
  }

  #noteEnds({ times: { base, offsets }, runs }: ScanBatch): void {
    const start = Number(base);
    for (let run = 0; run < runs.count; run++) {
      const at = runs.ids[run] as number;
      this.#ends[at] = Math.max(this.#ends[at] as number, start + (offsets[(runs.to[run] as number) - 1] as number));
    }
  }

  *#read(layers: readonly Layer[], isRead: Uint8Array, range: TimeRange, use: (batch: ScanBatch) => void): Steps {
    const { devices, seriesOf, signal } = this.#request;
    // The result is cached, so it must not depend on TTLs and deletions.
    const selected = { selection: this.#selection, hidden: new HiddenPoints() };
    const pass = new SourcePass(selected, { devices, seriesOf, signal, range }, isRead, true);
    for (const step of pass.read(layers)) {
      if (isOutput(step)) use(step as ScanBatch);
      yield isOutput(step) ? undefined : step;
    }
    for (const at of pass.unread) {
      this.isFound[at] = 1;
      isRead[at] = 0;
    }
  }
}

/** The exact times of late rows, in a linked list for each device. */
class LateRows {
  /** The devices whose rows it has. */
  readonly isRead: Uint8Array;
  readonly #ends: Float64Array;
  readonly #isFound: Uint8Array;
  readonly #newest: Int32Array;
  readonly #counts: Uint16Array;
  readonly #previous: number[] = [];
  readonly #bases: number[] = [];
  readonly #offsets: number[] = [];
  #firstDevice = -1;

  constructor(isRead: Uint8Array, ends: Float64Array, isFound: Uint8Array) {
    this.isRead = isRead;
    this.#ends = ends;
    this.#isFound = isFound;
    this.#newest = new Int32Array(isRead.length).fill(-1);
    this.#counts = new Uint16Array(isRead.length);
  }

  add({ times: { base, offsets }, runs }: ScanBatch): void {
    const start = Number(base);
    for (let run = 0; run < runs.count; run++) {
      const at = runs.ids[run] as number;
      const end = this.#ends[at] as number;
      for (
        let row = runs.from[run] as number;
        row < (runs.to[run] as number) && start + (offsets[row] as number) <= end;
        row++
      )
        if (this.isRead[at] === 1) this.#addRow(at, start, offsets[row] as number);
    }
  }

  #addRow(at: number, base: number, offset: number): void {
    const count = (this.#counts[at] as number)++;
    if (count === MAX_DEVICE_LATE_ROWS) this.#isFound[at] = 1;
    // The device of the first row always fits, so each round makes progress.
    const fits = this.#offsets.length < MAX_LATE_ROWS || at === this.#firstDevice;
    if (count === MAX_DEVICE_LATE_ROWS || !fits) {
      this.isRead[at] = 0;
      return;
    }
    if (this.#offsets.length === 0) this.#firstDevice = at;
    this.#previous.push(this.#newest[at] as number);
    this.#bases.push(base);
    this.#newest[at] = this.#offsets.push(offset) - 1;
  }

  compare({ times: { base, offsets }, runs }: ScanBatch): void {
    const start = Number(base);
    for (let run = 0; run < runs.count; run++) {
      const at = runs.ids[run] as number;
      const to = runs.to[run] as number;
      for (
        let late = this.#newest[at] as number;
        late >= 0 && this.#isFound[at] === 0;
        late = this.#previous[late] as number
      ) {
        const row = lowerBound(offsets, this.#offsets[late] as number, runs.from[run] as number, to);
        if (row < to && offsets[row] === this.#offsets[late] && this.#bases[late] === start) this.#isFound[at] = 1;
      }
    }
  }
}
