/* Runs the statements that hints advise, and compares their results with what the data is known to mean. */
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import { NaiveReader, type NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const POINTS: Readonly<Record<string, Readonly<Record<number, number | string>>>> = {
  // Amounts per interval under two tariffs, and a price that holds.
  "east.a.day": { 0: 5, 10: 5, 20: 5 },
  "east.a.night": { 30: 2, 40: 2, 50: 2, 55: 2 },
  // Both have a point only in the interval in which the tariff changes.
  "east.a.peak": { 0: 5, 10: 5, 20: 3 },
  "east.a.base": { 20: 1, 30: 2, 40: 2 },
  "east.a.price": { [-1]: 2, 15: 4 },
  // 100 W until 80, 200 W until 90, and then 400 W.
  "east.a.volts": { [-1]: 100, 90: 200 },
  "east.a.amps": { 0: 1, 80: 2 },
  "east.a.pressure": { 0: 1, 2: 9, 3: 1, 70: 5 },
  "east.a.valve": { 0: 0, 10: 1, 20: 0, 30: 1, 40: 0 },
  "east.a.restarted": { 0: 700, 10: 702, 20: 0, 30: 3, 40: 5 },
  "east.a.glitched": { 0: 8120, 10: 8121, 20: 0, 30: 8123, 40: 8124 },
  // All three machines run at the same time only from 15 to 25.
  "east.a.state": { 5: "running", 25: "idle" },
  "east.a.kwh": { 0: 100, 10: 101, 20: 102, 30: 103 },
  "east.a.parts": { 0: 1, 10: 2, 20: 3, 30: 4 },
  "east.b.state": { 15: "running" },
  "east.b.kwh": { 0: 500, 10: 510, 20: 520, 30: 530 },
  "east.b.parts": { 0: 0, 10: 0, 20: 5, 30: 0 },
  "west.c.state": { 1: "running" },
  "west.c.kwh": { 1: 0, 11: 100, 21: 200, 31: 300 },
};

const SERIES = Object.entries(POINTS).map(([path, points]): NaiveSeries => {
  const [hall = "", device, measurement = ""] = path.split(".");
  return {
    device: `root.plant.${hall}.${device}`,
    measurement,
    type: measurement === "state" ? DataType.TEXT : DataType.DOUBLE,
    points: Object.entries(points)
      .map(([time, value]) => ({ time: BigInt(time), value }))
      .sort((a, b) => Number(a.time - b.time)),
    tags: new Map([["name", device ?? ""]]),
  };
});

interface Outcome {
  /** Row by row. */
  readonly numbers: readonly (number | null)[];
  readonly hints: readonly string[];
}

/** With a single group, the replica filters and aggregates by itself, and tells the coordinator less. */
async function ask(sql: string): Promise<Outcome> {
  const outcome = await askIn(TestCluster.naive(SERIES, ["root.plant"], 2), sql);
  const single = new TestCluster([new NaiveReader(1, SERIES, 2)], ["root.plant"]);
  single.groupsOf = () => [1];
  expect(await askIn(single, sql), "with a single group").toEqual(outcome);
  return outcome;
}

async function askIn(cluster: TestCluster, sql: string): Promise<Outcome> {
  cluster.givesHints = true;
  const { rows, result } = await cluster.rows(sql);
  const values = rows.flatMap((row) => row.values).filter((value) => typeof value !== "string");
  const notes = [...(result.notes ?? []), ...(result.finalNotes?.() ?? [])].map(noteText);
  return {
    numbers: values.map((value) => (value === null ? null : Number(Number(value).toFixed(9)))),
    hints: notes.filter((note) => note.startsWith("hint: ")),
  };
}

const A = "FROM root.plant.east.a";
const EAST = "FROM root.plant.east.*";
const ALL = "FROM root.plant.**";
const RANGE = "WHERE time >= 0 AND time < 100";
const LATER = "WHERE time >= 20 AND time < 100";
const RUNNING = "WHERE locf(state) = 'running'";

it.each<[string, readonly number[]]>([
  [`SELECT sum(day + night) ${A}`, [23]],
  [`SELECT sum(peak + base) ${A}`, [18]],
  [`SELECT sum(day + parts) ${A} GROUP BY ([0, 40), 20ms) ALIGN BY DEVICE`, [13, 12]],
  [`SELECT sum(day + parts) ${EAST} ALIGN BY TAGS()`, [30]],
  [`SELECT sum(peak + base) ${A} GROUP BY TAGS(name)`, [18]],
  [`SELECT sum(day + night) ${A} GROUP BY TAGS(name)`, [23]],
  [`SELECT sum(day + night) FROM (SELECT day, night ${A})`, [23]],
  [`SELECT max(e) FROM (SELECT sum(peak + base) AS e ${A})`, [18]],
  [`SELECT sum(peak + base) ${A} ${RUNNING}`, [9]],
  [`SELECT sum(2 * day - night / 2) ${A} GROUP BY ([0, 60), 20ms)`, [20, 9, -3]],
  [`SELECT avg(volts * amps) ${A} ${RANGE}`, [140]],
  [`SELECT min(volts * amps), max(volts * amps) ${A} ${RANGE}`, [100, 400]],
  [`SELECT volts * amps ${A} ${RANGE}`, [100, 200, 400]],
  [`SELECT sum(parts), count(parts) ${A} WHERE state = 'running'`, [5, 2]],
  [`SELECT sum(parts * day) ${A} WHERE state = 'running'`, [25]],
  [`SELECT sum(non_negative_difference(restarted)) ${A}`, [7]],
  [`SELECT sum(non_negative_difference(glitched)) ${A}`, [4]],
  [`SELECT sum(non_negative_difference(restarted)), sum(non_negative_difference(valve)) ${A}`, [7, 4]],
  [`SELECT avg(pressure) ${A} ${RANGE} GROUP BY time(20ms)`, [1.4, 1, 1, 3, 5]],
  [`SELECT sum(parts) ${EAST} WHERE state = 'running' GROUP BY LEVEL = 1`, [10]],
])("the advised statement gives the truth: %s", async (sql, truth) => {
  const { hints } = await ask(sql);
  expect(hints).toEqual([expect.stringContaining(", write: ")]);
  const advised = hints.join().split(", write: ")[1] ?? "";
  expect(await ask(advised), advised).toEqual({ numbers: truth, hints: [] });
});

it.each<[string, readonly (number | null)[]]>([
  [`SELECT increase(kwh) ${ALL} ${RUNNING}`, [2, 20, 300]],
  [`SELECT increase(kwh) ${ALL} ${RUNNING} GROUP BY LEVEL = 1`, [322]],
  [`SELECT increase(kwh) ${ALL} WHERE state = 'running' GROUP BY LEVEL = 2`, [22, 300]],
  [`SELECT count(parts) ${EAST} WHERE parts > 1 GROUP BY ([0, 40), 20ms), LEVEL = 1`, [1, 3]],
  [`SELECT parts ${A}, root.plant.east.b WHERE parts > 2`, [3, 5, 4, null]],
  [`SELECT max(parts) ${EAST} GROUP BY ([0, 40), 20ms) HAVING max(parts) > 1`, [2, null, 4, 5]],
  [`SELECT sum(parts * kwh) ${EAST} GROUP BY LEVEL = 1`, [3620]],
  [`SELECT count_if(parts > 1, 1) ${EAST} WHERE parts < 5 GROUP BY LEVEL = 1`, [1]],
  ["SELECT sum(*.parts) FROM root.plant.east WHERE *.parts > 2", [7, 5]],
  [`SELECT e * 2 FROM (SELECT increase(kwh) AS e ${ALL} ${RUNNING} GROUP BY LEVEL = 1)`, [644]],
  [`SELECT sum(non_negative_difference(kwh)) ${ALL} ALIGN BY TAGS()`, [333]],
  [`SELECT sum(non_negative_difference(kwh)) ${EAST} ALIGN BY TAGS()`, [33]],
  [`SELECT sum(difference(kwh)) ${ALL} ALIGN BY TAGS()`, [333]],
  [`SELECT last(pressure) ${A} ${LATER} GROUP BY time(20ms) FILL(previous)`, [1, 1, 5, 5]],
  [`SELECT last(pressure) ${A} ${LATER} GROUP BY time(20ms) FILL(previous) ALIGN BY TAGS()`, [1, 1, 5, 5]],
  [`SELECT volts, amps ${A} ${LATER} FILL(previous)`, [100, 2, 200, 2]],
])("the obvious statement gives the truth without a hint: %s", async (sql, truth) => {
  expect(await ask(sql)).toEqual({ numbers: truth, hints: [] });
});

it.each<[sql: string, advice: string, followed: string, truth: readonly number[]]>([
  [`SELECT sum(day * price) ${A}`, "sum(amount * locf(price))", `SELECT sum(day * locf(price)) ${A}`, [40]],
  [`SELECT sum(day * amps) ${A}`, "sum(amount * locf(price))", `SELECT sum(day * locf(amps)) ${A}`, [15]],
  [
    `SELECT avg(volts * amps) FROM (SELECT volts, amps ${A}) ${RANGE}`,
    "time_weighted_avg",
    `SELECT time_weighted_avg(volts * amps) FROM (SELECT volts, amps ${A}) ${RANGE}`,
    [140],
  ],
  [`SELECT count(day + price) ${A}`, "points should count", `SELECT count(day + locf(price)) ${A}`, [3]],
  [
    `SELECT integral(volts * amps) ${A} ${RANGE}`,
    "around each",
    `SELECT integral(locf(volts) * locf(amps)) ${A} ${RANGE}`,
    [14],
  ],
  [
    `SELECT sum(non_negative_difference(restarted)) ${A} WHERE restarted >= 0`,
    "use increase(restarted)",
    `SELECT increase(restarted) ${A}`,
    [7],
  ],
])("a hint advises in words if no edit is certain to be right: %s", async (sql, advice, followed, truth) => {
  const { hints } = await ask(sql);
  expect(hints).toEqual([expect.stringContaining(advice)]);
  expect(hints.join()).not.toContain("write: ");
  expect(await ask(followed)).toEqual({ numbers: truth, hints: [] });
});

it.each([
  `SELECT sum(kwh + parts), count(night) ${A}`,
  `SELECT avg(day * parts) ${A}`,
  `SELECT sum(peak + base) ${A} WHERE peak + base IS NOT NULL`,
  `SELECT sum(peak + base) FROM (SELECT peak, base ${A}) WHERE peak + base IS NOT NULL`,
  `SELECT kwh ${ALL} WHERE day > 0`,
  `SELECT kwh ${ALL} WHERE root.plant.east.a.parts > 1 AND root.plant.east.b.parts > 1`,
  `SELECT kwh ${ALL} WHERE parts > 1 AND TAGS(name) = 'a'`,
  `SELECT sum(parts) ${EAST} WHERE parts > 1 GROUP BY TAGS(name)`,
  `SELECT sum(parts * 2) ${EAST} GROUP BY LEVEL = 1 HAVING sum(parts) > 1`,
  `SELECT sum(kwh) ${ALL} WHERE day > 0 GROUP BY LEVEL = 1`,
  `SELECT sum(difference(kwh)) ${ALL} GROUP BY LEVEL = 1 ALIGN BY TAGS()`,
  `SELECT sum(difference(kwh)) ${ALL} ALIGN BY TAGS(name)`,
  `SELECT count_if(state = 'running') ${ALL} ALIGN BY DEVICE`,
  `SELECT count_if(parts > 1), count_if(parts > 1, 1) ${A}`,
])("a statement that means what it says has no hint: %s", async (sql) => {
  expect((await ask(sql)).hints).toEqual([]);
});

it("the mean of a product is weighted by time, also without a time range", async () => {
  const { hints } = await ask(`SELECT avg(volts * amps) ${A}`);
  expect(hints).toEqual([expect.stringContaining(`write: SELECT time_weighted_avg(volts * amps) ${A}`)]);
});
