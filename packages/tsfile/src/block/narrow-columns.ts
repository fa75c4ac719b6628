import { type allocateValues, bitsOfByte, pooledValues, presenceBytes, wordsOf } from "../columns.ts";
import { Encoding, Presence } from "../encoding/codes.ts";
import { readBits, scatterPairs } from "../encoding/columns.ts";
import { decodeInt32s, decodeLowWords } from "../encoding/integers.ts";
import { POWERS } from "../encoding/reals.ts";
import type { Source } from "../encoding/streams.ts";
import { takeEncodedTexts } from "../encoding/texts.ts";
import { longs, loops, numbers } from "../loops.ts";
import { type Column, DataType, hasBytes, isBytesType, MAX_BLOCK_ROWS } from "../types.ts";
import type { BlockHeader } from "./header.ts";

/**
 * Decodes the rows before `end` of a narrow column into the shared area `numbers`, and returns a power of ten. A row's
 * value is `numbers[row] / power`, rounded to 32 bits for FLOAT. The next encoding or decoding overwrites the area.
 *
 * Narrow columns are the most common ones. They have no nulls, and are packed integers that fit in 32 bits, or decimals
 * of 32 bits without patches (see encoding/reals.ts). For any other, this returns undefined, and the source must be opened
 * again.
 */
export function decodeNarrow(source: Source, header: BlockHeader, column: number, end: number): number | undefined {
  return header.presence(column) === Presence.ALL ? decodeValues(source, header, column, end) : undefined;
}

/** Like `decodeNarrow`, but returns a whole INT64 column, which may have nulls. It adds up only the low words. */
export function decodeNarrowIntegers(
  source: Source,
  header: BlockHeader,
  column: number,
  allocate: typeof allocateValues,
): Column | undefined {
  const { rows } = header;
  const count = header.count(column);
  if (header.type(column) !== DataType.INT64 || count === 0) return undefined;
  const present = count === rows ? undefined : readBits(source, rows, count);
  if (decodeValues(source, header, column, count) === undefined) return undefined;
  source.finish();
  const values = allocate(DataType.INT64, rows).values as BigInt64Array;
  const words = wordsOf(values);
  loops.widen(0, count);
  words.set(longs.subarray(0, 2 * count));
  if (present !== undefined) scatterPairs(words, present, rows, count);
  return { type: DataType.INT64, values, present };
}

/** The position among the stored values of each row that is being taken. */
const ranks = new Uint32Array(MAX_BLOCK_ROWS);

/**
 * Like `decodeNarrow`, but returns some rows, which ascend strictly, in memory of their own. The column may also have
 * nulls, or be texts that are not compressed.
 */
export function takeNarrow(source: Source, header: BlockHeader, column: number, rows: Uint32Array): Column | undefined {
  const type = header.type(column);
  const encoding = header.encoding(column);
  const presence = header.presence(column);
  if (presence === Presence.NONE || encoding === Encoding.COMPRESSED || rows.length === 0) return undefined;
  const count = header.count(column);
  const bits = presence === Presence.ALL ? undefined : readBits(source, header.rows, count);
  const present = bits && findRanks(bits, rows, count);
  const places = bits === undefined ? rows : ranks.subarray(0, rows.length);
  if (isBytesType(type))
    return { type, values: takeEncodedTexts(source, encoding, count, places, header.textBytes(column)), present };
  const power = decodeValues(source, header, column, Math.min(count, (rows.at(-1) as number) + 1));
  if (power === undefined) return undefined;
  // The rows without a value get this one.
  if (bits !== undefined) numbers[count] = 0;
  const taken = pooledValues(type, rows.length);
  if (taken.type === DataType.INT64) takeIntegers(places, wordsOf(taken.values));
  else if (!hasBytes(taken)) takeQuotients(places, power, taken.values);
  return { type: taken.type, values: taken.values, present } as Column;
}

/** Fills `ranks`, with `count` for a row without a value. Returns the null map of the rows. */
function findRanks(bits: Uint8Array, rows: Uint32Array, count: number): Uint8Array | undefined {
  const present = new Uint8Array(presenceBytes(rows.length));
  let found = 0;
  for (let i = 0, byte = 0, before = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    for (; byte < row >>> 3; byte++) before += bitsOfByte(bits[byte] as number);
    const bit = ((bits[byte] as number) >>> (row & 7)) & 1;
    ranks[i] = bit === 1 ? before + bitsOfByte((bits[byte] as number) & ((1 << (row & 7)) - 1)) : count;
    (present[i >>> 3] as number) |= bit << (i & 7);
    found += bit;
  }
  return found === rows.length ? undefined : present;
}

function takeIntegers(rows: Uint32Array, words: Int32Array): void {
  for (let i = 0; i < rows.length; i++) {
    const value = numbers[rows[i] as number] as number;
    words[2 * i] = value;
    words[2 * i + 1] = value >> 31;
  }
}

function takeQuotients(rows: Uint32Array, power: number, out: { [row: number]: number }): void {
  for (let i = 0; i < rows.length; i++) out[i] = (numbers[rows[i] as number] as number) / power;
}

/** Decodes the stored values before `end`. The source must be after the null map. */
function decodeValues(source: Source, header: BlockHeader, column: number, end: number): number | undefined {
  const count = header.count(column);
  const type = header.type(column);
  const encoding = header.encoding(column);
  if (type === DataType.DOUBLE || type === DataType.FLOAT)
    return encoding === Encoding.DECIMAL ? decodeDigits(source, count, end) : undefined;
  if (encoding !== Encoding.PACKED) return undefined;
  if (type === DataType.INT64) return fitsInt32(header, column) && decodeLowWords(source, count, end) ? 1 : undefined;
  if (type !== DataType.INT32) return undefined;
  decodeInt32s(source, numbers, count, end);
  return 1;
}

function fitsInt32(header: BlockHeader, column: number): boolean {
  const { min, max } = header.statistics(column);
  return Number(min) >= -(2 ** 31) && Number(max) < 2 ** 31;
}

function decodeDigits(source: Source, rows: number, end: number): number | undefined {
  const power = POWERS[source.u8()];
  const isWide = source.u8() !== 0;
  if (power === undefined || isWide || source.u16() !== 0) return undefined;
  decodeInt32s(source, numbers, rows, end);
  return power;
}
