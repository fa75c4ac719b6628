import { ByteReader, ByteWriter } from "@ringtide/common";
import { type DataType, type EncoderVersion, knownEncoderVersion } from "@ringtide/tsfile";
import type { Series, SlotRun } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";
import { seriesIdsOf } from "../sources/series-ids.ts";
import type { Deletion } from "../sources/source.ts";
import { hasExtras, readExtras, writeExtras } from "./extras.ts";

/*
 * Encodings of the values in the key-value store. Each value begins with a format version. Malformed values are
 * FRAME_MALFORMED, which the loader reports as DISK_CORRUPT.
 */
const VERSION = 1;
/** Version of the records of data files. Version 1 had no `order`. */
const FILE_VERSION = 2;
/** The record version for data files that another group created. */
const FOREIGN_FILE_VERSION = 3;
/** The record version for salvaged files that replaced a damaged one. */
const REPLACED_FILE_VERSION = 4;

function open(bytes: Uint8Array, what: string): ByteReader {
  const reader = new ByteReader(bytes, what);
  const version = reader.u8();
  if (version !== VERSION) reader.fail(`unknown version ${version}`);
  return reader;
}

/**
 * The version of records that end with an encoder version. Encoder version 1 is omitted, so that nodes that know only
 * that encoder can still read the record.
 */
const ENCODER_RECORD_VERSION = 2;

function recordVersion(encoderVersion: EncoderVersion): number {
  return encoderVersion === 1 ? VERSION : ENCODER_RECORD_VERSION;
}

function withEncoderVersion(writer: ByteWriter, encoderVersion: EncoderVersion): ByteWriter {
  return encoderVersion === 1 ? writer : writer.u8(encoderVersion);
}

/** Records of which a checkpoint may have one for each device share buffers: allocating one costs more than filling it. */
const SHARED_BYTES = 64 * 1024;
let shared = new ByteWriter(SHARED_BYTES);

/** Returns what was written to `shared` from `start` on. */
function sharedFrom(start: number): Uint8Array {
  const bytes = shared.view().subarray(start);
  if (shared.length > SHARED_BYTES - 4096) shared = new ByteWriter(SHARED_BYTES);
  return bytes;
}

export interface StoredDevice {
  readonly id: number;
  readonly path: string;
  readonly series: readonly Series[];
  readonly isAligned: boolean;
  /** The next series id at the last property change that a feed needs to know about. Undefined if there was none. */
  readonly alteredAt?: number | undefined;
  /** Earlier series properties, recorded from cluster version 4 on. Undefined if the last change was not recorded. */
  readonly history?: PropertyHistory | undefined;
}

/** A device whose schema has changed since the last checkpoint. */
export type DeviceChange = StoredDevice | { readonly id: number; readonly isGone: true };

/** The record version for devices that are aligned or altered, or have a series with extras. */
const EXTRAS_DEVICE_VERSION = 2;
const IS_ALIGNED = 1;
const IS_ALTERED = 2;
/** The history follows the series. */
const HAS_HISTORY = 4;

export function encodeDevice({ path, series, isAligned, alteredAt, history }: StoredDevice): Uint8Array {
  const [writer, start] = [shared, shared.length];
  const flags =
    (isAligned ? IS_ALIGNED : 0) |
    (alteredAt === undefined ? 0 : IS_ALTERED) |
    (history === undefined ? 0 : HAS_HISTORY);
  const isPlain = flags === 0 && !series.some(hasExtras);
  writer.u8(isPlain ? VERSION : EXTRAS_DEVICE_VERSION).text(path);
  if (!isPlain) writer.u8(flags);
  if (alteredAt !== undefined) writer.u53(alteredAt);
  writer.u32(series.length);
  for (const one of series) {
    writer.u53(one.id).text(one.measurement).u8(one.type).text(one.encoding).text(one.compression);
    if (!isPlain) writeExtras(writer, one);
  }
  if (history !== undefined) writeHistory(writer, history);
  return sharedFrom(start);
}

/** Series ids start at 1, so 0 means that there is no untracked change. */
function writeHistory(writer: ByteWriter, { untrackedAt = 0, bySeries }: PropertyHistory): void {
  writer.u53(untrackedAt).u32(bySeries.size);
  for (const [id, earlier] of bySeries) {
    writer.u53(id).u32(earlier.length);
    for (const { at, properties } of earlier) writeExtras(writer.u53(at), properties);
  }
}

function readHistory(reader: ByteReader): PropertyHistory {
  const untrackedAt = reader.u53() || undefined;
  const readEarlier = () => ({ at: reader.u53(), properties: readExtras(reader) });
  const readSeries = () => [reader.u53(), Array.from({ length: reader.count(9) }, readEarlier)] as const;
  return { untrackedAt, bySeries: new Map(Array.from({ length: reader.count(12) }, readSeries)) };
}

