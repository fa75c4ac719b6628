import { plainNode, printable, tagNode } from "@ringtide/common";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ODD_NAME } from "../../../test/support/odd-names.ts";
import { oneLine, parse, splitStatements } from "../src/index.ts";
import { errorOf, MS, runs, syntaxOf, tree } from "./helpers.ts";

const NODE = fc.oneof(
  ODD_NAME.map(plainNode),
  ODD_NAME.map((value) => tagNode("d", value)),
  fc.constant(plainNode("\\t\n\\")),
);
/** Two dashes before a space start a comment. The cases for such paths are below. */
const PATH = fc
  .array(NODE, { minLength: 1, maxLength: 3 })
  .map((nodes) => `root.db.${nodes.join(".")}`.replace(/--$/, "--.v"));

/** Statements with the path as it is typed, and what their trees must have. */
function usesOf(typed: string, path: string): readonly (readonly [string, object])[] {
  return [
    [`DELETE FROM ${typed} WHERE time < 5`, { paths: [path], to: { value: 4n } }],
    [`DELETE FROM ${typed}\nWHERE time < 5`, { paths: [path], to: { value: 4n } }],
    [`DELETE TIMESERIES ${typed}`, { paths: [path] }],
    [`SELECT v FROM ${typed}, ${typed} /* both */ LIMIT 7`, { from: [path, path], limit: 7 }],
    [`SHOW TIMESERIES ${typed} -- it's; one\nLIMIT 7`, { path, limit: 7 }],
    [`INSERT INTO ${typed}(time, v) VALUES (1, 1)`, { device: path }],
    [`CREATE TIMESERIES ${typed} DOUBLE`, { path }],
    [`SET TTL TO ${typed} 1000`, { path }],
  ];
}

function logicalTypeOf(sql: string): object {
  const { ambiguity: _, ...statement } = tree(sql);
  return statement;
}

describe("a printed path", () => {
  it("means the same path in statements, in scripts and in the shell's history", () => {
    fc.assert(
      fc.property(PATH, fc.boolean(), (path, isFromTerminal) => {
        const uses = usesOf(isFromTerminal ? printable(path) : path, path);
        const texts = uses.map(([sql]) => sql);
        expect(splitStatements(`${texts.join("; ")};`)).toEqual({ statements: texts, rest: "" });
        for (const [sql, expected] of uses)
          for (const text of new Set([sql, oneLine(sql)])) expect(tree(text), text).toMatchObject(expected);
      }),
      {
        ...runs(100),
        examples: [
          ["root.db.d:\u30005--.v", false],
          ["root.db.d:\u00a0+", false],
        ],
      },
    );
  });

  it("is the same target of INTO", () => {
    fc.assert(
      fc.property(PATH, (path) => {
        const { into } = tree(`SELECT v INTO ${path}(v) FROM ${path}`) as { into: { devices: { device: string[] }[] } };
        expect(into.devices.map(({ device }) => device.join("."))).toEqual([path]);
      }),
      runs(100),
    );
  });

  it.each(["iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const)("is not cut short for %s", (dialect) => {
    const statement = tree("DELETE FROM root.x.d:a--b.v WHERE time < 5", { ...MS, syntax: syntaxOf(dialect) });
    expect(statement).toMatchObject({ paths: ["root.x.d:a--b.v"], to: { value: 4n } });
  });
});

it.each(["a--b", "a--.v", "a\u00a0b", "a\u3000", "d:a&&b.v", "d.--v", '"a b".c--d'])(
  "%j is a relative name",
  (name) => {
    expect(tree(`SELECT avg(${name}) FROM root.a WHERE ${name} > 1`)).toMatchObject({
      items: [{ expression: ["avg", name] }],
      where: [">", name, {}],
    });
  },
);

it.each(["root.disk.path:/*.used", "root.disk.path:/var/*/*", "root.x.*--b.v"])("%s is a pattern", (pattern) => {
  const sql = `DELETE FROM ${pattern} WHERE time < 5 /* old */`;
  expect(splitStatements(`${sql}; ${sql};`).statements).toEqual([sql, sql]);
  expect(tree(sql)).toMatchObject({ paths: [pattern], to: { value: 4n } });
});

