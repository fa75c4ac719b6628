import { asRingtideError, assert, plainNode, printable, RingtideError, tagNode } from "@ringtide/common";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ODD_NAME } from "../../../test/support/odd-names.ts";
import { oneLine, type ParsedStatement, parse, parseStored, type Statement, splitStatements } from "../src/index.ts";
import { errorOf, MS, runs, syntaxOf, tree } from "./helpers.ts";

const NODE = fc.oneof(
  ODD_NAME.map(plainNode),
  ODD_NAME.map((value) => tagNode("d", value)),
  fc.constant(plainNode("\\t\n\\")),
);
const PATH = fc.array(NODE, { minLength: 1, maxLength: 3 }).map((nodes) => `root.db.${nodes.join(".")}`);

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
    [`GRANT USER ann PRIVILEGES READ_TIMESERIES ON ${typed}`, { paths: [path] }],
  ];
}

describe("a printed path", () => {
  it("means the same path in statements, in scripts and in the shell's history", () => {
    fc.assert(
      fc.property(PATH, fc.boolean(), (path, isFromTerminal) => {
        const uses = usesOf(isFromTerminal ? printable(path) : path, path);
        const texts = uses.map(([sql]) => sql);
        // After dashes and a space, a semicolon must end its line.
        for (const separator of path.endsWith("--") ? [";\n"] : [";\n", "; "])
          expect(splitStatements(`${texts.join(separator)};`)).toEqual({ statements: texts, rest: "" });
        for (const [sql, expected] of uses)
          for (const text of new Set([sql, oneLine(sql)])) expect(tree(text), text).toMatchObject(expected);
      }),
      {
        ...runs(100),
        examples: [
          ["root.db.d:\u30005--.v", false],
          ["root.db.d:\u00a0+", false],
          ["root.db.a--", false],
          ["root.db.a&&b", false],
          [`root.db.${"5".repeat(300)}--b`, false],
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

it.each(["a--b", "a--", "a&&b", "a--.v", "a\u00a0b", "a\u3000", "d:a&&b.v", "d.--v", '"a b".c--d'])(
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
    "DELETE--x\nFROM root.a -- old rows; it's fine\nWHERE time < now()-1d--c",
    "DELETE FROM root.a WHERE time < now()-1d",
  ],
  ['DELETE FROM root."a"--b', 'DELETE FROM root."a"'],
  ["DELETE FROM root.a /* old */WHERE time<5&&time>1", "DELETE FROM root.a WHERE time < 5 AND time > 1"],
  ["DELETE\u00a0FROM\u00a0root.a\u00a0", "DELETE FROM root.a"],
  ["/* c */ COUNT\u00a0DEVICES\u00a0root.a", "COUNT DEVICES root.a"],
  ["SELECT *--all\nFROM root.a/* c */WHERE a=true--c", "SELECT * FROM root.a WHERE a = true"],
])("%j has comments, operators and spaces outside names", (sql, plain) => {
  expect(tree(sql)).toEqual(tree(plain));
  expect(splitStatements(`${sql}\n;`)).toMatchObject({ statements: [expect.any(String)], rest: "" });
});

it.each([
  "DELETE FROM root.x.d:a--b.v WHER time < 5",
  "DELETE FROM root.x.a--b WHER time < 5",
  "DELETE FROM root.x.a-- WHER time < 5",
  "DELETE FROM root.x.a--old rows",
  "DELETE FROM root.x.a-- 2 days\nWHERE time < 5",
  "DELETE FROM root.x.a--, root.x.b",
  "DELETE FROM root.x.a-- , root.x.b",
  "DELETE FROM root.x.path:/*log*/ WHERE time < 5",
  "DELETE FROM root.x.path:/* WHERE t = '*/ --'",
  "DELETE FROM\u00a0root.x.a\u00a0--b WHERE time < 5",
  "DELETE FROM root.x.a\u3000WHERE time < 5",
  "DELETE FROM root.x.a WHERE broken-- OR v > 0",
  "DELETE FROM root.x.a WHERE NOT broken&&time < 5",
  "DELETE FROM root.x.d:a-- without a doubt",
  "DROP DATABASE root.a--b.c d",
  "GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.a--, root.b",
  "ALTER USER ann SET PASSWORD secret--new",
  "SELECT v FROM root.x.d:a--b LIMT 5",
])("%j is rejected, and does not run on another path", (sql) => {
  const { code, message } = errorOf(() => parse(sql, MS));
  expect(code).toBe("SQL_SYNTAX");
  expect(message).toContain("space before a comment");
});

it.each([
  "SELECT a FROM root.a-- LIMIT 1; DELETE FROM root.a",
  "SELECT a FROM root.a-- ; DELETE FROM root.a",
  "SELECT a FROM root.a--not now; DELETE FROM root.a; DELETE FROM root.b",
])("the deletion that %j may have commented out does not run", (line) => {
  expect(splitStatements(`${line};\nSHOW USERS;`).statements).toEqual([line, "SHOW USERS"]);
  expect(errorOf(() => parse(line, MS)).code).toBe("SQL_SYNTAX");
});

it("text that touches a path never makes a deletion reach more than that path or its longer name", () => {
  const pieces = ["--", "-- ", "/*", "*/", "&&", "\u00a0", " ", "\n", ",", ";", "old", "'", "root.b", "WHERE v = 1"];
  const rest = fc.array(fc.constantFrom(...pieces), { maxLength: 4 }).map((chosen) => chosen.join(""));
  fc.assert(
    fc.property(fc.constantFrom("--", "-- ", "/*", "&&", "\u00a0"), rest, (mark, text) => {
      const sql = `DELETE FROM root.a${mark}${text} WHERE time < 5`;
      let statement: Statement;
      try {
        statement = parse(sql, MS);
      } catch (error) {
        expect(error).toBeInstanceOf(RingtideError);
        return;
      }
      assert(statement.kind === "deleteData", "the statement is a deletion");
      const paths = statement.paths.map((path) => path.text);
      expect(paths[0]?.startsWith(`root.a${mark.trimEnd()}`) && paths[0] !== "root.a", sql).toBe(true);
      if (mark === "-- ") expect(paths, sql).toHaveLength(1);
    }),
    runs(1000),
  );
});

it.each([
  ["DELETE FROM root.x.a--;", { paths: ["root.x.a--"] }],
  ["DELETE FROM root.x.a-- WHERE time < 5", { paths: ["root.x.a--"], to: { value: 4n } }],
  ["DELETE FROM root.x.`a--`, root.x.b WHERE time < 5", { paths: ["root.x.a--", "root.x.b"], to: { value: 4n } }],
  ["DELETE FROM root.x.d:-- WHERE time < 5", { paths: ["root.x.d:--"], to: { value: 4n } }],
  ["SELECT v FROM root.x.a--, root.x.d:a-- LIMIT 7", { from: ["root.x.a--", "root.x.d:a--"], limit: 7 }],
  ["SELECT a--, abs(b--) FROM root.x", { items: [{ expression: "a--" }, { expression: ["abs", "b--"] }] }],
  ["SET TTL TO root.x.d:a-- 30d", { path: "root.x.d:a--" }],
  ["INSERT INTO root.x.d:a-- (time, v) VALUES (1, 1)", { device: "root.x.d:a--" }],
])("%j has a name that ends in dashes", (sql, expected) => {
  expect(tree(sql)).toMatchObject(expected);
});

it("a name that could end in a comment gets a note", () => {
  expect(parse("SELECT v FROM root.a-- ALIGN BY DEVICE", MS).ambiguity?.note).toContain("was read as one name");
});

describe("a stored statement", () => {
  const query = (from: string, where = "v > 0") =>
    `CREATE CQ q BEGIN SELECT max(v) INTO root.o.d(v) FROM ${from} WHERE ${where} GROUP BY time(1h) END`;
  const alert = (on: string) => `CREATE ALERT a ON ${on} WHEN max(v) > 1 OVER 1m`;
  const withoutPlaces = (statement: Statement) =>
    JSON.stringify(statement, (key, value: unknown) =>
      key === "place" ? undefined : typeof value === "bigint" ? String(value) : value,
    );

  it.each([
    [query("root.a--b\n"), false, query("root.a")],
    [query("root.a\u3000", "a&&b"), false, query("root.a", "a AND b")],
    [query("root.a--b", "a&&b"), true, query("root.`a--b`", "a AND b")],
    [query("root.a--b, root.c-- the source\n"), true, query("root.`a--b`, root.c")],
    [query("root.a--, root.b\n"), true, query("root.`a--`, root.b")],
    [query("root.a\u00a0b"), true, query("root.`a\u00a0b`")],
    [alert("root.a--the hall\n"), true, alert("root.a")],
    [alert("root.d:a--b\n"), true, alert("root.`d:a--b`")],
  ])("%j keeps the meaning that its release gave it", (sql, hasWholeNames, plain) => {
    expect(withoutPlaces(parseStored(sql, MS, hasWholeNames))).toEqual(withoutPlaces(parse(plain, MS)));
  });

  it("is created only if it will mean what it means now", () => {
    fc.assert(
      fc.property(PATH, fc.constantFrom(query, alert), fc.constantFrom("", "\n"), (path, form, end) => {
        const sql = form(path + end);
        let typed: ParsedStatement;
        try {
          typed = parse(sql, MS);
        } catch (error) {
          expect(asRingtideError(error).message).toContain("put the name in backquotes");
          return;
        }
        const { ambiguity, ...statement } = typed;
        expect(parseStored(sql, MS, form === alert || ambiguity?.hint !== undefined)).toEqual(statement);
      }),
      runs(100),
    );
    expect(errorOf(() => parse(query("root.a", "a&&b"), MS)).message).toContain("where the name 'a&&b' ends");
  });
});

it("says how it read a name inside an expression that fails", () => {
  expect(errorOf(() => parse("SELECT a FROM root.d WHERE a<b&&b>0", MS)).message).toContain("'b&&b' was read as one");
});