export function decodeDevice(id: number, bytes: Uint8Array): StoredDevice {
  const reader = new ByteReader(bytes, `schema of device ${id}`);
  const version = reader.u8();
  const isPlain = version === VERSION;
  if (!isPlain && version !== EXTRAS_DEVICE_VERSION) reader.fail(`unknown version ${version}`);
  const device = reader.text();
  const flags = isPlain ? 0 : reader.u8();
  const altered = (flags & IS_ALTERED) === 0 ? undefined : { alteredAt: reader.u53() };
  const count = reader.count(21);
  const series: Series[] = [];
  for (let i = 0; i < count; i++) {
    const one = {
      id: reader.u53(),
      device,
      measurement: reader.text(),
      type: reader.u8() as DataType,
      encoding: reader.text(),
      compression: reader.text(),
    };
    series.push(isPlain ? one : Object.assign(one, readExtras(reader)));
  }
  const history = (flags & HAS_HISTORY) === 0 ? undefined : { history: readHistory(reader) };
  reader.end();
  return { id, path: device, series, isAligned: (flags & IS_ALIGNED) !== 0, ...altered, ...history };
}

/** State of the whole group up to a log position. */
export interface Checkpoint {
  readonly index: number;
  /** The encoder version for blocks from this checkpoint on. */
  readonly encoderVersion: EncoderVersion;
  readonly nextDeviceId: number;
  readonly nextSeriesId: number;
  /** See `nextStateDigest`. Undefined when the FLUSH did not request a digest. */
  readonly stateDigest: string | undefined;
}

/** Version of checkpoints with a state digest. */
const DIGEST_RECORD_VERSION = 3;

export function encodeCheckpoint(checkpoint: Checkpoint): Uint8Array {
  const { index, nextDeviceId, nextSeriesId, encoderVersion, stateDigest } = checkpoint;
  const version = stateDigest === undefined ? recordVersion(encoderVersion) : DIGEST_RECORD_VERSION;
  const writer = new ByteWriter(64).u8(version).u53(index).u53(nextDeviceId).u53(nextSeriesId);
  if (stateDigest === undefined) return withEncoderVersion(writer, encoderVersion).finish();
  return writer.u8(encoderVersion).text(stateDigest).finish();
}

export function decodeCheckpoint(bytes: Uint8Array): Checkpoint {
  const reader = new ByteReader(bytes, "checkpoint");
  const version = reader.u8();
  if (version < VERSION || version > DIGEST_RECORD_VERSION) reader.fail(`unknown version ${version}`);
  const [index, nextDeviceId, nextSeriesId] = [reader.u53(), reader.u53(), reader.u53()];
  const encoderVersion = version === VERSION ? 1 : knownEncoderVersion(reader.u8());
  const stateDigest = version === DIGEST_RECORD_VERSION ? reader.text() : undefined;
  reader.end();
  return { index, nextDeviceId, nextSeriesId, encoderVersion, stateDigest };
}

/** Limits the host's state in a checkpoint, which must fit in one value of the store. */
export const MAX_GROUP_STATE_BYTES = 64 * 1024;

export function encodeGroupState(bytes: Uint8Array): Uint8Array {
  return new ByteWriter(8 + bytes.length).u8(VERSION).bytes(bytes).finish();
}

export function decodeGroupState(value: Uint8Array): Uint8Array {
  const reader = open(value, "state of the group's host");
  const bytes = reader.bytes();
  reader.end();
  return bytes;
}

/** A data file in the manifest. Its name derives from `index` and the group that created it. */
export interface FileRecord {
  /** The group that created the file before this one split off. Undefined if this group created it. */
  readonly maker?: number;
  /** The log index of the entry that created the file. Earlier deletions are already applied to the file. */
  readonly index: number;
  /**
   * Orders the files by version: the values of a later file win. A compacted file takes the order of its newest input.
   * For other files it equals `index`.
   */
  readonly order: number;
  readonly sizeBytes: number;
  readonly digest: string;
  readonly points: number;
  /** The entry that replaced a damaged file with this one. It becomes part of the file name. */
  readonly replaced?: { readonly group: number; readonly index: number };
}

export function encodeFile({ order, sizeBytes, digest, points, maker, replaced }: FileRecord): Uint8Array {
  const older = maker === undefined ? FILE_VERSION : FOREIGN_FILE_VERSION;
  const version = replaced === undefined ? older : REPLACED_FILE_VERSION;
  const writer = new ByteWriter(128).u8(version).u53(order).u53(sizeBytes).text(digest).u53(points);
  if (replaced !== undefined) writer.u32(replaced.group).u53(replaced.index);
  return (maker === undefined ? writer : writer.u32(maker)).finish();
}

