import { ByteReader, ByteWriter, crc32c, RingtideError } from "@ringtide/common";
import { type EncoderVersion, knownEncoderVersion } from "../encoding/codes.ts";
import { DeviceSet } from "./device-set.ts";

/** A range of a file with its checksum. */
export interface Range {
  readonly start: number;
  readonly length: number;
  readonly crc: number;
}

/** A device in a file, with its slot. */
export interface DevicePlace {
  readonly id: number;
  readonly slot: number;
}

/** A device with the range of its part of the index. `start` is relative to the start of the index. */
export interface DirectoryEntry extends DevicePlace, Range {}

/** The directory begins with: u64 offset of the index, u32 number of devices. */
const HEAD_BYTES = 12;
/** Then, for each device, five u32: id, slot, start, length, CRC. */
export const ENTRY_BYTES = 20;

/** Encodes the directory, sorted by device id. */
export function writeDirectory(indexOffset: number, entries: readonly DirectoryEntry[]): Uint8Array {
  const bytes = new Uint8Array(directoryBytes(entries.length));
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, BigInt(indexOffset), true);
  view.setUint32(8, entries.length, true);
  // Sorting plain numbers needs no callback, which matters for the devices of a fleet.
  const ids = new DeviceSet(new Uint32Array(entries.map(({ id }) => id)).sort());
  for (const { id, slot, start, length, crc } of entries) {
    const at = directoryBytes(ids.placeOf(id));
    view.setUint32(at, id, true);
    view.setUint32(at + 4, slot, true);
    view.setUint32(at + 8, start, true);
    view.setUint32(at + 12, length, true);
    view.setUint32(at + 16, crc, true);
  }
  return bytes;
}

/** The size of a directory with this many devices. */
export function directoryBytes(devices: number): number {
  return HEAD_BYTES + devices * ENTRY_BYTES;
}

/** Parses the head of a directory without validating it; it may be damaged. */
export function directoryHead(bytes: Uint8Array): { readonly indexOffset: number; readonly devices: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEAD_BYTES);
  return { indexOffset: Number(view.getBigUint64(0, true)), devices: view.getUint32(8, true) };
}

/** Parses the entries of a directory without validating them; they may be damaged. */
export function directoryEntries(bytes: Uint8Array): DirectoryEntry[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const field = (entry: number, nth: number) => view.getUint32(directoryBytes(entry) + nth * 4, true);
  return Array.from({ length: Math.floor((bytes.length - HEAD_BYTES) / ENTRY_BYTES) }, (_, entry) => ({
    ...{ id: field(entry, 0), slot: field(entry, 1) },
    ...{ start: field(entry, 2), length: field(entry, 3), crc: field(entry, 4) },
  }));
}

/*
 * A data file consists of header, block bodies, index, directory and trailer. docs/internals/file-format.md has the
 * layout.
 */
const HEADER_MAGIC = 0x46445452; // "RTDF"
const TRAILER_MAGIC = 0x45445452; // "RTDE"
/** File version 3 adds packs. It goes with encoder version 3. */
const FILE_VERSIONS: readonly number[] = [2, 3];
export const HEADER_BYTES = 28;
export const TRAILER_BYTES = 48;

/** The origin of a file, as stored in its header. */
export interface FileMeta {
  /** The Raft group whose data the file holds. */
  readonly group: number;
  /** A position in the group's log. The file holds data of entries before it. */
  readonly index: number;
  /** The encoder version of the blocks that were encoded for this file. Blocks that arrived encoded may be older. */
  readonly encoderVersion: EncoderVersion;
}

export interface FileContent {
  /** The number of values, over all series. */
  readonly points: number;
  /** Both times are inclusive. They are 0 and −1 when the file has no rows. */
  readonly minTime: bigint;
  readonly maxTime: bigint;
}

/** A DISK_CORRUPT error that names file and offset. */
export function corrupt(path: string, offset: number, problem: string, cause?: unknown): RingtideError {
  return new RingtideError("DISK_CORRUPT", `${path}: ${problem} at byte ${offset}`, {
    details: { path, offset },
    ...(cause === undefined ? {} : { cause }),
  });
}

/** True if the files of this encoder version put devices with few rows into packs. */
export function hasPacks(encoderVersion: EncoderVersion): boolean {
  return encoderVersion >= 3;
}

export function writeHeader(meta: FileMeta): Uint8Array {
  const writer = new ByteWriter(HEADER_BYTES);
  const version = hasPacks(meta.encoderVersion) ? 3 : 2;
  writer.u32(HEADER_MAGIC).u16(version).u16(0).u32(meta.group).u53(meta.index).u32(meta.encoderVersion);
  return writer.u32(crc32c(writer.view())).finish();
}

/** Throws DISK_CORRUPT if the header is damaged, and FORMAT_UNKNOWN if a later version wrote the file. */
export function readHeader(bytes: Uint8Array, path: string): FileMeta {
  const reader = new ByteReader(bytes, path);
  if (reader.u32() !== HEADER_MAGIC) throw corrupt(path, 0, "not a data file: wrong magic number");
  checkEnd(bytes, HEADER_BYTES - 4, path, 0);
  const version = reader.u16();
  if (!FILE_VERSIONS.includes(version))
    throw new RingtideError("FORMAT_UNKNOWN", `${path}: unknown data file version ${version}: upgrade this program`);
  reader.u16();
  return { group: reader.u32(), index: reader.u53(), encoderVersion: knownEncoderVersion(reader.u32()) };
}

export function writeTrailer(directory: Range, content: FileContent): Uint8Array {
  const writer = new ByteWriter(TRAILER_BYTES);
  writer.u53(directory.start).u32(directory.length).u32(directory.crc);
  writer.u53(content.points).i64(content.minTime).i64(content.maxTime).u32(TRAILER_MAGIC);
  return writer.u32(crc32c(writer.view())).finish();
}

/** `offset` is the position of the trailer in the file. */
export function readTrailer(
  bytes: Uint8Array,
  path: string,
  offset: number,
): { directory: Range; content: FileContent } {
  checkEnd(bytes, TRAILER_BYTES - 4, path, offset);
  const reader = new ByteReader(bytes, path);
  const directory = { start: reader.u53(), length: reader.u32(), crc: reader.u32() };
  const content = { points: reader.u53(), minTime: reader.i64(), maxTime: reader.i64() };
  if (reader.u32() !== TRAILER_MAGIC) throw corrupt(path, offset, "wrong magic number in the trailer");
  if (directory.start + directory.length !== offset)
    throw corrupt(path, offset, "the directory does not end where the trailer begins");
  return { directory, content };
}

function checkEnd(bytes: Uint8Array, at: number, path: string, offset: number): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (crc32c(bytes.subarray(0, at)) !== view.getUint32(at, true)) throw corrupt(path, offset, "checksum mismatch");
}
