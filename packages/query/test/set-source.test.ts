import { encodedMessage, RingtideError } from "@ringtide/common";
import { DataType, ERA_SPAN, type Value } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { batchBytes } from "../src/columns.ts";
import { decodeFragment, encodeFragment } from "../src/wire/fragment.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { alter, clusterOf, openEngines, write } from "./fleet-support.ts";
import { Engines } from "./support/engines.ts";
import type { TestCluster } from "./support/test-cluster.ts";

const { DOUBLE, FLOAT, INT32, INT64, TEXT } = DataType;
const HOSTS = 30;
const ROWS = 24;
/** A pass then holds about a hundred rows, and a message a few. */
const LITTLE_BYTES = 24 * 1024;

type Row = readonly (Value | null | undefined)[];

async function rowsOf(cluster: TestCluster, sql: string): Promise<Row[]> {
  const { rows } = await cluster.rows(sql);
  expect(cluster.memory.usedBytes).toBe(0);
  return rows.map(({ time, values }) => (time === undefined ? values : [Number(time), ...values]));
}

const hostOf = (host: number) => `h${String(host).padStart(2, "0")}`;
const valueFor = (host: number, time: number) => (host * 7 + time * 13) % 100;
const points = Array.from({ length: HOSTS * ROWS }, (_, at) => {
  const [host, time] = [at % HOSTS, Math.floor(at / HOSTS)];
  return { time, host: hostOf(host), rack: `r${host % 3}`, v: valueFor(host, time) };
});

