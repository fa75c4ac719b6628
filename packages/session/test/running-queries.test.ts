import { RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { timeAt, valueAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { nodeOfQuery, RunningQueries } from "../src/admin/running-queries.ts";
import { DIALECTS } from "../src/dialects/index.ts";

const SESSION = {
  principal: { name: "ada", credential: undefined, from: "10.0.0.7:4711", endpoint: "http" },
  dialect: DIALECTS.ringtide,
} as const;

function started() {
  const time = { nowMs: 0 };
  const clock = { ...systemClock, monotonicMs: () => time.nowMs };
  const queries = new RunningQueries(1, { clock, precision: "ms", slowQueryMs: 100 });
  const begin = (sql: string) => queries.begin(SESSION, { sql }, 0n, new AbortController());
  return { time, queries, begin };
}

const figures = (workedMs: number, rows = 0, bytes = 0) => ({
  workedMs: () => workedMs,
  rows,
  bufferedBytes: () => bytes,
});

async function rowsOf(queries: RunningQueries) {
  const rows: unknown[] = [];
  for await (const { rows: count, times, columns } of queries.show().batches)
    for (let row = 0; row < count; row++)
      rows.push([times && timeAt(times, row), ...columns.map((column) => valueAt(column, row))]);
  return rows;
}

it("lists the running queries, oldest first, and kills one or all", async () => {
  const { queries } = started();
  expect(await rowsOf(queries)).toEqual([]);
  const aborts = [new AbortController(), new AbortController(), new AbortController()] as const;
  const [first] = aborts.map((abort, i) => queries.begin(SESSION, { sql: `SELECT ${i}` }, BigInt(1000 + i), abort));
  expect(await rowsOf(queries)).toEqual([
    [1000n, 1n, "SELECT 0"],
    [1001n, 2n, "SELECT 1"],
    [1002n, 3n, "SELECT 2"],
  ]);
  expect(queries.kill(2)).toBe(1);
  expect(aborts.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
  expect(aborts[1].signal.reason).toMatchObject({ code: "QUERY_CANCELLED" });
  first?.end();
  expect(() => queries.kill(1)).toThrow(expect.objectContaining({ code: "STATEMENT_UNKNOWN" }));
  expect(queries.kill(undefined)).toBe(2);
  expect(aborts[0].signal.aborted).toBe(false);
});

it("reports a statement of several queries once, while it runs and when it was slow", () => {
  const { time, queries, begin } = started();
  const statement = begin("SELECT a");
  const endFirst = statement.addQuery(figures(70, 5, 1000));
  statement.addQuery(figures(60, 2, 24));
  time.nowMs = 500;
  const client = { node: 1, sql: "SELECT a", user: "ada", port: "http_port", from: "10.0.0.7:4711" };
  const [running] = queries.report(10).running;
  expect(running).toMatchObject({ ...client, elapsedMs: 500, bytes: 1024 });
  expect([nodeOfQuery(running?.id ?? ""), nodeOfQuery("other")]).toEqual([1, undefined]);
  endFirst();
  statement.end(new RingtideError("QUERY_CANCELLED", "killed"));
  statement.end();
  time.nowMs += 30;
  const slow = [{ ...client, elapsedMs: 130, endedAgoMs: 30, rows: 7, error: "QUERY_CANCELLED" }];
  expect(queries.report(10)).toEqual({ running: [], runningCount: 0, slow, slowCount: 1 });
});

it("remembers the last 1,000 slow queries, but none that only waited", () => {
  const { time, queries, begin } = started();
  for (let i = 0; i <= 1005; i++) {
    const statement = begin(`SELECT ${i}`);
    statement.addQuery(figures(i === 1005 ? 99 : 100));
    time.nowMs += 200;
    statement.end();
  }
  expect(queries.report(2)).toMatchObject({ slow: [{ sql: "SELECT 1004" }, { sql: "SELECT 1003" }], slowCount: 1000 });
});

it("reports at most 500 queries, preferring those with memory and then those that have run, and counts all", () => {
  const { queries, begin } = started();
  for (let i = 0; i < 600; i++) begin(`SELECT ${i}`).addQuery(figures(0));
  begin("SELECT started").addQuery(figures(5));
  begin("SELECT large").addQuery(figures(1, 0, 1000));
  const { running, runningCount } = queries.report(0);
  expect([running.length, runningCount]).toEqual([500, 602]);
  expect(running.slice(0, 3).map(({ sql }) => sql)).toEqual(["SELECT large", "SELECT started", "SELECT 0"]);
});

it("masks passwords, and truncates long statements", () => {
  const { queries, begin } = started();
  const [long, explain] = [`SELECT ${"s".repeat(5000)}`, "EXPLAIN CREATE USER bo 'secret'"];
  for (const sql of ["SELECT 1; CREATE USER bo 'secret'", long, explain]) begin(sql);
  const shown = queries.report(0).running.map(({ sql }) => sql);
  expect(shown).toEqual(["SELECT 1; CREATE USER bo '***'", `${long.slice(0, 4096)}…`, "EXPLAIN CREATE USER '***'"]);
});
