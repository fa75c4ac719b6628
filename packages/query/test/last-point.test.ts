/* A statement without a time range ends with the last point of its devices. cases/last-point.txt has its results. */
import type { ScanOutput, ScanRequest } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import { WatchedReader } from "./support/engines.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function series(measurement: string, ...times: readonly bigint[]): NaiveSeries {
  return { device: "root.h.a", measurement, type: DataType.DOUBLE, points: times.map((time) => ({ time, value: 1 })) };
}

/** Counts the requests, and the most that were open at once. */
class CountingCluster extends TestCluster {
  requests = 0;
  maxOpen = 0;
  #open = 0;

  override async *run(...call: Parameters<TestCluster["run"]>): ReturnType<TestCluster["run"]> {
    this.requests++;
    this.maxOpen = Math.max(this.maxOpen, ++this.#open);
    try {
      yield* super.run(...call);
    } finally {
      this.#open--;
    }
  }
}

function clusterOf(all: readonly NaiveSeries[]): CountingCluster {
  return new CountingCluster([...TestCluster.naive(all, ["root.h"]).readers.values()], ["root.h"]);
}

async function valuesOf(cluster: TestCluster, sql: string): Promise<unknown[]> {
  return (await cluster.rows(sql)).rows.flatMap(({ values }) => values);
}

const DEVICE = [series("state", 0n), series("temp", 200n), series("secret", 700n)];

it("a series that the user may not read does not move the end", async () => {
  const cluster = clusterOf(DEVICE);
  expect(await valuesOf(cluster, "SELECT duration(state) FROM root.h.a")).toEqual([0.7]);
  cluster.visible = ["root.h.a.state", "root.h.a.temp"];
  expect(await valuesOf(cluster, "SELECT duration(state) FROM root.h.a")).toEqual([0.2]);
});

it.each([
  ["duration(state) FROM root.h.a", 2],
  ["duration(state) FROM root.h.a WHERE time >= 0", 1],
  ["locf(state), temp FROM root.h.a", 1],
  ["increase(temp) FROM root.h.a", 1],
  ["duration(state), time_shift(duration(state), 10ms) FROM root.h.a", 3],
])("SELECT %s sends %i requests", async (select, requests) => {
  const cluster = clusterOf(DEVICE);
  await cluster.rows(`SELECT ${select}`);
  expect(cluster.requests).toBe(requests);
});

it("searches for the first and the last point at the same time", async () => {
  const cluster = clusterOf(DEVICE);
  expect(await valuesOf(cluster, "SELECT count(temp) FROM root.h.a GROUP BY time(300ms)")).toEqual([1n, 0n, 0n]);
  expect([cluster.requests, cluster.maxOpen]).toEqual([3, 2]);
});

it("leaves no request open if the statement fails", async () => {
  const cluster = clusterOf(DEVICE);
  const result = cluster.rows("SELECT count(nothing) FROM root.h.a GROUP BY time(300ms)");
  await expect(result).rejects.toHaveProperty("code", "PATH_NOT_FOUND");
  expect([cluster.openStreams, cluster.memory.usedBytes]).toEqual([0, 0]);
});

it("finds the last point of a fleet without scanning the other series", async () => {
  const engines = await openEngines();
  for (const device of devicesOfGroup(100)) {
    write(engines, device, 0n, ["state", DataType.DOUBLE, [1]]);
    write(engines, device, 1n, ["temp", DataType.DOUBLE, Array.from({ length: 500 }, (_, at) => at)]);
  }
  await engines.flush();
  const scanned = new Set<string>();
  class RecordingReader extends WatchedReader {
    override scan(request: ScanRequest): AsyncGenerator<ScanOutput> {
      for (const { measurement } of request.seriesOf(0)) scanned.add(measurement);
      return super.scan(request);
    }
  }
  const readers = engines.engines.map((engine) => new RecordingReader(engine));
  const sql = "SELECT duration(state) FROM root.g.* GROUP BY LEVEL = 1";
  expect(await valuesOf(new TestCluster(readers, ["root.g"]), sql)).toEqual([50]);
  expect([...scanned]).toEqual(["state"]);
});

it("needs no memory for the names of the other series", async () => {
  const others = Array.from({ length: 3000 }, (_, at) => series(`m${at}`, BigInt(at % 500)));
  const cluster = clusterOf([series("state", 0n), ...others]);
  cluster.maxMemoryBytes = 1_000_000;
  expect(await valuesOf(cluster, "SELECT duration(state) FROM root.h.a")).toEqual([0.499]);
});
