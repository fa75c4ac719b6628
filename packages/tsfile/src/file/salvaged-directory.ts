import { crc32c, hasCode } from "@ringtide/common";
import type { Copies } from "./copies.ts";
import { readBlocks } from "./file-reader.ts";
import {
  type DevicePlace,
  type DirectoryEntry,
  directoryBytes,
  directoryEntries,
  directoryHead,
  HEADER_BYTES,
  type Range,
  readTrailer,
  TRAILER_BYTES,
  writeDirectory,
} from "./format.ts";
import { isPackEntry, Pack } from "./pack.ts";
import { unlessCorrupt } from "./salvaged-pack.ts";

/** Maps each series to its device and slot. The series ids ascend. */
export interface SeriesOwners {
  readonly seriesIds: Uint32Array;
  readonly deviceIds: Uint32Array;
  readonly slots: Uint32Array;
}

export interface SalvagedDirectory {
  /** Where the index begins in the file. */
  readonly indexOffset: number;
  /** The entries in file order. The parts of the index that they point to may be damaged. */
  readonly entries: readonly DirectoryEntry[];
}

/** A directory entry whose part of the index is intact. */
interface ProvenEntry extends DirectoryEntry {
  /** False when all its series were deleted, or belong to a group that has split off. */
  readonly isOwned: boolean;
  /** The device's position in its pack; 0 for a device with blocks of its own. */
  readonly member: number;
}

/** Without a trailer, this many bytes at the end are searched for the directory: enough for 3 million devices. */
const SEARCHED_BYTES = 64 * 1024 * 1024;
/** The offset of the series count and ids in an index entry, after the body offset and the block count. */
const SERIES_AT = 12;

/**
 * Recovers the directory from damaged copies of a file that should have `sizeBytes`. If the directory's own checksum
 * does not match, an entry is accepted when its part of the index matches the entry's checksum. Lost entries are
 * reconstructed, and kept if the entire directory then matches its checksum. Returns undefined if nothing can be
 * verified.
 */
export async function salvageDirectory(
  copies: Copies,
  sizeBytes: number,
  owners: SeriesOwners,
): Promise<SalvagedDirectory | undefined> {
  const end = sizeBytes - TRAILER_BYTES;
  if (end <= HEADER_BYTES) return undefined;
  const known = await findTrailer(copies, end);
  const whole = known === undefined ? undefined : await copies.proven(known);
  if (whole !== undefined) return inOrder(directoryHead(whole).indexOffset, directoryEntries(whole));
  const found = new Map<string, ProvenEntry>();
  let indexOffset: number | undefined;
  const unprovenOffsets: number[] = [];
  for (let nth = 0; nth < copies.count; nth++) {
    const start = known?.start ?? (await searchDirectory(copies, nth, end));
    if (start === undefined) continue;
    const bytes = await copies.unproven(nth, start, end - start);
    const head = directoryHead(bytes).indexOffset;
    if (head >= HEADER_BYTES && head < start) unprovenOffsets.push(head);
    for (const [offset, entry] of await provenEntries(copies, bytes, start, owners)) {
      indexOffset ??= offset;
      if (offset === indexOffset) found.set(`${entry.start}:${entry.member}`, entry);
    }
  }
  if (indexOffset === undefined) return known && withoutProvenEntry(copies, unprovenOffsets, known, owners);
  const proven = Array.from(found.values()).sort((a, b) => a.start - b.start);
  const completed = known && (await complete(copies, indexOffset, proven, known, owners));
  return inOrder(indexOffset, completed ?? proven.filter(({ isOwned }) => isOwned));
}

/** For a file with one device, whose only entry is damaged. */
async function withoutProvenEntry(
  copies: Copies,
  indexOffsets: readonly number[],
  directory: Range,
  owners: SeriesOwners,
): Promise<SalvagedDirectory | undefined> {
  // The whole index is read at once, and that of a fleet is large.
  if (directory.length !== directoryBytes(1)) return undefined;
  for (const indexOffset of indexOffsets) {
    const entries = await complete(copies, indexOffset, [], directory, owners);
    if (entries !== undefined) return { indexOffset, entries };
  }
  return undefined;
}

async function findTrailer(copies: Copies, end: number): Promise<Range | undefined> {
  for (let nth = 0; nth < copies.count; nth++) {
    try {
      return readTrailer(await copies.unproven(nth, end, TRAILER_BYTES), "", end).directory;
    } catch (error) {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
    }
  }
  return undefined;
}

/** The directory ends where the trailer begins, and its head says how many entries it has. */
async function searchDirectory(copies: Copies, nth: number, end: number): Promise<number | undefined> {
  const from = Math.max(HEADER_BYTES, end - SEARCHED_BYTES);
  const bytes = await copies.unproven(nth, from, end - from);
  for (let count = 1; directoryBytes(count) <= bytes.length; count++) {
    const at = bytes.length - directoryBytes(count);
    const { devices, indexOffset } = directoryHead(bytes.subarray(at));
    if (devices === count && indexOffset >= HEADER_BYTES && indexOffset < from + at) return from + at;
  }
  return undefined;
}

