import { promiseHooks } from "node:v8";
import { systemClock } from "@ringtide/common/node";
import { type ColumnBatch, columnAt, columnFromValues, DataType, timesFromBigints, valueAt } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MemoryBudget, QueryPacer } from "../src/budget.ts";
import { fillRows } from "../src/operators/fill.ts";
import { limitEachPartition } from "../src/operators/limit.ts";
import { reverseRows } from "../src/operators/reverse.ts";
import { PartitionList, partitioned, splitBatch } from "../src/partitions.ts";
import { mixedQuery } from "./fleet-support.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

interface Row {
  readonly time: number;
  readonly value: number | null;
}

type Partitions = readonly (readonly Row[])[];

const ROW = fc.record({ time: fc.nat(5), value: fc.option(fc.nat(99), { freq: 2 }) });
const PARTITIONS = fc.array(
  fc.array(ROW, { minLength: 1 }).map((rows) => rows.toSorted((a, b) => a.time - b.time)),
  { minLength: 1 },
);
const BATCH_ROWS = fc.integer({ min: 1, max: 25 });

async function* batchesOf(partitions: Partitions, batchRows: number): AsyncGenerator<ColumnBatch> {
  const list = new PartitionList();
  for (const [at, { length }] of partitions.entries()) list.add(String(at), list.rows + length);
  const rows = partitions.flat();
  const times = timesFromBigints(rows.map(({ time }) => BigInt(time)));
  const values = rows.map(({ value }) => value ?? undefined);
  yield* splitBatch(
    list.of({ rows: rows.length, times, columns: [columnFromValues(DataType.DOUBLE, values)] }),
    batchRows,
  );
}

async function partitionsOf(batches: AsyncIterable<ColumnBatch>): Promise<Partitions> {
  const result: Row[][] = [];
  let previous: string | undefined;
  for await (const batch of batches) {
    const { partitions, ends, times } = partitioned(batch);
    for (let row = 0; row < batch.rows; row++) {
      const partition = partitions[ends.findIndex((end) => row < end)];
      if (partition !== previous) result.push([]);
      previous = partition;
      result
        .at(-1)
        ?.push({ time: times.offsets[row] as number, value: valueAt(columnAt(batch, 0), row) as number | null });
    }
  }
  return result;
}

describe("wherever batches end", () => {
  const budget = new MemoryBudget(1 << 20);
  const pacer = new QueryPacer(systemClock, new AbortController().signal);

  it("reversal keeps the order of rows with the same time, and LIMIT counts in each partition", async () => {
    await fc.assert(
      fc.asyncProperty(PARTITIONS, BATCH_ROWS, fc.integer({ min: 1, max: 12 }), async (input, batchRows, maxRows) => {
        const reversed = reverseRows(batchesOf(input, batchRows), { kind: "reverse", maxRows }, { budget, pacer });
        expect(await partitionsOf(limitEachPartition(reversed, 0, maxRows))).toEqual(
          input.map((rows) => rows.toSorted((a, b) => b.time - a.time).slice(0, maxRows)),
        );
        expect(budget.usedBytes).toBe(0);
      }),
    );
  });

  it.each(["previous", "untilLast", "linear"] as const)(
    "FILL(%s) treats each partition as if it were alone",
    async (method) => {
      await fc.assert(
        fc.asyncProperty(PARTITIONS, BATCH_ROWS, fc.boolean(), async (random, batchRows, descending) => {
          const input = random.map((rows) => rows.map(({ value }, at) => ({ time: descending ? 99 - at : at, value })));
          const rules = [{ type: undefined, method, before: 3n, after: undefined }];
          const options = { types: [DataType.DOUBLE], rules, descending, outside: undefined, budget, pacer };
          const alone = await Promise.all(input.map((rows) => partitionsOf(fillRows(batchesOf([rows], 99), options))));
          expect(await partitionsOf(fillRows(batchesOf(input, batchRows), options))).toEqual(alone.flat());
          expect(budget.usedBytes).toBe(0);
        }),
      );
    },
  );
});

function seriesOf(host: number, values: readonly (number | null)[]): NaiveSeries {
  const points = values.flatMap((value, time) => (value === null ? [] : [{ time: BigInt(time), value }]));
  return { device: `root.g.host:${host}`, measurement: "v", type: DataType.DOUBLE, points };
}

it.each([
  ["a partition without points", "count(v * 2) FROM root.g.* WHERE time = 0", [1n, 0n], [1n]],
  ["LIMIT", "v FROM root.g.* LIMIT 1", [1], [1, 5]],
  ["SLIMIT", "v FROM root.g.* SLIMIT 1", [1, 3, 5, 6], [1, 3]],
  ["the time of an aggregate without windows", "count(v) + time FROM root.g.*", [null, null], [2, 2]],
  ["that time in a function of several rows", "cumulative_sum(count(v) + time) FROM root.g.*", [null, null], [2, 2]],
])("devices and tag sets differ in %s", async (_, select, ofDevices, ofSets) => {
  const cluster = TestCluster.naive([seriesOf(1, [1, null, 3]), seriesOf(2, [null, 5, 6])], ["root.g"]);
  const valuesBy = async (key: string) =>
    (await cluster.rows(`SELECT ${select} ALIGN BY ${key}`)).rows.map(({ values }) => values[1]);
  expect(await valuesBy("DEVICE")).toEqual(ofDevices);
  expect(await valuesBy("TAGS(host)")).toEqual(ofSets);
});

it.each(["DEVICE", "TAGS(host)"])("FILL starts with the value from before the range, by %s", async (key) => {
  const cluster = TestCluster.naive([seriesOf(1, [1, null, 3]), seriesOf(2, [null, 5, 6])], ["root.g"]);
  const { rows } = await cluster.rows(
    `SELECT avg(v) FROM root.g.* GROUP BY ([1, 3), 1ms) FILL(previous) ALIGN BY ${key}`,
  );
  expect(rows.map(({ values }) => values[1])).toEqual([1, 3, 5, 6]);
});

it.each(["DEVICE", "TAGS(host)"])(
  "computing, filling and reversing by %s take no promise for each host",
  async (key) => {
    const hosts = 1000;
    const cluster = TestCluster.naive(
      Array.from({ length: hosts }, (_, host) => seriesOf(host, [1, null, 3])),
      ["root.g"],
    );
    // A query would yield to the event loop as time passes.
    cluster.clock = { ...cluster.clock, monotonicMs: () => 0 };
    const promisesOf = async (item: string, clauses: string): Promise<number> => {
      let promises = 0;
      const stop = promiseHooks.onInit(() => void promises++);
      try {
        const sql = `SELECT ${item} FROM root.g.* GROUP BY ([0, 3), 1ms) ${clauses} ALIGN BY ${key}`;
        expect(await collect(await mixedQuery(cluster, sql))).toHaveLength(3 * hosts);
      } finally {
        stop();
      }
      return promises;
    };
    const plain = await promisesOf("avg(v)", "");
    expect(await promisesOf("cumulative_sum(avg(v)) * 2", "FILL(linear) ORDER BY TIME DESC")).toBeLessThan(
      plain + hosts,
    );
  },
);
