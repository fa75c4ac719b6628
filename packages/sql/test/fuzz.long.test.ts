import { RingtideError } from "@ringtide/common";
import { amount, checksSpeed } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { complete, KEYWORDS, parse, splitStatements } from "../src/index.ts";
import { MS, runs } from "./helpers.ts";

/** Pieces of statements. They get further into the grammar than random characters do. */
const PIECE = fc.oneof(
  fc.constantFrom(...KEYWORDS, "INTO", "SLIMIT", "abs(", "sum(", "TAGS(a)", "'k'='2'"),
  fc.constantFrom("root.sg.d1", "root.*", "root", "s1", "d1.s1", "*", "**", '"a.b"', "'x'", "time", "count", "now()"),
  fc.constantFrom(
    "(",
    ")",
    "[",
    "]",
    ",",
    ";",
    "=",
    "<",
    "<=",
    "!=",
    "!",
    "&&",
    "||",
    "+",
    "-",
    "*",
    "/",
    "%",
    ".",
    "--",
    "/*",
    "*/",
  ),
  fc.constantFrom("1", "-5", "2.5", "1e5", "1d", "3mo", "2020-01-01", "2020-01-01T10:00", "99999999999999999999", "'"),
  fc.string({ unit: "binary", maxLength: 6 }),
);
const TEXT = fc.oneof(
  fc.array(PIECE, { maxLength: 30 }).map((pieces) => pieces.join(" ")),
  fc.array(PIECE, { maxLength: 10 }).map((pieces) => pieces.join("")),
  fc.string({ unit: "binary", maxLength: 200 }),
);
const STATEMENTS = [
  "SELECT count(s1), avg(d1.s2) AS x FROM root.sg.d1, root.sg.* WHERE time >= now() - 1d AND (s1 > 5 OR NOT s2 IN (1, 'a')) GROUP BY ([0, 100), 10ms, 5ms) LIMIT 5",
  "SELECT -s1 * 2 + abs(s2 - 1) % 3 AS x, CASE WHEN s1 > s2 THEN s1 ELSE 0 END FROM root.sg WHERE NOT s3 LIKE 'a%'",
  "SELECT sum(s1 + s2) / count(s1) FROM root.sg WHERE s1 BETWEEN s2 AND 5 AND (s2 IS NOT NULL OR s3 REGEXP 'a+')",
  "TRACING SELECT CASE -s1 WHEN 1 THEN substring(s2 FROM 1 FOR 2) END FROM root.sg WHERE s1 NOT CONTAINS (1, 2)",
  "SELECT s1 FROM root.sg WHERE time = 5 FILL(float[previous, 1m], double[linear, 5m, 5m])",
  "INSERT INTO root.sg.d1(time, s1, s2) VALUES (1, 2.5, 'x'), (2020-01-01 10:00:00, NULL, \"y\")",
  "CREATE TIMESERIES root.sg.d1.s1 WITH DATATYPE=DOUBLE, ENCODING=RLE",
  "DELETE FROM root.sg.d1.s1 WHERE time < 5 AND time >= 1",
  "SELECT s1 FROM root.sg.* WHERE (TAGS(a) IN ('x', 1) OR NOT TAGS('b') LIKE 'y%') AND TAGS(c) IS NULL AND s1 > 5",
  "SHOW TAG VALUES root.sg WITH KEY = a WHERE TAGS(b) != 'x' LIMIT 5",
  "SHOW TIMESERIES root.sg.* LIMIT 5 OFFSET 1",
  "GRANT USER jo PRIVILEGES READ_TIMESERIES, 'ALL' ON root.sg.**, root.b",
  "ALTER USER jo SET PASSWORD 'secret'",
];

/** A good statement in which one piece is replaced. */
const BROKEN = fc
  .tuple(fc.constantFrom(...STATEMENTS), fc.nat(200), fc.nat(8), fc.oneof(PIECE, fc.constant("")))
  .map(([sql, at, length, piece]) => {
    const start = at % sql.length;
    return sql.slice(0, start) + piece + sql.slice(start + length);
  });

/** The longest statement has 1 MiB. */
const LENGTH = amount(30_000, 1_000_000);
const SELECT = "SELECT s FROM root.sg WHERE ";

/** A statement of nearly 1 MiB, made by repeating one piece. */
function filled(start: string, piece: string, end = ""): string {
  return start + piece.repeat((LENGTH - start.length - end.length) / piece.length) + end;
}

