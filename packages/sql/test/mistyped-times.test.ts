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
