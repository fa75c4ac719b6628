import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** Years before the test cluster's current time, which is 1000. */
const OLD = Date.UTC(1962, 0, 1);

function series(path: string, start: number, points: Readonly<Record<number, number | string>>): NaiveSeries {
  const [device = "", measurement = ""] = path.split(".");
  return {
    device: `root.p.${device}`,
    measurement,
    tags: new Map([["line", "a"]]),
    type: measurement === "state" ? DataType.TEXT : DataType.DOUBLE,
    points: Object.entries(points).map(([time, value]) => ({ time: BigInt(start + Number(time)), value })),
  };
}

const PLANT = [
  series("old.kw", OLD, { 0: 5, 1000: 0, 3000: 7, 4000: 7 }),
  series("off.kw", OLD, { 0: 5, 1000: 0 }),
  series("imported.rpm", OLD, Object.fromEntries(Array.from({ length: 30 }, (_, at) => [at * 1000, 900]))),
  series("live.kw", 0, { 100: 10, 200: 20, 600: 2, 700: 4 }),
  series("live.amps", 0, { 100: 1, 200: 2, 600: 3, 700: 4 }),
  series("live.state", 0, { 0: "run", 500: "stop" }),
  series("live.setting", OLD, { 0: 1 }),
  series("live.level", 0, { 0: 10, 900: 20 }),
];

async function ask(sql: string): Promise<{ note: string; advice: string; values: readonly unknown[] }> {
  const cluster = TestCluster.naive(PLANT, ["root.p"]);
  cluster.givesHints = true;
  const { rows, result } = await cluster.rows(sql);
  const note = (result.notes ?? []).map(noteText).join("\n");
  return { note, advice: note.slice(note.lastIndexOf(": ") + 2), values: rows.flatMap(({ values }) => values) };
}

it.each([
  ["duration_if(kw > 0) FROM root.p.old", "", [2]],
  ["integral(locf(kw)) FROM root.p.o*", "GROUP BY LEVEL = 1", [17]],
  ["time_weighted_avg(kw) FROM (SELECT kw FROM root.p.old)", "", [3]],
  ["max(kw) FROM root.p.old", "GROUP BY EPISODE(kw > 0)", [5, 7]],
  ["sum(kw) FROM root.p.old", "GROUP BY time(1y)", [19]],
])("SELECT %s %s ends with old data, and needs no hint", async (select, clause, values) => {
  expect(await ask(`SELECT ${select} ${clause}`)).toMatchObject({ note: "", values });
});

it.each([
  ["duration_if(kw > 0)", "", [2]],
  ["avg(locf(kw))", "", [3]],
  ["max(kw)", "GROUP BY EPISODE(kw > 0)", [5, 7]],
  ["duration(kw)", "AND root.p.live.level > 0 ALIGN BY DEVICE", ["root.p.old", null]],
])("SELECT %s %s with a lower bound advises a range that ends with old data", async (item, clause, values) => {
  const select = (end: string): string => `SELECT ${item} FROM root.p.old WHERE time >= 1960-01-01 ${end} ${clause}`;
  const { note, advice } = await ask(select(""));
  expect(note).toMatch(/^hint: the last point of root.p.old is at 1962.*time < 1962-01-01T00:00:04/);
  expect(await ask(select(`AND ${advice}`))).toMatchObject({ note: "", values });
});

it("a range that ends today still counts the silence", async () => {
  expect((await ask("SELECT duration(kw) FROM root.p.old WHERE time < today()")).note).toMatch(/is at 1962/);
});

it("a device that stopped before the range needs a maximum age", async () => {
  const select = (argument: string): string => `SELECT duration(${argument}) FROM root.p.* WHERE time >= now() - 30d`;
  expect((await ask(select("rpm"))).note).toMatch(/root.p.imported is at 1962.*maximum age/);
  expect((await ask(select("locf(rpm, 1h)"))).note).toBe("");
});

it.each([
  ["state, kw FROM (SELECT state, kw FROM root.p.live) WHERE state = 'run'", "state is null in rows of kw"],
  ["count(state), avg(kw) FROM (SELECT state, kw FROM root.p.live) GROUP BY state", "state is null in rows of kw"],
  ["duration(state) FROM (SELECT state FROM root.p.live WHERE time >= 100) WHERE time >= 200", "hides the point"],
  ["increase(amps) FROM (SELECT amps FROM root.p.live WHERE time >= 200)", "hides the point"],
  // With locf in WHERE, the sum would include other points.
  ["max(locf(level)), sum(kw) FROM root.p.live WHERE state = 'stop'", "a query of its own"],
])("SELECT %s gets a hint with: %s", async (select, text) => {
  expect((await ask(`SELECT ${select}`)).note).toContain(text);
});

it("a stopped device among live ones needs a maximum age", async () => {
  const select = (argument: string): string => `SELECT duration_if(${argument} > 0) FROM root.p.* GROUP BY LEVEL = 1`;
  expect((await ask(select("kw"))).note).toMatch(/root.p.old is at 1962.*maximum age/);
  expect(await ask(select("locf(kw, 1s)"))).toMatchObject({ note: "", values: [4.8] });
});

it.each([
  "root.p.old WHERE time >= 1962-01-01 GROUP BY time(2s)",
  "root.p.old WHERE time >= 1962-01-01 GROUP BY time(2s), LEVEL = 1",
  "root.p.old WHERE time >= 1962-01-01 GROUP BY time(2s) ALIGN BY TAGS()",
  "(SELECT kw FROM root.p.old WHERE time >= 1962-01-01) GROUP BY time(2s)",
])("too many windows until now end at the last point: %s", async (rest) => {
  const { note, values } = await ask(`SELECT sum(kw) FROM ${rest}`);
  expect(values).toEqual([5, 7, 7]);
  expect(note).toMatch(/^the windows end at the last point, 1962-01-01T00:00:04.*$/);
});

