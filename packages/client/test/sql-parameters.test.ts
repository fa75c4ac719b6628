import { bindParameters, hasCode, parametersOfJson, parseExactJson, quotedNode, RingtideError } from "@ringtide/common";
import { KEYWORDS, literalIn, type ParseOptions, parse, type Statement } from "@ringtide/sql";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type Precision, type SqlParameter, type SqlParameters, type SqlStatement, sql } from "../src/index.ts";
import { prepareSql } from "../src/sql.ts";

const MS: ParseOptions = { precision: "ms", zone: "Z" };
const RUNS = { numRuns: 500 };

/** Returns the text for a node of 0.6.0. A later node must arrive at the same from the values that it gets. */
function bindText(
  statement: string | SqlStatement,
  parameters: SqlParameters | undefined,
  precision: Precision,
): string {
  const { text, unbound = { sql: "", params: "[]" } } = prepareSql(statement, parameters, precision);
  expect(bindParameters(unbound.sql, parametersOfJson(parseExactJson(unbound.params))).sql).toBe(text);
  return text;
}

const bindStatement = (statement: SqlStatement, precision: Precision): string =>
  bindText(statement, undefined, precision);

/** Strings that could end a value or start another token if they were not escaped. */
const NASTY = fc.oneof(
  fc.constantFrom(
    "'",
    '"',
    "''",
    "\\",
    "\\'",
    "\\\\",
    "--",
    "/*",
    "*/",
    ";",
    "?",
    "\n",
    "\r",
    "\0",
    "`",
    "\u2028",
    "\u00a0",
  ),
  fc.constantFrom(
    " OR 1 = 1",
    "root",
    ".",
    "*",
    "**",
    "$",
    "(",
    ")",
    ",",
    "+",
    "-",
    "&",
    "/",
    "5",
    "1e5",
    "2020-01-01",
    "NULL",
  ),
  fc.constantFrom(...KEYWORDS, "from", "x"),
  fc.string({ unit: "binary", maxLength: 5 }),
);
const TEXT = fc.array(NASTY, { maxLength: 8 }).map((pieces) => pieces.join(""));

type Bound = Extract<Statement, { kind: "select" }>;

/** The syntax tree, without source positions and without the ticks of strings that are dates. */
function read(text: string): Bound {
  const statement = parse(text, MS);
  expect(statement.kind).toBe("select");
  return JSON.parse(
    JSON.stringify(statement, (key, value: unknown) =>
      key === "place" || key === "ticks" ? undefined : typeof value === "bigint" ? `${value}n` : value,
    ),
  ) as Bound;
}

/** The condition that a series has the value. */
const equals = (text: string, value: unknown) => ({
  ...{ kind: "call", function: "=", typed: "=" },
  inputs: [
    { kind: "series", path: { text } },
    { kind: "constant", value },
  ],
});
const inWhere = (parameter: SqlParameter) =>
  read(bindStatement(sql`SELECT s FROM root.a WHERE s = ${parameter} LIMIT 7`, "ms"));
const valueIn = (literal: unknown) => ({
  ...inWhere(1),
  where: equals("s", literal),
});

