import {
  type Column,
  type ColumnBatch,
  DataType,
  decodedBytesOf,
  emptyColumn,
  type LastByDevice,
  lastRowsByDevice,
  type TimeVector,
  timesFromBigints,
} from "@ringtide/tsfile";

/** Larger SELECT LAST results are sent as ordinary batches of rows. */
export const MAX_NAMED_POINTS = 16_384;

/** Tells a replica that the coordinator accepts last points separately from their names. */
export interface TakesPoints {
  /** The maximum combined size of names and points for this format. */
  readonly roomBytes: number;
  /** The digest of the names that the coordinator has cached. */
  readonly digest: bigint | undefined;
}

/** The series names that accompany a replica's last points. */
export interface SentNames {
  readonly digest: bigint;
  /** The series names, or undefined if the coordinator already has them. */
  readonly names: ColumnBatch | undefined;
}

/** The approximate size of a row's value and type as text. */
const TEXTS_BYTES = 24;

/**
 * Rows of a large SELECT LAST. Their paths and texts cost more than finding the points, so they are built only if a step
 * reads the columns. Otherwise the rows reach the client in the form that the replica sent.
 */
export class LastBatch implements ColumnBatch {
  readonly rows: number;
  declare readonly times: TimeVector | undefined;
  declare readonly columns: readonly Column[];
  readonly source: LastByDevice;
  readonly #isResult: boolean;
  #times: TimeVector | undefined;
  #columns: readonly Column[] | undefined;

  /**
   * The rows of a replica have the columns path, value, type, time, and the real path of an alias, which is null. Those
   * of a result have the first three, and times, which must be in one era.
   */
  constructor(source: LastByDevice, form: "replica" | "result") {
    this.rows = source.points.rows;
    this.source = source;
    this.#isResult = form === "result";
    // Unlike getters of the class, these are copied by `{ ...batch }`.
    Object.defineProperties(this, {
      times: { enumerable: true, get: () => this.#buildTimes() },
      columns: { enumerable: true, get: () => this.#buildColumns() },
    });
  }

  get pointTimes(): BigInt64Array {
    return this.source.points.columns[1]?.values as BigInt64Array;
  }

  #buildTimes(): TimeVector | undefined {
    if (this.#isResult) this.#times ??= timesFromBigints(this.pointTimes);
    return this.#times;
  }

  #buildColumns(): readonly Column[] {
    if (this.#columns !== undefined) return this.#columns;
    const { columns } = lastRowsByDevice(this.source);
    this.#columns = this.#isResult ? columns.slice(0, -1) : [...columns, emptyColumn(DataType.TEXT, this.rows)];
    return this.#columns;
  }

  /** Estimates the memory that the batch takes once its columns are built. */
  get sizeBytes(): number {
    const { devices, measurements, points } = this.source;
    const meanBytes = (names: ColumnBatch) => Math.ceil(decodedBytesOf(names) / Math.max(1, names.rows));
    return decodedBytesOf(points) + this.rows * (meanBytes(devices) + meanBytes(measurements) + TEXTS_BYTES);
  }
}