describe("the tag sets of a fleet", () => {
  let engines: Engines;
  beforeAll(async () => {
    engines = await Engines.open();
    for (const from of [0, ROWS / 2]) {
      for (let host = 0; host < HOSTS; host++) {
        const values = Array.from({ length: ROWS / 2 }, (_, row) => valueFor(host, from + row));
        write(engines, `root.g.cpu.host:${hostOf(host)}.rack:r${host % 3}`, BigInt(from), ["v", DOUBLE, values]);
      }
      if (from === 0) await engines.flush();
    }
  });
  afterAll(() => engines.close());

  const FROM = "FROM root.g.cpu.**";
  const byRack = points.toSorted((a, b) => a.rack.localeCompare(b.rack));
  const sums = (keyOf: (point: (typeof points)[number]) => Row, of = points) =>
    Array.from(Map.groupBy(of, (point) => keyOf(point).join()).values(), (group) => [
      ...keyOf(group[0] as (typeof points)[number]),
      group.reduce((sum, { v }) => sum + v, 0) / group.length,
      Math.max(...group.map(({ v }) => v)),
    ]);
  const byHost = points.toSorted((a, b) => a.host.localeCompare(b.host));
  const CASES: readonly (readonly [string, readonly Row[]])[] = [
    [`SELECT v, TAGS(host) ${FROM} ALIGN BY TAGS()`, points.map(({ time, v, host }) => [time, v, host])],
    [`SELECT v ${FROM} ORDER BY TIME DESC ALIGN BY TAGS()`, points.map(({ time, v }) => [time, v]).reverse()],
    [
      `SELECT v ${FROM} WHERE v > 90 OR TAGS(host) = 'h07' ALIGN BY TAGS(rack)`,
      byRack.filter(({ v, host }) => v > 90 || host === "h07").map(({ time, rack, v }) => [time, rack, v]),
    ],
    [`SELECT v ${FROM} LIMIT 200 ALIGN BY TAGS()`, points.slice(0, 200).map(({ time, v }) => [time, v])],
    [
      `SELECT v ${FROM} ORDER BY TIME DESC LIMIT 1 ALIGN BY TAGS(host)`,
      points.slice(-HOSTS).map(({ time, host, v }) => [time, host, v]),
    ],
    [
      `SELECT last_value(v) ${FROM} WHERE time < 5 ALIGN BY TAGS(host)`,
      points.filter(({ time }) => time === 4).map(({ host, v }) => [host, v]),
    ],
    [`SELECT avg(v), max_value(v) ${FROM} ALIGN BY TAGS(rack)`, sums(({ rack }) => [rack])],
    [
      `SELECT avg(v), max_value(v) ${FROM} GROUP BY ([0, ${ROWS}), 2ms) ALIGN BY TAGS(host)`,
      sums(({ time, host }) => [time - (time % 2), host], byHost),
    ],
    [
      `SELECT avg(v), max_value(v) ${FROM} GROUP BY ([0, ${ROWS}), 1ms) ORDER BY TIME DESC ALIGN BY TAGS()`,
      sums(({ time }) => [time]).reverse(),
    ],
    [
      `SELECT avg(v), max_value(v) ${FROM} GROUP BY ([0, ${ROWS + 1}), 1ms) ORDER BY TIME DESC LIMIT 3 ALIGN BY TAGS()`,
      [
        [ROWS, null, null],
        ...sums(({ time }) => [time])
          .slice(-2)
          .reverse(),
      ],
    ],
    [
      `SELECT avg(v), max_value(v) ${FROM} GROUP BY ([0, 1000), 1ms) HAVING avg(v) >= 0 ALIGN BY TAGS(rack)`,
      sums(({ time, rack }) => [time, rack], byRack),
    ],
  ];

  it.each(CASES)("are the same in one pass and in many: %s", async (sql, expected) => {
    for (const maxMemoryBytes of [64 << 20, LITTLE_BYTES])
      expect(await rowsOf(clusterOf(engines, { maxMemoryBytes }), sql)).toEqual(expected);
  });

  it.each([0, 1, 7])("resume on a replica that sends other messages: case %i", async (at) => {
    const [sql, expected] = CASES[at] as (typeof CASES)[number];
    for (const messages of [1, 2, 9]) {
      const [cluster, replica] = [clusterOf(engines, { maxMemoryBytes: 2 * LITTLE_BYTES }), clusterOf(engines)];
      cluster.run = async function* (group, fragment, options) {
        const isFirst = "damage" in options && (options.damage as unknown[]).length === 0;
        const asked = isFirst ? fragment : encodeFragment({ ...decodeFragment(fragment), maxMemoryBytes: 1 << 18 });
        let left = isFirst ? messages : Number.POSITIVE_INFINITY;
        for await (const message of replica.run(group, asked, options)) {
          if (left-- === 0) throw new RingtideError("DISK_CORRUPT", "a checksum fails");
          yield message;
        }
      };
      expect(await rowsOf(cluster, sql)).toEqual(expected);
    }
  });

  it("travel in one message per group, after the one that names the columns", async () => {
    const cluster = clusterOf(engines);
    await cluster.rows(`SELECT avg(v) ${FROM} GROUP BY ([0, ${ROWS}), 2ms) ALIGN BY TAGS(host)`);
    expect(cluster.messages).toBe(2 * 3);
  });

  it("leave out what is hidden or has expired", async () => {
    const visible = ["root.g.cpu.host:h01", "root.g.cpu.host:h02"];
    const cluster = clusterOf(engines, { visible, expiredNow: [{ path: "root.g", from: 20n }] });
    expect(await rowsOf(cluster, `SELECT count(v) ${FROM} ALIGN BY TAGS(host)`)).toEqual([
      ["h01", 4n],
      ["h02", 4n],
    ]);
  });

  it("are empty if nothing matches", async () => {
    for (const sql of [`SELECT w ${FROM}`, "SELECT max_value(v) FROM root.g.none", `SELECT v ${FROM} WHERE w > 0`])
      expect(await rowsOf(clusterOf(engines), `${sql} ALIGN BY TAGS(host)`)).toEqual([]);
  });
});

describe("a fragment for tag sets", () => {
  it("is refused if it is cut short, and its messages are too", async () => {
    const engines = await openEngines();
    write(engines, "root.g.m.k:a", 0n, ["v", INT32, [1, 2]]);
    const [cluster, replica] = [clusterOf(engines), clusterOf(engines)];
    const sent: [Uint8Array, (bytes: Uint8Array) => unknown][] = [];
    cluster.run = async function* (group, fragment, options) {
      sent.push([encodedMessage(fragment), decodeFragment]);
      for await (const message of replica.run(group, fragment, options)) {
        sent.push([encodedMessage(message), decodeMessage]);
        yield message;
      }
    };
    await cluster.rows("SELECT v, TAGS(k) FROM root.g.m.k:a ALIGN BY TAGS(k)");
    expect(sent).toHaveLength(3);
    for (const [bytes, decode] of sent)
      for (let length = 0; length < bytes.length; length++)
        expect(() => decode(bytes.subarray(0, length))).toThrow(expect.objectContaining({ code: "FRAME_MALFORMED" }));
  });
});

