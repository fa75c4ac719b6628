import { crc32c as nativeCrc32c } from "@node-rs/crc32";
import { RingtideError } from "./errors.ts";

/** A power of 2. The devices of one insert should fit, because a node reads their names more than once. */
const SLOTS = 16_384;
/** Longer strings are not cached. */
const MAX_LENGTH = 128;

/**
 * Caches short decoded ASCII strings. Device and series names repeat in every write and response. A cached name needs
 * no decoding, and equal names share one string, which speeds up map lookups.
 */
class NameCache {
  readonly #kept: string[] = new Array(SLOTS).fill("");
  readonly #hashes = new Int32Array(SLOTS);
  /** An argument list of each length for `String.fromCharCode`, which is faster than a decoder for short strings. */
  readonly #units: number[][] = Array.from({ length: MAX_LENGTH + 1 }, (_, length) => new Array(length).fill(0));

  /** Returns the string for `length` bytes of UTF-8. Throws FRAME_MALFORMED for invalid bytes. */
  text(bytes: Uint8Array, at: number, length: number): string {
    const units = this.#units[length];
    if (units === undefined) return utf8Text(bytes.subarray(at, at + length));
    let hash = length;
    let bits = 0;
    for (let i = 0; i < length; i++) {
      const byte = bytes[at + i] as number;
      hash = Math.imul(hash ^ byte, 0x01000193);
      bits |= byte;
    }
    if (bits > 0x7f) return utf8Text(bytes.subarray(at, at + length));
    const slot = (hash ^ (hash >>> 15)) & (SLOTS - 1);
    // Comparing the hashes first saves reading a string that is probably not in the CPU's cache.
    if (this.#hashes[slot] === hash && isTextOf(this.#kept[slot] as string, bytes, at, length))
      return this.#kept[slot] as string;
    for (let i = 0; i < length; i++) units[i] = bytes[at + i] as number;
    const text = String.fromCharCode.apply(undefined, units);
    this.#kept[slot] = text;
    this.#hashes[slot] = hash;
    return text;
  }
}

function isTextOf(text: string, bytes: Uint8Array, at: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[at + i]) return false;
  return true;
}

/** Up to this length, a loop is faster than calling native code. */
const SHORT_BYTES = 128;

/** The CRC of each byte (Castagnoli's polynomial, reflected). */
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ 0x82f63b78;
  return crc;
});

/** Returns the unsigned CRC-32C of `bytes`. Pass the CRC of preceding bytes as `before` to continue it. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  if (bytes.length > SHORT_BYTES) return nativeCrc32c(bytes, before);
  let crc = ~before;
  for (let i = 0; i < bytes.length; i++) crc = (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

const utf8Encoder = new TextEncoder();
/** Longer strings are encoded separately, because reserving three bytes per UTF-16 unit would waste memory. */
const NAME_LENGTH = 1024;
/** The maximum number of UTF-8 bytes per UTF-16 unit. */
const UTF8_BYTES_PER_UNIT = 3;
const utf8Decoder = new TextDecoder("utf-8", { fatal: true });
/** Up to this length, a loop is faster than calling the encoder. */
const SHORT_LENGTH = 64;
const names = new NameCache();

export function utf8Bytes(text: string): Uint8Array {
  return utf8Encoder.encode(text);
}

