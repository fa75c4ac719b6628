/* A statement over several devices equals the same statement for each device alone, in that device's columns and rows. */

import { hasCode } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const DEVICES = ["root.h.a", "root.h.b", "root.h.c", "root.h.d"];
const NAMES = ["temp", "kw", "motor.rpm"];
const WIND = "root.w.station.wind";

/** `X` and `Y` stand for relative names, and `F` for a full path. */
const OF_ROWS = [
  ...["X", "X", "X", "X * (Y)", "coalesce(X, 0)", "coalesce(X, Y)", "X IS NULL"],
  ...[
    "CASE WHEN X > 4 THEN 1 ELSE 0 END",
    "difference(X)",
    "difference(coalesce(X, 0))",
    "lag(X)",
    "difference(X) + Y",
  ],
  ...["diff(X, 'ignoreNull'='false')", "difference(X) IS NULL", "top_k(X, 'k'='2')", "X + time", "lag(locf(X))"],
];
const CARRIED = ["locf(X)", "locf(X) * locf(Y)", "locf(X) + Y"];
const AGGREGATES = [
  ...["count(X)", "sum(X)", "avg(X)", "last_value(X)", "median(X)", "sum(X * (Y))", "sum(X) / sum(Y)", "max_by(X, Y)"],
  ...["max_by(X, time)", "max_by(time, X)", "count(coalesce(X, 0))", "sum(difference(X))"],
  ...["count_if(X > 3, 2)", "corr(X, Y)", "integral(X)", "count(X IS NULL)"],
];
const OF_WINDOWS = ["difference(sum(X))", "coalesce(sum(X), 0)"];
const HELD = [
  ...["time_weighted_avg(X)", "time_weighted_avg(X * (Y))", "duration_if(X > 4)", "increase(X)", "max(locf(X))"],
  ...["sum(locf(X) * (Y))", "consumption(X)", "duration_if(X > 4 OR Y > 4)"],
];
const CONDITIONS = [
  ...["X > 3", "X > 3", "X > Y", "X > 2 AND Y < 7", "X > 6 OR Y > 6", "NOT X > 5", "X IS NULL", "X > 2 AND F > 2"],
  ...["X > F", "F > 3", "X > 5 OR time < 12", "locf(X) > 3", "locf(X) > locf(Y)", "locf(X) > 2 AND locf(F) > 2"],
];
const HAVING = ["count(X) > 1", "sum(X) > sum(Y)", "sum(X) > 8 OR count(F) > 2", "difference(sum(X)) > 0"];

function seriesOf(path: string, values: readonly (readonly [time: number, value: number])[]): NaiveSeries {
  const dot = path.lastIndexOf(".");
  const points = values.map(([time, value]) => ({ time: BigInt(time), value }));
  return { device: path.slice(0, dot), measurement: path.slice(dot + 1), type: DataType.DOUBLE, points };
}

function randomSeries(dice: Dice): NaiveSeries[] {
  const paths = DEVICES.flatMap((device) => NAMES.map((name) => `${device}.${name}`)).filter(() => dice.chance(0.95));
  return [...paths, WIND].map((path) => {
    const density = dice.pick([0.2, 0.5, 0.8]);
    const times = Array.from({ length: 30 }, (_, time) => time).filter(() => dice.chance(density));
    return seriesOf(
      path,
      times.map((time) => [time, dice.below(10)]),
    );
  });
}

interface Statement {
  /** Each relative name starts with `@`. */
  readonly text: string;
  /** True if a column may also have values in the rows of other devices. */
  readonly carries: boolean;
}

function randomStatement(dice: Dice): Statement {
  const names = dice.chance(0.5) ? NAMES.slice(0, 2) : NAMES;
  const named = (form: string): string =>
    form.replaceAll(/\b[XY]\b/g, () => `@${dice.pick(names)}`).replaceAll(/\bF\b/g, dice.pick([WIND, "root.h.a.temp"]));
  const isAggregated = dice.chance(0.6);
  const hasWindows = isAggregated && dice.chance(0.6);
  const carries = !isAggregated && dice.chance(0.2);
  const ofAggregates = dice.chance(0.3) ? HELD : [...AGGREGATES, ...(hasWindows ? OF_WINDOWS : [])];
  const forms = isAggregated ? ofAggregates : carries ? CARRIED : OF_ROWS;
  const items = Array.from({ length: 1 + dice.below(2) }, () => named(dice.pick(forms)));
  if (dice.chance(0.1)) items.splice(0, 1, isAggregated ? "count(@*)" : "@*");
  const clauses = [
    `WHERE time >= ${dice.below(5)} AND time < 32`,
    dice.chance(0.7) ? `AND (${named(dice.pick(CONDITIONS))})` : "",
    hasWindows ? dice.pick(["GROUP BY time(6ms)", "GROUP BY ([2, 32), 5ms)"]) : "",
    hasWindows && dice.chance(0.4) ? `HAVING ${named(dice.pick(HAVING))}` : "",
    (hasWindows || !isAggregated) && dice.chance(0.2) ? "ORDER BY TIME DESC" : "",
  ];
  return { text: `SELECT ${items.join(", ")} FROM % ${clauses.join(" ")}`, carries };
}

