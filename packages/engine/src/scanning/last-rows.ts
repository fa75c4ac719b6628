/*
 * The last rows of a fleet, source by source. The tables of the packs and of the memtables say which source has each
 * device's latest row, so only that row is read.
 */

import { waitFor } from "@ringtide/common";
import { ERA_SPAN, hasBit, isBytesType, LazyBatch, MAX_TIME, type Pack, pooledValues } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { Memtable } from "../memory/memtable.ts";
import { BufferFacts, type LoggedRows } from "../memory/row-buffer.ts";
import type { DevicesRequest, LastVisitor } from "../scans.ts";
import { inLastRows, type LastOfMembers, type PackLasts } from "../sources/pack-lasts.ts";
import { filledRows } from "../sources/source.ts";
import type { ReadableReplica } from "./device-queue.ts";
import { FileLayer, type LoadedEntries, type ScanTools } from "./file-layer.ts";
import { positionsOf } from "./fleet-scan.ts";
import { HiddenPoints, type Selected } from "./hidden-points.ts";
import { RowBatcher } from "./log-layer.ts";
import { type PackView, PackViews, ViewColumns } from "./pack-reader.ts";
import { scanBatch } from "./run-collector.ts";
import { SourcePass, type Steps } from "./source-pass.ts";

const ERA_TICKS = Number(ERA_SPAN);
const NO_VERSION = -1;

/** The rows of a memtable, and for each of its buffers the position of its device in the selection, or -1. */
interface Buffers {
  readonly logged: LoggedRows;
  readonly positions: Int32Array;
}

/**
 * Yields the latest row of each device, if it is in the range and has all series. With `takesPartialRows`, it may lack
 * some. Returns the positions of the devices whose points must be searched one by one.
 */
export function* readLastRows(
  replica: ReadableReplica,
  request: DevicesRequest,
  { rows, takesPartialRows = false }: LastVisitor,
  tools: ScanTools,
): Steps<Uint32Array> {
  const selected = yield* HiddenPoints.ofRequest(replica, request);
  const { selection } = selected;
  // For a visitor of single points, the search by series bounds the memory of texts, and returns optional series.
  const needsSearch = selection.shapes.some(
    ({ series, types }) => types.some(isBytesType) || types.length < series.length,
  );
  if (selection.nextListing !== undefined || (needsSearch && rows === undefined)) return selection.requested;
  const search = new LatestRows(selected, request, takesPartialRows);
  const files = latestFirst(replica.files(), tools);
  const memtables = [...replica.flushing(), replica.state.memtable];
  const memory = memtables.map((memtable, i) => search.searchMemory(memtable, files.length + i));
  for (const [version, layer] of files) {
    if (layer.maxTime < request.range.from || !search.selectEndingBy(layer.maxTime)) break;
    yield* layer.forEachEntry(search.pass, 0, (entries) => search.searchEntries(layer.file, entries, version));
  }
  const versions = search.dropHidden();
  for (const [i, buffers] of memory.entries())
    if (versions.has(files.length + i)) yield* search.readMemory(buffers, files.length + i);
  for (const [version, layer] of files) if (versions.has(version)) yield* search.readFile(layer, version);
  return positionsOf(search.isLeft, 1);
}

/** Returns the files with their versions, the one that ends latest first. Of those that end together, the newest is first. */
export function latestFirst(files: readonly DataFile[], tools: ScanTools): (readonly [number, FileLayer<DataFile>])[] {
  const layers = files.map((file, version) => [version, new FileLayer(file, tools)] as const);
  return layers.reverse().sort(([, a], [, b]) => Number(b.maxTime - a.maxTime));
}

/** Returns a pass that ignores the end of the range, and reads no device yet. */
export function passToTheEnd(selected: Selected, { devices, seriesOf, signal, range }: DevicesRequest): SourcePass {
  const request = { devices, seriesOf, signal, range: { from: range.from, to: MAX_TIME } };
  return new SourcePass(selected, request, new Uint8Array(selected.selection.deviceIds.length));
}

