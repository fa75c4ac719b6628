import { EPOCH_MS } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { exporting } from "./support/exporting.ts";

const DAY_MS = 86_400_000;
const AGES = Array.from({ length: 100 }, (_, at) => 99 - at);

/** Half a day from where the TTL ends. */
function timeOf(ageDays: number): number {
  return EPOCH_MS - (ageDays + 0.5) * DAY_MS;
}

/** The table has a row for each of 100 days, whose value is its age. The cluster keeps the last 30. */
async function exported(order = {}) {
  const at = await exporting();
  await at.sql(`INSERT INTO root.a.k:x(time, s) VALUES ${AGES.map((age) => `(${timeOf(age)}, ${age})`).join()}`);
  const task = await at.create(order);
  await at.follows();
  await at.sql("SET TTL TO root.a 30d");
  let marker = 0;
  /** Waits until the table has all changes so far. */
  const ages = async (): Promise<readonly number[]> => {
    await at.sql(`INSERT INTO root.a.marker(time, m) VALUES (now(), ${++marker})`);
    await at.until("the table follows", async () => (await at.table("root.a")).join().includes(`m=${marker}`));
    const rows = (await at.table("root.a")).filter((row) => row.startsWith("root.a.k:x"));
    return rows.map((row) => Number(row.split("=")[1])).sort((a, b) => b - a);
  };
  return { ...at, task, ages };
}

it.each([
  ["DELETE FROM root.a.k:x WHERE time < now() - 20d", (age: number) => age >= 20 && age < 30],
  ["DELETE FROM root.a.k:x", (age: number) => age < 30],
  ["DELETE FROM root.a WHERE TAGS(k) = 'x' AND time < now() - 20d", (age: number) => age >= 20 && age < 30],
  [
    "DELETE FROM root.a.k:x WHERE time < now() - 25d OR time > now() - 5d",
    (age: number) => age < 5 || (age >= 25 && age < 30),
  ],
  [`DELETE FROM root.a.k:x WHERE time IN (${timeOf(50)}, ${timeOf(5)})`, (age: number) => age === 5],
  ["DELETE FROM root.a.k:x WHERE s >= 20", (age: number) => age >= 20 && age < 30],
  ["DELETE TIMESERIES root.a.k:x.s", () => false],
  ["DROP DATABASE root.a", () => false],
])("%s removes no expired row from a table, and UNDO returns the others", async (sql, isRemoved) => {
  const { session, during, ages, sql: run } = await exported();
  const { notes } = await during(session.execute(sql));
  expect(await ages()).toEqual(AGES.filter((age) => !isRemoved(age)));
  await run(/UNDO DELETION \d+/.exec(notes.join())?.[0] ?? notes.join());
  expect(await ages()).toEqual(AGES);
});

it.each([
  ["an export of all rows", {}],
  ["an export from a time on", { mode: "INCREMENTAL_BY_TIMESTAMP", from: String(timeOf(100)) }],
] as const)("%s keeps them if the deletion runs between two runs", async (_, order) => {
  const { ask, create, sql, task, ages } = await exported(order);
  await ask({ do: "deleteExport", path: task.path });
  await sql("DELETE FROM root.a WHERE time < now() - 20d");
  await create(order);
  expect(await ages()).toEqual(AGES.filter((age) => age < 20 || age >= 30));
});

it("keeps the rows of a dropped series when its successor is deleted", async () => {
  const { sql, ages } = await exported();
  await sql("DELETE TIMESERIES root.a.k:x.s", "INSERT INTO root.a.k:x(time, s) VALUES (now(), -1)");
  expect(await ages()).toEqual([...AGES, -1]);
  await sql("DELETE FROM root.a.k:x");
  expect(await ages()).toEqual(AGES);
});
