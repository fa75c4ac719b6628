import { asRingtideError, type ComputeTask, type Disk, type DiskFile, hasCode, type TaskPorts } from "@ringtide/common";
import { readInto } from "./checked-reads.ts";
import { createDigest, digestOf } from "./digest.ts";

/** Damaged files are repaired in fixed-size byte ranges. These repair blocks are unrelated to blocks of rows. */
export const SMALLEST_BLOCK_BYTES = 128 * 1024;
export const LARGEST_BLOCK_BYTES = 16 * 1024 * 1024;
const MOST_BLOCKS = 1024;

/** Returns the repair block size for a file: about a thousandth of a large file. */
export function repairBlockBytes(fileBytes: number): number {
  let blockBytes = SMALLEST_BLOCK_BYTES;
  while (blockBytes * MOST_BLOCKS < fileBytes && blockBytes < LARGEST_BLOCK_BYTES) blockBytes *= 2;
  return blockBytes;
}

/** Blocks [from, to) of a file that should have `sizeBytes`. */
export interface BlockRange {
  readonly path: string;
  readonly sizeBytes: number;
  readonly blockBytes: number;
  readonly from: number;
  readonly to: number;
}

/** The digest of a block that cannot be read. */
export const NO_BLOCK = 0n;

export const DIGEST_BLOCKS: ComputeTask<BlockRange, BigUint64Array<ArrayBuffer>> = {
  module: import.meta.url,
  name: "digestBlocks",
};

/** Returns the XXH64 of each block as it is on disk, or NO_BLOCK where bytes are missing or unreadable. */
export async function digestBlocks(
  { path, sizeBytes, blockBytes, from, to }: BlockRange,
  { disk }: Pick<TaskPorts, "disk">,
): Promise<BigUint64Array<ArrayBuffer>> {
  const digests = new BigUint64Array(to - from);
  const file = await openIfThere(disk, path);
  if (file === undefined) return digests;
  try {
    const block = new Uint8Array(Math.min(blockBytes, sizeBytes));
    for (let at = from; at < to; at++) {
      const bytes = block.subarray(0, Math.min(blockBytes, sizeBytes - at * blockBytes));
      if (await readWhole(file, path, at * blockBytes, bytes)) digests[at - from] = await digestOf(bytes);
    }
    return digests;
  } finally {
    await file.close();
  }
}

export const DIGEST_WHOLE_FILE: ComputeTask<string, string> = { module: import.meta.url, name: "digestWholeFile" };

/** The read size is large, because each read has to wait to be scheduled on a CPU. */
const PIECE_BYTES = 4 * 1024 * 1024;

/** Returns the digest of any file at full speed, overlapping reads with hashing. Throws like `digestFile`. */
export async function digestWholeFile(path: string, { disk }: Pick<TaskPorts, "disk">): Promise<string> {
  const digest = await createDigest();
  const file = await disk.open(path, "read");
  try {
    const sizeBytes = await file.sizeBytes();
    const pieceBytes = Math.min(PIECE_BYTES, sizeBytes);
    const [even, odd] = [new Uint8Array(pieceBytes), new Uint8Array(pieceBytes)];
    const read = async (into: Uint8Array, at: number) => {
      const piece = into.subarray(0, Math.max(0, Math.min(pieceBytes, sizeBytes - at)));
      await readInto(file, path, at, piece);
      return piece;
    };
    let next = read(even, 0);
    for (let i = 0; i * pieceBytes < sizeBytes; i++) {
      const piece = await next;
      next = read(i % 2 === 0 ? odd : even, (i + 1) * pieceBytes);
      digest.update(piece);
    }
    await next;
    return digest.hex();
  } finally {
    await file.close();
  }
}

async function openIfThere(disk: Disk, path: string): Promise<DiskFile | undefined> {
  try {
    return await disk.open(path, "read");
  } catch (error) {
    if (hasCode(error, "DISK_NOT_FOUND")) return undefined;
    throw error;
  }
}

/** False when the bytes are missing or cannot be read. */
async function readWhole(file: DiskFile, path: string, offset: number, into: Uint8Array): Promise<boolean> {
  try {
    await readInto(file, path, offset, into);
    return true;
  } catch (error) {
    if (asRingtideError(error).code !== "DISK_CORRUPT") throw error;
    return false;
  }
}
