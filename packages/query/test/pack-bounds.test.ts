/* A scan skips packs by their bounds. That must change no result. */

import type { ScanOutput, ScanRequest } from "@ringtide/engine";
import { DataType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { WatchedReader } from "./support/engines.ts";
import { eagerThreads, TestCluster } from "./support/test-cluster.ts";

const { DOUBLE, INT64 } = DataType;
const DEVICES = devicesOfGroup(4);
const BIG = 2n ** 60n;

/** Writes a file for each value, which all devices have. Returns the last column of the result, and the batches read. */
async function run(sql: string, type: DataType, values: readonly Value[]) {
  const engines = await openEngines();
  for (const [time, value] of values.entries()) {
    for (const device of DEVICES) write(engines, device, BigInt(time), ["s", type, [value]]);
    await engines.flush();
  }
  let batches = 0;
  class CountingReader extends WatchedReader {
    override async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
      for await (const batch of super.scan(request)) {
        batches++;
        yield batch;
      }
    }
  }
  const readers = engines.engines.map((engine) => new CountingReader(engine));
  const { rows } = await new TestCluster(readers, ["root.g"]).rows(`SELECT ${sql} ALIGN BY TAGS()`);
  return { values: rows.map((row) => row.values.at(-1)), batches };
}

it.each([
  ["max_value(s) FROM root.g.*", [9, 5, 9, 3], [9], 1],
  ["min_value(s) FROM root.g.*", [9, 5, 9, 3], [3], 3],
  ["max_value(s) FROM root.g.* GROUP BY ([0, 4), 2ms)", [4, 3, 9, 5], [4, 9], 2],
  ["first_value(s) FROM root.g.*", [4, 3, 9, 5], [4], 1],
  ["min_time(s) FROM root.g.* GROUP BY ([0, 4), 2ms)", [4, 3, 9, 5], [0n, 2n], 2],
  ["last_value(s) FROM root.g.* GROUP BY ([0, 4), 2ms)", [4, 3, 9, 5], [3, 5], 4],
  ["first_value(s) FROM root.g.* WHERE s > 4", [4, 3, 9, 5], [9], 1],
  ["max_value(s), count(s) FROM root.g.*", [3, 9, 5, 9], [16n], 4],
  ["count(s) FROM root.g.* WHERE s > 4", [3, 9, 4, 9], [8n], 2],
])("%s reads only the packs that can change it", async (sql, written, values, batches) => {
  expect(await run(sql, DOUBLE, written)).toEqual({ values, batches });
});

it.each([
  ["max_value(s) FROM root.g.*", DOUBLE, [-0, 0], 0],
  ["min_value(s) FROM root.g.*", DOUBLE, [0, -0], -0],
  ["max_value(s) FROM root.g.*", DOUBLE, [Number.NaN, 1], 1],
  ["max_value(s) FROM root.g.*", INT64, [BIG, BIG + 1n], BIG + 1n],
  ["min_value(s) FROM root.g.*", INT64, [BIG + 1n, BIG], BIG],
  [`count(s) FROM root.g.* WHERE s > ${BIG}`, INT64, [BIG + 1n, BIG], 4n],
  ["count(s) FROM root.g.* WHERE s >= 0", DOUBLE, [-0, Number.NaN], 4n],
] as const)("%s keeps values that only seem equal (%#)", async (sql, type, written, value) => {
  expect((await run(sql, type, written)).values).toEqual([value]);
});

it("reads a pack whose first or last time equals that of the result, because the greatest value wins", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(12);
  for (const [file, value] of [1, 7, 3].entries()) {
    for (const device of devices.slice(4 * file, 4 * file + 4))
      write(engines, device, 5n, ["s", DOUBLE, [value, value]]);
    await engines.flush();
  }
  for (const call of ["first_value", "last_value"]) {
    const sql = `SELECT ${call}(s) FROM root.g.* GROUP BY ([0, 10), 10ms) ALIGN BY TAGS()`;
    expect((await clusterOf(engines).rows(sql)).rows.map(({ values }) => values.at(-1))).toEqual([7]);
  }
});

it("finds a NaN beside values that do not pass", async () => {
  const engines = await openEngines();
  for (const device of DEVICES) write(engines, device, 0n, ["s", DOUBLE, [5, Number.NaN]]);
  await engines.flush();
  const { rows } = await clusterOf(engines).rows("SELECT count(s) FROM root.g.* WHERE s != 5 ALIGN BY TAGS()");
  expect(rows.map(({ values }) => values.at(-1))).toEqual([4n]);
});

it("takes the bounds of a series from all columns in which the members have it", async () => {
  const engines = await openEngines();
  for (const device of DEVICES) write(engines, device, 0n, ["s", DOUBLE, [5]], ["t", DOUBLE, [5]]);
  await engines.flush();
  for (const [at, device] of DEVICES.entries())
    if (at === 2) write(engines, device, 1n, ["t", DOUBLE, [1]], ["s", DOUBLE, [9]]);
    else write(engines, device, 1n, ["s", DOUBLE, [1]], ["t", DOUBLE, [1]]);
  await engines.flush();
  for (const sql of ["max_value(s) FROM root.g.*", "sum(s) FROM root.g.* WHERE s > 5"]) {
    const { rows } = await clusterOf(engines).rows(`SELECT ${sql} ALIGN BY TAGS()`);
    expect(rows.map(({ values }) => values.at(-1))).toEqual([9]);
  }
});

it("sums the same with any number of threads", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(60);
  for (const from of [0n, 20n, 10n]) {
    for (const [at, device] of devices.entries())
      write(engines, device, from, [
        "s",
        DOUBLE,
        Array.from({ length: 10 }, (_, row) => Math.tan(at + row / 7) * 10 ** (at % 9)),
      ]);
    if (from !== 10n) await engines.flush();
  }
  const results = [];
  for (const count of [1, 2, 5]) {
    const threads = eagerThreads(200, count);
    const sql = "SELECT sum(s), variance(s) FROM root.g.* GROUP BY ([0, 30), 7ms) ALIGN BY TAGS()";
    results.push((await clusterOf(engines, { threads }).rows(sql)).rows);
    expect(threads.tasks()).toBeGreaterThan(1);
  }
  expect(results.slice(1)).toEqual([results[0], results[0]]);
});