interface Table {
  readonly names: readonly string[];
  readonly rows: ReadonlyMap<bigint | undefined, readonly (Value | null)[]>;
}

async function tableOf(cluster: TestCluster, { text }: Statement, from: string, parent = ""): Promise<Table> {
  const { names, rows } = await cluster.rows(text.replace("%", from).replaceAll("@", parent));
  const rounded = (value: Value | null): Value | null =>
    typeof value === "number" ? Number(value.toPrecision(10)) + 0 : value;
  return { names, rows: new Map(rows.map(({ time, values }) => [time, values.map(rounded)])) };
}

/** Returns undefined if the device lacks a series of the statement, or the statement is not valid. */
function tableOfDevice(cluster: TestCluster, statement: Statement, device: string): Promise<Table | undefined> {
  return tableOf(cluster, statement, device).catch((error: unknown) => {
    if (!hasCode(error, "PATH_NOT_FOUND", "SQL_SEMANTIC")) throw new Error(statement.text, { cause: error });
    return undefined;
  });
}

it("gives each device the answer that it gets alone", async () => {
  let compared = 0;
  const all = seeds(amount(150, 4000));
  for (const seed of all) {
    const dice = new Dice(seed);
    const cluster = TestCluster.naive(randomSeries(dice), ["root.h", "root.w"], dice.pick([2, 7, 100]));
    const statement = randomStatement(dice);
    const alone: (Table | undefined)[] = [];
    for (const device of DEVICES) alone.push(await tableOfDevice(cluster, statement, device));
    if (alone.every((table) => table === undefined)) continue;
    // `*.*` has no devices to tell apart from deeper ones.
    const inNames = statement.text.includes("@*") ? [] : [["root.h", "*."]];
    const [from = "", parent] = dice.pick([["root.h.*"], [DEVICES.join(", ")], ...inNames]);
    cluster.computesHere = dice.chance(0.2);
    const context = `seed ${seed}: ${statement.text.replace("%", from).replaceAll("@", parent ?? "")}`;
    const joint = await tableOf(cluster, statement, from, parent).catch((cause: unknown) => {
      throw new Error(context, { cause });
    });
    for (const { names, rows } of alone.filter((table) => table !== undefined))
      for (const [at, name] of names.entries()) {
        const place = joint.names.indexOf(name);
        const times = [...new Set([...rows.keys(), ...(statement.carries ? [] : joint.rows.keys())])];
        expect(place, `${context}: ${name}`).toBeGreaterThanOrEqual(0);
        expect(
          times.map((time) => [time, joint.rows.get(time)?.[place] ?? null]),
          `${context}: ${name}`,
        ).toEqual(times.map((time) => [time, rows.get(time)?.[at] ?? null]));
      }
    compared++;
    if (alone.includes(undefined)) continue;
    expect(joint.names.toSorted(), context).toEqual(alone.flatMap((table) => table?.names ?? []).sort());
    const times = new Set(alone.flatMap((table) => [...(table?.rows.keys() ?? [])]));
    if (!statement.carries) expect(new Set(joint.rows.keys()), context).toEqual(times);
  }
  expect(compared).toBeGreaterThan(all.length * 0.7);
});

it.each(["kw", "motor.rpm"])("a condition cannot test a series that the user may not read: SELECT %s", async (name) => {
  const series = ["root.h.a", "root.h.b"].flatMap((device) =>
    NAMES.map((one) => seriesOf(`${device}.${one}`, [[1, 5]])),
  );
  const cluster = TestCluster.naive(series, ["root.h"]);
  cluster.visible = ["root.h.a", `root.h.b.${name}`];
  const { rows } = await cluster.rows(`SELECT ${name} FROM root.h.* WHERE temp = 5`);
  expect(rows).toEqual([{ time: 1n, values: [5, null] }]);
});
