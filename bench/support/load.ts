import { connect, rawTabletFromArrays, type Session, tabletFromArrays, type Values } from "@ringtide/client";
import type { DataTypeName } from "@ringtide/tsfile";
import { kindNamed, seeded } from "./data-kinds.ts";
import { type BenchName, deviceName, passOf, SERIES_NAMES, type TabletPlan, WORKLOAD, walksOf } from "./workload.ts";

/** Tablets in flight per connection. */
const IN_FLIGHT = 8;
/** Multiples of the golden ratio spread the late tablets evenly. */
const GOLDEN_RATIO = 0.618034;
const POINTS_PER_TABLET = WORKLOAD.rows * WORKLOAD.series;

/** Values by device and series, in time order. The default is DOUBLE values, 1 s apart. */
export interface BenchData {
  readonly byDevice: readonly (readonly Values[])[];
  readonly type?: DataTypeName;
  readonly jitterMs?: number;
}

export interface Walks extends BenchData {
  readonly byDevice: readonly (readonly Float64Array[])[];
}

/** Generates all values of the workload in advance, so that generating them is not measured. */
export function generate(): Walks {
  return { byDevice: Array.from({ length: WORKLOAD.devices }, (_, device) => walksOf(device)) };
}

/** Generates values of the named kind (see data-kinds.ts). All devices share the same values. */
export function generateKind(name: string): BenchData {
  const { type, maker, jitterMs = 0 } = kindNamed(name);
  const random = seeded(1);
  const rows = WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows;
  const series = SERIES_NAMES.map(() => packed(type, Array.from({ length: rows }, maker(random))));
  return { type, jitterMs, byDevice: Array.from({ length: WORKLOAD.devices }, () => series) };
}

/** Converts values to a typed array where possible, as an efficient application would hold them. */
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

/** Rotates the addresses, so that each connection starts with a different node. */
export function rotated(addresses: readonly string[], by: number): string[] {
  const first = by % addresses.length;
  return [...addresses.slice(first), ...addresses.slice(0, first)];
}

/** Writes passes of the workload over several connections, and records acknowledged points and latencies. */
export class Loader {
  readonly #bench: BenchName;
  readonly #data: BenchData;
  readonly #sessions: readonly Session[];
  #points = 0;
  #dueMs = 0;
  #acknowledgedMs = 0;
  /** Latency of each tablet. At a fixed rate, it is measured from when the tablet was due. */
  latenciesMs: number[] = [];
  /** The longest write stall: the time between two consecutive acknowledgments. */
  longestPauseMs = 0;
  /** Total target rate of all connections. Undefined means as fast as possible. */
  pointsPerSecond: number | undefined;
  /** Makes the nodes encode the rows instead of the client. */
  isRaw = false;
  /** Fraction of the tablets that are delayed until the next pass, and so arrive out of order. */
  lateShare = 0;
  /** Called before each tablet. Returning false stops the load. */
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
    // Reset the schedule, so that an earlier pause does not count as a backlog.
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

  /** Writes one pass. Its timestamps are offset by `pass` times the length of a pass. */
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
