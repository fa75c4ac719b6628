import { RingtideError } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import type { Input } from "../encodings/input.ts";
import type { Known } from "../encodings/values.ts";

/** An IoTDB data type. */
export interface FileType {
  readonly name: string;
  /** The Ringtide type that stores its values, if there is one. */
  readonly own: DataType | undefined;
  /** What follows the count and time range in its statistics: fixed bytes, then length-prefixed strings. */
  readonly statisticsBytes: number;
  readonly statisticsTexts: number;
}

function type(name: string, own: DataType | undefined, statisticsBytes: number, statisticsTexts = 0): FileType {
  return { name, own, statisticsBytes, statisticsTexts };
}

/** Keyed by IoTDB's type code. VECTOR is the type of the time chunk of aligned series. */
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
  if (found === undefined) throw new RingtideError("FORMAT_UNKNOWN", `unknown data type ${code}`);
  return found;
}

/** The statistics of a page or chunk. TsFiles have no checksums, so only these can reveal damaged data. */
export interface Statistics extends Known {
  readonly count: number;
  /** See `markOf`. */
  readonly timesMark: number;
}

/** Hashes the first and last timestamp into one number. */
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
