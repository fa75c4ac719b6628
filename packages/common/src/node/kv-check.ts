import { type FileHandle, open, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { RingtideError } from "../errors.ts";
import { guarded, hasErrno } from "./disk-errors.ts";
import { maskedCrc, readLog, VarintReader } from "./kv-format.ts";
import { decodeSnappy } from "./snappy.ts";

/** The fields of an edit in LevelDB's MANIFEST (db/version_edit.cc). */
const Tag = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLogNumber: 9,
} as const;

interface LiveTables {
  /** The size of each table, by the number of its file. */
  readonly tables: ReadonlyMap<number, number>;
}

/**
 * Returns the tables that are live after all edits of a MANIFEST, or the offset of damage. Throws RangeError for an
 * invalid edit.
 */
function readManifest(bytes: Uint8Array): LiveTables | { readonly damagedAt: number } {
  const { batches, damagedAt } = readLog(bytes);
  if (damagedAt !== undefined) return { damagedAt };
  // The key has the level too: an edit that moves a table to another level deletes it from the old one.
  const sizes = new Map<string, number>();
  for (const batch of batches) applyEdit(new VarintReader(batch), sizes);
  return { tables: new Map(Array.from(sizes, ([place, size]) => [Number(place.split(" ")[1]), size])) };
}

function applyEdit(edit: VarintReader, sizes: Map<string, number>): void {
  while (!edit.isAtEnd) {
    const tag = edit.number();
    switch (tag) {
      case Tag.logNumber:
      case Tag.nextFileNumber:
      case Tag.lastSequence:
      case Tag.previousLogNumber:
        edit.number();
        break;
      case Tag.comparator:
        edit.bytes(edit.number());
        break;
      case Tag.compactPointer:
        edit.number();
        edit.bytes(edit.number());
        break;
      case Tag.deletedFile:
        sizes.delete(`${edit.number()} ${edit.number()}`);
        break;
      case Tag.newFile: {
        const place = `${edit.number()} ${edit.number()}`;
        sizes.set(place, edit.number());
        for (const _bound of ["smallest key", "largest key"]) edit.bytes(edit.number());
        break;
      }
      default:
        throw new RangeError(`an edit has the unknown tag ${tag}`);
    }
  }
}

// LevelDB's table format (table/format.h): data blocks, filter block, meta index, index and footer, without gaps. Each
// block is followed by its compression type (1 byte) and a masked CRC32C over both (4 bytes). The footer holds the
// positions of the meta index and index, zeros, and a magic number.
const TRAILER_BYTES = 5;
const FOOTER_BYTES = 48;
const MAGIC = Uint8Array.of(0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb);
const COMPRESSED = 1;
/** The maximum size of one read, unless a single block is larger. */
const PIECE_BYTES = 256 * 1024;

interface Block {
  readonly offset: number;
  /** The size without the trailer. */
  readonly sizeBytes: number;
}

/**
 * Returns the offset of damage in a table, or undefined if all checksums match. LevelDB verifies them only on request,
 * and its binding does not expose that option.
 */
async function damageInTable(file: FileHandle, sizeBytes: number): Promise<number | undefined> {
  const footerAt = sizeBytes - FOOTER_BYTES;
  const footer = await read(file, Math.max(0, footerAt), FOOTER_BYTES);
  if (footer.length < FOOTER_BYTES || !MAGIC.every((byte, i) => footer[FOOTER_BYTES - MAGIC.length + i] === byte))
    return Math.max(0, footerAt);
  const [metaIndex, index] = blocksIn(() => {
    const reader = new VarintReader(footer);
    return [blockOf(reader), blockOf(reader)];
  });
  if (metaIndex === undefined || index === undefined || endOf(metaIndex) !== index.offset || endOf(index) !== footerAt)
    return footerAt;
  const stored = await read(file, index.offset, index.sizeBytes + TRAILER_BYTES);
  if (!isSound(stored)) return index.offset;
  const data = blocksIn(() => indexedBlocks(stored));
  const filterAt = endOf(data.at(-1));
  const filter = { offset: filterAt, sizeBytes: metaIndex.offset - filterAt - TRAILER_BYTES };
  const blocks = [...data, ...(filterAt === metaIndex.offset ? [] : [filter]), metaIndex];
  return damageInBlocks(file, blocks);
}

/** Decodes a list of blocks. Invalid bytes give an empty list, which then does not match the layout of the table. */
function blocksIn(decode: () => Block[]): Block[] {
  try {
    return decode();
  } catch (error) {
    if (error instanceof RangeError) return [];
    throw error;
  }
}

function blockOf(reader: VarintReader): Block {
  return { offset: reader.number(), sizeBytes: reader.number() };
}

function endOf(block: Block | undefined): number {
  return block === undefined ? 0 : block.offset + block.sizeBytes + TRAILER_BYTES;
}

/**
 * Returns the data blocks listed in an index. An index entry holds the shared and unshared key lengths, the value
 * length, the rest of the key, and the value. The restart points follow the entries.
 */
function indexedBlocks(stored: Uint8Array): Block[] {
  const body = stored.subarray(0, stored.length - TRAILER_BYTES);
  const index = stored[body.length] === COMPRESSED ? decodeSnappy(body) : body;
  const restarts = new DataView(index.buffer, index.byteOffset + index.length - 4, 4).getUint32(0, true);
  const entries = new VarintReader(index.subarray(0, index.length - 4 * (restarts + 1)));
  const blocks: Block[] = [];
  while (!entries.isAtEnd) {
    entries.number();
    const keyBytes = entries.number();
    const valueBytes = entries.number();
    entries.bytes(keyBytes);
    blocks.push(blockOf(new VarintReader(entries.bytes(valueBytes))));
  }
  return blocks;
}

