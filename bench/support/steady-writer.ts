import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { percentile, round } from "./figures.ts";
import { SERIES_NAMES } from "./workload.ts";

const CLIENTS = 4;
/** Devices per client: enough for every group to receive writes. */
const DEVICES = 16;
const STORAGE_GROUP = "root.steady";

/** Throughput and latency that clients saw during an interval. */
export interface Foreground {
  readonly rowsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** A completed write or query. */
export interface Answer {
  readonly atMs: number;
  readonly latencyMs: number;
}

/** Summarizes the requests that completed between two `performance.now()` times. */
export function foregroundOf(answers: readonly Answer[], fromMs: number, toMs: number): Foreground {
  const latencies = answers.filter(({ atMs }) => atMs >= fromMs && atMs < toMs).map(({ latencyMs }) => latencyMs);
  return {
    rowsPerSecond: Math.round(latencies.length / ((toMs - fromMs) / 1000)),
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
    maxMs: round(latencies.reduce((max, each) => Math.max(max, each), 0)),
  };
}

/** Keeps writing in the foreground during an operation: four clients, each with one row of ten values in flight. */
export class SteadyWriter {
  readonly #sessions: readonly Session[];
  readonly #acknowledged: Answer[] = [];
  readonly #running: Promise<unknown>;
  #goesOn = true;
  #error: unknown;

  private constructor(sessions: readonly Session[]) {
    this.#sessions = sessions;
    this.#running = Promise.all(sessions.map((session, client) => this.#write(session, client))).catch(
      (error: unknown) => {
        this.#error = error;
      },
    );
  }

  static async start(addresses: readonly string[]): Promise<SteadyWriter> {
    return new SteadyWriter(await Promise.all(Array.from({ length: CLIENTS }, () => connect({ addresses }))));
  }

  async #write(session: Session, client: number): Promise<void> {
    const columns = SERIES_NAMES.map((name, i) => ({ name, type: "DOUBLE" as const, values: [20 + i / 100] }));
    for (let row = 0; this.#goesOn; row++) {
      const device = `${STORAGE_GROUP}.c${client}_${row % DEVICES}`;
      const startedMs = performance.now();
      await session.insert(tabletFromArrays({ device, times: [row + 1], columns }));
      const atMs = performance.now();
      this.#acknowledged.push({ atMs, latencyMs: atMs - startedMs });
    }
  }

  /** Number of acknowledged values. */
  get points(): number {
    return this.#acknowledged.length * SERIES_NAMES.length;
  }

  /** Returns write rate and latency between two `performance.now()` times. */
  between(fromMs: number, toMs: number): Foreground {
    return foregroundOf(this.#acknowledged, fromMs, toMs);
  }

  /** Stops writing. Rejects if a write failed. */
  async end(): Promise<void> {
    this.#goesOn = false;
    await this.#running;
    await Promise.all(this.#sessions.map((session) => session.close()));
    if (this.#error !== undefined) throw this.#error;
  }

  static readonly storageGroup = STORAGE_GROUP;
  /** The maximum number of points that are written but not yet acknowledged. */
  static readonly pointsUnderWay = CLIENTS * SERIES_NAMES.length;
}
