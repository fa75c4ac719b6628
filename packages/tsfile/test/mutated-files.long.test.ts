import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32c, type Disk, type DiskFile, hasCode, wrapDisk } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { SeededRandom } from "@ringtide/testkit";
import { amount, SEED } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { directoryBytes, directoryEntries, directoryHead, readTrailer, TRAILER_BYTES } from "../src/file/format.ts";
import { blockBatch, FileReader, isPackEntry, Pack, salvageFile } from "../src/index.ts";
import { OWNERS, pointsIn, writePackedFile } from "./packed-file.ts";
import { sealed } from "./seal.ts";

/** The number of files in each of the two tests. */
const FILES = Number(process.env["MUTATED_FILES"] ?? amount(300, 10_000));
/** In the index entry of a pack, the table follows the body's offset, a 0, the base time and the table's length. */
const TABLE_AT = 24;
const META = { group: 16, index: 1234, encoderVersion: 1 } as const;
const disk = unsyncedDisk();

/** Salvage writes its file, which takes most of the time, for every n-th mutated file. Otherwise it only reports. */
const WRITTEN_EVERY = 20;
const MUTATED = "/mutated";

/** A file with packs and with devices that have blocks of their own. */
async function original() {
  const directory = mkdtempSync(join(tmpdir(), "tsfile-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await writePackedFile(disk, directory, "whole");
  const bytes = Uint8Array.from(readFileSync(join(directory, "whole")));
  /** Returns the points of the salvaged file, or none if it was not written. */
  const salvage = async (mutated: Uint8Array, n: number): Promise<ReadonlySet<string>> => {
    const target = n % WRITTEN_EVERY === 0 ? { directory, name: "salvaged", meta: META } : undefined;
    const input = { paths: [MUTATED], sizeBytes: bytes.length, owners: OWNERS, target };
    const { points, file } = await salvageFile(input, { disk: diskWith(mutated), clock: systemClock });
    if (file === undefined) return new Set();
    expect(file.points, `file ${n}`).toBe(points);
    return pointsIn(disk, join(directory, file.name)).finally(() => rmSync(join(directory, file.name)));
  };
  return { bytes, points: await pointsIn(disk, join(directory, "whole")), salvage };
}

/** The real disk, and these bytes as the file MUTATED. Reading them from memory is many times faster. */
function diskWith(bytes: Uint8Array): Disk {
  const readOnly = () => Promise.reject(new Error("the file is read-only"));
  const file: DiskFile = {
    ...{ write: readOnly, writeDurably: readOnly, datasync: readOnly, truncate: readOnly },
    read: async (into, position) => {
      const part = bytes.subarray(position, position + into.length);
      into.set(part);
      return part.length;
    },
    sizeBytes: async () => bytes.length,
    close: async () => undefined,
  };
  return wrapDisk(disk, {
    open: async (path, mode) => (path === MUTATED ? file : disk.open(path, mode)),
    stat: async (path) => (path === MUTATED ? { sizeBytes: bytes.length, isDirectory: false } : disk.stat(path)),
  });
}

/** Changes one to three places in [from, to): a bit, a byte, a run of equal bytes, or a copy of other bytes. */
function mutate(bytes: Uint8Array, random: SeededRandom, from: number, to: number): void {
  for (let left = 1 + random.below(3); left > 0; left--) {
    const at = from + random.below(to - from);
    const end = Math.min(to, at + 1 + random.below(16));
    const source = random.below(bytes.length);
    const kind = random.below(5);
    if (kind < 2) bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
    else if (kind === 2) bytes[at] = random.below(256);
    else if (kind === 3) bytes.fill(random.pick([0, 255]), at, end);
    else bytes.copyWithin(at, source, source + end - at);
  }
}

/** Returns undefined after an error with this code. Any other error fails the test. */
function unlessRefused<T>(work: Promise<T>, code: "DISK_CORRUPT" | "BLOCK_MALFORMED"): Promise<T | undefined> {
  return work.catch((error: unknown) => {
    if (!hasCode(error, code)) throw error;
    return undefined;
  });
}

/** Decodes each device on its own, so that damage to one does not hide the others. True if nothing is refused. */
async function isReadable(bytes: Uint8Array): Promise<boolean> {
  const reader = await unlessRefused(FileReader.open(diskWith(bytes), MUTATED), "DISK_CORRUPT");
  if (reader === undefined) return false;
  const decode = async (id: number) => {
    const content = await reader.contentOf(id);
    if (content instanceof Pack) (await reader.readPack(content)).all();
    else for (const ref of content) blockBatch(await reader.read(ref));
    return true;
  };
  const decoded = await Promise.all(reader.devices().map(({ id }) => unlessRefused(decode(id), "DISK_CORRUPT")));
  return decoded.every(Boolean);
}

it(`a mutated file is refused or unchanged, and salvage keeps only true points; seed ${SEED}`, async () => {
  const { bytes, points, salvage } = await original();
  const random = new SeededRandom(SEED);
  let refused = 0;
  for (let n = 0; n < FILES; n++) {
    const mutated = bytes.slice(0, random.chance(0.05) ? 1 + random.below(bytes.length) : undefined);
    mutate(mutated, random, 0, mutated.length);
    if (await isReadable(mutated))
      expect([...(await pointsIn(diskWith(mutated), MUTATED))], `file ${n}`).toEqual([...points]);
    else refused++;
    expect([...(await salvage(mutated, n)).difference(points)], `file ${n}`).toEqual([]);
  }
  expect(refused).toBeGreaterThan(0.9 * FILES);
  console.log(`${FILES} mutated files, ${refused} refused`);
});

/** The packs of an intact file, each with a function that makes all checksums of a copy match its mutated pack. */
function packsOf(bytes: Uint8Array) {
  const trailerAt = bytes.length - TRAILER_BYTES;
  const { directory } = readTrailer(bytes.subarray(trailerAt), "", trailerAt);
  const listed = bytes.subarray(directory.start, trailerAt);
  const { indexOffset } = directoryHead(listed);
  const entries = directoryEntries(listed);
  return Array.from(new Map(entries.map(({ start, length }) => [start, length]))).flatMap(([offset, length]) => {
    const [start, end] = [indexOffset + offset, indexOffset + offset + length];
    if (!isPackEntry(bytes, start)) return [];
    const { header, bodyOffset } = Pack.read(bytes.subarray(start, end), "", start);
    const [headerAt, bodyEnd] = [end - header.sizeBytes, bodyOffset + header.bodyBytes];
    const seal = (file: Uint8Array) => {
      file.set(sealed(file.subarray(start + TABLE_AT, headerAt)), start + TABLE_AT);
      file.set(
        sealed(Buffer.concat([file.subarray(headerAt, end), file.subarray(bodyOffset, bodyEnd)])).subarray(
          0,
          header.sizeBytes,
        ),
        headerAt,
      );
      const view = new DataView(file.buffer);
      const setChecksum = (at: number, from: number, to: number) =>
        view.setUint32(at, crc32c(file.subarray(from, to)), true);
      for (const [nth, entry] of entries.entries())
        if (entry.start === offset) setChecksum(directory.start + directoryBytes(nth + 1) - 4, start, end);
      setChecksum(trailerAt + 12, directory.start, trailerAt);
      setChecksum(file.length - 4, trailerAt, file.length - 4);
    };
    return [{ entry: [start, end] as const, body: [bodyOffset, bodyEnd] as const, seal }];
  });
}

it(`a mutated pack never crashes a reader or salvage, even if its checksums are right; seed ${SEED}`, async () => {
  const { bytes, salvage } = await original();
  const packs = packsOf(bytes);
  const random = new SeededRandom(SEED);
  let accepted = 0;
  for (let n = 0; n < FILES; n++) {
    const { entry, body, seal } = random.pick(packs);
    const mutated = bytes.slice();
    mutate(mutated, random, ...(random.chance(0.7) ? entry : body));
    seal(mutated);
    if (await isReadable(mutated)) accepted++;
    // A text may be invalid UTF-8, which only its conversion to a string finds.
    await unlessRefused(salvage(mutated, n), "BLOCK_MALFORMED");
  }
  expect(accepted, "mutations get past the checksums").toBeGreaterThan(0.1 * FILES);
  console.log(`${FILES} mutated packs with matching checksums, ${accepted} accepted`);
});
