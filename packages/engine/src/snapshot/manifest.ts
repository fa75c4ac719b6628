import {
  assert,
  ByteReader,
  ByteWriter,
  crc32c,
  type Disk,
  type DiskFile,
  type GroupNumber,
  hasCode,
  hexBytes,
  RingtideError,
} from "@ringtide/common";
import { corrupt, createDigest, type Digest, readAt } from "@ringtide/tsfile";
import type { FileIdentity, SnapshotManifest } from "../api.ts";
import { isDataFileName, positionOf } from "../files/directory.ts";
import { MAX_GROUP_STATE_BYTES } from "../store/records.ts";
import type { StoreEntry } from "../store/store.ts";

/** The name of a snapshot's state file, which has the records of the key-value store. */
export const STATE_FILE = "state";
export const MANIFEST_FORMAT = 1;

const DIGEST = /^[0-9a-f]{16}$/;
const HEX = /^(?:[0-9a-f]{2})*$/;

/**
 * Validates a manifest received over the network. Throws FRAME_MALFORMED if it does not describe a snapshot of `group`.
 * The names in a validated manifest are safe to use as file names.
 */
export function checkManifest(value: unknown, group: GroupNumber): SnapshotManifest {
  const manifest = fieldsOf(value, "not an object");
  if (manifest["format"] !== MANIFEST_FORMAT)
    throw new RingtideError("FORMAT_UNKNOWN", `snapshot manifest: unknown format ${String(manifest["format"])}`);
  if (manifest["group"] !== group) fail(`found group ${String(manifest["group"])}, expected group ${group}`);
  const index = wholeNumber(manifest["index"], "index");
  const groupState = manifest["groupState"];
  if (typeof groupState !== "string" || !HEX.test(groupState) || groupState.length > 2 * MAX_GROUP_STATE_BYTES)
    fail("the group state is not a hexadecimal string");
  if (!Array.isArray(manifest["files"])) fail("it has no list of files");
  const files = manifest["files"].map((file) => checkFile(file, index));
  if (new Set(files.map(({ name }) => name)).size !== files.length) fail("it names a file twice");
  if (files.every(({ name }) => name !== STATE_FILE)) fail(`it has no file '${STATE_FILE}'`);
  const listed = manifest["damaged"] ?? [];
  if (!Array.isArray(listed)) fail("the damaged files are not a list");
  const damaged = files.map(({ name }) => name).filter((name) => name !== STATE_FILE && listed.includes(name));
  if (damaged.length !== listed.length) fail("a damaged file is not one of its data files");
  return { format: MANIFEST_FORMAT, group, index, groupState, files, ...(damaged.length > 0 && { damaged }) };
}

function checkFile(value: unknown, index: number): FileIdentity {
  const file = fieldsOf(value, "a file entry is not an object");
  const { name, digest } = file;
  if (typeof name !== "string" || !isFileName(name, index))
    fail(`'${String(name)}' is not a valid file name for this snapshot`);
  if (typeof digest !== "string" || !DIGEST.test(digest)) fail(`${name} has no digest`);
  return { name, sizeBytes: wholeNumber(file["sizeBytes"], `size of ${name}`), digest };
}

/** The group in a file name is not checked: a group inherits files from the group that it split from. */
function isFileName(name: string, index: number): boolean {
  return name === STATE_FILE || (isDataFileName(name) && positionOf(name) <= index);
}

function fieldsOf(value: unknown, problem: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) fail(problem);
  return { ...value };
}

function wholeNumber(value: unknown, what: string): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    fail(`${what} is not a non-negative integer`);
  return value;
}

function fail(problem: string): never {
  throw new RingtideError("FRAME_MALFORMED", `snapshot manifest: ${problem}`);
}

export function dataFilesOf({ files }: SnapshotManifest): readonly FileIdentity[] {
  return files.filter(({ name }) => name !== STATE_FILE);
}

/** The state file of a checked manifest. */
export function stateFileOf({ files }: SnapshotManifest): FileIdentity {
  const state = files.find(({ name }) => name === STATE_FILE);
  assert(state !== undefined, "a snapshot has a state file");
  return state;
}

export function groupStateOf({ groupState }: SnapshotManifest): Uint8Array {
  return hexBytes(groupState);
}

/*
 * The state file of a snapshot has a header and several parts. docs/internals/file-format.md has the layout.
 */
const MAGIC = 0x53535452; // "RTSS"
const VERSION = 1;
const HEADER_BYTES = 24;
const PART_HEADER_BYTES = 12;
/** A part ends with the entry that reaches this size. The store limits keys and values, so a part is bounded. */
const PART_BYTES = 256 * 1024;
const MAX_PART_BYTES = 4 * 1024 * 1024;

/** Called between two steps. It may yield to other work, or throw to abort. */
type Pause = () => Promise<void>;

/** The group and the checkpoint that a state file belongs to. */
export interface StateOrigin {
  readonly group: number;
  readonly index: number;
}

/** Writes a new state file. `write` makes the bytes durable, but not the file's name. Call `abort` to give up. */
export class StateWriter {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #file: DiskFile;
  readonly #digest: Digest;
  #sizeBytes = 0;
  #isClosed = false;

  private constructor(disk: Disk, path: string, file: DiskFile, digest: Digest) {
    this.#disk = disk;
    this.#path = path;
    this.#file = file;
    this.#digest = digest;
  }

  static async create(disk: Disk, path: string): Promise<StateWriter> {
    const digest = await createDigest();
    return new StateWriter(disk, path, await disk.open(path, "create"), digest);
  }

