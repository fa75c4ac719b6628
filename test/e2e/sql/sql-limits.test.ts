import { addressOf, type LocalClusterState } from "@ringtide/cli";
import type { StatusReport } from "@ringtide/client";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { ask } from "@ringtide/testkit/sql-model/model";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RawClient } from "../../support/bad-input/raw-client.ts";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster, statusWhen } from "../../support/cluster.ts";

/*
 * Tests statements at their limits: wide, long, canceled, slow or large. Each must return its result or its error code,
 * and the cluster must keep running.
 */
const WIDE_SERIES = 1000;
const DEVICES = 40;
const LONG_ROWS = 200_000;
const LARGE_DEVICES = 24;
const LARGE_ROWS = 20_000;
const QUERY_MEMORY_BYTES = 4 * 1024 * 1024;

let state: LocalClusterState | undefined;
let addresses: string[] = [];
let session: Session;

beforeAll(async () => {
  state = await startTestCluster({
    flags: { query_memory_bytes: String(QUERY_MEMORY_BYTES), max_query_concurrency: "4" },
  });
  addresses = rpcAddresses(state);
  session = await connect({ addresses });
  await Promise.all([writeWide(), writeLong(), writeLarge()]);
  await caughtUp(addresses);
});
afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});

/** A device with 1000 series, and 40 devices with 25 series each. Series s has the value s + time at times 1 to 3. */
async function writeWide(): Promise<void> {
  const columns = (count: number) =>
    Array.from({ length: count }, (_, s) => ({
      name: `s${s}`,
      type: "INT32" as const,
      values: [1, 2, 3].map((time) => s + time),
    }));
  const times = [1, 2, 3];
  await session.insert(tabletFromArrays({ device: "root.wide.d", times, columns: columns(WIDE_SERIES) }));
  for (let d = 0; d < DEVICES; d++)
    await session.insert(
      tabletFromArrays({ device: `root.many.d${d}`, times, columns: columns(WIDE_SERIES / DEVICES) }),
    );
}

async function writeRows(device: string, from: number, count: number): Promise<void> {
  const times = Float64Array.from({ length: count }, (_, i) => from + i);
  const values = times.map((time) => time * 3 + 0.25);
  await session.insert(tabletFromArrays({ device, times, columns: [{ name: "s", type: "DOUBLE", values }] }));
}

async function writeLong(): Promise<void> {
  for (let from = 0; from < LONG_ROWS; from += 20_000) await writeRows("root.long.d", from, 20_000);
}

async function writeLarge(): Promise<void> {
  for (let d = 0; d < LARGE_DEVICES; d++) await writeRows(`root.large.d${d}`, d * LARGE_ROWS, LARGE_ROWS);
}

/**
 * Checks that all nodes are alive, that no group has stopped, and that each node serves queries. It polls the status,
 * because a node that is busy for 1 s may be missing from the first report.
 */
async function livesOn(): Promise<void> {
  const allAlive = ({ nodes }: StatusReport) => nodes.length === 3 && nodes.every((node) => node.alive);
  const status = await statusWhen(addresses, "all nodes are alive", allAlive);
  expect(status.groups.flatMap((group) => group.replicas.map((replica) => replica.stopped ?? "gone"))).toEqual(
    Array.from({ length: 12 }, () => ""),
  );
  for (const address of addresses) {
    const one = await connect({ addresses: [address] });
    expect(await ask(one, "SELECT s0 FROM root.wide.d WHERE time = 2")).toMatchObject({ rows: [[2n, 2]] });
    await one.close();
  }
}

/** Waits until the cluster runs exactly these queries. */
async function untilRunning(...statements: readonly string[]): Promise<void> {
  await expect.poll(async () => (await ask(session, "SHOW QUERIES")).rows.map((row) => row.at(-1))).toEqual(statements);
}

