import { type Clock, hasCode, Pacer } from "@ringtide/common";
import { BlockCursor, countBits, isPackEntry, type Pack, type Range } from "@ringtide/tsfile";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { Memtable } from "../memory/memtable.ts";
import type { ReplicaUsage, UsageCounts } from "../reads.ts";
import type { Schema } from "../schema/schema.ts";

/**
 * The devices of a storage group in this replica. Once all of them are gone, later ones get a new object, so the files
 * of a dropped storage group do not count for a new one of the same name.
 */
interface Tally {
  devices: number;
  series: number;
}

/** A file's share of each storage group. It has at most one entry per device, like the file's directory. */
type FileUsage = ReadonlyMap<Tally, { points: number; bytes: number }>;

interface UsageParts {
  readonly schema: Schema;
  readonly files: DataFiles;
  readonly memtables: () => readonly Memtable[];
  readonly clock: Clock;
  /** Aborted when the engine stops. */
  readonly signal: AbortSignal;
}

const NO_BYTES = new Uint8Array(0);
/** The size of a device's entry in a file's directory. */
const DIRECTORY_ENTRY_BYTES = 20;
/** Reading the clock costs more than counting a device, so loops over devices do it once per this many. */
const DEVICES_PER_STEP = 1024;

/** Counts a replica's devices, series, points and bytes by storage group. It reads the index of each file once. */
export class Usage {
  readonly #parts: UsageParts;
  #tallies = new Map<string, Tally>();
  /** Lacks the devices that were deleted or went to another group in a split, although files may still have them. */
  #ofDevice = new Map<number, Tally>();
  #ofFile = new WeakMap<DataFile, FileUsage>();
  /** The schema at the start of the last count of devices. */
  #counted: { readonly version: symbol; readonly nextId: number } | undefined;
  /** Resolves when the last count in the queue has ended. */
  #last: Promise<unknown> = Promise.resolve();
  /** The counts that have not started yet, by their storage groups. */
  readonly #queued = new Map<string, Promise<ReplicaUsage>>();

  constructor(parts: UsageParts) {
    this.#parts = parts;
  }