const HOSTILE = [
  ...["a--", "a&&", "a\u00a0", "a/*", "a:--b&&", '"a".b--.'].map((piece) => filled("SELECT s FROM root.", piece)),
  ...["(", "'", "1", "/*", "-", "\u00a0", "1d", "a", "*", "`"].map((piece) => filled("", piece)),
  // Deep.
  ...["(", "!", "- ", "NOT ", "abs(", "CASE ", "CASE WHEN ", "a BETWEEN ", "a + ("].map((piece) =>
    filled(SELECT, piece),
  ),
  filled("SELECT ", "count(", "s"),
  filled("SELECT ", "case - "),
  // Wide.
  filled(`${SELECT}s IN (`, "1,", "1)"),
  filled(`${SELECT}s + 1 IN (`, "'',", "1)"),
  filled(`${SELECT}s > `, "1"),
  filled(`${SELECT}s`, " AND TAGS(a) = 1"),
  filled("SELECT s1 FROM root", ".a"),
  filled("SELECT s", ",s + 1", " FROM root.sg"),
  filled("SELECT abs(s", ",s", ") FROM root.sg"),
  filled("SELECT abs(s", ",'k'='v'", ") FROM root.sg"),
  filled("SELECT CASE", " WHEN a THEN b", " END FROM root.sg"),
  filled("SELECT s FROM root.sg", ",root.a"),
  ...[" + s", " > s", "*s", " AND s", " AND s OR s", "&s=1", " IS NULL", " BETWEEN 1 AND 2", " IN (1)"].map((piece) =>
    filled(`${SELECT}s`, piece),
  ),
  filled(`${SELECT}time > now()`, " + 1w", "-"),
];

/** Parses the text. Throws when the error is not one that users may see. */
function parses(sql: string): boolean {
  try {
    parse(sql, MS);
    return true;
  } catch (error) {
    if (!(error instanceof RingtideError) || error.code === "INTERNAL") throw error;
    const { line, column, offset, length } = error.details;
    for (const place of [line, column, offset, length]) expect(place).toBeTypeOf("number");
    expect(offset).toBeLessThanOrEqual(sql.length);
    return false;
  }
}

describe("any text", () => {
  it.each([
    ["random pieces", TEXT],
    ["broken statements", BROKEN],
  ])("parses or is rejected with a position, splits and completes: %s", (_, texts) => {
    fc.assert(
      fc.property(texts, (text) => {
        parses(text);
        complete(text);
        const { statements, rest } = splitStatements(text);
        for (const statement of [...statements, rest]) expect(text).toContain(statement);
        // A statement that was split off cannot be split again.
        for (const statement of statements) expect(splitStatements(statement).statements).toEqual([]);
      }),
      runs(amount(1_000, 3_000)),
    );
  });

  it("means the same in any case of its keywords and with any whitespace and comments", () => {
    const blank = fc.constantFrom(" ", "\n", "\t ", " /* c */ ", " -- c\n", "\u00a0");
    fc.assert(
      fc.property(fc.constantFrom(...STATEMENTS), blank, fc.boolean(), (sql, between, lower) => {
        const words = new RegExp(`\\b(?:${KEYWORDS.join("|")})\\b`, "g");
        const text = (lower ? sql.replaceAll(words, (word) => word.toLowerCase()) : sql).replaceAll(
          /(?<!\d) /g,
          between,
        );
        expect(withoutPlaces(text)).toEqual(withoutPlaces(sql));
      }),
      runs(200),
    );
  });

  it("handles deep, wide and hostile statements without delay", () => {
    const worst = { ms: 0, ofTime: "", bytes: 0, ofMemory: "" };
    for (const text of HOSTILE) {
      const name = text.length > 60 ? `${text.slice(0, 40)}…${text.slice(-15)}` : text;
      const before = { cpu: process.threadCpuUsage(), heap: process.memoryUsage().heapUsed };
      expect(() => parses(text), name).not.toThrow();
      const ms = process.threadCpuUsage(before.cpu).user / 1000;
      const bytes = process.memoryUsage().heapUsed - before.heap;
      complete(text);
      splitStatements(text);
      if (checksSpeed) expect(process.threadCpuUsage(before.cpu).user / 1000, name).toBeLessThan(4_500);
      if (ms > worst.ms) Object.assign(worst, { ms, ofTime: name });
      if (bytes > worst.bytes) Object.assign(worst, { bytes, ofMemory: name });
    }
    const time = `${worst.ms.toFixed(0)} ms for ${worst.ofTime}`;
    const memory = `${(worst.bytes / 2 ** 20).toFixed(0)} MiB for ${worst.ofMemory}`;
    console.log(`${HOSTILE.length} statements of ${LENGTH} characters: at most ${time}; ${memory}`);
  });
});

function withoutPlaces(sql: string): unknown {
  const skip = (key: string, value: unknown) => (key === "place" ? undefined : value);
  return JSON.stringify(parse(sql, MS), (key, value) => (typeof value === "bigint" ? `${value}n` : skip(key, value)));
}