describe("wide results", () => {
  const cells = (time: number, count: number) => Array.from({ length: count }, (_, s) => s + time);
  /** Names of series in path order: s0, s1, s10, s100, … */
  const sorted = (count: number) => Array.from({ length: count }, (_, s) => `s${s}`).sort();

  it("a select of 1000 series, by name and by wildcard", async () => {
    const names = Array.from({ length: WIDE_SERIES }, (_, s) => `s${s}`);
    expect(await ask(session, `SELECT ${names.join(", ")} FROM root.wide.d`)).toEqual({
      names: names.map((name) => `root.wide.d.${name}`),
      rows: [1, 2, 3].map((time) => [BigInt(time), ...cells(time, WIDE_SERIES)]),
    });
    const answer = await ask(session, "SELECT * FROM root.wide.d WHERE s7 = 9");
    expect(answer.names).toEqual(sorted(WIDE_SERIES).map((name) => `root.wide.d.${name}`));
    expect(answer.rows).toEqual([[2n, ...sorted(WIDE_SERIES).map((name) => Number(name.slice(1)) + 2)]]);
    const counts = await ask(session, "SELECT count(*), max_value(*) FROM root.wide.d");
    expect(counts.rows).toEqual([
      [...sorted(WIDE_SERIES).map(() => 3n), ...sorted(WIDE_SERIES).map((name) => Number(name.slice(1)) + 3)],
    ]);
  });

  it("1000 series of 40 devices, aligned by time and by device", async () => {
    const each = WIDE_SERIES / DEVICES;
    const devices = Array.from({ length: DEVICES }, (_, d) => `root.many.d${d}`).sort();
    const values = (time: number) => sorted(each).map((name) => Number(name.slice(1)) + time);
    expect(await ask(session, "SELECT * FROM root.many")).toEqual({
      names: devices.flatMap((device) => sorted(each).map((name) => `${device}.${name}`)),
      rows: [1, 2, 3].map((time) => [BigInt(time), ...devices.flatMap(() => values(time))]),
    });
    expect(await ask(session, "SELECT * FROM root.many ALIGN BY DEVICE")).toEqual({
      names: ["Device", ...sorted(each)],
      rows: devices.flatMap((device) => [1, 2, 3].map((time) => [BigInt(time), device, ...values(time)])),
    });
    const wide = await ask(session, "SELECT * FROM root.many, root.wide.d ALIGN BY DEVICE");
    expect(wide.names).toHaveLength(1 + WIDE_SERIES);
    expect(wide.rows).toHaveLength(3 * (DEVICES + 1));
    expect((await ask(session, "SELECT LAST * FROM root.many")).rows).toHaveLength(WIDE_SERIES);
    expect(await ask(session, "SELECT count(s1) FROM root.many.* GROUP BY LEVEL = 1")).toMatchObject({
      rows: [[BigInt(3 * DEVICES)]],
    });
  });
});

it("a client that knows only the first encoder version gets blocks that it can decode", async () => {
  const columns = [
    { name: "s", type: "DOUBLE" as const, values: Float64Array.from({ length: 1000 }, (_, i) => Math.sin(i / 99)) },
  ];
  const times = Array.from({ length: 1000 }, (_, i) => i);
  await session.insert(tabletFromArrays({ device: "root.waves.d", times, columns }));
  const raw = await RawClient.open(addressOf(addresses[0] ?? ""));
  const sizes = [];
  for (const encoderVersion of [0, 2]) {
    const rows = await raw.execute("SELECT s FROM root.waves.d", { encoderVersion });
    expect(rows).toHaveLength(1000);
    sizes.push(raw.lastBlockBytes);
  }
  expect(sizes[0]).toBeGreaterThan(8000);
  expect(sizes[1]).toBeLessThan(7000);
  raw.close();
});

describe("results with more columns than fit in a block", () => {
  const columns = 5000;
  const select = `SELECT ${new Array(columns).fill("s").join(", ")} FROM root.long.d WHERE time >= 7 AND time < 9`;
  const row = (time: bigint) => [time, ...new Array(columns).fill(Number(time) * 3 + 0.25)];

  it("arrive complete, in either time order", async () => {
    const { names, rows } = await ask(session, select);
    expect(names).toHaveLength(columns);
    expect(rows).toEqual([row(7n), row(8n)]);
    expect((await ask(session, `${select} ORDER BY TIME DESC`)).rows).toEqual([row(8n), row(7n)]);
  });

  it("arrive complete without timestamps", async () => {
    const counts = await ask(session, select.replaceAll(/\bs\b/g, "count(s)"));
    expect(counts.rows).toEqual([new Array(columns).fill(2n)]);
  });
});

