/**
 * Measures what query threads gain and cost on one node: large aggregates with one thread and with several, small
 * queries, and single writes beside a scan. The two nodes have the same data, and only one works at a time. With
 * `--before DIR`, the node of that checkout takes the place of the node with one thread.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { destroyCluster } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { gaussian, seeded } from "../support/data-kinds.ts";
import { percentile, printColumns, range, short } from "../support/figures.ts";
import { countOf, onlyOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { inRunDirectory } from "../support/run-directory.ts";
import { type Pair, runBoth } from "../support/turns.ts";
import { startBuild, THIS_BUILD } from "../support/two-builds.ts";
import { cpuMsOfAll, peakRssMb } from "../support/usage.ts";

const { values: args } = parseArgs({
  options: {
    before: { type: "string" },
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    only: { type: "string" },
    points: { type: "string", default: "20e6" },
    repetitions: { type: "string", default: "9" },
    threads: { type: "string", default: "2" },
  },
});
const POINTS = countOf("points", args.points);
const TURNS = countOf("repetitions", args.repetitions);
const TABLET_ROWS = 50_000;
/** The rows of each device in the three data sets, which have `POINTS` points each. */
const ROWS = { long: POINTS, plant: 100_000, fleet: 400 } as const;
const WARM_UP_RUNS = 4;
const SMALL_RUNS = 200;
const WRITE_TURN_MS = 1000;

const windows = (rows: number, count: number) => `([0, ${rows}), ${Math.ceil(rows / count)}ms)`;
const LARGE = [
  { name: "long series: filter", sql: "SELECT avg(s) FROM root.long.d0 WHERE s > 100" },
  { name: "long series: stddev", sql: "SELECT stddev(s) FROM root.long.d0" },
  { name: "long series: GROUP BY time", sql: `SELECT avg(s) FROM root.long.d0 GROUP BY ${windows(ROWS.long, 5000)}` },
  { name: "plant: filter BY DEVICE", sql: "SELECT avg(s) FROM root.plant.* WHERE s > 100 ALIGN BY DEVICE" },
  {
    name: "fleet: GROUP BY time LEVEL",
    sql: `SELECT avg(s) FROM root.fleet.* GROUP BY ${windows(ROWS.fleet, 10)}, LEVEL = 1`,
  },
  { name: "fleet: filter BY DEVICE", sql: "SELECT avg(s) FROM root.fleet.* WHERE s > 100 ALIGN BY DEVICE" },
];
const SMALL = [
  { name: "small: filter", sql: "SELECT avg(s) FROM root.long.d0 WHERE time < 2000 AND s > 100" },
  { name: "small: GROUP BY time", sql: "SELECT avg(s) FROM root.long.d0 GROUP BY ([0, 20000), 200ms)" },
  { name: "small: statistics", sql: "SELECT avg(s) FROM root.plant.d0" },
];
const WRITES = { name: "writes", sql: LARGE[0]?.sql as string };
const CHOSEN = onlyOf([...LARGE, ...SMALL, WRITES], args.only);

interface Side {
  readonly pid: number;
  readonly reads: Session;
  readonly writes: Session;
}

async function startSide(checkout: string, directory: string, sets: readonly string[]): Promise<Side> {
  const { nodes, addresses } = await startBuild(checkout, directory, [
    "--nodes",
    "1",
    ...sets.flatMap((set) => ["--set", set]),
  ]);
  const reads = await connect({ addresses });
  const random = seeded(1);
  // Noise around 100, so that no block can be skipped.
  const values = Float64Array.from(
    { length: 4 * TABLET_ROWS },
    () => Math.round(10_000 + 500 * gaussian(random)) / 100,
  );
  for (const [name, rows] of Object.entries(ROWS)) {
    if (!CHOSEN.some(({ sql }) => sql.includes(`root.${name}.`))) continue;
    const length = Math.min(rows, TABLET_ROWS);
    for (let done = 0; done < POINTS; ) {
      const tablets = [];
      for (let sent = 0; sent < 4 * TABLET_ROWS && done < POINTS; sent += length, done += length) {
        const times = Float64Array.from({ length }, (_, row) => (done % rows) + row);
        const columns = [{ name: "s", type: "DOUBLE" as const, values: values.subarray(sent, sent + length) }];
        tablets.push(tabletFromArrays({ device: `root.${name}.d${Math.floor(done / rows)}`, times, columns }));
      }
      await reads.insert(tablets);
    }
  }
  await flushEveryReplica(addresses);
  return { pid: nodes[0]?.pid as number, reads, writes: await connect({ addresses }) };
}

async function ask({ reads }: Side, sql: string): Promise<void> {
  for await (const { rows } of (await reads.execute(sql)).batches()) void rows;
}

function eventLoopMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, "utf8").split(" ")[0]) / 1e6;
}

/** Returns the elapsed time of a query, and the CPU time of the node and of its event loop. */
async function measure(side: Side, sql: string, runs: number): Promise<Record<"ms" | "cpuMs" | "loopMs", number>> {
  const [cpuMs, loopMs, startMs] = [cpuMsOfAll([side.pid]), eventLoopMs(side.pid), performance.now()];
  for (let run = 0; run < runs; run++) await ask(side, sql);
  const ms = (performance.now() - startMs) / runs;
  return { ms, cpuMs: (cpuMsOfAll([side.pid]) - cpuMs) / runs, loopMs: (eventLoopMs(side.pid) - loopMs) / runs };
}

