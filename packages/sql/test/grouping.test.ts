import { describe, expect, it } from "vitest";
import { parse, type SelectStatement } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

function grouped(clauses: string, items = "avg(s1)"): SelectStatement {
  return parse(`SELECT ${items} FROM root.sg ${clauses}`, MS) as SelectStatement;
}

describe("GROUP BY of rows", () => {
  it.each([
    ["VARIATION(s1)", { kind: "variation", delta: 0, ignoresNull: true }],
    ["variation(s1 + 1, 0.5, ignoreNull=false)", { kind: "variation", delta: 0.5, ignoresNull: false }],
    ["CONDITION(s1 > 5)", { kind: "condition", keep: { comparison: ">=", rows: 1 }, ignoresNull: true }],
    ["CONDITION(s1 > 5, 3)", { kind: "condition", keep: { comparison: ">=", rows: 3 }, ignoresNull: true }],
    [
      "CONDITION(s1 > 5 AND s2 < 3, KEEP = 3, ignoreNull = false)",
      { kind: "condition", keep: { comparison: "=", rows: 3 }, ignoresNull: false },
    ],
    [
      "CONDITION(s1 = 1, KEEP >= 2, ignoringNull=false)",
      { kind: "condition", keep: { comparison: ">=", rows: 2 }, ignoresNull: false },
    ],
    ["SESSION(10m)", { kind: "session", gap: 600_000n }],
    ["COUNT(s1, 100)", { kind: "count", rows: 100, ignoresNull: true }],
  ])("%s", (clause, windows) => {
    expect(grouped(`GROUP BY ${clause}`).groupByRows?.windows).toEqual(windows);
  });

  it.each([
    ["VARIATION(s1, s2)", "expected GROUP BY VARIATION(s1, 0.5)"],
    ["VARIATION(s1, -1)", "expected GROUP BY VARIATION(s1, 0.5)"],
    ["VARIATION(5)", "a series was expected"],
    ["CONDITION(s1 > 5, KEEP + 1)", "expected GROUP BY CONDITION(s1 > 5, KEEP >= 3)"],
    ["CONDITION(s1 > 5, 2, 3)", "expected GROUP BY CONDITION(s1 > 5, KEEP >= 3)"],
    ["SESSION(s1)", "expected GROUP BY SESSION(10m)"],
    ["SESSION(1mo)", "SESSION does not accept calendar months"],
    ["COUNT(s1)", "expected GROUP BY COUNT(s1, 100)"],
    ["COUNT(s1, 0)", "expected GROUP BY COUNT(s1, 100)"],
    ["COUNT(s1, 5) GROUP BY time(1h)", "cannot be combined with GROUP BY (…)"],
  ])("refuses %s", (clause, message) => {
    const error = errorOf(() => grouped(`GROUP BY ${clause}`));
    expect(error.code).toBe("SQL_SEMANTIC");
    expect(error.message).toContain(message);
  });

  it("has the end of a window as __endTime, which is a series elsewhere", () => {
    const [end] = grouped("GROUP BY SESSION(1s)", "__endTime, avg(s1)").items;
    expect(end).toMatchObject({ expression: { function: "max_time", inputs: [{ kind: "time" }] }, alias: "__endTime" });
    expect(grouped("GROUP BY ([0, 10), 1ms)", "__endTime, avg(s1)").items[0]).toEqual(end);
    expect(grouped("", "__endTime").items[0]?.expression).toMatchObject({ kind: "series" });
    const alone = errorOf(() => grouped("GROUP BY ([0, 10), 1ms)", "__endTime"));
    expect(alone.message).toContain("needs aggregates such as avg(s1) in SELECT");
  });

  it("keeps its words as names", () => {
    const { items, groupByRows } = grouped("GROUP BY CONDITION(condition > 5)", "count(session), sum(variation)");
    expect(items).toHaveLength(2);
    expect(groupByRows?.decider).toMatchObject({ inputs: [{ path: { text: "condition" } }, {}] });
  });
});

it("FILL is also allowed inside the parentheses of GROUP BY", () => {
  const inside = grouped("GROUP BY ([0, 10), 1ms, 2ms FILL(int32[previous, 5ms], ALL[linear])) LIMIT 5");
  expect(inside).toEqual(grouped("GROUP BY ([0, 10), 1ms, 2ms) FILL(int32[previous, 5ms], ALL[linear]) LIMIT 5"));
  expect(inside.fill).toHaveLength(2);
  const error = errorOf(() => grouped("GROUP BY ([0, 10), 1ms FILL(previous)) FILL(linear)"));
  expect(error.message).toContain("FILL is given twice");
});

describe("several levels", () => {
  it("come in order, each once", () => {
    expect(grouped("GROUP BY LEVEL = 3, 1, 3").groupByLevels).toEqual([1, 3]);
    expect(grouped("GROUP BY ([0, 10), 1ms), LEVEL = 1, 2").groupByLevels).toEqual([1, 2]);
    expect(errorOf(() => grouped("GROUP BY LEVEL = 1, 31")).code).toBe("SQL_SEMANTIC");
  });
});

describe("HAVING", () => {
  it("may use aliases, and aggregates that are not selected", () => {
    const { having } = grouped("HAVING m > 5 AND count(s2) > 1", "avg(s1) AS m");
    expect(having).toMatchObject({
      inputs: [{ inputs: [{ function: "avg" }, {}] }, { inputs: [{ function: "count" }, {}] }],
    });
  });

  it.each([
    ["avg(s1)", "HAVING s1 > 5", "HAVING takes aggregates such as avg(s1); put conditions on 's1' itself in WHERE"],
    ["s1", "HAVING avg(s1) > 5", "HAVING needs aggregates"],
  ])("refuses SELECT %s … %s", (items, clause, message) => {
    const error = errorOf(() => grouped(clause, items));
    expect(error.code).toBe("SQL_SEMANTIC");
    expect(error.message).toContain(message);
  });
});

describe("series and aggregates have different rows, so", () => {
  it.each([
    ["avg(s1)", "GROUP BY ([0, 10), 1ms) ORDER BY s1", "s1 returns a row per point, but avg(s1) combines many rows"],
    ["avg(s1)", "GROUP BY VARIATION(s1) WITHOUT NULL ANY (s2)", "s2 returns a row per point"],
    ["avg(s1)", "ORDER BY device", "device returns a row per point"],
    ["s1", "ORDER BY avg(s2)", "avg(s2) combines many rows"],
    ["avg(s1)", "GROUP BY VARIATION(avg(s1), 1)", "where windows end cannot contain an aggregate"],
    ["avg(s1)", "GROUP BY CONDITION(count(s1) > 1)", "where windows end cannot contain an aggregate"],
  ])("SELECT %s … %s is refused", (items, clause, message) => {
    const error = errorOf(() => grouped(clause, items));
    expect(error.code).toBe("SQL_SEMANTIC");
    expect(error.message).toContain(message);
  });

  it("ORDER BY takes aliases, devices and times with either", () => {
    expect(grouped("GROUP BY ([0, 10), 1ms) ORDER BY m, time", "avg(s1) AS m").orderBy).toHaveLength(2);
    expect(grouped("ORDER BY device, time, avg(s2) ALIGN BY DEVICE", "avg(s1)").orderBy).toHaveLength(3);
  });
});
