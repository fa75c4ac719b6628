import { malformed } from "./input.ts";

/** A length of 15 continues in the following bytes, each of which adds up to 255. */
const MORE = 15;
const FULL_BYTE = 255;
/** The format's minimum match length. */
const MIN_REPEATED = 4;
/** Up to this length, a loop copies faster than a call. */
const SHORT_BYTES = 64;
/** Most copies are short, and copying a fixed 8 bytes is faster than counting. Later output overwrites the excess. */
const STRIDE_BYTES = 8;

/** Decompresses an LZ4 block of `size` uncompressed bytes. Each sequence has literals followed by a match. */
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
    // The last sequence has no match.
    if (at === from.length) break;
    const distance = (from[at++] as number) | ((from[at++] ?? 0) << 8);
    let repeated = (token & MORE) + MIN_REPEATED;
    if ((token & MORE) === MORE)
      for (let byte = FULL_BYTE; byte === FULL_BYTE; repeated += byte) byte = from[at++] ?? 0;
    if (at > from.length || distance === 0 || distance > length || repeated > size - length)
      throw wrong("match", at, from);
    if (repeated <= STRIDE_BYTES && repeated <= distance && length + STRIDE_BYTES <= size)
      copyStride(outView, length - distance, outView, length);
    // The match may overlap its own output, so copy byte by byte.
    else for (let i = length; i < length + repeated; i++) out[i] = out[i - distance] as number;
    length += repeated;
  }
  if (length !== size) throw malformed(`LZ4: decompressed to ${length} bytes instead of ${size}`);
  return out;
}

function copyStride(from: DataView, at: number, to: DataView, toAt: number): void {
  to.setInt32(toAt, from.getInt32(at, true), true);
  to.setInt32(toAt + 4, from.getInt32(at + 4, true), true);
}

function wrong(what: string, at: number, { length }: Uint8Array) {
  return malformed(`LZ4: invalid ${what} at byte ${at} of ${length}`);
}