it.each([
  ["DELETE FROM root.a --b\nWHERE time < 5--c", "DELETE FROM root.a WHERE time < 5"],
  [
    "DELETE--x\nFROM root.a-- old rows; it's fine\nWHERE time < now()-1d--c",
    "DELETE FROM root.a WHERE time < now()-1d",
  ],
  ['DELETE FROM root."a"--b', 'DELETE FROM root."a"'],
  ["DELETE FROM root.a/* old */WHERE time<5&&time>1", "DELETE FROM root.a WHERE time < 5 AND time > 1"],
  ["DELETE FROM root.a\u3000WHERE time < 5", "DELETE FROM root.a WHERE time < 5"],
  ["DELETE\u00a0FROM\u00a0root.a\u00a0", "DELETE FROM root.a"],
  ["SELECT s--the sensor's value\nFROM root.a--it's here", "SELECT s FROM root.a"],
  ["SELECT s-- from the kitchen\nFROM root.a\u3000-- all", "SELECT s FROM root.a"],
  ["SELECT *--all\nFROM root.**--all\nALIGN BY DEVICE--each", "SELECT * FROM root.** ALIGN BY DEVICE"],
  ["SELECT a\u00a0+\u00a01 FROM root.a\u00a0LIMIT\u00a05", "SELECT a + 1 FROM root.a LIMIT 5"],
  ["SELECT a&&b FROM root.a WHERE root.a.b&&c=true--c", "SELECT a && b FROM root.a WHERE root.a.b && c = true"],
  ["SELECT a FROM root.a-- WHERE a > 1", "SELECT a FROM root.a"],
  ["SELECT a FROM root.a-- LIMIT 1; DELETE FROM root.a;", "SELECT a FROM root.a"],
  ["SELECT a FROM root.a-- ; DELETE FROM root.a;", "SELECT a FROM root.a"],
  ["SELECT a FROM root.d:a-- in Bob's hall", "SELECT a FROM root.d:a"],
  ["SELECT a-- as before\n, b-- + 1\n, c--\n, d--, e\nFROM root.a", "SELECT a, b, c, d FROM root.a"],
  ["DELETE FROM root.a-- 2 days; no more\nWHERE time < 5", "DELETE FROM root.a WHERE time < 5"],
  ["DELETE FROM root.d:a-- to save space; see above\nWHERE time < 5", "DELETE FROM root.d:a WHERE time < 5"],
])("%j means what it did in 0.4.0", (sql, plain) => {
  expect(logicalTypeOf(sql)).toEqual(logicalTypeOf(plain));
  expect(splitStatements(`${sql}\n;`)).toMatchObject({ statements: [expect.any(String)], rest: "" });
});

it.each([
  "DELETE FROM root.x.d:a--b.v WHER time < 5",
  "DELETE FROM root.x.a--b WHER time < 5",
  "DELETE FROM root.x.a-- WHER time < 5",
  "DELETE FROM root.x.*--b WHERE time < 5",
  "DELETE FROM root.x.d:a--old rows",
  "DELETE FROM root.x.a--, root.x.b",
  "DELETE FROM root.x.path:/*log*/ WHERE time < 5",
  "DELETE FROM root.x.a-- WHERE time < 5",
  "DELETE FROM root.x.a--\nWHERE time < 5",
  "DELETE FROM root.x.a-- \r\nWHERE time < 5",
  "DELETE FROM root.x.a-- -- old rows",
  "DELETE FROM root.x.a-- ;",
  "DELETE FROM root.x.d:a-- without a doubt",
  "DROP DATABASE root.a--b.c d",
  "SELECT v FROM root.x.d:a--b LIMT 5",
])("%j is rejected, and does not run on another path", (sql) => {
  expect(errorOf(() => parse(sql, MS)).code).toBe("SQL_SYNTAX");
});

it.each([
  ["DELETE FROM root.x.a--;", { paths: ["root.x.a--"] }],
  ["DELETE FROM root.x.`a--` WHERE time < 5", { paths: ["root.x.a--"], to: { value: 4n } }],
  ["DELETE FROM root.x.d:-- WHERE time < 5", { paths: ["root.x.d:--"], to: { value: 4n } }],
  ["SELECT v FROM root.x.a--, root.x.d:a-- LIMIT 7", { from: ["root.x.a--", "root.x.d:a--"], limit: 7 }],
  ["SELECT a--, abs(b--) FROM root.x", { items: [{ expression: "a--" }, { expression: ["abs", "b--"] }] }],
  ["SET TTL TO root.x.d:a-- 30d", { path: "root.x.d:a--" }],
  ["INSERT INTO root.x.d:a-- (time, v) VALUES (1, 1)", { device: "root.x.d:a--" }],
])("%j has a name that ends in dashes", (sql, expected) => {
  expect(tree(sql)).toMatchObject(expected);
});

it("a comment that could be the rest of a query gets a note", () => {
  expect(parse("SELECT v FROM root.a-- ALIGN BY DEVICE", MS).ambiguity?.note).toContain("was read as a comment");
});
