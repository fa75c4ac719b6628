/*
 * The usual case of the last points of a fleet: all series of a device end in one row, which is later than everything
 * else that the replica has. Such rows are passed on as columns, without an object for each point.
 */

import { type ColumnBatch, clampedOffset, type Pack, type Range, storedType } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import { BufferedRows } from "../memory/buffered-rows.ts";
import type { ScanBatch, ScannedSeries } from "../scans.ts";
import { columnOfSeries, type Source } from "../sources/source.ts";
import type { CapturedDevice } from "./device-queue.ts";
import { MemoryRows } from "./memory-rows.ts";
import { RunList, scanBatch } from "./run-collector.ts";
import { OffsetRange, type PackView, viewOf } from "./scan-plan.ts";

/** The file whose rows are later than those of all other files, and where it has the devices. */
export interface LatestFile {
  readonly file: DataFile;
  readonly rangeOf: (position: number) => Range | undefined;
}

/** Takes the last rows of the devices of one run. Each method returns the devices that it could not decide. */
export class LastRows {
  readonly #range: OffsetRange;
  readonly #emit: (batch: ScanBatch) => void;

  constructor(toTime: bigint, emit: (batch: ScanBatch) => void) {
    this.#range = new OffsetRange(toTime);
    this.#emit = emit;
  }

  /** A deletion, a TTL or the end of the range may hide the row. */
  #isVisible(device: CapturedDevice, base: bigint, time: number): boolean {
    return device.deletions.length === 0 && this.#range.moveTo(device, base).overlaps(time, time);
  }

  /** No file has a row after `filesEnd`. */
  fromMemory(devices: readonly CapturedDevice[], filesEnd: bigint): CapturedDevice[] {
    const left: CapturedDevice[] = [];
    const taken: { readonly device: CapturedDevice; readonly row: BufferedRows }[] = [];
    const memory = new MemoryRows();
    for (const device of devices) {
      const row = lastBufferedRow(device);
      if (
        row === undefined ||
        row.last < clampedOffset(row.base, filesEnd) ||
        !this.#isVisible(device, row.base, row.last)
      )
        left.push(device);
      else {
        taken.push({ device, row });
        memory.add(device, row);
      }
    }
    const batches = new Map<ColumnBatch, Map<readonly ScannedSeries[], RunList>>();
    for (const { device, row } of taken) {
      const { batch, from, to } = memory.rowsOf(device, row);
      const bySeries = batches.get(batch) ?? new Map<readonly ScannedSeries[], RunList>();
      const runs = bySeries.get(device.series) ?? new RunList();
      if (runs.ids.length === 0) batches.set(batch, bySeries.set(device.series, runs));
      runs.add(device.at, from, to);
    }
    for (const [batch, bySeries] of batches)
      for (const runs of bySeries.values()) this.#emit(scanBatch(batch, runs.finish()));
    return left;
  }

  /** Uses only what is cached. The search for single points fills that cache. No other file has a row after `othersEnd`. */
  fromPacks(devices: readonly CapturedDevice[], { file, rangeOf }: LatestFile, othersEnd: bigint): CapturedDevice[] {
    const left: CapturedDevice[] = [];
    const packs = new Map<Pack, PackView<CapturedDevice>[]>();
    let pack: Pack | undefined;
    let member = -1;
    for (const device of devices) {
      const start = device.inMemory.length === 0 ? rangeOf(device.position)?.start : undefined;
      if (start !== pack?.start) pack = start === undefined ? undefined : file.cachedPack(start);
      if (pack === undefined) {
        left.push(device);
        continue;
      }
      member = file.memberIn(pack, device.id, member + 1);
      const last = pack.lastTimes[member] as number;
      if (last <= clampedOffset(pack.base, othersEnd) || !this.#isVisible(device, pack.base, last)) {
        left.push(device);
        continue;
      }
      if (!packs.has(pack)) packs.set(pack, []);
      const view = viewOf(packs.get(pack) as PackView<CapturedDevice>[], pack, member, device);
      view.members.push(member);
      view.plans.push(device);
    }
    for (const [one, views] of packs)
      for (const view of views) {
        const batch = lastRowsOf(file, one, view);
        if (batch !== undefined) this.#emit(batch);
        else for (const device of view.plans) left.push(device);
      }
    // The search for single points reads the indexes in the order of the files.
    return left.sort((a, b) => a.position - b.position);
  }
}

/** The device's latest row in memory, if it is in a buffer and has all requested series. */
function lastBufferedRow(device: CapturedDevice): BufferedRows | undefined {
  const { inMemory, series } = device;
  const newest = inMemory.at(-1);
  if (!(newest instanceof BufferedRows) || series.length === 0) return undefined;
  for (let i = 0; i < series.length; i++) if (columnOfSeries(newest, device.seriesId(i), i) < 0) return undefined;
  const isLater = ({ base, last }: Source): boolean => (base === newest.base ? last > newest.last : base > newest.base);
  return inMemory.length > 1 && inMemory.some(isLater) ? undefined : newest.lastRow();
}

/** Undefined unless the last points are cached, have the requested types, and are all in their member's last row. */
function lastRowsOf(file: DataFile, pack: Pack, view: PackView<CapturedDevice>): ScanBatch | undefined {
  const lasts = file.cachedLasts(pack);
  const columns = view.series.flatMap(({ type }, i) => {
    const known = lasts[view.columns[i] as number];
    return known !== undefined && known.times === undefined && known.values.type === storedType(type)
      ? [known.values]
      : [];
  });
  if (columns.length === 0 || columns.length < view.series.length) return undefined;
  const runs = new RunList();
  for (const [i, member] of view.members.entries()) runs.add((view.plans[i] as CapturedDevice).at, member, member + 1);
  return scanBatch({ rows: pack.members, times: { base: pack.base, offsets: pack.lastTimes }, columns }, runs.finish());
}
