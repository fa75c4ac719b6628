import { zstdCompressSync } from "node:zlib";
import { VERSION } from "@ringtide/common";
import type { Value } from "@ringtide/tsfile";
import { ByteWriter, ParquetWriter } from "hyparquet-writer";
import type { ParquetColumn } from "./columns.ts";

/** Rows that readers look at, or skip, as one. */
const GROUP_ROWS = 120_000;
/** What a group has at most in memory. Wide rows are fewer in each. */
const GROUP_VALUES = 2_000_000;
const GROUP_TEXT_LENGTH = 32 * 1024 * 1024;

/** The values of some rows for one column. */
export type Values = readonly (Value | null)[];

/** Writes rows to a Parquet file, a group at a time. */
export class RowWriter {
  readonly #columns: readonly ParquetColumn[];
  readonly #bytes: GroupWriter;
  readonly #parquet: ParquetWriter;
  readonly #groupValues: number;
  #values: (Value | null)[][];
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

  /** Adds rows, which have values for each column. */
  async add(rows: number, columns: readonly Values[]): Promise<void> {
    for (const [i, values] of columns.entries()) {
      const all = this.#values[i];
      for (const value of values) {
        all?.push(value);
        if (typeof value === "string") this.#textLength += value.length;
      }
    }
    this.rows += rows;
    const waiting = this.#values[0]?.length ?? 0;
    const isFull = waiting >= GROUP_ROWS || waiting * this.#columns.length >= this.#groupValues;
    if (isFull || this.#textLength >= GROUP_TEXT_LENGTH) await this.#writeGroup();
  }

  async end(): Promise<void> {
    await this.#writeGroup();
    await this.#parquet.finish();
    await this.#bytes.flush();
  }

  async #writeGroup(): Promise<void> {
    const rowGroupSize = this.#values[0]?.length ?? 0;
    if (rowGroupSize === 0) return;
    const columnData = this.#columns.map(({ name }, i) => {
      const data = this.#values[i] ?? [];
      // Least and greatest value leave NaN out, and readers would skip the group when they look for it.
      const statistics = !data.some(Number.isNaN);
      // The library's dictionaries take −0 for 0.
      return {
        name,
        data,
        statistics,
        ...(data.some((value) => Object.is(value, -0)) && { encoding: "PLAIN" as const }),
      };
    });
    this.#values = this.#columns.map(() => []);
    this.#textLength = 0;
    await this.#parquet.write({ columnData, rowGroupSize });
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