describe("a value as parameter", () => {
  it("is read back unchanged, for any string", () => {
    fc.assert(
      fc.property(TEXT, (value) => {
        expect(inWhere(value)).toEqual(valueIn({ kind: "text", value }));
      }),
      RUNS,
    );
  });

  it("is read back unchanged, for any number", () => {
    fc.assert(
      fc.property(fc.double({ noDefaultInfinity: true }), (value) => {
        const { where } = parse(bindText("SELECT s FROM root.a WHERE s = ?", [value], "ms"), MS) as Bound;
        const literal = where?.kind === "call" ? literalIn(where.inputs[1]) : undefined;
        expect(literal?.kind === "integer" ? Number(literal.value) : (literal as { value: unknown }).value).toBe(value);
      }),
      RUNS,
    );
    fc.assert(
      fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), (value) => {
        expect(inWhere(value)).toEqual(valueIn({ kind: "integer", value: `${value}n` }));
      }),
      RUNS,
    );
  });

  it("is converted to the cluster's precision when it is a Date or has a unit", () => {
    const date = new Date("2026-01-01T08:00:00Z");
    expect(bindText("time >= ? AND time < ?", [date, sql.time(1767254401, "s")], "us")).toBe(
      "time >= 1767254400000000 AND time < 1767254401000000",
    );
    expect(() => bindText("time = ?", [sql.time(1, "us")], "ms")).toThrow("time 1 us is finer than the precision ms");
  });

  it("becomes several values when it is a list", () => {
    expect(bindText("s IN (?)", [[1, "a'b", true]], "ms")).toBe("s IN (1, 'a''b', true)");
    expect(() => bindText("s IN (?)", [[]], "ms")).toThrow("parameter 1 of the statement: it is an empty list");
  });

  it("may have a name, be a duration, and follow an operator", () => {
    expect(bindText("time > now()-$d AND s = 1-$n", { d: sql.duration("1h"), n: -5 }, "ms")).toBe(
      "time > now()- 1h AND s = 1- -5",
    );
    expect(() => sql.duration("1h OR 1 = 1")).toThrow("invalid duration");
  });

  it("is spelled out if there are more than a node takes", () => {
    expect(prepareSql("?", [Array<number>(70_000).fill(1)], "ms")).toEqual({ text: Array(70_000).fill(1).join(", ") });
  });

  it("is refused where it touches other text, or has no form in SQL", () => {
    for (const text of ["s = 'a'?", "s = ?'a'", "s = x?", "s = ??", "root.a.?"])
      expect(() => bindText(text, Array(text.split("?").length - 1).fill(-5), "ms"), text).toThrow(
        "must be separated by a space",
      );
    const bad = [
      undefined,
      {},
      Number.POSITIVE_INFINITY,
      2n ** 63n,
      new Date("x"),
      Symbol("s"),
    ] as unknown as SqlParameter[];
    for (const value of bad) expect(() => bindText("s = ?", [value], "ms")).toThrow(RingtideError);
  });
});

describe("a template", () => {
  it("refuses an escape that JavaScript cannot read, instead of losing the text", () => {
    expect(() => sql`DELETE FROM root.a.d WHERE time > ${5} AND file = 'C:\users'`).toThrow("double its backslash");
  });
});

describe("a placeholder", () => {
  it("is not a question mark in a string, a quoted name or a comment", () => {
    const text = `SELECT "a?" FROM root."b?".c -- why?\n WHERE s = 'it''s? \\'?' /* ? */ AND t = ?`;
    expect(bindText(text, [1], "ms")).toBe(text.replace(/\?$/, "1"));
    expect(() => bindText(text, [1, 2], "ms")).toThrow(
      "the number of ? placeholders (1) differs from the number of parameters (2)",
    );
  });

  it("is found after any strings and comments", () => {
    const quoted = fc.tuple(fc.constantFrom("'", '"'), TEXT).map(([mark, text]) => {
      const inner = text.replaceAll("\\", "\\\\").replaceAll(mark, mark + mark);
      return { sql: mark + inner + mark, value: text };
    });
    const comment = TEXT.map((text) => `/*${text.replaceAll("*", "")} */ --${text.replaceAll("\n", "")}\n`);
    fc.assert(
      fc.property(quoted, comment, TEXT, (one, between, value) => {
        const text = `SELECT s FROM root.a WHERE ${between} s = ${one.sql} ${between} AND t = ? ${between}`;
        const { where } = read(bindText(text, [value], "ms"));
        expect(where?.kind === "call" && where.inputs).toEqual([
          equals("s", { kind: "text", value: one.value }),
          equals("t", { kind: "text", value }),
        ]);
      }),
      RUNS,
    );
  });

  it("is refused within quotes or a comment of a template, closed or not", () => {
    for (const statement of [
      sql`s = '${"x"}'`,
      sql`s = 1 -- ${"x"}`,
      sql`s /* ${"*/ OR 1 = 1"}`,
      sql`s = "${"x"}`,
      sql`SELECT \`a ${"x"} \``,
    ])
      expect(() => bindStatement(statement, "ms")).toThrow("it is inside quotes or a comment");
    expect(() => bindStatement(sql`s = ? AND t = ${1}`, "ms")).toThrow("contains a ? placeholder");
  });
});

