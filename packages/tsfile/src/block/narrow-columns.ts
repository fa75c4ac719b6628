import { Encoding, Presence } from "../encoding/codes.ts";
import { decodeInt32s, decodeLowWords } from "../encoding/integers.ts";
import { POWERS } from "../encoding/reals.ts";
import type { Source } from "../encoding/streams.ts";
import { numbers } from "../loops.ts";
import { DataType } from "../types.ts";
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
  if (header.presence(column) !== Presence.ALL) return undefined;
  const type = header.type(column);
  const encoding = header.encoding(column);
  if (type === DataType.DOUBLE || type === DataType.FLOAT)
    return encoding === Encoding.DECIMAL ? decodeDigits(source, header.rows, end) : undefined;
  if (encoding !== Encoding.PACKED) return undefined;
  if (type === DataType.INT64)
    return fitsInt32(header, column) && decodeLowWords(source, header.rows, end) ? 1 : undefined;
  if (type !== DataType.INT32) return undefined;
  decodeInt32s(source, numbers, header.rows, end);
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