it("windows that end early can be ordered by an alias", async () => {
  expect(
    (await ask("SELECT sum(kw) AS n FROM root.p.old WHERE time >= 1962-01-01 GROUP BY time(2s) ORDER BY n DESC"))
      .values,
  ).toEqual([7, 7, 5]);
});

it("the windows of all items end at the same point", async () => {
  const { note, values } = await ask(
    "SELECT duration(kw), max(rpm * 2) FROM root.p.old, root.p.imported WHERE time >= 1962-01-01 GROUP BY time(10s), TAGS(line)",
  );
  expect(values).toEqual(["a", 10, 1800, "a", 10, 1800, "a", 9.001, 1800]);
  expect(note.match(/the windows end.*/g)).toEqual([expect.stringContaining("1962-01-01T00:00:29")]);
});

it("too many windows still fail if the statement has an end, or the data spans them", async () => {
  for (const rest of ["root.p.old WHERE time < 0", "root.p.*"])
    await expect(ask(`SELECT sum(kw) FROM ${rest} GROUP BY time(2s)`)).rejects.toHaveProperty(
      "code",
      "QUERY_TOO_LARGE",
    );
});

it.each([
  ["min(locf(level) * -1) FROM root.p.live WHERE kw > 0", [-10], [-20]],
  ["max(locf(level)) FROM root.p.live WHERE state = 'stop'", [10], [20]],
  ["avg(locf(level)) FROM root.p.live WHERE state = 'stop' AND time < 1000", [10], [12]],
])("SELECT %s keeps its result over rows, and advises one over time", async (select, ofRows, overTime) => {
  const { values, advice } = await ask(`SELECT ${select}`);
  expect(values).toEqual(ofRows);
  expect(advice).toMatch(/^SELECT/);
  expect(await ask(advice)).toMatchObject({ note: "", values: overTime });
});

it.each([
  ["WHERE state = 'run'", [15]],
  ["GROUP BY state", ["run", 15, "stop", 3]],
])("a subquery's state does not hold in %s", async (clause, values) => {
  const select = (state: string): string =>
    `SELECT avg(kw) FROM (SELECT ${state}, kw FROM root.p.live WHERE time > 50) ${clause}`;
  const { note, advice } = await ask(select("state"));
  expect(note).toContain("do not hold");
  expect(await ask(select(advice))).toMatchObject({ note: "", values });
});

it("a subquery's range hides the value from before it", async () => {
  const select = "SELECT duration_if(state = 'run') FROM (SELECT state FROM root.p.live";
  const { note, advice, values } = await ask(`${select} WHERE time >= 100)`);
  expect([note, values]).toEqual([expect.stringContaining("hides the point before"), [0]]);
  expect(await ask(`${select}) WHERE ${advice}`)).toMatchObject({ note: "", values: [0.4] });
});

it.each([
  "duration_if(kw > 0) FROM root.p.off",
  "duration(kw, 1h), max(locf(kw)) FROM root.p.old",
  "duration(kw) FROM root.p.live",
  "duration_if(kw > 0) FROM root.p.off WHERE time >= now() - 30d",
  "duration(setting) FROM root.p.live WHERE time >= now() - 30d",
  "duration(kw) FROM root.p.old WHERE time >= now() - 1d",
  "duration(state) FROM (SELECT state FROM root.p.live WHERE time >= 100) WHERE time >= 600",
  "increase(amps) FROM (SELECT amps FROM root.p.live WHERE time >= 200) WHERE time >= 600",
  "integral(locf(v)), max(v) FROM (SELECT locf(kw) AS v FROM root.p.live)",
  "max(locf(kw)) FROM root.p.* WHERE locf(state) = 'run' GROUP BY TAGS(line)",
  "max(locf(kw)) FROM (SELECT kw, state FROM root.p.* ALIGN BY TAGS(line)) WHERE locf(state) = 'run' GROUP BY TAGS(line)",
  "state, max(locf(kw)) FROM root.p.* GROUP BY state, LEVEL = 1",
  "avg(locf(level) * kw) FROM root.p.live",
  "avg(locf(level)) FROM root.p.live WHERE kw > 0",
  "integral(locf(kw)) FROM root.p.live WHERE state = 'run'",
  "avg(kw) FROM (SELECT kw, amps FROM root.p.live) WHERE amps > 1",
  "duration(state) FROM (SELECT state FROM root.p.live WHERE time >= 500)",
])("SELECT %s gets no hint", async (select) => {
  expect((await ask(`SELECT ${select}`)).note).toBe("");
});

it.each([
  ["sum(locf(kw)) FROM root.p.live", /^sum of locf is ambiguous.*kw without locf.*IS NOT NULL.*time_weighted_avg/],
  ["integral(v) FROM (SELECT locf(kw) AS v FROM root.p.live)", /integral\(locf\(.*WHERE v IS NOT NULL$/],
  ["integral(locf(kw)), max(difference(kw * amps)) FROM root.p.live", /difference.*use two queries$/],
  ["max(locf(kw)) FROM root.p.live WHERE time >= 150 AND time % 200 = 0", /compare time with timestamps/],
])("SELECT %s is refused, with the ways to write it", async (select, message) => {
  await expect(ask(`SELECT ${select}`)).rejects.toMatchObject({
    code: "SQL_SEMANTIC",
    message: expect.stringMatching(message),
  });
});
