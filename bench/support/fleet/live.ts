/* The state in which a database is queried in practice: recent rows in memory, some late rows, a TTL, and a writer. */

import { whileWriting } from "../live-writer.ts";
import type { Fleet, Insert } from "./data.ts";
import type { System } from "./system.ts";
import { HOUR_MS, MINUTE_MS, STEP_MS } from "./times.ts";

/** The default TTL ends this long before the oldest row, so it hides nothing, also in data that is kept for years. */
const TTL_MARGIN_MS = 10 * 365 * 24 * HOUR_MS;
const MAX_ROWS_PER_REQUEST = 100;
/** Limits the rows of a request in a small fleet, whose data would otherwise grow much during a run. */
const MIN_REQUESTS_PER_STEP = 40;
const REQUESTS_PER_NEW_HOST = 5;

/** True for the rows that arrive after the flush of the others: those of the last minute, and an old row of each host. */
export function isUnflushed({ regularFromMs, endMs }: Fleet, { timeMs }: Insert): boolean {
  return timeMs === regularFromMs + STEP_MS || timeMs >= Math.max(endMs - MINUTE_MS, regularFromMs + 3 * STEP_MS);
}

export async function makeLive(system: System, fleet: Fleet): Promise<void> {
  for (const insert of fleet.inserts()) if (isUnflushed(fleet, insert)) await system.write(insert);
  await system.untilReadable();
  await system.expireBefore?.(fleet.shape.expiredBeforeMs ?? fleet.firstMs - TTL_MARGIN_MS);
}

/** Adds the same rows and hosts to the fleet and to every system. They are readable when a method returns. */
export class Writer {
  readonly #servers: readonly System[];
  readonly #fleet: Fleet;
  #requests = 0;

  constructor(systems: readonly System[], fleet: Fleet) {
    // Several wordings of one cluster share its rows.
    this.#servers = Array.from(new Map(systems.map((system) => [system.pids.join(), system])).values());
    this.#fleet = fleet;
  }

  /** Runs `work` while the next hosts get a row every second, and a host is added every five. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const rows = Math.min(MAX_ROWS_PER_REQUEST, Math.ceil(this.#fleet.hosts / MIN_REQUESTS_PER_STEP));
    const result = await whileWriting(async () => {
      await this.#write(this.#fleet.addRows(rows));
      if (++this.#requests % REQUESTS_PER_NEW_HOST === 0) await this.addHost();
    }, work);
    await this.#untilReadable();
    return result;
  }

  async addHost(): Promise<void> {
    await this.#write(this.#fleet.addHost());
    await this.#untilReadable();
  }

  async #write(insert: Insert): Promise<void> {
    await Promise.all(this.#servers.map((system) => system.write(insert)));
  }

  async #untilReadable(): Promise<void> {
    await Promise.all(this.#servers.map((system) => system.untilReadable()));
  }
}
