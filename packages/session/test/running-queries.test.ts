import { timeAt, valueAt } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { RunningQueries } from "../src/upkeep/running-queries.ts";

async function rowsOf(queries: RunningQueries) {
  const rows: unknown[] = [];
  for await (const { rows: count, times, columns } of queries.show().batches)
    for (let row = 0; row < count; row++)
      rows.push([times && timeAt(times, row), ...columns.map((column) => valueAt(column, row))]);
  return rows;
}

it("lists the running queries, oldest first, and kills one or all", async () => {
  const queries = new RunningQueries(1, "ms");
  expect(await rowsOf(queries)).toEqual([]);
  const aborts = [new AbortController(), new AbortController(), new AbortController()] as const;
  const [end] = aborts.map((abort, i) => queries.begin(BigInt(1000 + i), `SELECT ${i}`, abort));
  expect(await rowsOf(queries)).toEqual([
    [1000n, 1n, "SELECT 0"],
    [1001n, 2n, "SELECT 1"],
    [1002n, 3n, "SELECT 2"],
  ]);
  expect(queries.kill(2)).toBe(1);
  expect(aborts.map(({ signal }) => signal.aborted)).toEqual([false, true, false]);
  expect(aborts[1].signal.reason).toMatchObject({ code: "QUERY_CANCELLED" });
  end?.();
  expect(() => queries.kill(1)).toThrow(expect.objectContaining({ code: "STATEMENT_UNKNOWN" }));
  expect(queries.kill(undefined)).toBe(2);
  expect(aborts[0].signal.aborted).toBe(false);
});
