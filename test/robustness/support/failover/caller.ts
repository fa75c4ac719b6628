import { setTimeout as sleep } from "node:timers/promises";
import type { Connection, Endpoint } from "./system.ts";

/** Keeps the load light enough for three clusters on two cores. */
const INTERVAL_MS = 1000;
const RETRY_MS = 100;

/** Times are on the `performance.now()` clock. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Writes one batch at a time to an endpoint, and retries it until it is acknowledged. */
export class Caller {
  readonly endpoint: Endpoint;
  /** For each acknowledged batch, the time from its first attempt to its acknowledgment. */
  readonly waits: Period[] = [];
  /** The error of each failed attempt, with its count. */
  readonly errors = new Map<string, number>();
  readonly #offsetMs: number;
  #state: "stopped" | "running" | "stopping" = "stopped";
  #connection: Connection | undefined;
  #wake: () => void = () => undefined;

  /** `phase`, from 0 to 1, spreads the batches of different callers over the interval. */
  constructor(endpoint: Endpoint, phase: number) {
    this.endpoint = endpoint;
    this.#offsetMs = phase * INTERVAL_MS;
  }

  get name(): string {
    return `${this.endpoint.protocol} at node ${this.endpoint.node}`;
  }

  get isStopped(): boolean {
    return this.#state === "stopped";
  }

  get acknowledgedRows(): string[] {
    return this.waits.flatMap((_, batch) => this.endpoint.rowsOf(batch));
  }

  /** Starts to write, on a new connection. */
  start(): void {
    this.#state = "running";
    void this.#run();
  }

  /** Stops once the current batch is acknowledged. */
  stop(): void {
    this.#state = "stopping";
    this.#wake();
  }

  /** Sends the next batch now, unless one is in flight. */
  sendNow(): void {
    this.#wake();
  }

  async #run(): Promise<void> {
    while (this.#state === "running") {
      const fromMs = performance.now();
      while (!(await this.#tryToWrite())) await sleep(RETRY_MS);
      this.waits.push({ fromMs, toMs: performance.now() });
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, INTERVAL_MS - ((performance.now() + this.#offsetMs) % INTERVAL_MS));
      });
    }
    await this.#connection?.close();
    this.#connection = undefined;
    this.#state = "stopped";
  }

  async #tryToWrite(): Promise<boolean> {
    try {
      this.#connection ??= await this.endpoint.connect();
      await this.#connection.write(this.waits.length);
      return true;
    } catch (error) {
      const text = String(error).trim();
      this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
      return false;
    }
  }
}