/** Decodes UTF-8. Throws FRAME_MALFORMED for invalid bytes. */
export function utf8Text(bytes: Uint8Array): string {
  try {
    return utf8Decoder.decode(bytes);
  } catch {
    throw new RingtideError("FRAME_MALFORMED", "bytes are not valid UTF-8");
  }
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const out = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** Up to this length, a loop is faster than creating two views. */
const LOOP_BYTES = 512;

/** Copies the bytes [start, end) of `source` to position `at` of `target`. */
export function copyRange(source: DataView, start: number, end: number, target: DataView, at: number): void {
  const length = end - start;
  if (length > LOOP_BYTES) {
    bytesIn(target, at, length).set(bytesIn(source, start, length));
    return;
  }
  let i = 0;
  for (; i + 4 <= length; i += 4) target.setInt32(at + i, source.getInt32(start + i, true), true);
  for (; i < length; i++) target.setUint8(at + i, source.getUint8(start + i));
}

/** Like `copyRange`, for byte arrays. For a few bytes, a loop is faster than creating a view. */
export function copyBytes(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): void {
  if (to - from > 48) target.set(source.subarray(from, to), at);
  else for (let i = from; i < to; i++) target[at + i - from] = source[i] as number;
}

/** Returns `length` bytes of a view, without copying them. */
export function bytesIn(view: DataView, at: number, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + at, length);
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** The two ASCII digits of each byte. */
const HEX_PAIRS = new Uint16Array(
  utf8Bytes(Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0")).join("")).slice().buffer,
);

/** Encodes bytes as two hexadecimal digits each. */
export function hexText(bytes: Uint8Array): string {
  const pairs = new Uint16Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) pairs[i] = HEX_PAIRS[bytes[i] as number] as number;
  return utf8Text(new Uint8Array(pairs.buffer));
}

/** The reverse of `hexText`. */
export function hexBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length >>> 1);
  for (let i = 0; i < bytes.length; i++) bytes[i] = 16 * digitAt(text, 2 * i) + digitAt(text, 2 * i + 1);
  return bytes;
}

/** The low four bits of a hexadecimal letter, in either case, are 9 less than its value. */
function digitAt(text: string, at: number): number {
  const code = text.charCodeAt(at);
  return (code & 15) + (code > 0x39 ? 9 : 0);
}

/** Returns false if the string is not pure ASCII. The bytes from `at` on are then undefined. */
function writeAscii(text: string, into: Uint8Array, at: number): boolean {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return false;
    into[at + i] = unit;
  }
  return true;
}

/** Builds a binary message from fixed-width little-endian integers and length-prefixed bytes and strings. */
export class ByteWriter {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  constructor(initialBytes = 256) {
    this.#bytes = new Uint8Array(initialBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get length(): number {
    return this.#length;
  }

  /** The buffer that has the bytes written so far. A later write may move on to a larger one. */
  get memory(): DataView {
    return this.#view;
  }

