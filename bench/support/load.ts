import { connect, rawTabletFromArrays, type Session, tabletFromArrays, type Values } from "@ringtide/client";
import type { DataTypeName } from "@ringtide/tsfile";
import { kindNamed, seeded } from "./data-kinds.ts";
import { type BenchName, deviceName, passOf, SERIES_NAMES, type TabletPlan, WORKLOAD, walksOf } from "./workload.ts";

/** Number of tablets that a connection has under way. */
const IN_FLIGHT = 8;
/** Multiples of this ratio spread picked items evenly. */
const GOLDEN_RATIO = 0.618034;
const POINTS_PER_TABLET = WORKLOAD.rows * WORKLOAD.series;

/** Values of each series of each device, in order of time. By default they are DOUBLE and a second apart. */
export interface BenchData {
  readonly byDevice: readonly (readonly Values[])[];
  readonly type?: DataTypeName;
  readonly jitterMs?: number;
}

export interface Walks extends BenchData {
  readonly byDevice: readonly (readonly Float64Array[])[];
}

/** All values of the workload. They are made before any measurement. */
export function generate(): Walks {
  return { byDevice: Array.from({ length: WORKLOAD.devices }, (_, device) => walksOf(device)) };
}

/** Values of another kind of data. All devices have the same values. */
export function generateKind(name: string): BenchData {
  const { type, maker, jitterMs = 0 } = kindNamed(name);
  const random = seeded(1);
  const rows = WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows;
  const series = SERIES_NAMES.map(() => packed(type, Array.from({ length: rows }, maker(random))));
  return { type, jitterMs, byDevice: Array.from({ length: WORKLOAD.devices }, () => series) };
}

/** The values as a typed array, as a fast program would have them. */
function packed(type: DataTypeName, values: readonly unknown[]): Values {
  if (values.includes(null)) return values as Values;
  switch (type) {
    case "DOUBLE":
      return Float64Array.from(values as number[]);
    case "FLOAT":
      return Float32Array.from(values as number[]);
    case "INT32":
      return Int32Array.from(values as number[]);
    case "INT64":
      return BigInt64Array.from(values as bigint[]);
    case "BOOLEAN":
      return Uint8Array.from(values as boolean[], Number);
    case "TEXT":
    case "BLOB":
      return values as string[];
  }
}

function rowsOf(values: Values, from: number, to: number): Values {
  return Array.isArray(values) ? values.slice(from, to) : (values as Float64Array).subarray(from, to);
}

function missingIn(values: Values): number {
  return Array.isArray(values) ? values.reduce((sum, value) => sum + (value === null ? 1 : 0), 0) : 0;
}

/** The same addresses, beginning with another one for each connection. */
export function rotated(addresses: readonly string[], by: number): string[] {
  const first = by % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}

/** Writes passes of the workload over several connections. Records what was acknowledged, and when. */
export class Loader {
  readonly #bench: BenchName;
  readonly #data: BenchData;
  readonly #sessions: readonly Session[];
  #points = 0;
  #dueMs = 0;
  #acknowledgedMs = 0;
  /** Latency of each tablet. With a fixed rate, it counts from the time when the tablet was due. */
  latenciesMs: number[] = [];
  /** Longest time without any acknowledgement. */
  longestPauseMs = 0;
  /** Rate over all connections. Undefined: as fast as possible. */
  pointsPerSecond: number | undefined;
  /** Lets the nodes encode the rows. */
  isRaw = false;
  /** Share of the tablets that are held back until the next pass, and then arrive out of order. */
  lateShare = 0;
  /** Called after each acknowledgement. Returning false ends the load. */
  goOn: () => boolean = () => true;

  private constructor(bench: BenchName, data: BenchData, sessions: readonly Session[]) {
    this.#bench = bench;
    this.#data = data;
    this.#sessions = sessions;
  }

  static async open(bench: BenchName, data: BenchData, addresses: readonly string[]): Promise<Loader> {
    const sessions = Array.from({ length: WORKLOAD.connections }, (_, i) =>
      connect({ addresses: rotated(addresses, i) }),
    );
    const loader = new Loader(bench, data, await Promise.all(sessions));
    loader.measure();
    return loader;
  }

  /** Number of acknowledged points. */
  get points(): number {
    return this.#points;
  }

  /** Starts a new measurement. */
  measure(): void {
    this.latenciesMs = [];
    this.longestPauseMs = 0;
    // A pause before is no backlog.
    this.#dueMs = 0;
    this.#acknowledgedMs = performance.now();
  }

  /** Waits until the next tablet is due. Returns the time when it was due. */
  async #due(): Promise<number> {
    const nowMs = performance.now();
    if (this.pointsPerSecond === undefined) return nowMs;
    if (this.#dueMs === 0) this.#dueMs = nowMs;
    const dueMs = this.#dueMs;
    this.#dueMs += (POINTS_PER_TABLET / this.pointsPerSecond) * 1000;
    if (dueMs > nowMs) await new Promise((wake) => setTimeout(wake, dueMs - nowMs));
    return dueMs;
  }

  /** Writes one pass. Its times begin `pass` lengths of a pass after those of the first. */
  async pass(pass: number): Promise<void> {
    await Promise.all(this.#sessions.map((session, i) => this.#connectionPass(session, i, pass)));
  }

  async #connectionPass(session: Session, connection: number, pass: number): Promise<void> {
    const plans = passOf(connection, this.#sessions.length);
    let next = 0;
    const worker = async () => {
      while (next < plans.length && this.goOn()) {
        const isLate = (next * GOLDEN_RATIO) % 1 < this.lateShare;
        const plan = plans[next++] as TabletPlan;
        if (!isLate) await this.#send(session, plan, pass);
        else if (pass > 0) await this.#send(session, plan, pass - 1);
      }
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
  }

  async #send(session: Session, plan: TabletPlan, pass: number): Promise<void> {
    const dueMs = await this.#due();
    const from = plan.position * WORKLOAD.rows;
    const first = WORKLOAD.startMs + (pass * WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows + from) * WORKLOAD.stepMs;
    const times = new Float64Array(WORKLOAD.rows);
    const { byDevice, type = "DOUBLE", jitterMs = 0 } = this.#data;
    for (let i = 0; i < times.length; i++) times[i] = first + i * WORKLOAD.stepMs + ((i * 7919) % (2 * jitterMs + 1));
    const series = byDevice[plan.device] ?? [];
    const columns = SERIES_NAMES.map((name, i) => ({
      name,
      type,
      values: rowsOf(series[i] as Values, from, from + WORKLOAD.rows),
    }));
    const rows = { device: deviceName(this.#bench, plan.device), times, columns };
    await session.insert(this.isRaw ? rawTabletFromArrays(rows) : tabletFromArrays(rows));
    for (const { values } of columns) this.#points += values.length - missingIn(values);
    const nowMs = performance.now();
    this.latenciesMs.push(nowMs - dueMs);
    this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - this.#acknowledgedMs);
    this.#acknowledgedMs = nowMs;
  }

  async close(): Promise<void> {
    await Promise.all(this.#sessions.map((session) => session.close()));
  }
}
