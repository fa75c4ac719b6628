import { asRingtideError, type GroupNumber, type ReadMessage } from "@ringtide/common";
import type { QueryCluster } from "@ringtide/query";
import { amount } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/* The catalog decides whether `a-b` is a name, and whether `"set mode"` can only be a text. */

const NUMBERS: Readonly<Record<string, readonly string[]>> = {
  "root.x.d": ["a", "b", "c", "d", "temp", "kw", "s", "s1", "flow", "rate", "flow-rate", '"t in"', "level", "load%"],
  "root.x.e": ["a", "b", "temp", "kw"],
  "root.x.site:n.pump-1": ["a", "b", "kw/h"],
  "root.y.d": ["p", "q", "r", "p-q", "q-r", "temp", "temp2"],
};
const SERIES: readonly NaiveSeries[] = [
  ...Object.entries(NUMBERS).flatMap(([device, names], offset) =>
    names.map((measurement, at) => ({
      device,
      measurement,
      type: DataType.DOUBLE,
      points: [1, 2, 3].map((time) => ({ time: BigInt(time), value: ((at + 2) * (time + offset) * 7) % 23 })),
    })),
  ),
  ...["mode", '"set mode"', "auto"].map((measurement) => ({
    device: "root.m.d",
    measurement,
    type: DataType.TEXT,
    points: [{ time: 1n, value: "off" }],
  })),
];

class CountingCluster extends TestCluster {
  requests = 0;

  override run(
    group: GroupNumber,
    fragment: Uint8Array,
    options: Parameters<QueryCluster["run"]>[2],
  ): AsyncGenerator<ReadMessage> {
    this.requests++;
    return super.run(group, fragment, options);
  }
}

const DATABASES = ["root.x", "root.y", "root.m"];
const cluster = new CountingCluster([...TestCluster.naive(SERIES, DATABASES).readers.values()], DATABASES);

async function resultOf(sql: string): Promise<unknown> {
  const { names, rows } = await cluster.rows(sql);
  return { names, rows };
}

const namesOf = async (sql: string): Promise<readonly string[]> => (await cluster.rows(sql)).names;

async function errorOf(sql: string): Promise<string> {
  const error = asRingtideError(await cluster.rows(sql).then(() => new Error("it succeeded"), asRingtideError));
  return `${error.code} ${error.message}`;
}

async function requestsOf(sql: string): Promise<number> {
  const before = cluster.requests;
  await cluster.rows(sql);
  return cluster.requests - before;
}

/** `~` marks the spaces that may be left out. */
async function expectSameAsSpaced(marked: string): Promise<void> {
  expect(await resultOf(marked.replaceAll("~", "")), marked).toEqual(await resultOf(marked.replaceAll("~", " ")));
}

