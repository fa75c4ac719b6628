import { expect, it } from "vitest";
import { complete, OWN_SYNTAX, parse } from "../src/index.ts";

const OPTIONS = { precision: "ms", zone: "Z" } as const;

it.each([
  ["a, b, avg(s)", "GROUP BY a", "'b' must be in GROUP BY"],
  ["avg(s)", "GROUP BY 2", "no item at position '2'"],
  ["avg(s)", "GROUP BY 1", "cannot contain avg"],
  ["avg(s)", "GROUP BY 'a'", "not a constant"],
  ["avg(s)", "GROUP BY time", "GROUP BY time(1h)"],
  ["avg(s)", "GROUP BY 1h", "GROUP BY time(1h)"],
  ["avg(s)", "GROUP BY difference(a)", "in a subquery"],
  ["DISTINCT s", "FILL(previous)", "cannot be combined with FILL"],
  ["avg(s)", "GROUP BY LEVEL = 1, a, LEVEL = 2", "LEVEL is given twice"],
  ["avg(s)", "GROUP BY a ORDER BY time", "have no time"],
  ["__endTime, avg(s)", "GROUP BY a", "needs GROUP BY time() or EPISODE"],
  ["__endTime, avg(s)", "GROUP BY a, time(1h) ORDER BY __endTime", "use time"],
  ["rate(*)", "GROUP BY EPISODE(a)", "rate takes one measurement"],
  ["integral(s)", "GROUP BY a", "integral(locf(s1))"],
  ["difference(avg(s))", "GROUP BY a", "does not support difference"],
  ["avg(s)", "GROUP BY EPISODE(a), SESSION(1d)", "use one of them in a subquery"],
  ["avg(s)", "GROUP BY EPISODE(a), TAGS(Device)", "names the key 'Device' twice"],
  ["avg(s) INTO root.b.d(s)", "GROUP BY a + 1", "a computed key needs a name"],
  ["DISTINCT avg(s)", "", "cannot be combined with aggregates"],
  ["device AS d, avg(s)", "GROUP BY device", "cannot be renamed"],
])("refuses SELECT %s … %s", (items, clauses, advice) => {
  expect(() => parse(`SELECT ${items} FROM root.a.d ${clauses}`, OPTIONS)).toThrow(advice);
});

it.each([
  ["avg(s)", "GROUP BY (a + b) / 2"],
  ["avg(s)", "GROUP BY session, count, tags, level"],
  ["avg(s)", "GROUP BY EPISODE(a)"],
  ["avg(s)", "GROUP BY time(1h), device"],
  ["avg(s)", "GROUP BY device ORDER BY 1"],
  ["time, avg(s)", "GROUP BY time(1h)"],
  ["device, avg(s)", "GROUP BY device"],
  ["DISTINCT s", ""],
])("SELECT %s … %s needs Ringtide's dialect", (items, clauses) => {
  const sql = `SELECT ${items} FROM root.a.d ${clauses}`;
  expect(parse(sql, OPTIONS).kind).toBe("select");
  expect(() => parse(sql, { ...OPTIONS, syntax: { ...OWN_SYNTAX, groupsByValues: false } })).toThrow("line 1");
});

it.each([
  ["distinct", ""],
  ["distinct * a, time, device", "GROUP BY device ORDER BY 1"],
  ["distinct CONTAINS (1)", ""],
  ["avg(s)", "GROUP BY ((now() - 1d, now()], 1h), LEVEL = 1, 2"],
  ["avg(s)", "GROUP BY (1h), TAGS(k)"],
])("SELECT %s … %s keeps its meaning", (items, clauses) => {
  const sql = `SELECT ${items} FROM root.a.d ${clauses}`;
  expect(parse(sql, OPTIONS)).toEqual(parse(sql, { ...OPTIONS, syntax: { ...OWN_SYNTAX, groupsByValues: false } }));
});

it.each([
  ["avg(s)", "GROUP BY host", "end the query with ALIGN BY TAGS(host)"],
  ["avg(s)", "GROUP BY time(1h), host", "end the query with ALIGN BY TAGS(host)"],
  ["time, avg(s)", "GROUP BY time(1h)", "windows have a Time column"],
  ["h, avg(s)", "ALIGN BY TAGS(h)", "has a column for each key"],
])("the other dialects have advice for SELECT %s … %s", (items, clauses, advice) => {
  const options = { ...OPTIONS, syntax: { ...OWN_SYNTAX, groupsByValues: false } };
  expect(() => parse(`SELECT ${items} FROM root.a.d ${clauses}`, options)).toThrow(advice);
});

it("completes DISTINCT and EPISODE", () => {
  expect(complete("SELECT dist").keywords).toEqual(["DISTINCT"]);
  expect(complete("SELECT avg(s) FROM root.a GROUP BY device, ep").keywords).toEqual(["EPISODE"]);
});
