import type { Precision } from "@ringtide/common";
import type { Points } from "@ringtide/iotdb-files";
import {
  bytesOf,
  type Column,
  type ColumnBatch,
  concatBatches,
  DataType,
  decodedBytesOf,
  filterRows,
  hasBit,
  type LogicalType,
  MAX_TIME,
  MIN_TIME,
  presenceBytes,
  setBit,
} from "@ringtide/tsfile";

/** Rows of one device. Their ascending timestamps are the batch's first column, because they may span several eras. */
export interface Rows {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly batch: ColumnBatch;
  /** The type meanings for series that these rows create, by measurement. */
  readonly meanings?: ReadonlyMap<string, LogicalType | undefined>;
  /** Applies if these rows create the device. */
  readonly isAligned?: boolean;
}

export function timesOf({ batch }: Pick<Rows, "batch">): BigInt64Array {
  return batch.columns[0]?.values as BigInt64Array;
}

export function batchOf(times: BigInt64Array, columns: readonly Column[]): ColumnBatch {
  const first: Column = { type: DataType.INT64, values: times, present: undefined };
  return { rows: times.length, times: undefined, columns: [first, ...columns] };
}

/** Replaces the columns, and drops the rows that then have no value. */
export function withColumns(rows: Rows, measurements: readonly string[], columns: readonly Column[]): Rows {
  const batch = batchOf(timesOf(rows), columns);
  if (columns.some(({ present }) => present === undefined)) return { ...rows, measurements, batch };
  const keep = new Uint8Array(presenceBytes(batch.rows));
  for (const { present = keep } of columns)
    for (let i = 0; i < keep.length; i++) keep[i] = (keep[i] as number) | (present[i] as number);
  return { ...rows, measurements, batch: filterRows(batch, keep) };
}

const DIGITS: Readonly<Record<Precision, number>> = { ms: 3, us: 6, ns: 9 };

/**
 * Converts timestamps and TIMESTAMP values to another precision. Drops those that would lose digits or overflow, and
 * lists the affected measurements in `incomplete`.
 */
export function inPrecision(rows: Rows, from: Precision, to: Precision) {
  if (from === to) return { fitting: rows, incomplete: [] };
  const { measurements, meanings, batch } = rows;
  const times = ticksIn(batch.columns[0] as Column, from, to);
  const columns = batch.columns.slice(1).map((column, i) => {
    const isTime = meanings?.get(measurements[i] ?? "") === "TIMESTAMP";
    return isTime ? ticksIn(column, from, to) : { ...column, isComplete: true };
  });
  const timed = { ...rows, batch: filterRows(batchOf(times.values, columns), times.present) };
  return {
    fitting: withColumns(timed, measurements, timed.batch.columns.slice(1)),
    incomplete: measurements.filter((_, i) => !times.isComplete || columns[i]?.isComplete === false),
  };
}

function ticksIn({ values, present }: Column, from: Precision, to: Precision) {
  const isFiner = DIGITS[to] > DIGITS[from];
  const factor = 10n ** BigInt(Math.abs(DIGITS[to] - DIGITS[from]));
  const given = values as BigInt64Array;
  const kept = new Uint8Array(presenceBytes(given.length));
  let isComplete = true;
  const converted = given.map((time, row) => {
    if (!hasBit(present, row)) return 0n;
    const ticks = isFiner ? time * factor : time / factor;
    const fits = isFiner ? ticks >= MIN_TIME && ticks <= MAX_TIME : time % factor === 0n;
    if (fits) setBit(kept, row);
    else isComplete = false;
    return fits ? ticks : 0n;
  });
  return { type: DataType.INT64, values: converted, present: kept, isComplete };
}

const MAX_BYTES = 16 * 1024 * 1024;
const MAX_COLUMNS = 256;

/** Combines a TsFile's series that have identical timestamps into rows, so that the timestamps are stored once. */
export class Gathering {
  #device = "";
  #isAligned = false;
  #meanings = new Map<string, LogicalType | undefined>();
  readonly #pages = new Map<string, ColumnBatch[]>();
  #sizeBytes = 0;

  /** Adds points. Returns the buffered rows that had to be emitted first. */
  add({ device, measurement, times, column, meaning, isAligned }: Points): readonly Rows[] {
    const last = this.#pages.get(measurement)?.at(-1);
    const goesOn =
      last === undefined ||
      (last.columns[1]?.type === column.type && (timesOf({ batch: last }).at(-1) ?? 0n) < (times[0] ?? 0n));
    const before = device === this.#device && goesOn && this.#sizeBytes < MAX_BYTES ? [] : this.take();
    const page = batchOf(times, [column]);
    const pages = this.#pages.get(measurement) ?? [];
    this.#pages.set(measurement, pages);
    pages.push(page);
    this.#device = device;
    this.#isAligned = isAligned;
    this.#meanings.set(measurement, meaning);
    this.#sizeBytes += decodedBytesOf(page);
    return before;
  }

  /** Empties the buffer. Each series is in exactly one of the results. */
  take(): readonly Rows[] {
    const alike = new Map<string, { batch: ColumnBatch; measurements: string[]; columns: Column[] }[]>();
    for (const [measurement, pages] of this.#pages) {
      const batch = concatBatches(pages);
      const times = timesOf({ batch });
      const key = `${times.length} ${times[0]} ${times[times.length >>> 1]} ${times.at(-1)}`;
      const candidates = alike.get(key) ?? [];
      alike.set(key, candidates);
      let found = candidates.at(-1);
      if (found === undefined || found.columns.length === MAX_COLUMNS || !areEqual(timesOf(found), times)) {
        found = { batch, measurements: [], columns: [] };
        candidates.push(found);
      }
      found.measurements.push(measurement);
      found.columns.push(batch.columns[1] as Column);
    }
    const of = { device: this.#device, isAligned: this.#isAligned, meanings: this.#meanings };
    this.#meanings = new Map();
    this.#pages.clear();
    this.#sizeBytes = 0;
    return Array.from(alike.values())
      .flat()
      .map(({ batch, measurements, columns }) => withColumns({ ...of, measurements, batch }, measurements, columns));
  }
}

function areEqual(a: BigInt64Array, b: BigInt64Array): boolean {
  return a === b || Buffer.compare(bytesOf(a), bytesOf(b)) === 0;
}
