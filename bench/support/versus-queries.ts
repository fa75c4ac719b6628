/** Compares two builds on queries or on three kinds of inserts, in turns. Both clusters have the same data. */
import { connect, type Session } from "@ringtide/client";
import { flush } from "./checkpoint.ts";
import { percentile, printTable, short } from "./figures.ts";
import { INSERTS, type Timed } from "./insert-cases.ts";
import { generate, Loader, type Walks } from "./load.ts";
import { casesOf } from "./query-cases.ts";
import { timeQuery } from "./timing.ts";
import { type Pair, runBoth } from "./turns.ts";
import type { Build } from "./two-builds.ts";
import { cpuSecondsOfAll } from "./usage.ts";

/** For each query. Both sides compile their code meanwhile. */
const WARM_UP_MS = 5000;

export interface QueryComparison {
  /** Measures inserts instead of queries. */
  readonly inserts: boolean;
  /** The queries to measure. Undefined: all. */
  readonly names: readonly string[] | undefined;
  /** For each query. */
  readonly measureMs: number;
}

/** The cluster of one build. */
interface Side {
  readonly pids: readonly number[];
  /** One at each node, so that both sides have as many queries for data that another node leads. */
  readonly sessions: readonly Session[];
}

/** What a query takes. */
interface Cost {
  readonly medianMs: number;
  readonly cpuMs: number;
}

async function load({ nodes, addresses }: Build, walks: Walks): Promise<Side> {
  const loader = await Loader.open("query", walks, addresses);
  await loader.pass(0);
  await loader.close();
  await flush(addresses);
  const sessions = await Promise.all(addresses.map((address) => connect({ addresses: [address] })));
  return { pids: nodes.map(({ pid }) => pid), sessions };
}

/** Asks both sides alternately, so that other work of the machine slows both down alike. */
async function askBoth(sides: Pair<Side>, query: Timed, forMs: number): Promise<Pair<Cost>> {
  const samplesMs: Pair<number>[] = [];
  const cpuSeconds = () => ({ ours: cpuSecondsOfAll(sides.ours.pids), theirs: cpuSecondsOfAll(sides.theirs.pids) });
  const before = cpuSeconds();
  const untilMs = performance.now() + forMs;
  for (let turn = 0; performance.now() < untilMs; turn++) {
    const ask = ({ sessions }: Side) => query.time(sessions[turn % sessions.length] as Session, turn);
    samplesMs.push(await runBoth(turn, sides, ask));
  }
  const after = cpuSeconds();
  const costOf = (side: keyof Pair<Side>): Cost => ({
    medianMs: percentile(
      samplesMs.map((pair) => pair[side]),
      0.5,
    ),
    cpuMs: ((after[side] - before[side]) * 1000) / samplesMs.length,
  });
  return { ours: costOf("ours"), theirs: costOf("theirs") };
}

async function compare(sides: Pair<Side>, query: Timed, measureMs: number): Promise<Cost> {
  await askBoth(sides, query, WARM_UP_MS);
  const { ours, theirs } = await askBoth(sides, query, measureMs);
  return { medianMs: ours.medianMs / theirs.medianMs, cpuMs: ours.cpuMs / theirs.cpuMs };
}

/** The queries with these names. Left out: all. */
function chosen(queries: readonly Timed[], names?: readonly string[]): readonly Timed[] {
  const unknown = names?.find((name) => queries.every((query) => query.name !== name));
  if (unknown !== undefined)
    throw new Error(`no query ${unknown}: there are ${queries.map(({ name }) => name).join(", ")}`);
  return names === undefined ? queries : queries.filter(({ name }) => names.includes(name));
}

const meanOf = (ratios: readonly number[]) =>
  Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);

/** Prints the ratios of each query, and returns them for the JSON output. */
export async function compareQueries(builds: Pair<Build>, options: QueryComparison): Promise<object> {
  const walks = generate();
  const reads = casesOf(walks).map(
    (query): Timed => ({ name: query.name, time: (session, turn) => timeQuery(session, query.at(turn)) }),
  );
  const queries = chosen(options.inserts ? INSERTS : reads, options.names);
  const sides = await runBoth(0, builds, (build) => load(build, walks));
  const ratios: Record<string, Cost> = {};
  for (const query of queries) ratios[query.name] = await compare(sides, query, options.measureMs);
  const all = Object.values(ratios);
  ratios["geometric mean"] = {
    medianMs: meanOf(all.map(({ medianMs }) => medianMs)),
    cpuMs: meanOf(all.map(({ cpuMs }) => cpuMs)),
  };
  await Promise.all([sides.ours, sides.theirs].flatMap(({ sessions }) => sessions.map((session) => session.close())));
  printTable([
    ["this build / the earlier one", "time, processor time of the nodes"],
    ...Object.entries(ratios).map(
      ([name, { medianMs, cpuMs }]) => [name, `${short(medianMs)}, ${short(cpuMs)}`] as const,
    ),
  ]);
  return { ratios };
}
