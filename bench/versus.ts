/**
 * The queries, or with `--inserts` three kinds of inserts, at this build and at an earlier one, in turns: a cluster of each
 * runs, and both have the same data. `--before` names a checkout of the earlier build, with its packages installed.
 */
import { parseArgs } from "node:util";
import { connect, type Session } from "@ringtide/client";
import { flush } from "./support/checkpoint.ts";
import { percentile, printTable, short } from "./support/figures.ts";
import { printHeader } from "./support/header.ts";
import { INSERTS, type Timed } from "./support/insert-cases.ts";
import { generate, Loader, type Walks } from "./support/load.ts";
import { casesOf } from "./support/query-cases.ts";
import { timeQuery } from "./support/timing.ts";
import { type Pair, runBoth } from "./support/turns.ts";
import { type Build, withTwoBuilds } from "./support/two-builds.ts";
import { cpuSecondsOfAll, loadAverage } from "./support/usage.ts";

/** For each query. Both sides compile their code meanwhile. */
const WARM_UP_MS = 5000;

const { values: flags } = parseArgs({
  options: {
    before: { type: "string" },
    dir: { type: "string", default: ".bench" },
    inserts: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    queries: { type: "string" },
    seconds: { type: "string", default: "20" },
  },
});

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

async function compare(sides: Pair<Side>, query: Timed): Promise<Cost> {
  await askBoth(sides, query, WARM_UP_MS);
  const { ours, theirs } = await askBoth(sides, query, Number(flags.seconds) * 1000);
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

async function run(builds: Pair<Build>): Promise<void> {
  const header = printHeader();
  const walks = generate();
  const reads = casesOf(walks).map(
    (query): Timed => ({ name: query.name, time: (session, turn) => timeQuery(session, query.at(turn)) }),
  );
  const queries = chosen(flags.inserts ? INSERTS : reads, flags.queries?.split(","));
  const sides = await runBoth(0, builds, (build) => load(build, walks));
  const ratios: Record<string, Cost> = {};
  for (const query of queries) ratios[query.name] = await compare(sides, query);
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
  console.log(`machine load at the end ${loadAverage()}`);
  if (flags.json) console.log(JSON.stringify({ ...header, ratios }));
}

await withTwoBuilds(flags, run);
