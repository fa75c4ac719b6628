import { type BoundSql, bindParameters, parametersOfJson, parseExactJson, SqlValue } from "@ringtide/common";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { scan } from "../src/grammar/scan.ts";
import { KEYWORDS, type ParseOptions, PreparedSelects, parse, splitText } from "../src/index.ts";

const MS: ParseOptions = { precision: "ms", zone: "Z", checksTimes: true };

const bind = (sql: string, params: string): BoundSql => bindParameters(sql, parametersOfJson(parseExactJson(params)));
const treeOf = ({ sql, bound }: BoundSql) => parse(sql, { ...MS, bound });

function withoutPlaces(tree: object): string {
  return JSON.stringify(tree, (key, value: unknown) =>
    key === "place" ? undefined : typeof value === "bigint" ? `${value}n` : value,
  );
}

it.for([
  ["SELECT $f FROM root.a", '{"f": [{"field": "Load (%)"}, {"field": "rh%"}]}', '"Load (%25)", `rh%25`'],
  ["SELECT v FROM root.** WHERE TAGS(site) = $s", '{"s": "o\'x", "unused": 1}', "TAGS(site) = 'o''x'"],
  ["SELECT v FROM root.** WHERE TAGS(site) IN ($s)", '{"s": ["a", "b"]}', "IN ('a', 'b')"],
  [
    "SELECT v FROM root.a WHERE time >= $t+$d",
    '{"t": {"time": "2026-01-31 08:00:00.5+01:00"}, "d": {"duration": "1h"}}',
    "2026-01-31T08:00:00.5+01:00 + 1h",
  ],
  ["SELECT avg(v) FROM root.a WHERE time > now()-$d GROUP BY ([0, 9), $d)", '{"d": {"duration": "5ms"}}', "9), 5ms)"],
  ["SELECT v -? FROM root.a WHERE v IN (?) LIMIT ?", "[-5, [1, -2.5], 7]", "v - -5 FROM"],
  [
    "SELECT $v FROM $p.$d.** WHERE $v > 0",
    '{"v": {"identifier": "PM2.5"}, "p": {"path": "root.a"}, "d": {"identifier": "a-b"}}',
    'SELECT "PM2.5" FROM root.a.`a-b`.**',
  ],
  [
    "SELECT $a FROM root.a",
    '{"a": [{"identifier": "from"}, {"identifier": "5"}, {"identifier": "root"}]}',
    "`from`, `5`, `root`",
  ],
  [
    "INSERT INTO root.a(time, a, b, c, d, e, f) VALUES (?)",
    '[[1, 5.0, 9007199254740993, null, true, {"blob": "cafe"}, {"float": "NaN"}]]',
    "(1, 5.0, 9007199254740993, NULL, true, X'cafe', NaN)",
  ],
  ["SELECT `$a`, \"$b\" FROM root.a WHERE s = '$c' /* $d */ AND t = $é", '{"é": 1}', "'$c' /* $d */ AND t = 1"],
  [
    "CREATE CQ c BEGIN SELECT avg($v) INTO root.b.$v FROM root.a GROUP BY ($d) END",
    '{"v": {"identifier": "a b"}, "d": {"duration": "1h"}}',
    'avg("a b") INTO root.b."a b"',
  ],
] as const)("binds %s as its literals would be read", ([sql, params, shown]) => {
  const bound = bind(sql, params);
  expect(bound.sql).toContain(shown);
  expect(withoutPlaces(treeOf(bound))).toBe(withoutPlaces(parse(bound.sql, MS)));
});

describe("a value", () => {
  const PIECES = fc.constantFrom(
    "'",
    '"',
    "`",
    "\\",
    "--",
    "/*",
    "*/",
    "\n",
    ";",
    "?",
    "$s",
    ".",
    "*",
    " ",
    "\u00a0",
    ...KEYWORDS,
  );
  const TEXT = fc.array(PIECES, { minLength: 1, maxLength: 6 }).map((pieces) => pieces.join(""));

  it("cannot change the tokens around it", () => {
    const tokensWith = (text: string): string[] => {
      const values = new Map([
        ["s", new SqlValue("string", text)],
        ["n", new SqlValue("identifier", text)],
      ]);
      const { sql, bound } = bindParameters("SELECT a.$n FROM root.p:/*.$n WHERE s = $s AND a.$n = $s LIMIT 7", values);
      return scan(sql, { bound }).tokens.map(({ tokenType }) => tokenType.name);
    };
    const usual = tokensWith("x");
    fc.assert(
      fc.property(TEXT, (text) => {
        fc.pre(!text.includes("*/"));
        expect(tokensWith(text)).toEqual(usual);
      }),
    );
  });

  it("that is a name is never a keyword or a text", () => {
    for (const name of [...KEYWORDS, "a b", "2026-01-01", "5"]) {
      const tree = treeOf(bind("SELECT $n FROM root.a WHERE s = $n", JSON.stringify({ n: { identifier: name } })));
      const series = { kind: "series", path: { text: name === "a b" ? '"a b"' : name } };
      expect(tree, name).toMatchObject({ items: [{ expression: series }], where: { inputs: [{}, series] } });
    }
  });

  it("that is a string is never a name or a duration, and the error says so", () => {
    for (const sql of ["SELECT $s FROM root.a", "SELECT v FROM $s", "SELECT v FROM root.a WHERE time > now() - $s"])
      expect(() => treeOf(bind(sql, '{"s": "1h"}')), sql).toThrow("A string parameter is a text");
  });

  it("is refused if a stored statement would read it otherwise", () => {
    const sql = "CREATE CQ c BEGIN SELECT count(v) INTO root.b.v FROM root.a WHERE s = $n GROUP BY (1h) END";
    expect(() => treeOf(bind(sql, '{"n": {"identifier": "a b"}}'))).toThrow(
      "a stored statement would read a parameter",
    );
  });
});

