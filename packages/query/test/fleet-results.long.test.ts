import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { alter, clusterOf, devicesOfGroup, mixedQuery, openEngines, write } from "./fleet-support.ts";
import { Engines } from "./support/engines.ts";
import { collect, type TestCluster } from "./support/test-cluster.ts";

const { BLOB, BOOLEAN, DOUBLE, INT64, TEXT } = DataType;
/** A list then has 96 devices, and SELECT LAST streams from 49 series on. */
const LITTLE_BYTES = 48 * 1024;

/** The order of these devices differs from that of their series. */
const SUFFIXES = ["", "-a", "-a-b", "#", ".m", ".m.x", ".z", "0"];
const DEVICES = devicesOfGroup(30).flatMap((device) => SUFFIXES.map((suffix) => device + suffix));

/** Two files and a memtable, with late rows, nulls, deletions, a second era, aliases and three kinds of devices. */
async function fill(engines: Engines): Promise<void> {
  for (const [at, device] of DEVICES.entries()) {
    write(engines, device, 0n, ["a", DOUBLE, [at, 1, 2]], ["n", INT64, [2n ** 62n + 1n, undefined, -1n]]);
    if (at % 3 === 0) write(engines, device, 1n, ["t", TEXT, ["", `é${at}`]], ["y", BOOLEAN, [true, false]]);
    if (at % 3 === 1) write(engines, device, 1n, ["t", TEXT, ["x"]], ["y2", BLOB, ["0xff00"]]);
  }
  await engines.flush();
  for (const [at, device] of DEVICES.entries()) {
    if (at % 2 === 0)
      write(engines, device, at % 4 === 0 ? 2n : 5n, ["a", DOUBLE, [undefined, at]], ["n", INT64, [7n, 8n]]);
    if (at % 50 === 0) write(engines, device, 2n ** 52n, ["a", DOUBLE, [-0]]);
  }
  await engines.flush();
  for (const [at, device] of DEVICES.entries()) {
    if (at % 5 === 0) write(engines, device, 6n, ["a", DOUBLE, [at / 2]]);
    if (at % 7 === 0)
      engines.apply(engines.engineOf(device), { kind: "deleteData", patterns: [`${device}.a`], from: 2n, to: 6n });
    if (at % 11 === 0) alter(engines, device, "a", { alias: "other" });
    if (at % 11 === 1) write(engines, device, 3n, ["other", DOUBLE, [at]]);
  }
}

