import { crc32c, failedAssertion, type GroupNumber, RingtideError } from "@ringtide/common";
import { type Entry, EntryKind, type EntryRecord, LogEntry } from "@ringtide/raft";

/**
 * Layout of a record, little-endian. Magic, length and checksum keep their offsets in every version, so that a record
 * of an unknown version can be distinguished from damage.
 *
 *      0  u32  CRC32C of everything after it, body included
 *      4  u16  magic
 *      6  u8   format version
 *      7  u8   kind: below 128 the entry kinds of Raft, from 128 on the log's own
 *      8  u32  length of the body
 *     12  u32  group
 *     16  u53  term      (each u53 takes 8 bytes)
 *     24  u53  index
 *     32  u53  session
 *     40  u53  sequence
 *     48  body
 */
export const HEADER_BYTES = 48;
const CRC_BYTES = 4;
const MAGIC = 0x5752;
const VERSION = 1;

/**
 * The maximum body length. It limits how much memory a damaged length field can make a reader allocate.
 * `raft_log_buffer_size` cannot be larger.
 */
export const MAX_BODY_BYTES = 256 * 1024 * 1024;

/** Kinds of the log's own records, and what their header fields hold. */
export const RecordKind = {
  /** `term` and `index` hold the term and the vote. */
  HARD_STATE: 128,
  /** `index` holds the position of this mark. `term` holds the position up to which the log is durable. */
  MARK: 129,
  /**
   * The first record of a segment. `index` holds the position of its first byte, `sequence` the segment's number, and
   * the body the identity of the node.
   */
  SEGMENT: 130,
} as const;

const ENTRY_KINDS: ReadonlySet<number> = new Set(Object.values(EntryKind));
const OWN_KINDS: ReadonlySet<number> = new Set(Object.values(RecordKind));

/** The fields of a header. `kind` is as described in the layout. */
export interface RecordFields {
  readonly kind: number;
  readonly group: number;
  readonly term: number;
  readonly index: number;
  readonly session: number;
  readonly sequence: number;
}

function setU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / 4294967296), true);
}

function getU53(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * 4294967296 + view.getUint32(at, true);
}

/** Writes the header without the checksum. */
function writeHeader(
  view: DataView,
  at: number,
  kind: number,
  group: number,
  term: number,
  index: number,
  session: number,
  sequence: number,
  bodyBytes: number,
): void {
  view.setUint16(at + 4, MAGIC, true);
  view.setUint8(at + 6, VERSION);
  view.setUint8(at + 7, kind);
  view.setUint32(at + 8, bodyBytes, true);
  view.setUint32(at + 12, group, true);
  setU53(view, at + 16, term);
  setU53(view, at + 24, index);
  setU53(view, at + 32, session);
  setU53(view, at + 40, sequence);
}

function writeCrc(view: DataView, at: number, crc: number): void {
  view.setUint32(at, crc, true);
}

export function readFields(view: DataView, at: number): RecordFields {
  return {
    kind: readKind(view, at),
    group: view.getUint32(at + 12, true),
    term: getU53(view, at + 16),
    index: getU53(view, at + 24),
    session: getU53(view, at + 32),
    sequence: getU53(view, at + 40),
  };
}

export function readKind(view: DataView, at: number): number {
  return view.getUint8(at + 7);
}

/** The length of the record that starts at `at`; 0 when none can start there. HEADER_BYTES must be readable. */
export function recordLength(view: DataView, at: number): number {
  const body = view.getUint32(at + 8, true);
  return view.getUint16(at + 4, true) === MAGIC && body <= MAX_BODY_BYTES ? HEADER_BYTES + body : 0;
}

/** True if the checksum of the record in bytes[at, at + length) is valid. */
export function checksumHolds(bytes: Uint8Array, view: DataView, at: number, length: number): boolean {
  return crc32c(bytes.subarray(at + CRC_BYTES, at + length)) === view.getUint32(at, true);
}

/** True if this version can read the record, whose checksum must be valid. */
export function isKnown(view: DataView, at: number): boolean {
  const kind = readKind(view, at);
  return view.getUint8(at + 6) === VERSION && (ENTRY_KINDS.has(kind) || OWN_KINDS.has(kind));
}

/** The error for a record that this version cannot read. */
export function unknownFormat(view: DataView, at: number, where: string): RingtideError {
  const version = view.getUint8(at + 6);
  return new RingtideError(
    "FORMAT_UNKNOWN",
    `${where}: log record of format version ${version} and kind ${readKind(view, at)} is unknown to this release`,
  );
}

function isEntryKind(kind: number): kind is EntryKind {
  return ENTRY_KINDS.has(kind);
}