describe("long results", () => {
  it("200,000 rows arrive complete and in order while another client inserts", async () => {
    const writer = await connect({ addresses });
    let running = true;
    let next = LONG_ROWS;
    const writing = (async () => {
      for (; running; next += 100) {
        const times = Array.from({ length: 100 }, (_, i) => next + i);
        const values = times.map((time) => time * 3 + 0.25);
        const columns = [{ name: "s", type: "DOUBLE" as const, values }];
        await writer.insert(tabletFromArrays({ device: "root.long.d", times, columns }));
      }
    })();
    try {
      for (const [sql, descending] of [
        [`SELECT s FROM root.long.d WHERE time < ${LONG_ROWS}`, false],
        [`SELECT s FROM root.long.d WHERE time < ${LONG_ROWS} ORDER BY TIME DESC`, true],
      ] as const) {
        const before = next;
        let rows = 0;
        for await (const { time, values } of await session.execute(sql)) {
          const expected = descending ? LONG_ROWS - 1 - rows : rows;
          if (time !== expected || values[0] !== expected * 3 + 0.25)
            throw new Error(`row ${rows} of ${sql} is ${String(time)}, ${String(values[0])}`);
          rows++;
          if (rows % 50_000 > 0) continue;
          const written = next;
          await eventually("the other client inserts", () => next > written);
        }
        expect(rows).toBe(LONG_ROWS);
        expect(next).toBeGreaterThan(before);
      }
      // A query without an upper time bound returns all rows that existed when it began. It may also return some later
      // ones, without a gap.
      const least = next - 100;
      let rows = 0;
      for await (const { time } of await session.execute("SELECT s FROM root.long.d")) if (time === rows) rows++;
      expect(rows).toBeGreaterThanOrEqual(least);
    } finally {
      running = false;
      await writing;
      await writer.close();
    }
    expect(await ask(session, "SELECT count(s) FROM root.long.d")).toMatchObject({ rows: [[BigInt(next)]] });
  });
});

