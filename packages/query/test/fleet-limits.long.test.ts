import type { Clock } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { clusterOf, devicesOfGroup, mixedQuery, openEngines, write } from "./fleet-support.ts";
import { Engines } from "./support/engines.ts";
import { collect, GROUPS, type TestCluster } from "./support/test-cluster.ts";

const { DOUBLE, TEXT } = DataType;
/** A list then has 128 devices. */
const LITTLE_BYTES = 64 * 1024;
const FEW = 150;
const MANY = 10 * FEW;

/** Runs a query, and returns the most memory that its fragments held at once. */
async function peakBytes(cluster: TestCluster, sql: string): Promise<number> {
  const { shares } = cluster.memory;
  const add = shares.add.bind(shares);
  let mostBytes = 0;
  shares.add = (user, bytes) => {
    add(user, bytes);
    mostBytes = Math.max(mostBytes, shares.total);
  };
  await cluster.rows(sql);
  expect(shares.total).toBe(0);
  return mostBytes;
}

async function batchRows({ batches }: ResultSet): Promise<number[]> {
  return (await Array.fromAsync(batches)).map(({ rows }) => rows);
}

describe("a fleet", () => {
  let engines: Engines;
  beforeAll(async () => {
    engines = await Engines.open();
    for (const device of [...devicesOfGroup(FEW, "root.g.few.d"), ...devicesOfGroup(MANY, "root.g.all.d")])
      write(engines, device, 0n, ["a", DOUBLE, [1, 2]], ["b", DOUBLE, [3, 4]]);
  });
  afterAll(() => engines.close());

  describe.each([
    ["SELECT * FROM root.g.all.* ALIGN BY DEVICE", 2 * MANY],
    ["SELECT a FROM root.g.all.* WHERE b > 3 ALIGN BY DEVICE", MANY],
    ["SELECT avg(a) FROM root.g.all.* GROUP BY ([0, 2), 1ms) ALIGN BY DEVICE", 2 * MANY],
    ["SELECT max_value(*) FROM root.g.all.* GROUP BY LEVEL = 1", 1],
    ["SELECT LAST * FROM root.g.all.*", 2 * MANY],
  ])("%s", (sql, rows) => {
    it("needs no more memory for ten times the devices", async () => {
      const peakOf = (text: string) => peakBytes(clusterOf(engines, { maxMemoryBytes: LITTLE_BYTES }), text);
      const fewBytes = await peakOf(sql.replace("all", "few"));
      expect(fewBytes).toBeGreaterThan(0);
      expect(await peakOf(sql)).toBeLessThan(1.05 * fewBytes);
    });

    it("sends many devices per message", async () => {
      const cluster = clusterOf(engines, { maxMemoryBytes: 2 << 20 });
      expect((await cluster.rows(sql)).rows).toHaveLength(rows);
      expect(cluster.messages).toBeLessThan(MANY / 100);
    });
  });

  it("stops at a LIMIT", async () => {
    const cluster = clusterOf(engines);
    const { run } = cluster;
    let sentBytes = 0;
    cluster.run = async function* (...asked) {
      for await (const message of run.apply(cluster, asked)) {
        sentBytes += message.length;
        yield message;
      }
    };
    const { rows } = await cluster.rows("SELECT a FROM root.g.all.* LIMIT 3 OFFSET 2 ALIGN BY DEVICE");
    const [, second, third] = devicesOfGroup(MANY, "root.g.all.d");
    expect(rows.map(({ values }) => values[0])).toEqual([second, second, third]);
    expect(sentBytes).toBeLessThan(1000);
  });

  it.each(["SELECT * FROM root.g.all.* ALIGN BY DEVICE", "SELECT LAST * FROM root.g.all.*"])(
    "releases its memory when %s is canceled",
    async (sql) => {
      const cluster = clusterOf(engines, { maxMemoryBytes: LITTLE_BYTES });
      const controller = new AbortController();
      const batches = (await cluster.query(sql, controller.signal)).batches[Symbol.asyncIterator]();
      await batches.next();
      expect(cluster.memory.usedBytes).toBeGreaterThan(0);
      controller.abort();
      await expect(batches.next()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
      expect(cluster.memory.usedBytes).toBe(0);
    },
  );
});

it("returns long texts that together exceed the query's memory", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(60);
  const textOf = (device: string) => device.padEnd(10_000, "x");
  for (const device of devices) write(engines, device, 0n, ["t", TEXT, [textOf(device)]]);
  await engines.flush();
  const cluster = clusterOf(engines, { maxMemoryBytes: 56 * 1024 });
  for (const sql of ["SELECT t FROM root.g.* ALIGN BY DEVICE", "SELECT LAST t FROM root.g.*"])
    expect((await cluster.rows(sql)).rows.map(({ values }) => values[1])).toEqual(devices.map(textOf));
});

it("limits a batch to 16,384 rows", async () => {
  const engines = await openEngines();
  // Small devices lower the file's average, so that the scan does not skip the large one.
  for (const group of GROUPS)
    for (const device of devicesOfGroup(5, "root.g.small.d", group))
      write(engines, device, 0n, ["s", DOUBLE, new Array(2000).fill(1)]);
  write(engines, "root.g.large.d", 0n, ["s", DOUBLE, new Array(20_000).fill(1)]);
  await engines.flush();
  for (const [from, total] of [
    ["root.g.small.*", 30_000],
    ["root.g.large.*", 20_000],
  ] as const) {
    const rows = await batchRows(await mixedQuery(clusterOf(engines), `SELECT s FROM ${from} ALIGN BY DEVICE`));
    expect(rows.reduce((sum, count) => sum + count)).toBe(total);
    expect(Math.max(...rows)).toBeLessThanOrEqual(16_384);
  }
});

it("yields to the event loop, and shares null columns, if each device has its own measurement", async () => {
  const engines = await openEngines();
  for (const [at, device] of devicesOfGroup(100).entries()) write(engines, device, 0n, [`s${at}`, DOUBLE, [at]]);
  const cluster = clusterOf(engines);
  const sql = "SELECT * FROM root.g.* ALIGN BY DEVICE";
  const { clock } = cluster;
  let [nowMs, turns] = [0, 0];
  const nextTurn: Clock["nextTurn"] = (callback) => {
    turns++;
    clock.nextTurn(callback);
  };
  cluster.clock = { ...clock, monotonicMs: () => nowMs, nextTurn };
  for await (const { columns } of (await cluster.query(sql)).batches) {
    nowMs += 1;
    expect(new Set(columns.slice(1).map(({ values }) => (values as Float64Array).buffer)).size).toBe(2);
  }
  expect(turns).toBeGreaterThan(20);
  expect(await collect(await mixedQuery(cluster, sql))).toEqual((await cluster.rows(sql)).rows);
});
