/** Measures the latency of ten typical queries, optionally with cold caches or during ingest. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { connect, type Session } from "@ringtide/client";
import { flush } from "../support/checkpoint.ts";
import { printTable, type Spread, spread } from "../support/figures.ts";
import { generate, Loader, type Walks } from "../support/load.ts";
import { type Case, casesOf } from "../support/query-cases.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { repeat, timeQuery } from "../support/timing.ts";
import { loadAverage } from "../support/usage.ts";

const args = benchArguments();

/** Clears the nodes' caches and the OS page cache. Needs root. */
async function forget(addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    const session = await connect({ addresses: [address] });
    await session.execute("CLEAR CACHE");
    await session.close();
  }
  execFileSync("sync");
  writeFileSync("/proc/sys/vm/drop_caches", "1");
}

const WARM_UP_MS = 5000;

interface Asker {
  readonly session: Session;
  readonly addresses: readonly string[];
}

async function time({ session, addresses }: Asker, query: Case, repetitions: number): Promise<Spread> {
  let next = 0;
  const once = async () => {
    if (args.cold) await forget(addresses);
    return timeQuery(session, query.at(next++));
  };
  return spread(await repeat(once, { warmUpMs: args.cold ? 0 : WARM_UP_MS, repetitions }));
}

/** Writes the query data. If a running cluster already has it, the same points are overwritten with the same values. */
async function load(walks: Walks, addresses: readonly string[]): Promise<void> {
  const loader = await Loader.open("query", walks, addresses);
  await loader.pass(0);
  await loader.close();
}

/** Starts a background ingest of other data at `--rate` M points/s. Returns a function that stops it. */
async function ingestBeside(walks: Walks, addresses: readonly string[]): Promise<() => Promise<void>> {
  if (args.rate === undefined) return () => Promise.resolve();
  const loader = await Loader.open("ingest", walks, addresses);
  loader.pointsPerSecond = Number(args.rate) * 1e6;
  let goesOn = true;
  loader.goOn = () => goesOn;
  const loading = (async () => {
    for (let pass = 0; goesOn; pass++) await loader.pass(pass);
  })();
  return async () => {
    goesOn = false;
    await loading;
    await loader.close();
  };
}

async function run(): Promise<void> {
  const target = await openTarget(args);
  try {
    const walks = generate();
    await load(walks, target.addresses);
    await flush(target.addresses);
    const endIngest = await ingestBeside(walks, target.addresses);
    const { addresses } = target;
    const session = await connect({ addresses });
    const queries: Record<string, Spread> = {};
    for (const query of casesOf(walks))
      queries[query.name] = await time({ session, addresses }, query, Number(args.repetitions));
    await session.close();
    await endIngest();
    printTable(
      Object.entries(queries).map(
        ([name, each]) => [name, `${each.minMs} / ${each.medianMs} / ${each.maxMs} ms`] as const,
      ),
    );
    console.log(`machine load at the end ${loadAverage()}`);
    if (args.json) console.log(JSON.stringify({ ...target.header, queries }));
  } finally {
    await target.end();
  }
}

await run();
