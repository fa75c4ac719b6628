import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { clusterOf, devicesOfGroup, openEngines } from "./fleet-support.ts";
import { FailingCluster, onceAfter } from "./support/failing-cluster.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** All devices are in one group, so that a test knows what was delivered before a failure. */
const DEVICES = devicesOfGroup(3, "root.g.d");
const FIRST = DEVICES[0] as string;

function seriesOf(device: string, measurement: string, times: readonly number[]): NaiveSeries {
  const points = times.map((time) => ({ time: BigInt(time), value: time + device.length }));
  return { device, measurement, type: DataType.DOUBLE, points };
}

const evenTimes = (count: number) => Array.from({ length: count }, (_, at) => 100 + 2 * at);
const SERIES = DEVICES.flatMap((device) => ["s1", "s2"].map((name) => seriesOf(device, name, evenTimes(40))));
const naive = (series: readonly NaiveSeries[], batchRows = 5) => TestCluster.naive(series, ["root.g"], batchRows);

/** Runs the query with a failure after each number of messages from `from` on, until there is none. */
async function expectSameRows(
  sql: string,
  [first, next]: readonly [TestCluster, TestCluster],
  {
    from = 2,
    dialect = "ringtide",
    settings = {},
  }: { from?: number; dialect?: "ringtide" | "iotdb-0.12"; settings?: Partial<TestCluster> } = {},
): Promise<void> {
  const { names, rows } = await Object.assign(first, settings).rows(sql, "UTC", dialect);
  expect(rows.length).toBeGreaterThan(0);
  for (let messages = from; ; messages++) {
    const cluster = Object.assign(new FailingCluster(first, onceAfter(messages), next), settings);
    const resumed = await cluster.rows(sql, "UTC", dialect);
    expect({ names: resumed.names, rows: resumed.rows }, `failure after ${messages} messages`).toEqual({ names, rows });
    if (cluster.failures > 0) continue;
    expect(messages, "the query was interrupted").toBeGreaterThan(from);
    return;
  }
}

const RAW = [
  `SELECT * FROM ${FIRST}`,
  `SELECT * FROM ${FIRST} LIMIT 22 OFFSET 3`,
  `SELECT s1 FROM ${FIRST} WHERE * > 0 LIMIT 22`,
  "SELECT * FROM root.g.* LIMIT 22 OFFSET 3",
  "SELECT * FROM root.g.* ALIGN BY DEVICE",
  "SELECT * FROM root.g.* LIMIT 60 OFFSET 3 ALIGN BY DEVICE",
];
const descending = (sql: string) => sql.replace(/( LIMIT| ALIGN|$)/, " ORDER BY TIME DESC$1");

describe("the next replica continues behind the delivered rows", () => {
  /** Changes the points that the first message of rows has delivered. */
  const changed = (change: (times: number[]) => number[]) =>
    naive(
      SERIES.map((one) => (one.device === FIRST ? seriesOf(FIRST, one.measurement, change(evenTimes(40))) : one)),
      3,
    );

  it.each(RAW)("although earlier rows were inserted or deleted: %s", async (sql) => {
    await expectSameRows(sql, [naive(SERIES), changed((times) => [1, 2, 3, 4, ...times])]);
    await expectSameRows(sql, [naive(SERIES), changed((times) => times.slice(2))]);
    await expectSameRows(descending(sql), [naive(SERIES), changed((times) => [...times, 901, 902, 903])]);
    await expectSameRows(descending(sql), [naive(SERIES), changed((times) => times.slice(0, -2))]);
  });

  it("also for a client whose devices are listed in advance", async () => {
    const sql = `SELECT * FROM ${DEVICES.toReversed().join(", ")} LIMIT 110 ALIGN BY DEVICE`;
    const replicas = [naive(SERIES), changed((times) => [1, 2, 3, 4, ...times])] as const;
    await expectSameRows(sql, replicas, { dialect: "iotdb-0.12" });
  });

  it("and reads only the rest", async () => {
    const [first, next] = [naive(SERIES), naive(SERIES)];
    await new FailingCluster(first, onceAfter(8), next).rows(`SELECT * FROM ${FIRST}`);
    expect(next.messages).toBe(2);
  });
});

describe("series that were created during the failure add no column and no row", () => {
  const added = DEVICES.flatMap((device) => [device, `${device}x.y`]).map((one) => seriesOf(one, "s0", [-1, 151, 900]));
  it.each([
    ...RAW,
    "SELECT count(*) FROM root.g.** GROUP BY ([100, 180), 1ms)",
    "SELECT count(*) FROM root.g.** GROUP BY ([100, 180), 1ms), LEVEL = 2",
    "SELECT sum(*) FROM root.g.** WHERE root.g.*.s1 > 130 GROUP BY ([100, 180), 1ms), LEVEL = 2",
    "SELECT count(*) FROM root.g.** GROUP BY ([100, 180), 7ms) ALIGN BY DEVICE",
    "SELECT * FROM root.g.** ALIGN BY TAGS ()",
  ])("%s", (sql) => expectSameRows(sql, [naive(SERIES), naive([...SERIES, ...added], 3)], { from: 1 }));
});