async function compare(sides: Pair<Side>, { name, sql }: { name: string; sql: string }, runs: number) {
  await runBoth(0, sides, (side) => measure(side, sql, WARM_UP_RUNS * runs));
  const turns = [];
  for (let turn = 0; turn < TURNS; turn++) turns.push(await runBoth(turn, sides, (side) => measure(side, sql, runs)));
  const all = turns;
  const medians = (side: keyof Pair<Side>) => {
    const of = (key: "ms" | "cpuMs" | "loopMs") => range(all.map((turn) => turn[side][key])).median;
    return { ms: of("ms"), cpuMs: of("cpuMs"), loopMs: of("loopMs") };
  };
  return {
    name,
    base: medians("theirs"),
    threads: medians("ours"),
    speedup: range(all.map(({ ours, theirs }) => theirs.ms / ours.ms)).median,
  };
}

let nextTime = 0;

/** Writes single rows, one at a time, and returns their latencies. With `sql`, that query runs all the while. */
async function writeLatencies(side: Side, sql: string | undefined): Promise<number[]> {
  const endMs = performance.now() + WRITE_TURN_MS;
  const scan = async () => {
    while (sql !== undefined && performance.now() < endMs) await ask(side, sql);
  };
  const latencies: number[] = [];
  const write = async () => {
    const columns = [{ name: "s", type: "DOUBLE" as const, values: [1] }];
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
      await side.writes.insert(tabletFromArrays({ device: "root.single.d", times: [nextTime++], columns }));
      latencies.push(performance.now() - startMs);
    }
  };
  await Promise.all([scan(), write()]);
  return latencies;
}

async function compareWrites(side: Side) {
  const kinds = { ours: WRITES.sql, theirs: undefined };
  await runBoth(0, kinds, (sql) => writeLatencies(side, sql));
  const turns: Pair<number[]>[] = [];
  for (let turn = 0; turn < TURNS; turn++) turns.push(await runBoth(turn, kinds, (sql) => writeLatencies(side, sql)));
  const [alone, beside] = [turns.flatMap(({ theirs }) => theirs), turns.flatMap(({ ours }) => ours)];
  const of = (latencies: number[]) => ({ p50Ms: percentile(latencies, 0.5), p99Ms: percentile(latencies, 0.99) });
  return { alone: of(alone), beside: of(beside), ratio: of(beside).p99Ms / of(alone).p99Ms };
}

async function run(directory: string): Promise<void> {
  const header = printHeader();
  const { before } = args;
  const theirs = await startSide(
    before ?? THIS_BUILD,
    join(directory, "theirs"),
    before === undefined ? ["query_threads=1"] : [],
  );
  const ours = await startSide(THIS_BUILD, join(directory, "ours"), [
    `query_threads=${countOf("threads", args.threads)}`,
  ]);
  const queries = [];
  for (const query of CHOSEN.filter((one) => one !== WRITES))
    queries.push(await compare({ ours, theirs }, query, SMALL.includes(query) ? SMALL_RUNS : 1));
  const names = { theirs: before === undefined ? "1 thread" : "before", ours: `${args.threads} threads` };
  const text = ({ ms, cpuMs, loopMs }: Awaited<ReturnType<typeof measure>>) =>
    `${short(ms)} (${short(cpuMs)}, ${short(loopMs)})`;
  console.log("ms per query (CPU time of the node, and of its event loop); target for large aggregates: 1.6x");
  printColumns([
    ["query", names.theirs, names.ours, "speedup"],
    ...queries.map(({ name, base, threads, speedup }) => [name, text(base), text(threads), `${short(speedup)}x`]),
  ]);
  const writes = CHOSEN.includes(WRITES)
    ? { theirs: await compareWrites(theirs), ours: await compareWrites(ours) }
    : {};
  for (const [side, { alone, beside, ratio }] of Object.entries(writes))
    console.log(
      `single writes, ${names[side as keyof typeof names]}: p50 ${alone.p50Ms} ms and p99 ${alone.p99Ms} ms alone, ` +
        `${beside.p50Ms} ms and ${beside.p99Ms} ms beside a scan: p99 ${short(ratio)}x; target: at most 1.5x`,
    );
  const peakMb = { theirs: peakRssMb(theirs.pid), ours: peakRssMb(ours.pid) };
  console.log(`peak memory, ${names.theirs}: ${peakMb.theirs} MiB; ${names.ours}: ${peakMb.ours} MiB`);
  if (args.json) console.log(JSON.stringify({ ...header, queries, writes, peakMb }));
  for (const { reads, writes: session } of [ours, theirs]) await Promise.all([reads.close(), session.close()]);
}

let made = "";
await inRunDirectory(
  args.dir,
  (directory) => {
    made = directory;
    return run(directory);
  },
  async () => {
    for (const side of ["ours", "theirs"]) await destroyCluster(join(made, side));
  },
);
