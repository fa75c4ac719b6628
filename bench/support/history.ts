import { type Session, tabletFromArrays } from "@ringtide/client";
import { generate, type Walks } from "./load.ts";
import { PATIENCE_MS } from "./watched-cluster.ts";
import { SERIES_NAMES, WORKLOAD } from "./workload.ts";

const GROUP = "root.history";
const STEP_MS = 60_000;
const ROWS_PER_HOUR = 60;
const SERIES = WORKLOAD.devices * WORKLOAD.series;
const TABLETS_IN_FLIGHT = 25;
const LATE_SHARE = 0.05;
const DELETIONS_PER_DEVICE = 100;
const POINTS_PER_DELETION = 10;
const EXPIRED_SHARE = 0.1;
const ROWS_PER_DAY = 24 * ROWS_PER_HOUR;
/** How far the nodes' agreed time may be from this process's. */
const CLOCK_SLACK_MS = 5000;

/** The points of one tablet for each device. */
export const POINTS_PER_ROUND = SERIES * WORKLOAD.rows;

const DEVICES: readonly number[] = Array.from({ length: WORKLOAD.devices }, (_, device) => device);

/** A query that fails if its result is wrong. */
export type Query = (session: Session) => Promise<void>;

/** Returns the sum of all values in a result. */
async function sumOf(session: Session, sql: string): Promise<number> {
  const result = await session.execute(sql, { timeoutMs: PATIENCE_MS });
  let sum = 0;
  for await (const row of result) for (const value of row.values) sum += Number(value);
  return sum;
}

/** 100 devices with a row per minute, up to now. Changes leave the last hour of the load as it is. */
export class History {
  readonly points: number;
  readonly #rows: number;
  readonly #startMs: number;
  readonly #walks: Walks;
  /** What the changes have done. Rows that are being written count in `#maxAdded` only. */
  #minAdded = 0;
  #maxAdded = 0;
  #ttlMs: number | undefined;
  #nextRow: number;

  /** With `loaded`, it describes a new copy of the data that `loaded` has written. */
  constructor(points: number, loaded?: History) {
    this.points = points;
    this.#rows = points / SERIES;
    this.#nextRow = this.#rows;
    this.#walks = loaded === undefined ? generate() : loaded.#walks;
    this.#startMs = loaded === undefined ? (Math.floor(Date.now() / STEP_MS) - this.#rows) * STEP_MS : loaded.#startMs;
  }

