/** What a statement costs through `ringtide tables`: CPU time in the node and in the gateway with its engines, and memory. */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import pg from "pg";
import { startTables, type Tables } from "../../test/e2e/tables/support.ts";
import { printColumns } from "../support/figures.ts";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { cpuMsOfAll, peakRssMb } from "../support/usage.ts";

const { values: flags } = parseArgs({ options: { rounds: { type: "string", default: "15" } } });

const START_MS = Date.UTC(2026, 0, 1);
const FIELDS = 10;
const FLEETS = [
  { name: "short", devices: 100, rows: 2000, stepMs: 10_000 },
  { name: "long", devices: 100, rows: 20_000, stepMs: 10_000 },
  { name: "wide", devices: 4000, rows: 100, stepMs: 60_000 },
] as const;
type Fleet = (typeof FLEETS)[number];

async function load({ session }: Tables, { name, devices, rows, stepMs }: Fleet): Promise<void> {
  const times = Array.from({ length: rows }, (_, row) => START_MS + row * stepMs);
  const columns = Array.from({ length: FIELDS }, (_, field) => {
    const values = Float64Array.from(times, (_time, row) => Math.round(5000 + 900 * Math.sin(row / 7 + field)) / 100);
    return { name: `f${field}`, type: "DOUBLE" as const, values };
  });
  const tablets = Array.from({ length: devices }, (_, at) => ({
    device: `root.${name}.pumps.pump:p${at}`,
    times,
    columns,
  }));
  while (tablets.length > 0) await session.insert(tablets.splice(0, 20_000 / rows));
  await session.execute("FLUSH");
}

function gatewayPids({ pid }: Tables): number[] {
  return [pid, ...(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? []).map(Number)];
}

/** Returns the medians of the node and the gateway. */
async function cpuMs(tables: Tables, run: () => Promise<unknown>): Promise<string> {
  const samples: number[][] = [];
  const read = (): number[] => [tables.cluster.nodes.map(({ pid }) => pid), gatewayPids(tables)].map(cpuMsOfAll);
  for (let round = 0; round < countOf("rounds", flags.rounds); round++) {
    const before = read();
    await run();
    samples.push(read().map((ms, at) => ms - (before[at] as number)));
  }
  const medians = [0, 1].map(
    (at) => Float64Array.from(samples, (one) => one[at] as number).sort()[samples.length >> 1],
  );
  return medians.map((ms) => ms?.toFixed(0)).join(" + ");
}

async function measure(tables: Tables, client: pg.Client, { name, devices, rows, stepMs }: Fleet): Promise<string[]> {
  const [from, to] = [START_MS, START_MS + rows * stepMs].map((ms) => new Date(ms).toISOString());
  const own = `SELECT avg(f3) FROM root.${name}.pumps.** GROUP BY ([${from}, ${to}), 1h) ALIGN BY DEVICE`;
  const hourly = `SELECT date_trunc('hour', time), avg(f3) FROM ${name}.pumps`;
  const figures = [await cpuMs(tables, async () => Array.fromAsync((await tables.session.execute(own)).batches()))];
  for (const sql of [
    `${hourly} WHERE time >= '${from}' AND time < '${to}' GROUP BY 1`,
    `${hourly} GROUP BY 1`,
    `SELECT count(*) FROM ${name}.pumps`,
    `SELECT * FROM ${name}.pumps LIMIT 100`,
  ])
    figures.push(await cpuMs(tables, () => client.query(sql)));
  return [`${devices} × ${rows}`, ...figures];
}

async function readAll(client: pg.Client, { name }: Fleet): Promise<void> {
  const query = client.query(new pg.Query(`SELECT pump, f3 FROM ${name}.pumps`));
  // With a listener for rows, the client does not keep them.
  await new Promise((resolve, reject) =>
    query
      .on("row", () => undefined)
      .on("end", resolve)
      .on("error", reject),
  );
}

function printMemory(tables: Tables, { devices, rows }: Fleet): void {
  const peaks = gatewayPids(tables).map((pid) => peakRssMb(pid).toFixed(0));
  console.log(`peak MiB of gateway + engine after a result of ${devices * rows} rows: ${peaks.join(" + ")}`);
}

printHeader();
const tables = await startTables();
try {
  for (const fleet of FLEETS) await load(tables, fleet);
  const client = await tables.connect();
  // The small result is repeated, so that the heaps have grown to their working size.
  for (let round = 0; round < 10; round++) await readAll(client, FLEETS[0]);
  printMemory(tables, FLEETS[0]);
  await readAll(client, FLEETS[1]);
  printMemory(tables, FLEETS[1]);
  const lines = [["devices × rows", "own GROUP BY", "hourly average", "without bounds", "count(*)", "LIMIT 100"]];
  for (const fleet of FLEETS) lines.push(await measure(tables, client, fleet));
  console.log("CPU ms of node + gateway");
  printColumns(lines);
} finally {
  await tables.stop();
}
