import { nameOfNode, splitPath } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ownPath, parse, spelledName } from "../src/index.ts";
import { MS, syntaxOf, tree } from "./helpers.ts";

function statement(sql: string, dialect: DialectName) {
  return parse(sql, { ...MS, syntax: syntaxOf(dialect) });
}

function insertedText(sql: string, dialect: DialectName): unknown {
  const parsed = statement(sql, dialect);
  const [value] = parsed.kind === "insert" ? (parsed.rows[0]?.values ?? []) : [];
  return value?.kind === "text" ? value.value : value;
}

describe("a statement of IoTDB", () => {
  it("keeps backslashes in strings, where its release does", () => {
    const sql = String.raw`INSERT INTO root.a.d(time, s) VALUES (1, 'C:\temp\new')`;
    expect(insertedText(sql, "iotdb-0.12")).toBe(String.raw`C:\temp\new`);
    expect(insertedText(sql, "iotdb-1")).toBe(String.raw`C:\temp\new`);
    expect(insertedText(sql, "iotdb-0.13")).toBe("C:\temp\new");
    const atEnd = "INSERT INTO root.a.d(time, s) VALUES (1, 'it''s in C:\\')";
    expect(insertedText(atEnd, "iotdb-1")).toBe("it's in C:\\");
    expect(insertedText(String.raw`INSERT INTO root.a.d(time, s) VALUES (1, 'a\'b\\c')`, "iotdb-0.12")).toBe(
      String.raw`a\'b\\c`,
    );
  });

  it("returns rows and statistics for TRACING since 0.13, and otherwise explains the query", () => {
    const sql = "TRACING SELECT s FROM root.a.d";
    for (const name of ["iotdb-0.13", "iotdb-1"] as const)
      expect(statement(sql, name)).toMatchObject({ kind: "select", traces: true });
    for (const name of ["iotdb-0.12", "ringtide"] as const)
      expect(statement(sql, name)).toMatchObject({ kind: "explain", analyze: true, select: { kind: "select" } });
  });

  it("may have names in backquotes, but not in 0.12", () => {
    const sql = "SELECT `s-1`, `my ``name` FROM root.`my-dev`.`from` WHERE `s-1` > '`'";
    for (const name of ["ringtide", "iotdb-0.13"] as const)
      expect(tree(sql, { ...MS, syntax: syntaxOf(name) })).toMatchObject({
        items: [{ expression: "s-1" }, { expression: '"my `name"' }],
        from: ["root.my-dev.from"],
      });
    expect(() => statement(sql, "iotdb-0.12")).toThrow(/unexpected character '`'/);
    expect(ownPath("root.`a b`.c")).toBe('root."a b".c');
  });

  it.each(["ringtide", "iotdb-0.13", "iotdb-1"] as const)(
    "has backquotes as characters between double quotes: %s",
    (name) => {
      const sql = 'SELECT "`count`" FROM root.a."`b`".c';
      expect(tree(sql, { ...MS, syntax: syntaxOf(name) })).toMatchObject({
        items: [{ expression: '"`count`"' }],
        from: ['root.a."`b`".c'],
      });
    },
  );

  it("may have any name in backquotes, which do not change a name that needs none", () => {
    const rules = syntaxOf("iotdb-1");
    const names = fc.oneof(
      fc.constantFrom(
        '{"mount":"C:\\\\"}',
        "a\nb",
        '"a"',
        "count",
        "from",
        "root",
        "a--b",
        "/*",
        "a\u00a0b",
        "12",
        "1e5",
      ),
      fc.string({ unit: "binary", minLength: 1, maxLength: 40 }),
    );
    fc.assert(
      fc.property(names, (name) => {
        const quoted = `\`${name.replaceAll("`", "``")}\``;
        const path = ownPath(`root.${quoted}`);
        const [, node = ""] = splitPath(path);
        expect(nameOfNode(node)).toBe(name);
        const sql = `SELECT ${quoted}, d.${quoted}.s FROM ${`root.${quoted}`}, root.b WHERE ${quoted} > 5`;
        expect(tree(sql, { ...MS, syntax: syntaxOf("iotdb-1") })).toMatchObject({
          items: [{ expression: node }, { expression: `d.${node}.s` }],
          from: [path, "root.b"],
          where: [">", node, { value: 5n }],
        });
        // Names in results can be used in statements.
        expect(ownPath(spelledName(path, rules))).toBe(path);
      }),
      { numRuns: 500 },
    );
    expect(
      ["my-dev", "123", "12e4", "a1", "温度", '"a b"'].map((name) => spelledName(`root.${name}.s`, rules)),
    ).toEqual(["root.`my-dev`.s", "root.`123`.s", "root.`12e4`.s", "root.a1.s", "root.温度.s", "root.`a b`.s"]);
  });

  it("keeps the names that Ringtide 0.2 gave to keywords in backquotes, in the clusters that it formed", () => {
    const options = { ...MS, syntax: syntaxOf("iotdb-1"), quotesKeywords: true } as const;
    expect(tree("SELECT `count`, s FROM root.a.`my-dev`.`from`", options)).toMatchObject({
      items: [{ expression: '"count"' }, { expression: "s" }],
      from: ['root.a.my-dev."from"'],
    });
    expect(spelledName('root.a.my-dev."from"', syntaxOf("iotdb-1"))).toBe("root.a.`my-dev`.`from`");
  });

  it("of 0.12 may end a string with a backslash, also where another escapes a quote", () => {
    const values = (sql: string) => {
      const parsed = statement(`INSERT INTO root.a.d(time, s, t) VALUES (1, ${sql})`, "iotdb-0.12");
      return parsed.kind === "insert" ? parsed.rows[0]?.values.map((value) => "value" in value && value.value) : [];
    };
    expect(values(String.raw`'C:\', 'D:\'`)).toEqual(["C:\\", "D:\\"]);
    expect(values(String.raw`"C:\", 'it\'s'`)).toEqual(["C:\\", String.raw`it\'s`]);
    expect(values(String.raw`'a\\', 'b'`)).toEqual([String.raw`a\\`, "b"]);
    const sql = String.raw`SELECT s FROM root.a WHERE s = 'C:\' AND t = 1`;
    expect(tree(sql, { ...MS, syntax: syntaxOf("iotdb-0.12") })).toMatchObject({
      where: ["and", ["=", "s", { value: "C:\\" }], ["=", "t", { value: 1n }]],
    });
    expect(() => values(String.raw`'C:\, 1`)).toThrow(/no closing '/);
  });

  it("names the time once, and other columns as often as its release allows", () => {
    const insert = (columns: string, dialect: DialectName) =>
      statement(`INSERT INTO root.a.d(${columns}) VALUES (5, 6, 7)`, dialect);
    for (const dialect of ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"] as const) {
      expect(() => insert("time, a, time", dialect)).toThrow("column 'time' is given twice");
      expect(() => insert("time, a, timestamp", dialect)).toThrow("column 'time' is given twice");
      if (dialect !== "iotdb-0.12") expect(() => insert("time, a, a", dialect)).toThrow("column 'a' is given twice");
    }
    expect(insert("time, a, a", "iotdb-0.12")).toMatchObject({
      measurements: ["a"],
      rows: [{ values: [{ value: 7n }] }],
    });
  });

  it("disables the alignment only in 0.12 and 0.13, and only for plain series", () => {
    const sql = "SELECT a, b FROM root.x DISABLE ALIGN LIMIT 3";
    expect(statement(sql, "iotdb-0.12")).toMatchObject({ disableAlign: true, limit: 3 });
    expect(() => statement(sql, "iotdb-1")).toThrow(/DISABLE ALIGN is not supported/);
    expect(() => statement(sql, "ringtide")).toThrow(/DISABLE ALIGN is not supported/);
    expect(() => statement("SELECT sum(a) FROM root.x DISABLE ALIGN", "iotdb-0.13")).toThrow(/not aggregates/);
    expect(() => statement("SELECT a FROM root.x DISABLE ALIGN ALIGN BY DEVICE", "iotdb-0.13")).toThrow(
      /cannot be combined with ALIGN BY DEVICE/,
    );
  });

  it("sets the time to live of everything below a storage group since 1.0", () => {
    const sql = "SET TTL TO root.x.** 1000";
    expect(statement(sql, "iotdb-1")).toEqual({ kind: "setTtl", path: "root.x", reach: "below", ttlMs: 1000 });
    expect(statement("SET TTL TO root.** 1000", "iotdb-1")).toEqual({
      kind: "setTtl",
      path: "root",
      reach: "below",
      ttlMs: 1000,
    });
    expect(statement(sql, "iotdb-0.13")).toMatchObject({ path: "root.x", reach: "storage groups" });
  });

  it("ends names at operators since 0.13, but not in the paths of FROM", () => {
    const items = (sql: string, dialect: DialectName) => {
      const { items, where, from } = tree(sql, { ...MS, syntax: syntaxOf(dialect) }) as Record<string, unknown[]>;
      return [...(items ?? []).map((item) => (item as { expression: unknown }).expression), where, from];
    };
    const sql = "SELECT a+b, a-1, a/b, a%2, a*b, d.a*2, a*, *a, d.*, * FROM root.x-1.y/z, root.b*c WHERE a-b>5";
    expect(
      tree("SELECT a* FROM root.x WHERE 5 < a* ORDER BY TIME", { ...MS, syntax: syntaxOf("iotdb-1") }),
    ).toMatchObject({
      items: [{ expression: "a*" }],
      where: [">", "a*", { value: 5n }],
    });
    const five = { kind: "integer", value: 5n };
    const [one, two] = [1n, 2n].map((value) => ({ kind: "integer", value }));
    for (const dialect of ["iotdb-0.13", "iotdb-1"] as const) {
      expect(items(sql, dialect)).toEqual([
        ...[
          ["+", "a", "b"],
          ["-", "a", one],
          ["/", "a", "b"],
          ["%", "a", two],
          ["*", "a", "b"],
          ["*", "d.a", two],
        ],
        ...["a*", "*a", "d.*", "*", [">", ["-", "a", "b"], five], ["root.x-1.y/z", "root.b*c"]],
      ]);
    }
    for (const dialect of ["ringtide", "iotdb-0.12"] as const) {
      expect(items(sql, dialect)).toEqual([
        ...["a+b", "a-1", "a/b", "a%2", "a*b", "d.a*2", "a*", "*a", "d.*", "*"],
        ...[
          [">", "a-b", five],
          ["root.x-1.y/z", "root.b*c"],
        ],
      ]);
    }
  });

  it("is shown in errors as it was written, with the correct position", () => {
    expect(() => statement(String.raw`INSERT INTO root.a(time, b) VALUES (1, 'C:\x') x`, "iotdb-1")).toThrow(
      /^line 1:48: /,
    );
    expect(() => statement("SELECT `a b` FRM root.a", "iotdb-0.13")).toThrow(/^line 1:14: .*did you mean FROM/);
  });
});

it("FILL may name a method for all types", () => {
  const fill = (text: string) => statement(`SELECT s FROM root.a WHERE time = 1 FILL(${text})`, "ringtide");
  expect(fill("previous, 5ms")).toEqual(
    expect.objectContaining({ fill: [expect.objectContaining({ type: "ALL", method: "previous" })] }),
  );
  expect(fill("linear")).toMatchObject({ fill: [{ type: "ALL", method: "linear", before: undefined }] });
});

it("SHOW and COUNT know devices, nodes, storage groups and versions", () => {
  const kinds = [
    "COUNT DEVICES root.a",
    "COUNT STORAGE GROUP",
    "COUNT DATABASES root.*",
    "COUNT NODES root.a LEVEL = 2",
    "SHOW CHILD NODES root.a",
    "SHOW VERSION",
    "SHOW DATANODES",
  ].map((sql) => statement(sql, "ringtide").kind);
  expect(kinds).toEqual([
    "countDevices",
    "countStorageGroups",
    "countStorageGroups",
    "countNodes",
    "showChildNodes",
    "showVersion",
    "showDataNodes",
  ]);
});
