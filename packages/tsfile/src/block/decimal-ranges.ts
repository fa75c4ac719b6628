import { Encoding, Presence } from "../encoding/codes.ts";
import { decodeInt32s } from "../encoding/integers.ts";
import { POWERS } from "../encoding/reals.ts";
import type { Source } from "../encoding/streams.ts";
import { FRAME_VALUES, numbers } from "../loops.ts";
import { type Column, DataType } from "../types.ts";
import type { BlockHeader } from "./header.ts";

/**
 * Decodes the rows [from, to) of a column, without the frames after them and without converting the other rows. It does
 * so only for the most common form, which is decimals of 32 bits without nulls or patches (see encoding/reals.ts). For any other
 * it returns undefined, and the source must be opened again.
 */
export function decodeDecimalRange(
  source: Source,
  header: BlockHeader,
  column: number,
  from: number,
  to: number,
): Column | undefined {
  const type = header.type(column);
  const isReal = type === DataType.DOUBLE || type === DataType.FLOAT;
  if (!isReal || header.encoding(column) !== Encoding.DECIMAL || header.presence(column) !== Presence.ALL)
    return undefined;
  const power = POWERS[source.u8()];
  const isWide = source.u8() !== 0;
  if (power === undefined || isWide || source.u16() !== 0) return undefined;
  // The frames begin after as many values as the order of the differences.
  const order = source.bytes[source.at] ?? 0;
  decodeInt32s(
    source,
    numbers,
    Math.min(header.rows, order + FRAME_VALUES * Math.ceil(Math.max(0, to - order) / FRAME_VALUES)),
  );
  const values = new Float64Array(to - from);
  for (let row = from; row < to; row++) values[row - from] = (numbers[row] as number) / power;
  if (type === DataType.DOUBLE) return { type, values, present: undefined };
  return { type, values: new Float32Array(values), present: undefined };
}
