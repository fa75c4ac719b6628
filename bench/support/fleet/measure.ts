import { cpuMsPerCall } from "../cpu-per-call.ts";
import type { Fleet } from "./data.ts";
import { expectedOf } from "./digest.ts";
import { type FleetQuery, questionsOf } from "./queries.ts";
import type { System } from "./system.ts";

/** Returns a function that runs the query. It checks each result for a few hosts, and the first for all hosts. */
export function askerOf(system: System, fleet: Fleet, query: FleetQuery): () => Promise<void> {
  const next = questionsOf(fleet, query);
  let isChecked = false;
  return async () => {
    const question = next();
    const digest = await system.ask(question);
    if (isChecked) return;
    const [found, expected] = [digest().text, expectedOf(fleet, question).text];
    if (found !== expected)
      throw new Error(`wrong result for hosts ${question.hosts ?? "all"}: ${found}, expected ${expected}`);
    isChecked = question.hosts === undefined;
  };
}

export interface Effort {
  readonly turns: number;
  /** The least server CPU time of one measurement. The warm-up takes twice as much. */
  readonly cpuMs: number;
}

/** The CPU time per query in each round, or why there is none. */
export type Outcome = readonly number[] | "not supported" | "FAILED";

/** Runs one query on all systems in turns. A failure is printed, and ends the query only for that system. */
export async function measureQuery(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
  { turns, cpuMs }: Effort,
): Promise<Outcome[]> {
  const runs = systems.map((system) => ({
    system,
    ask: askerOf(system, fleet, query),
    outcome: (system.knows(query) ? [] : "not supported") as Outcome,
  }));
  for (let turn = 0; turn < turns; turn++)
    for (const run of turn % 2 === 0 ? runs : runs.toReversed()) {
      const { system, ask, outcome } = run;
      if (typeof outcome === "string") continue;
      try {
        if (turn === 0) await cpuMsPerCall(system.pids, 2 * cpuMs, ask);
        run.outcome = [...outcome, await cpuMsPerCall(system.pids, cpuMs, ask)];
      } catch (error) {
        console.error(`FAILED: ${query.name} on ${system.title}: ${error}`);
        run.outcome = "FAILED";
      }
    }
  return runs.map(({ outcome }) => outcome);
}
