/* Compares held values and counters on random plants with a point-by-point model. */
import { asRingtideError } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import type { HeldQuery } from "@ringtide/testkit/sql-model/held/held-query";
import { expectedRows, firstDifference, isClose } from "@ringtide/testkit/sql-model/held/held-results";
import { PLANT, type Plant, randomPlant, randomTime, TIME_SCALES } from "@ringtide/testkit/sql-model/held/random-plant";
import { countsLocf, heldSql, mayBeRefused, randomHeldQuery } from "@ringtide/testkit/sql-model/held/random-queries";
import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { DataType, ERA_SPAN } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { FailingCluster } from "./support/failing-cluster.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import {
  hasLittleMemory,
  plantCluster,
  queryPlant,
  storePlant,
  VARIANTS,
  type Variant,
} from "./support/stored-plant.ts";
import { eagerThreads, TestCluster } from "./support/test-cluster.ts";

/** HELD_TEST_RUNS sets the number of plants. */
const SEED_COUNT = Number(process.env["HELD_TEST_RUNS"] ?? amount(TIME_SCALES.length, 1000));
const QUERIES_PER_SEED = amount(12, 60);

interface Counts {
  compared: number;
  refused: number;
  failures: number;
  tasks: number;
}

interface Trial {
  readonly seed: number;
  readonly dice: Dice;
  readonly plant: Plant;
  readonly engines: Engines;
  readonly counts: Counts;
}

async function expectModelRows(
  { seed, dice, plant, engines, counts }: Trial,
  query: HeldQuery,
  variants: readonly Variant[],
): Promise<void> {
  const sql = heldSql(plant, query);
  const expected = expectedRows(plant, query);
  for (const variant of variants) {
    const cluster = plantCluster(dice, engines, plant, variant);
    const threads = variant === "on threads" ? eagerThreads(dice.pick([8, 32, 200])) : undefined;
    cluster.threads = threads;
    const context = `SEED=${seed}, ${variant}, now = ${plant.now}: ${sql}`;
    const outcome = await queryPlant(cluster, plant, sql, variant === "streamed").catch(asRingtideError);
    if (Array.isArray(outcome)) {
      expect(query.items.some(countsLocf), `${context} must be refused`).toBe(false);
      expect(firstDifference(query, outcome, expected), context).toBeUndefined();
      counts.compared++;
    } else {
      const isTooLarge = outcome.code === "QUERY_TOO_LARGE" && hasLittleMemory(variant);
      const isRefused = outcome.code === "SQL_SEMANTIC" && mayBeRefused(query, cluster.computesHere);
      if (!isTooLarge && !isRefused) throw new Error(context, { cause: outcome });
      counts.refused++;
    }
    counts.tasks += threads?.tasks() ?? 0;
    if (cluster instanceof FailingCluster) counts.failures += cluster.failures;
    expect([cluster.openStreams, cluster.memory.usedBytes], context).toEqual([0, 0]);
  }
}

/** Needs no model, and so does not share its reading of the manual. */
async function expectWindowsAddUp({ seed, dice, plant, engines }: Trial): Promise<void> {
  const cluster = plantCluster(dice, engines, plant, dice.pick(["as planned", "on the coordinator"]));
  const length = (): string => `${BigInt(1 + dice.below(20)) * plant.unit}${plant.precision}`;
  const age = dice.pick(["", `, ${length()}`]);
  const range = `time >= ${randomTime(dice, plant, -5, 40)} AND time < ${randomTime(dice, plant, 50, 120)}`;
  const items = `increase(kwh${age}), duration(power${age})${dice.pick(["", `, duration_if(ready${age})`])}`;
  const select = `SELECT ${items} FROM ${PLANT}.*.* WHERE ${range}${dice.pick(["", " AND state != 'idle'"])}`;
  const sql = `${select} GROUP BY time(${plant.midnights ? dice.pick(["1d", "8h, 6h"]) : length()}) ALIGN BY DEVICE`;
  const windows = Map.groupBy(await queryPlant(cluster, plant, sql), ({ values }) => values[0]);
  const totals = await queryPlant(cluster, plant, `${select} ALIGN BY DEVICE`);
  expect(totals).toHaveLength(plant.machines.length);
  for (const { values } of totals)
    for (let at = 1; at < values.length; at++) {
      const sum = (windows.get(values[0]) ?? []).reduce((total, row) => total + Number(row.values[at]), 0);
      expect(sum, `SEED=${seed}: ${sql}`).toSatisfy(() => isClose(sum, Number(values[at])));
    }
}

