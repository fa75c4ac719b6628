import { asRingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { lastNamesCache } from "@ringtide/query";
import { DIALECTS, type DialectName } from "@ringtide/session";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { type Column, DataType, lastRowsOf, SeriesType, typedAs, type Value, withTimesOf } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { collect, GROUPS, TestCluster } from "./support/test-cluster.ts";

/** These tests check that caching the names of SELECT LAST never changes a result. */

const SEEDS = seeds(amount(1, 30));

const DEVICES = ["root.a.d1", "root.a.d2", "root.a.d3", "root.a.d1.sub", "root.b.d1", "root.b.d2", "root.b.d10"];
const MEASUREMENTS = ["s", "t", "u"];
const TIMES = [-5n, 1n, 2n, 10n, 20n, 30n, 2n ** 53n];
const VALUES = new Map<SeriesType, readonly Value[]>([
  [SeriesType.DOUBLE, [1, -2.25, 1 / 3, Number.NaN]],
  [SeriesType.FLOAT, [Math.fround(0.1), 16777216]],
  [SeriesType.INT32, [0, -7]],
  [SeriesType.DATE, [20261231]],
  [SeriesType.INT64, [5n, 2n ** 62n + 1n]],
  [SeriesType.TIMESTAMP, [1_700_000_000_000n]],
  [SeriesType.BOOLEAN, [true, false]],
  [SeriesType.TEXT, ["", "grün", "x".repeat(3000)]],
  [SeriesType.STRING, ["1.5"]],
  [SeriesType.BLOB, ["0xcafe"]],
]);

const SELECTED = [
  "* FROM root.**",
  "s, * FROM root.b.*, root.a.*",
  "t, nick FROM root.*.*",
  "s AS x, t FROM root.a.d1",
];
const CLAUSES = [
  " WHERE time >= 10",
  " WHERE time < 20",
  " WHERE time != 30",
  " ORDER BY value DESC",
  " LIMIT 3 OFFSET 1",
];
const VISIBLE = [undefined, undefined, undefined, ["root.a"], ["root.a.d1.s", "root.b"]];

function change(engines: Engines, dice: Dice): void {
  const [device, measurement] = [dice.pick(DEVICES), dice.pick(MEASUREMENTS)];
  const path = `${device}.${measurement}`;
  const engine = engines.engineOf(device);
  const create = () => {
    const type = typedAs(dice.pick([...VALUES.keys()]));
    engines.apply(engine, {
      kind: "createSeries",
      series: [{ path, ...type, encoding: "PLAIN", compression: "SNAPPY" }],
    });
  };
  const old = engine.schema.find(device, measurement);
  const what = dice.pick(["write", "write", "write", "write", "drop", "retype", "clear", "alias", "tag"] as const);
  if (old === undefined) create();
  else if (what === "drop" || what === "retype") {
    engines.apply(engine, { kind: "deleteSeries", patterns: [path] });
    if (what === "retype") create();
  } else if (what === "clear") engines.apply(engine, { kind: "deleteData", patterns: [path], from: 2n, to: 2n ** 60n });
  else if (what === "alias" || what === "tag") {
    const alias = what === "alias" && !engine.schema.findByAlias(device, "nick") ? "nick" : `of_${measurement}`;
    engines.apply(engine, {
      kind: "alterSeries",
      path,
      alteration: { kind: "upsert", alias, tags: new Map([["k", what]]) },
    });
  }
  const series = engine.schema.find(device, measurement);
  if (series === undefined || what === "clear" || dice.chance(0.2)) return;
  const value = dice.pick(VALUES.get(series.meaning === undefined ? series.type : SeriesType[series.meaning]) ?? []);
  engines.insertPoints({ device, measurement, type: series.type, points: [{ time: dice.pick(TIMES), value }] });
}

async function answer(cluster: TestCluster, sql: string, dialect: DialectName) {
  try {
    const result = await cluster.query(sql, undefined, "UTC", dialect);
    const { lastNames, columns, notes } = result;
    async function* joined(names: NonNullable<typeof lastNames>) {
      for await (const points of result.batches) {
        const all = lastRowsOf(names, points).columns;
        yield* withTimesOf((all[3] as Column).values as BigInt64Array, all.slice(0, 3));
      }
    }
    const rows = await collect(lastNames === undefined ? result : { ...result, batches: joined(lastNames) });
    return { shown: { columns, notes, rows }, digest: lastNames?.digest };
  } catch (error) {
    return { shown: { code: asRingtideError(error).code } };
  }
}

async function openEngines(): Promise<Engines> {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  return engines;
}

it.each(SEEDS)("cached and fresh results are equal across changes of all kinds, seed %i", async (seed) => {
  const dice = new Dice(seed);
  // Replicas with different histories simulate lag, splits, snapshots and membership in another cluster.
  const histories = [await openEngines(), await openEngines()];
  for (const engines of histories) for (let i = 0; i < 30; i++) change(engines, dice);
  const kept = new TestCluster(histories[0]?.engines ?? [], ["root.a", "root.b"]);
  const namesByDigest = new Map<bigint, string>();
  let apart = 0;
  for (let step = 0; step < 150; step++) {
    if (dice.chance(0.6)) change(dice.pick(histories), dice);
    if (dice.chance(0.03)) await dice.pick(histories).flush();
    const other = dice.pick(dice.pick(histories).engines);
    if (dice.chance(0.15)) kept.readers.set(other.group, other);
    if (dice.chance(0.03)) kept.lastNames = lastNamesCache(dice.pick([100_000, 64 << 20]));
    const sql = `SELECT LAST ${dice.pick(SELECTED)}${dice.chance(0.3) ? dice.pick(CLAUSES) : ""}`;
    const dialect = dice.chance(0.6) ? "ringtide" : dice.pick(Object.keys(DIALECTS) as DialectName[]);
    const asked = {
      visible: dice.pick(VISIBLE),
      expiredNow: dice.chance(0.15) ? [{ path: "root.a", from: 10n }] : [],
      maxMemoryBytes: dice.chance(0.15) ? dice.pick([200, 40_000]) : 64 << 20,
    };
    const fresh = Object.assign(new TestCluster([...kept.readers.values()], ["root.a", "root.b"]), asked);
    fresh.lastNames = undefined;
    const expected = (await answer(fresh, sql, dialect)).shown;
    for (const takesPoints of [false, true]) {
      const { shown, digest } = await answer(Object.assign(kept, asked, { takesPoints }), sql, dialect);
      expect(shown, `step ${step}, ${dialect}: ${sql}`).toEqual(expected);
      if (digest === undefined) continue;
      apart++;
      const names = JSON.stringify(shown.rows?.map(({ values: [path, , type] }) => [path, type]));
      expect(namesByDigest.get(digest) ?? names).toBe(names);
      namesByDigest.set(digest, names);
    }
    expect(kept.memory.usedBytes).toBe(0);
  }
  expect(apart).toBeGreaterThan(20);
});

function fleet(devices: number): TestCluster {
  const series = Array.from({ length: devices }, (_, i) => {
    const points = [{ time: 1n, value: i }];
    return { device: `root.fleet.a_rather_long_name_${i}`, measurement: "v", type: DataType.INT32, points };
  });
  return TestCluster.naive(series, ["root.fleet"]);
}

const ALL = "SELECT LAST * FROM root.fleet";

async function bytesOf(cluster: TestCluster): Promise<number> {
  const result = await cluster.query(ALL);
  expect(await collect(result)).toHaveLength(300);
  return result.received().bytes;
}

it("replicas send the names once", async () => {
  const cluster = fleet(300);
  expect(await bytesOf(cluster)).toBeGreaterThan(300 * 50);
  expect(await bytesOf(cluster)).toBeLessThan(300 * 18);
});

it("streams the series if they do not fit into the query's memory, even if they are cached", async () => {
  const cluster = fleet(300);
  const { rows } = await cluster.rows(ALL);
  cluster.maxMemoryBytes = 40_000;
  expect((await cluster.rows(ALL)).rows).toEqual(rows);
  cluster.maxMemoryBytes = 200;
  await expect(cluster.rows(ALL)).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
});

it("a slow replica sends rows as it finds them, and does not stay silent until it has all", async () => {
  const cluster = fleet(4500);
  const messagesWith = async (msOfReading: number) => {
    let nowMs = 0;
    cluster.clock = { ...systemClock, monotonicMs: () => (nowMs += msOfReading) };
    cluster.messages = 0;
    expect((await cluster.rows(ALL)).rows).toHaveLength(4500);
    return cluster.messages;
  };
  const quick = await messagesWith(0);
  expect(await messagesWith(50)).toBeGreaterThanOrEqual(quick + GROUPS.length);
});

it("a result that is too large for one message has all its rows in order", async () => {
  const engines = await openEngines();
  const measurements = Array.from({ length: 1500 }, (_, i) => `s${i}`);
  const devices = Array.from({ length: 12 }, (_, i) => `root.fleet.d${i}`);
  const column: Column = { type: DataType.INT32, values: Int32Array.of(7), present: undefined };
  const times = { base: 0n, offsets: Float64Array.of(1) };
  for (const device of devices)
    engines.insert(device, measurements, { rows: 1, times, columns: measurements.map(() => column) });
  const paths = devices.flatMap((device) => measurements.map((name) => `${device}.${name}`)).sort();
  const cluster = new TestCluster(engines.engines, ["root.fleet"]);
  cluster.takesPoints = true;
  for (const maxMemoryBytes of [64 << 20, 64 << 20, 6 << 20]) {
    cluster.maxMemoryBytes = maxMemoryBytes;
    expect((await cluster.rows(ALL)).rows.map(({ values }) => values[0]).join()).toBe(paths.join());
  }
});
