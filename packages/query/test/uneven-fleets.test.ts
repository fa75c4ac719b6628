/* The work of a replica follows the data that a query needs, also if its devices differ in size or in their series. */
import type { ScanOutput, ScanRequest } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { type Engines, WatchedReader } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

const { DOUBLE } = DataType;

function watch({ engines }: Engines): { cluster: TestCluster; scannedDevices: () => number } {
  const readers = engines.map((engine) => new WatchedReader(engine));
  return {
    cluster: new TestCluster(readers, ["root.g"]),
    scannedDevices: () =>
      readers.flatMap(({ scans }) => scans).reduce((count, { devices }) => count + devices.length, 0),
  };
}

it("reads few large devices for a LIMIT, even if the first device is small", async () => {
  const engines = await openEngines();
  for (const [at, device] of devicesOfGroup(90).entries())
    write(engines, device, 0n, ["s", DOUBLE, new Array(at === 0 ? 1 : 5000).fill(at)]);
  // The coordinator reads ahead, so a further scan may begin and be canceled. Only the rows show the work.
  let readRows = 0;
  class CountingReader extends WatchedReader {
    override async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
      for await (const batch of super.scan(request)) {
        if (batch.kind === "rows") readRows += batch.rows;
        yield batch;
      }
    }
  }
  const readers = engines.engines.map((engine) => new CountingReader(engine));
  const cluster = new TestCluster(readers, ["root.g"]);
  const { rows } = await cluster.rows("SELECT avg(s) FROM root.g.* WHERE s >= 0 LIMIT 2 ALIGN BY DEVICE");
  expect(rows.map(({ values }) => values[1])).toEqual([0, 1]);
  expect(readRows).toBeLessThan(30 * 5000);
});

it("buffers no nulls for the measurements that only other devices of a tag set have", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(100);
  for (const [at, device] of devices.entries())
    write(engines, device, 0n, [`s${100 + at}`, DOUBLE, new Array(10).fill(at)]);
  const { cluster, scannedDevices } = watch(engines);
  cluster.maxMemoryBytes = 1 << 20;
  const { rows } = await cluster.rows("SELECT * FROM root.g.* ALIGN BY TAGS()");
  const ofOneTime = devices.map((_, device) => devices.map((_, column) => (column === device ? device : null)));
  expect(rows.map(({ values }) => values.join())).toEqual(new Array(10).fill(ofOneTime.map(String)).flat());
  expect(scannedDevices()).toBe(devices.length);
});

it("merges the windows of devices with different series in long batches", async () => {
  const engines = await openEngines();
  for (const [at, device] of devicesOfGroup(64).entries())
    for (let bit = 0; bit < 6; bit++)
      if ((at >> bit) % 2 === 1) write(engines, device, 0n, [`s${bit}`, DOUBLE, new Array(60).fill(1)]);
  const { cluster } = watch(engines);
  cluster.maxMemoryBytes = 1 << 20;
  const { rows } = await cluster.rows("SELECT sum(*) FROM root.g.* GROUP BY ([0, 60), 1ms) ALIGN BY TAGS()");
  expect(rows.map(({ values }) => values)).toEqual(new Array(60).fill(new Array(6).fill(32)));
  expect(cluster.messages).toBeLessThan(8);
});

it("reads few windows for a LIMIT, even if the first ones are empty", async () => {
  const engines = await openEngines();
  write(engines, "root.g.d", 20_000n, ["s", DOUBLE, [1]]);
  const readers = engines.engines.map((engine) => new WatchedReader(engine));
  const sql = "SELECT sum(s) FROM root.g.d GROUP BY ([0, 5000000), 1ms) LIMIT 1 OFFSET 20000";
  expect((await new TestCluster(readers, ["root.g"]).rows(sql)).rows).toEqual([{ time: 20_000n, values: [1] }]);
  for (const { range } of readers.flatMap(({ scans }) => scans)) expect(range.to).toBeLessThan(200_000n);
});
