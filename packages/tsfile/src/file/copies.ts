import { crc32c, type Disk, type DiskFile, hasCode } from "@ringtide/common";
import { readAt } from "./checked-reads.ts";
import type { Range } from "./format.ts";
import { readIndex } from "./index-reads.ts";

/** If a large range cannot be read, it is retried in parts of this size, because a disk loses single sectors. */
const SECTOR_BYTES = 4096;

interface Copy {
  readonly path: string;
  readonly file: DiskFile;
}

/** Reads from several damaged copies of one file. A range that is damaged in one copy may be intact in another. */
export class Copies {
  readonly #copies: readonly Copy[];

  private constructor(copies: readonly Copy[]) {
    this.#copies = copies;
  }

  /** Skips copies that do not exist. */
  static async open(disk: Disk, paths: readonly string[]): Promise<Copies> {
    const copies: Copy[] = [];
    try {
      for (const path of paths) {
        if ((await disk.stat(path)) !== undefined) copies.push({ path, file: await disk.open(path, "read") });
      }
      return new Copies(copies);
    } catch (error) {
      await Promise.all(copies.map(({ file }) => file.close()));
      throw error;
    }
  }

  get count(): number {
    return this.#copies.length;
  }

  /** Returns a range from the first copy in which its checksum matches, or undefined if there is none. */
  async proven({ start, length, crc }: Range): Promise<Uint8Array | undefined> {
    for (const copy of this.#copies) {
      const bytes = await read(copy, start, length);
      if (bytes !== undefined && crc32c(bytes) === crc) return bytes;
    }
    return undefined;
  }

  /** Like `proven`, for a part of the index. See `readIndex`. */
  async provenIndex(range: Range): Promise<Uint8Array | undefined> {
    for (const { path, file } of this.#copies) {
      const index = await readIndex(file, path, range).catch(ignoreDamage);
      if (index !== undefined) return index;
    }
    return undefined;
  }

  /**
   * Verifies a range of `body`, which was read at `bodyOffset`, and repairs it from another copy if it is damaged.
   * Returns false if no copy has it intact.
   */
  async repair(body: Uint8Array, bodyOffset: number, { start, length, crc }: Range): Promise<boolean> {
    const bytes = body.subarray(start, start + length);
    if (crc32c(bytes) === crc) return true;
    const other = await this.proven({ start: bodyOffset + start, length, crc });
    if (other !== undefined) bytes.set(other);
    return other !== undefined;
  }

  /** Returns a range from one copy without verifying it. Missing and unreadable bytes are 0. */
  async unproven(nth: number, start: number, length: number): Promise<Uint8Array> {
    const copy = this.#copies[nth] as Copy;
    const whole = await read(copy, start, length);
    if (whole !== undefined) return whole;
    const bytes = new Uint8Array(length);
    const end = Math.min(length, (await copy.file.sizeBytes()) - start);
    for (let at = 0; at < end; at += SECTOR_BYTES)
      bytes.set((await read(copy, start + at, Math.min(SECTOR_BYTES, end - at))) ?? [], at);
    return bytes;
  }

  async close(): Promise<void> {
    await Promise.all(this.#copies.map(({ file }) => file.close()));
  }
}

/** Returns undefined if the copy is too short or the disk cannot read the range. */
function read({ path, file }: Copy, start: number, length: number): Promise<Uint8Array | undefined> {
  return readAt(file, path, start, length).catch(ignoreDamage);
}

function ignoreDamage(error: unknown): undefined {
  if (!hasCode(error, "DISK_CORRUPT")) throw error;
  return undefined;
}
