import { connect, type Session } from "@ringtide/client";
import { countPoints } from "./count.ts";
import { type Answer, type Foreground, foregroundOf } from "./steady-writer.ts";

/** Repeatedly counts a fixed set of points, and checks every result. */
export class SteadyReader {
  readonly #session: Session;
  readonly #from: string;
  readonly #points: number;
  readonly #answers: Answer[] = [];
  readonly #running: Promise<void>;
  #goesOn = true;

  private constructor(session: Session, from: string, points: number) {
    this.#session = session;
    this.#from = from;
    this.#points = points;
    this.#running = this.#read();
    this.#running.catch(() => undefined); // `end` reports it
  }

  static async start(addresses: readonly string[], from: string, points: number): Promise<SteadyReader> {
    return new SteadyReader(await connect({ addresses }), from, points);
  }

  async #read(): Promise<void> {
    while (this.#goesOn) {
      const startedMs = performance.now();
      const found = await countPoints(this.#session, this.#from);
      if (found !== this.#points) throw new Error(`a query counted ${found} points, expected ${this.#points}`);
      const atMs = performance.now();
      this.#answers.push({ atMs, latencyMs: atMs - startedMs });
    }
  }

  /** Returns query rate and latency between two `performance.now()` times. */
  between(fromMs: number, toMs: number): Foreground {
    return foregroundOf(this.#answers, fromMs, toMs);
  }

  /** Stops reading. Rejects if a query failed or returned a wrong count. */
  async end(): Promise<void> {
    this.#goesOn = false;
    try {
      await this.#running;
    } finally {
      await this.#session.close();
    }
  }
}