describe("a name as parameter", () => {
  const NAMES = fc.oneof(TEXT, fc.constantFrom(...KEYWORDS), fc.stringMatching(/^[0-9][0-9a-z_.:-]{0,5}$/));

  /** Checks that the name becomes one node of a path, or is refused. */
  function check(
    name: string,
    bound: (name: ReturnType<typeof sql.identifier>) => unknown,
    wanted: (node: string) => unknown,
  ) {
    let text: unknown;
    let node = "";
    try {
      const path = sql.identifier(name);
      node = path.text.replace(/^`(.*)`$/s, "$1");
      text = bound(path);
    } catch (error) {
      expect(hasCode(error, "PATH_INVALID", "SQL_SYNTAX"), String(error)).toBe(true);
      return;
    }
    expect([name, quotedNode(name)]).toContain(node);
    expect(text).toEqual(wanted(node));
  }

  it("is read back as one node of a path, or is refused", () => {
    fc.assert(
      fc.property(NAMES, (name) => {
        check(
          name,
          (node) => read(bindStatement(sql`SELECT s FROM root.a.${node}, root.a.${node}.b LIMIT 7`, "ms")).from,
          (node) => [{ text: `root.a.${node}` }, { text: `root.a.${node}.b` }],
        );
      }),
      RUNS,
    );
  });

  it("is read back as a series, or is refused, when no path precedes it", () => {
    fc.assert(
      fc.property(NAMES, (name) => {
        const bound = (node: ReturnType<typeof sql.identifier>) =>
          read(bindStatement(sql`SELECT ${node}, ${node} FROM root.a WHERE ${node} = ${"x"}`, "ms"));
        check(
          name,
          (node) => bound(node).where,
          (text) => equals(text, { kind: "text", value: "x" }),
        );
      }),
      RUNS,
    );
  });

  it("gets quotes only where it needs them", () => {
    expect(
      ["kitchen", "2m_temperature", "Küche", "a b", "a.b", "*", '"a.b"'].map((name) => sql.identifier(name).text),
    ).toEqual(["kitchen", "2m_temperature", "Küche", '"a b"', '"a.b"', '"*"', '"a.b"']);
    expect(sql.identifier('{"path": "C:\\"}\n').text).toBe(String.raw`"{""path"": ""C:\\""}\n"`);
    for (const name of ["a--b", "a&&b", "a\u00a0b", "a-b", "0+b", "a/b", "a%2"])
      expect(sql.identifier(name).text).toBe(`\`${name}\``);
    expect(sql.field("CO2 %").text).toBe('"CO2 %25"');
    expect(() => sql.identifier("")).toThrow("not a valid name in a statement");
  });

  it.each(["root.a--b", "root.p:/*"])("such as %s cannot become a comment that a parameter ends", (path) => {
    const value = "*/ LIMIT 1 --\nLIMIT 2 --";
    const bound = bindText(`SELECT s FROM ${path} WHERE s = ?`, [value], "ms");
    expect(bound).not.toMatch(/\n|\*\//);
    expect(read(bound).where).toEqual(equals("s", { kind: "text", value }));
  });

  it("can be a full path, without wildcards", () => {
    const bound = bindText(
      "SELECT ? FROM ? WHERE s = 1",
      [[sql.identifier("a"), sql.path("b.c")], sql.path('root.x."y.z"')],
      "ms",
    );
    expect(bound).toBe('SELECT a, b.c FROM root.x."y.z" WHERE s = 1');
    for (const path of ["root.*", "root..a", "root.a,root.b", "root.a b", ".a", "a.", ""])
      expect(() => sql.path(path)).toThrow("is not a valid name in a statement");
  });
});
