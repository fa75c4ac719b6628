import { describe, expect, it } from "vitest";
import { complete, parse } from "../src/index.ts";
import { errorOf, MS, syntaxOf, tree } from "./helpers.ts";

const text = (value: string) => ({ kind: "text", value });
const HOUR = 3_600_000n;

/** Parses a statement in which `^` marks the place of the error, and returns the message. */
function refusal(marked: string, options = MS): string {
  const error = errorOf(() => parse(marked.replace("^", ""), options));
  expect(error.details["column"]).toBe(marked.indexOf("^") + 1);
  return error.message;
}

describe("ALIGN BY TAGS", () => {
  it.each([
    ["", []],
    ["host", ["host"]],
    ["host, 'data center', time", ["host", "data center", "time"]],
  ])("takes the keys (%s)", (written, keys) => {
    expect(tree(`SELECT * FROM root.a.** ALIGN BY TAGS(${written})`)).toMatchObject({
      alignByDevice: false,
      alignByTags: { keys },
    });
  });

  it("keeps tags that OR joins to values in WHERE, and chooses series by the others", () => {
    const where = "TAGS(dc) = 1 AND (TAGS(a) IS NULL OR s > 1) AND (TAGS(b) = 'x' OR TAGS(c) = 'y')";
    expect(tree(`SELECT s FROM root.a.** WHERE ${where} ALIGN BY TAGS()`)).toMatchObject({
      where: ["or", ["=", "a", text("")], [">", "s", { value: 1n }]],
      tagCondition: ["and", ["=", "dc", text("1")], ["or", ["=", "b", text("x")], ["=", "c", text("y")]]],
    });
  });

  it("does not read the key of a tag as a path", () => {
    const { items } = tree("SELECT TAGS('root.a.d.k') AS k, upper(TAGS('a.*')), s FROM root.a.d ALIGN BY TAGS()");
    expect(items).toMatchObject([{ expression: "root.a.d.k" }, { expression: ["upper", "a.*"] }, { expression: "s" }]);
  });

  it.each([
    ["LAST s", "^", "SELECT LAST cannot have ALIGN BY TAGS"],
    ["s", "^GROUP BY LEVEL = 1 ", "remove LEVEL"],
    ["avg(s)", "GROUP BY time(1h)^, TAGS(h) ", "remove GROUP BY TAGS"],
    ["s", "^GROUP BY SESSION(1h) ", "needs aggregates"],
    ["s", "^ALIGN BY DEVICE ", "choose one of them"],
    ["s", "ORDER BY TIME, ^d.s ", "takes measurement names"],
    ["s", "WHERE time = 5 ^FILL(previous) ", "FILL at a single timestamp"],
    ["s", "WHERE ^s* > 1 ", "single measurements"],
    ["s", "WHERE s > 1 OR ^TAGS(a) > 'x' ", "takes =, !=, IN"],
    ["^d.s", "", "put devices in FROM"],
    ["1 + ^top_k(s, 'k'='1')", "", "does not support top_k"],
    ["^TAGS(a)", "", "needs a measurement"],
    ["length(^TAGS(h)), avg(s)", "", "has a column for each key"],
    ["length(^h), avg(s)", "", "has a column for each key"],
    ["avg(s), ^TAGS(a)", "", "add the key to ALIGN BY TAGS"],
    ["^s AS h", "", "choose another alias"],
    ["^TAGS(a) + s", "", "TEXT"],
  ])("refuses SELECT %s … %s", (items, clauses, advice) => {
    expect(refusal(`SELECT ${items} FROM root.a.** ${clauses}ALIGN BY TAGS(h)`)).toContain(advice);
  });

  it("refuses a repeated key", () => {
    expect(refusal("SELECT s FROM root.a ALIGN BY ^TAGS(a, 'a')")).toContain("ALIGN BY TAGS names the key 'a' twice");
  });

  it("takes functions of preceding rows", () => {
    expect(tree("SELECT derivative(max(s)) FROM root.a GROUP BY time(1h) ALIGN BY TAGS()")).toHaveProperty(
      "alignByTags",
    );
  });

  it.each([
    ["SELECT avg(s) FROM root.a ALIGN BY ^host", "end the query with ALIGN BY TAGS(host)"],
    ["SELECT avg(s) FROM root.a ALIGN BY ^tag(host)", "did you mean TAGS?"],
    ["SELECT avg(s) FROM root.a ALIGN BY TAGS(^*)", "use ALIGN BY DEVICE"],
    ["SELECT avg(s) FROM root.a GROUP BY time(1h) FILL(^none)", "use HAVING count(s1) > 0"],
    ["SELECT avg(s) FROM root.a GROUP BY time(1h) FILL(^null)", "missing values stay null"],
    ["SELECT time, avg(^s) FROM root.a", "windows have a Time column"],
  ])("has advice for the habits of InfluxQL: %s", (sql, advice) => {
    expect(refusal(sql)).toContain(advice);
  });

  it("is offered by completion", () => {
    expect(complete("SELECT s FROM root.a ALIGN BY ").keywords).toEqual(["DEVICE", "TAGS", "TIME"]);
    expect(complete("SELECT s, TAG").keywords).toEqual(["TAGS"]);
  });
});