describe("statements that end early", () => {
  it("an abort signal ends a query with its reason, while it runs and while it is read", async () => {
    const slow = "SELECT count(s) FROM root.large.d0 GROUP BY ([0, 9000000), 1ms)";
    const waiting = new AbortController();
    const answer = session.execute(slow, { signal: waiting.signal }).then((result) => result.toArray());
    const reason = new Error("enough");
    const abort = untilRunning(slow).then(() => waiting.abort(reason));
    await Promise.all([expect(answer).rejects.toBe(reason), abort]);

    const reading = new AbortController();
    const result = await session.execute("SELECT s FROM root.long.d", { signal: reading.signal });
    const read = async () => {
      let rows = 0;
      for await (const row of result) if (++rows === 5000 && row.time !== undefined) reading.abort(reason);
    };
    await expect(read()).rejects.toBe(reason);
    await livesOn();
  });

  it("an abort signal also ends the reading of a result that has already arrived", async () => {
    const reading = new AbortController();
    const result = await session.execute("SELECT s FROM root.long.d LIMIT 10", { signal: reading.signal });
    await untilRunning();
    const reason = new Error("enough");
    reading.abort(reason);
    await expect(result.toArray()).rejects.toBe(reason);
    await livesOn();
  });

  it("cancel() ends a query, and abandoning a result frees its concurrency slot", async () => {
    const result = await session.execute("SELECT count(s) FROM root.large.d0 GROUP BY ([0, 9000000), 1ms)");
    const rows = result[Symbol.asyncIterator]();
    await rows.next();
    await result.cancel();
    const rest = async () => {
      for (;;) if ((await rows.next()).done === true) return;
    };
    await expect(rest()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
    // At most four queries may run concurrently. Start and abandon many more than that.
    for (let i = 0; i < 40; i++) {
      for await (const row of await session.execute("SELECT s FROM root.long.d")) {
        expect(row.time).toBe(0);
        break;
      }
    }
    await livesOn();
  });

  it("KILL QUERY ends a query that SHOW QUERY PROCESSLIST shows", async () => {
    await untilRunning();
    const one = await connect({ addresses: [addresses[0] ?? ""] });
    // More rows than are sent to a client that does not read.
    const [first, second] = ["d0", "d1"].map(
      (device) => `SELECT count(s) FROM root.large.${device} GROUP BY ([0, 9000000), 1ms)`,
    );
    const result = await one.execute(first ?? "");
    const other = await one.execute(second ?? "");
    const running = async () => (await ask(one, "SHOW QUERY PROCESSLIST")).rows;
    const [killed, left] = await running();
    expect([killed?.at(-1), left?.at(-1)]).toEqual([first, second]);
    await one.execute(`KILL QUERY ${killed?.[1]}`);
    expect(await running()).toEqual([left]);
    expect((await one.execute("KILL QUERY")).affected).toBe(1);
    expect(await running()).toEqual([]);
    for (const ended of [result, other])
      await expect(ended.toArray()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
    await one.close();
  });

  it("a query that takes too long is QUERY_TIMEOUT", async () => {
    // Calculating all rows takes seconds.
    const sql = "SELECT count(s), avg(s) FROM root.large.d0 GROUP BY ([0, 9000000), 1ms)";
    // This timeout expires before the first rows. The client retries a request whose response is late, so only the
    // node's own timeout can end the query.
    const early = session.execute(sql, { timeoutMs: 1 });
    await expect(early.then((result) => result.toArray())).rejects.toMatchObject({ code: "QUERY_TIMEOUT" });
    // This timeout expires while rows may be in flight, and the node's error follows them.
    const raw = await RawClient.open(addressOf(addresses[0] ?? ""));
    try {
      await expect(raw.execute(sql, { timeoutMs: 100 })).rejects.toMatchObject({ code: "QUERY_TIMEOUT" });
    } finally {
      raw.close();
    }
    await livesOn();
  });

  it("a query that would need too much memory is QUERY_TOO_LARGE", async () => {
    const cases = [
      "SELECT median(s * 2), median(s * 3) FROM root.large.* GROUP BY LEVEL = 1",
      "SELECT last_value(s) FROM root.large.d0 GROUP BY ([0, 9000000), 1ms) FILL(ALL[linear])",
      "SELECT count(s) FROM root.large.d0 GROUP BY ([0, 100000000000), 1ms)",
    ];
    for (const sql of cases) await expect(ask(session, sql), sql).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
    await livesOn();
    expect(await ask(session, "SELECT count(s) FROM root.large.* GROUP BY LEVEL = 1")).toMatchObject({
      rows: [[BigInt(LARGE_DEVICES * LARGE_ROWS)]],
    });
  });

  it("long texts count toward query memory only if a function returns them", async () => {
    const text = "x".repeat(100_000);
    const values = Array.from({ length: 60 }, () => text);
    const times = values.map((_, i) => i);
    await session.insert(
      tabletFromArrays({ device: "root.texts.d", times, columns: [{ name: "s", type: "TEXT", values }] }),
    );
    const windows = "FROM root.texts.d GROUP BY ([0, 60), 1ms)";
    // Windows that do not fit together are computed in passes, but the texts of one row must fit.
    expect((await ask(session, `SELECT last_value(s) ${windows}`)).rows).toHaveLength(60);
    const columns = times.map((i) => ({ name: `s${i}`, type: "TEXT" as const, values: [text] }));
    for (const column of columns)
      await session.insert(tabletFromArrays({ device: "root.texts.wide", times: [0], columns: [column] }));
    await expect(ask(session, "SELECT last_value(*) FROM root.texts.wide")).rejects.toMatchObject({
      code: "QUERY_TOO_LARGE",
    });
    expect((await ask(session, "SELECT count(*), max_time(*) FROM root.texts.wide")).rows).toHaveLength(1);
    expect((await ask(session, `SELECT count(s), max_time(s) ${windows}`)).rows).toHaveLength(60);
    expect((await ask(session, "SELECT last_value(s) FROM root.texts.d")).rows).toEqual([[text]]);
  });

  it("a statement of more than 1 MiB is SQL_SYNTAX, and one of 1 MiB is accepted", async () => {
    const statement = "SELECT s0 FROM root.wide.d WHERE time = 1";
    const padded = (length: number) => `${statement}${" ".repeat(length - statement.length)}`;
    expect(await ask(session, padded(1_048_576))).toMatchObject({ rows: [[1n, 1]] });
    await expect(ask(session, padded(1_048_577))).rejects.toMatchObject({ code: "SQL_SYNTAX" });
    // The node does not even read a statement that exceeds the message size limit.
    await expect(ask(session, padded(40_000_000))).rejects.toMatchObject({ code: "TABLET_TOO_LARGE" });
    const many = `INSERT INTO root.rows.d(time, s) VALUES ${Array.from({ length: 60_000 }, (_, i) => `(${i}, ${i})`).join(",")}`;
    await session.execute(many);
    expect(await ask(session, "SELECT count(s), sum(s) FROM root.rows.d")).toMatchObject({
      rows: [[60_000n, (60_000 * 59_999) / 2]],
    });
    await livesOn();
  });

  it("an insert whose new storage group would contain an existing one is STORAGE_GROUP_EXISTS", async () => {
    await session.execute("CREATE STORAGE GROUP root.plant.line1");
    await session.execute("INSERT INTO root.plant.line1.d(time, s) VALUES (1, 1)");
    await expect(session.execute("INSERT INTO root.plant.line2.d(time, s) VALUES (1, 1)")).rejects.toMatchObject({
      code: "STORAGE_GROUP_EXISTS",
      message: expect.stringContaining("root.plant.line1"),
    });
    expect(await ask(session, "COUNT TIMESERIES root.plant")).toMatchObject({ rows: [[1]] });
  });
});
