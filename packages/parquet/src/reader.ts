import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from "node:zlib";
import { RingtideError } from "@ringtide/common";
import { blobText, type Value } from "@ringtide/tsfile";
import { type ParquetScan, parquetScan } from "hyparquet";

/** Random access to a local or remote file. */
export interface FileBytes {
  readonly sizeBytes: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/** The row range of one Parquet row group. */
export interface RowGroup {
  readonly from: number;
  readonly to: number;
}

/** Parsers that return timestamps and dates as the stored numbers. */
const TICKS = {
  dateFromDays: (days: number) => days,
  timestampFromMilliseconds: (ticks: bigint) => ticks,
  timestampFromMicroseconds: (ticks: bigint) => ticks,
  timestampFromNanoseconds: (ticks: bigint) => ticks,
};

/** Parsers that convert timestamps to microseconds. Other writers may use any unit: Spark's INT96 has nanoseconds. */
const MICROS = {
  ...TICKS,
  timestampFromMilliseconds: (ms: bigint) => ms * 1000n,
  timestampFromNanoseconds: (ns: bigint) => ns / 1000n,
};

/** The library has Snappy built in. */
const COMPRESSORS = {
  ZSTD: (bytes: Uint8Array) => new Uint8Array(zstdDecompressSync(bytes)),
  GZIP: (bytes: Uint8Array) => new Uint8Array(gunzipSync(bytes)),
  BROTLI: (bytes: Uint8Array) => new Uint8Array(brotliDecompressSync(bytes)),
};

/** Reads the columns of a file whose types are those that `RowWriter` writes. */
export class RowReader {
  readonly groups: readonly RowGroup[];
  readonly columns: ReadonlySet<string>;
  readonly #scan: ParquetScan;

  private constructor(scan: ParquetScan) {
    this.#scan = scan;
    this.columns = new Set(scan.metadata.schema.slice(1).map(({ name }) => name));
    const groups: RowGroup[] = [];
    for (const { num_rows } of scan.metadata.row_groups) {
      const from = groups.at(-1)?.to ?? 0;
      groups.push({ from, to: from + Number(num_rows) });
    }
    this.groups = groups;
  }

  /** `what` names the file in errors. Times are read in their stored unit, unless `timeUnit` is given. */
  static async open({ sizeBytes, read }: FileBytes, what: string, timeUnit?: "us"): Promise<RowReader> {
    const slice = async (start: number, end = sizeBytes) => Uint8Array.from(await read(start, end - start)).buffer;
    const parsers = timeUnit === undefined ? TICKS : MICROS;
    try {
      return new RowReader(
        await parquetScan({ file: { byteLength: sizeBytes, slice }, compressors: COMPRESSORS, parsers, utf8: false }),
      );
    } catch (error) {
      // A failure of the store does not mean that the file is damaged.
      if (error instanceof RingtideError) throw error;
      throw new RingtideError("DISK_CORRUPT", `${what} is not a Parquet file: ${String(error)}`, { cause: error });
    }
  }

  /** Reads one column for a range of rows. */
  async read(column: string, from: number, to: number): Promise<readonly (Value | null)[]> {
    const values = await this.#scan.readColumn({ column, rowStart: from, rowEnd: to });
    return Array.from(values, (value) => (value instanceof Uint8Array ? blobText(value) : (value ?? null)));
  }
}
