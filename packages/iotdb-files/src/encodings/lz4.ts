import { malformed } from "./input.ts";

/** A length of 15 goes on in the bytes that follow, each up to 255. */
const MORE = 15;
const FULL_BYTE = 255;
/** Shorter repetitions are not worth their place in the format. */
const MIN_REPEATED = 4;
/** Up to this length, a loop is faster than a call that copies. */
const SHORT_BYTES = 64;
/** Most pieces have a few bytes. It is faster to copy this many than to count: what follows overwrites the rest. */
const STRIDE_BYTES = 8;

/**
 * Decompresses a block of LZ4 that makes `size` bytes. Each step has bytes as they are, and then a piece that was there
 * before.
 */
export function decompressLz4(from: Uint8Array, size: number): Uint8Array {
  const out = new Uint8Array(size);
  const [fromView, outView] = [new DataView(from.buffer, from.byteOffset, from.length), new DataView(out.buffer)];
  let length = 0;
  let at = 0;
  while (at < from.length) {
    const token = from[at++] as number;
    let plain = token >>> 4;
    if (plain === MORE) for (let byte = FULL_BYTE; byte === FULL_BYTE; plain += byte) byte = from[at++] ?? 0;
    if (plain > from.length - at || plain > size - length) throw wrong("length", at, from);
    if (plain <= STRIDE_BYTES && at + STRIDE_BYTES <= from.length && length + STRIDE_BYTES <= size)
      copyStride(fromView, at, outView, length);
    else if (plain > SHORT_BYTES) out.set(from.subarray(at, at + plain), length);
    else for (let i = 0; i < plain; i++) out[length + i] = from[at + i] as number;
    at += plain;
    length += plain;
    // The last step has no repetition.
    if (at === from.length) break;
    const distance = (from[at++] as number) | ((from[at++] ?? 0) << 8);
    let repeated = (token & MORE) + MIN_REPEATED;
    if ((token & MORE) === MORE)
      for (let byte = FULL_BYTE; byte === FULL_BYTE; repeated += byte) byte = from[at++] ?? 0;
    if (at > from.length || distance === 0 || distance > length || repeated > size - length)
      throw wrong("repetition", at, from);
    if (repeated <= STRIDE_BYTES && repeated <= distance && length + STRIDE_BYTES <= size)
      copyStride(outView, length - distance, outView, length);
    // The piece may reach into what it makes, so it is copied byte by byte.
    else for (let i = length; i < length + repeated; i++) out[i] = out[i - distance] as number;
    length += repeated;
  }
  if (length !== size) throw malformed(`LZ4: ${length} bytes, not ${size}`);
  return out;
}

function copyStride(from: DataView, at: number, to: DataView, toAt: number): void {
  to.setInt32(toAt, from.getInt32(at, true), true);
  to.setInt32(toAt + 4, from.getInt32(at + 4, true), true);
}

function wrong(what: string, at: number, { length }: Uint8Array) {
  return malformed(`LZ4: a wrong ${what} at byte ${at} of ${length}`);
}