it("random plants give the model's results however a query runs, and windows add up to their range", async () => {
  const counts: Counts = { compared: 0, refused: 0, failures: 0, tasks: 0 };
  const seeds = new TimedSeeds(SEED_COUNT);
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const plant = randomPlant(dice, TIME_SCALES[seed % TIME_SCALES.length] ?? dice.pick(TIME_SCALES));
    const trial = { seed, dice, plant, engines: await Engines.open(), counts };
    try {
      await storePlant(trial.engines, plant);
      for (let number = 0; number < QUERIES_PER_SEED; number++) {
        const query = randomHeldQuery(dice, plant);
        const variants = new Set([VARIANTS[number % VARIANTS.length] as Variant, dice.pick(VARIANTS)]);
        if (query.layout === "tag groups" || query.layout === "level") variants.add("streamed");
        await expectModelRows(trial, query, [...variants]);
        if (number % 12 === 0) await expectWindowsAddUp(trial);
      }
    } finally {
      await trial.engines.close();
    }
  }
  console.log(`held values: ${seeds.summary}, ${JSON.stringify(counts)}`);
  expect(counts.refused).toBeLessThan(counts.compared / 5);
  expect(counts.failures).toBeGreaterThan(0);
  expect(counts.tasks).toBeGreaterThan(0);
});

it("a counter with a maximum age of more than an era has no increase in the window that starts at its expiry", async () => {
  const DAY = 86_400_000_000_000n;
  const cluster = TestCluster.naive(
    [{ device: "root.a.d", measurement: "v", type: DataType.DOUBLE, points: [{ time: 0n, value: 1 }] }],
    ["root.a"],
  );
  const session = { now: 4n * ERA_SPAN, precision: "ns", zone: "UTC" } as const;
  const sql = `SELECT increase(v, 60d) FROM root.a.d WHERE locf(v) > 0 GROUP BY ([${59n * DAY}, ${62n * DAY}), ${DAY}ns)`;
  expect((await queryPlant(cluster, session, sql)).map(({ values }) => values[0])).toEqual([0, null, null]);
});

it("a maximum age of more than an era does not lose its last interval to rounding", async () => {
  const points = [{ time: ERA_SPAN - 1n, value: 1 }];
  const cluster = TestCluster.naive(
    [{ device: "root.a.d", measurement: "v", type: DataType.DOUBLE, points }],
    ["root.a"],
  );
  const session = { now: 4n * ERA_SPAN, precision: "ns", zone: "UTC" } as const;
  const [row] = await queryPlant(cluster, session, "SELECT duration(v, 60d) FROM root.a.d WHERE time <= now()");
  expect(row?.values[0]).toBeCloseTo(60 * 86_400, 6);
});

/** A series whose values are all 1. */
function seriesOf(path: string, times: readonly bigint[]): NaiveSeries {
  const dot = path.lastIndexOf(".");
  const points = times.map((time) => ({ time, value: 1 }));
  return { device: path.slice(0, dot), measurement: path.slice(dot + 1), type: DataType.DOUBLE, points };
}

