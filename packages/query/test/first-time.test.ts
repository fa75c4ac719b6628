/* GROUP BY time() without a lower bound starts with the first time of its series, which must not cost a full scan. */
import type { ScanOutput, ScanRequest } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { WatchedReader } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

const { DOUBLE } = DataType;

it("finds the first time of a fleet without reading its later rows", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(1001);
  for (const device of devices) write(engines, device, 100n, ["s", DOUBLE, [1, 2, 3]]);
  await engines.flush();
  let readValues = 0;
  class CountingReader extends WatchedReader {
    override async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
      for await (const batch of super.scan(request)) {
        readValues += batch.kind === "rows" ? batch.rows : batch.entries.length;
        yield batch;
      }
    }
  }
  const readers = engines.engines.map((engine) => new CountingReader(engine));
  const cluster = new TestCluster(readers, ["root.g"]);
  const select = async (items: string, clauses: string): Promise<unknown[]> => {
    const { rows } = await cluster.rows(`SELECT ${items} FROM root.g.* ${clauses}`);
    return rows.flatMap(({ values }) => values);
  };
  expect(await select("min_time(s)", "ALIGN BY TAGS()")).toEqual([100n]);
  expect(readValues).toBeLessThan(10);

  write(engines, devices[500] as string, 99n, ["s", DOUBLE, [0]]);
  write(engines, devices[700] as string, 200n, ["s", DOUBLE, [0]]);
  for (const grouping of ["ALIGN BY TAGS()", "GROUP BY LEVEL = 1"]) {
    expect(await select("min_time(s)", grouping)).toEqual([99n]);
    expect(await select("min_time(s)", `WHERE time >= 101 ${grouping}`)).toEqual([101n]);
    expect(await select("min_time(s)", `WHERE time > 150 ${grouping}`)).toEqual([200n]);
    expect(await select("min_time(s), max_time(s)", grouping)).toEqual([99n, 200n]);
  }
  expect(await select("min_time(s)", "GROUP BY ([0, 300), 150ms) ALIGN BY TAGS()")).toEqual([99n, 200n]);
});

it("ignores the first rows of a device if only its other series have values in them", async () => {
  const engines = await openEngines();
  for (const [at, device] of devicesOfGroup(1001).entries())
    write(
      engines,
      device,
      100n,
      ["other", DOUBLE, [1, 2, 3]],
      ["s", DOUBLE, [undefined, at === 500 ? 2 : undefined, 3]],
    );
  const cluster = new TestCluster(engines.engines, ["root.g"]);
  const sql = "SELECT min_time(s) FROM root.g.* ALIGN BY TAGS()";
  expect((await cluster.rows(sql)).rows[0]?.values).toEqual([101n]);
  await engines.flush();
  expect((await cluster.rows(sql)).rows[0]?.values).toEqual([101n]);
});
