import type { DialectName } from "@ringtide/session";
import { type Answer, clausesText, randomClauses, type Shape, withClauses } from "@ringtide/testkit/sql-model/clauses";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { MEASUREMENTS, type RandomData, randomData, STORAGE_GROUPS } from "@ringtide/testkit/sql-model/random-series";
import { amount, TimedSeeds } from "@ringtide/testkit/testing";
import { seriesTypeOf } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const SEEDS = new TimedSeeds(amount(15, 2000));

interface Base {
  readonly sql: string;
  readonly shape: Shape;
  readonly hasTime: boolean;
}

/** Returns a random query without the clauses under test. */
function randomBase(dice: Dice, { series }: RandomData, mixesDevices: boolean): Base {
  const byDevice = dice.chance(0.5);
  const device = dice.pick(["root.a.d1", "root.a.d2", "root.b.d1"]);
  const from = byDevice ? dice.pick(["root.a.*", "root.b.*", device]) : device;
  const there = (name: string) => series.some((one) => one.measurement === name && (byDevice || one.device === device));
  const names = Object.values(MEASUREMENTS)
    .flat()
    .filter((name) => there(name) && dice.chance(0.3));
  const kind = dice.pick(["rows", "rows", "windows", "one row"] as const);
  const items =
    kind === "rows" ? names : names.map((name) => `${dice.pick(["count", "last_value", "max_time"])}(${name})`);
  const times = series.flatMap(({ points }) => points.map(({ time }) => time));
  const start = times[0] ?? 0n;
  const windows = kind === "windows" ? `GROUP BY ([${start}, ${start + 40n}), 3ms)` : "";
  const where = dice.chance(0.3) ? `WHERE time != ${start + 3n}` : "";
  const sql = `SELECT ${items.join(", ")} FROM ${from} ${where} ${windows} ${byDevice ? "ALIGN BY DEVICE" : ""}`;
  return { sql, shape: { items, byDevice, mixesDevices, isPlain: kind === "rows" }, hasTime: kind !== "one row" };
}

async function answer(cluster: TestCluster, sql: string, dialect: DialectName): Promise<Answer> {
  const { names, rows, result } = await cluster.rows(sql, "UTC", dialect);
  return { names, rows, types: result.columns.map(seriesTypeOf) };
}

it("clauses give the same result as applying them to the rows one at a time", async () => {
  let compared = 0;
  for (const seed of SEEDS) {
    const dice = new Dice(seed);
    const data = randomData(dice);
    if (data.unit > 1n) continue;
    const cluster = TestCluster.naive(data.series, STORAGE_GROUPS, dice.pick([3, 20, 300]));
    // In this dialect, FILL uses only the rows of the result.
    const dialect = "iotdb-1";
    for (let query = 0; query < 8; query++) {
      const { sql, shape, hasTime } = randomBase(dice, data, true);
      if (shape.items.length === 0) continue;
      const clauses = randomClauses(dice, { ...shape, hasTime, isSingle: true, unit: 1n });
      const all = await answer(cluster, sql, dialect);
      if (all.names.length === 0) continue;
      const whole = `${sql} ${clausesText(clauses)}`;
      const where = `seed ${seed}: ${whole}`;
      const actual = await answer(cluster, whole, dialect).catch((error: unknown) => {
        throw new Error(where, { cause: error });
      });
      expect(actual, where).toEqual(withClauses(all, clauses, shape));
      expect(cluster.openStreams, where).toBe(0);
      compared++;
    }
  }
  console.log(`clauses: ${SEEDS.summary}, ${compared} queries compared`);
  expect(compared).toBeGreaterThan(SEEDS.count * 2);
});