/** The latest row of each device so far. A version is the position of a file, or a greater number for a memtable. */
class LatestRows {
  readonly pass: SourcePass;
  readonly isLeft: Uint8Array;
  readonly #end: bigint;
  readonly #views: PackViews;
  readonly #eras: Int16Array;
  readonly #offsets: Float64Array;
  readonly #versions: Int32Array;
  /** 1 if the row must have all series. An older row with the same time could have the others. */
  readonly #needsAll: Uint8Array;
  /** For rows in memory. */
  readonly #addresses: Float64Array;
  /** The earliest of the rows that the pass's devices had when they were chosen, rounded to a double. */
  #earliest = 0;

  constructor(selected: Selected, request: DevicesRequest, takesPartialRows: boolean) {
    const { length } = selected.selection.deviceIds;
    this.pass = passToTheEnd(selected, request);
    this.isLeft = new Uint8Array(length);
    this.#end = request.range.to;
    this.#views = new PackViews(this.pass);
    this.#eras = new Int16Array(length);
    this.#offsets = new Float64Array(length);
    this.#versions = new Int32Array(length).fill(NO_VERSION);
    this.#needsAll = new Uint8Array(length).fill(takesPartialRows ? 0 : 1);
    this.#addresses = new Float64Array(length);
  }

  /** Returns true if the row is now the device's latest. */
  #offer(at: number, era: number, offset: number, version: number): boolean {
    const known = this.#versions[at] as number;
    const order = known === NO_VERSION ? 1 : era - (this.#eras[at] as number) || offset - (this.#offsets[at] as number);
    if (order === 0) this.#needsAll[at] = 1;
    if (order < 0 || (order === 0 && version < known)) return false;
    this.#eras[at] = era;
    this.#offsets[at] = offset;
    this.#versions[at] = version;
    return true;
  }

