import { connect, type Session } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { type Load, type LoadWriter, pause } from "./load.ts";
import { rowsAt } from "./verify.ts";

const LEVELS = ["strong", "mid", "weak"] as const;
const PAGE_ROWS = 1000;
const PACE_MS = 100;
/** How long a reader retries after retryable errors. */
const RETRY_MS = 30_000;

/** The rows that a writer's device had when the readers started. */
interface Stored {
  readonly writer: LoadWriter;
  readonly until: number;
}

/**
 * Clients that repeatedly read all rows that existed when they started, through each node and at each consistency
 * level, and check every value.
 */
export class Readers {
  queries = 0;
  /** Queries that failed permanently or returned wrong rows. */
  readonly failures: string[] = [];
  readonly #stored: readonly Stored[];
  #done: Promise<unknown> = Promise.resolve();
  #isRunning = true;
  #rounds = 0;

  private constructor(stored: readonly Stored[]) {
    this.#stored = stored;
  }

  /** All nodes must have caught up. */
  static async start(addresses: readonly string[], { writers }: Load): Promise<Readers> {
    const readers = new Readers(writers.map((writer) => ({ writer, until: writer.acknowledged[0]?.last ?? 0 })));
    const sessions = await Promise.all(addresses.map((address) => connect({ addresses: [address, ...addresses] })));
    readers.#done = Promise.all(sessions.map((session, i) => readers.#run(session, i)));
    return readers;
  }

  async #run(session: Session, first: number): Promise<void> {
    for (let turn = first; this.#isRunning; turn++) {
      for (const { writer, until } of this.#stored)
        for (let from = 1; from <= until && this.#isRunning; from += PAGE_ROWS) {
          await this.#read(session, writer, from, Math.min(from + PAGE_ROWS, until + 1), turn);
          await pause(PACE_MS);
        }
      this.#rounds++;
    }
    await session.close();
  }

  async #read(session: Session, writer: LoadWriter, from: number, to: number, turn: number): Promise<void> {
    const consistency = LEVELS[turn % LEVELS.length] ?? "strong";
    const what = `${writer.device} from ${from} at ${consistency}`;
    const giveUpMs = performance.now() + RETRY_MS;
    this.queries++;
    for (;;) {
      try {
        const { rows } = await rowsAt(session, writer, from, to, consistency);
        const right = Array.from(rows.values()).filter(Boolean).length;
        if (right !== to - from) this.failures.push(`${what}: ${right} of ${to - from} rows`);
        return;
      } catch (error) {
        const { code, message, spec } = asRingtideError(error);
        if (!spec.retryable || performance.now() > giveUpMs) {
          this.failures.push(`${what}: ${code}: ${message}`);
          return;
        }
        await pause(PACE_MS);
      }
    }
  }

  /** Resolves when each client has read everything once more. */
  async goRound(): Promise<void> {
    const until = this.#rounds + 2 * LEVELS.length;
    while (this.#rounds < until) await pause(PACE_MS);
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#done;
  }
}
