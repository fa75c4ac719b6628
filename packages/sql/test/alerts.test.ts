import { expect, it } from "vitest";
import { complete, parse } from "../src/index.ts";
import { errorOf, MS, syntaxOf, tree } from "./helpers.ts";

const rule = (rest: string): string => `CREATE ALERT hot ON root.plant.** WHEN ${rest} NOTIFY ops`;

it("parses every clause of CREATE ALERT", () => {
  const sql = `CREATE ALERT 'too hot' ON root.a, root.a.** BY TAGS(host) WHEN min(t)*2 > 90 UNTIL SILENT(t)
    OVER 5m EVERY 30s LABELS (severity = 'page', team = night-shift) NOTIFY on-call`;
  expect(tree(sql)).toEqual({
    kind: "createAlert",
    name: "too hot",
    paths: ["root.a", "root.a.**"],
    tagKeys: ["host"],
    when: [">", ["*", ["min_value", "t"], { kind: "integer", value: 2n }], { kind: "integer", value: 90n }],
    until: ["=", ["count", "t"], { kind: "integer", value: 0n }],
    overTicks: 300_000n,
    everyTicks: 30_000n,
    labels: { severity: "page", team: "night-shift" },
    receiver: "on-call",
  });
});

it.each(["FOR 5m OVER 1m", "FOR 5m UNTIL SILENT(t) OVER 1m", "OVER 1m FOR 5m EVERY 5s", "OVER 1m EVERY 5s FOR 5m"])(
  "parses %s",
  (clauses) => {
    expect(tree(rule(`last(t) > 90 ${clauses}`))).toMatchObject({ forTicks: 300_000n, overTicks: 60_000n });
  },
);

it("takes only conditions on tags in WHERE", () => {
  const where = (condition: string): string =>
    rule("max(t)*2-1 > 1 OVER 1m").replace("WHEN", `WHERE ${condition} WHEN`);
  for (const condition of ["TAGS(kind) != 'spare'", "TAGS(a) IS NULL", "TAGS(a) = 7", "TAGS(a) IN ('b') BY TAGS(c-d)"])
    expect(tree(where(condition))["tagCondition"], condition).toBeDefined();
  for (const condition of ["kind != 'spare'", "TAGS(a) = 'b' AND t > 1", "TAGS(a) = 'b' OR t > 1", "hour(now()) < 6"])
    expect(errorOf(() => parse(where(condition), MS)).message).toContain("tests only tags");
});

it("runs a rule twice per window by default, and at least every minute", () => {
  const every = ["2s", "45s", "1d"].map((over) => tree(rule(`SILENT(*) OVER ${over}`))["everyTicks"]);
  expect(every).toEqual([1000n, 22_000n, 60_000n]);
});

it.each([
  ["show alerts", "showAlerts"],
  ["SHOW FIRING ALERTS", "showFiringAlerts"],
  ["SHOW PENDING ALERTS", "showPendingAlerts"],
  ["TEST ALERT test", "testAlert"],
  ["PAUSE ALERT pause INSTANCE 'a=1, b=2' UNTIL 2030-01-01T06:00:00", "pauseAlert"],
  ["PAUSE ALERT instance FOR 2h", "pauseAlert"],
  ["RESUME ALERT instance INSTANCE root.a.b", "resumeAlert"],
  ["CREATE OR REPLACE ALERT replace ON root.a WHEN replace(last(s), 'a', 'b') = 'b' OVER 1m", "createAlert"],
  ["DROP ALERT alert", "dropAlert"],
  [rule("SILENT(*) OVER 1m"), "createAlert"],
])("%s is a statement, but not for IoTDB clients", (sql, kind) => {
  expect(parse(sql, MS).kind).toBe(kind);
  const error = errorOf(() => parse(sql, { ...MS, syntax: syntaxOf("iotdb-0.13") }));
  expect(error.code).toBe("SQL_SYNTAX");
  expect(String(error.details?.["expected"])).not.toMatch(/ALERT|\bTEST|FIRING/);
});

