import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { slotOf } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";

export interface LoadOptions {
  readonly addresses: readonly string[];
  readonly writers?: number;
  /** Number of rows in a tablet. */
  readonly rows?: number;
  /** Bytes of text in each row, to fill segments and files. */
  readonly textBytes?: number;
  /** Shortest time between two tablets. */
  readonly paceMs?: number;
  /** The timeout of one attempt. Default: that of the client library. */
  readonly requestTimeoutMs?: number;
  /** How long a failed write is retried. Default: that of the client library. */
  readonly retryTimeoutMs?: number;
  readonly storageGroup?: string;
}

/** Pause after a failed write. */
const FAILURE_PAUSE_MS = 50;
const STOP_MS = 90_000;

/** The value of a row is derived from its time. */
export function valueAt(time: number): number {
  return time * 3 + 0.5;
}

/** A text that does not compress well. The same time always gives the same text. */
export function textAt(time: number, bytes: number): string {
  let state = (time * 2654435761) >>> 0 || 1;
  let text = "";
  while (text.length < bytes) {
    state ^= state << 13;
    state >>>= 0;
    state ^= state >>> 17;
    state ^= state << 5;
    state >>>= 0;
    text += state.toString(36);
  }
  return text.slice(0, bytes);
}

/** A range of acknowledged timestamps. Both ends are inclusive. */
interface Range {
  readonly first: number;
  last: number;
}

/** A client that writes tablets to its own device, one at a time, and records which rows were acknowledged. */
export class LoadWriter {
  readonly device: string;
  readonly textBytes: number;
  /** The acknowledged timestamps. Writes in the gaps have an unknown outcome. */
  readonly acknowledged: Range[] = [];
  /** Number of failed writes for each error code. */
  readonly failures = new Map<string, number>();
  /** When the last acknowledged tablet was sent, on the `performance.now()` clock. */
  acknowledgedSentMs = Number.NEGATIVE_INFINITY;
  readonly #options: LoadOptions;
  readonly #session: Session;
  readonly #done: Promise<void>;
  #next = 1;
  #isRunning = true;
  #lastMs = performance.now();
  #longestPauseMs = 0;

  constructor(session: Session, device: string, options: LoadOptions) {
    this.#session = session;
    this.#options = options;
    this.device = device;
    this.textBytes = options.textBytes ?? 0;
    this.#done = this.#run();
  }

  get acknowledgedRows(): number {
    return this.acknowledged.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  }

  /** Time of the last row that was sent, acknowledged or not. */
  get lastTime(): number {
    return this.#next - 1;
  }

  /** Acknowledged times in [from, to). */
  *acknowledgedTimes(from: number, to: number): Generator<number> {
    for (const { first, last } of this.acknowledged)
      for (let time = Math.max(first, from); time <= last && time < to; time++) yield time;
  }

  async #run(): Promise<void> {
    const { rows = 20, paceMs = 0 } = this.#options;
    while (this.#isRunning) {
      const first = this.#next;
      this.#next += rows;
      const sentMs = performance.now();
      try {
        await this.#session.insert(this.#tablet(first, rows));
        this.#acknowledge(first, rows, sentMs);
      } catch (error) {
        const code = error instanceof Error && "code" in error ? String(error.code) : String(error);
        this.failures.set(code, (this.failures.get(code) ?? 0) + 1);
        await pause(FAILURE_PAUSE_MS);
      }
      const leftMs = sentMs + paceMs - performance.now();
      if (leftMs > 0) await pause(leftMs);
    }
  }

  #tablet(first: number, rows: number) {
    const times = Array.from({ length: rows }, (_, i) => first + i);
    const columns = [{ name: "v", type: "DOUBLE" as const, values: times.map(valueAt) }];
    const texts = { name: "pad", type: "TEXT" as const, values: times.map((time) => textAt(time, this.textBytes)) };
    return tabletFromArrays({
      device: this.device,
      times,
      columns: this.textBytes > 0 ? [...columns, texts] : columns,
    });
  }

  #acknowledge(first: number, rows: number, sentMs: number): void {
    const before = this.acknowledged.at(-1);
    if (before !== undefined && before.last === first - 1) before.last += rows;
    else this.acknowledged.push({ first, last: first + rows - 1 });
    const nowMs = performance.now();
    this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    this.acknowledgedSentMs = sentMs;
  }

  /** Returns the longest gap between acknowledgments since the last call, including the current gap. */
  takePauseMs(): number {
    const pauseMs = Math.max(this.#longestPauseMs, performance.now() - this.#lastMs);
    this.#longestPauseMs = 0;
    return pauseMs;
  }

  /** Stops after the current tablet. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#done;
    await this.#session.close();
  }
}

/** The default slot strategy of the configuration. */
export const SLOTS = { name: "device-hash", slotCount: 10_000, salt: 2333 } as const;
/** Number of data groups in a cluster of three nodes. */
export const GROUPS = 3;

/** Picks device names that map to the groups round-robin, so that every group has a writer. */
export function deviceNames(prefix: string, count: number, groups: number = GROUPS): string[] {
  const names: string[] = [];
  for (let i = 0; names.length < count; i++) {
    const name = `${prefix}${i}`;
    if (Math.floor((slotOf(name, SLOTS) * groups) / SLOTS.slotCount) === names.length % groups) names.push(name);
  }
  return names;
}

export class Load {
  readonly writers: readonly LoadWriter[];

  private constructor(writers: readonly LoadWriter[]) {
    this.writers = writers;
  }

  static async start(options: LoadOptions): Promise<Load> {
    const { writers = 4, storageGroup = "root.load", addresses, requestTimeoutMs, retryTimeoutMs } = options;
    const timeouts = {
      ...(requestTimeoutMs !== undefined && { requestTimeoutMs }),
      ...(retryTimeoutMs !== undefined && { retryTimeoutMs }),
    };
    const started: LoadWriter[] = [];
    for (const [i, device] of deviceNames(`${storageGroup}.w`, writers).entries()) {
      // Each writer starts at a different node, so that some write through a node that is not the leader.
      const turned = addresses.map((_, k) => addresses[(i + k) % addresses.length] ?? "");
      started.push(new LoadWriter(await connect({ addresses: turned, ...timeouts }), device, options));
    }
    return new Load(started);
  }

  get acknowledgedRows(): number {
    return this.writers.reduce((sum, writer) => sum + writer.acknowledgedRows, 0);
  }

  get failures(): Readonly<Record<string, number>> {
    const all: Record<string, number> = {};
    for (const { failures } of this.writers) for (const [code, count] of failures) all[code] = (all[code] ?? 0) + count;
    return all;
  }

  /** Returns the longest stall of each writer since the last call. */
  takePausesMs(): number[] {
    return this.writers.map((writer) => writer.takePauseMs());
  }

  /** Waits until each writer has an acknowledgment for a tablet that it sent after this call. */
  async goesOn(after: string, timeoutMs = STOP_MS): Promise<void> {
    const sinceMs = performance.now();
    await eventually(
      `every writer goes on after ${after}`,
      () => Promise.resolve(this.writers.every((writer) => writer.acknowledgedSentMs > sinceMs)),
      { limitMs: timeoutMs },
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.writers.map((writer) => writer.stop()));
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((done) => setTimeout(done, ms));
}
