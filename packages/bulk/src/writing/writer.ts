import { Tablet } from "@ringtide/client";
import { asRingtideError, hasCode, pathWeight, type RingtideError, splitSeries } from "@ringtide/common";
import {
  type Column,
  convertExactly,
  countBits,
  type DataType,
  decodedBytesOf,
  inexactReason,
  isConvertible,
  seriesTypeOf,
  sliceBatch,
  storedType,
  tabletBatches,
  typeName,
  typeOf,
} from "@ringtide/tsfile";
import type { ImportSession } from "../import-session.ts";
import { type Rows, timesOf, withColumns } from "./rows.ts";

const INSERT_BYTES = 2 * 1024 * 1024;
const MAX_TABLETS = 500;
const IN_FLIGHT = 4;
/** The number of series that the writer tracks. Beyond it, the writer forgets them and learns them again. */
const MAX_KNOWN = 100_000;

/** Inserts rows so that later ones overwrite earlier ones. Skips and reports the series that the cluster rejects. */
export class Writer {
  readonly #session: Pick<ImportSession, "insert" | "cluster">;
  readonly #leaveOut: (path: string, reason: string) => void;
  readonly #insertBytes: number;
  #next: Rows[] = [];
  #nextBytes = 0;
  readonly #sent = new Set<Promise<void>>();
  #failure: RingtideError | undefined;
  /** The last timestamp of each series that may be unacknowledged. Concurrent inserts are applied in any order. */
  readonly #lastTimes = new Map<string, bigint>();
  /** The cluster's type for each series whose type in the input differs. */
  readonly #types = new Map<string, DataType>();
  /** The points acknowledged so far. */
  points = 0;
  /** Acknowledged rows that were already older than their TTL. */
  expiredRows = 0;

  constructor(session: Pick<ImportSession, "insert" | "cluster">, leaveOut: (path: string, reason: string) => void) {
    this.#session = session;
    this.#leaveOut = leaveOut;
    // Text may take three times its size in a block.
    this.#insertBytes = Math.min(INSERT_BYTES, session.cluster.maxWriteBytes / 8);
  }

