import { describe, expect, it } from "vitest";
import { spelledName } from "../src/index.ts";
import { syntaxOf } from "./helpers.ts";

describe("the name of a column", () => {
  it.each([
    "root.a.d.s + root.a.d.t",
    "(root.a.d.s * 2) - 1.5",
    "-root.a.d.s / 1e3",
    "-(root.a.d.s % 2)",
    "-sum(root.a.d.s)",
    "(root.a.d.s > 10) & !(root.a.d.t <= -3)",
    "root.a.d.s IN (1, 2)",
    "ROUND(root.a.d.s,-1)",
    "root.a.d.t LIKE 'my-%'",
    "round(root.a.d.s, 2)",
    'top_k(root.a.d.s, "k"="2")',
    'string_matches(root.a.d.t, "regex"="[^ ]+-7")',
    "CASE WHEN root.a.d.s = 1 THEN 'no-1' ELSE '2' END",
    "count(root.*.d.s)",
    "s + 1",
  ])("has operators, constants and parameters without backquotes: %s", (name) => {
    for (const dialect of ["iotdb-0.13", "iotdb-1"] as const) expect(spelledName(name, syntaxOf(dialect))).toBe(name);
  });

  it("backquotes the names that need it, also next to operators", () => {
    const names = ['root."a b".d.s + 1', 'top_k(root.a."it\'s".s, "k"="2")', 'max_value("a b")'];
    const quoted = ["root.`a b`.d.s + 1", 'top_k(root.a.`it\'s`.s, "k"="2")', "max_value(`a b`)"];
    for (const dialect of ["iotdb-0.13", "iotdb-1"] as const)
      expect(names.map((name) => spelledName(name, syntaxOf(dialect)))).toEqual(quoted);
    expect(["-root.my-dev.d.5 * 5", "count(123)", "a-1"].map((name) => spelledName(name, syntaxOf("iotdb-1")))).toEqual(
      ["-root.`my-dev`.d.`5` * 5", "count(`123`)", "`a-1`"],
    );
  });
});