export function decodeFile(index: number, bytes: Uint8Array): FileRecord {
  const reader = new ByteReader(bytes, `manifest of file ${index}`);
  const version = reader.u8();
  if (version < VERSION || version > REPLACED_FILE_VERSION) reader.fail(`unknown version ${version}`);
  const file = {
    index,
    order: version === VERSION ? index : reader.u53(),
    sizeBytes: reader.u53(),
    digest: reader.text(),
    points: reader.u53(),
    ...(version === REPLACED_FILE_VERSION && { replaced: { group: reader.u32(), index: reader.u53() } }),
    ...((version === FOREIGN_FILE_VERSION || reader.remaining > 0) && { maker: reader.u32() }),
  };
  reader.end();
  return file;
}

export function ownsSlot(runs: readonly SlotRun[], slot: number): boolean {
  return runs.some(([from, to]) => slot >= from && slot < to);
}

/** The slots that the group owns since its last split. */
export interface Ownership {
  /** The log index of the split. */
  readonly epoch: number;
  readonly slots: readonly SlotRun[];
}

export function encodeOwnership({ epoch, slots }: Ownership): Uint8Array {
  const writer = new ByteWriter(32 + slots.length * 8).u8(VERSION).u53(epoch).u32(slots.length);
  for (const [from, to] of slots) writer.u32(from).u32(to);
  return writer.finish();
}

export function decodeOwnership(bytes: Uint8Array): Ownership {
  const reader = open(bytes, "slots of a group");
  const epoch = reader.u53();
  const slots = Array.from({ length: reader.count(8) }, (): SlotRun => [reader.u32(), reader.u32()]);
  reader.end();
  return { epoch, slots };
}

/** A pending COMPACT entry: the files with the indexes `inputs` are compacted into one. */
export interface Compaction {
  readonly index: number;
  readonly inputs: readonly number[];
  readonly encoderVersion: EncoderVersion;
  /** The log index of the newest feed position that the proposer knew, or 0. Omitted once the entry is applied. */
  readonly feedPosition?: number;
  /** See `FileInput.keepsIntegers`. Set when the entry is applied. */
  readonly keepsIntegers?: true;
}

/** The record version for compactions that include a feed position. */
const POSITION_RECORD_VERSION = 3;
/** The same layout, for compactions with `keepsIntegers`. */
const INTEGERS_RECORD_VERSION = 4;

export function encodeCompaction({
  inputs,
  encoderVersion,
  feedPosition = 0,
  keepsIntegers,
}: Omit<Compaction, "index">): Uint8Array {
  let version = feedPosition === 0 ? recordVersion(encoderVersion) : POSITION_RECORD_VERSION;
  if (keepsIntegers) version = INTEGERS_RECORD_VERSION;
  const writer = new ByteWriter(32 + inputs.length * 8).u8(version).u32(inputs.length);
  for (const input of inputs) writer.u53(input);
  if (version < POSITION_RECORD_VERSION) return withEncoderVersion(writer, encoderVersion).finish();
  return writer.u8(encoderVersion).u53(feedPosition).finish();
}

export function decodeCompaction(index: number, bytes: Uint8Array): Compaction {
  const reader = new ByteReader(bytes, `compaction ${index}`);
  const version = reader.u8();
  if (version < VERSION || version > INTEGERS_RECORD_VERSION) reader.fail(`unknown version ${version}`);
  const inputs = Array.from({ length: reader.count(8) }, () => reader.u53());
  const encoderVersion = version === VERSION ? 1 : knownEncoderVersion(reader.u8());
  const feedPosition = version >= POSITION_RECORD_VERSION ? reader.u53() : 0;
  reader.end();
  return {
    index,
    inputs,
    encoderVersion,
    feedPosition,
    ...(version === INTEGERS_RECORD_VERSION && { keepsIntegers: true }),
  };
}

export function encodeDeletion({ seriesIds, from, to }: Deletion): Uint8Array {
  const [writer, start] = [shared, shared.length];
  writer.u8(VERSION).i64(from).i64(to).u32(seriesIds.size);
  for (const id of seriesIds) writer.u53(id);
  return sharedFrom(start);
}

export function decodeDeletion(key: Pick<Deletion, "index" | "deviceId" | "nth">, bytes: Uint8Array): Deletion {
  const reader = open(bytes, `deletion ${key.index} of device ${key.deviceId}`);
  const from = reader.i64();
  const to = reader.i64();
  const seriesIds = seriesIdsOf(Array.from({ length: reader.count(8) }, () => reader.u53()));
  reader.end();
  return { ...key, seriesIds, from, to };
}
