import { describe, expect, it } from "vitest";
import type { Expression, Select, Statement } from "../src/ast.ts";
import { parseParameters } from "../src/syntax/parameters.ts";
import { parseQuery } from "../src/syntax/parse.ts";
import { matcherOf } from "../src/syntax/patterns.ts";

function parse(text: string, params = ""): readonly Statement[] {
  const parsing = parseQuery(text, parseParameters(params));
  for (;;) {
    const step = parsing.next();
    if (step.done === true) return step.value;
  }
}

const select = (text: string, params = ""): Select => parse(text, params)[0] as Select;
const where = (text: string, params = ""): Expression =>
  select(`SELECT v FROM m WHERE ${text}`, params).where as Expression;

/** Writes a tree with all its parentheses. */
function textOf(tree: Expression): string {
  if (tree.kind === "binary") return `(${textOf(tree.left)} ${tree.operator} ${textOf(tree.right)})`;
  if (tree.kind === "call") return `${tree.name}(${tree.inputs.map(textOf).join(", ")})`;
  if (tree.kind === "pattern") return `/${tree.source}/`;
  if (tree.kind === "name" || tree.kind === "wildcard")
    return `${tree.kind === "name" ? tree.name : "*"}${tree.cast === undefined ? "" : `::${tree.cast}`}`;
  return `${tree.kind}:${tree.value}`;
}

function depthOf(tree: Expression): number {
  return tree.kind === "binary" ? 1 + Math.max(depthOf(tree.left), depthOf(tree.right)) : 0;
}

/** Evaluates a condition on one tag. */
function testOf(tree: Expression): (value: string) => boolean {
  if (tree.kind !== "binary") throw new Error("not a condition");
  const { operator, left, right } = tree;
  if (right.kind === "string") return (value) => (value === right.value) === (operator === "=");
  if (right.kind === "pattern") {
    const matches = matcherOf(right);
    return (value) => matches(value) === (operator === "=~");
  }
  const [a, b] = [testOf(left), testOf(right)];
  return operator === "or" ? (value) => a(value) || b(value) : (value) => a(value) && b(value);
}

describe("an expression", () => {
  it.each([
    ["a OR b AND c <> d + e * f - g", "(a or (b and (c != ((d + (e * f)) - g))))"],
    ["a / b / -c % (d - e)", "(((a / b) / (integer:-1 * c)) % (d - e))"],
    ["a - -1.5 + .5 + 2.", "(((a - number:-1.5) + number:0.5) + number:2)"],
    ["time > NOW() - 1h30m1ms1u1ns", "(time > (now() - duration:5400001001001))"],
    ["v = 9223372036854775807", "(v = integer:9223372036854775807)"],
    [String.raw`"a \"b\""::tag = 'it\'s\\\n'`, `(a "b"::tag = string:it's\\\n)`],
    [String.raw`a.b =~ /^\/x\.y$/ AND c !~//`, String.raw`((a.b =~ /^/x\.y$/) and (c !~ //))`],
    ["a /* b; */ = -- c\r\n TRUE", "(a = boolean:true)"],
    ["f(/a/, *::field, DISTINCT b, c::Unsigned)", "f(/a/, *::field, distinct(b), c::integer)"],
  ])("%s", (text, tree) => expect(textOf(where(text))).toBe(tree));

  it("binds each parameter as one token, with all its digits", () => {
    const params = `{"a b": "' OR 1", "t": 1700000000000000001, "f": -2.0, "k": {"identifier": "from"}, "r": {"regex": "/"}}`;
    expect(textOf(where('f($"a b", $t, $f, $k =~ $r)', params))).toBe(
      "f(string:' OR 1, integer:1700000000000000001, number:-2, (from =~ ///))",
    );
    expect(select("SELECT v FROM m LIMIT $n", '{"n": 3}').limit).toBe(3);
    expect(() => parse("SELECT $x FROM m", '{"x": [1]}')).toThrow("unable to bind parameter x");
    expect(() => parse("SELECT $x FROM m", "{")).toThrow("error parsing query parameters");
  });
});

it("reads every clause of SELECT, and the place of each statement", () => {
  const text = `SELECT a AS "b", /c/ FROM m, rp.m, db..m, db.rp./x/, (SELECT * FROM /y/) WHERE a > 1
    GROUP BY time(1m), *, /d/ fill(-1) ORDER BY time DESC LIMIT 1 OFFSET 2 SLIMIT 3 SOFFSET 99999999999999999999 tz('Asia/Tokyo')`;
  expect(parse(`;SHOW DATABASES; ${text} ;`)[1]).toMatchObject({
    fields: [{ alias: "b" }, { expression: { source: "c" }, alias: undefined }],
    sources: [
      { database: undefined, policy: undefined, name: "m" },
      { database: undefined, policy: "rp", name: "m" },
      { database: "db", policy: undefined, name: "m" },
      { database: "db", policy: "rp", name: { source: "x" } },
      { kind: "select", fill: "null", descending: undefined, sources: [{ name: { source: "y" } }] },
    ],
    dimensions: [{ name: "time" }, { kind: "wildcard" }, { source: "d" }],
    ...{ fill: { value: -1n }, descending: true, zone: "Asia/Tokyo" },
    ...{ limit: 1, offset: 2, seriesLimit: 3, seriesOffset: 2 ** 31 - 1 },
    place: { offset: 17, length: text.length },
  });
});

