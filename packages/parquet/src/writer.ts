import { zstdCompressSync } from "node:zlib";
import { VERSION } from "@ringtide/common";
import { blobBytes } from "@ringtide/tsfile";
import { ByteWriter, ParquetWriter } from "hyparquet-writer";
import type { ParquetColumn } from "./columns.ts";
import { joined, textLengthOf, type Values } from "./values.ts";

/** The rows per row group, the unit that readers scan or skip. */
const GROUP_ROWS = 120_000;
/** The limits on a buffered row group. Wide tables have fewer rows per group. */
export const GROUP_VALUES = 2_000_000;
/** The characters that a group may hold for each value of its limit, so that one setting bounds its memory. */
const TEXT_LENGTH_PER_VALUE = 16;
const MAX_GROUP_TEXT_LENGTH = 32 * 1024 * 1024;

/** Writes rows to a Parquet file, one row group at a time. */
export class RowWriter {
  readonly #columns: readonly ParquetColumn[];
  readonly #bytes: GroupWriter;
  readonly #parquet: ParquetWriter;
  readonly #groupValues: number;
  readonly #groupTextLength: number;
  /** The buffered pieces of the current row group, per column. */
  #values: Values[][];
  #waitingRows = 0;
  #textLength = 0;
  rows = 0;

  /** `write` receives the file's bytes in order. A row group ends at `groupValues` values, or earlier with long texts. */
  constructor(
    columns: readonly ParquetColumn[],
    write: (bytes: Uint8Array) => Promise<void>,
    groupValues = GROUP_VALUES,
  ) {
    this.#groupValues = groupValues;
    this.#groupTextLength = Math.min(MAX_GROUP_TEXT_LENGTH, TEXT_LENGTH_PER_VALUE * groupValues);
    this.#columns = columns;
    this.#values = columns.map(() => []);
    this.#bytes = new GroupWriter(write);
    this.#parquet = new ParquetWriter({
      writer: this.#bytes,
      schema: [{ name: "root", num_children: columns.length }, ...columns],
      codec: "ZSTD",
      compressors: { ZSTD: (bytes) => zstdCompressSync(bytes) },
      createdBy: `ringtide version ${VERSION}`,
    });
  }

  /** The size of the row groups written so far. */
  get sizeBytes(): number {
    return this.#bytes.offset;
  }

  /** Adds rows, with values for every column. The caller must not modify them afterward. */
  async add(rows: number, columns: readonly Values[]): Promise<void> {
    for (const [i, values] of columns.entries()) {
      this.#values[i]?.push(values);
      if (this.#columns[i]?.type === "BYTE_ARRAY") this.#textLength += textLengthOf(values);
    }
    this.rows += rows;
    this.#waitingRows += rows;
    const waiting = this.#waitingRows;
    const isFull = waiting >= GROUP_ROWS || waiting * this.#columns.length >= this.#groupValues;
    if (isFull || this.#textLength >= this.#groupTextLength) await this.#writeGroup();
  }

  async end(): Promise<void> {
    await this.#writeGroup();
    await this.#parquet.finish();
    await this.#bytes.flush();
  }

  async #writeGroup(): Promise<void> {
    const rowGroupSize = this.#waitingRows;
    if (rowGroupSize === 0) return;
    const columnData = this.#columns.map(({ name, type, logical_type }, i) => {
      const { data, hasNaN, hasMinusZero } = joined(this.#values[i] ?? [], rowGroupSize, type);
      const isBlob = type === "BYTE_ARRAY" && logical_type === undefined;
      return {
        name,
        data: isBlob ? Array.from(data as (string | null)[], (text) => (text === null ? null : blobBytes(text))) : data,
        // Min and max exclude NaN, so readers that search for NaN would skip the row group.
        statistics: !hasNaN,
        // The library's dictionary encoding turns −0 into 0.
        ...(hasMinusZero && { encoding: "PLAIN" as const }),
      };
    });
    this.#waitingRows = 0;
    this.#values = this.#columns.map(() => []);
    this.#textLength = 0;
    // Write one page per column chunk. To split it into smaller pages, the library would inspect every value.
    await this.#parquet.write({ columnData, rowGroupSize, pageSize: 0 });
  }
}

/** Passes the bytes of each row group to a callback. */
class GroupWriter extends ByteWriter {
  readonly #write: (bytes: Uint8Array) => Promise<void>;

  constructor(write: (bytes: Uint8Array) => Promise<void>) {
    super();
    this.#write = write;
  }

  async flush(): Promise<void> {
    await this.#write(this.getBytes());
    this.index = 0;
  }
}