  /**
   * Returns counts that are newer than this call. Calls that arrive during one count share the next, unless they name
   * different storage groups, as they do while some nodes have not heard of a new one.
   */
  of(storageGroups: readonly string[]): Promise<ReplicaUsage> {
    const key = storageGroups.join("\n");
    const queued = this.#queued.get(key);
    if (queued !== undefined) return queued;
    const counting = this.#last.then(() => {
      this.#queued.delete(key);
      return this.#count(storageGroups).finally(this.#parts.files.hold());
    });
    this.#queued.set(key, counting);
    this.#last = Promise.allSettled([counting]);
    return counting;
  }

  async #count(names: readonly string[]): Promise<ReplicaUsage> {
    const { files, memtables, clock, signal } = this.#parts;
    // Taken together, so that a flush can neither hide points nor count them twice.
    const [list, inMemory] = [files.list, memtables()];
    const pacer = new Pacer(clock);
    await this.#countDevices(names, pacer);
    const totals = new Map<Tally | undefined, UsageCounts>();
    const storageGroups = Array.from(this.#tallies, ([name, tally]) => {
      const counts = { ...tally, points: 0, unflushedPoints: 0, bytes: 0 };
      totals.set(tally, counts);
      return [name, counts] as const;
    });
    let steps = 0;
    for (const memtable of inMemory)
      for (const { id, points } of memtable.devices()) {
        if (++steps % DEVICES_PER_STEP === 0) await pacer.pace();
        const total = totals.get(this.#ofDevice.get(id));
        if (total === undefined) continue;
        total.points += points;
        total.unflushedPoints += points;
      }
    let damagedFiles = 0;
    for (const file of list) {
      signal.throwIfAborted();
      const usage = this.#ofFile.get(file) ?? (await this.#measure(file, pacer));
      if (usage === undefined) damagedFiles++;
      for (const [tally, { points, bytes }] of usage ?? []) {
        const total = totals.get(tally);
        if (total === undefined) continue;
        total.points += points;
        total.bytes += bytes;
      }
      if (pacer.isDue) await pacer.pace();
    }
    return { storageGroups, damagedFiles };
  }

  /** Walks the devices, but not their series, of the storage groups that may have changed. */
  async #countDevices(names: readonly string[], pacer: Pacer): Promise<void> {
    const { schema } = this.#parts;
    const before = this.#counted;
    const counted = { version: schema.version, nextId: schema.nextIds.device };
    const isSame = before?.version === counted.version;
    // Rebuilding the map removes the devices that are gone.
    const hasOnlyGrown = before !== undefined && schema.grownSince(before.version) !== undefined;
    const ofDevice = hasOnlyGrown ? this.#ofDevice : new Map<number, Tally>();
    const tallies = new Map<string, Tally>();
    let steps = 0;
    for (const name of names) {
      if (pacer.isDue) await pacer.pace();
      const known = this.#tallies.get(name);
      if (isSame && known !== undefined) {
        tallies.set(name, known);
        continue;
      }
      const devices = schema.devicesBelow(name);
      if (devices.length === 0) continue;
      // Ids ascend, so a lower one shows that the device existed at the last count.
      const hasOld = devices.some(({ id }) => id < (before?.nextId ?? 0));
      // The cached files lack a storage group that existed already, but was not among the names.
      if (hasOld && known === undefined) this.#ofFile = new WeakMap();
      const tally = hasOld && known !== undefined ? known : { devices: 0, series: 0 };
      const newFrom = hasOnlyGrown && tally === known ? before.nextId : 0;
      tally.devices = devices.length;
      tally.series = 0;
      for (const { id, seriesCount } of devices) {
        if (++steps % DEVICES_PER_STEP === 0) await pacer.pace();
        tally.series += seriesCount;
        if (id >= newFrom) ofDevice.set(id, tally);
      }
      tallies.set(name, tally);
    }
    [this.#tallies, this.#ofDevice, this.#counted] = [tallies, ofDevice, counted];
  }

  /** Returns undefined if the file is damaged. */
  async #measure(file: DataFile, pacer: Pacer): Promise<FileUsage | undefined> {
    try {
      const devices = file.deviceIds();
      await pacer.pace();
      const first = this.#ofDevice.get(devices[0] ?? 0);
      const { points, sizeBytes: bytes } = file.record;
      const hasOne = first !== undefined && devices.every((id) => this.#ofDevice.get(id) === first);
      const usage = hasOne ? new Map([[first, { points, bytes }]]) : await this.#readIndex(file, pacer);
      this.#ofFile.set(file, usage);
      return usage;
    } catch (error) {
      const failure = file.failureOf(error);
      if (hasCode(failure, "DISK_CORRUPT")) return undefined;
      throw failure;
    }
  }

  /** Reads the index in the order of the file, and bypasses the index cache. */
  async #readIndex(file: DataFile, pacer: Pacer): Promise<FileUsage> {
    const locator = await file.locate();
    const usage = new Map<Tally, { points: number; bytes: number }>();
    const cursor = new BlockCursor();
    const readIndex = file.indexesInOrder();
    let pack: Pack | undefined;
    for (const { id } of locator.devices()) {
      if (pacer.isDue) await pacer.pace();
      const tally = this.#ofDevice.get(id);
      if (tally === undefined) continue;
      const range = locator.indexOf(id) as Range;
      const { start, length } = range;
      const share = usage.get(tally) ?? { points: 0, bytes: 0 };
      usage.set(tally, share);
      if (pack?.start !== start) pack = file.cachedPack(start);
      this.#parts.signal.throwIfAborted();
      const index = pack === undefined ? await readIndex(range) : NO_BYTES;
      if (pack === undefined && isPackEntry(index)) pack = file.packOf(index, start);
      if (pack !== undefined) {
        const member = file.memberIn(pack, id);
        share.points += await pointsOfMember(file, pack, member);
        share.bytes += DIRECTORY_ENTRY_BYTES + bytesOfMember(pack, member, length);
        continue;
      }
      share.bytes += DIRECTORY_ENTRY_BYTES + length;
      cursor.useIndex(index);
      for (cursor.open(0, index.length, file.path); cursor.next(); ) {
        share.points += cursor.points;
        share.bytes += cursor.bodyBytes;
      }
    }
    return usage;
  }
}

/** Divides a pack's bytes by rows. Rounding the running total keeps the sum exact. */
function bytesOfMember({ header, starts }: Pack, member: number, entryBytes: number): number {
  const bytesBefore = (at: number) =>
    Math.round(((entryBytes + header.bodyBytes) * (starts[at] as number)) / header.rows);
  return bytesBefore(member + 1) - bytesBefore(member);
}

/** Reads the pack's rows only if some of its columns have gaps. */
function pointsOfMember(file: DataFile, pack: Pack, member: number): number | Promise<number> {
  const { types, header, starts } = pack;
  const rows = pack.rowsOf(member);
  if (types.every((_, column) => pack.count(column) === header.rows)) return rows * types.length;
  const from = starts[member] as number;
  return file.withRows(pack, (all) =>
    types.reduce<number>((points, _, column) => {
      const present = pack.count(column) === header.rows ? undefined : all.column(column).present;
      return points + (present === undefined ? rows : countBits(present, from, from + rows));
    }, 0),
  );
}
