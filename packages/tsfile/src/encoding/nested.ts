import type { FixedValues } from "../columns.ts";
import type { Sink, Source } from "./streams.ts";

/*
 * Some encodings reduce a column to fewer or narrower values, and leave those to another encoding. Layout of such nested
 * values: u8 encoding, then the values in that encoding.
 */

export type NumericValues = Exclude<FixedValues, Uint8Array>;
export type WriteNested = (sink: Sink, values: FixedValues) => void;
/** Reads `count` values into the beginning of `out`. */
export type ReadNested = (source: Source, out: FixedValues, count: number) => void;

/** The number of 32-bit words in a value. 1 for BOOLEAN, whose values are single bytes. */
export function wordsPerValue(values: FixedValues): number {
  return values.BYTES_PER_ELEMENT === 8 ? 2 : 1;
}

/** Returns a view of `count` values at the start of `buffer`, with the same type as `values`. */
export function valuesLike<T extends FixedValues>(values: T, buffer: ArrayBuffer, count: number): T {
  return new (values.constructor as new (buffer: ArrayBuffer, offset: number, count: number) => T)(buffer, 0, count);
}