describe("untidy devices", () => {
  it("share a column if their types are numbers, and are skipped otherwise", async () => {
    const engines = await openEngines();
    write(engines, "root.g.m.k:a", 0n, ["i", INT32, [1]], ["n", INT64, [2n]], ["t", TEXT, ["x"]]);
    write(engines, "root.g.m.k:b", 0n, ["i", INT64, [2n ** 60n + 1n]], ["n", FLOAT, [0.5]], ["t", INT32, [1]]);
    const cluster = clusterOf(engines);
    expect(await rowsOf(cluster, "SELECT i, n FROM root.g.m.* ALIGN BY TAGS()")).toEqual([
      [0, 1n, 2],
      [0, 2n ** 60n + 1n, 0.5],
    ]);
    const sql = "SELECT min_value(i), last_value(i), first_value(n) FROM root.g.m.* ALIGN BY TAGS()";
    expect(await rowsOf(cluster, sql)).toEqual([[1n, 2n ** 60n + 1n, 2]]);
    expect(await rowsOf(cluster, "SELECT t FROM root.g.m.* ALIGN BY TAGS()")).toEqual([[0, 1]]);
  });

  it("may have a long tag, which is repeated only for a few rows at a time", async () => {
    const engines = await openEngines();
    const [values, long] = [Array.from({ length: 100 }, (_, row) => row), "x".repeat(60_000)];
    write(engines, "root.g.d", 0n, ["v", INT32, values]);
    alter(engines, "root.g.d", "v", { tags: new Map([["k", long]]) });
    const cluster = clusterOf(engines);
    const batches = await Array.fromAsync((await cluster.query("SELECT v FROM root.g.d ALIGN BY TAGS(k)")).batches);
    expect(batches.reduce((rows, batch) => rows + batch.rows, 0)).toBe(values.length);
    expect(Math.max(...batches.map(batchBytes))).toBeLessThan(2 << 20);
    const sql = "SELECT v FROM root.g.d WHERE v IN (3, 50, 99) OR TAGS(k) = 'a' ALIGN BY TAGS(k)";
    expect(await rowsOf(cluster, sql)).toEqual([3, 50, 99].map((v) => [v, long, v]));
  });

  it("are charged for the values that their moving averages hold", async () => {
    const engines = await openEngines();
    write(engines, "root.g.d", 0n, ["v", INT32, [1]]);
    const cluster = clusterOf(engines, { maxMemoryBytes: 500_000 });
    await expect(cluster.rows("SELECT moving_average(v, 100000) FROM root.g.d ALIGN BY TAGS()")).rejects.toThrow(
      "average fewer points",
    );
  });

  it.each(["diff(v, 'ignoreNull'='false')", "diff(v)", "difference(v)", "derivative(v)", "non_negative_difference(v)"])(
    "may repeat a time, which is no gap for %s",
    async (item) => {
      const engines = await openEngines();
      for (const device of ["a", "b"]) write(engines, `root.g.${device}`, 0n, ["v", DOUBLE, [1, 2, 4]]);
      expect(await rowsOf(clusterOf(engines), `SELECT ${item} FROM root.g.* ALIGN BY TAGS()`)).toEqual([
        [1, 1],
        [1, 1],
        [2, 2],
        [2, 2],
      ]);
    },
  );

  it("belong to several sets if their series store different tags, and may have aliases and distant times", async () => {
    const engines = await openEngines();
    for (const from of [-1n, ERA_SPAN])
      write(engines, "root.g.d", from, ["a", INT32, [1]], ["b", INT32, [2]], ["c", INT32, [3]]);
    alter(engines, "root.g.d", "a", { tags: new Map([["unit", "C"]]), alias: "heat" });
    await engines.flush();
    const far = Number(ERA_SPAN);
    expect(await rowsOf(clusterOf(engines), "SELECT heat, b FROM root.g.d WHERE c = 3 ALIGN BY TAGS(unit)")).toEqual([
      [-1, null, null, 2],
      [far, null, null, 2],
      [-1, "C", 1, null],
      [far, "C", 1, null],
    ]);
  });
});