describe("streamed devices give the same result as listed series", () => {
  let engines: Engines;
  beforeAll(async () => {
    engines = await Engines.open();
    await fill(engines);
  });
  afterAll(() => engines.close());

  async function expectSame(sql: string, settings: Partial<TestCluster> = {}): Promise<void> {
    const computesHere = sql.includes("LEVEL");
    const { names, rows } = await clusterOf(engines, { ...settings, listsDevices: true, computesHere }).rows(sql);
    expect(rows.length).toBeGreaterThan(0);
    const little = clusterOf(engines, { ...settings, maxMemoryBytes: computesHere ? 4 * LITTLE_BYTES : LITTLE_BYTES });
    const streamed = await little.rows(sql);
    expect(streamed.names).toEqual(names);
    expect(streamed.rows).toEqual(rows);
    const roomy = clusterOf(engines, settings);
    expect(await collect(await mixedQuery(roomy, sql))).toEqual(rows);
    expect([little.memory.usedBytes, roomy.memory.usedBytes]).toEqual([0, 0]);
  }

  it.each([
    "SELECT * FROM root.g.** ALIGN BY DEVICE",
    "SELECT t, other, a FROM root.g.** ORDER BY TIME DESC LIMIT 200 OFFSET 170 ALIGN BY DEVICE",
    "SELECT n FROM root.g.** WHERE a > 40 ALIGN BY DEVICE",
    "SELECT a * 2 FROM root.g.* ALIGN BY DEVICE",
    "SELECT count(a), last_value(t), max_value(n) FROM root.g.** ALIGN BY DEVICE",
    "SELECT sum(a), first_value(n) FROM root.g.** WHERE n > 0 GROUP BY ([0, 8), 4ms) ALIGN BY DEVICE",
    "SELECT count(a), last_value(n) FROM root.g.** GROUP BY ([0, 8), 4ms), LEVEL = 1",
    "SELECT LAST * FROM root.g.**",
    "SELECT LAST a, n FROM root.g.** ORDER BY value DESC, timeseries LIMIT 30",
    "SELECT LAST t FROM root.g.** ORDER BY timeseries DESC LIMIT 20 OFFSET 3",
    "SELECT avg(a), count(n), first_value(a) FROM root.g.** GROUP BY ([0, 8), 2ms) ALIGN BY DEVICE",
    "SELECT LAST other, a, t FROM root.g.** WHERE time < 6",
  ])("%s", (sql) => expectSame(sql));

  describe.each(["SELECT * FROM root.g.** ALIGN BY DEVICE", "SELECT LAST * FROM root.g.**"])("%s", (sql) => {
    it("with a TTL", () => {
      const own = DEVICES.filter((_, at) => at % 9 === 0).map((path) => ({ path, from: 6n }));
      return expectSame(sql, { expiredNow: [{ path: "root.g", from: 2n }, ...own] });
    });

    it("for a user who sees only some devices and series", () => {
      const visible = DEVICES.flatMap((device, at) => [[device], [`${device}.n`], []][at % 3] ?? []);
      return expectSame(sql, { visible });
    });
  });

  it("with a pattern for each device", async () => {
    const from = DEVICES.toReversed().join(", ").replaceAll("#", "-none");
    const sql = `SELECT a FROM ${from} ALIGN BY DEVICE`;
    expect((await clusterOf(engines).rows(sql)).rows).toEqual(
      (await clusterOf(engines, { listsDevices: true }).rows(sql)).rows,
    );
  });
});

it("sees new devices, dropped series and changed tags in the next query", async () => {
  const engines = await openEngines();
  const [first = "", second = ""] = devicesOfGroup(2);
  const cluster = clusterOf(engines);
  const counts = async () =>
    (await cluster.rows("SELECT count(s) FROM root.g.* GROUP BY TAGS(city)")).rows.map(({ values }) => values.join());
  write(engines, first, 0n, ["s", DOUBLE, [1]]);
  alter(engines, first, "s", { tags: new Map([["city", "a"]]) });
  expect(await counts()).toEqual(["a,1"]);
  write(engines, second, 0n, ["s", DOUBLE, [1, 2]]);
  alter(engines, second, "s", { tags: new Map([["city", "a"]]) });
  expect(await counts()).toEqual(["a,3"]);
  alter(engines, second, "s", { tags: new Map([["city", "b"]]) });
  expect(await counts()).toEqual(["a,1", "b,2"]);
  engines.apply(engines.engineOf(first), { kind: "deleteSeries", patterns: [first] });
  expect(await counts()).toEqual(["b,2"]);
});

describe("a series that gets another type before its list is read", () => {
  it.each(["s", "last_value(s)"])("is null in %s", async (item) => {
    const engines = await openEngines();
    const devices = devicesOfGroup(300);
    for (const device of devices) write(engines, device, 0n, ["s", DOUBLE, [1]]);
    const cluster = clusterOf(engines, { maxMemoryBytes: LITTLE_BYTES });
    const result = await cluster.query(`SELECT ${item} FROM root.g.* ALIGN BY DEVICE`);
    const last = devices.at(-1) ?? "";
    engines.apply(engines.engineOf(last), { kind: "deleteSeries", patterns: [last] });
    write(engines, last, 0n, ["s", TEXT, ["new"]]);
    const rows = (await collect(result)).map(({ values }) => values).filter(([, value]) => value !== null);
    expect(rows).toEqual(devices.slice(0, -1).map((device) => [device, 1]));
  });
});
