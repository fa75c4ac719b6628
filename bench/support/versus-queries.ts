/** Compares two builds on queries or on several kinds of inserts, in alternating order and on identical data. */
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

export interface QueryComparison {
  /** Measures inserts instead of queries. */
  readonly inserts: boolean;
  /** The queries to measure. Undefined means all. */
  readonly names: readonly string[] | undefined;
  /** Warm-up per query, for JIT compilation on both sides. */
  readonly warmUpMs: number;
  /** Measurement time per query. */
  readonly measureMs: number;
}

/** The cluster of one build. */
interface Side {
  readonly pids: readonly number[];
  /** One session per node, so that both sides send equally many queries to a node that is not the leader. */
  readonly sessions: readonly Session[];
}

/** Median latency and mean node CPU time of a query. */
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

/** Queries both sides alternately, so that other load on the machine affects both equally. */
async function askBoth(sides: Pair<Side>, query: Timed, forMs: number, nextTurn: () => number): Promise<Pair<Cost>> {
  const samplesMs: Pair<number>[] = [];
  const cpuSeconds = () => ({ ours: cpuSecondsOfAll(sides.ours.pids), theirs: cpuSecondsOfAll(sides.theirs.pids) });
  const before = cpuSeconds();
  const untilMs = performance.now() + forMs;
  while (performance.now() < untilMs) {
    const turn = nextTurn();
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

async function compare(sides: Pair<Side>, query: Timed, { warmUpMs, measureMs }: QueryComparison): Promise<Cost> {
  // The turn decides the timestamps of an insert, which must not overwrite those of the warm-up.
  let turn = 0;
  const nextTurn = (): number => turn++;
  await askBoth(sides, query, warmUpMs, nextTurn);
  const { ours, theirs } = await askBoth(sides, query, measureMs, nextTurn);
  return { medianMs: ours.medianMs / theirs.medianMs, cpuMs: ours.cpuMs / theirs.cpuMs };
}

/** Selects queries by name, or all if `names` is omitted. */
function chosen(queries: readonly Timed[], names?: readonly string[]): readonly Timed[] {
  const unknown = names?.find((name) => queries.every((query) => query.name !== name));
  if (unknown !== undefined)
    throw new Error(`unknown query ${unknown}; known queries: ${queries.map(({ name }) => name).join(", ")}`);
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
  for (const query of queries) ratios[query.name] = await compare(sides, query, options);
  const all = Object.values(ratios);
  ratios["geometric mean"] = {
    medianMs: meanOf(all.map(({ medianMs }) => medianMs)),
    cpuMs: meanOf(all.map(({ cpuMs }) => cpuMs)),
  };
  await Promise.all([sides.ours, sides.theirs].flatMap(({ sessions }) => sessions.map((session) => session.close())));
  printTable([
    ["this build / the earlier one", "latency, node CPU time"],
    ...Object.entries(ratios).map(
      ([name, { medianMs, cpuMs }]) => [name, `${short(medianMs)}, ${short(cpuMs)}`] as const,
    ),
  ]);
  return { ratios };
}