describe("operators without spaces", () => {
  it.each([
    ...["temp~*~1.8~+~32", "avg(temp~*~kw)", "a~/~b", "a~%~2", "2~*~temp", "temp~*~-1", "1e-3~*~a", "a~*~1e-3~+~b"],
    ...["(a~+~b)~*~2", "avg(a)~*~2", "a~*~b~+~c~*~(d~-~1)", "a~+~b * c", "-a~+~b", "a~+ b", "a~* level", "a~- -b"],
    ...["sum(a)~/~60~/~count(a)", "a~*~abs(b~-~c)", "a~*~.5", "2~-~a", "a~*~5~%~2", "time~-~a", "a~-~`t in`"],
    ...[
      'a~*~"t in"',
      "flow-rate~*~2",
      "2~*~flow-rate~-~a",
      "load%~*~2",
      "a~-~load% - 1",
      "a~+~*",
      "*~+~1",
      "s*~/~2",
      "a~-~b AS a-b",
    ],
    ...["1.~-~a", "a~*~1.~-~b", "a~*~3600~/~12~/~24", "a~*~1000~/~60~/~60", "a~%~1000~-~10~-~1"],
    "a~*~CASE WHEN b~-~c > 0 THEN~-~1 ELSE a~+~1 END~*~2",
  ])("are arithmetic in SELECT %s", (item) => expectSameAsSpaced(`SELECT ${item} FROM root.x.d`));

  it.each([
    "SELECT a FROM root.x.d WHERE a~-~b>5",
    "SELECT a FROM root.x.d WHERE a BETWEEN b~-~9 AND c~*~2",
    "SELECT a FROM root.x.d WHERE root.x.d.a~-~root.x.e.b < 0",
    "SELECT a FROM root.x.d WHERE root.x.site:n.pump-1.a~*~2 > a",
    "SELECT d.a~-~e.a FROM root.x",
    "SELECT *.a~/~*.b, *.temp~-~*.kw FROM root.x WHERE *.a~/~*.kw > 0",
    "SELECT a~-~b FROM root.x.* ALIGN BY DEVICE",
    "SELECT a~-~root.x.e.b FROM root.x.d ALIGN BY DEVICE",
    "SELECT avg(a~*~b), max(kw/h~*~2) FROM root.x.** ALIGN BY TAGS(site)",
    "SELECT avg(a) AS m FROM root.x.d GROUP BY ([0, 4), 1ms) HAVING m~*~2>avg(a~-~b) ORDER BY avg(b~-~a)",
    "SELECT a FROM root.x.d ORDER BY a~%~5 DESC",
    "SELECT a~%~2, count(b) FROM root.x.d GROUP BY a~%~2",
    "SELECT u~-~v FROM (SELECT a~*~2 AS u, b~+~1 AS v FROM root.x.d)",
    "SELECT t.a~-~t.b FROM (SELECT a, b FROM root.x.d) AS t WHERE a~*~b>0",
    "SELECT a~-~b FROM (SELECT * FROM (SELECT * FROM root.x.e))",
    "SELECT flow~-~rate FROM (SELECT flow, rate FROM root.x.d)",
    "SELECT flow-rate~*~2 FROM (SELECT * FROM root.x.d)",
    "SELECT a-b~*~2 FROM (SELECT a, b, c AS a-b FROM root.x.d)",
    "SELECT temp~*~2~+~1 FROM root.y.d",
    "EXPLAIN SELECT a~-~b FROM root.x.d",
  ])("are arithmetic in %s", expectSameAsSpaced);

  it("give any expression the result of its spaced form", async () => {
    const space = fc.constantFrom("~", "~", "~", " ");
    const { expression } = fc.letrec<{ expression: string; operand: string }>((tie) => ({
      operand: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom("a", "b", "kw", "flow-rate", "2", "1.5", "1e-3", "`t in`", "time"),
        tie("expression").map((inner) => `(${inner})`),
        tie("expression").map((inner) => `abs(c~+~${inner})`),
      ),
      expression: fc
        .tuple(tie("operand"), fc.array(fc.tuple(space, fc.constantFrom(..."+-*/%"), space, tie("operand"))))
        .map(([first, rest]) => first + rest.slice(0, 4).flat().join("")),
    }));
    const sameResult = (text: string) => expectSameAsSpaced(`SELECT d~/~${text} FROM root.x.d`);
    await fc.assert(fc.asyncProperty(expression, sameResult), { numRuns: amount(50, 2000) });
  });

  it.each([
    ["SELECT flow-rate, load% FROM root.x.d", ["root.x.d.flow-rate", "root.x.d.load%"]],
    ["SELECT s*1, temp* FROM root.x.d", ["root.x.d.s1", "root.x.d.temp"]],
    ["SELECT temp*2 FROM root.y.d", ["root.y.d.temp2"]],
    ["SELECT flow-rate FROM root.x.*", ["root.x.d.flow-rate"]],
    ["SELECT site:n.pump-1.kw/h FROM root.x", ["root.x.site:n.pump-1.kw/h"]],
    ["SELECT flow-rate FROM (SELECT flow, rate, flow-rate FROM root.x.d)", ["flow-rate"]],
  ])("leave a name that exists: %s", async (sql, names) => expect(await namesOf(sql)).toEqual(names));

  it.each([
    [".5-a, .5+a, .5/a, .5%a, .5%2+a, .5e1-a FROM root.x.d", ".5 - a, .5 + a, .5 / a, .5 % a, .5 % 2 + a, .5e1 - a"],
    ["b * (.5-a), b - .5-a FROM root.x.d", "b * (.5 - a), b - .5 - a"],
    ["d.b * *.a, 2 * *.a, *.b * *.a FROM root.x", "d.b * (*.a), 2 * (*.a), *.b * (*.a)"],
    ["2 * **.a, 2 * *d.a FROM root.x", "2 * (**.a), 2 * (*d.a)"],
    ["2 * *emp, a * * * 2, a * *+1 FROM root.x.e", "2 * (*emp), a * (*) * 2, a * (*) + 1"],
  ])("may touch a fraction or follow a star: %s", async (rest, spaced) => {
    const expected = await cluster.rows(`SELECT ${spaced} ${rest.slice(rest.indexOf("FROM"))}`);
    const { names, rows } = await cluster.rows(`SELECT ${rest}`);
    expect([names, rows]).toEqual([expected.names, expected.rows]);
    expect(rows).not.toEqual([]);
  });

  it("do not apply to backquotes, or to IoTDB 0.12", async () => {
    expect(await errorOf("SELECT `a-b` FROM root.x.d")).toBe("PATH_NOT_FOUND no series root.x.d.a-b");
    expect((await cluster.rows("SELECT a-b FROM root.x.d", "UTC", "iotdb-0.12")).names).toEqual([]);
  });

  it("are refused if two readings are equally good", async () => {
    expect(await errorOf("SELECT p-q-r FROM root.y.d")).toMatch(
      /^SQL_SEMANTIC line 1:8: p-q-r is ambiguous: write p - q-r or p-q - r\n/,
    );
  });

  it.each(["a * 3600/12/24", "3600/12/24*a", "(a + b)/1000-10-1"])("do not multiply a date: %s", async (item) => {
    expect(await errorOf(`SELECT ${item} FROM root.x.d`)).toMatch(/^SQL_SEMANTIC .* is a date, .* write \d+ [/-] \d+ /);
  });

  it("report an error in the text as it was typed", async () => {
    expect(await errorOf("SELECT a*b+c, nope(a-b) FROM root.x.d")).toMatch(
      /line 1:15: unknown function 'nope'.*\nSELECT a\*b\+c, nope\(a-b\) FROM root.x.d\n {14}\^{4}$/,
    );
    expect(await errorOf("SELECT tmp*1.8 FROM root.x.d ALIGN BY DEVICE")).toContain(
      "nothing is named tmp*1.8, and there is no tmp to calculate tmp * 1.8\n",
    );
  });

  it.each(["temp*1.8+32", "a, temp*kw", "level*2"])("are refused in SELECT LAST %s", async (items) => {
    expect(await errorOf(`SELECT LAST ${items} FROM root.x.*`)).toContain("SELECT LAST takes series, not expressions");
  });

  it("leave SELECT LAST its wildcards", async () => {
    const { rows } = await cluster.rows("SELECT LAST t*p, k*w FROM root.x.e");
    expect(rows.map(({ values }) => values[0])).toEqual(["root.x.e.kw", "root.x.e.temp"]);
  });

  it("cost requests only in statements that have them", async () => {
    for (const rest of ["temp* FROM root.x.d", "a*(b + 1) FROM root.x.d", '"t in" FROM root.x.d WHERE "t in" > 1'])
      expect(await requestsOf(`SELECT ${rest}`), rest).toBe(1);
    expect(await requestsOf("SELECT LAST flow-rate FROM root.x.d")).toBe(1);
    expect(await requestsOf("SELECT a AS a-b FROM root.x.site:n.pump-1 WHERE time < 2020-01-01")).toBe(1);
    expect(await requestsOf("SELECT flow-rate, load% * 2 FROM root.x.d WHERE flow-rate > 0")).toBe(2);
    expect(await requestsOf(`SELECT ${"a*b-c/2+".repeat(100)}1, a-b FROM root.x.d`)).toBe(2);
    expect(await requestsOf(`SELECT ${"a*b-c/2+".repeat(300)}1, a-b FROM root.x.d`)).toBe(3);
  });

  it("cost no request when a statement repeats names that cannot be calculations", async () => {
    const query = (name: string, time: number) => `SELECT ${name} FROM root.x.** WHERE time > ${time} ALIGN BY DEVICE`;
    const plain = await requestsOf(query("`kw/h`", 0));
    expect(await requestsOf(query("kw/h", 0))).toBeGreaterThan(plain);
    expect(await requestsOf(query("kw/h", 1))).toBe(plain);
    // Dropping this series would turn its name into a difference.
    for (const time of [0, 1]) expect(await requestsOf(query("flow-rate", time))).toBeGreaterThan(plain);
  });

  it("are refused beyond a limit, and never read as a name instead", async () => {
    const items = Array.from({ length: 10_001 }, (_, at) => `a*${at}`);
    expect(await errorOf(`SELECT ${items.join()} FROM root.x.d`)).toMatch(/^QUERY_TOO_LARGE/);
    const devices = Array.from({ length: 2000 }, (_, at) => `root.x.d${at}`);
    expect(await errorOf(`SELECT a-${"b".repeat(10_000)} FROM ${devices.join()}`)).toMatch(/^QUERY_TOO_LARGE/);
  });
});

