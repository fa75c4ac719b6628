import { crc32c, hasCode, type SharedFile } from "@ringtide/common";
import { corrupt, type Range } from "./format.ts";

/** Two ranges are read together if they are at most this many bytes apart. */
const GAP_BYTES = 16 * 1024;
/** Largest read that combines several ranges. A single range may be longer. */
const SPAN_BYTES = 1024 * 1024;

/**
 * Fills `into` with the bytes from `offset` on. Throws DISK_CORRUPT with file and offset if bytes are missing or
 * unreadable: for an immutable file, that is the same loss as a checksum mismatch.
 */
export async function readInto(file: SharedFile, path: string, offset: number, into: Uint8Array): Promise<void> {
  for (let at = 0; at < into.length; ) {
    const count = await readOnce(file, path, offset + at, into.subarray(at));
    if (count === 0) throw corrupt(path, offset + at, `unexpected end of file, ${into.length - at} bytes missing`);
    at += count;
  }
}

async function readOnce(file: SharedFile, path: string, offset: number, into: Uint8Array): Promise<number> {
  try {
    return await file.read(into, offset);
  } catch (error) {
    // Some files are opened for each read. A failure to open one, as at the open file limit, says nothing about its bytes.
    if (!hasCode(error, "DISK_IO") || error.details["operation"] === "open") throw error;
    throw corrupt(path, offset, `the disk cannot read ${into.length} bytes`, error);
  }
}

/** Reads `length` bytes from `offset` on. Throws like readInto. */
export async function readAt(file: SharedFile, path: string, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  await readInto(file, path, offset, bytes);
  return bytes;
}

/** Reads all ranges and combines those that are near each other. The returned function gives the bytes of a range. */
export async function readRanges(
  file: SharedFile,
  path: string,
  ranges: readonly Range[],
): Promise<(range: Range) => Uint8Array> {
  const spans: { start: number; end: number; readonly ranges: Range[] }[] = [];
  for (const range of ranges.toSorted((a, b) => a.start - b.start)) {
    const { start, length } = range;
    const last = spans.at(-1);
    const isNear = last !== undefined && start - last.end <= GAP_BYTES && start + length - last.start <= SPAN_BYTES;
    if (isNear) {
      last.end = Math.max(last.end, start + length);
      last.ranges.push(range);
    } else spans.push({ start, end: start + length, ranges: [range] });
  }
  const found = new Map<Range, Uint8Array>();
  await Promise.all(
    spans.map(async ({ start, end, ranges: inSpan }) => {
      const bytes = await readAt(file, path, start, end - start);
      for (const range of inSpan)
        found.set(range, bytes.subarray(range.start - start, range.start - start + range.length));
    }),
  );
  return (range) => found.get(range) as Uint8Array;
}

export function check(path: string, bytes: Uint8Array, crc: number, offset: number): void {
  if (crc32c(bytes) !== crc) throw corrupt(path, offset, `checksum mismatch in ${bytes.length} bytes`);
}
