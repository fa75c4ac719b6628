import { crc32c } from "../bytes.ts";

/** Reads numbers and byte strings in LevelDB's encoding. Throws RangeError past the end. */
export class VarintReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new RangeError("a number or string is truncated");
    return byte;
  }

  /** A number with 7 bits in each byte, the lowest bits first. Exact up to 2^53. */
  number(): number {
    let number = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.byte();
      number += (byte & 127) * factor;
      if (byte < 128) return number;
    }
  }

  bytes(length: number): Uint8Array {
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw new RangeError("a number or string is truncated");
    return this.#bytes.subarray(start, this.#at);
  }
}

// The format of LevelDB's logs, which its MANIFEST has too. A log has blocks of 32 KiB with records. A record has a
// masked CRC32C (4 bytes), a length (2), a type (1) and the payload. A write is one record (full) or several (first,
// middle …, last). If fewer than 7 bytes are left in a block, they are padding.
const BLOCK_BYTES = 32768;
const HEADER_BYTES = 7;
const LENGTH_BITS = 16;
const TYPE_FULL = 1;
const TYPE_FIRST = 2;
const TYPE_LAST = 4;
/** Castagnoli's polynomial, reflected. */
const POLYNOMIAL = 0x82f63b78;

/** A checksum in the form in which LevelDB stores it. */
export function maskedCrc(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

function unmasked(stored: number): number {
  const rotated = (stored - 0xa282ead8) >>> 0;
  return ((rotated >>> 17) | (rotated << 15)) >>> 0;
}

export interface LogContent {
  /** The complete writes, reassembled from their records. */
  readonly batches: readonly Uint8Array[];
  /** The offset of damage that a crash cannot explain. `batches` holds only the writes before it. */
  readonly damagedAt: number | undefined;
}

/**
 * Reads a log up to its end or its first invalid record. That record counts as damaged if intact ones follow, or if
 * flipping one bit would make it valid. Otherwise it is an unsynced write torn by a crash.
 */
export function readLog(log: Uint8Array): LogContent {
  const batches: Uint8Array[] = [];
  let parts: Uint8Array[] = [];
  let at = 0;
  while (at + HEADER_BYTES <= log.length) {
    const leftInBlock = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (leftInBlock < HEADER_BYTES) {
      at += leftInBlock;
      continue;
    }
    if (!isRecord(log, at)) {
      const isDamaged = hasBatchFrom(log, at + 1) || isOneBitOff(log, at);
      return { batches, damagedAt: isDamaged ? at : undefined };
    }
    const type = log[at + 6];
    const end = at + HEADER_BYTES + lengthAt(log, at);
    if (type === TYPE_FULL || type === TYPE_FIRST) parts = [];
    parts.push(log.subarray(at + HEADER_BYTES, end));
    if (type === TYPE_FULL || type === TYPE_LAST)
      batches.push(parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts));
    at = end;
  }
  return { batches, damagedAt: undefined };
}

/** Tries every offset, because the damage may be in a length field. */
function hasBatchFrom(log: Uint8Array, start: number): boolean {
  for (let at = start; at + HEADER_BYTES <= log.length; at++) {
    const type = log[at + 6];
    if ((type === TYPE_FULL || type === TYPE_FIRST) && isRecord(log, at)) return true;
  }
  return false;
}

function isRecord(log: Uint8Array, at: number, length = lengthAt(log, at)): boolean {
  const type = log[at + 6] as number;
  if (type < TYPE_FULL || type > TYPE_LAST || !fits(log, at, length)) return false;
  return maskedCrc(log.subarray(at + 6, at + HEADER_BYTES + length)) === crcAt(log, at);
}

function fits(log: Uint8Array, at: number, length: number): boolean {
  const end = at + HEADER_BYTES + length;
  return end <= at - (at % BLOCK_BYTES) + BLOCK_BYTES && end <= log.length;
}

/**
 * True if flipping one bit would make the record valid. The disk must then have flipped it, because a crash leaves a
 * record with a missing or zeroed end. For the same reason, a bit does not count if only zeros follow it.
 */
function isOneBitOff(log: Uint8Array, at: number): boolean {
  const length = lengthAt(log, at);
  for (let bit = 0; bit < LENGTH_BITS; bit++) if (isRecord(log, at, length ^ (1 << bit))) return true;
  if (!fits(log, at, length)) return false;
  const body = log.subarray(at + 6, at + HEADER_BYTES + length);
  if (isOneBit(maskedCrc(body) ^ crcAt(log, at))) return true;
  // The effect of a changed bit on the checksum depends only on how many bits follow it.
  const difference = (crc32c(body) ^ unmasked(crcAt(log, at))) >>> 0;
  let effect = POLYNOMIAL;
  for (let byte = body.length - 1; byte >= 0; byte--) {
    for (let bit = 7; bit >= 0; bit--) {
      if (effect === difference) return log.subarray(at + 6 + byte).some((value) => value !== 0);
      effect = ((effect >>> 1) ^ (effect & 1 ? POLYNOMIAL : 0)) >>> 0;
    }
  }
  return false;
}

function isOneBit(value: number): boolean {
  return value !== 0 && (value & (value - 1)) === 0;
}

function crcAt(log: Uint8Array, at: number): number {
  return new DataView(log.buffer, log.byteOffset + at, 4).getUint32(0, true);
}

function lengthAt(log: Uint8Array, at: number): number {
  return (log[at + 4] as number) | ((log[at + 5] as number) << 8);
}
