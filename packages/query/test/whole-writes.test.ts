/* Every write gives the series `t` and `v` of a device the same points, so a result in which they differ has seen half of one. */

import type { DevicesRequest, LastVisitor, ScanOutput, ScanRequest } from "@ringtide/engine";
import { columnFromValues, DataType, timesFromNumbers } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Engines, WatchedReader } from "./support/engines.ts";
import { eagerThreads, groupOf, TestCluster } from "./support/test-cluster.ts";

const upTo = (length: number) => Array.from({ length }, (_, i) => i);
const LONG = "root.w.long";
const inGroupOfLong = (path: string) =>
  upTo(99)
    .map((at) => `${path}${at}`)
    .filter((device) => groupOf(device) === groupOf(LONG));
/** The paths of the nested device come between `t` and `v` of the long one. */
const DEVICES = [LONG, ...inGroupOfLong(`${LONG}.u`).slice(0, 1), ...inGroupOfLong("root.w.d").slice(0, 7)];

let engines: Engines;
let writes = 0;

function write(device: string, times: readonly number[]): void {
  writes++;
  const column = columnFromValues(
    DataType.DOUBLE,
    times.map(() => writes),
  );
  engines.insert(device, ["t", "v"], { rows: times.length, times: timesFromNumbers(times), columns: [column, column] });
}

/** Overwrites old rows, and appends one. */
function change(devices: readonly string[]): void {
  for (const device of devices) write(device, [100, 102, 5000 + writes]);
}

/** Writes before each read, while it waits for the first time, and after each of its first batches. */
class BusyReader extends WatchedReader {
  override async *scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
    change(this.pathsOf(request));
    let batches = 0;
    for await (const batch of super.scan(request)) {
      yield batch;
      if (batches++ < 2) change(this.pathsOf(request));
    }
  }

  override last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    change(this.pathsOf(request));
    const reading = super.last(request, visitor);
    change(this.pathsOf(request));
    return reading;
  }
}

function busyCluster(): TestCluster {
  for (const engine of engines.engines) engine.clearCache();
  return new TestCluster(
    engines.engines.map((engine) => new BusyReader(engine)),
    ["root.w"],
  );
}

async function expectEqualColumns(cluster: TestCluster, sql: string): Promise<void> {
  const before = writes;
  const { rows } = await cluster.rows(sql);
  expect(writes).toBeGreaterThan(before);
  expect(rows[0]?.values.at(-1) ?? null).not.toBeNull();
  expect(rows.map(({ values }) => values.at(-2))).toEqual(rows.map(({ values }) => values.at(-1)));
}

beforeAll(async () => {
  engines = await Engines.open();
  for (const device of DEVICES)
    write(
      device,
      upTo(device === LONG ? 2000 : 20).map((row) => 2 * row),
    );
  await engines.flush();
  // The statistics of the file are then not enough, and a long device is read one series after another.
  engines.apply(engines.engineOf(LONG), { kind: "deleteData", patterns: ["root.w.**"], from: 4n, to: 6n });
});

afterAll(() => engines.close());

describe.each([
  `SELECT count(t), count(v) FROM ${LONG}`,
  `SELECT sum(t), sum(v) FROM ${LONG} GROUP BY ([0, 9000), 3000ms)`,
  `SELECT sum(t), sum(v) FROM ${LONG} WHERE v > 0`,
  "SELECT sum(t), sum(v) FROM root.w.** ALIGN BY DEVICE",
  "SELECT sum(t), sum(v) FROM root.w.* GROUP BY LEVEL = 1",
])("%s sees whole writes", (sql) => {
  it("on the event loop", () => expectEqualColumns(busyCluster(), sql));

  it("on threads", async () => {
    const cluster = busyCluster();
    const threads = eagerThreads(500, 1);
    const run: typeof threads.compute.run = (...call) => {
      if (threads.tasks() < 3) change(DEVICES);
      return threads.compute.run(...call);
    };
    cluster.threads = { ...threads, compute: { ...threads.compute, run } };
    await expectEqualColumns(cluster, sql);
    expect(threads.tasks()).toBeGreaterThan(0);
  });
});

it.each([
  "SELECT t, v FROM root.w.** WHERE time >= 100 AND time < 110 ALIGN BY DEVICE",
  `SELECT t, v FROM ${LONG} WHERE time = 101 FILL(double[previous])`,
  "SELECT t, v FROM root.w.** WHERE time = 101 FILL(double[linear]) ALIGN BY DEVICE",
])("%s sees whole writes", (sql) => expectEqualColumns(busyCluster(), sql));

it.each(["", "WHERE time < 103", "WHERE time < 103 AND time != 102"])(
  "SELECT LAST %s sees whole writes",
  async (condition) => {
    // With little memory, the replica streams the devices instead of listing their series.
    for (const maxMemoryBytes of [1 << 20, 17_000]) {
      const cluster = busyCluster();
      cluster.maxMemoryBytes = maxMemoryBytes;
      const { rows } = await cluster.rows(`SELECT LAST * FROM root.w.** ${condition}`);
      const points = new Map(rows.map(({ time, values: [path, value] }) => [path, [time, value]]));
      expect(points.size).toBe(2 * DEVICES.length);
      for (const device of DEVICES) expect(points.get(`${device}.t`)).toEqual(points.get(`${device}.v`));
    }
  },
);