  #timeOf(row: number): number {
    return this.#startMs + row * STEP_MS;
  }

  /** The walks repeat. `count` rows must not cross the end of a tablet. */
  #valuesOf(device: number, series: number, row: number, count: number): Float64Array {
    const walk = this.#walks.byDevice[device]?.[series] as Float64Array;
    return walk.subarray(row % walk.length, (row % walk.length) + count);
  }

  /** Writes a tablet with these times for each device, with the values from `firstRow` on. */
  async #writeRound(session: Session, times: Float64Array, firstRow: number): Promise<void> {
    const write = (device: number) => {
      const columns = SERIES_NAMES.map((name, series) => ({
        name,
        type: "DOUBLE" as const,
        values: this.#valuesOf(device, series, firstRow, times.length),
      }));
      return session.insert(tabletFromArrays({ device: `${GROUP}.d${device}`, times, columns }));
    };
    for (let first = 0; first < DEVICES.length; first += TABLETS_IN_FLIGHT)
      await Promise.all(DEVICES.slice(first, first + TABLETS_IN_FLIGHT).map(write));
  }

  /** Like `#writeRound`, for rows that the load did not have. */
  async #addRows(session: Session, rows: readonly number[]): Promise<void> {
    this.#maxAdded += rows.length * SERIES;
    await this.#writeRound(
      session,
      Float64Array.from(rows, (row) => this.#timeOf(row)),
      0,
    );
    this.#minAdded += rows.length * SERIES;
  }

  /** Adds the next row of each device, after some old rows. Such rows share a row buffer, and later a block. */
  writeNext(session: Session, oldRows: readonly number[] = []): Promise<void> {
    return this.#addRows(session, [...oldRows, this.#nextRow++]);
  }

  /** Adds a row in the middle of the history, and a current one. */
  writeOldRow(session: Session): Promise<void> {
    return this.writeNext(session, [Math.floor(this.#rows / 2) + 0.25]);
  }

  /** Adds a row for every second minute of one day in the oldest quarter, and a current one. */
  backfill(session: Session): Promise<void> {
    const first = Math.floor(this.#rows / 5);
    const length = Math.floor(Math.min(ROWS_PER_DAY, this.#rows / 20) / 2);
    return this.writeNext(
      session,
      Array.from({ length }, (_, i) => first + 2 * i + 0.75),
    );
  }

  async load(session: Session): Promise<void> {
    for (let first = 0; first < this.#rows; first += WORKLOAD.rows) {
      const times = Float64Array.from({ length: WORKLOAD.rows }, (_, i) => this.#timeOf(first + i));
      await this.#writeRound(session, times, first);
    }
  }

  /** Adds rows between the existing ones. Each tablet spans the whole past. */
  async writeLateRows(session: Session): Promise<void> {
    const late = Math.round(this.#rows * LATE_SHARE);
    const tablets = Math.ceil(late / WORKLOAD.rows);
    const rowOf = (nth: number) => Math.floor((nth * (this.#rows - ROWS_PER_HOUR)) / late) + 0.5;
    for (let tablet = 0; tablet < tablets; tablet++) {
      const length = Math.ceil((late - tablet) / tablets);
      await this.#addRows(
        session,
        Array.from({ length }, (_, i) => rowOf(tablet + i * tablets)),
      );
    }
  }

  /** Deletes short ranges of single series, evenly spread over the past. */
  async deleteRanges(session: Session): Promise<void> {
    const rowsApart = Math.floor((this.#rows - ROWS_PER_HOUR) / DELETIONS_PER_DEVICE);
    for (let nth = 0; nth < DELETIONS_PER_DEVICE; nth++) {
      const first = nth * rowsApart;
      const where = `time >= ${this.#timeOf(first)} AND time < ${this.#timeOf(first + POINTS_PER_DELETION)}`;
      const name = SERIES_NAMES[nth % WORKLOAD.series];
      await Promise.all(
        DEVICES.map((device) => session.execute(`DELETE FROM ${GROUP}.d${device}.${name} WHERE ${where}`)),
      );
    }
    this.#minAdded -= DEVICES.length * DELETIONS_PER_DEVICE * POINTS_PER_DELETION;
    this.#maxAdded = this.#minAdded;
  }

  /** Hides the oldest rows. Another row expires every minute. */
  async setTtl(session: Session): Promise<void> {
    this.#ttlMs = Date.now() - this.#timeOf(Math.round(this.#rows * EXPIRED_SHARE) + 0.5);
    await session.execute(`SET TTL TO ${GROUP} ${this.#ttlMs}ms`);
  }

  #expiredAt(nowMs: number): number {
    return this.#ttlMs === undefined ? 0 : SERIES * Math.ceil((nowMs - this.#ttlMs - this.#startMs) / STEP_MS);
  }

  /** Sets a TTL under which this share of the rows has expired, for all devices or for the first `devices`. */
  async expire(session: Session, share: number, devices: number): Promise<void> {
    const ttlMs = Date.now() - this.#timeOf(Math.round(this.#rows * share) + 0.5);
    const paths = devices === DEVICES.length ? [GROUP] : DEVICES.slice(0, devices).map((d) => `${GROUP}.d${d}`);
    for (const path of paths) await session.execute(`SET TTL TO ${path} ${ttlMs}ms`);
  }

  lastHour(): Query {
    const first = this.#rows - ROWS_PER_HOUR;
    let expected = 0;
    for (const device of DEVICES)
      for (const series of SERIES_NAMES.keys())
        for (const value of this.#valuesOf(device, series, first, ROWS_PER_HOUR)) expected += value;
    return async (session) => {
      const where = `time >= ${this.#timeOf(first)} AND time < ${this.#timeOf(this.#rows)}`;
      const found = await sumOf(session, `SELECT * FROM ${GROUP}.* WHERE ${where}`);
      // The values have two decimals.
      if (Math.round(100 * found) !== Math.round(100 * expected))
        throw new Error(`the values of the last hour add up to ${found}, expected ${expected}`);
    };
  }

  countOfAll(): Query {
    return async (session) => {
      const [minAdded, minExpired] = [this.#minAdded, this.#expiredAt(Date.now() - CLOCK_SLACK_MS)];
      const found = await sumOf(session, `SELECT count(*) FROM ${GROUP}.*`);
      const least = this.points + minAdded - this.#expiredAt(Date.now() + CLOCK_SLACK_MS);
      const most = this.points + this.#maxAdded - minExpired;
      if (!(found >= least && found <= most)) throw new Error(`counted ${found} points, expected ${least} to ${most}`);
    };
  }

  /** A search of the whole history for a value that no row has. */
  filter(): Query {
    return async (session) => {
      const [name] = SERIES_NAMES;
      const sql = `SELECT ${name} FROM ${GROUP}.* WHERE ${name} > 1000000 ALIGN BY DEVICE`;
      for await (const row of await session.execute(sql, { timeoutMs: PATIENCE_MS }))
        throw new Error(`the filter has passed the row ${row.values}`);
    };
  }
}