it.each(["dropped", "recreated with another type"])("a series that was %s is null in the rest", async (change) => {
  const texts = { ...seriesOf(FIRST, "s1", []), type: DataType.TEXT, points: [{ time: 151n, value: "new" }] };
  const next = naive([...SERIES.slice(1), ...(change === "dropped" ? [] : [texts])]);
  for (const clause of ["", " ALIGN BY DEVICE"]) {
    const { rows } = await new FailingCluster(naive(SERIES), onceAfter(3), next).rows(
      `SELECT * FROM ${FIRST}${clause}`,
    );
    expect(rows.map(({ time }) => Number(time))).toEqual(evenTimes(40));
    expect(rows.map(({ values }) => values.at(-2) !== null)).toEqual(evenTimes(40).map((_, row) => row < 10));
    expect(rows.every(({ values }) => values.at(-1) !== null)).toBe(true);
  }
});

describe("results of many messages", () => {
  it.each([
    `SELECT avg(s1) FROM ${FIRST} GROUP BY ([0, 40000), 3ms, 1ms)`,
    `SELECT avg(s1) FROM ${FIRST} GROUP BY ((0, 100001], 2ms, 3ms) ORDER BY TIME DESC`,
    `SELECT count(s1) FROM ${FIRST}, ${DEVICES[1]} GROUP BY ([0, 20000), 1ms) ALIGN BY DEVICE`,
    "SELECT count(s1) FROM root.g.* GROUP BY ([0, 40000), 1ms), LEVEL = 1",
  ])("continue with the next window: %s", async (sql) => {
    const engines = await openEngines();
    const times = Array.from({ length: 20_000 }, (_, at) => 5 * at);
    for (const device of DEVICES) engines.insertPoints(seriesOf(device, "s1", times));
    await expectSameRows(sql, [clusterOf(engines), clusterOf(engines)]);
  });

  it.each([
    "SELECT * FROM root.g.* ALIGN BY TAGS ()",
    "SELECT * FROM root.g.* LIMIT 700 ALIGN BY TAGS ()",
    "SELECT * FROM root.g.* LIMIT 250 ALIGN BY TAGS (device)",
    "SELECT max_value(s1) FROM root.g.* GROUP BY time(2ms) LIMIT 250 ALIGN BY TAGS (device)",
  ])("continue within a tag set, although earlier rows were inserted: %s", async (written) => {
    const sql = written.replace("root.g.*", "root.g.* WHERE time >= 100 AND time < 900");
    const all = DEVICES.map((device) => seriesOf(device, "s1", evenTimes(400)));
    const more = all.with(0, seriesOf(FIRST, "s1", [100, 101, 102, 103, ...evenTimes(400).slice(2)]));
    await expectSameRows(sql, [naive(all), naive(more)], { settings: { maxMemoryBytes: 200_000 } });
  });

  it("continue with the next path, although earlier series were created and dropped", async () => {
    const fleet = devicesOfGroup(4500, "root.g.m");
    const clusterWith = async (devices: readonly string[]) => {
      const engines = await openEngines();
      for (const device of devices) engines.insertPoints(seriesOf(device, "s", [1]));
      return clusterOf(engines);
    };
    const changed = [...devicesOfGroup(5, "root.g.a"), ...fleet.slice(2)];
    const replicas = [await clusterWith(fleet), await clusterWith(changed)] as const;
    // With little memory, LAST sends its rows in several messages.
    await expectSameRows("SELECT LAST s FROM root.g.*", replicas, { settings: { maxMemoryBytes: 4 << 20 } });
    for (const sql of [
      "SHOW TIMESERIES root.g LIMIT 4400 OFFSET 2",
      "SHOW DEVICES root.g LIMIT 4400",
      "SHOW CHILD PATHS root.g",
      "COUNT DEVICES root.g",
    ])
      await expectSameRows(sql, replicas, { from: 1 });
  });
});

describe("a query fails with the replica's error", () => {
  const sql = `SELECT s1 FROM ${FIRST}`;

  it.each([
    ["NET_CLOSED", 11],
    ["NET_TIMEOUT", 2],
    ["QUERY_TOO_LARGE", 1],
    ["OVERLOADED", 1],
  ] as const)("if %s occurs %d times", async (code, failures) => {
    const cluster = Object.assign(new FailingCluster(naive(SERIES), () => 1), { code });
    await expect(cluster.rows(sql)).rejects.toMatchObject({ code });
    expect([cluster.failures, cluster.openStreams]).toEqual([failures, 0]);
  });
});
