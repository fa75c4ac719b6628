/**
 * Measures how ingest rate, query latency, memory and disk usage change at 10, 100 and 1000 M points, and the restart
 * time at the end.
 */
import { parseArgs } from "node:util";
import { connect, type Session } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { countPoints } from "../support/count.ts";
import { round, short, spread } from "../support/figures.ts";
import { generate, Loader } from "../support/load.ts";
import { restart } from "../support/restart.ts";
import { openTarget, type Target } from "../support/target.ts";
import { diskBytes, loadAverage, rssMb } from "../support/usage.ts";
import { deviceName, groupsOf, POINTS_PER_PASS, WORKLOAD } from "../support/workload.ts";

const REPETITIONS = 15;
const D = deviceName("growth", 1);
const ALL = groupsOf("growth");
const ROWS_PER_PASS = WORKLOAD.tabletsPerDevice * WORKLOAD.rows;
/** The timestamp offset between consecutive passes. */
const PASS_MS = WORKLOAD.tabletsOfDevice0 * WORKLOAD.rows * WORKLOAD.stepMs;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    points: { type: "string", default: "10,100,1000" },
    set: { type: "string", multiple: true, default: [] },
  },
});

/** Queries whose result size is independent of the data volume. */
const QUERIES: Readonly<Record<string, { readonly rows: number; readonly sql: (startMs: number) => string }>> = {
  "1000 rows of 10 series": {
    rows: 1000,
    sql: (startMs) => `SELECT * FROM ${D} WHERE time >= ${startMs} AND time < ${startMs + 1000 * WORKLOAD.stepMs}`,
  },
  "1000 rows in 100 windows": {
    rows: 100,
    sql: (startMs) => `SELECT avg(s0) FROM ${D} GROUP BY ([${startMs}, ${startMs + 1000 * WORKLOAD.stepMs}), 10s)`,
  },
  "LAST of 1000 series": { rows: 1000, sql: () => `SELECT LAST * FROM ${ALL}` },
  "count of 1000 series": { rows: 1, sql: () => `SELECT count(*) FROM ${ALL}` },
};

/** Returns median latencies in ms. Each repetition reads a range of a different pass, so most reads are uncached. */
async function ask(session: Session, passes: number): Promise<Record<string, number>> {
  const medians: Record<string, number> = {};
  for (const [name, { sql, rows }] of Object.entries(QUERIES)) {
    const samples: number[] = [];
    for (let i = 0; i < REPETITIONS; i++) {
      const row = (i * 4391) % (ROWS_PER_PASS - 1000);
      const text = sql(WORKLOAD.startMs + ((i * 7) % passes) * PASS_MS + row * WORKLOAD.stepMs);
      const startedMs = performance.now();
      let found = 0;
      for await (const batch of (await session.execute(text)).batches()) found += batch.rows;
      samples.push(performance.now() - startedMs);
      if (found !== rows) throw new Error(`${text}: ${found} rows, expected ${rows}`);
    }
    medians[name] = spread(samples).medianMs;
  }
  return medians;
}

async function measure(target: Target, points: number, pointsPerSecond: number) {
  await flushEveryReplica(target.addresses);
  const session = await connect({ addresses: target.addresses });
  const found = await countPoints(session, ALL);
  if (found !== points) throw new Error(`${points} points were acknowledged, but ${found} were found`);
  const queriesMs = await ask(session, points / POINTS_PER_PASS);
  await session.close();
  const memory = target.nodes.map(({ pid }) => rssMb(pid));
  const [node] = target.nodes;
  const bytes = node === undefined ? 0 : diskBytes(node.dataDirectory, (path) => path.includes("/groups/"));
  return { points, pointsPerSecond, queriesMs, rssMb: memory, fileBytesPerPoint: round(bytes / points) };
}

const target = await openTarget(flags);
try {
  const loader = await Loader.open("growth", generate(), target.addresses);
  const stages = [];
  let pass = 0;
  for (const millions of flags.points.split(",").map(Number)) {
    const before = loader.points;
    const startedMs = performance.now();
    while (loader.points < millions * 1e6) await loader.pass(pass++);
    const rate = Math.round((loader.points - before) / ((performance.now() - startedMs) / 1000));
    const stage = await measure(target, loader.points, rate);
    stages.push(stage);
    console.log(`${short(stage.points / 1e6)} M points: ${(rate / 1e6).toFixed(2)} M points/s in this stage`);
    for (const [name, ms] of Object.entries(stage.queriesMs)) console.log(`  ${name}: ${ms} ms`);
    console.log(`  memory per node ${stage.rssMb.join(", ")} MiB; files ${stage.fileBytesPerPoint} bytes/point`);
  }
  await loader.close();
  const restarted = await restart(target);
  console.log(`restart after kill -9: ${restarted.seconds} s, using ${restarted.rssMb} MiB`);
  console.log(`machine load at the end ${loadAverage()}`);
  if (flags.json) console.log(JSON.stringify({ ...target.header, stages, restarted }));
} finally {
  await target.end();
}
