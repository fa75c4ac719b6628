import { type ConnectOptions, connect, type Session, tabletFromArrays } from "@ringtide/client";
import { isFull, letTimePass } from "@ringtide/testkit/testing";

const PAUSE_MS = 20;

/** Pauses between requests. Otherwise a few clients use all CPUs, and starve the elections that tests wait for. */
export async function pauseBriefly(): Promise<void> {
  if (!isFull) await letTimePass(PAUSE_MS);
}

/** A writer that sends tablets to its own device, one at a time, and records every acknowledged row. */
export class Writer {
  readonly device: string;
  /** The acknowledged value at each time. */
  readonly acknowledged = new Map<number, number>();
  /** The longest time between two acknowledgments. */
  longestPauseMs = 0;
  /** The `performance.now()` at which the last acknowledged tablet was sent. */
  acknowledgedSentMs = Number.NEGATIVE_INFINITY;
  readonly #addresses: readonly string[];
  readonly #rows: number;
  readonly #how: Omit<ConnectOptions, "addresses">;
  #next = 1;
  #running = true;
  #done: Promise<void> | undefined;
  #session: Session | undefined;
  #lastMs = 0;

  /** `how` has further connection options, such as the user and TLS. */
  constructor(device: string, addresses: readonly string[], rows = 20, how: Omit<ConnectOptions, "addresses"> = {}) {
    this.device = device;
    this.#addresses = addresses;
    this.#rows = rows;
    this.#how = how;
  }

  async start(): Promise<void> {
    this.#session = await connect({ addresses: this.#addresses, ...this.#how });
    this.#lastMs = performance.now();
    this.#done = this.#run(this.#session);
    // `stop` rethrows the error. If the test fails before that, an unhandled rejection would fail the next test.
    this.#done.catch(() => undefined);
  }

  async #run(session: Session): Promise<void> {
    while (this.#running) {
      const times = Array.from({ length: this.#rows }, () => this.#next++);
      const values = times.map((time) => time * 3 + this.device.length);
      const sentMs = performance.now();
      await session.insert(
        tabletFromArrays({ device: this.device, times, columns: [{ name: "v", type: "DOUBLE", values }] }),
      );
      times.forEach((time, i) => {
        this.acknowledged.set(time, values[i] as number);
      });
      const now = performance.now();
      this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastMs);
      this.#lastMs = now;
      this.acknowledgedSentMs = sentMs;
      await pauseBriefly();
    }
  }

  /** Returns the longest pause since the previous call. */
  takePause(): number {
    const pause = Math.max(this.longestPauseMs, performance.now() - this.#lastMs);
    this.longestPauseMs = 0;
    return pause;
  }

  /** Stops after the current tablet. Throws if a write has failed despite retries. */
  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
    await this.#session?.close();
  }
}
