import { RingtideError } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import type { Input } from "../encodings/input.ts";
import type { Known } from "../encodings/values.ts";

/** A type of IoTDB. */
export interface FileType {
  readonly name: string;
  /** What its values become here. Undefined: nothing can hold them. */
  readonly own: DataType | undefined;
  /** What its statistics have behind count and times: bytes, and texts with their lengths. */
  readonly statisticsBytes: number;
  readonly statisticsTexts: number;
}

function type(name: string, own: DataType | undefined, statisticsBytes: number, statisticsTexts = 0): FileType {
  return { name, own, statisticsBytes, statisticsTexts };
}

/** By IoTDB's numbers. VECTOR is the type of the times of aligned series. */
const TYPES: Readonly<Record<number, FileType>> = {
  0: type("BOOLEAN", DataType.BOOLEAN, 10),
  1: type("INT32", DataType.INT32, 24),
  2: type("INT64", DataType.INT64, 40),
  3: type("FLOAT", DataType.FLOAT, 24),
  4: type("DOUBLE", DataType.DOUBLE, 40),
  5: type("TEXT", DataType.TEXT, 0, 2),
  6: type("VECTOR", undefined, 0),
  8: type("TIMESTAMP", DataType.INT64, 40),
  9: type("DATE", DataType.INT32, 24),
  10: type("BLOB", DataType.BLOB, 0),
  11: type("STRING", DataType.TEXT, 0, 4),
  12: type("OBJECT", undefined, 0),
};

export function readType(input: Input): FileType {
  const code = input.byte();
  const found = TYPES[code];
  if (found === undefined) throw new RingtideError("FORMAT_UNKNOWN", `data type ${code} is not known`);
  return found;
}

/** What a file says of the points of a page or chunk. TsFiles have no checksums, so this is all that shows damage. */
export interface Statistics extends Known {
  readonly count: number;
  /** See `markOf`. */
  readonly timesMark: number;
}

/** Stands for the first and the last time, in the room of one number. */
export function markOf(first: bigint, last: bigint): number {
  return Number(BigInt.asUintN(52, 3n * first + last));
}

export function readStatistics(input: Input, { own, statisticsBytes, statisticsTexts }: FileType): Statistics {
  const count = input.varint();
  const timesMark = markOf(input.big(64), input.big(64));
  const { buffer, byteOffset } = input.bytes(statisticsBytes);
  for (let i = 0; i < statisticsTexts; i++) input.bytes(input.int32());
  const view = new DataView(buffer, byteOffset);
  const value = (nth: number) => {
    if (own === DataType.FLOAT) return view.getFloat32(4 * nth);
    if (own === DataType.INT64) return Number(view.getBigInt64(8 * nth));
    return own === DataType.DOUBLE ? view.getFloat64(8 * nth) : 0;
  };
  return { count, timesMark, least: value(0), greatest: value(1), last: value(3) };
}
