import { rmSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { askProbe } from "../../../bench/support/node-counts.ts";
import { createNodes, type NodeProcess } from "../../robustness/support/node-process.ts";
import { portsFor } from "../../support/ports.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import type { WorkCounts } from "../../support/work-probe.ts";

/** Tests repeated small queries on one node: the work that they cost, and that they stay right and can be killed. */

const HOSTS = 100;
const START_MS = Date.UTC(2026, 0, 1);
const END_MS = START_MS + 600_000;
const RUNS = 100;

let directory: string;
let node: NodeProcess;
let influxUrl: string;

async function post(url: string, body: string): Promise<string> {
  const response = await fetch(url, { method: "POST", body });
  return await response.text();
}

const sql = (statement: string): Promise<string> => post(`http://${node.http}/sql?format=json`, statement);
const write = (lines: string): Promise<string> => post(`${influxUrl}/write?db=db&precision=ms`, lines);

async function influxql(q: string): Promise<string> {
  const response = await fetch(`${influxUrl}/query?${new URLSearchParams({ db: "db", epoch: "ms", q })}`);
  return await response.text();
}

beforeAll(async () => {
  directory = temporaryDirectory();
  const ports = await portsFor(1);
  influxUrl = `http://127.0.0.1:${ports[0]?.influx}`;
  [node] = createNodes({
    program: "server",
    directory,
    ports,
    settings: ({ rpc, influx }) => ({
      http_port: String(rpc + 1),
      influx_port: String(influx),
      rpc_port: "0",
      default_replica_num: "1",
    }),
  }) as [NodeProcess];
  // These options replace those that load the bundles.
  const probe = `--import=${import.meta.resolve("../../support/work-probe.ts")}`;
  node.startWith({ environment: { NODE_OPTIONS: probe, RINGTIDE_COUNTS: directory } });
  await node.prints("ready: clients on");
  const hosts = Array.from({ length: HOSTS }, (_, host) => host);
  for (let row = 0; row < 20; row++) {
    await write(hosts.map((host) => `cpu,host=h${host} v=${host + row}i,w=1i ${START_MS + 30_000 * row}`).join("\n"));
    if (row === 12) await sql("FLUSH");
  }
});

afterAll(async () => {
  await node.kill();
  rmSync(directory, { recursive: true });
});

const LANGUAGES = {
  SQL: (host: number, fromMs: number) =>
    sql(
      `SELECT max(v) FROM root.db.cpu.** WHERE TAGS(host) IN ('h${host}') AND time >= ${fromMs} AND time < ${END_MS} GROUP BY time(1m) ALIGN BY TAGS()`,
    ),
  InfluxQL: (host: number, fromMs: number) =>
    influxql(
      `SELECT max(v) FROM cpu WHERE host = 'h${host}' AND time >= ${fromMs}ms AND time < ${END_MS}ms GROUP BY time(1m)`,
    ),
};

/** A little above what the queries need. Lower a limit after an improvement. */
it.each([
  { language: "SQL", functions: 1225, promises: 55, kibibytes: 215 },
  { language: "InfluxQL", functions: 1315, promises: 57, kibibytes: 238 },
] as const)("one series of one host in $language costs little work", async ({ language, ...limits }) => {
  const ask = async (): Promise<void> => {
    for (let run = 0; run < RUNS; run++) {
      const host = run % HOSTS;
      expect(await LANGUAGES[language](host, START_MS + run)).toMatch(new RegExp(`,"?${host + 19}"?\\]`));
    }
  };
  await ask();
  await askProbe(node.pid, directory);
  await ask();
  const { calls, promises, bytes } = await askProbe<WorkCounts>(node.pid, directory);
  const functions = calls.filter((count) => count >= RUNS).length;
  const counts = { functions, promises: promises / RUNS, kibibytes: bytes / RUNS / 1024 };
  for (const name of ["functions", "promises", "kibibytes"] as const) {
    expect.soft(counts[name], name).toBeLessThanOrEqual(limits[name]);
    expect
      .soft(counts[name], `${name}: the limit is outdated, or the probe counts too little`)
      .toBeGreaterThan(limits[name] / 2);
  }
});

it("a repeated InfluxQL query follows the fields that exist, and the values of all its literals", async () => {
  const valuesOf = async (q: string): Promise<unknown> => JSON.parse(await influxql(q)).results[0].series?.[0].values;
  const repeated = async (q: string): Promise<unknown> => {
    const first = await valuesOf(q);
    for (let run = 0; run < 3; run++) expect(await valuesOf(q), q).toEqual(first);
    return first;
  };
  const sums = (where: string) => repeated(`SELECT sum(*) FROM m WHERE ${where} AND time < 2000ms GROUP BY time(1s)`);
  await write("m,k=a x=1 1000\nm,k=a x=2 1500\nm,k=b x=4 1000");
  expect(await sums("k = 'a' AND x > 0 AND time >= 1000ms")).toEqual([[1000, 3]]);
  expect(await sums("k = 'a' AND x > 1 AND time >= 1000ms")).toEqual([[1000, 2]]);
  expect(await sums("k = 'b' AND x > 1 AND time >= 1000ms")).toEqual([[1000, 4]]);
  expect(await sums("k = 'a' AND x > 0 AND time >= 1200ms")).toEqual([[1000, 2]]);
  await write("m,k=a x=3,y=8 1600");
  expect(await sums("k = 'a' AND x > 0 AND time >= 1200ms")).toEqual([[1000, 5, 8]]);
});

it("a long query that never has to wait can be killed", async () => {
  // It skips 500 million empty windows, without reading a file or sending a row.
  const skipping = `SELECT max(w) FROM root.db.cpu.** WHERE time >= ${START_MS} AND time < ${START_MS + 5_000_000} GROUP BY time(1ms) OFFSET 6000000 ALIGN BY TAGS(host)`;
  const answer = sql(skipping);
  await eventually("the query is listed", async () => (await sql("SHOW QUERY PROCESSLIST")).includes("OFFSET 6000000"));
  await sql("KILL QUERY");
  expect(await answer).toContain("was ended by KILL QUERY");
});
