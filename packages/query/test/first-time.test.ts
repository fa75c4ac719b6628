/* GROUP BY time() without a lower bound starts with the first time of its series, which must not cost a full scan. */
import type { ScanOutput, ScanRequest } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { WatchedReader } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

const { DOUBLE } = DataType;

class CountingReader extends WatchedReader {
  readValues = 0;
  /** The scans of several devices. */
  fleetScans = 0;

  override async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    if (request.devices.length > 1) this.fleetScans++;
    for await (const batch of super.scan(request)) {
      this.readValues += batch.kind === "rows" ? batch.rows : batch.entries.length;
      yield batch;
    }
  }
}

it("finds the first time of a fleet without reading its later rows", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(1001);
  for (const device of devices) write(engines, device, 100n, ["s", DOUBLE, [1, 2, 3]]);
  await engines.flush();
  const readers = engines.engines.map((engine) => new CountingReader(engine));
  const cluster = new TestCluster(readers, ["root.g"]);
  const select = async (items: string, clauses: string): Promise<unknown[]> => {
    const { rows } = await cluster.rows(`SELECT ${items} FROM root.g.* ${clauses}`);
    return rows.flatMap(({ values }) => values);
  };
  expect(await select("min_time(s)", "ALIGN BY TAGS()")).toEqual([100n]);
  expect(readers.reduce((sum, { readValues }) => sum + readValues, 0)).toBeLessThan(10);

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

it("returns the same latest windows from any point that is early enough, without searching for the first", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(1001);
  for (const device of devices) write(engines, device, 100n, ["s", DOUBLE, [1, 2, 3, 4, 5, 6]]);
  write(engines, devices[500] as string, 91n, ["s", DOUBLE, [7]]);
  write(engines, devices[700] as string, 81n, ["t", DOUBLE, [8]]);
  write(engines, "root.g.host:old", 71n, ["s", DOUBLE, [9]]);
  await engines.flush();
  const readers = engines.engines.map((engine) => new CountingReader(engine));
  const cluster = new TestCluster(readers, ["root.g"]);
  const run = async (sql: string, clusterVersion: number) => {
    for (const reader of readers) reader.fleetScans = 0;
    cluster.clusterVersion = clusterVersion;
    const { rows } = await cluster.rows(sql);
    return { rows, scans: readers.reduce((sum, { fleetScans }) => sum + fleetScans, 0) };
  };
  const latest = (items: string, where: string, clauses: string, limit: number, keys = ""): string =>
    `SELECT ${items} FROM root.g.* WHERE ${where} GROUP BY time(2ms) ${clauses} ORDER BY TIME DESC LIMIT ${limit} ALIGN BY TAGS(${keys})`;

  for (const items of ["max(s)", "max(s), count(t)"]) {
    const sql = latest(items, "time < 106", "", 3);
    expect((await run(sql, 7)).scans).toBe((await run(sql, 6)).scans - 1);
  }
  for (const limit of [1, 3, 4, 30])
    for (const sql of [
      latest("max(s), count(t)", "time < 106", "", limit),
      latest("sum(s) * 2", "time < 107", "FILL(0)", limit),
      latest("count(s)", "time < 106 AND s > 4", "", limit),
      latest("count(s)", "time < 106", "HAVING count(s) = 1", limit),
      latest("max(s), max(t)", "time < 106", "FILL(previous)", limit),
      latest("max(s)", "time < 106", "", limit, "host"),
      `SELECT count(m) FROM (${latest("max(s) AS m", "time < 106", "", limit)}) GROUP BY time(10ms)`,
    ])
      expect((await run(sql, 7)).rows, sql).toEqual((await run(sql, 6)).rows);
});
