/* ALIGN BY DEVICE ALL AS has the rows of SELECT *, whichever series it selects and wherever they are stored. */
import { parse } from "@ringtide/sql";
import { SeededRandom } from "@ringtide/testkit";
import { amount, seeds } from "@ringtide/testkit/testing";
import { columnFromValues, DataType, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { FailingCluster, onceAfter } from "./support/failing-cluster.ts";
import { eagerThreads, type ResultRow, TestCluster } from "./support/test-cluster.ts";

const ALL = "ALIGN BY DEVICE ALL AS r";
const NAMES = ["a", "b", "z"];

/** Leaves packs, blocks and rows in memory, with gaps, overlaps and deletions. */
async function write(engines: Engines, random: SeededRandom): Promise<void> {
  for (let round = 0; round < 4; round++) {
    for (let number = 0; number < 9; number++) {
      const device = `root.t.d${number}`;
      // A name that no queried device has gets no column, so the devices that are read alone have all names.
      const omitsFirst = random.below(6) === 0 && (round > 0 || number > 1);
      const names = number === 8 ? ["z"] : NAMES.slice(omitsFirst ? 1 : 0);
      const start = 1000 * (random.below(6) === 0 ? 1 : round) + random.below(4);
      const times = Array.from({ length: number < 3 ? 300 : 6 }, (_, row) => start + 2 * row);
      const gaps = random.below(4) === 0 ? 0.4 : 0;
      const value = (): number | undefined => (random.unit() < gaps ? undefined : random.below(99));
      const columns = names.map(() => columnFromValues(DataType.DOUBLE, times.map(value)));
      engines.insert(device, names, { rows: times.length, times: timesFromNumbers(times), columns });
      if (random.below(8) > 0) continue;
      const patterns = [`${device}.${["a", "b", "*"][random.below(3)]}`];
      const from = BigInt(1000 * random.below(4) + 4);
      engines.apply(engines.engineOf(device), { kind: "deleteData", patterns, from, to: from + 200n });
    }
    if (round < 3) await engines.flush();
  }
}

const AGGREGATES: Readonly<Record<string, (rows: readonly ResultRow[]) => number>> = {
  "count(r)": (rows) => rows.length,
  "min_time(r)": (rows) => Number(rows[0]?.time),
  "sum(a)": (rows) => rows.reduce((sum, { values }) => sum + Number(values[1]), 0),
  "count(b)": (rows) => rows.filter(({ values }) => values[2] !== null).length,
};

it.each(seeds(amount(1, 20)))("keeps all rows, and only the windows that have some (seed %i)", async (seed) => {
  const random = new SeededRandom(seed);
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  await write(engines, random);
  const cluster = new TestCluster(engines.engines, ["root.t"]);
  for (const devices of ["*", "d0", "d1", "*"]) {
    const from = `FROM root.t.${devices} WHERE time >= ${random.below(2) * random.below(2000)}`;
    const { rows: all } = await cluster.rows(`SELECT a, b, z ${from} ALIGN BY DEVICE`);
    const { rows: marked } = await cluster.rows(`SELECT a, r ${from} ${ALL}`);
    expect(marked).toEqual(all.map(({ time, values }) => ({ time, values: [values[0], values[1], true] })));
    for (const limit of [1 + random.below(20), 1 + random.below(all.length)])
      expect((await cluster.rows(`SELECT a, r ${from} LIMIT ${limit} ${ALL}`)).rows).toEqual(marked.slice(0, limit));
    for (const size of [undefined, 70, 1000])
      for (const marker of ["count(r)", "min_time(r)"]) {
        cluster.threads = random.below(3) === 0 ? eagerThreads(500) : undefined;
        const items = [marker, ...["sum(a)", "count(b)"].filter(() => random.below(2) === 0)];
        const sql = `SELECT ${items} ${from} ${size ? `GROUP BY ([0, 90000000), ${size}ms)` : ""} ${ALL}`;
        const cells = Map.groupBy(all, ({ time, values }) => `${values[0]} ${size && Math.floor(Number(time) / size)}`);
        const { rows } = await cluster.rows(sql);
        expect(
          rows.map(({ values: [device, ...numbers] }) => [device, ...numbers.map(Number)]),
          sql,
        ).toEqual(
          Array.from(cells.values(), (own) => [own[0]?.values[0], ...items.map((item) => AGGREGATES[item]?.(own))]),
        );
      }
  }
});

it.each(seeds(amount(1, 3)))("continues on another replica after a failure (seed %i)", async (seed) => {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  await write(engines, new SeededRandom(seed));
  const healthy = new TestCluster(engines.engines, ["root.t"]);
  for (const select of [
    "SELECT a, r FROM root.t.*",
    "SELECT r FROM root.t.* LIMIT 2000",
    "SELECT count(r), sum(a) FROM root.t.*",
    "SELECT min_time(r), count(r), sum(b) FROM root.t.* GROUP BY ([-900000, 900000), 3ms)",
  ]) {
    const { rows } = await healthy.rows(`${select} ${ALL}`);
    for (let messages = 1; ; messages += amount(messages, 1)) {
      const cluster = new FailingCluster(healthy, onceAfter(messages));
      // With little memory, a device needs several passes and messages.
      cluster.maxMemoryBytes = 200_000;
      expect((await cluster.rows(`${select} ${ALL}`)).rows, `${select}, after ${messages} messages`).toEqual(rows);
      if (cluster.failures === 0) break;
    }
  }
});

it("reads a keyword in backquotes as the bare name, also in a cluster formed by Ringtide 0.2", () => {
  const sql = `SELECT \`level\`, r FROM root.t.* ${ALL}`;
  const options = { precision: "ms", zone: "UTC" } as const;
  expect(parse(sql, { ...options, quotesKeywords: true })).toEqual(parse(sql, options));
});

it.each([
  `SELECT a FROM root.t.* ${ALL}`,
  `SELECT *, r FROM root.t.* ${ALL}`,
  `SELECT a + 1, r FROM root.t.* ${ALL}`,
  `SELECT r FROM root.t.* WHERE a > 1 ${ALL}`,
  `SELECT r FROM root.t.* ORDER BY TIME DESC ${ALL}`,
  `SELECT r FROM (SELECT r FROM root.t.* ${ALL})`,
  `SELECT r INTO root.u.d(r) FROM root.t.d ${ALL}`,
])("refuses %s", (sql) => expect(TestCluster.naive([], []).rows(sql)).rejects.toThrow("ALL AS"));
