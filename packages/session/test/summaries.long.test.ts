import type { Session } from "@ringtide/client";
import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

let at: Awaited<ReturnType<typeof backingUp>>;
let root: Session;

beforeAll(async () => {
  at = await backingUp({ nodes: 3 });
  root = (await at.during(at.cluster.connect({}))).session;
});

const execute = (sql: string, session = root) => at.during(session.execute(sql, { wantsSummary: true }));

const ROWS = Array.from({ length: 200 }, (_, time) => `(${time}, 1, 2)`).join();

it("names the unit of each count, and keeps `affected` as it was", async () => {
  for (const [sql, summary, affected] of [
    ["CREATE DATABASE root.x", "", 1],
    [`INSERT INTO root.x.k:x(time, s, t) VALUES ${ROWS}`, "wrote 200 rows", 200],
    ["DELETE FROM root.x.k:x WHERE time < 120", "deleted 240 points from 2 series", 2],
    ["DELETE FROM root.x.k:x.s WHERE time < 120", "deleted 0 points from 1 series", 1],
    ["DELETE FROM root.x.k:x.s WHERE time IN (5, 120, 122)", "deleted 2 points from 1 series", 1],
    ["DELETE FROM root.x WHERE TAGS(k) = 'x' AND time = 130", "deleted 2 points from 2 series", 2],
    ["DELETE FROM root.x.none.*", "deleted 0 points: no series matches", 0],
    ["DELETE FROM root.x WHERE s = 1 AND time > 189", "deleted 10 rows", 10],
    ["CREATE TIMESERIES root.x.d.s INT32", "created 1 series", 1],
    ["CREATE ALIGNED TIMESERIES root.x.e(s INT32, t INT32)", "created 2 series", 2],
    ["ALTER TIMESERIES root.x.*.s SET DATA TYPE DOUBLE", "set the type of 3 series", 3],
    ["ALTER DEVICE root.x.e UPSERT TAGS(hall=7)", "applied to 2 series", 2],
    ["DELETE TIMESERIES root.x.e.*", "deleted 2 series", 2],
    ["CREATE DATABASE root.y", "", 1],
    ["CREATE DEVICE TEMPLATE t (s INT32, t INT32, u INT32)", "", 1],
    ["SET DEVICE TEMPLATE t TO root.y", "", 1],
    ["CREATE TIMESERIES USING DEVICE TEMPLATE ON root.y.d", "created 3 series", 3],
    ["DEACTIVATE DEVICE TEMPLATE t FROM root.y.d", "deleted the template's series of 1 device", 1],
    ["DROP DATABASE root.x, root.y", "dropped 2 databases", 2],
    ["CREATE USER ann 'secret'", "", 1],
    ["GRANT USER ann PRIVILEGES READ_TIMESERIES, INSERT_TIMESERIES ON root.c", "granted 2 privileges", 2],
    ["REVOKE USER ann PRIVILEGES READ_TIMESERIES ON root.c", "revoked 1 privilege", 1],
    ["KILL ALL QUERIES", "killed 0 queries", 0],
    ["FLUSH", "", 0],
  ] as const) {
    const result = await execute(sql);
    expect([result.summary, result.affected], sql.slice(0, 80)).toEqual([summary, affected]);
  }
});

it.each([
  ["blind", []],
  ["half", ["root.p.half.s"]],
])("tells user %s no number of points that they may not read", async (user, readable) => {
  await at.sql(
    `INSERT INTO root.p.${user}(time, s, t) VALUES ${ROWS}`,
    `CREATE USER ${user} 'secret'`,
    `GRANT USER ${user} PRIVILEGES DELETE_TIMESERIES ON root.p`,
    ...readable.map((path) => `GRANT USER ${user} PRIVILEGES READ_TIMESERIES ON ${path}`),
  );
  const { session } = await at.during(at.cluster.connect({ user, password: "secret" }));
  const { summary } = await execute(`DELETE FROM root.p.${user}`, session);
  expect(summary).toMatch(/^deleted any matching points from 2 series \(not counted: \D+\)$/);
  expect((await execute(`DELETE FROM root.p.${user}`)).summary).toBe("deleted 0 points from 2 series");
});

it("names the unit of the columns of UNDO", async () => {
  await execute(`INSERT INTO root.u.d(time, s, t) VALUES ${ROWS}`);
  const { notes } = await execute("DELETE FROM root.u.d");
  const undone = await execute(/UNDO DELETION \d+/.exec(notes.join())?.[0] ?? "");
  await at.during(undone.toArray());
  expect(undone.notes[0]).toMatch(/^restored 400 points and 0 series/);
});
