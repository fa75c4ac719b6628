import { bytesOf, type FixedValues, wordsOf } from "../columns.ts";
import { Encoding } from "./codes.ts";
import { decodeFloats, encodeFloats } from "./floats.ts";
import { decodeInt32s, decodeInt64s, encodeInt32s, encodeInt64s } from "./integers.ts";
import { decodeMultiples, encodeMultiples } from "./multiples.ts";
import type { NumericValues, ReadNested, WriteNested } from "./nested.ts";
import { decodeDictionary, encodeDictionary } from "./number-dictionary.ts";
import { areDecimals, decimalUnitAt, decodeDecimals, encodeDecimals, encodeReals } from "./reals.ts";
import { decodeRuns, encodeRuns } from "./runs.ts";
import { decodeScaled, encodeScaled } from "./scaled.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Chooses the encoding of numbers and booleans. The choice is part of an encoder version: it must never change for a
 * version that has been released.
 */

/**
 * The encodings to choose from. Each tier includes those before it. Nested values have a lower tier than the encoding
 * that holds them, which limits the depth.
 */
export const Tier = {
  /** PLAIN, CONSTANT, DECIMAL, and PACKED for integers. */
  DECIMALS: 0,
  /** PACKED for FLOAT and DOUBLE. */
  REALS: 1,
  /** FLOATS, MULTIPLES, SCALED and NUMBER_DICTIONARY. */
  PATTERNS: 2,
  RUNS: 3,
} as const;
export type Tier = (typeof Tier)[keyof typeof Tier];

/** If the encoded values take at most this share of their plain size, neither floats nor packed bits are tried. */
const SMALL = 1 / 4;
/** An encoding replaces a simpler one only if it saves an eighth, because simpler ones are read faster. */
const WORTHWHILE = 7 / 8;
/** With fewer values or bytes, the search for a pattern costs more than it can save. */
const MIN_PATTERN_VALUES = 32;
const MIN_PATTERN_BYTES = 48;
/** SCALED replaces DECIMAL only if its step is several units of the last digit. */
const MIN_STEP_UNITS = 3.5;

/** The best encoding so far. Its bytes are at the end of the sink, except for PLAIN, which is written last. */
class Choice {
  encoding: Encoding = Encoding.PLAIN;
  sizeBytes: number;
  readonly #sink: Sink;
  readonly #start: number;

  constructor(sink: Sink, plainBytes: number) {
    this.#sink = sink;
    this.#start = sink.length;
    this.sizeBytes = plainBytes;
  }

  /** The size up to which another encoding is better. */
  get maxBytes(): number {
    return this.sizeBytes * WORTHWHILE;
  }

