import type { Session } from "@ringtide/client";
import { expect } from "vitest";
import { refusal } from "../../support/backing-up.ts";

/* SQL that needs cluster version 5. It reads the devices root.types.raw.d0 to d11, whose series v is 1.5 at time 1. */

const FLEET = "FROM root.types.raw.d* WHERE time >= 1000 AND time < 3000";

/** Each query, and the values of its first row. */
const QUERIES: readonly (readonly [string, readonly unknown[]])[] = [
  ["SELECT locf(v) FROM root.types.raw.d0 WHERE time = 5", [1.5]],
  ["SELECT sum(v) FROM root.types.raw.d* WHERE locf(v) > 1 ALIGN BY TAGS()", [18]],
  [`SELECT time_weighted_avg(v), duration(v) ${FLEET} GROUP BY LEVEL = 1`, [1.5, 24]],
  [`SELECT duration_if(v > 1) ${FLEET} GROUP BY time(1s) ALIGN BY TAGS()`, [12]],
  [`SELECT increase(v), rate(v) ${FLEET} ALIGN BY DEVICE`, ["root.types.raw.d0", 0, 0]],
  ["SELECT sum(v) FROM root.types.raw.d* WHERE year(time) < 2000 ALIGN BY DEVICE", ["root.types.raw.d0", 1.5]],
  ["SELECT max(a) FROM (SELECT avg(v) AS a FROM root.types.raw.d* ALIGN BY DEVICE)", [1.5]],
  ["SELECT v, lag(v), time_shift(v, 1ms) FROM root.types.raw.d0", [1.5, null, null]],
  ["SELECT first(v), last(v) FROM root.types.raw.d0", [1.5, 1.5]],
  ["SELECT v, sum(v) FROM root.types.raw.d* GROUP BY device, v", ["root.types.raw.d0", 1.5, 1.5]],
  ["SELECT v, duration(v) FROM root.types.raw.d0 WHERE time < 1001 GROUP BY EPISODE(v)", [1.5, 1]],
  ["SELECT DISTINCT v FROM root.types.raw.d0", [1.5]],
];

const STATEMENTS: readonly string[] = [
  "EXPLAIN SELECT increase(v) FROM root.types.raw.d0",
  "SELECT locf(v) INTO root.types.copy.d0(v) FROM root.types.raw.d0",
  "CREATE CQ means BEGIN SELECT time_weighted_avg(v) INTO root.types.means.::(::) FROM root.types.raw.d* GROUP BY time(1s) END",
  "CREATE CQ running BEGIN SELECT avg(v) INTO root.types.running.d0(v) FROM root.types.raw.d0 WHERE locf(v) > 1 GROUP BY time(1h) END",
  "CREATE CQ latest BEGIN SELECT last(v) INTO root.types.latest.d0(v) FROM root.types.raw.d0 GROUP BY time(1h) END",
  "CREATE CQ shifts WITH LOCAL TIME BEGIN SELECT avg(v) INTO root.types.shifts.::(::) FROM root.types.raw.d* GROUP BY time(8h, 6h) END",
  "CREATE CQ daily BEGIN SELECT avg(v) INTO root.types.daily.::(::) FROM root.types.raw.d* GROUP BY time(interval '1 day') END",
];

async function firstRow(session: Session, sql: string): Promise<readonly unknown[] | undefined> {
  return (await (await session.execute(sql)).toArray())[0]?.values;
}

export async function expectNewerSqlRefused(session: Session): Promise<void> {
  for (const sql of [...QUERIES.map(([query]) => query), ...STATEMENTS])
    expect.soft(await refusal(firstRow(session, sql)), sql).toMatch(/^UNSUPPORTED/);
}

/** These statements are new too, but they send only commands that release 0.4.0 knows. */
export async function expectDeviceTagsWork(session: Session): Promise<void> {
  const sumOfLine = (path: string) => firstRow(session, `SELECT sum(v) FROM ${path} GROUP BY TAGS(line)`);
  await firstRow(session, "ALTER DEVICE root.types.raw.d* UPSERT TAGS(line='a')");
  await firstRow(session, "SELECT ** INTO root.types.renamed.::(::) FROM root.types.raw WITH TAGS");
  await firstRow(session, "ALTER DEVICE root.types.raw.d* DROP TAGS(line)");
  await expect.poll(() => sumOfLine("root.types.renamed.d*")).toEqual(["a", 18]);
  await expect.poll(() => sumOfLine("root.types.raw.d*")).toEqual([null, 18]);
}

export async function expectNewerSqlWorks(session: Session): Promise<void> {
  for (const [sql, values] of QUERIES) expect.soft(await firstRow(session, sql), sql).toEqual(values);
  for (const sql of STATEMENTS) await firstRow(session, sql);
  await expect.poll(() => firstRow(session, "SELECT * FROM root.types.means.d0")).toEqual([1.5]);
  for (const [, name] of STATEMENTS.join().matchAll(/CREATE CQ (\w+)/g)) await session.execute(`DROP CQ ${name}`);
}