it("keeps the new keywords usable as names", () => {
  for (const word of [
    "alert",
    "alerts",
    "firing",
    "pending",
    "test",
    "silent",
    "until",
    "over",
    "labels",
    "notify",
    "pause",
    "resume",
    "replace",
    "instance",
  ]) {
    const sql = "CREATE ALERT @ ON root.@ BY TAGS(@) WHEN SILENT(@) UNTIL avg(@ * 2) > 1 OVER 1m NOTIFY @";
    expect(tree(sql.replaceAll("@", word))).toMatchObject({ name: word, tagKeys: [word], receiver: word });
    expect(parse(`SELECT ${word} FROM (SELECT ${word} FROM root.a) ${word}`, MS).kind).toBe("select");
  }
});

it.each([
  ["temperature > 90 OVER 1m", "needs an aggregate over the window, such as last_value(temperature)"],
  ["locf(state) = 'off' OVER 1m", "last_value(locf(state))"],
  ["median(locf(t)) > 1 OVER 1m", "use time_weighted_avg"],
  ["avg(oven.t) > 1 OVER 1m", "put the devices after ON"],
  ["avg(*) > 1 OVER 1m", "only SILENT(*) takes a wildcard"],
  ["avg(t) OVER 1m", "a condition was expected"],
  ["avg(max(t)) > 1 OVER 1m", "is an aggregate"],
  ["difference(avg(t)) > 1 OVER 1m", "needs several rows"],
  ["avg(t) > 1 AND time > 5 OVER 1m", "OVER sets its time range"],
  ["SILENT(t, 5m) OVER 1m", "OVER sets the time"],
  ["SILENT(t) FOR 1m", "UNTIL or OVER"],
  ["SILENT(t) FOR 1m OVER 1m FOR 2m", "only one FOR"],
  ["max(t) > 2 UNTIL max(t) < 1 FOR 1m OVER 1m", "FOR applies to WHEN"],
  ["SILENT(t) OVER 1m FOR 367d", "at most 366d"],
  ["SILENT(t) AND weekday < 6 OVER 1m", "day_of_week(now())"],
  ["SILENT(t) AND avg(hour(now())) OVER () < 6 OVER 1m", "each comparison needs an aggregate"],
  ["hour(now()) < 6 OVER 1m", "WHEN needs an aggregate"],
  ["SILENT(t) AND hour(time) < 6 OVER 1m", "hour(now())"],
  ["SILENT(t) AND hour() < 6 OVER 1m", "hour(now())"],
  ["silent OVER 1m", "SILENT(temperature) OVER 10m"],
  ["last(state) = fault OVER 1m", "put it in single quotes"],
  ["SILENT(t) OVER 1s", "between 2s and 366d"],
  ["SILENT(t) OVER 1mo", "use days"],
  ["SILENT(t) OVER 1m EVERY 31s", "at most half of OVER"],
  ["SILENT(t) OVER 1m LABELS (device = 'a')", "already has the label 'device'"],
  ["SILENT(t) OVER 1m LABELS (a = 1, a = 2)", "already has the label 'a'"],
  ["SILENT(t) OVER 1m LABELS ('a b' = 1)", "a label name"],
])("explains what is wrong with WHEN %s", (rest, message) => {
  expect(errorOf(() => parse(rule(rest), MS)).message).toContain(message);
});

it("completes the statements", () => {
  expect(complete("SHOW FIRING ").keywords).toEqual(["ALERTS"]);
  expect(complete("CREATE ALERT a ON root.a WHEN sil").keywords).toEqual(["SILENT("]);
  expect(complete("CREATE ALERT a ON root.a WHEN SILENT(*) OVER 1m ").keywords).toEqual([
    "EVERY",
    "FOR",
    "LABELS",
    "NOTIFY",
  ]);
});