/** Returns the entries of a damaged directory whose part of the index is intact, each with the offset of the index. */
async function provenEntries(
  copies: Copies,
  bytes: Uint8Array,
  start: number,
  owners: SeriesOwners,
): Promise<readonly (readonly [indexOffset: number, entry: ProvenEntry])[]> {
  const listed = directoryEntries(bytes);
  const slots = new Map(listed.map(({ id, slot }) => [id, slot]));
  // The members of a pack share one part of the index, which is read only once.
  const distinct = new Map(listed.map((entry) => [`${entry.start}:${entry.length}:${entry.crc}`, entry]));
  const read = Array.from(distinct.values()).filter(({ length }) => length > SERIES_AT && length < start);
  const prove = async (indexOffset: number, entry: DirectoryEntry) => {
    const range = { ...entry, start: indexOffset + entry.start };
    if (range.start < HEADER_BYTES || range.start + range.length > start) return [];
    const index = await copies.provenIndex(range);
    if (index === undefined) return [];
    const entries = unlessCorrupt(() =>
      isPackEntry(index) ? membersOf(index, entry, owners, slots) : [deviceOf(index, entry, owners)],
    );
    return (entries ?? []).map((proven) => [indexOffset, proven] as const);
  };
  const proveAll = async (indexOffset: number) => {
    const proven = [];
    for (const entry of read) proven.push(await prove(indexOffset, entry));
    return proven.flat();
  };
  const proven = await proveAll(directoryHead(bytes).indexOffset);
  if (proven.length > 0) return proven;
  // The head is damaged, too. The last part of the index ends where the directory begins.
  for (const last of read) {
    const indexOffset = start - last.start - last.length;
    if ((await prove(indexOffset, last)).length > 0) return proveAll(indexOffset);
  }
  return [];
}

/** No checksum covers the entry's device id, so it is derived from the series, which belong to only one device. */
function deviceOf(index: Uint8Array, entry: DirectoryEntry, owners: SeriesOwners): ProvenEntry {
  const seriesIds = new Set(readBlocks(index, entry.id, "", entry).flatMap((block) => Array.from(block.seriesIds)));
  const owner = ownerOf(seriesIds, owners);
  return { ...entry, ...owner, isOwned: owner !== undefined, member: 0 };
}

/**
 * The table of a pack names all members, so one intact entry is enough to restore the others. `slots` has the
 * unverified slots of the directory, for devices that are no longer in the schema.
 */
function membersOf(
  index: Uint8Array,
  { start, length, crc }: Range,
  owners: SeriesOwners,
  slots?: ReadonlyMap<number, number>,
): readonly ProvenEntry[] {
  const pack = Pack.read(index, "", start);
  return Array.from(pack.deviceIds, (id, member) => {
    const owner = ownerOf(pack.seriesIdsOf(member), owners);
    return { id, slot: owner?.slot ?? slots?.get(id) ?? 0, start, length, crc, isOwned: owner !== undefined, member };
  });
}

/**
 * Reconstructs the entries for each gap between the verified parts of the index. They are all correct if the entire
 * directory then matches its checksum.
 */
async function complete(
  copies: Copies,
  indexOffset: number,
  proven: readonly DirectoryEntry[],
  directory: Range,
  owners: SeriesOwners,
): Promise<readonly DirectoryEntry[] | undefined> {
  for (let nth = 0; nth < copies.count; nth++) {
    const all: DirectoryEntry[] = [];
    let at = 0;
    for (const entry of [...proven, undefined]) {
      const length = (entry?.start ?? directory.start - indexOffset) - at;
      if (length > 0) {
        const bytes = await copies.unproven(nth, indexOffset + at, length);
        for (const one of entriesOfGap(bytes, { start: at, length, crc: crc32c(bytes) }, owners)) all.push(one);
      }
      if (entry === undefined) break;
      all.push(entry);
      at = entry.start + entry.length;
    }
    if (crc32c(writeDirectory(indexOffset, all)) === directory.crc) return all;
  }
  return undefined;
}

/** Guesses the entries of a part of the index, which may be damaged. */
function entriesOfGap(index: Uint8Array, range: Range, owners: SeriesOwners): readonly DirectoryEntry[] {
  if (isPackEntry(index)) return unlessCorrupt(() => membersOf(index, range, owners)) ?? [];
  const owner = ownerOf(firstSeries(index), owners);
  return owner === undefined ? [] : [{ ...owner, ...range }];
}

/** Returns the series ids of the first entry in a part of the index, which may be damaged. */
function firstSeries(index: Uint8Array): readonly number[] {
  const view = new DataView(index.buffer, index.byteOffset, index.byteLength);
  const room = Math.floor((index.length - SERIES_AT - 4) / 4);
  const count = room > 0 ? Math.min(view.getUint32(SERIES_AT, true), room) : 0;
  return Array.from({ length: count }, (_, i) => view.getUint32(SERIES_AT + 4 + 4 * i, true));
}

function ownerOf(series: Iterable<number>, { seriesIds, deviceIds, slots }: SeriesOwners): DevicePlace | undefined {
  for (const id of series) {
    let low = 0;
    let high = seriesIds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((seriesIds[middle] as number) < id) low = middle + 1;
      else high = middle;
    }
    if (seriesIds[low] === id) return { id: deviceIds[low] as number, slot: slots[low] as number };
  }
  return undefined;
}

function inOrder(indexOffset: number, entries: readonly DirectoryEntry[]): SalvagedDirectory {
  return { indexOffset, entries: entries.toSorted((a, b) => a.slot - b.slot || a.id - b.id) };
}
