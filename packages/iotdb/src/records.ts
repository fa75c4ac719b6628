import { type Clock, inTurns, RingtideError, utf8Text } from "@ringtide/common";
import type { SentRows } from "@ringtide/session";
import {
  blobText,
  columnFromValues,
  DataType,
  type SeriesType,
  storedType,
  typedAs,
  type Value,
} from "@ringtide/tsfile";
import { typeOfCode } from "./tablets.ts";

/** A row as clients send it: a sequence of values, each prefixed with its type. */
export interface SentRecord {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly values: Uint8Array;
  readonly time: bigint;
}

/** The type code of a null value. */
const NULL = -2;

/** Rows of one device with the same measurements and types. */
interface Table {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly types: readonly SeriesType[];
  readonly times: bigint[];
  readonly rows: (Value | undefined)[][];
  readonly parts: number[];
}

/** Converts records to columns. Consecutive records with the same device, measurements and types are combined. */
export function readRecords(clock: Clock, records: readonly SentRecord[]): Promise<readonly SentRows[]> {
  return inTurns(clock, readInSteps(records));
}

function* readInSteps(records: readonly SentRecord[]): Generator<void, readonly SentRows[]> {
  const tables: Table[] = [];
  for (const [part, record] of records.entries()) {
    yield;
    const { measurements, types, values } = readValues(record);
    if (measurements.length === 0) continue;
    const before = tables.at(-1);
    if (before !== undefined && before.device === record.device && isSame(before, measurements, types)) {
      before.times.push(record.time);
      before.rows.push(values);
      before.parts.push(part);
    } else {
      const first = { times: [record.time], rows: [values], parts: [part] };
      tables.push({ device: record.device, measurements, types, ...first });
    }
  }
  return tables.map(({ device, measurements, types, times, rows, parts }) => ({
    parts,
    device,
    measurements,
    times: BigInt64Array.from(times),
    meanings: types.map((type) => typedAs(type).meaning),
    columns: types.map((type, c) =>
      columnFromValues(
        type,
        rows.map((row) => row[c]),
      ),
    ),
  }));
}

function isSame(table: Table, measurements: readonly string[], types: readonly SeriesType[]): boolean {
  return (
    table.measurements.length === measurements.length &&
    table.measurements.every((measurement, i) => measurement === measurements[i] && table.types[i] === types[i])
  );
}

/** Returns the non-null values, with their measurements and types. */
function readValues({ device, measurements, values: bytes }: SentRecord) {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = 0;
  const take = (count: number): number => {
    if (count < 0 || count > bytes.length - at)
      throw new RingtideError("TABLET_SHAPE", `record of ${device}: too few bytes for its measurements`);
    at += count;
    return at - count;
  };
  const read = (type: DataType): Value => {
    switch (type) {
      case DataType.BOOLEAN:
        return view.getInt8(take(1)) !== 0;
      case DataType.INT32:
        return view.getInt32(take(4));
      case DataType.INT64:
        return view.getBigInt64(take(8));
      case DataType.FLOAT:
        return view.getFloat32(take(4));
      case DataType.DOUBLE:
        return view.getFloat64(take(8));
      case DataType.TEXT:
      case DataType.BLOB: {
        const length = view.getInt32(take(4));
        const from = take(length);
        return (type === DataType.TEXT ? utf8Text : blobText)(bytes.subarray(from, from + length));
      }
    }
  };
  const found = { measurements: [] as string[], types: [] as SeriesType[], values: [] as Value[] };
  for (const measurement of measurements) {
    const code = view.getInt8(take(1));
    if (code === NULL) continue;
    const type = typeOfCode(code);
    found.measurements.push(measurement);
    found.types.push(type);
    found.values.push(read(storedType(type)));
  }
  return found;
}
