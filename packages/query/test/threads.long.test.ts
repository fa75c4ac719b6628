import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Compute } from "@ringtide/common";
import { createCompute, createDisk } from "@ringtide/common/node";
import { DataType, FileReader, Pack } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { alter, clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { Engines } from "./support/engines.ts";
import { collect, eagerThreads, type ResultRow } from "./support/test-cluster.ts";

const { DOUBLE, INT64, TEXT } = DataType;
const [LONG, OTHER] = devicesOfGroup(2, "root.g.long.d") as [string, string];
const FLEET = devicesOfGroup(1200, "root.g.fleet.d");
const BLOCK_ROWS = 600;
const TASK_VALUES = 5000;

/** Values whose sum depends on the order of the additions. */
function valuesOf(count: number, seed: number): number[] {
  return Array.from({ length: count }, (_, row) => Math.sin(seed + row) * 10 ** (row % 5));
}

/** Two files and a memtable, with blocks, packs, single rows, late rows, deletions, a second era and an alias. */
async function fill(engines: Engines): Promise<void> {
  for (let part = 0; part < 3; part++) {
    for (let block = 0; block < 20; block++) {
      const from = (part * 20 + block) * BLOCK_ROWS;
      const a = valuesOf(BLOCK_ROWS, from);
      const n = a.map((value) => (value > 0 ? BigInt(Math.round(value)) : undefined));
      write(engines, LONG, BigInt(from), ["a", DOUBLE, a], ["n", INT64, n], ["t", TEXT, a.map(String)]);
      write(engines, OTHER, BigInt(from + 7), ["a", DOUBLE, valuesOf(BLOCK_ROWS, -from)]);
    }
    write(engines, LONG, BigInt(5000 + part), ["a", DOUBLE, [1e3, 2e3, 3e3]]);
    for (const [at, device] of FLEET.entries())
      write(engines, device, BigInt(part * 8), ["a", DOUBLE, valuesOf(10, at + part)]);
    if (part < 2) await engines.flush();
  }
  write(engines, LONG, 2n ** 52n, ["a", DOUBLE, [0.5]]);
  const patterns = [`${LONG}.a`, `${FLEET[3]}.a`];
  engines.apply(engines.engineOf(LONG), { kind: "deleteData", patterns, from: 5n, to: 700n });
  alter(engines, LONG, "a", { alias: "other" });
}

const ALL =
  "count(a), sum(a), avg(a), min_value(a), max_value(a), first_value(a), last_value(a), max_time(a), stddev(a)";
const FILTERED = `SELECT ${ALL}, time_of_max(a), sum(n), first_value(t), last_value(t) FROM ${LONG} WHERE a > 0.1`;
const OF_FLEET = `SELECT ${ALL}, time_of_min(a) FROM root.g.fleet.* GROUP BY ([0, 30), 7ms), LEVEL = 2`;
const QUERIES = [
  FILTERED,
  OF_FLEET,
  `SELECT ${ALL} FROM ${LONG}`,
  `SELECT sum(a), sum(other) FROM ${LONG} WHERE other < 50`,
  `SELECT ${ALL}, last_value(t) FROM ${LONG} GROUP BY ([100, 35000), 1000ms)`,
  `SELECT avg(a), last_value(n) FROM ${LONG} WHERE n > 3 GROUP BY ([0, 36000), 5000ms, 3000ms) ORDER BY TIME DESC`,
  `SELECT sum(a) FROM ${LONG}, ${OTHER} WHERE ${OTHER}.a > 0`,
  "SELECT sum(a), count(a) FROM root.g.** GROUP BY LEVEL = 1",
  "SELECT count(a), max_value(a) FROM root.g.** GROUP BY LEVEL = 2",
  "SELECT sum(a) FROM root.g.fleet.*",
  `SELECT ${ALL} FROM root.g.** GROUP BY ([0, 30), 7ms) ALIGN BY TAGS()`,
  `SELECT ${ALL} FROM root.g.** WHERE a > 0 ALIGN BY DEVICE`,
  "SELECT avg(a) FROM root.g.long.* GROUP BY ([0, 36000), 900ms) ALIGN BY DEVICE",
];

/** Sums of the same values in another order differ in their last digits. */
function closeTo(rows: readonly ResultRow[]): unknown {
  const near = (value: unknown) => (typeof value === "number" ? expect.closeTo(value, 6) : value);
  return rows.map(({ time, values }) => ({ time, values: values.map(near) }));
}

const pool = createCompute({ threads: 3 });
afterAll(() => pool.close());

describe("aggregates on worker threads", () => {
  let engines: Engines;
  beforeAll(async () => {
    engines = await Engines.open();
    await fill(engines);
  });
  afterAll(() => engines.close());

  it.each(QUERIES)("give the same bits with any number of threads: %s", async (sql) => {
    const expiredNow = [{ path: "root.g", from: 2n }];
    const [one, several] = [eagerThreads(TASK_VALUES, 1), eagerThreads(TASK_VALUES, 3, pool)];
    const cluster = clusterOf(engines, { threads: several, expiredNow });
    const { rows } = await cluster.rows(sql);
    expect(rows).toEqual((await clusterOf(engines, { threads: one, expiredNow }).rows(sql)).rows);
    expect(rows).toEqual(closeTo((await clusterOf(engines, { expiredNow }).rows(sql)).rows));
    expect(several.tasks()).toBeGreaterThan(1);
    expect(cluster.memory.usedBytes).toBe(0);
  });

  it("leave small reads, and functions that hold their values, on the event loop", async () => {
    const eager = eagerThreads(TASK_VALUES);
    for (const sql of QUERIES) await clusterOf(engines, { threads: { compute: eager.compute, count: 2 } }).rows(sql);
    await clusterOf(engines, { threads: eager }).rows(`SELECT median(a), mode(a), count_distinct(a) FROM ${LONG}`);
    expect(eager.tasks()).toBe(0);
  });

  it("are charged while they run, one at a time if memory is short", async () => {
    const seen = { running: 0, most: 0, bytes: 0 };
    const run: Compute["run"] = (...call) => {
      seen.most = Math.max(seen.most, ++seen.running);
      seen.bytes = Math.max(seen.bytes, cluster.memory.usedBytes);
      return pool.run(...call).finally(() => seen.running--);
    };
    const cluster = clusterOf(engines, {
      threads: eagerThreads(TASK_VALUES, 3, { ...pool, run }),
      maxMemoryBytes: 1 << 20,
    });
    await cluster.rows(FILTERED);
    expect(seen.most).toBe(1);
    expect(seen.bytes).toBeGreaterThan(1 << 20);
  });

  it.each([FILTERED, OF_FLEET])("stop and release their memory when the query is cancelled: %s", async (sql) => {
    const stop = new AbortController();
    const run: Compute["run"] = (...call) => {
      const output = pool.run(...call);
      if (threads.tasks() === 2) stop.abort();
      return output;
    };
    const threads = eagerThreads(TASK_VALUES, 3, { ...pool, run });
    const cluster = clusterOf(engines, { threads });
    await expect(cluster.query(sql, stop.signal).then(collect)).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
    await expect.poll(() => cluster.memory.usedBytes).toBe(0);
    expect(threads.tasks()).toBe(2);
  });

  it("fail the query if a thread dies, and mark no file", async () => {
    const exit = { module: "node:process", name: "exit" };
    const run: Compute["run"] = (task, input, options) =>
      threads.tasks() === 2 ? pool.run(exit, 1 as never) : pool.run(task, input, options);
    const threads = eagerThreads(TASK_VALUES, 3, { ...pool, run });
    const cluster = clusterOf(engines, { threads });
    await expect(cluster.rows(FILTERED)).rejects.toMatchObject({ code: "INTERNAL", message: /worker thread/ });
    expect(engines.engineOf(LONG).damagedFiles()).toEqual([]);
    expect(cluster.memory.usedBytes).toBe(0);
    expect((await cluster.rows(FILTERED)).rows).toHaveLength(1);
  });
});

it.each([FILTERED, OF_FLEET])("a task reads files that a compaction has deleted meanwhile: %s", async (sql) => {
  const engines = await openEngines();
  await fill(engines);
  const { rows } = await clusterOf(engines).rows(sql);
  let compacted: Promise<void> | undefined;
  const run: Compute["run"] = async (...call) => {
    compacted ??= engines.compact();
    await compacted;
    return pool.run(...call);
  };
  const cluster = clusterOf(engines, { threads: eagerThreads(TASK_VALUES, 3, { ...pool, run }) });
  expect((await cluster.rows(sql)).rows).toEqual(closeTo(rows));
  expect(compacted).toBeDefined();
});

it("damage that a thread finds marks that file and no other", async () => {
  const engines = await openEngines();
  await fill(engines);
  const engine = engines.engineOf(LONG);
  const name = engine.files()[1]?.name as string;
  const path = join(engines.directory, String(engine.group), name);
  const bytes = readFileSync(path);
  const reader = await FileReader.open(createDisk(), path);
  // Only the bodies of blocks, because the event loop reads the indexes.
  for (const { id } of reader.devices()) {
    const content = await reader.contentOf(id);
    if (!(content instanceof Pack)) for (const { bodyOffset } of content) bytes.fill(0x55, bodyOffset, bodyOffset + 32);
  }
  await reader.close();
  writeFileSync(path, bytes);
  const threads = eagerThreads(TASK_VALUES, 3, pool);
  const cluster = clusterOf(engines, { threads });
  const run = cluster.run.bind(cluster);
  const failures: unknown[] = [];
  // As in a cluster without another replica.
  cluster.run = async function* (...call) {
    try {
      if (failures.length === 0) yield* run(...call);
    } catch (error) {
      failures.push(error);
    }
    if (failures.length > 0) throw failures[0];
  };
  const rows = cluster.rows(`SELECT stddev(a), stddev(n) FROM ${LONG}, ${OTHER}`);
  await expect(rows).rejects.toMatchObject({ code: "DISK_CORRUPT", details: { file: name } });
  expect(threads.tasks()).toBeGreaterThan(0);
  expect(engine.damagedFiles().map((file) => file.name)).toEqual([name]);
});
