/* Runs a case in the engine, and compares the result with PostgreSQL's stored answer. */
import { readFileSync } from "node:fs";
import { SqlError } from "../../src/base/errors.ts";
import type { ColumnType, Vector } from "../../src/base/tables.ts";
import type { Run, TestTable } from "../engine/support.ts";
import { ANSWERS, type Answer, type Case, TABLES, type Value } from "./cases.ts";

/** No mark permits "differs": another answer than PostgreSQL's, without a notice. */
type Outcome = Case["outcome"] | "differs";

const FLOAT8 = 701;
const NUMERIC = 1700;

const lines = readFileSync(ANSWERS, "utf8").trim().split("\n");
const answers = new Map(lines.map((line): Answer => JSON.parse(line)).map((answer) => [answer.text, answer]));

export const tables: TestTable[] = Object.entries(TABLES).map(([name, data]) => {
  const columns = Object.entries(data).map(([key, [type]]) => ({ name: key, key, type, role: "field" as const }));
  const vectors = Object.values(data).map(([type, ...values]) => ({
    ...vectorOf(type, values),
    present: Uint8Array.from(values, (value) => Number(value !== null)),
  }));
  return { table: { kind: "file", schema: "files", name, columns }, vectors, rows: vectors[0]?.values.length ?? 0 };
});

function vectorOf(type: ColumnType, values: Value[]): Vector {
  if (type === "text") return { values: Int32Array.from(values.keys()), texts: values.map(String) };
  if (type === "date") return { values: Int32Array.from(values, (day) => Date.parse(`${day}`) / 86_400_000) };
  if (type === "int8") return { values: BigInt64Array.from(values, (value) => BigInt(value ?? 0)) };
  if (type === "timestamp" || type === "timestamptz") return { values: BigInt64Array.from(values, microseconds) };
  const arrays = { bool: Uint8Array, int4: Int32Array, float4: Float32Array, float8: Float64Array };
  return { values: new arrays[type](values.map(Number)) };
}

function microseconds(time: Value): bigint {
  return typeof time === "string"
    ? BigInt(Date.parse(time)) * 1000n + BigInt(/\.\d{3}(\d{3})/.exec(time)?.[1] ?? 0)
    : 0n;
}

/** Doubles and numerics are compared to 14 digits, and all other values as text. */
export async function compare(run: Run, { text, sql, values }: Case): Promise<[Outcome, detail: string]> {
  if (!answers.has(text)) throw new Error(`no answer is stored for ${text}`);
  const expected = answers.get(text)?.result;
  const actual = await run(sql, { tables, values }).catch((error: unknown) => {
    if (error instanceof SqlError && error.state !== "XX000") return error;
    throw error;
  });
  if (actual instanceof SqlError) return [expected ? "fails" : "agrees", `${actual.state} ${actual.message}`];
  const hasNotice = actual.notices.length > 0;
  if (!expected) return [hasNotice ? "differs with a notice" : "differs", "PostgreSQL reports an error"];
  const rounded = (value: string | null, index: number) =>
    value && [FLOAT8, NUMERIC].includes(expected.types[index] ?? 0)
      ? `${Number(Number(value).toPrecision(14))}`
      : value;
  const ours = JSON.stringify([actual.columns?.map(({ name }) => name), ...actual.rows.map((row) => row.map(rounded))]);
  const theirs = JSON.stringify([expected.names, ...expected.rows.map((row) => row.map(rounded))]);
  const detail = [ours, `PostgreSQL: ${theirs}`, ...actual.notices].join("\n");
  if (ours === theirs) return [hasNotice ? "agrees with a notice" : "agrees", detail];
  return [hasNotice ? "differs with a notice" : "differs", detail];
}
