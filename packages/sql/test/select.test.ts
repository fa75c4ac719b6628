import { describe, expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { MS, tree } from "./helpers.ts";

const ticks = (value: bigint) => ({ kind: "ticks", value });
const span = (value: bigint) => ({ months: 0, ticks: value });
const time = { kind: "time" };
const value = (series: string, comparison: string, value: bigint) => [comparison, series, { kind: "integer", value }];
const where = (condition: string) => tree(`SELECT s1 FROM root.sg WHERE ${condition}`)["where"];
const HOUR = 3_600_000n;
const DAY = 24n * HOUR;

it("uses defaults for clauses that are left out", () => {
  expect(tree("select s1 from root.sg.d1, root.sg.d2;")).toEqual({
    kind: "select",
    last: false,
    items: [{ expression: "s1", alias: undefined }],
    from: ["root.sg.d1", "root.sg.d2"],
    where: undefined,
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    alignByDevice: false,
    descending: false,
    limit: undefined,
    offset: 0,
  });
});

it("selects aggregates and aliases", () => {
  const sql = "SELECT count(*), Max_Value(d1.s1) AS top, avg(count) AS 'the mean' FROM root.sg";
  expect(tree(sql)["items"]).toEqual([
    { expression: ["count", "*"], alias: undefined },
    { expression: ["max_value", "d1.s1"], alias: "top" },
    { expression: ["avg", "count"], alias: "the mean" },
  ]);
  expect(parse(sql, MS)).toMatchObject({
    items: [
      { expression: { typed: "count" } },
      { expression: { typed: "Max_Value" } },
      { expression: { typed: "avg" } },
    ],
  });
});

it("tells the keyword LAST from a series of that name", () => {
  expect(tree("SELECT LAST last FROM root.sg")).toMatchObject({ last: true, items: [{ expression: "last" }] });
  expect(tree("SELECT last, high FROM root.sg")).toMatchObject({
    last: false,
    items: [{ expression: "last" }, { expression: "high" }],
  });
  expect(tree("SELECT last AS l FROM root.sg")).toMatchObject({
    last: false,
    items: [{ expression: "last", alias: "l" }],
  });
});

describe("WHERE", () => {
  it.each<[string, unknown]>([
    ["s1 > 5", value("s1", ">", 5n)],
    ["5 < s1", value("s1", ">", 5n)],
    ["5 >= s1", value("s1", "<=", 5n)],
    ["s1 <> 5", value("s1", "!=", 5n)],
    ["s1 == -5", value("s1", "=", -5n)],
    ["root.sg.d1.s1 = 5", value("root.sg.d1.s1", "=", 5n)],
    ['"a.b" = 5', value('"a.b"', "=", 5n)],
    ['s1 = "x"', ["=", "s1", { kind: "text", value: "x" }]],
    ["s1 = true", ["=", "s1", { kind: "boolean", value: true }]],
    ["time >= 100", [">=", time, ticks(100n)]],
    ["100 > TIMESTAMP", ["<", time, ticks(100n)]],
    ["time < now() - 1h", ["<", time, { kind: "now", offset: -HOUR }]],
    ["time = 1970-01-02", ["=", time, ticks(DAY)]],
    ["time IN (1, 1970-01-02)", ["in", time, ticks(1n), ticks(DAY)]],
    ["s1 NOT IN (1, 'a')", ["not in", "s1", { kind: "integer", value: 1n }, { kind: "text", value: "a" }]],
    ["s1 BETWEEN 1 AND 5", ["and", value("s1", ">=", 1n), value("s1", "<=", 5n)]],
    ["time NOT BETWEEN 1 AND 5", ["not", ["and", [">=", time, ticks(1n)], ["<=", time, ticks(5n)]]]],
  ])("%s", (condition, expected) => {
    expect(where(condition)).toEqual(expected);
  });

  it("binds AND tighter than OR, NOT tighter than both", () => {
    const [a, b, c] = [value("a", "=", 1n), value("b", "=", 2n), value("c", "=", 3n)];
    expect(where("a=1 or b=2 and not c=3")).toEqual(["or", a, ["and", b, ["not", c]]]);
    expect(where("(a=1 || b=2) && !(c=3)")).toEqual(["and", ["or", a, b], ["not", c]]);
    expect(where("not not ! ! a=1 & b=2 | c=3")).toEqual(["or", ["and", a, b], c]);
  });

  it("takes 200 nested parentheses and any number of NOT, AND and OR", () => {
    expect(where(`${"(".repeat(200)}a=1${")".repeat(200)}`)).toEqual(value("a", "=", 1n));
    expect(where(`${"NOT ".repeat(10_000)}a=1`)).toEqual(value("a", "=", 1n));
    expect(where(`${"a=1 AND ".repeat(10_000)}a=1`)).toHaveLength(1 + 10_001);
  });
});

describe("GROUP BY", () => {
  const group = (clause: string) => {
    const { groupBy, groupByLevels, alignByDevice } = tree(`SELECT avg(s1) FROM root.sg GROUP BY ${clause}`);
    return { groupBy, groupByLevels, alignByDevice };
  };
  const none = { groupBy: undefined, groupByLevels: undefined, alignByDevice: false };

  it("groups by time", () => {
    const base = {
      start: ticks(0n),
      end: ticks(864_000_000n),
      bounds: "[)",
      interval: { ...span(3n * DAY), days: 3 },
      step: { ...span(3n * DAY), days: 3 },
    };
    expect(group("([0, 864000000), 3d, 3d)")).toEqual({ ...none, groupBy: base });
    expect(group("([0, 864000000), 3d)")).toEqual({ ...none, groupBy: base });
    expect(group("((0, 864000000], 3d, 1d)")).toEqual({
      ...none,
      groupBy: { ...base, bounds: "(]", step: { ...span(DAY), days: 1 } },
    });
    expect(group("([0, 864000000), 3d), LEVEL = 1")).toEqual({ ...none, groupBy: base, groupByLevels: [1] });
    expect(group("([now() - 1d, now()), 1h)")["groupBy"]).toMatchObject({
      start: { offset: -DAY },
      end: { offset: 0n },
    });
    expect(group("([2020-01-01, 2021-01-01), 1mo, 1y)")["groupBy"]).toMatchObject({
      interval: { months: 1, ticks: 0n },
      step: { months: 12, ticks: 0n },
    });
  });

  it("groups by level and by device", () => {
    expect(group("LEVEL = 2")).toEqual({ ...none, groupByLevels: [2] });
    expect(group("DEVICE")).toEqual({ ...none, alignByDevice: true });
  });
});

it("fills", () => {
  const fill = (items: string) => tree(`SELECT s1 FROM root.sg WHERE time = 5 FILL(${items})`)["fill"];
  const previous = { method: "previous", before: undefined, after: undefined };
  expect(fill("float[previous, 1m], DOUBLE[linear, 5m, 6m]")).toEqual([
    { ...previous, type: "FLOAT", before: span(60_000n) },
    { type: "DOUBLE", method: "linear", before: span(300_000n), after: span(360_000n) },
  ]);
  expect(fill("ALL[previous]")).toEqual([{ ...previous, type: "ALL" }]);
  expect(fill("int32[linear]")).toEqual([{ ...previous, type: "INT32", method: "linear" }]);
  expect(fill("previousUntilLast")).toEqual([{ ...previous, type: "ALL", method: "untilLast" }]);
  const value = (kind: string, constant: unknown, text: string) => ({
    method: "value",
    value: { kind, value: constant, text },
  });
  expect(fill("-7")).toEqual([{ ...previous, ...value("integer", -7n, "-7"), type: "ALL" }]);
  expect(fill("double[1.50], TEXT['on']")).toEqual([
    { ...previous, ...value("decimal", 1.5, "1.50"), type: "DOUBLE" },
    { ...previous, type: "TEXT", method: "value", value: { kind: "text", value: "on" } },
  ]);
  expect(tree("SELECT last_value(s1) FROM root.sg GROUP BY ([0, 10), 1ms) FILL(ALL[previous])")["fill"]).toHaveLength(
    1,
  );
});

it("accepts full paths in the WHERE of one device", () => {
  const where = (condition: string, device = "root.sg.d1") =>
    tree(`SELECT s1 FROM ${device} WHERE ${condition} ALIGN BY DEVICE`)["where"];
  expect(where("root.sg.d1.s2 > 5 AND s1 < 2")).toEqual(where("s2 > 5 AND s1 < 2"));
  // Any other full path is a reference series, which holds.
  expect(where("root.sg.d2.s2 > 5")).toEqual(where("locf(root.sg.d2.s2) > 5"));
  const both = "root.sg.d1, root.sg.d2";
  expect(where("root.sg.d1.s2 > 5", both)).toEqual(where("locf(root.sg.d1.s2) > 5", both));
  expect(() => where("root.sg.*.s2 > 5")).toThrow(/is not one series/);
});

it("accepts the clauses after WHERE in any order", () => {
  const expected = { descending: true, limit: 10, offset: 5, alignByDevice: true };
  expect(tree("SELECT * FROM root.sg.* ORDER BY TIME DESC LIMIT 10 OFFSET 5 ALIGN BY DEVICE")).toMatchObject(expected);
  expect(tree("SELECT * FROM root.sg.* ALIGN BY DEVICE OFFSET 5 LIMIT 10 ORDER BY timestamp desc")).toMatchObject(
    expected,
  );
  expect(tree("SELECT * FROM root.sg ORDER BY TIME ASC")).toMatchObject({ descending: false });
  expect(tree("SELECT * FROM root.sg ORDER BY TIME")).toMatchObject({ descending: false });
});

it("reads the clauses for the rows of a result", () => {
  const clauses = (text: string) => tree(`SELECT s1, s2 + 1 AS x FROM root.sg ${text}`);
  expect(clauses("WITHOUT NULL ANY")["withoutNull"]).toEqual({ quantifier: "any", columns: [] });
  expect(clauses("WITHOUT NULL ALL (s1, x)")["withoutNull"]).toEqual({
    quantifier: "all",
    columns: [{ expression: "s1" }, { expression: "x" }],
  });
  expect(clauses("SLIMIT 2 SOFFSET 1")).toMatchObject({ columnLimit: 2, columnOffset: 1 });
  expect(clauses("ORDER BY s1 DESC NULLS FIRST, x, time")).toMatchObject({
    descending: false,
    orderBy: [
      { expression: "s1", descending: true, nullsFirst: true },
      { expression: "x", descending: false, nullsFirst: false },
      { expression: { kind: "time" }, descending: false, nullsFirst: false },
    ],
  });
  const byDevice = tree("SELECT * FROM root.sg.* ORDER BY device DESC, time DESC ALIGN BY DEVICE");
  expect(byDevice).toMatchObject({ descending: true, alignByDevice: true });
  expect(clauses("ALIGN BY TIME")).toMatchObject({ alignByDevice: false });
});

it("accepts IoTDB's synonyms", () => {
  for (const [sql, same] of [
    [
      "SELECT substring(t FROM 2 FOR 3), substring(t from 2) FROM root.a",
      "SELECT substring(t, 2, 3), substring(t, 2) FROM root.a",
    ],
    // Regular expressions have escapes of their own.
    [
      String.raw`SELECT s FROM root.a WHERE s REGEXP '^\d+\.\w'`,
      String.raw`SELECT s FROM root.a WHERE s REGEXP '^\\d+\\.\\w'`,
    ],
    ["SELECT s FROM root.a WHERE s CONTAINS (1, 2)", "SELECT s FROM root.a WHERE s IN (1, 2)"],
    ["SELECT s FROM root.a WHERE s NOT CONTAINS (1)", "SELECT s FROM root.a WHERE s NOT IN (1)"],
  ] as const)
    expect(tree(sql)).toEqual(tree(same));
});

it.each([
  "s1 + 1",
  "s1 BETWEEN 1 AND 5",
  "s1 IN (1, 2)",
  "NOT s1 > 5",
  "s1 IS NULL",
  "CASE WHEN s1 > 1 THEN 1 ELSE 2 END",
  "top_k(s1, 'k'='2')",
])("ORDER BY and WITHOUT NULL name %s as SELECT does", (text) => {
  const select = tree(`SELECT ${text} FROM root.a.d ORDER BY ${text} WITHOUT NULL ANY (${text})`);
  const expression = (select["items"] as { expression: unknown }[])[0]?.expression;
  expect(select).toMatchObject({ orderBy: [{ expression }], withoutNull: { columns: [{ expression }] } });
});
