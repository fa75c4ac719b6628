import { RingtideError, sleep } from "@ringtide/common";
import { withDeadline } from "../workload/deadline.ts";
import type { BesidesOptions } from "./besides.ts";
import { Violation } from "./checks/violation.ts";

export interface CountedRowsOptions extends BesidesOptions {
  /** The number of groups that still have to split. */
  readonly splitsToCome: () => number;
}

/** Enough devices that every part of every group owns some. */
const DEVICES = 24;
/** Average pause between two counts. */
const COUNT_PAUSE_MS = 3000;
const COUNT_PAUSE_IN_SPLIT_MS = 25;
/** How often to check whether groups are splitting. */
const LOOK_MS = 25;
/**
 * The most revealing rows are those in flight during a split, which takes a few ms. The wait for the next split can be
 * long, so the pause between rows grows by this much per row until then.
 */
const GROWTH_MS = 0.1;
const MAX_ATTEMPTS = 30;

/**
 * Writes rows while groups split and counts them repeatedly. No count may miss a row or include one twice. These rows
 * are never deleted.
 */
export class CountedRows {
  readonly #options: CountedRowsOptions;
  /** Number of acknowledged rows. */
  #written = 0;
  /** Number of rows that are acknowledged or may still appear. */
  #possible = 0;
  #time = 0;

  constructor(options: CountedRowsOptions) {
    this.#options = options;
  }

  /** Writes and counts until `stop` is aborted. Rejects with the violation when a count is wrong. */
  async run(): Promise<void> {
    await Promise.all([this.#writeAtSplits(), this.#countAgain()]);
  }

  /** Counts once more. Call it when there are no faults. */
  async last(): Promise<void> {
    for (let attempt = 1; !(await this.#count()); attempt++) {
      if (attempt === MAX_ATTEMPTS) throw new Error("the rows cannot be counted");
      await sleep(this.#options.clock, 1000);
    }
  }

  async #writeAtSplits(): Promise<void> {
    const { splitsToCome } = this.#options;
    for (let i = 0; i < DEVICES; i++) await this.#write();
    let left = 0;
    let pauseMs = 0;
    while (!this.#options.stop.aborted) {
      const now = splitsToCome();
      pauseMs = now === left ? pauseMs + GROWTH_MS : 1;
      left = now;
      if (now > 0) void this.#write();
      await this.#pause(now > 0 ? pauseMs : LOOK_MS);
    }
  }

  async #countAgain(): Promise<void> {
    const { random, splitsToCome, stop } = this.#options;
    while (!stop.aborted) {
      await this.#count();
      await this.#pause(splitsToCome() > 0 ? COUNT_PAUSE_IN_SPLIT_MS : random.between(0, 2 * COUNT_PAUSE_MS));
    }
  }

  async #pause(ms: number): Promise<void> {
    const { clock, stop } = this.#options;
    await sleep(clock, ms, stop).catch(() => undefined);
  }

  async #write(): Promise<void> {
    const time = ++this.#time;
    this.#possible++;
    try {
      await this.#execute(`INSERT INTO root.counted.d${time % DEVICES}(time, v) VALUES (${time}, ${time})`);
      this.#written++;
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      if (error.spec.outcomeKnown) this.#possible--;
    }
  }

  /** Returns false when the cluster did not answer. */
  async #count(): Promise<boolean> {
    const atLeast = this.#written;
    let count = 0;
    try {
      const rows = await this.#execute("SELECT count(v) FROM root.counted.*");
      for (const { values } of rows) for (const value of values) count += Number(value);
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      return false;
    }
    if (count < atLeast || count > this.#possible)
      throw new Violation(
        "a split changes no count",
        `${count} rows at ${this.#options.clock.monotonicMs()} ms, expected ${atLeast} to ${this.#possible}`,
      );
    return true;
  }

  #execute(sql: string): Promise<readonly { readonly values: readonly unknown[] }[]> {
    const { session, clock, timeoutMs } = this.#options;
    return withDeadline(clock, timeoutMs, async (signal) =>
      (await session.execute(sql, { signal, consistency: "strong" })).toArray(),
    );
  }
}
