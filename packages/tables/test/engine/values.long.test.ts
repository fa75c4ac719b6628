import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { openEngine } from "./support.ts";

type Recorded = [type: string, oid: number, values: [text: string, hex: string][]];

const lines = readFileSync(new URL("values.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n");
const run = await openEngine("America/St_Johns");

test.for(lines.map((line): Recorded => JSON.parse(line)))("%s has PostgreSQL's formats", async ([, oid, values]) => {
  const result = await run(
    `SELECT ${values.flatMap((_, at) => [`$${2 * at + 1}`, `$${2 * at + 2}`]).join()} FROM pumps LIMIT 1`,
    {
      parameterTypes: values.flatMap(() => [oid, oid]),
      parameters: values.flatMap(([text, hex]) => [
        { format: "binary", bytes: Buffer.from(hex, "hex") },
        { format: "text", bytes: Buffer.from(text) },
      ]),
      formats: values.flatMap(() => ["text", "binary"]),
    },
  );
  expect(result.rows).toEqual([values.flat()]);
  expect(result.columns?.map((column) => column.typeOid)).toEqual(values.flatMap(() => [oid, oid]));
});

test.for([
  [1082, "2024-01-02 +14", "2024-01-02"],
  [1082, "2024-01-02T00:00:00.000+14:00", "2024-01-02"],
  [1114, "2024-01-02 03:04:05.6+01", "2024-01-02 03:04:05.6"],
  [1184, "2024-01-02", "2024-01-02 00:00:00-03:30"],
  [16, "off", "f"],
  [1009, '{ a b , "c" ,null}', '{"a b",c,NULL}'],
  [1007, null, null],
] as const)("a parameter of type %i accepts %s", async ([oid, text, expected]) => {
  const { rows } = await run("SELECT $1 FROM pumps LIMIT 1", { parameterTypes: [oid], values: [text] });
  expect(rows).toEqual([[expected]]);
});

test.for([
  [23, "text", "1.5", "22P02"],
  [23, "text", "3000000000", "22003"],
  [23, "binary", "abcde", "22P03"],
  [25, "text", "a\0b", "22021"],
  [25, "text", "\xff", "22021"],
  [1184, "text", "soon", "22007"],
  [1007, "text", "{1,}", "22P02"],
  [1007, "text", "{{1}}", "0A000"],
  [1007, "binary", "\0\0\0\x01", "22P03"],
  [600, "text", "(1,2)", "0A000"],
] as const)("a parameter of type %i rejects the %s value %j", async ([oid, format, text, state]) => {
  const parameters = [{ format, bytes: Buffer.from(text, "latin1") }];
  await expect(run("SELECT $1 FROM pumps", { parameterTypes: [oid], parameters })).rejects.toMatchObject({ state });
});

test("types that only DuckDB has become the closest type of PostgreSQL", async () => {
  const list = "255::utinyint, '2024-01-01'::timestamp_ms, [3, NULL], NULL";
  const { rows, columns } = await run(`SELECT ${list} FROM pumps LIMIT 1`);
  expect(rows).toEqual([["255", "2024-01-01 00:00:00", "{3,NULL}", null]]);
  expect(columns?.map((column) => column.typeOid)).toEqual([21, 1114, 1007, 25]);
});
