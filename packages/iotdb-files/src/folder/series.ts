import { type Disk, firstWhere, RingtideError } from "@ringtide/common";
import {
  type Column,
  type ColumnBatch,
  clearBit,
  DataType,
  filterRows,
  isLogicalType,
  type LogicalType,
  presenceBytes,
} from "@ringtide/tsfile";
import type { Chunk } from "../file/chunk.ts";
import { type ReadOptions, recoverable, TsFile } from "../file/tsfile.ts";
import { type Deleted, Deletions } from "./deletions.ts";
import { type Device, deviceOf, isTreePath, measurementOf } from "./names.ts";

/** Points of one series, under its Ringtide name. */
export interface Points {
  readonly is: "points";
  readonly device: string;
  readonly measurement: string;
  /** Ascending timestamps. Several series may share the array. */
  readonly times: BigInt64Array;
  readonly column: Column;
  readonly meaning: LogicalType | undefined;
  readonly isAligned: boolean;
}

export type Found =
  /** Reading can resume at `offset` once everything before it is stored. */
  | { readonly is: "place"; readonly offset: number }
  | Points
  /** A series of a type that Ringtide does not support. */
  | { readonly is: "foreign"; readonly path: string; readonly type: string }
  /** A damaged part that was skipped because of `recovers`. */
  | { readonly is: "damage"; readonly error: RingtideError };

export interface SeriesOptions extends ReadOptions {
  /** The database for tables, and for devices whose path does not start with `root`. */
  readonly database: string | undefined;
  /** The IoTDB release that wrote the file. */
  readonly release?: string | undefined;
  /** The offset of a "place" item to resume from. */
  readonly from?: number | undefined;
}

/** Yields the points of a TsFile that were not deleted, under their Ringtide names. */
export async function* pointsIn(disk: Disk, path: string, options: SeriesOptions): AsyncGenerator<Found> {
  const deletions = await Deletions.of(disk, path, options.release);
  if (deletions.isCut) {
    const error = recoverable("the deletion file is truncated: its last record is incomplete");
    if (options.recovers !== true) throw error;
    yield { is: "damage", error };
  }
  const file = await TsFile.open(disk, path, options);
  try {
    let device: Device | undefined;
    let last: { readonly chunk: Chunk; readonly deleted: readonly Deleted[] } | undefined;
    for await (const item of file.items(options.from)) {
      if (item.is === "damage") yield item;
      else if (item.is === "device") {
        device = named(item.id, file, options.database);
        yield { is: "place", offset: item.offset };
      } else {
        if (device === undefined) throw recoverable("the file is damaged: a chunk has no device");
        const { chunk } = item;
        const measurement = measurementOf(device, chunk.measurement);
        if (last?.chunk !== chunk) last = { chunk, deleted: deletions.of(device, chunk.measurement, chunk.offset) };
        if (item.is === "foreign")
          yield { is: "foreign", path: `${device.path}.${measurement}`, type: chunk.type.name };
        else {
          const left = without(item, last.deleted);
          const kind = {
            meaning: isLogicalType(chunk.type.name) ? chunk.type.name : undefined,
            isAligned: chunk.has === "values",
          };
          if (left.times.length > 0) yield { is: "points", device: device.path, measurement, ...left, ...kind };
        }
      }
    }
  } finally {
    await file.close();
  }
}

function named(id: Device["id"], file: TsFile, database: string | undefined): Device {
  const tags = file.tables.get(id[0] ?? "");
  if (isTreePath(id)) return deviceOf(id, tags, "");
  if (database === undefined)
    throw new RingtideError(
      "TSFILE_UNREADABLE",
      `the file does not record the database of ${id.join(".")}: pass --database`,
    );
  if (tags === undefined && id.length > 1 && !file.isClosed)
    throw new RingtideError("TSFILE_UNREADABLE", `the tag names of table ${id[0]} are in the missing footer`);
  return deviceOf(id, tags, database);
}

type Rows = Pick<Points, "times" | "column">;

function without({ times, column }: Rows, deleted: readonly Deleted[]): Rows {
  let keep: Uint8Array | undefined;
  for (const { from, to } of deleted)
    for (let row = firstFrom(times, from), end = firstFrom(times, to + 1n); row < end; row++) {
      keep ??= new Uint8Array(presenceBytes(times.length)).fill(0xff);
      clearBit(keep, row);
    }
  if (keep === undefined) return { times, column };
  const columns: ColumnBatch["columns"] = [{ type: DataType.INT64, values: times, present: undefined }, column];
  const [keptTimes, kept] = filterRows({ rows: times.length, times: undefined, columns }, keep).columns as [
    Column,
    Column,
  ];
  return { times: keptTimes.values as BigInt64Array, column: kept };
}

function firstFrom(times: BigInt64Array, time: bigint): number {
  return firstWhere(0, times.length, (row) => (times[row] as bigint) >= time);
}