it.each([
  ["show retention policies on db", { what: "retention policies", database: "db" }],
  ["SHOW MEASUREMENTS WITH MEASUREMENT =~ /(?i)a/ LIMIT 5", { sources: [{ name: { source: "(?i)a" } }], limit: 5 }],
  ["SHOW TAG VALUES FROM a, b WITH KEY IN (c, d)", { withKey: { keys: ["c", "d"], isNegated: false } }],
  ["SHOW TAG VALUES WITH KEY !~ /c/ WHERE d = 'e'", { withKey: { keys: { source: "c" }, isNegated: true } }],
  ["SHOW TAG KEYS SLIMIT 1", { what: "tag keys", seriesLimit: 1 }],
  ["CREATE DATABASE a WITH DURATION INF REPLICATION 1 SHARD DURATION 1d NAME b", { name: "a", policy: "b" }],
  ["ALTER RETENTION POLICY default ON a DEFAULT DURATION 1u", { options: { duration: 1000n }, isDefault: true }],
  ["SELECT a INTO b..:MEASUREMENT FROM c", { target: { database: "b", policy: undefined, name: undefined } }],
  ["SELECT a INTO b.c FROM d", { target: { database: undefined, policy: "b", name: "c" } }],
  ["SHOW CONTINUOUS QUERIES", { kind: "showContinuousQueries" }],
  ["REVOKE ALL PRIVILEGES FROM a", { kind: "revoke", database: undefined, user: "a" }],
])("reads %s", (text, statement) => expect(parse(text)).toMatchObject([statement]));

it.each([
  ["SELECT a FROM m WHERE GROUP BY b", "found GROUP, expected identifier, string, number, bool at line 1, char 23"],
  ["SELECT a\r\n  FROM '🌡' x", "found 🌡, expected identifier at line 2, char 8"],
  ['SELECT "🌡" b', "found b, expected FROM at line 1, char 12"],
  ["SELECT mean (a) FROM m", "found (, expected FROM at line 1, char 13"],
  ["SELECT a FROM m SELECT", "found SELECT, expected ; at line 1, char 17"],
  ["SELECT name FROM m", "found NAME, expected identifier"],
  ["SELECT a > 1 FROM m", "invalid operator > in SELECT clause"],
  ["SELECT a FROM m WHERE b =~ 'c'", "found c, expected regex"],
  ["SELECT a FROM /(?=b)/", "has look-around (?=…), which is not supported at line 1, char 15"],
  ["SELECT a FROM /b", "the closing / is missing"],
  ["SELECT 'a\n' FROM m", "the closing ' is missing on this line at line 1, char 8"],
  [String.raw`SELECT "a\b" FROM m`, "bad escape"],
  ["SELECT a FROM b.c.d.e", "too many segments"],
  ["SELECT a FROM m WHERE time > 1y", "invalid duration 1y"],
  ["SELECT a FROM m WHERE time > 99999w", "overflowed duration"],
  ["SELECT a FROM m WHERE $timeFilter", "missing parameter: timeFilter at line 1, char 23"],
  ["SELECT a FROM m ORDER BY a", "only ORDER BY time"],
  ["SELECT a FROM m fill(b)", "in fill()"],
  ["SELECT a FROM m tz('Mars')", "unable to find time zone Mars"],
  ["SHOW FIELD KEYS WHERE a = 'b'", "found WHERE, expected ;"],
  ['from(bucket: "a") |> range(start: -1h)', "Flux is not supported"],
])("refuses %j", (text, message) => expect(() => parse(text)).toThrow(message));

it.each([
  ...["CREATE SUBSCRIPTION", "DROP SUBSCRIPTION", "DROP SHARD"],
  ...["DIAGNOSTICS", "SHARD GROUPS", "SHARDS", "STATS", "SUBSCRIPTIONS"].map((subject) => `SHOW ${subject}`),
])("names %s and what to use instead", (name) => {
  const message = expect.stringMatching(new RegExp(`^${name} is not supported in InfluxQL: \\w`));
  expect(parse(`SHOW DATABASES; ${name} x`)).toMatchObject([{ kind: "show" }, { kind: "refused", message }]);
});