/** Encodes header and body into a new buffer. */
export function encodeRecord(fields: RecordFields, body: Uint8Array): Uint8Array {
  const record = new Uint8Array(HEADER_BYTES + body.length);
  const view = new DataView(record.buffer);
  const { kind, group, term, index, session, sequence } = fields;
  writeHeader(view, 0, kind, group, term, index, session, sequence, body.length);
  record.set(body, HEADER_BYTES);
  writeCrc(view, 0, crc32c(record.subarray(CRC_BYTES)));
  return record;
}

/** Writes the mark for log position `position` to into[at, at + HEADER_BYTES). */
export function writeMark(into: Uint8Array, view: DataView, at: number, position: number, durableUpTo: number): void {
  writeHeader(view, at, RecordKind.MARK, 0, durableUpTo, position, 0, 0, 0);
  writeCrc(view, at, crc32c(into.subarray(at + CRC_BYTES, at + HEADER_BYTES)));
}

/** Returns the checksum or record that is cached on the entry for this group, if any. */
function knownRecord(group: GroupNumber, entry: Entry): EntryRecord | undefined {
  const record = entry instanceof LogEntry ? entry.record : undefined;
  return record?.group === group ? record : undefined;
}

export function recordBytes(entry: Entry): number {
  return HEADER_BYTES + entry.payload.length;
}

function roomForHeaders() {
  const bytes = new Uint8Array(256 * HEADER_BYTES);
  return { bytes, view: new DataView(bytes.buffer), used: 0 };
}

/** Headers for messages share a buffer, because allocating one costs more than writing it. No byte is reused. */
let headers = roomForHeaders();

/**
 * Encodes the entry's record, which is the same in the log and in messages to followers. It is returned in consecutive
 * parts, so that the payload is not copied; the payload must not be modified afterward. A node computes the checksum
 * only once, however often it encodes the entry.
 */
export function encodeEntryParts(group: GroupNumber, entry: Entry): readonly Uint8Array[] {
  const known = knownRecord(group, entry)?.bytes;
  if (known !== undefined) return [known];
  if (headers.used === headers.bytes.length) headers = roomForHeaders();
  const { bytes, view, used } = headers;
  headers.used += HEADER_BYTES;
  writeEntryHeader(bytes, view, used, group, entry);
  return [bytes.subarray(used, used + HEADER_BYTES), entry.payload];
}

/** Writes the header, checksum included, to into[at, at + HEADER_BYTES). */
export function writeEntryHeader(into: Uint8Array, view: DataView, at: number, group: GroupNumber, entry: Entry): void {
  writeHeader(
    view,
    at,
    entry.kind,
    group,
    entry.term,
    entry.index,
    entry.session,
    entry.sequence,
    entry.payload.length,
  );
  const known = knownRecord(group, entry);
  const checksum = known?.checksum ?? crc32c(entry.payload, crc32c(into.subarray(at + CRC_BYTES, at + HEADER_BYTES)));
  if (known === undefined && entry instanceof LogEntry) entry.remember({ group, checksum, bytes: undefined });
  writeCrc(view, at, checksum);
}

export interface DecodedEntry {
  readonly group: GroupNumber;
  /** The entry's payload is a view of the input bytes, which must not be modified. */
  readonly entry: Entry;
  readonly nextOffset: number;
}

/**
 * Decodes the entry whose record starts at `offset`. Throws FRAME_MALFORMED if the record is incomplete or its checksum
 * does not match, and FORMAT_UNKNOWN if a later version wrote it.
 */
export function decodeEntry(bytes: Uint8Array, offset: number): DecodedEntry {
  if (offset < 0 || offset > bytes.length) throw failedAssertion(`offset ${offset} outside of ${bytes.length} bytes`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const left = bytes.length - offset;
  const length = left < HEADER_BYTES ? 0 : recordLength(view, offset);
  if (length === 0 || length > left) throw malformed("incomplete record", offset);
  if (!checksumHolds(bytes, view, offset, length)) throw malformed("checksum mismatch", offset);
  if (!isKnown(view, offset)) throw unknownFormat(view, offset, `log entry at byte ${offset}`);
  const { kind, group, term, index, session, sequence } = readFields(view, offset);
  if (!isEntryKind(kind)) throw malformed(`a record of kind ${kind} is not an entry`, offset);
  const own = length === bytes.length ? bytes : bytes.subarray(offset, offset + length);
  const record = { group, checksum: view.getUint32(offset, true), bytes: own };
  const payload = record.bytes.subarray(HEADER_BYTES);
  const entry = new LogEntry({ index, term, kind, session, sequence, payload }, record);
  return { group, entry, nextOffset: offset + length };
}

function malformed(problem: string, offset: number): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `log entry at byte ${offset}: ${problem}`, { details: { offset } });
}
