/* The state in which a database is queried in practice: recent rows in memory, some late rows, a TTL, and a writer. */

import { whileWriting } from "../live-writer.ts";
import { type Fleet, type Insert, MINUTE_MS, START_MS, STEP_MS } from "./data.ts";
import type { System } from "./system.ts";

const WRITER_HOSTS = 100;

/** True for the rows that arrive after the flush of the others: those of the last minute, and an old row of each host. */
export function isUnflushed({ endMs }: Fleet, { timeMs }: Insert): boolean {
  return timeMs === START_MS + STEP_MS || timeMs >= Math.max(endMs - MINUTE_MS, START_MS + 3 * STEP_MS);
}

export async function makeLive(system: System, fleet: Fleet): Promise<void> {
  for (const insert of fleet.inserts()) if (isUnflushed(fleet, insert)) await system.write(insert);
  await system.prepareLiveQueries();
}

/** Runs `work` while each system gets a request per second, for a measurement that the queries do not read. */
export function withWriters<T>(systems: readonly System[], fleet: Fleet, work: () => Promise<T>): Promise<T> {
  const hosts = Array.from({ length: Math.min(WRITER_HOSTS, fleet.hosts) }, (_, host) => host);
  // Several languages of one cluster share its writer.
  const servers = Array.from(new Map(systems.map((system) => [system.pids.join(), system])).values());
  return whileWriting((nth) => {
    const insert = { measurement: "other", hosts, timeMs: START_MS + ((nth * STEP_MS) % (fleet.endMs - START_MS)) };
    return Promise.all(servers.map((system) => system.write(insert)));
  }, work);
}
