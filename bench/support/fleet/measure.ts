import { setTimeout } from "node:timers/promises";
import { cpuMsPerCall } from "../cpu-per-call.ts";
import { gzip } from "../peers/http.ts";
import { cpuSecondsOfAll, ThreadTimes } from "../usage.ts";
import type { Fleet } from "./data.ts";
import { type Digest, expectedOf } from "./digest.ts";
import type { Writer } from "./live.ts";
import { type FleetQuery, type Language, type Question, queriesOf, questionsOf } from "./queries.ts";
import type { System } from "./system.ts";

function checkDigest(question: Question, found: Digest, expected: Digest): void {
  if (found.text !== expected.text)
    throw new Error(`wrong result for hosts ${question.hosts ?? "all"}: ${found.text}, expected ${expected.text}`);
}

export function checkResult(fleet: Fleet, question: Question, found: Digest): void {
  checkDigest(question, found, expectedOf(fleet, question));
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
  readonly ask: (() => Promise<unknown>) | undefined;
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

/** Runs `measure` for each system that supports the query, one after the other. A failure is printed. */
async function outcomesOf(
  systems: readonly System[],
  query: FleetQuery,
  measure: (system: System) => Promise<readonly number[]>,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const system of systems)
    try {
      outcomes.push(system.knows(query) ? await measure(system) : "not supported");
    } catch (error) {
      console.error(`FAILED: ${query.name} in ${query.language} on ${system.title}: ${error}`);
      outcomes.push("FAILED");
    }
  return outcomes;
}

/** The scheduler accounts for a running thread only at its next tick, so a thread must have stopped before it is read. */
const TICK_MS = 5;

/**
 * Asks each system the same `count` questions while nothing is written, and checks every result. Returns the mean CPU
 * time of each system.
 */
function measureChecked(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
  count: number,
): Promise<Outcome[]> {
  const questions = Array.from({ length: count }, questionsOf(fleet, query));
  const expected: Digest[] = [];
  // The questions over all hosts are all the same.
  for (const question of questions)
    expected.push((question.hosts === undefined ? expected[0] : undefined) ?? expectedOf(fleet, question));
  const measure = async (system: System): Promise<number[]> => {
    const digests: (() => Digest)[] = [];
    const threads = new ThreadTimes(system.pids);
    for (const question of questions) digests.push(await system.ask(question));
    await setTimeout(TICK_MS);
    threads.sample();
    for (const [i, digest] of digests.entries()) checkDigest(questions[i] as Question, digest(), expected[i] as Digest);
    return [threads.totalMs / count];
  };
  return outcomesOf(systems, query, async (system) => {
    try {
      return await measure(system);
    } catch (error) {
      if (system.newHostDelayMs === undefined || fleet.currentHosts === fleet.hosts) throw error;
      console.log(`${system.title} may not show a new host yet, and repeats ${query.name}: ${error}`);
      await setTimeout(system.newHostDelayMs);
      return measure(system);
    }
  });
}

const FIRST_RUNS = { allHosts: 3, fewHosts: 50 };
const FINAL_CHECKS = { allHosts: 1, fewHosts: 50 };

/** Returns the mean CPU time of the first runs of a query, which find cold caches and code that is not compiled yet. */
export function measureFirstRuns(systems: readonly System[], fleet: Fleet, query: FleetQuery): Promise<Outcome[]> {
  const runs = query.hostCount === undefined ? FIRST_RUNS.allHosts : FIRST_RUNS.fewHosts;
  const reporting = systems.map((system): System => {
    let isReported = false;
    const ask: System["ask"] = async (question) => {
      const before = gzip.responses;
      const digest = await system.ask(question);
      if (gzip.responses > before && !isReported) {
        console.log(`${system.title} compresses its responses to ${query.name}`);
        isReported = true;
      }
      return digest;
    };
    return { ...system, ask };
  });
  // Other hosts than in the later rounds, so that those do not find them in a cache.
  return measureChecked(reporting, fleet, { ...query, name: `first ${query.name}` }, runs);
}

/**
 * Measures a warm query, during writes if there is a writer. The peers show a row only some time after acknowledging
 * it, so the results are checked afterward, when every system has all rows.
 */
export async function measureQuery(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
  effort: Effort,
  writer: Writer | undefined,
): Promise<Outcome[]> {
  const runs = systems.map((system): Run => {
    const next = questionsOf(fleet, query);
    const ask = system.knows(query) ? () => system.ask(next()) : undefined;
    return { title: `${query.name} in ${query.language} on ${system.title}`, pids: system.pids, ask };
  });
  const measure = (): Promise<Outcome[]> => measureInTurns(runs, effort);
  const outcomes = await (writer === undefined ? measure() : writer.during(measure));
  const checks = query.hostCount === undefined ? FINAL_CHECKS.allHosts : FINAL_CHECKS.fewHosts;
  const checked = await measureChecked(systems, fleet, query, checks);
  return outcomes.map((outcome, i) => (checked[i] === "FAILED" ? "FAILED" : outcome));
}

/** Keeps the work that follows a write out of the next query's time. */
const AFTER_WRITE_MS = 100;

/** In each round, adds a host and measures the next query of each system. Its result must include that host. */
export async function measureAfterNewHost(
  systems: readonly System[],
  fleet: Fleet,
  query: FleetQuery,
  turns: number,
  writer: Writer,
): Promise<Outcome[]> {
  const rounds: Outcome[][] = [];
  for (let turn = 0; turn < turns; turn++) {
    await writer.addHost();
    await setTimeout(AFTER_WRITE_MS);
    rounds.push(await measureChecked(systems, fleet, query, 1));
  }
  return systems.map((_, i) => {
    const own = rounds.map((round) => round[i] as Outcome);
    return own.find((outcome) => typeof outcome === "string") ?? (own.flat() as number[]);
  });
}

const IDLE_MS = 1000;

/** Returns the CPU time that each system uses in a second without requests. It is part of every other figure. */
export async function measureIdle(systems: readonly System[]): Promise<Outcome[]> {
  const all = systems.map(({ pids }) => new ThreadTimes(pids));
  await setTimeout(IDLE_MS);
  for (const threads of all) threads.sample();
  return all.map(({ totalMs }) => [totalMs]);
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
  language: Language,
  warmUp: number,
): Promise<Map<string, Outcome[]>> {
  const query = { ...(queriesOf(fleet, language)[0] as FleetQuery), name: "warm-up" };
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
