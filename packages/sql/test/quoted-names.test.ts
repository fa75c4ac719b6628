import { describe, expect, it } from "vitest";
import { parse, seriesIn, spelledName } from "../src/index.ts";
import { syntaxOf } from "./helpers.ts";

const syntax = syntaxOf("iotdb-0.13");

/** The names that a statement reads or writes, or its error. */
function namesIn(sql: string, as = syntax): unknown {
  try {
    const statement = parse(sql, { precision: "ms", zone: "UTC", syntax: as });
    if (statement.kind === "insert") return statement.measurements;
    if (statement.kind === "createTimeseries") return [statement.path.slice("root.a.".length)];
    if (statement.kind !== "select") return statement;
    const expressions = [...statement.items.map(({ expression }) => expression), statement.where];
    return [...new Set(expressions.flatMap(seriesIn).map(({ text }) => text.replace("root.a.", "")))];
  } catch (error) {
    return error;
  }
}

describe("a name in quotes, for clients of 0.13,", () => {
  it.each([
    ['"a,b"', '"a,b"'],
    ['"a.b"', '"a.b"'],
    ['"a"', '"a"'],
    [String.raw`"a\"b"`, '"a""b"'],
    ["'a.b'", `"'a.b'"`],
    [String.raw`'a\'b'`, String.raw`"'a\\'b'"`],
  ])("is the same in all statements, also in backquotes: %s", (name, own) => {
    for (const sql of [
      `CREATE TIMESERIES root.a.${name} INT32`,
      `INSERT INTO root.a(time, ${name}) VALUES (1, 'x')`,
      `SELECT \`${name}\` FROM root.a`,
      `SELECT sin(\`${name}\`) + \`${name}\` FROM root.a WHERE root.a.${name} > 1 AND \`${name}\` < 5`,
    ])
      expect(namesIn(sql), sql).toEqual([own]);
  });

  it("may be a device", () => {
    expect(namesIn('SELECT `"d.1"`.s, `\'d.2\'`.`"s,t"` FROM root.a')).toEqual(['"d.1".s', `"'d.2'"."s,t"`]);
  });

  it.each(['"a.b"', '"a"', String.raw`"a\"b"`, String.raw`"\"a\""`, "'a.b'", "`a b`", '`a\\"b`'])(
    "is shown as it is written: %s",
    (name) => {
      const [own] = namesIn(`CREATE TIMESERIES root.a.${name} INT32`) as string[];
      expect(spelledName(`count(root.a.${own})`, syntax)).toBe(`count(root.a.${name})`);
    },
  );

  it("has the quotes as characters in other dialects", () => {
    for (const dialect of ["ringtide", "iotdb-1"] as const)
      expect(namesIn('SELECT `"a,b"` FROM root.a', syntaxOf(dialect))).toEqual(['"""a,b"""']);
  });
});