describe("a text in double quotes", () => {
  it.each([
    'SELECT mode FROM root.m.d WHERE mode = "set mode"',
    'SELECT mode FROM root.m.* WHERE mode != "a" AND mode != "b" AND mode != "c" AND "set mode" != mode',
    'SELECT CASE mode WHEN "set mode" THEN 1 END FROM root.m.d',
    'SELECT a FROM root.x.d, root.m.d WHERE a*2 > "set mode" OR a-b > 0 OR mode < "set mode"',
    'SELECT a FROM (SELECT a, b AS "set mode" FROM root.x.d) WHERE a > "set mode"',
    'SELECT mode FROM (SELECT * FROM root.m.d) WHERE mode = "set mode"',
  ])("is refused if it names a series or column: %s", async (sql) => {
    expect(await errorOf(sql)).toMatch(/^SQL_SEMANTIC .*write 'set mode' for the text, or `set mode` for the series/);
  });

  it("is refused if the name has no quotes, or is that of a computed column", async () => {
    expect(await errorOf('SELECT mode FROM root.m.d WHERE mode = "auto"')).toContain("or `auto` for the series");
    expect(
      await errorOf('SELECT m FROM (SELECT max(a) AS m, avg(b) FROM root.x.d) WHERE m > "avg(root.x.d.b)"'),
    ).toContain("is ambiguous");
  });

  it.each([
    ['root.m.d WHERE mode = "off"', 1],
    ['root.m.d WHERE mode = ""', 0],
    ["root.m.d WHERE mode = 'set mode'", 0],
    ["root.m.d WHERE mode = `set mode`", 1],
    ['root.m.d WHERE "set mode" = "off" AND mode NOT IN ("set mode") AND mode NOT LIKE "auto"', 1],
    ['root.m.d WHERE TAGS(site) != "auto"', 1],
    ['(SELECT mode FROM root.m.d) WHERE mode = "set mode"', 0],
  ])("is otherwise a text: FROM %s", async (rest, count) => {
    expect((await cluster.rows(`SELECT mode FROM ${rest}`)).rows).toHaveLength(count);
  });
});

describe("percentile", () => {
  it("refuses a fraction, with both ways to write it", async () => {
    expect(await errorOf("SELECT percentile(a, 0.95) FROM root.x.d")).toContain(
      "write percentile(x, 95) for 95%, or percentile(x, 'percent'='0.95') for 0.95%",
    );
    expect(await errorOf("SELECT percentile(a, 1e-3) FROM root.x.d")).toContain(
      "percentile(x, 'percent'='0.1') for 0.1%",
    );
  });

  it("takes the explicit form, 0 and 1, and a fraction from an IoTDB client", async () => {
    const items = "percentile(a, 'percent'='0.95'), percentile(a, 0), percentile(a, 1)";
    expect(await namesOf(`SELECT ${items} FROM root.x.d`)).toHaveLength(3);
    expect((await cluster.rows("SELECT percentile(a, 0.95) FROM root.x.d", "UTC", "iotdb-1")).names).toHaveLength(1);
  });
});
