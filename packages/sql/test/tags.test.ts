import { plainNode, tagNode } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { textOf } from "@ringtide/testkit/sql-model/expression-text";
import { randomTagCondition } from "@ringtide/testkit/sql-model/random-tags";
import { seeds } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { complete, parse, type SelectStatement } from "../src/index.ts";
import { errorOf, MS, syntaxOf, tree } from "./helpers.ts";

const text = (value: string) => ({ kind: "text", value });
const SELECT = "SELECT s FROM root.a WHERE";
const DIALECTS = ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const;

describe("paths with tags", () => {
  it.each(DIALECTS)("need no quotes for %s", (dialect) => {
    const options = { ...MS, syntax: syntaxOf(dialect) };
    const device = "root.telegraf.cpu.cpu:cpu-total.host:web1";
    expect(tree(`SELECT idle FROM ${device}`, options)).toMatchObject({ from: [device] });
    expect(tree(`SHOW TIMESERIES ${device}.idle`, options)).toMatchObject({ path: `${device}.idle` });
  });

  it.each(["10.0.0.7:9100", "a b", '"', "\\", "\n", "*", "/var/log", "5%", "", "42", "😀"])(
    "can be typed as they are stored: %j",
    (name) => {
      const device = `root.${plainNode(name)}.${tagNode(name, name)}`;
      expect(tree(`SELECT s FROM ${device}`)).toMatchObject({ from: [device] });
    },
  );

  it.each(["a--b", "a&&b", "a\u00a0b"])("may have backquotes around %j", (value) => {
    const node = tagNode("host", value);
    expect(tree(`SELECT s FROM root.a.\`${node}\``)).toMatchObject({ from: [`root.a.${node}`] });
  });
});

describe("conditions on tags", () => {
  it.each(DIALECTS)("are separated from those on rows for %s", (dialect) => {
    const sql = `${SELECT} s > 1 AND (TAGS(a) = 'x' OR NOT tags('b c') != "y") AND (time > 2 AND 'z' = TAGS(time))`;
    expect(tree(sql, { ...MS, syntax: syntaxOf(dialect) })).toMatchObject({
      where: ["and", [">", "s", { value: 1n }], [">", { kind: "time" }, { value: 2n }]],
      tagCondition: ["and", ["or", ["=", "a", text("x")], ["not", ["!=", "b c", text("y")]]], ["=", "time", text("z")]],
    });
  });

  it("compare numbers and dates as they are spelled, and take NULL for the empty string", () => {
    const { where, tagCondition } = tree(`${SELECT} TAGS(a) IN (007, 1.50, 2020-01-31, true) OR TAGS(a) IS NULL`);
    const members = ["007", "1.50", "2020-01-31", "true"].map(text);
    expect([where, tagCondition]).toEqual([undefined, ["or", ["in", "a", ...members], ["=", "a", text("")]]]);
  });

  it.each(seeds(1))("are printed as they were parsed (seed %i)", (seed) => {
    const dice = new Dice(seed);
    for (let run = 0; run < 50; run++) {
      const printed = textOf(randomTagCondition(dice));
      const { tagCondition } = parse(`${SELECT} NOT (${printed} OR TAGS(a) = '')`, MS) as SelectStatement;
      expect(tagCondition && textOf(tagCondition)).toBe(`(NOT (${printed} or (TAGS('a') = '')))`);
    }
  });

  it.each([
    [`${SELECT} TAGS(a) = 'x' OR s > 1`, "only AND can join them"],
    [`${SELECT} TAGS(a) = 'x' OR TAGS(a) = 'y' AND time > 1`, "add parentheses"],
    [`${SELECT} NOT (TAGS(a) = 'x' AND s > 1)`, "only AND can join them"],
    [`${SELECT} TAGS(a) = web1`, "strings in quotes"],
    [`${SELECT} TAGS(a) = NULL`, "a missing tag equals the empty string"],
    [`${SELECT} TAGS(a) > 5`, "takes =, !=, IN, LIKE or REGEXP"],
    [`${SELECT} TAGS(a)`, "takes =, !=, IN, LIKE or REGEXP"],
    [`${SELECT} upper(TAGS(a)) = 'X'`, "takes =, !=, IN, LIKE or REGEXP"],
    ["SELECT TAGS(a), s FROM root.a", "needs ALIGN BY TAGS"],
    ["SELECT avg(s) FROM root.a WHERE TAGS(a) = 'x' HAVING TAGS(a) = 'x'", "only in the WHERE of SELECT"],
    ["SELECT count(v) FROM root.a.** HAVING TAGS(a) = 'x'", "only in the WHERE of SELECT"],
    ["DELETE FROM root.a.** WHERE TAGS(a) = 'x' OR time < 5", "only with AND"],
    ["DELETE TIMESERIES root.a.** WHERE TAGS(a) = 'x' AND v > 5", "not by values"],
    ["DELETE FROM root.a.** WHERE TAGS(a) = 'x' OR v > 5", "only with AND"],
    ["DELETE TIMESERIES root.a.** WHERE TAGS(a) = 'x' AND time < 5", "only filter by tags"],
    ["EXPLAIN ANALYZE DELETE FROM root.a", "remove ANALYZE"],
    ["EXPLAIN DROP USER ann", "EXPLAIN takes"],
    ["SHOW DEVICES WHERE TAGS(a) = 'x'", "only in the WHERE of SELECT"],
    ["SHOW TAG KEYS WHERE TAGS(a) = 'x' AND time > 1", "can only filter by tags"],
    ["SHOW TAG VALUES WITH KEY = a WHERE b = 'x'", "write TAGS(key) = value"],
    ["SHOW TAG VALUES root.a", "WITH"],
  ])("refuse %s", (sql, advice) => {
    expect(errorOf(() => parse(sql, MS)).message).toContain(advice);
  });
});

it("SHOW TAG takes a path, a condition and limits", () => {
  expect(tree("show tag keys")).toEqual({ kind: "showTags", offset: 0 });
  expect(tree("SHOW TAG VALUES root.a WITH KEY = key WHERE TAGS(tag) = 'x' LIMIT 2 OFFSET 1")).toEqual({
    ...{ kind: "showTags", path: "root.a", key: "key", limit: 2, offset: 1 },
    tagCondition: ["=", "tag", text("x")],
  });
});

it.each(["tag", "key", "keys"])("%s remains a name", (name) => {
  const options = { ...MS, syntax: syntaxOf("iotdb-1") };
  expect(() => parse(`CREATE TIMESERIES root.a.d.${name} WITH DATATYPE=INT32, ${name}=1`, options)).not.toThrow();
  expect(tree(`SHOW TIMESERIES WHERE ${name} = ${name}`)).toMatchObject({ where: { key: name, value: name } });
});

it("completion offers TAGS only where it is allowed", () => {
  const starts = [
    `${SELECT} TA`,
    "SHOW TAG KEYS WHERE TAG",
    "SELECT s FROM root.a ORDER BY TAG",
    "SHOW TAG ",
    "SHOW TAG VALUES WITH ",
  ];
  expect(starts.map((start) => complete(start).keywords)).toEqual([
    ["TAGS", "tan(", "tanh("],
    ["TAGS"],
    [],
    ["KEYS", "VALUES"],
    ["KEY"],
  ]);
});
