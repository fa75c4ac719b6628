import { describe, expect, it } from "vitest";
import { complete, KEYWORDS, oneLine, parse, splitStatements } from "../src/index.ts";

describe("splitStatements", () => {
  it.each<[string, string[], string]>([
    ["", [], ""],
    [" ;; ;", [], ""],
    ["a; b ;c", ["a", "b"], "c"],
    ["a;\n", ["a"], ""],
    ["a 'x;y' ; b \"x;''y\";", ["a 'x;y'", "b \"x;''y\""], ""],
    ["a 'it''s;' ;b '\\';' ;", ["a 'it''s;'", "b '\\';'"], ""],
    ["a -- x;y'\n;b /* ; ' */;", ["a -- x;y'", "b /* ; ' */"], ""],
    ["-- only a comment;\n", [], ""],
    ["-- note\na;", ["a"], ""],
    ["a; b 'x; y", ["a"], "b 'x; y"],
    ["a; /* b; c", ["a"], "/* b; c"],
    ["a;b /* c;", ["a"], "b /* c;"],
    ["a root.`x;y`; b `it's`.`--``;`;", ["a root.`x;y`", "b `it's`.`--``;`"], ""],
    ["a `x\\`; b `y;\nc `z`;", ["a `x\\`", "b `y", "c `z`"], ""],
    ["root.a-b/c;d", ["root.a-b/c"], "d"],
  ])("%j", (text, statements, rest) => {
    expect(splitStatements(text)).toEqual({ statements, rest });
  });
});

describe("oneLine", () => {
  it.each<[string, string]>([
    ["SHOW DEVICES", "SHOW DEVICES"],
    ["SELECT a,\r\n\t b\nFROM root.c\n", "SELECT a, b FROM root.c"],
    ["SELECT a -- the first\nFROM /* two\n lines */ root.c -- the end", "SELECT a FROM root.c"],
    ["INSERT INTO root.a(t) VALUES ('x  --\ny''\n')", "INSERT INTO root.a(t) VALUES ('x  --\\ny''\\n')"],
    ["SELECT `a--b`, `it's  so`\nFROM root.c", "SELECT `a--b`, `it's  so` FROM root.c"],
    ["SELECT 'open\n", "SELECT 'open\\n"],
  ])("%j", (text, line) => {
    expect(oneLine(text)).toBe(line);
  });

  it("keeps the meaning of the statement", () => {
    const sql = 'INSERT INTO root.a.b(time, s) -- two\nVALUES (1, "a\n\\n\r\nb;"),\n(2, NULL)';
    const places = /"place":\{[^}]*\},?/g;
    const treeOf = (text: string) =>
      JSON.stringify(parse(text, { precision: "ms", zone: "Z" }), (_, value: unknown) =>
        typeof value === "bigint" ? String(value) : value,
      ).replaceAll(places, "");
    expect(treeOf(oneLine(sql))).toBe(treeOf(sql));
  });
});

describe("complete", () => {
  const words = (text: string) => complete(text).keywords;

  it("offers the statements", () => {
    expect(complete("")).toEqual({
      keywords: [
        ...[
          "ALTER",
          "CLEAR",
          "COUNT",
          "CREATE",
          "DEACTIVATE",
          "DELETE",
          "DROP",
          "EXPLAIN",
          "EXPORT",
          "FLUSH",
          "FULL",
          "GRANT",
          "INSERT",
          "KILL",
          "LIST",
          "LOAD",
          "MERGE",
          "PAUSE",
          "PURGE",
          "REASSIGN",
          "REFRESH",
          "RESUME",
          "REVOKE",
          "SELECT",
          "SET",
          "SETTLE",
          "SHOW",
          "TEST",
          "TRACING",
          "UNDO",
          "UNSET",
        ],
      ],
      path: false,
    });
    expect(words("SHOW DEVICES; s")).toEqual(["SELECT", "SET", "SETTLE", "SHOW"]);
  });

  it("completes an unfinished word", () => {
    expect(words("sel")).toEqual(["SELECT"]);
    expect(words("SELECT s1 FR")).toEqual(["FROM"]);
    expect(words("SELECT ma")).toEqual(["max_by(", "max_time(", "max_value("]);
    expect(words("SELECT s1 FROM root.sg WHERE s1 > 5 o")).toEqual(["OFFSET", "OR", "ORDER"]);
  });

  it("says when a path is expected", () => {
    expect(complete("SELECT s1 FROM ")).toEqual({ keywords: [], path: true });
    expect(complete("SELECT s1 FROM root.sg.")).toEqual({ keywords: [], path: true });
    expect(complete("SELECT ")).toMatchObject({ path: true });
    expect(complete("SELECT s1 FROM root.sg WHERE ")).toMatchObject({ path: true });
    expect(complete("DELETE FROM root.a, ")).toMatchObject({ path: true });
    expect(complete("SELECT s1 FROM root.sg LIMIT ")).toEqual({ keywords: [], path: false });
  });

  it("knows the statements about users, in which root can be a name", () => {
    expect(words("GRANT ")).toEqual(expect.arrayContaining(["ALL", "READ", "READ_TIMESERIES", "ROLE", "USER"]));
    expect(complete("GRANT READ ON root.a TO ")).toEqual({ keywords: ["ROLE", "USER"], path: false });
    expect(words("GRANT READ ON root.a TO USER jo ")).toEqual([]);
    expect(complete("CREATE USER ")).toEqual({ keywords: [], path: false });
    expect(words("ALTER USER jo SET ")).toEqual(["PASSWORD"]);
    expect(words("LIST ")).toEqual(["ALL", "PRIVILEGES", "ROLE", "USER"]);
    expect(words("GRANT USER jo PRIVILEGES re")).toEqual([
      "READ",
      "READ_DATA",
      "READ_SCHEMA",
      "READ_TIMESERIES",
      "REVOKE_ROLE_PRIVILEGE",
      "REVOKE_USER_PRIVILEGE",
      "REVOKE_USER_ROLE",
    ]);
    expect(words("GRANT USER jo PRIVILEGES all ")).toEqual(["ON"]);
    expect(complete("REVOKE ROLE r PRIVILEGES all ON ")).toEqual({ keywords: [], path: true });
  });

  it("offers nothing that is not supported, nor inside of strings and comments", () => {
    expect(words("SELECT s1 FROM root.sg WHERE s1 > 5 d")).toEqual([]);
    expect(complete("SELECT 'abc")).toEqual({ keywords: [], path: false });
    expect(complete("SELECT /* ")).toEqual({ keywords: [], path: false });
    expect(complete("SELECT s1 FORM ")).toEqual({ keywords: [], path: false });
  });
});

it("lists the keywords in upper case, each once", () => {
  expect(new Set(KEYWORDS).size).toBe(KEYWORDS.length);
  expect(KEYWORDS).toContain("SELECT");
  for (const word of KEYWORDS) expect(word).toMatch(/^[A-Z0-9_]+$/);
});