it.each(["increase", "rate", "consumption"])(
  "%s has no value in a window that starts with another series' point at the expiry of WHERE",
  async (name) => {
    const cluster = TestCluster.naive([seriesOf("root.a.d.v", [0n]), seriesOf("root.a.d.w", [0n, 10n])], ["root.a"]);
    const sql = `SELECT ${name}(v) FROM root.a.d WHERE w > 0 AND locf(v, 10ms) > 0 GROUP BY ([0, 30), 10ms)`;
    const rows = await queryPlant(cluster, { now: 100n, precision: "ms", zone: "UTC" }, sql);
    expect(rows.map(({ values }) => values[0])).toEqual([0, null, null]);
  },
);

it.each([-3n, -2n, -1n, 0n, 1n, 2n, 3n])(
  "a maximum age of several eras is exact for a point at %s ns",
  async (time) => {
    const age = 5n * ERA_SPAN;
    const aroundExpiry = [-1n, 0n, 1n].map((distance) => time + age + distance);
    const cluster = TestCluster.naive(
      [seriesOf("root.a.d.v", [time]), seriesOf("root.a.d.w", aroundExpiry)],
      ["root.a"],
    );
    const session = { now: 8n * ERA_SPAN, precision: "ns", zone: "UTC" } as const;
    // With a duration, the rows are also the intervals of a timeline.
    for (const other of ["", ", duration(w)"])
      for (const from of [-9n, age - 9n]) {
        const sql = `SELECT count(locf(v, ${age}ns) + w)${other} FROM root.a.d WHERE time >= ${from}`;
        expect((await queryPlant(cluster, session, sql))[0]?.values[0], sql).toBe(2n);
      }
  },
);

it.each([10n, 11n, 12n, 13n])(
  "a replica ends a maximum age of several eras exactly, for a point at %s ns",
  async (time) => {
    const age = 5n * ERA_SPAN;
    const cluster = TestCluster.naive([seriesOf("root.a.d.v", [time])], ["root.a"]);
    const sql = `SELECT duration(v, ${age}ns) FROM root.a.d WHERE time >= ${age} AND time < ${age + 99n}`;
    const [row] = await queryPlant(cluster, { now: 8n * ERA_SPAN, precision: "ns", zone: "UTC" }, sql);
    expect(Number(row?.values[0]) * 1e9).toBeCloseTo(Number(time), 3);
  },
);

it.each(["time_weighted_avg(v)", "count(v)", "integral(v)", "sum(v + 1)", "time_shift(max_value(v), 1ms)"])(
  "GROUP BY TAGS has no rows of %s for a group that has only the series of WHERE",
  async (item) => {
    const series = ["line:x.v", "line:x.w", "line:y.w"].map((name) => seriesOf(`root.a.${name}`, [0n, 1n, 5n]));
    const cluster = TestCluster.naive(series, ["root.a"]);
    const sql = `SELECT ${item} FROM root.a.* WHERE locf(w) IS NOT NULL GROUP BY ([0, 8), 4ms), TAGS(line)`;
    const clock = { now: 9n, precision: "ms", zone: "UTC" } as const;
    const rows = await queryPlant(cluster, clock, sql);
    expect(rows.map(({ values }) => values[0])).toEqual(["x", "x"]);
    cluster.computesHere = true;
    expect(await queryPlant(cluster, clock, sql)).toEqual(rows);
  },
);

it("GROUP BY TAGS has rows for a group that has only a later series of a condition, even without values", async () => {
  const series = [seriesOf("root.a.line:x.v", [0n]), seriesOf("root.a.line:y.w", [0n])];
  const sql =
    "SELECT duration_if(v > 0 OR w > 0) FROM root.a.* WHERE time < 0 AND coalesce(v, w) > 0 GROUP BY TAGS(line)";
  const rows = await queryPlant(TestCluster.naive(series, ["root.a"]), { now: 9n, precision: "ms", zone: "UTC" }, sql);
  expect(rows.map(({ values }) => values)).toEqual([
    ["x", null],
    ["y", null],
  ]);
});
