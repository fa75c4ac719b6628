import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS, syntaxOf, tree } from "./helpers.ts";

const CHECKED = { ...MS, checksTimes: true };

it.each([
  "CREATE CQ c RESAMPLE EVERY 1h BOUNDARY 1780028800 BEGIN SELECT count(v) INTO root.q.d(v) FROM root.p.d GROUP BY time(1h) END",
  "CREATE CQ c RESAMPLE EVERY 1h BOUNDARY 2026 BEGIN SELECT count(v) INTO root.q.d(v) FROM root.p.d GROUP BY time(1h) END",
  "CREATE ALERT a ON root.p.d WHEN max_time(v) > 28-12-2026 OVER 1m",
])("refuses to create what it still reads if it is stored: %s", (sql) => {
  expect(errorOf(() => parse(sql, CHECKED)).message).toContain("write");
  expect(parse(sql, MS).kind).toMatch(/^create/);
});

it("reads every number of an IoTDB client as ticks", () => {
  const options = { ...CHECKED, syntax: syntaxOf("iotdb-0.13") };
  for (const value of [1_780_028_800n, 20_261_228n, 2026n, 1_780_028_800_000_000n]) {
    const deletion = parse(`DELETE FROM root.p.d.v WHERE time >= ${value}`, options);
    expect(deletion).toMatchObject({ from: { value } });
    expect(deletion.doubtfulTime).toBeUndefined();
  }
});

it.each(["v > 100-5", "v > 1780028800", "time / 1000 > 1780028800", "time > now() - 86400000", "time > 2026-1-5 - 1"])(
  "leaves the calculation in %s alone",
  (condition) => {
    const sql = `SELECT v FROM root.p.d WHERE ${condition}`;
    expect(tree(sql, CHECKED)).toEqual(tree(sql));
  },
);

it("refuses a calculated date beside a series too", () => {
  expect(errorOf(() => parse("DELETE FROM root.p.d WHERE due > 28-12-2026", CHECKED)).message).toContain("2026-12-28");
});

it("takes a date for the start of its day where midnight is skipped", () => {
  const deletion = parse("DELETE FROM root.p.d WHERE time >= 2024-04-26", { ...CHECKED, zone: "Africa/Cairo" });
  expect(deletion).toMatchObject({ from: { value: BigInt(Date.parse("2024-04-26T01:00+03:00")) } });
});

it("does not repeat a password that looks like a date", () => {
  expect(errorOf(() => parse("CREATE USER ann 28-12-2026", CHECKED)).message).not.toContain("2026");
});

it.each([
  "time < now() - 30",
  "time < now()-2592000",
  "time < now() - 30 * 86400",
  "time < today() - 1.5",
  "time > 2026-12-28 + 7",
  "time < now() - 1h - 30",
  "now() - time > 30",
  "86400 < now() - time",
])("deletes nothing by a duration without its unit: %s", (condition) => {
  const deletion = `DELETE FROM root.p.d WHERE ${condition}`;
  for (const sql of [deletion, `EXPLAIN ${deletion}`])
    expect(errorOf(() => parse(sql, CHECKED)).message).toMatch(/counts milliseconds: add a unit, as in 30d/);
  expect(parse(`SELECT v FROM root.p.d WHERE ${condition}`, CHECKED).kind).toBe("select");
});

it.each(["time < now() - 86400000", "time < now() - 30 * 86400000", "now() - time > 3600000", "time < now() - 30ms"])(
  "deletes by a duration with a unit, or by whole hours in ticks: %s",
  (condition) => {
    const sql = `DELETE FROM root.p.d WHERE ${condition}`;
    expect(tree(sql, CHECKED)).toEqual(tree(sql));
  },
);

it("takes the round timestamps of rows that are counted from 0", () => {
  for (const ticks of [10_012_000, 28_122_000, 10_011_900]) {
    expect(parse(`INSERT INTO root.p.d(time, v) VALUES (${ticks}, 1)`, CHECKED).kind).toBe("insert");
    expect(parse(`DELETE FROM root.p.d WHERE time > ${ticks}`, CHECKED).doubtfulTime).toContain("looks like a date");
  }
});
