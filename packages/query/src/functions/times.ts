import { type Column, type ColumnBatch, DataType, emptyColumn, type TimeVector } from "@ringtide/tsfile";
import { halvesOf } from "./numbers.ts";

/** Returns the timestamps of the rows as an INT64 column. */
export function timeColumn({ rows, times }: ColumnBatch): Column {
  if (times === undefined) return emptyColumn(DataType.INT64, rows);
  return { type: DataType.INT64, values: ticksOf(times), present: undefined };
}

/** Writes 32-bit halves, because a BigInt per row is slow. */
function ticksOf({ base, offsets }: TimeVector): BigInt64Array {
  const ticks = new BigInt64Array(offsets.length);
  const halves = halvesOf(ticks);
  // The low half of an era's start is 0.
  const high = Number(base >> 32n);
  for (let i = 0; i < offsets.length; i++) {
    const offset = offsets[i] as number;
    halves[i * 2] = offset;
    halves[i * 2 + 1] = high + Math.floor(offset / 2 ** 32);
  }
  return ticks;
}