  /**
   * Writes all entries, one part at a time, and finishes the file. It starts iterating before the first write, so that
   * a failed write also closes the iterator.
   */
  async write(
    { group, index }: StateOrigin,
    entries: AsyncIterable<StoreEntry>,
    pause: Pause,
  ): Promise<{ readonly sizeBytes: number; readonly digest: string }> {
    const header = new ByteWriter(HEADER_BYTES).u32(MAGIC).u16(VERSION).u16(0).u32(group).u53(index);
    const waiting = [header.u32(crc32c(header.view())).finish()];
    let part = new ByteWriter(PART_BYTES * 2);
    let count = 0;
    for await (const [key, value] of entries) {
      part.bytes(key).bytes(value);
      count++;
      if (part.length < PART_BYTES) continue;
      waiting.push(sealed(part, count));
      await this.#append(waiting.splice(0));
      part = new ByteWriter(PART_BYTES * 2);
      count = 0;
      await pause();
    }
    if (count > 0) waiting.push(sealed(part, count));
    waiting.push(sealed(new ByteWriter(0), 0));
    await this.#append(waiting);
    await this.#file.datasync();
    await this.#close();
    return { sizeBytes: this.#sizeBytes, digest: this.#digest.hex() };
  }

  async #append(pieces: readonly Uint8Array[]): Promise<void> {
    for (const piece of pieces) this.#digest.update(piece);
    await this.#file.write(pieces, this.#sizeBytes);
    for (const piece of pieces) this.#sizeBytes += piece.length;
  }

  /** Removes the file, ignoring disk errors. */
  async abort(): Promise<void> {
    await Promise.allSettled([this.#close(), this.#disk.unlink(this.#path)]);
  }

  async #close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#file.close();
  }
}

/** Returns the part with its header. The checksum covers both. */
function sealed(part: ByteWriter, count: number): Uint8Array {
  assert(part.length <= MAX_PART_BYTES, "a part of a state file is bounded");
  const body = part.view();
  const start = new ByteWriter(PART_HEADER_BYTES + body.length).u32(body.length).u32(count);
  return start
    .u32(crc32c(body, crc32c(start.view())))
    .raw(body)
    .finish();
}

/** Reads a file written by `StateWriter`. Throws DISK_CORRUPT, with file and offset, for anything else. */
export async function readState(
  disk: Disk,
  path: string,
  pause: Pause,
): Promise<StateOrigin & { readonly entries: readonly StoreEntry[] }> {
  const file = await disk.open(path, "read");
  try {
    const origin = readHeader(await readAt(file, path, 0, HEADER_BYTES), path);
    const entries: StoreEntry[] = [];
    for await (const part of partsOf(file, path, pause, HEADER_BYTES))
      for (const entry of part.entries) entries.push(entry);
    return { ...origin, entries };
  } finally {
    await file.close();
  }
}

/** One checksummed part of a state file. */
export interface StatePart {
  /** Position in the file. */
  readonly at: number;
  /** Position of the entries in the file. They are views of `body`. */
  readonly bodyAt: number;
  readonly body: Uint8Array;
  readonly entries: readonly StoreEntry[];
}

/** Yields the parts of a state file from offset `from` to the end. Throws DISK_CORRUPT if the file is malformed. */
export async function* partsOf(file: DiskFile, path: string, pause: Pause, from?: number): AsyncGenerator<StatePart> {
  if (from === undefined) readHeader(await readAt(file, path, 0, HEADER_BYTES), path);
  let at = from ?? HEADER_BYTES;
  for (;;) {
    const { count, body } = await readPart(file, path, at);
    const bodyAt = at + PART_HEADER_BYTES;
    if (count > 0) yield { at, bodyAt, body, entries: entriesOf(body, count, path) };
    at = bodyAt + body.length;
    if (count === 0) break;
    await pause();
  }
  if (at !== (await file.sizeBytes())) throw corrupt(path, at, "unexpected bytes after the end");
}

function readHeader(bytes: Uint8Array, path: string): StateOrigin {
  const body = bytes.subarray(0, HEADER_BYTES - 4);
  const crc = new ByteReader(bytes.subarray(body.length), path).u32();
  const reader = new ByteReader(body, path);
  if (crc32c(body) !== crc || reader.u32() !== MAGIC) throw corrupt(path, 0, "invalid state file header");
  const version = reader.u16();
  if (version !== VERSION) throw new RingtideError("FORMAT_UNKNOWN", `${path}: unknown state file version ${version}`);
  reader.u16();
  return { group: reader.u32(), index: reader.u53() };
}

async function readPart(file: DiskFile, path: string, at: number): Promise<{ count: number; body: Uint8Array }> {
  const header = await readAt(file, path, at, PART_HEADER_BYTES);
  const reader = new ByteReader(header, path);
  const length = reader.u32();
  const count = reader.u32();
  if (length > MAX_PART_BYTES) throw corrupt(path, at, `invalid part length of ${length} bytes`);
  const body = await readAt(file, path, at + PART_HEADER_BYTES, length);
  if (crc32c(body, crc32c(header.subarray(0, 8))) !== reader.u32())
    throw corrupt(path, at, "checksum mismatch in a part");
  return { count, body };
}

function entriesOf(body: Uint8Array, count: number, path: string): StoreEntry[] {
  const reader = new ByteReader(body, path);
  try {
    const entries = Array.from({ length: count }, (): StoreEntry => [reader.bytes(), reader.bytes()]);
    reader.end();
    return entries;
  } catch (error) {
    if (!hasCode(error, "FRAME_MALFORMED")) throw error;
    throw new RingtideError("DISK_CORRUPT", error.message, { details: { path }, cause: error });
  }
}