  /** Takes the bytes that were just appended if they are at most `maxBytes`, and otherwise removes them. */
  offer(encoding: Encoding, maxBytes = this.maxBytes): boolean {
    const sink = this.#sink;
    const end = this.#start + (this.encoding === Encoding.PLAIN ? 0 : this.sizeBytes);
    const sizeBytes = sink.length - end;
    if (sizeBytes > maxBytes) {
      sink.length = end;
      return false;
    }
    if (end > this.#start) sink.remove(this.#start, end);
    this.encoding = encoding;
    this.sizeBytes = sizeBytes;
    return true;
  }
}

function isReal(values: FixedValues): values is Float64Array | Float32Array {
  return values instanceof Float64Array || values instanceof Float32Array;
}

/** Writes all values in the encoding of the tier that suits them best, and returns that encoding. */
export function encodeFixed(sink: Sink, values: FixedValues, tier: Tier): Encoding {
  if (isConstant(values)) {
    sink.raw(bytesOf(values).subarray(0, values.BYTES_PER_ELEMENT));
    return Encoding.CONSTANT;
  }
  const start = sink.length;
  const plainBytes = values instanceof Uint8Array ? (values.length + 7) >>> 3 : values.byteLength;
  const choice = new Choice(sink, plainBytes);
  const usual = encodeUsual(sink, values);
  if (usual !== undefined) choice.offer(usual, plainBytes - 1);
  if (tier >= Tier.PATTERNS && values.length >= MIN_PATTERN_VALUES && choice.sizeBytes >= MIN_PATTERN_BYTES) {
    if (tier === Tier.RUNS && encodeRuns(sink, values, writeRunValues) && choice.offer(Encoding.RUNS))
      return Encoding.RUNS;
    const unit = choice.encoding === Encoding.DECIMAL ? decimalUnitAt(sink, start) : 0;
    if (!(values instanceof Uint8Array)) offerPatterns(sink, values, choice, unit);
  }
  const triesBits = tier >= Tier.REALS && isReal(values) && choice.sizeBytes > SMALL * plainBytes;
  if (triesBits && encodeReals(sink, values, choice.maxBytes)) choice.offer(Encoding.PACKED);
  if (choice.encoding === Encoding.PLAIN) writePlain(sink, values);
  return choice.encoding;
}

/** Like encodeFixed, for a block that is sent to one reader and not stored. Numbers that pack poorly are left plain. */
export function encodeFixedQuickly(sink: Sink, values: FixedValues): Encoding {
  if (!isReal(values) || isConstant(values) || areDecimals(values)) return encodeFixed(sink, values, Tier.DECIMALS);
  writePlain(sink, values);
  return Encoding.PLAIN;
}

/** Tries the usual encoding of the type. Returns undefined when it wrote nothing. */
function encodeUsual(sink: Sink, values: FixedValues): Encoding | undefined {
  if (values instanceof Uint8Array) return undefined;
  if (isReal(values)) return encodeDecimals(sink, values) ? Encoding.DECIMAL : undefined;
  if (values instanceof Int32Array) encodeInt32s(sink, values, values.length);
  else encodeInt64s(sink, wordsOf(values), values.length);
  return Encoding.PACKED;
}

/**
 * Each of these encoders rejects unsuitable values after a small sample. `unit` is the value of the last digit if the
 * values are decimals, and otherwise 0.
 */
function offerPatterns(sink: Sink, values: NumericValues, choice: Choice, unit: number): void {
  if (values instanceof Float64Array) {
    // Integers are often exact floats, but take no less space as such.
    const triesFloats = unit !== 1 && choice.sizeBytes > SMALL * values.byteLength;
    if (triesFloats && encodeFloats(sink, values, writeSimple)) choice.offer(Encoding.FLOATS);
    if (encodeScaled(sink, values, MIN_STEP_UNITS * unit, choice.maxBytes)) choice.offer(Encoding.SCALED);
  } else if (!(values instanceof Float32Array) && encodeMultiples(sink, values)) choice.offer(Encoding.MULTIPLES);
  if (encodeDictionary(sink, values, choice.maxBytes, writeSimple)) choice.offer(Encoding.NUMBER_DICTIONARY);
}

function nestedWriter(tier: Tier): WriteNested {
  return (sink, values) => {
    const at = sink.reserve(1);
    const encoding = encodeFixed(sink, values, tier);
    sink.bytes[at] = encoding;
  };
}

function nestedReader(tier: Tier): ReadNested {
  return (source, out, count) => decodeFixed(source, source.u8(), out, count, tier);
}

const writeRunValues = nestedWriter(Tier.PATTERNS);
const readRunValues = nestedReader(Tier.PATTERNS);
const writeSimple = nestedWriter(Tier.REALS);
const readSimple = nestedReader(Tier.REALS);

/** True when there are two or more values and all have the same bits. */
function isConstant(values: FixedValues): boolean {
  if (values.length < 2) return false;
  const units = values instanceof Uint8Array ? values : wordsOf(values);
  const perValue = units.length / values.length;
  for (let i = perValue; i < units.length; i++) if (units[i] !== units[i - perValue]) return false;
  return true;
}

/** Booleans take one bit each, least significant first. */
function writePlain(sink: Sink, values: FixedValues): void {
  if (!(values instanceof Uint8Array)) {
    sink.raw(bytesOf(values));
    return;
  }
  const size = (values.length + 7) >>> 3;
  const at = sink.reserve(size);
  for (let b = 0; b < size; b++) {
    let byte = 0;
    const end = Math.min(values.length, 8 * b + 8);
    for (let i = 8 * b; i < end; i++) byte |= (values[i] as number) << (i & 7);
    sink.bytes[at + b] = byte;
  }
}

/** Reads `count` values into the beginning of `out`. */
export function decodeFixed(source: Source, encoding: number, out: FixedValues, count: number, tier: Tier): void {
  if (encoding === Encoding.RUNS && tier === Tier.RUNS) decodeRuns(source, out, count, readRunValues);
  else if (out instanceof Uint8Array) decodeBooleans(source, encoding, out, count);
  else if (encoding === Encoding.PLAIN) copyPlain(source, out, count * out.BYTES_PER_ELEMENT);
  else if (encoding === Encoding.CONSTANT) fillConstant(source, out, count);
  else if (encoding === Encoding.PACKED && out.BYTES_PER_ELEMENT === 4) decodeInt32s(source, wordsOf(out), count);
  else if (encoding === Encoding.PACKED) decodeInt64s(source, wordsOf(out), count);
  else if (encoding === Encoding.DECIMAL && isReal(out)) decodeDecimals(source, out, count);
  else if (tier >= Tier.PATTERNS) decodePattern(source, encoding, out, count);
  else throw source.unknownEncoding(encoding);
}

function decodePattern(source: Source, encoding: number, out: NumericValues, count: number): void {
  if (encoding === Encoding.NUMBER_DICTIONARY) decodeDictionary(source, out, count, readSimple);
  else if (encoding === Encoding.FLOATS && out instanceof Float64Array) decodeFloats(source, out, count, readSimple);
  else if (encoding === Encoding.SCALED && out instanceof Float64Array) decodeScaled(source, out, count);
  else if (encoding === Encoding.MULTIPLES && !isReal(out)) decodeMultiples(source, out, count);
  else throw source.unknownEncoding(encoding);
}

/** Up to this size, copying word by word is faster than creating a view. */
const SHORT_BYTES = 64;

function copyPlain(source: Source, out: NumericValues, byteCount: number): void {
  if (byteCount > SHORT_BYTES) {
    bytesOf(out).set(source.raw(byteCount));
    return;
  }
  const words = wordsOf(out);
  const at = source.take(byteCount);
  for (let i = 0; 4 * i < byteCount; i++) words[i] = source.view.getInt32(at + 4 * i, true);
}

function decodeBooleans(source: Source, encoding: number, out: Uint8Array, count: number): void {
  if (encoding === Encoding.PLAIN) decodeBits(source, out, count);
  else if (encoding !== Encoding.CONSTANT) throw source.unknownEncoding(encoding);
  else {
    const value = source.u8();
    if (value > 1) throw source.malformed(`invalid BOOLEAN value ${value}`);
    out.fill(value, 0, count);
  }
}

/** Copies words instead of numbers, because a NaN need not keep its bits as a number. */
function fillConstant(source: Source, out: NumericValues, count: number): void {
  const words = wordsOf(out);
  const low = source.i32();
  if (out.BYTES_PER_ELEMENT === 4) {
    words.fill(low, 0, count);
    return;
  }
  const high = source.i32();
  for (let i = 0; i < 2 * count; i += 2) {
    words[i] = low;
    words[i + 1] = high;
  }
}

function decodeBits(source: Source, out: Uint8Array, count: number): void {
  const bits = source.raw((count + 7) >>> 3);
  for (let i = 0; i < count; i++) out[i] = ((bits[i >>> 3] as number) >>> (i & 7)) & 1;
  if ((count & 7) !== 0 && (bits[bits.length - 1] as number) >>> (count & 7) !== 0)
    throw source.malformed("bits past the last value");
}