  /** Reserves space. This may replace `#bytes` and `#view`, so read them only afterward. */
  #reserve(extra: number): number {
    const at = this.#length;
    const needed = at + extra;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
      this.#view = new DataView(grown.buffer);
    }
    this.#length = needed;
    return at;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#view.setUint8(at, value);
    return this;
  }
  u16(value: number): this {
    const at = this.#reserve(2);
    this.#view.setUint16(at, value, true);
    return this;
  }
  u32(value: number): this {
    const at = this.#reserve(4);
    this.#view.setUint32(at, value, true);
    return this;
  }
  /** A safe integer ≥ 0, as 8 bytes. */
  u53(value: number): this {
    const at = this.#reserve(8);
    this.#view.setUint32(at, value >>> 0, true);
    this.#view.setUint32(at + 4, Math.floor(value / 4294967296), true);
    return this;
  }
  /** A safe integer ≥ 0, in groups of seven bits, lowest first (LEB128). */
  varint(value: number): this {
    let rest = value;
    // Division is slow, but a shift takes only 32 bits.
    for (; rest > 0x7f; rest = rest < 2 ** 31 ? rest >> 7 : Math.floor(rest / 128)) this.u8(rest | 0x80);
    return this.u8(rest);
  }
  i64(value: bigint): this {
    const at = this.#reserve(8);
    this.#view.setBigInt64(at, value, true);
    return this;
  }
  f32(value: number): this {
    const at = this.#reserve(4);
    this.#view.setFloat32(at, value, true);
    return this;
  }
  f64(value: number): this {
    const at = this.#reserve(8);
    this.#view.setFloat64(at, value, true);
    return this;
  }
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }
  /** Appends the bytes [start, end) of `source`. */
  copy(source: DataView, start: number, end: number): this {
    const at = this.#reserve(end - start);
    copyRange(source, start, end, this.#view, at);
    return this;
  }
  /** u32 length, then the bytes. */
  bytes(bytes: Uint8Array): this {
    return this.u32(bytes.length).raw(bytes);
  }
  /** u32 length, then UTF-8. */
  text(text: string): this {
    if (text.length > NAME_LENGTH) return this.bytes(utf8Bytes(text));
    const at = this.#reserve(4 + UTF8_BYTES_PER_UNIT * text.length);
    if (text.length <= SHORT_LENGTH && writeAscii(text, this.#bytes, at + 4)) {
      this.#view.setUint32(at, text.length, true);
      this.#length = at + 4 + text.length;
      return this;
    }
    // Encoding in place is 10x as fast as allocating a buffer per name.
    const { written } = utf8Encoder.encodeInto(text, this.#bytes.subarray(at + 4));
    this.#view.setUint32(at, written, true);
    this.#length = at + 4 + written;
    return this;
  }
  /** Overwrites an earlier u32, for a length that is known only later. */
  patchU32(at: number, value: number): void {
    this.#view.setUint32(at, value, true);
  }
  /** Returns a view of the written bytes, valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }
  /** Returns a copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }
}

/** Reads what ByteWriter wrote. A read past the end or an impossible count throws FRAME_MALFORMED with the offset. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #what: string;
  #at = 0;

  /** `what` names the message in errors. */
  constructor(bytes: Uint8Array, what: string) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#what = what;
  }

  get offset(): number {
    return this.#at;
  }
  /** All bytes of the message. */
  get memory(): DataView {
    return this.#view;
  }
  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  fail(problem: string): never {
    throw new RingtideError(
      "FRAME_MALFORMED",
      `${this.#what}: ${problem} at byte ${this.#at} of ${this.#bytes.length}`,
    );
  }

  #take(count: number): number {
    const at = this.#at;
    if (count > this.#bytes.length - at) this.fail(`${count} bytes expected`);
    this.#at = at + count;
    return at;
  }

  u8(): number {
    return this.#view.getUint8(this.#take(1));
  }
  u16(): number {
    return this.#view.getUint16(this.#take(2), true);
  }
  u32(): number {
    return this.#view.getUint32(this.#take(4), true);
  }
  u53(): number {
    const at = this.#take(8);
    const high = this.#view.getUint32(at + 4, true);
    if (high > 0x1fffff) this.fail("integer above 2^53");
    return high * 4294967296 + this.#view.getUint32(at, true);
  }
  /** Reads at most 49 bits. */
  varint(): number {
    for (let value = 0, factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.u8();
      value += (byte & 0x7f) * factor;
      if (byte <= 0x7f) return value;
    }
    return this.fail("integer above 2^49");
  }
  i64(): bigint {
    return this.#view.getBigInt64(this.#take(8), true);
  }
  f32(): number {
    return this.#view.getFloat32(this.#take(4), true);
  }
  f64(): number {
    return this.#view.getFloat64(this.#take(8), true);
  }
  skip(count: number): void {
    this.#take(count);
  }
  /** A view of the next `count` bytes. */
  raw(count: number): Uint8Array {
    const at = this.#take(count);
    return this.#bytes.subarray(at, at + count);
  }
  bytes(): Uint8Array {
    return this.raw(this.u32());
  }
  text(): string {
    const length = this.u32();
    return length === 0 ? "" : names.text(this.#bytes, this.#take(length), length);
  }
  /**
   * Reads a u32 count of items of at least `minBytesEach` bytes each. Throws if the remaining bytes cannot hold that
   * many, so that a bad count causes no allocation.
   */
  count(minBytesEach: number): number {
    const count = this.u32();
    if (count * minBytesEach > this.remaining) this.fail(`impossible count of ${count} items`);
    return count;
  }
  end(): void {
    if (this.remaining !== 0) this.fail(`${this.remaining} trailing bytes`);
  }
}

/** Returns the array, or a longer copy of it that has at least this length. */
export function withRoom(numbers: Uint32Array, length: number): Uint32Array {
  if (length <= numbers.length) return numbers;
  const larger = new Uint32Array(Math.max(length, Math.ceil(1.25 * numbers.length) + 8));
  larger.set(numbers);
  return larger;
}
