import { cpuMsPerCall } from "../cpu-per-call.ts";
import { gzip } from "../peers/http.ts";
import { cpuSecondsOfAll } from "../usage.ts";
import type { Fleet } from "./data.ts";
import { type Digest, expectedOf } from "./digest.ts";
import { type FleetQuery, type Question, queriesOf, questionsOf } from "./queries.ts";
import type { System } from "./system.ts";

export function checkResult(fleet: Fleet, question: Question, { text: found }: Digest): void {
  const expected = expectedOf(fleet, question).text;
  if (found !== expected)
    throw new Error(`wrong result for hosts ${question.hosts ?? "all"}: ${found}, expected ${expected}`);
}

/** Returns a function that runs the query. It checks each result for a few hosts, and the first for all hosts. */
export function askerOf(system: System, fleet: Fleet, query: FleetQuery): () => Promise<void> {
  const next = questionsOf(fleet, query);
  let isChecked = false;
  return async () => {
    const question = next();
    const digest = await system.ask(question);
    if (isChecked) return;
    checkResult(fleet, question, digest());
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

interface Run {
  readonly title: string;
  readonly pids: readonly number[];
  /** Undefined if the system does not support the query. */
  readonly ask: (() => Promise<void>) | undefined;
}

/** Measures the runs in turns. A failure is printed, and ends only that run. */
export async function measureInTurns(all: readonly Run[], { turns, cpuMs }: Effort): Promise<Outcome[]> {
  const runs = all.map((run) => ({ ...run, outcome: (run.ask === undefined ? "not supported" : []) as Outcome }));
  for (let turn = 0; turn < turns; turn++)
    for (const run of turn % 2 === 0 ? runs : runs.toReversed()) {
      const { title, pids, ask, outcome } = run;
      if (ask === undefined || typeof outcome === "string") continue;
      try {
        if (turn === 0) await cpuMsPerCall(pids, 2 * cpuMs, ask);
        run.outcome = [...outcome, await cpuMsPerCall(pids, cpuMs, ask)];
      } catch (error) {
        console.error(`FAILED: ${title}: ${error}`);
        run.outcome = "FAILED";
      }
    }
  return runs.map(({ outcome }) => outcome);
}

export function measureQuery(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
  effort: Effort,
): Promise<Outcome[]> {
  const runs = systems.map((system) => ({
    title: `${query.name} on ${system.title}`,
    pids: system.pids,
    ask: system.knows(query) ? askerOf(system, fleet, query) : undefined,
  }));
  return measureInTurns(runs, effort);
}

/** The kernel counts CPU time in steps of 10 ms, so a query of a few hosts needs many runs. */
const FIRST_RUNS = { allHosts: 3, fewHosts: 50 };

/** Returns the mean CPU time of the first runs of a query, which find cold caches and code that is not compiled yet. */
export async function measureFirstRuns(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
): Promise<Outcome[]> {
  const runs = query.hostCount === undefined ? FIRST_RUNS.allHosts : FIRST_RUNS.fewHosts;
  const outcomes: Outcome[] = [];
  for (const system of systems) {
    if (!system.knows(query)) {
      outcomes.push("not supported");
      continue;
    }
    // Other hosts than in the later rounds, so that those do not find them in a cache.
    const ask = askerOf(system, fleet, { ...query, name: `first ${query.name}` });
    const before = cpuSecondsOfAll(system.pids);
    const gzipBefore = gzip.responses;
    try {
      for (let run = 0; run < runs; run++) await ask();
      if (gzip.responses > gzipBefore) console.log(`${system.title} compresses its responses to ${query.name}`);
      outcomes.push([(1000 * (cpuSecondsOfAll(system.pids) - before)) / runs]);
    } catch (error) {
      console.error(`FAILED: ${query.name} on ${system.title}: ${error}`);
      outcomes.push("FAILED");
    }
  }
  return outcomes;
}

const COUNTED_QUERIES = 200;
const QUERIES_PER_TURN = 100;

/**
 * Measures the first queries of one host that the systems get, and as many again after `warmUp` more. Returns the mean
 * CPU time of each system, by phase.
 */
export async function measureWarmUp(
  systems: readonly System[],
  fleet: Fleet,
  warmUp: number,
): Promise<Map<string, Outcome[]>> {
  const query = { ...(queriesOf(fleet.endMs)[0] as FleetQuery), name: "warm-up" };
  const askers = systems.map((system) => ({ pids: system.pids, ask: askerOf(system, fleet, query) }));
  const measure = async (): Promise<Outcome[]> => {
    const runs = askers.map((asker) => ({ ...asker, cpuSeconds: 0 }));
    for (let turn = 0; turn < COUNTED_QUERIES / QUERIES_PER_TURN; turn++)
      for (const run of turn % 2 === 0 ? runs : runs.toReversed()) {
        const before = cpuSecondsOfAll(run.pids);
        for (let call = 0; call < QUERIES_PER_TURN; call++) await run.ask();
        run.cpuSeconds += cpuSecondsOfAll(run.pids) - before;
      }
    return runs.map(({ cpuSeconds }) => [(1000 * cpuSeconds) / COUNTED_QUERIES]);
  };
  const first = await measure();
  for (let call = 0; call < warmUp; call++) await Promise.all(askers.map(({ ask }) => ask()));
  return new Map([
    [`one host, first ${COUNTED_QUERIES}`, first],
    [`one host, after ${COUNTED_QUERIES + warmUp}`, await measure()],
  ]);
}
