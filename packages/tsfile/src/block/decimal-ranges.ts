import type { Source } from "../encoding/streams.ts";
import { numbers } from "../loops.ts";
import { type Column, DataType } from "../types.ts";
import type { BlockHeader } from "./header.ts";
import { decodeNarrow } from "./narrow-columns.ts";

/**
 * Decodes the rows [from, to) of a FLOAT or DOUBLE column, without converting the other rows. If the column is not narrow,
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
  if (type !== DataType.DOUBLE && type !== DataType.FLOAT) return undefined;
  const power = decodeNarrow(source, header, column, to);
  if (power === undefined) return undefined;
  const values = new Float64Array(to - from);
  for (let row = from; row < to; row++) values[row - from] = (numbers[row] as number) / power;
  if (type === DataType.DOUBLE) return { type, values, present: undefined };
  return { type, values: new Float32Array(values), present: undefined };
}