it.for([
  ["s = $a", "{}", "parameter $a of the statement: it has no value"],
  ["s = '$a'", '{"a": "x"}', "parameters need no quotes"],
  ['s = "$a"', '{"a": "x"}', "parameters need no quotes"],
  ["s = $constructor", "{}", "it has no value"],
  ["s = ?", '{"a": 1}', "needs its parameters as an array"],
  ["s = ?", "[]", "the number of ? placeholders (1)"],
  ["s = $a", "5", "params must be a JSON object"],
  ["s IN ($a)", '{"a": []}', "it is an empty list"],
  ["s IN ($a)", '{"a": [[1]]}', "a list cannot contain a list"],
  ["root.a.$a", '{"a": "x"}', "for part of a path, pass an identifier or a path"],
  ["root.host:$a", '{"a": {"identifier": "x"}}', "must be separated by a space"],
  ["$a", '{"a": {"path": "root.*"}}', "without wildcards"],
  ["$a", '{"a": {"identifier": ""}}', "expected a non-empty string"],
  ["$a", '{"a": {"time": "2026-01-01 OR 1 = 1"}}', "invalid time: use ISO 8601"],
  ["$a", '{"a": {"time": 5}}', "send a plain integer"],
  ["$a", '{"a": {"duration": "1h\\n"}}', "invalid duration"],
  ["$a", '{"a": {"blob": "abc"}}', "invalid blob"],
  ["$a", '{"a": {"integer": 1.5}}', "invalid integer"],
  ["$a", '{"a": 9223372036854775808}', "out of range for INT64"],
  ["$a", '{"a": 1e999}', "does not fit in a DOUBLE"],
  ["$a", '{"a": {"time": "2026-01-01", "path": "a"}}', "exactly one of the keys"],
] as const)("refuses %s with %s", ([sql, params, message]) => {
  expect(() => bind(sql, params)).toThrow(message);
});

it("refuses too many values, and a statement that they make too long", () => {
  expect(() => bind("s IN (?)", JSON.stringify([Array(65_536).fill(1)]))).toThrow("more than 65535 values");
  expect(() => bind("$a ".repeat(100_000), JSON.stringify({ a: "x".repeat(500_000) }))).toThrow("more than 1048576");
});

describe("the cache of trees", () => {
  function cached(prepared: PreparedSelects, { sql, bound }: BoundSql) {
    const text = splitText("", sql, bound);
    if (text === undefined) throw new Error(`${sql} is not cached`);
    const hit = prepared.get(text);
    return { isHit: hit !== undefined, tree: hit ?? prepared.parse(text, { ...MS, bound }) };
  }

  it("serves a statement that is repeated with other values", () => {
    const prepared = new PreparedSelects();
    const hits = ["a", "bb", "ccc", "dddd"].map((s, day) => {
      const params = JSON.stringify({ s, t: { time: `2026-01-0${day + 1}` }, v: { identifier: "v" } });
      const bound = bind("SELECT $v FROM root.** WHERE TAGS(site) = $s AND time > $t", params);
      const { isHit, tree } = cached(prepared, bound);
      expect(tree).toEqual(treeOf(bound));
      return isHit;
    });
    expect(hits).toEqual([false, false, true, true]);
  });

  it("keeps a bound name apart from the same text when it is typed", () => {
    const prepared = new PreparedSelects();
    const bound = bind("SELECT v FROM root.a WHERE s = $n", '{"n": {"identifier": "a b"}}');
    const typed = { sql: bound.sql, bound: [] };
    expect(treeOf(typed)).not.toEqual(treeOf(bound));
    for (const one of [typed, typed, typed, bound, bound, bound, typed])
      expect(cached(prepared, one).tree).toEqual(treeOf(one));
  });
});