describe("GROUP BY time()", () => {
  const SELECT = "SELECT avg(s) FROM root.a.d GROUP BY";

  it.each([
    ["time(1h)", { interval: { ticks: HOUR }, offset: 0n }],
    ["(1h)", { interval: { ticks: HOUR }, offset: 0n }],
    ["time(1d, 6h)", { offset: 6n * HOUR }],
    ["time(1d,-2h)", { offset: 22n * HOUR }],
    // January 5, 1970 was a Monday.
    ["time(1w)", { offset: 4n * 24n * HOUR }],
    ["time(1y, 3mo)", { offset: 0n, offsetMonths: 3 }],
    ["time(1mo, 14d)", { offset: 14n * 24n * HOUR, offsetMonths: 0 }],
  ])("parses %s", (clause, groupByClock) => {
    expect(tree(`${SELECT} ${clause}`)).toMatchObject({ groupBy: undefined, groupByClock });
  });

  it.each([
    ["time^(0s)", "is zero"],
    ["time(^-1h)", "cannot be negative"],
    ["time^(1d, 1mo)", "needs an interval in months"],
    ["^(1h, 15m)", "For an offset, write time(1h, 15m)"],
    ["([0, 9), 1h, ^-15m)", "cannot be negative"],
  ])("refuses %s", (clause, advice) => {
    expect(refusal(`${SELECT} ${clause}`)).toContain(advice);
  });

  it("needs the word time for IoTDB clients, whose servers reject GROUP BY (1h)", () => {
    const options = { ...MS, syntax: syntaxOf("iotdb-1") };
    expect(refusal(`${SELECT} ^(1h)`, options)).toContain("needs a time range");
    expect(tree(`${SELECT} time(1h)`, options)).toHaveProperty("groupByClock");
  });

  it("has a step in a continuous query, as in the stored ones", () => {
    const sql = "CREATE CQ c BEGIN SELECT avg(s) INTO root.b(s) FROM root.a.d GROUP BY time(2h, 1h) END";
    expect(tree(sql)).toMatchObject({ body: { select: { groupBy: { step: { ticks: HOUR } } } } });
    expect(tree(sql)).not.toHaveProperty("body.select.groupByClock");
  });
});

it("refuses a WHERE with more than 1,000 different tag keys", () => {
  const tests = Array.from({ length: 1000 }, (_, key) => `TAGS(k${key}) = 'a'`).join(" OR ");
  const sql = `SELECT s FROM root.a.** WHERE ${tests} OR TAGS(k0) = 'b' OR ^TAGS(more) = 'a'`;
  expect(refusal(sql)).toContain("more than 1000 different tag keys");
});

describe("names that are also syntax", () => {
  it.each(["%", "/", "*"])("keeps distinct as a series before the operator %s", (sign) => {
    expect(tree(`SELECT count(distinct ${sign} 2) FROM root.a.d`)).toMatchObject({
      items: [{ expression: ["count", [sign, "distinct", { value: 2n }]] }],
    });
  });

  it("does not take the name of an INTO target from a tag", () => {
    const sql = "SELECT s, upper(^TAGS(host)) INTO root.b.d(::) FROM root.a.** ALIGN BY TAGS()";
    expect(refusal(sql)).toContain("name each target");
  });
});