/** Checks blocks that must follow one another from the beginning of the file. */
async function damageInBlocks(file: FileHandle, blocks: readonly Block[]): Promise<number | undefined> {
  let start = 0;
  for (let next = 0; next < blocks.length; ) {
    const first = next;
    let end = start;
    for (; next < blocks.length; next++) {
      const block = blocks[next] as Block;
      if (block.offset !== end || block.sizeBytes < 0) return end;
      if (next > first && endOf(block) - start > PIECE_BYTES) break;
      end = endOf(block);
    }
    const piece = await read(file, start, end - start);
    for (const block of blocks.slice(first, next))
      if (!isSound(piece.subarray(block.offset - start, endOf(block) - start))) return block.offset;
    start = end;
  }
  return undefined;
}

/** True when these bytes are a block with a valid trailer. */
function isSound(stored: Uint8Array): boolean {
  const crcAt = stored.length - 4;
  if (crcAt < 1) return false;
  return (
    maskedCrc(stored.subarray(0, crcAt)) ===
    new DataView(stored.buffer, stored.byteOffset + crcAt, 4).getUint32(0, true)
  );
}

/** Reads `length` bytes, or fewer at the end of the file. */
async function read(file: FileHandle, position: number, length: number): Promise<Uint8Array> {
  const bytes = Buffer.allocUnsafeSlow(length);
  let done = 0;
  while (done < length) {
    const { bytesRead } = await file.read(bytes, done, length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return bytes.subarray(0, done);
}

/**
 * Checks all files of a closed store. Throws DISK_CORRUPT with the damaged file and offset.
 *
 * LevelDB misses much damage, and its binding does not expose the strict mode. It skips damaged log records and
 * continues with the next intact one. It may read only part of a damaged MANIFEST. It reads tables without verifying
 * checksums, which yields incomplete ranges or crashes the process.
 *
 * A damaged log tail with no complete write after it is accepted, because a crash during unsynced writes leaves one.
 */
export async function checkStore(directory: string): Promise<void> {
  const names = new Set(await namesIn(directory));
  const manifest = await currentManifest(directory, names);
  if (manifest === undefined) return;
  for (const [number, sizeBytes] of await liveTables(manifest)) await checkTable(directory, names, number, sizeBytes);
  for (const name of names) if (/^\d+\.log$/.test(name)) await checkLog(join(directory, name));
}

/** Returns the path of the MANIFEST, or undefined if the directory has no store yet. */
export async function currentManifest(directory: string, names: ReadonlySet<string>): Promise<string | undefined> {
  const current = join(directory, "CURRENT");
  if (!names.has("CURRENT")) {
    // LevelDB would create a new store here. That is correct only if there are no tables or logs either.
    if (Array.from(names).some((name) => /^\d+\.(ldb|sst|log)$/.test(name))) throw damaged(current, "is missing");
    return undefined;
  }
  const text = await guarded("read", current, () => readFile(current, "latin1"));
  const manifest = /^(MANIFEST-\d+)\n$/.exec(text)?.[1];
  if (manifest === undefined || !names.has(manifest)) throw damaged(current, "does not name an existing MANIFEST");
  return join(directory, manifest);
}

export async function namesIn(directory: string): Promise<string[]> {
  try {
    return await guarded("list", directory, () => readdir(directory));
  } catch (error) {
    // The directory of a new store is created when the store opens.
    if (error instanceof RingtideError && hasErrno(error.cause, "ENOENT")) return [];
    throw error;
  }
}

/** Returns the size of each table that a MANIFEST lists, by its number. */
export async function liveTables(path: string): Promise<ReadonlyMap<number, number>> {
  const bytes = await guarded("read", path, () => readFile(path));
  try {
    const live = readManifest(bytes);
    if ("tables" in live) return live.tables;
    throw damagedAt(path, live.damagedAt);
  } catch (error) {
    if (error instanceof RangeError) throw damaged(path, `is not a valid MANIFEST: ${error.message}`);
    throw error;
  }
}

async function checkTable(
  directory: string,
  names: ReadonlySet<string>,
  number: number,
  sizeBytes: number,
): Promise<void> {
  const name = [fileNameOf(number, "ldb"), fileNameOf(number, "sst")].find((one) => names.has(one));
  if (name === undefined) throw damaged(join(directory, fileNameOf(number, "ldb")), "is missing");
  await checkTableFile(join(directory, name), sizeBytes);
}

/** Throws DISK_CORRUPT if a table is damaged. `sizeBytes` is its size in the MANIFEST, if that still lists it. */
export async function checkTableFile(path: string, sizeBytes?: number): Promise<undefined> {
  const file = await guarded("open", path, () => open(path));
  try {
    const offset = await guarded("read", path, async () => damageInTable(file, sizeBytes ?? (await file.stat()).size));
    if (offset !== undefined) throw damagedAt(path, offset);
  } finally {
    await file.close();
  }
}

async function checkLog(path: string): Promise<void> {
  const { damagedAt: offset } = readLog(await guarded("read", path, () => readFile(path)));
  if (offset !== undefined) throw damagedAt(path, offset);
}

export function fileNameOf(number: number, extension: string): string {
  return `${String(number).padStart(6, "0")}.${extension}`;
}

function damagedAt(path: string, offset: number): RingtideError {
  return damaged(path, `is damaged at byte ${offset}`, offset);
}

function damaged(path: string, what: string, offset = 0): RingtideError {
  return new RingtideError("DISK_CORRUPT", `${path} ${what}`, { details: { path, offset } });
}
