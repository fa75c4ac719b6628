import { asRingtideError, type ByteWriter, crc32c, type SharedFile } from "@ringtide/common";
import { Abridger, type AbridgingSteps, headerSteps } from "../block/abridged-headers.ts";
import { MAX_BLOCK_COLUMNS, malformed } from "../types.ts";
import { check, readAt, readInto } from "./checked-reads.ts";
import { corrupt, type Range } from "./format.ts";

/** An index up to this size is read as it is. Callers that read several adjacent ones use steps of this size. */
export const INDEX_STEP_BYTES = 256 * 1024;
/** A longer index passes through a buffer of this size. */
const BUFFER_BYTES = 512 * 1024;

/**
 * Reads and verifies the index of a device, or the entry of a pack. The blocks of a long index get abridged headers, so
 * the result may be much shorter than the range. Throws DISK_CORRUPT.
 */
export async function readIndex(file: SharedFile, path: string, { start, length, crc }: Range): Promise<Uint8Array> {
  if (length <= INDEX_STEP_BYTES) {
    const bytes = await readAt(file, path, start, length);
    check(path, bytes, crc, start);
    return bytes;
  }
  const abridger = new Abridger(indexSteps);
  const buffer = new Uint8Array(Math.min(length, BUFFER_BYTES));
  let actual = 0;
  for (let at = 0; at < length; at += buffer.length) {
    const piece = buffer.subarray(0, length - at);
    await readInto(file, path, start + at, piece);
    actual = crc32c(piece, actual);
    try {
      abridger.push(piece);
    } catch (error) {
      throw corrupt(path, start, `damaged index: ${asRingtideError(error).message}`, error);
    }
  }
  if (actual !== crc) throw corrupt(path, start, `checksum mismatch in ${length} bytes`);
  return abridger.output.finish();
}

function* indexSteps(output: ByteWriter): AbridgingSteps {
  for (;;) {
    // An entry begins with: u64 offset of its first body, u32 blocks, u32 columns.
    yield 16;
    const blocks = output.memory.getUint32(output.length - 8, true);
    const columns = output.memory.getUint32(output.length - 4, true);
    // The entry of a pack has only one header with texts, which `Pack` abridges.
    if (blocks === 0) yield Number.POSITIVE_INFINITY;
    if (columns > MAX_BLOCK_COLUMNS) throw malformed(`an entry has ${columns} columns`);
    yield 4 * columns;
    for (let block = 0; block < blocks; block++) yield* headerSteps(output);
  }
}
