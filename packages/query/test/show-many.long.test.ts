import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Engines, WatchedReader } from "./support/engines.ts";
import { type NaiveSeries, pathOf } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function seriesOf(device: string, measurement: string, times: readonly number[]): NaiveSeries {
  return { device, measurement, type: DataType.INT32, points: times.map((time) => ({ time: BigInt(time), value: 1 })) };
}

async function table(cluster: TestCluster, sql: string): Promise<string[]> {
  return (await cluster.rows(sql)).rows.map(({ values }) => values.join(" "));
}

describe("COUNT TIMESERIES by level", () => {
  const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  const clusterOf = (devices: readonly string[]) =>
    TestCluster.naive(
      devices.map((device) => seriesOf(device, "s", [])),
      ["root.f"],
    );

  it("does not hold all nodes in memory", async () => {
    const devices = numbered("root.f.host-", 9000);
    const cluster = clusterOf(devices);
    cluster.maxMemoryBytes = 240_000;
    const expected = devices.toSorted().map((device) => `${device} 1`);
    expect(await table(cluster, "COUNT TIMESERIES GROUP BY LEVEL = 2")).toEqual(expected);
  });

  it("puts a node before those whose series precede its own", async () => {
    const devices = numbered("root.f.host-", 4500);
    const cluster = clusterOf([...devices, ...numbered("root.f.host.d", 20)]);
    const expected = ["root.f.host 20", ...devices.toSorted().map((device) => `${device} 1`)];
    expect(await table(cluster, "COUNT TIMESERIES GROUP BY LEVEL = 2")).toEqual(expected);
  });
});

describe("a time condition in SHOW and COUNT", () => {
  const LARGE = "root.f.large";
  const fleet = Array.from({ length: 150 }, (_, at) => [
    seriesOf(`root.f.d${at}`, "a", [at % 10, 20 + (at % 7)]),
    seriesOf(`root.f.d${at}`, "z", at % 3 === 0 ? [15] : [at % 4, 40]),
    // The series of this device come between those of its parent.
    ...(at % 50 === 0 ? [seriesOf(`root.f.d${at}.m`, "s", [12])] : []),
  ]).flat();
  const dense = Array.from({ length: 3000 }, (_, at) => 100 + at);
  const inMemory = [seriesOf(LARGE, "dense", dense), seriesOf(LARGE, "sparse", [1, 3000, 9000])];
  /** The point at 40 of root.f.d1.z is deleted. */
  const stored = [...fleet, ...inMemory].map((one) =>
    pathOf(one) === "root.f.d1.z" ? { ...one, points: one.points.slice(0, 1) } : one,
  );
  let engines: Engines;

  beforeAll(async () => {
    engines = await Engines.open();
    for (const one of fleet) engines.insertPoints(one);
    await engines.flush();
    for (const one of inMemory) engines.insertPoints(one);
    engines.apply(engines.engineOf("root.f.d1"), { kind: "deleteData", patterns: ["root.f.d1.z"], from: 40n, to: 40n });
  });
  afterAll(() => engines.close());

  it.each<[string, (time: bigint) => boolean, bigint?]>([
    ["time >= 25", (time) => time >= 25n],
    ["time < 2", (time) => time < 2n],
    ["time > 8 AND time < 14", (time) => time > 8n && time < 14n],
    ["time = 3 OR time = 40", (time) => time === 3n || time === 40n],
    ["time > 2000 AND time < 4000", (time) => time > 2000n && time < 4000n],
    ["time > 3000 AND time < 4000", (time) => time > 3000n && time < 4000n],
    ["time < 21", (time) => time >= 13n && time < 21n, 13n],
    ["time > 5 AND time < 5", () => false],
  ])("reads only large devices one by one: %s", async (condition, matches, from) => {
    const readers = engines.engines.map((engine) => new WatchedReader(engine));
    const cluster = new TestCluster(readers, ["root.f"]);
    // With so little memory, each group checks its series in several parts.
    cluster.maxMemoryBytes = 32_000;
    cluster.expiredNow = from === undefined ? [] : [{ path: "root.f", from }];
    const active = stored.filter(({ points }) => points.some(({ time }) => matches(time)));
    const paths = active.map(pathOf).sort();
    const devices = Array.from(new Set(active.map(({ device }) => device))).sort();
    const shown = async (rest: string) =>
      (await cluster.rows(`SHOW TIMESERIES WHERE ${condition} ${rest}`)).rows.map(({ values }) => values[0]);
    expect(await shown("")).toEqual(paths);
    expect(await shown("LIMIT 3 OFFSET 2")).toEqual(paths.slice(2, 5));
    expect(await table(cluster, `COUNT TIMESERIES WHERE ${condition}`)).toEqual([String(paths.length)]);
    expect((await table(cluster, `SHOW DEVICES WHERE ${condition}`)).map((row) => row.trim())).toEqual(devices);
    expect(await table(cluster, `COUNT DEVICES WHERE ${condition}`)).toEqual([String(devices.length)]);
    // Each check reads last points once, and then scans all its small devices together.
    for (const { scans, lasts } of readers)
      expect(scans.filter((scan) => scan.devices.some((device) => device !== LARGE)).length).toBeLessThanOrEqual(
        lasts.length,
      );
  });
});
