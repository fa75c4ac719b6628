/* The statements whose answers are compared with PostgreSQL's, and their tables. */
import { readFileSync } from "node:fs";
import type { ColumnType } from "../../src/base/tables.ts";

export const TIME_ZONE = "Europe/Berlin";
/** One `Answer` in each line. */
export const ANSWERS: URL = new URL("answers.jsonl", import.meta.url);

export type Value = string | number | bigint | boolean | null;

/** The times lie around both changes of daylight saving time. */
export const TABLES: Record<string, Record<string, [ColumnType, ...Value[]]>> = {
  readings: {
    id: ["int4", 1, 2, 3, 4, 5, 6],
    time: [
      "timestamptz",
      "2024-03-30T23:30:15.25Z",
      "2024-03-31T01:00:00Z",
      "2024-10-27T00:30:59.654321Z",
      "2024-12-30T12:00:00Z",
      "2024-10-27T01:30:00Z",
      "2025-01-05T06:07:08Z",
    ],
    pump: ["text", "p_1", "p_1", "px1", "P2", "P2", null],
    flow: ["float8", 48.65457, 2.5, -1.005, 100, 0.285, null],
    temp: ["float4", 20.1, 0.5, 3, 1234567, -2.675, null],
    n: ["int4", 7, -7, 2, 0, 25, null],
    big: ["int8", 9007199254740993n, -5, 1700000000, 3, 10, null],
    ok: ["bool", true, false, true, false, null, null],
    note: ["text", "Hello big World", " a,b,,c% ", "ab12\\cd345", "", "Ärger Straße", null],
    d: ["date", "2024-01-31", "2023-01-01", "2024-02-29", "1969-12-31", "2000-12-31", null],
    ts: [
      "timestamp",
      "2024-03-31T02:30:00Z",
      "2023-12-31T23:59:59.999999Z",
      "2024-10-27T02:30:00Z",
      "1969-07-20T20:17:40.5Z",
      "2000-01-01T00:00:00Z",
      null,
    ],
  },
  assets: {
    pump: ["text", "p_1", "P2", "p9"],
    maker: ["text", "Acme", "borg", null],
    "Rated Flow": ["float8", 50, 120.5, null],
    since: ["date", "2020-05-01", "2024-11-01", null],
  },
};

export interface Case {
  /** The line without its mark. */
  readonly text: string;
  readonly sql: string;
  readonly values: (string | null)[];
  readonly outcome: "agrees" | "fails" | "agrees with a notice" | "differs with a notice";
}

/** `result` is absent if PostgreSQL reports an error. */
export interface Answer {
  readonly text: string;
  readonly result?: { readonly names: string[]; readonly types: number[]; readonly rows: (string | null)[][] };
}

const MARKS: Record<string, Case["outcome"]> = {
  "! ": "fails",
  "? ": "agrees with a notice",
  "~ ": "differs with a notice",
};

export function readCases(): Case[] {
  const lines = readFileSync(new URL("statements.txt", import.meta.url), "utf8").split("\n");
  return lines.filter((line) => line && !line.startsWith("--")).map(parseCase);
}

function parseCase(line: string): Case {
  const text = line.replace(/^[!~?] /, "");
  const [body = "", values = "[]"] = text.split(" <- ");
  const query = /^(SELECT|WITH|TABLE) /i.test(body) ? body : `SELECT ${body} FROM readings ORDER BY id`;
  // A statement without a table would go to PGlite.
  const sql = /readings|assets/.test(query) ? query : `WITH unused AS (TABLE assets) SELECT * FROM (${query}) q`;
  const outcome = MARKS[line.slice(0, 2)] ?? "agrees";
  return { text, sql, values: JSON.parse(values), outcome };
}