it.each([
  "CREATE USER a 'hunter2'",
  'CREATE USER a WITH PASSWORD"hunter2"',
  "CREATE USER a WITH PASSWORD x;hunter2",
  "CREATE USR a WITH PASSWORD 'hunter2'",
  "SET PASSWORD FOR a = 'hunter2",
  "SET PASSWORD $hunter2",
  "SELECT 'a; CREATE USER a WITH PASSWORD 'hunter2'",
])("does not repeat the password of %s", (text) => {
  let outcome: unknown;
  try {
    outcome = parse(text);
  } catch (error) {
    outcome = String(error);
  }
  expect(JSON.stringify(outcome)).toMatch(/^(?!.*hunter2).*(?:refused|error parsing query)/);
});

describe("a thousand hosts", () => {
  const hosts = Array.from({ length: 1000 }, (_, at) => `web-${at}.lan`);
  const list = hosts.map((host) => host.replaceAll(/[-.]/g, "\\$&")).join("|");
  const samples = ["web-0.lan", "web-999.lan", "web-1000.lan", "web-1xlan", "a web-500.lan", "WEB-7.LAN", ""];

  it("as a chain of OR give a shallow tree", () => {
    const tree = where(hosts.map((host) => `host = '${host}'`).join(" OR "));
    expect(depthOf(tree)).toBe(11);
    expect([...samples.slice(2), ...hosts].filter(testOf(tree))).toEqual(hosts);
  });

  it.each([
    ["=~", "^(", ")$", ""],
    ["!~", "^(", ")$", ""],
    ["=~", "(", ")", ""],
    ["!~", "^(?:", ").*", "i"],
  ])("as the pattern %s /%s…%s/%s match the same names", (operator, before, after, flags) => {
    const source = before + list + after;
    const tree = where(`host ${operator} /${flags && "(?i)"}${source}/`);
    const wanted = samples.filter((host) => new RegExp(source, flags).test(host) === (operator === "=~"));
    expect(samples.filter(testOf(tree))).toEqual(wanted);
  });

  const some = hosts.slice(900).join("|");

  it.each([
    `^(${some})$`,
    `^a |${some}|^$`,
    `^((${some}|web-1.lan)|[|(]x\\))?$`,
    `^(a |b )?(?:${some}|web-[0-5]{3}\\.(lan|wan))$`,
    `^(${some}|a )(${some}|web-500.lan)`,
    `^(x{400}|y{400}|z{400}|web-0.lan)$`,
  ])("match in any alternatives %#", (source) => {
    const all = [...samples, ...hosts.slice(890)];
    expect(all.filter(testOf(where(`host =~ /${source}/`)))).toEqual(
      all.filter((text) => new RegExp(source).test(text)),
    );
  });

  it("keep flags for the alternatives that follow them", () => {
    const matches = testOf(where(`host =~ /^(${some}|(?i)x|y)$/`));
    expect(["Y", "WEB-900.LAN", "web-900.lan"].map(matches)).toEqual([true, false, true]);
  });

  it.each([`(${list})+`, `((${list})a){2}`, `(${list})(?i)*`, `(${list}`, `(${some})`.repeat(6)])(
    "in a pattern %# that cannot be split are refused",
    (text) => {
      expect(() => where(`host =~ /${text}/`)).toThrow("more than 1000 characters");
    },
  );
});

it("has the limits of SQL on nesting and size", () => {
  const nested = (levels: number) => `${"(".repeat(levels)}a${")".repeat(levels)}`;
  expect(textOf(where(nested(200)))).toBe("a");
  expect(() => where(nested(201))).toThrow("nested deeper than 200 levels");
  expect(() => parse("SELECT a FROM (".repeat(202))).toThrow("nested deeper than 200 levels");
  expect(depthOf(where(`a${" + a".repeat(1000)}`))).toBe(1000);
  expect(() => where(`a${" + a".repeat(1001)}`)).toThrow("nested deeper than 1000 levels");
  const names = Array.from({ length: 1001 }, (_, at) => `t${at}`);
  expect(() => where(names.join(" = 1 OR "))).toThrow("more than 1000 different tags and fields");
  expect(() => parse(`SELECT a FROM m GROUP BY ${names}`)).toThrow("more than 1000 items");
  expect(() => where(`${"a>1 OR ".repeat(10_000)}a>1`)).toThrow("more than 10000 operators");
  expect(depthOf(where(`a=~/^(${"b|".repeat(10_000)}b)$/`))).toBe(15);
  expect(() => parse(" ".repeat(2 ** 20 + 1))).toThrow("the limit is 1048576");
  const params = JSON.stringify({ a: "a".repeat(100_000) });
  expect(() => where(`f(${"$a, ".repeat(11)}1)`, params)).toThrow("with its parameters");
});