  /** Resolves when the writer can accept more rows. Rejects if an earlier insert failed. */
  async add(rows: Rows): Promise<void> {
    const times = timesOf(rows);
    const [first = 0n, last = 0n] = [times[0], times.at(-1)];
    const paths = rows.measurements.map((measurement) => `${rows.device}.${measurement}`);
    const overlaps = paths.some((path) => (this.#lastTimes.get(path) ?? first - 1n) >= first);
    if (overlaps || this.#lastTimes.size * pathWeight(rows.device) > MAX_KNOWN) await this.drain();
    for (const path of paths) this.#lastTimes.set(path, last);
    await this.#queue(rows);
  }

  async #queue(rows: Rows): Promise<void> {
    const { batch } = rows;
    const sizeBytes = decodedBytesOf(batch);
    if (sizeBytes > this.#insertBytes && batch.rows > 1) {
      await this.#queue({ ...rows, batch: sliceBatch(batch, 0, batch.rows >>> 1) });
      await this.#queue({ ...rows, batch: sliceBatch(batch, batch.rows >>> 1, batch.rows) });
      return;
    }
    // The aligned flag applies to all devices of an insert.
    if (this.#next[0]?.isAligned !== rows.isAligned) await this.#sendInTurn();
    this.#next.push(rows);
    this.#nextBytes += rows.measurements.reduce((sum, { length }) => sum + length, sizeBytes + rows.device.length);
    if (this.#nextBytes >= this.#insertBytes || this.#next.length >= MAX_TABLETS) await this.#sendInTurn();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Resolves when another insert may start. */
  async #sendInTurn(): Promise<void> {
    this.#send();
    while (this.#sent.size >= IN_FLIGHT) await Promise.race(this.#sent);
  }

  /** Resolves when all added rows are acknowledged or skipped. */
  async drain(): Promise<void> {
    this.#send();
    await Promise.all(this.#sent);
    if (this.#failure !== undefined) throw this.#failure;
    this.#lastTimes.clear();
  }

  #send(): void {
    if (this.#next.length === 0) return;
    const sending: Promise<void> = this.#insert(this.#next)
      .catch((error: unknown) => {
        this.#failure ??= asRingtideError(error);
      })
      .finally(() => this.#sent.delete(sending));
    this.#sent.add(sending);
    this.#next = [];
    this.#nextBytes = 0;
  }

  /** After a rejection, bisects the insert to find the offending series. Writing rows twice is harmless. */
  async #insert(given: readonly Rows[]): Promise<void> {
    const all = given.map((rows) => this.#fitted(rows)).filter(({ batch }) => batch.rows > 0);
    const [first] = all;
    if (first === undefined) return;
    try {
      const { expired = 0 } = await this.#session.insert(all.flatMap(tabletsOf), { aligned: first.isAligned === true });
      this.points += all.reduce((sum, rows) => sum + pointsOf(rows), 0);
      this.expiredRows += expired;
    } catch (cause) {
      const error = asRingtideError(cause);
      // With several devices, a partial rejection appears as OUTCOME_UNKNOWN, because other groups may have succeeded.
      const isRefusal = error.spec.judges !== undefined || (all.length > 1 && hasCode(error, "OUTCOME_UNKNOWN"));
      if (!isRefusal) throw error;
      if (all.length === 1 && first.measurements.length === 1) return this.#refused(first, error);
      for (const half of all.length > 1 ? halvesOf(all) : halvesOfColumns(first)) await this.#insert(half);
    }
  }

  async #refused(rows: Rows, { code, message, details }: RingtideError): Promise<void> {
    const path = `${rows.device}.${rows.measurements[0]}`;
    // A widened series rejects large integers as out of range.
    const isMismatch = code === "TYPE_MISMATCH" || (code === "VALUE_OUT_OF_RANGE" && details["want"] === "DOUBLE");
    const want = isMismatch && typeof details["want"] === "string" ? typeOf(details["want"]) : undefined;
    if (want === undefined || want === rows.batch.columns[1]?.type) return this.#leaveOut(path, `${code}: ${message}`);
    if (this.#types.size >= MAX_KNOWN) this.#types.clear();
    this.#types.set(path, want);
    await this.#insert([rows]);
  }

  /** Converts columns to their types in the cluster, and skips the values that would change. */
  #fitted(rows: Rows): Rows {
    const kept = rows.measurements.flatMap((measurement, i) => {
      const path = `${rows.device}.${measurement}`;
      const column = rows.batch.columns[i + 1] as Column;
      const { type } = column;
      const want = this.#types.get(path) ?? type;
      if (countOf(column, rows.batch.rows) === 0) return [];
      if (type === want) return [{ measurement, column }];
      const reason = `TYPE_MISMATCH: the series is ${typeName(want)} in the cluster but ${typeName(type)} in the file`;
      if (!isConvertible({ type, meaning: rows.meanings?.get(measurement) }, want)) {
        this.#leaveOut(path, reason);
        return [];
      }
      const { column: converted, unfit } = convertExactly(column, want);
      if (unfit !== undefined) this.#leaveOut(path, reason + inexactReason(path, type, want));
      return countOf(converted, rows.batch.rows) === 0 ? [] : [{ measurement, column: converted }];
    });
    const measurements = kept.map(({ measurement }) => measurement);
    return withColumns(
      rows,
      measurements,
      kept.map(({ column }) => column),
    );
  }
}

function tabletsOf(rows: Rows): readonly Tablet[] {
  const { device, measurements, batch, meanings } = rows;
  for (const measurement of measurements) splitSeries(`${device}.${measurement}`);
  const columns = batch.columns.slice(1);
  const types = columns.map(({ type }, i) => {
    const meant = seriesTypeOf({ type, meaning: meanings?.get(measurements[i] ?? "") });
    // The values may have been widened to the type of their series.
    return storedType(meant) === type ? meant : type;
  });
  return Array.from(
    tabletBatches(timesOf(rows), columns),
    (one) => new Tablet(device, measurements, [one], undefined, types),
  );
}

function countOf({ present }: Column, rows: number): number {
  return present === undefined ? rows : countBits(present, 0, rows);
}

function pointsOf({ batch: { rows, columns } }: Rows): number {
  return columns.slice(1).reduce((sum, column) => sum + countOf(column, rows), 0);
}

function halvesOf<T>(all: readonly T[]): readonly (readonly T[])[] {
  return [all.slice(0, all.length >>> 1), all.slice(all.length >>> 1)];
}

function halvesOfColumns(rows: Rows): readonly (readonly Rows[])[] {
  const columns = halvesOf(rows.batch.columns.slice(1));
  return halvesOf(rows.measurements).map((measurements, i) => [withColumns(rows, measurements, columns[i] ?? [])]);
}
