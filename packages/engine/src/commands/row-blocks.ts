import {
  type BlockView,
  batchOfRow,
  type Column,
  type DataType,
  type EncoderVersion,
  encodeBlock,
  MAX_PLAIN_BYTES,
  MAX_PLAIN_ROWS,
  type PlainRow,
  plainBytes,
  type SeriesType,
  storedType,
  typedAs,
} from "@ringtide/tsfile";
import type { DeviceBlock } from "../api.ts";

/*
 * A single row with new series takes the normal write path, as a block. Encoding and validating that block would cost
 * much more than creating the series. So from cluster version 4 on, an insert of such blocks carries their rows instead.
 */

/** Every node that knows these inserts can read the blocks of this encoder. */
const ENCODER_VERSION: EncoderVersion = 2;

export function blockOfRow(row: PlainRow, encoderVersion: EncoderVersion): DeviceBlock {
  const block = encodeBlock(batchOfRow(row), encoderVersion);
  return { device: row.device, measurements: row.layout.measurements, meanings: meaningsOf(row), block };
}

/** Like `blockOfRow`, but encodes the row only if something reads `block`. Requires the feature `rowsAsBlocks`. */
export function unencodedBlockOf(row: PlainRow): DeviceBlock {
  return new UnencodedBlock(row);
}

/** A class, because an object literal with a getter of its own is several times as slow to create. */
class UnencodedBlock implements DeviceBlock {
  /** A getter of the prototype would be lost when the block is copied with other names. */
  static readonly #BLOCK: PropertyDescriptor = {
    enumerable: true,
    get(this: UnencodedBlock): Uint8Array {
      this.#encoded ??= encodeBlock(batchOfRow(this.row), ENCODER_VERSION);
      return this.#encoded;
    },
  };
  declare readonly block: Uint8Array;
  readonly device: string;
  readonly measurements: readonly string[];
  readonly meanings: DeviceBlock["meanings"];
  readonly row: PlainRow;
  #encoded: Uint8Array | undefined;

  constructor(row: PlainRow) {
    this.device = row.device;
    this.measurements = row.layout.measurements;
    this.meanings = meaningsOf(row);
    this.row = row;
    Object.defineProperty(this, "block", UnencodedBlock.#BLOCK);
  }
}

function meaningsOf({ layout: { types } }: PlainRow): DeviceBlock["meanings"] {
  return types.every((type) => storedType(type) === type) ? undefined : types.map((type) => typedAs(type).meaning);
}

/** Returns the rows of the blocks, if one list of plain rows can replace them all. */
export function plainRowsOf(blocks: readonly DeviceBlock[]): readonly PlainRow[] | undefined {
  const rows: PlainRow[] = [];
  for (const { row, measurements } of blocks) {
    // A block has other names than its row after aliases were resolved.
    if (row === undefined || measurements !== row.layout.measurements) return undefined;
    rows.push(row);
  }
  return rows.length > 0 && rows.length <= MAX_PLAIN_ROWS && plainBytes(rows) <= MAX_PLAIN_BYTES ? rows : undefined;
}

/** What the rules for an insert need to know of a block. */
export type BlockFacts = Pick<
  BlockView,
  "rows" | "hasTimes" | "base" | "firstTime" | "lastTime" | "columnCount" | "decodedBytes" | "type" | "column"
>;

/** Describes the block of a row without encoding it. */
export class RowFacts implements BlockFacts {
  readonly rows = 1;
  readonly hasTimes = true;
  readonly base: bigint;
  readonly firstTime = 0;
  readonly lastTime = 0;
  readonly columnCount: number;
  readonly decodedBytes: number;
  readonly #row: PlainRow;
  #columns: readonly Column[] | undefined;

  constructor(row: PlainRow) {
    this.#row = row;
    this.base = row.time;
    this.columnCount = row.layout.types.length;
    this.decodedBytes = row.end - row.start;
  }

  type(column: number): DataType {
    return storedType(this.#row.layout.types[column] as SeriesType);
  }

  column(column: number): Column {
    this.#columns ??= batchOfRow(this.#row).columns;
    return this.#columns[column] as Column;
  }
}
