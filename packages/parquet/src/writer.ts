import { zstdCompressSync } from "node:zlib";
import { VERSION } from "@ringtide/common";
import { blobBytes } from "@ringtide/tsfile";
import { ByteWriter, ParquetWriter } from "hyparquet-writer";
import type { ParquetColumn } from "./columns.ts";
import { joined, textLengthOf, type Values } from "./values.ts";

/** Rows that readers look at, or skip, as one. */
const GROUP_ROWS = 120_000;
/** What a group has at most in memory. Wide rows are fewer in each. */
export const GROUP_VALUES = 2_000_000;
const GROUP_TEXT_LENGTH = 32 * 1024 * 1024;

/** Writes rows to a Parquet file, a group at a time. */
export class RowWriter {
  readonly #columns: readonly ParquetColumn[];
  readonly #bytes: GroupWriter;
  readonly #parquet: ParquetWriter;
  readonly #groupValues: number;
  /** For each column, the pieces of the group that is not written yet. */
  #values: Values[][];
  #waitingRows = 0;
  #textLength = 0;
  rows = 0;

  /** `write` gets the bytes of the file, one part after the other. A group ends when it has `groupValues`. */
  constructor(
    columns: readonly ParquetColumn[],
    write: (bytes: Uint8Array) => Promise<void>,
    groupValues = GROUP_VALUES,
  ) {
    this.#groupValues = groupValues;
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

  /** Bytes of the groups that are written. */
  get sizeBytes(): number {
    return this.#bytes.offset;
  }

  /** Adds rows, which have values for each column. The caller does not change them afterwards. */
  async add(rows: number, columns: readonly Values[]): Promise<void> {
    for (const [i, values] of columns.entries()) {
      this.#values[i]?.push(values);
      if (this.#columns[i]?.type === "BYTE_ARRAY") this.#textLength += textLengthOf(values);
    }
    this.rows += rows;
    this.#waitingRows += rows;
    const waiting = this.#waitingRows;
    const isFull = waiting >= GROUP_ROWS || waiting * this.#columns.length >= this.#groupValues;
    if (isFull || this.#textLength >= GROUP_TEXT_LENGTH) await this.#writeGroup();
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
        // Least and greatest value leave NaN out, and readers would skip the group when they look for it.
        statistics: !hasNaN,
        // The library's dictionaries take −0 for 0.
        ...(hasMinusZero && { encoding: "PLAIN" as const }),
      };
    });
    this.#waitingRows = 0;
    this.#values = this.#columns.map(() => []);
    this.#textLength = 0;
    // One page for each column of a group: to find the ends of smaller ones, the library looks at each value.
    await this.#parquet.write({ columnData, rowGroupSize, pageSize: 0 });
  }
}

/** Hands over the bytes of each group. */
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
