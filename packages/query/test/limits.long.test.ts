import { encodedMessage, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { FragmentMemory, runFragment } from "@ringtide/query";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { NaiveReader, type NaiveSeries } from "./support/naive-reader.ts";
import { collect, TestCluster } from "./support/test-cluster.ts";

function walk(device: string, count: number): NaiveSeries {
  return {
    device,
    measurement: "s",
    type: DataType.DOUBLE,
    points: Array.from({ length: count }, (_, i) => ({ time: BigInt(i), value: i / 2 })),
  };
}

function manyDevices(devices: number, points: number): TestCluster {
  const series = Array.from({ length: devices }, (_, i) => walk(`root.g.d${i}`, points));
  return TestCluster.naive(series, ["root.g"], 50);
}

describe("the memory of a query", () => {
  it("is released when the caller stops reading", async () => {
    const cluster = manyDevices(9, 2000);
    const result = await cluster.query("select s from root.g.*");
    let batches = 0;
    for await (const batch of result.batches) {
      expect(batch.rows).toBeGreaterThan(0);
      if (++batches === 2) break;
    }
    expect(cluster.openStreams).toBe(0);
  });

  it("is released when nothing was ever read, and when LIMIT has enough rows", async () => {
    const cluster = manyDevices(9, 2000);
    const result = await cluster.query("select s from root.g.*");
    await result.batches[Symbol.asyncIterator]().return?.();
    expect(cluster.openStreams).toBe(0);
    const before = cluster.messages;
    expect((await cluster.rows("select s from root.g.* limit 10")).rows).toHaveLength(10);
    expect(cluster.openStreams).toBe(0);
    expect(cluster.messages - before).toBeLessThan(12);
  });

  it("is bounded: more memory than allowed is QUERY_TOO_LARGE", async () => {
    const cluster = manyDevices(40, 100);
    cluster.maxMemoryBytes = 20_000;
    await expect(cluster.rows("select s from root.g.*")).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    cluster.maxMemoryBytes = 200;
    await expect(cluster.rows("select last s from root.g.*")).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    cluster.maxMemoryBytes = 1 << 20;
    expect((await cluster.rows("select s from root.g.*")).rows).toHaveLength(100);
    // Empty windows take no memory, so these overlap and all have points.
    const windows = "group by ([-999000, 1000), 1000000ms, 1ms)";
    await expect(cluster.rows(`select sum(s) from root.g.* where root.g.*.s > 5 ${windows}`)).rejects.toMatchObject({
      code: "QUERY_TOO_LARGE",
    });
    expect(cluster.openStreams).toBe(0);
  });

  it("includes the windows of computed columns, which are released after each device", async () => {
    const cluster = manyDevices(9, 2000);
    // The windows of all nine devices would need twice as much.
    cluster.maxMemoryBytes = 1 << 20;
    const windows = "group by ([0, 2000), 1ms)";
    const items = "sum(s * 2), first_value(s * 2), last_value(s * 2)";
    const result = await cluster.query(`select ${items} from root.g.* ${windows} align by device`);
    const bufferedBytes: number[] = [];
    for await (const batch of result.batches) if (batch.rows > 0) bufferedBytes.push(result.bufferedBytes());
    expect(bufferedBytes).toHaveLength(9);
    expect(Math.min(...bufferedBytes)).toBeGreaterThan(2000 * 100);
    expect(Math.max(...bufferedBytes)).toBeLessThan(2 * Math.min(...bufferedBytes));
  });

  it.each(["device", "tags(host)"])("holds the texts of overlapping windows of few hosts, by %s", async (key) => {
    const series = Array.from({ length: 12 }, (_, host) => ({
      ...walk(`root.g.host:${host}`, 0),
      type: DataType.TEXT,
      points: Array.from({ length: 10 }, (_, i) => ({ time: BigInt(60 + i), value: `${i}`.repeat(400) })),
    }));
    const cluster = TestCluster.naive(series, ["root.g"], 50);
    cluster.maxMemoryBytes = 1 << 20;
    const sql = `select mode(upper(s)) from root.g.* group by ([0, 100), 50ms, 1ms) align by ${key}`;
    expect((await cluster.rows(sql)).rows).toHaveLength(1200);
  });

  it("stays small when no two devices have a time in common", async () => {
    const [devices, rows] = [300, 40];
    const series = Array.from({ length: devices }, (_, i) => ({
      ...walk(`root.g.d${i}`, 0),
      points: Array.from({ length: rows }, (_, row) => ({ time: BigInt(row * 10_000 + i), value: i })),
    }));
    const cluster = TestCluster.naive(series, ["root.g"], 50);
    for (const order of ["asc", "desc"]) {
      let found = 0;
      for await (const batch of (await cluster.query(`select s from root.g.* order by time ${order}`)).batches) {
        expect(batch.rows * devices).toBeLessThanOrEqual(131_072);
        found += batch.rows;
      }
      expect(found).toBe(devices * rows);
    }
  });

  it("stays small when a device with many series follows one with many rows", async () => {
    const wide = Array.from({ length: 3000 }, (_, i) => ({
      ...walk("root.g.wide", 0),
      measurement: `s${i}`,
      points: [{ time: 1_000_000n, value: i }],
    }));
    const cluster = TestCluster.naive([walk("root.g.long", 5000), ...wide], ["root.g"], 1000);
    let rows = 0;
    for await (const batch of (await cluster.query("select * from root.g.*")).batches) {
      expect(batch.rows * 3001).toBeLessThanOrEqual(4 * 131_072);
      rows += batch.rows;
    }
    expect(rows).toBe(5001);
  });

  it("is released after each device", async () => {
    const cluster = manyDevices(1200, 2);
    cluster.maxMemoryBytes = 8 << 20;
    const windows = "group by ([0, 100), 1ms) align by device";
    expect((await cluster.rows(`select count(s) from root.g.* where s >= 0 ${windows}`)).rows).toHaveLength(120_000);
    const texts = Array.from({ length: 1000 }, (_, i) => ({
      ...walk(`root.g.d${i}`, 0),
      type: DataType.TEXT,
      points: [1n, 2n].map((time) => ({ time, value: `${time}`.repeat(1000) })),
    }));
    const others = TestCluster.naive(texts, ["root.g"], 50);
    others.maxMemoryBytes = 1 << 20;
    const { rows } = await others.rows("select last_value(s) from root.g.* group by level = 1");
    expect(rows).toEqual([{ time: undefined, values: ["2".repeat(1000)] }]);
    // Each device has the last value of some window, and these texts do not fit at once.
    const apart = texts.map((one, i) => ({ ...one, points: [{ time: BigInt(i), value: "x".repeat(20_000) }] }));
    const many = TestCluster.naive(apart, ["root.g"], 50);
    many.maxMemoryBytes = 1 << 20;
    const sql = "select last_value(s) from root.g.* group by ([0, 1000), 1ms), level = 1";
    let windowCount = 0;
    let peakBytes = 0;
    for await (const batch of (await many.query(sql)).batches) {
      windowCount += batch.rows;
      peakBytes = Math.max(peakBytes, many.memory.usedBytes);
    }
    expect(windowCount).toBe(1000);
    expect(peakBytes).toBeGreaterThan(10 * 20_000);
    expect(peakBytes).toBeLessThan(many.readers.size * many.maxMemoryBytes);
    // The texts are charged: there is no room for even one.
    many.maxMemoryBytes = 30_000;
    await expect(many.rows(sql)).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
  });

  it("limits how many windows are gathered at once when there are many series", async () => {
    const cluster = manyDevices(40, 100);
    cluster.maxMemoryBytes = 160 << 10;
    const { rows } = await cluster.rows("select sum(s) from root.g.* group by ([0, 100), 1ms)");
    expect(rows).toHaveLength(100);
  });

  it("stays bounded when there are many windows", async () => {
    const cluster = manyDevices(1, 100);
    cluster.maxMemoryBytes = 8 << 20;
    const result = await cluster.query("select count(s) from root.g.d0 group by ([0, 300000), 1ms)");
    let rows = 0;
    for await (const batch of result.batches) {
      expect(batch.rows).toBeLessThanOrEqual(16384);
      rows += batch.rows;
    }
    expect(rows).toBe(300_000);
  });
});

describe("cancellation", () => {
  it("ends a query with the reason it was aborted with", async () => {
    const cluster = manyDevices(9, 2000);
    const controller = new AbortController();
    const result = await cluster.query("select s from root.g.*", controller.signal);
    const iterator = result.batches[Symbol.asyncIterator]();
    await iterator.next();
    controller.abort(new RingtideError("QUERY_TIMEOUT", "took longer than 1 s"));
    await expect(iterator.next()).rejects.toMatchObject({ code: "QUERY_TIMEOUT" });
    expect(cluster.openStreams).toBe(0);
  });

  it("works before the first row, and for functions", async () => {
    const cluster = manyDevices(3, 10);
    const controller = new AbortController();
    controller.abort();
    for (const sql of ["select s from root.g.*", "select count(s) from root.g.*", "show devices"]) {
      const run = async () => await collect(await cluster.query(sql, controller.signal));
      await expect(run()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
    }
  });
});

describe("fragments", () => {
  const reader = new NaiveReader(16, [walk("root.g.d0", 10)], 5);
  const { signal } = new AbortController();
  const host = { clock: systemClock, memory: new FragmentMemory(1 << 20) };
  const run = async (bytes: Uint8Array) => {
    for await (const message of runFragment(bytes, reader, signal, host)) expect(message.length).toBeGreaterThan(0);
  };

  const fragmentOf = async (sql: string) => {
    const fragments: Uint8Array[] = [];
    const cluster = manyDevices(1, 10);
    const send = cluster.run.bind(cluster);
    cluster.run = (group, fragment, options) => {
      fragments.push(encodedMessage(fragment));
      return send(group, fragment, options);
    };
    await cluster.rows(sql);
    const [whole] = fragments;
    if (whole === undefined) throw new Error("no fragment was sent");
    return whole;
  };

  it("with a wrong byte in a condition either are refused or run", async () => {
    const whole = await fragmentOf("select s from root.g.d0 where s * 2 > abs(s) or time - 1 in (5, 2.5)");
    let refused = 0;
    for (const at of whole.keys()) {
      for (const byte of [0, 1, 7, 255].filter((value) => value !== whole[at])) {
        try {
          await run(whole.with(at, byte));
        } catch (error) {
          expect(error, `byte ${at} is ${byte}`).toMatchObject({ code: expect.not.stringMatching("INTERNAL") });
          refused++;
        }
      }
    }
    expect(refused).toBeGreaterThan(whole.length);
  });

  it("that are garbage or truncated give FRAME_MALFORMED, and those of another version FORMAT_UNKNOWN", async () => {
    const whole = await fragmentOf(
      "select count(s) from root.g.d0 where time > 1 and not s in (1, 2.5) and s * 2 > abs(s) group by ([0, 5), 1ms)",
    );
    await run(whole);
    for (let length = 1; length < whole.length; length++) {
      await expect(run(whole.subarray(0, length))).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
    }
    await expect(run(new Uint8Array(0))).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
    await expect(run(new Uint8Array([...whole, 0]))).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
    await expect(run(new Uint8Array([200, ...whole.subarray(1)]))).rejects.toMatchObject({ code: "FORMAT_UNKNOWN" });
    await expect(run(new Uint8Array(64).fill(255))).rejects.toMatchObject({ code: "FORMAT_UNKNOWN" });
  });
});