  searchMemory({ buffers }: Memtable, version: number): Buffers {
    const positions = new Int32Array(buffers.count);
    const facts = new BufferFacts();
    for (let buffer = 0; buffer < positions.length; buffer++) {
      buffers.describe(buffer, facts);
      const at = this.pass.selection.positionOf(facts.deviceId);
      positions[buffer] = at;
      if (at < 0) continue;
      if (facts.mayRepeatTime) this.#needsAll[at] = 1;
      if (facts.hasBlocks) this.isLeft[at] = 1;
      else if (this.#offer(at, facts.era, facts.last, version)) this.#addresses[at] = facts.latest;
    }
    return { logged: buffers.logged(), positions };
  }

  /** Makes the pass read the devices whose latest row so far may not be after this time. False if there are none. */
  selectEndingBy(time: bigint): boolean {
    const { isRead } = this.pass;
    const end = Number(time);
    let earliest = Number.POSITIVE_INFINITY;
    for (let at = 0; at < isRead.length; at++) {
      const latest =
        this.#versions[at] === NO_VERSION
          ? Number.NEGATIVE_INFINITY
          : (this.#eras[at] as number) * ERA_TICKS + (this.#offsets[at] as number);
      isRead[at] = latest <= end && this.isLeft[at] === 0 && this.pass.selection.deviceIds[at] !== 0 ? 1 : 0;
      if (isRead[at] === 1 && latest < earliest) earliest = latest;
    }
    this.#earliest = earliest;
    return isRead.includes(1);
  }

  /** Blocks have the last point of each series in their statistics, which the search by series reads. */
  *searchEntries(file: DataFile, { packs, own }: LoadedEntries, version: number): Steps {
    for (const { at } of own) this.isLeft[at] = 1;
    for (const pack of packs) {
      const era = Number(pack.base / ERA_SPAN);
      // One device with a wrong clock makes its whole file seem recent.
      if (era * ERA_TICKS + pack.lastTime < this.#earliest) continue;
      for (const { members } of this.#views.of(file, pack))
        for (let i = 0; i < members.count; i++)
          this.#offer(members.ids[i] as number, era, pack.lastTimes[members.from[i] as number] as number, version);
      yield;
    }
  }

  /** Drops the rows that are outside the range, expired, or perhaps deleted. Returns the versions of the others. */
  dropHidden(): ReadonlySet<number> {
    const { pass, isLeft } = this;
    const versions = new Set<number>();
    let era = Number.NaN;
    let base = 0n;
    let end = 0;
    let recent = NO_VERSION;
    for (let at = 0; at < isLeft.length; at++) {
      const version = this.#versions[at] as number;
      if (version === NO_VERSION) continue;
      if (this.#eras[at] !== era) {
        era = this.#eras[at] as number;
        base = BigInt(era) * ERA_SPAN;
        end = Number(this.#end - base);
        pass.moveTo(base);
      }
      const offset = this.#offsets[at] as number;
      const isExpired = offset < pass.lowOf(at);
      if (!isExpired && (offset > end || (pass.hidden.hasDeletions && this.#mayBeDeleted(at, base + BigInt(offset)))))
        isLeft[at] = 1;
      if (isExpired || isLeft[at] === 1) this.#versions[at] = NO_VERSION;
      else if (version !== recent) {
        recent = version;
        versions.add(version);
      }
    }
    return versions;
  }

  #mayBeDeleted(at: number, time: bigint): boolean {
    return this.pass.hidden.deletionsOf(at).some(({ from, to }) => from <= time && to >= time);
  }

  /** In the order of the buffers, the latest rows mostly follow each other in their pages. */
  *readMemory({ logged, positions }: Buffers, version: number): Steps {
    const batcher = new RowBatcher(this.pass, logged);
    for (let buffer = 0; buffer < positions.length; ) {
      buffer = this.#addRows(batcher, positions, version, buffer);
      yield* batcher.take();
    }
  }

  /** Adds rows until the batch is full, and returns the next buffer. */
  #addRows(batcher: RowBatcher, positions: Int32Array, version: number, from: number): number {
    let buffer = from;
    for (; buffer < positions.length; buffer++) {
      const at = positions[buffer] as number;
      if (at < 0 || this.#versions[at] !== version) continue;
      if (!batcher.hasRoomIn(this.#eras[at] as number)) break;
      if (!batcher.add(at, this.#addresses[at] as number, this.#offsets[at] as number, this.#needsAll[at] === 1))
        this.isLeft[at] = 1;
    }
    return buffer;
  }

  /** All these rows are in packs, whose tables must be loaded whatever their size. */
  readFile(layer: FileLayer<DataFile>, version: number): Steps {
    const { isRead } = this.pass;
    for (let at = 0; at < isRead.length; at++) isRead[at] = this.#versions[at] === version ? 1 : 0;
    return layer.forEachEntry(this.pass, Number.POSITIVE_INFINITY, ({ packs }) => this.#readPacks(layer.file, packs));
  }

  *#readPacks(file: DataFile, packs: readonly Pack[]): Steps {
    for (const pack of packs)
      for (const view of this.#views.of(file, pack)) {
        const columns = view.columnsOf();
        const cached = file.cachedLasts(pack);
        const isCached = columns.every((column) => cached[column] !== undefined);
        yield* this.#readView(file, pack, isCached ? cached : yield* waitFor(file.loadLasts(pack, columns)), view);
      }
  }

  *#readView(file: DataFile, pack: Pack, ofMembers: PackLasts, view: PackView): Steps {
    const { pass } = this;
    const { base, lastTimes, types } = pack;
    const { count, ids, from: members } = view.members.finish();
    const offsets = new Float64Array(count);
    for (let i = 0; i < count; i++) offsets[i] = lastTimes[members[i] as number] as number;
    pass.runs.clear();
    const lasts = new LazyBatch({ base, offsets }, types, (column) =>
      inLastRows(pack, ofMembers[column] as LastOfMembers, members),
    );
    const { read } = new ViewColumns(file, view, lasts, (nth) => nth + 1, pooledValues);
    const columns = view.shape.types.map((_, series) => read(series));
    const partial = columns.filter(({ present }) => present !== undefined);
    const batch = { rows: count, times: { base, offsets }, columns };
    const filled = filledRows(batch);
    for (let i = 0; i < count; i++) {
      const at = ids[i] as number;
      const isTaken =
        partial.length === 0 ||
        (this.#needsAll[at] === 1 ? partial.every(({ present }) => hasBit(present, i)) : hasBit(filled, i));
      if (isTaken) pass.runs.add(pass.idOf(at), i, i + 1);
      else this.isLeft[at] = 1;
    }
    if (pass.runs.count > 0) yield scanBatch(batch, pass.runs.finish());
  }
}
