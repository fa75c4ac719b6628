/** Each request is a round trip to a replica. The cluster has three groups. */
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function seriesOf(device: string, measurement: string, value: number): NaiveSeries {
  return { device, measurement, type: DataType.DOUBLE, points: [{ time: BigInt(value % 20), value }] };
}

/** Every second host has `w`, one device has no tag, and `mixed` has two types. */
function fleetOf(hosts: number): readonly NaiveSeries[] {
  const devices = Array.from({ length: hosts }, (_, host) => `root.site.cpu.host:h${host}`);
  return [
    ...devices.map((device, host) => seriesOf(device, "v", host)),
    ...devices.flatMap((device, host) => (host % 2 === 0 ? seriesOf(device, "w", host) : [])),
    ...[...devices, "root.site.cpu.spare"].map((device, host) => seriesOf(device, "u", host)),
    ...devices.map((device, host) => ({
      ...seriesOf(device.replace("cpu", "disk"), "mixed", host),
      type: host % 2 === 0 ? DataType.INT32 : DataType.DOUBLE,
    })),
  ];
}

class CountingCluster extends TestCluster {
  #requests = 0;

  constructor(hosts: number) {
    super([...TestCluster.naive(fleetOf(hosts), ["root.site"]).readers.values()], ["root.site"]);
  }

  override run(...call: Parameters<TestCluster["run"]>): ReturnType<TestCluster["run"]> {
    this.#requests++;
    return super.run(...call);
  }

  async requestsOf(sql: string): Promise<number> {
    this.#requests = 0;
    expect((await this.rows(sql)).rows).not.toEqual([]);
    return this.#requests;
  }
}

it.each([
  ["SELECT v FROM root.site.cpu.host:h0", 1],
  ["SELECT time, v FROM root.site.cpu.host:h0", 2],
  ["SELECT avg(v) FROM root.site.cpu.** ALIGN BY TAGS(host)", 4],
])("%s sends at most %i requests", async (sql, maxRequests) => {
  expect(await new CountingCluster(300).requestsOf(sql)).toBeLessThanOrEqual(maxRequests);
});

describe("a condition on a name that is not selected", () => {
  const cluster = new CountingCluster(4);
  cluster.givesHints = true;

  it.each([
    ["SELECT v FROM root.site.cpu.host:h2 WHERE w > 1", 1],
    ["SELECT v FROM root.site.cpu.* WHERE w > 1", 3],
    ["SELECT avg(v) FROM root.site.cpu.* WHERE w > 1 AND u > 1 GROUP BY LEVEL = 1", 3],
    ["SELECT time_weighted_avg(v) FROM root.site.cpu.* WHERE locf(w) > 1 AND time >= 0", 3],
  ])("costs no request if rows pass it: %s", async (sql, groups) => {
    expect(await cluster.requestsOf(sql)).toBe(groups);
  });

  it.each([
    "SELECT v FROM root.site.cpu.* WHERE typo > 1",
    "SELECT count(v), max(v) FROM root.site.cpu.* WHERE w > 1 AND typo > 1 GROUP BY LEVEL = 1",
    "SELECT avg(v) FROM root.site.cpu.* WHERE typo > 1 GROUP BY ([0, 20), 5ms) FILL(5)",
    "SELECT coalesce(avg(v), 5) FROM root.site.cpu.* WHERE typo > 1",
    "SELECT duration(v) FROM root.site.cpu.* WHERE typo > 1",
    "SELECT v FROM root.site.cpu.* WHERE w > 1 OR typo > 1",
    "SELECT v FROM root.site.cpu.* WHERE typo IS NULL",
    "SELECT * FROM (SELECT v FROM root.site.cpu.* WHERE typo > 1)",
  ])("is reported once if no device has it: %s", async (sql) => {
    const { result } = await cluster.rows(sql);
    expect(result.notes?.map(({ text }) => text)).toEqual([expect.stringContaining("root.site.cpu.*.typo")]);
  });
});

const RANGE = "([0, 20), 5ms)";

describe.each([4, 300])("with %i hosts", (hosts) => {
  const cluster = new CountingCluster(hosts);

  async function extraRequests({
    from = "root.site.cpu.**",
    items = "avg(v)",
    where = "",
    windows = "",
    rest = "",
  }): Promise<number> {
    const select = `SELECT ${items} FROM ${from} ${where}`;
    const grouped = await cluster.requestsOf(`${select} GROUP BY ${windows && `${windows},`} TAGS(host) ${rest}`);
    const aligned = await cluster.requestsOf(
      `${select} ${windows && `GROUP BY ${windows}`} ${rest} ALIGN BY TAGS(host)`,
    );
    return grouped - aligned;
  }

  it.each([
    {},
    { windows: RANGE },
    { windows: "([0, 100), 1ms)" },
    { windows: "([0, 600), 1ms)", rest: "LIMIT 3" },
    { windows: "time(5ms)", where: "WHERE time < 20" },
    { where: "WHERE w > 1" },
    { where: "WHERE TAGS(host) != 'h1'" },
    { items: "count(v)", where: "WHERE v > 1" },
    { items: "count(v), count(w), max(w)", windows: RANGE },
    { items: "count(*)", where: "WHERE time < 2" },
    { items: "avg(u)" },
    { items: "median(v)" },
    { items: "avg(v * 2)" },
    { items: "avg(u * 2)", where: "WHERE v > 1 OR u > 1" },
    { items: "count_if(v > 1), sum(-v) / count(-w)", windows: RANGE },
    { items: "max(difference(v))", rest: "ORDER BY max(difference(v)) LIMIT 2" },
    { items: "avg(v) * 2 + max(w)" },
    { items: "avg(v * w)" },
    { windows: RANGE, rest: "FILL(previous)" },
    { items: "avg(v), avg(v * 2)" },
    { items: "max(w), count(v), sum(v * w)", windows: RANGE },
    { items: "count_if(v > 1) / count(v)" },
    { rest: "HAVING avg(v) > 1 ORDER BY avg(v) DESC LIMIT 2" },
  ])("GROUP BY TAGS sends no more requests than ALIGN BY TAGS: %j", async (form) => {
    expect(await extraRequests(form)).toBeLessThanOrEqual(0);
  });

  it.each([
    // The replicas aggregate `w` in a query of its own, whereas ALIGN BY TAGS fetches all its points.
    [{ items: "avg(w), avg(v * 2)" }, 8],
    // The response shows mixed types, for which the columns are read instead.
    [{ from: "root.site.disk.**", items: "max(mixed)" }, 3],
  ])("%j sends at most %i more", async (form, maxRequests) => {
    expect(await extraRequests(form)).toBeLessThanOrEqual(maxRequests);
  });
});
