import { RingtideError } from "@ringtide/common";

/**
 * The set of encodings that the encoder may use. Replicas must write identical bytes, so they must encode with the same
 * version. What a version writes never changes. Decoders read all versions.
 *
 * - 1: FLOAT and DOUBLE are stored as decimals or plain.
 * - 2: FLOAT and DOUBLE that are not short decimals may also be packed, if that saves enough space.
 * - 3: the encodings from RUNS on, and version 3 of the data file. It requires cluster version 4.
 */
export type EncoderVersion = 1 | 2 | 3;

export const NEWEST_ENCODER_VERSION: EncoderVersion = 3;

/** Validates a version number. Throws FORMAT_UNKNOWN if this release does not know it. */
export function knownEncoderVersion(version: number): EncoderVersion {
  if (version !== 1 && version !== 2 && version !== 3)
    throw new RingtideError(
      "FORMAT_UNKNOWN",
      `blocks have encoder version ${version}; this release supports versions up to ${NEWEST_ENCODER_VERSION}`,
    );
  return version;
}

/** Returns the newest version that both sides support. `newest` is the peer's newest version; 0 means 1. */
export function commonEncoderVersion(newest: number): EncoderVersion {
  return knownEncoderVersion(Math.min(Math.max(1, newest), NEWEST_ENCODER_VERSION));
}

/** How the values of a column are encoded. Stored as one byte in the block's directory. Codes are never reused. */
export const Encoding = {
  /** Unencoded values: little-endian numbers, packed bits for BOOLEAN, lengths and bytes for TEXT. */
  PLAIN: 0,
  /** All values are equal, and one is stored. Not used for TEXT, where DICTIONARY covers this case. */
  CONSTANT: 1,
  /**
   * Integers or their differences, bit-packed in frames with patches for outliers. For FLOAT and DOUBLE, the bit
   * patterns are packed as integers.
   */
  PACKED: 2,
  /** FLOAT and DOUBLE that are decimals with few digits. */
  DECIMAL: 3,
  /** TEXT with repeated values. */
  DICTIONARY: 4,
  /** Numbers and booleans that rarely change. This and the following encodings need encoder version 3. */
  RUNS: 5,
  /** DOUBLE values that are exact FLOAT values. */
  FLOATS: 6,
  /** INT32 and INT64 values whose differences have a common divisor. */
  MULTIPLES: 7,
  /** DOUBLE values that are multiples of a common step, apart from rounding. */
  SCALED: 8,
  /** Numbers with few distinct values. */
  NUMBER_DICTIONARY: 9,
  /** TEXT and BLOB, compressed with DEFLATE. */
  COMPRESSED: 10,
} as const;
export type Encoding = (typeof Encoding)[keyof typeof Encoding];

/** How the times are encoded. Stored as one byte in the block's header. */
export const TimeEncoding = {
  /** Offsets as float64. */
  PLAIN: 0,
  /** Equal steps from the first to the last time. Both are in the header, so nothing else is stored. */
  REGULAR: 1,
  /** Offsets as packed integers. */
  PACKED: 2,
} as const;

/** Which rows of a column have a value. Stored as one byte in the block's directory. */
export const Presence = { ALL: 0, BITS: 1, NONE: 2 } as const;
