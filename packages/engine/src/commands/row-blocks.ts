import {
  type BlockView,
  type Column,
  type ColumnStatistics,
  columnFromValues,
  computeStatistics,
  type DataType,
  type EncoderVersion,
  encodeBlock,
  type RowBatch,
  type RowFormat,
  storedType,
  timesFromBigints,
  typedAs,
} from "@ringtide/tsfile";
import type { DeviceBlock, Write } from "../api.ts";

/* The rules for inserts are written for blocks. A row of a batch follows them as if it were a block of one row. */

export type BlockNames = Omit<DeviceBlock, "block">;

/** Returns the device and measurements of each block or row of an insert, and nothing for other writes. */
export function insertedNames(write: Write): readonly BlockNames[] {
  if (write.kind === "insertBlocks") return write.blocks;
  if (write.kind === "insertBatch") return write.batch.names();
  return write.kind === "insertRows" ? write.rows : [];
}

/** What the rules for an insert need to know of a block. */
export type BlockFacts = Pick<
  BlockView,
  "base" | "firstTime" | "lastTime" | "columnCount" | "decodedBytes" | "type" | "column" | "statistics"
>;

/** Describes the block of a row without encoding it. */
export class RowFacts implements BlockNames, BlockFacts {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly meanings: DeviceBlock["meanings"];
  readonly firstTime = 0;
  readonly lastTime = 0;
  readonly columnCount: number;
  readonly decodedBytes: number;
  readonly #batch: RowBatch<string | number>;
  readonly #row: number;
  readonly #format: RowFormat;
  #columns: readonly Column[] | undefined;

  constructor(batch: RowBatch<string | number>, row: number, device: string) {
    this.#batch = batch;
    this.#row = row;
    this.#format = batch.formats[row] as RowFormat;
    const { measurements, types } = this.#format.layout;
    this.device = device;
    this.measurements = measurements;
    const hasLogicalTypes = types.some((type) => storedType(type) !== type);
    this.meanings = hasLogicalTypes ? types.map((type) => typedAs(type).meaning) : undefined;
    this.columnCount = types.length;
    this.decodedBytes = this.#format.sizeAt(batch.memory, batch.starts[row] as number);
  }

  get base(): bigint {
    return this.#batch.timeAt(this.#row);
  }

  type(column: number): DataType {
    return this.#format.types[column] as DataType;
  }

  get columns(): readonly Column[] {
    this.#columns ??= this.#batch.valuesAt(this.#row).map((value, i) => columnFromValues(this.type(i), [value]));
    return this.#columns;
  }

  statistics(column: number): ColumnStatistics {
    return computeStatistics(this.column(column), undefined);
  }

  column(column: number): Column {
    return this.columns[column] as Column;
  }
}

/** Encodes a row as a block, for rows that use aliases. */
export function blockOfRow(batch: RowBatch, row: number, encoderVersion: EncoderVersion): DeviceBlock {
  const { device, measurements, meanings, base, columns } = new RowFacts(batch, row, batch.devices[row] as string);
  const block = encodeBlock({ rows: 1, times: timesFromBigints([base]), columns }, encoderVersion);
  return { device, measurements, meanings, block };
}
