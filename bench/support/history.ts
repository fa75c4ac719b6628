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
/** How far the nodes' agreed time may be from this process's. */
const CLOCK_SLACK_MS = 5000;

/** The points of one tablet for each device. */
export const POINTS_PER_ROUND = SERIES * WORKLOAD.rows;

const DEVICES: readonly number[] = Array.from({ length: WORKLOAD.devices }, (_, device) => device);

/** A query that fails if its result is wrong. */
export type Query = (session: Session) => Promise<void>;

/** Returns the number of points that are visible at a time. */
export type PointsAt = (nowMs: number) => number;

/** Returns the sum of all values in a result. */
async function sumOf(session: Session, sql: string): Promise<number> {
  const result = await session.execute(sql, { timeoutMs: PATIENCE_MS });
  let sum = 0;
  for await (const row of result) for (const value of row.values) sum += Number(value);
  return sum;
}

/** 100 devices with a row per minute, up to now. Changes leave the last hour as it is. */
export class History {
  readonly points: number;
  readonly #rows: number;
  readonly #startMs: number;
  readonly #walks: Walks = generate();

  constructor(points: number) {
    this.points = points;
    this.#rows = points / SERIES;
    this.#startMs = (Math.floor(Date.now() / STEP_MS) - this.#rows) * STEP_MS;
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

  async load(session: Session): Promise<void> {
    for (let first = 0; first < this.#rows; first += WORKLOAD.rows) {
      const times = Float64Array.from({ length: WORKLOAD.rows }, (_, i) => this.#timeOf(first + i));
      await this.#writeRound(session, times, first);
    }
  }

  /** Adds rows between the existing ones. Each tablet spans the whole past. */
  async writeLateRows(session: Session): Promise<PointsAt> {
    const late = Math.round(this.#rows * LATE_SHARE);
    const tablets = Math.ceil(late / WORKLOAD.rows);
    const timeOf = (nth: number) => this.#timeOf(Math.floor((nth * (this.#rows - ROWS_PER_HOUR)) / late) + 0.5);
    for (let tablet = 0; tablet < tablets; tablet++) {
      const length = Math.ceil((late - tablet) / tablets);
      const times = Float64Array.from({ length }, (_, i) => timeOf(tablet + i * tablets));
      await this.#writeRound(session, times, 0);
    }
    return () => this.points + late * SERIES;
  }

  /** Deletes short ranges of single series, evenly spread over the past. */
  async deleteRanges(session: Session): Promise<PointsAt> {
    const rowsApart = Math.floor((this.#rows - ROWS_PER_HOUR) / DELETIONS_PER_DEVICE);
    for (let nth = 0; nth < DELETIONS_PER_DEVICE; nth++) {
      const first = nth * rowsApart;
      const where = `time >= ${this.#timeOf(first)} AND time < ${this.#timeOf(first + POINTS_PER_DELETION)}`;
      const name = SERIES_NAMES[nth % WORKLOAD.series];
      await Promise.all(
        DEVICES.map((device) => session.execute(`DELETE FROM ${GROUP}.d${device}.${name} WHERE ${where}`)),
      );
    }
    return () => this.points - DEVICES.length * DELETIONS_PER_DEVICE * POINTS_PER_DELETION;
  }

  /** Hides the oldest rows. Another row expires every minute. */
  async setTtl(session: Session): Promise<PointsAt> {
    const ttlMs = Date.now() - this.#timeOf(Math.round(this.#rows * EXPIRED_SHARE) + 0.5);
    await session.execute(`SET TTL TO ${GROUP} ${ttlMs}`);
    return (nowMs) => this.points - SERIES * Math.ceil((nowMs - ttlMs - this.#startMs) / STEP_MS);
  }

  /** Sets a TTL under which this share of the rows has expired, for all devices or for the first `devices`. */
  async expire(session: Session, share: number, devices: number): Promise<void> {
    const ttlMs = Date.now() - this.#timeOf(Math.round(this.#rows * share) + 0.5);
    const paths = devices === DEVICES.length ? [GROUP] : DEVICES.slice(0, devices).map((d) => `${GROUP}.d${d}`);
    for (const path of paths) await session.execute(`SET TTL TO ${path} ${ttlMs}`);
  }

  lastHour(): Query {
    const first = this.#rows - ROWS_PER_HOUR;
    let expected = 0;
    for (const device of DEVICES)
      for (const series of SERIES_NAMES.keys())
        for (const value of this.#valuesOf(device, series, first, ROWS_PER_HOUR)) expected += value;
    return async (session) => {
      const found = await sumOf(session, `SELECT * FROM ${GROUP}.* WHERE time >= ${this.#timeOf(first)}`);
      // The values have two decimals.
      if (Math.round(100 * found) !== Math.round(100 * expected))
        throw new Error(`the values of the last hour add up to ${found}, expected ${expected}`);
    };
  }
}

export function countOfAll(pointsAt: PointsAt): Query {
  return async (session) => {
    const most = pointsAt(Date.now() - CLOCK_SLACK_MS);
    const found = await sumOf(session, `SELECT count(*) FROM ${GROUP}.*`);
    const least = pointsAt(Date.now() + CLOCK_SLACK_MS);
    if (!(found >= least && found <= most)) throw new Error(`counted ${found} points, expected ${least} to ${most}`);
  };
}
