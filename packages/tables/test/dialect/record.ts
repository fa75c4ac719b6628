/* Stores a real PostgreSQL's answers to the statements of the dialect's test, so that the test needs no server. */
import { writeFileSync } from "node:fs";
import pg from "pg";
import { ANSWERS, type Answer, readCases, TABLES, TIME_ZONE } from "./cases.ts";

const connectionString = process.argv[2];
if (!connectionString) throw new Error("expected the URL of a PostgreSQL 15 database with the locale C.UTF-8");
const client = new pg.Client({ connectionString, types: { getTypeParser: () => (value: string) => value } });
await client.connect();
try {
  await client.query(`SET TimeZone = '${TIME_ZONE}'`);
  for (const [table, columns] of Object.entries(TABLES)) {
    const items = Object.entries(columns).map(([name, [type]], index) => `unnest($${index + 1}::${type}[]) "${name}"`);
    const values = Object.values(columns).map((column) => column.slice(1));
    await client.query(`CREATE TEMPORARY TABLE ${table} AS SELECT ${items.join()}`, values);
  }
  const answers: Answer[] = [];
  for (const { text, sql, values } of readCases()) {
    try {
      const { fields, rows } = await client.query({ text: sql, values, rowMode: "array" });
      const names = fields.map((field) => field.name);
      answers.push({ text, result: { names, types: fields.map((field) => field.dataTypeID), rows } });
    } catch (error) {
      if (!(error instanceof pg.DatabaseError)) throw error;
      answers.push({ text });
    }
  }
  writeFileSync(ANSWERS, answers.map((answer) => `${JSON.stringify(answer)}\n`).join(""));
} finally {
  await client.end();
}
