import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { type Matcher, readRequest, readResults, SNAPPY_HEADERS } from "../../support/prometheus-messages.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";
import { InfluxClient } from "../influxql/support.ts";

/* InfluxQL at a center refuses only the statements that the copies of other clusters would make wrong. */

const HOUR_MS = Math.floor(Date.now() / 3_600_000 - 1) * 3_600_000;
const SERIES: readonly (readonly [device: string, field: string, value: number, ms?: number])[] = [
  // Line protocol with tags, a tree, and line protocol without tags.
  ["f7.plant.oven.line:a", "temp", 199],
  ["f7.plant.oven.line:b", "temp", 201],
  ["f7.plant.oven.line:a", "pressure", 3],
  ["f7.plant.room", "temp", 20],
  ["f7.plant.room", "temp", 22, HOUR_MS],
  ["f7.plant.room", "humidity", 40],
  ["f7.line1.m1", "speed", 10],
  ["f7.line1.m2", "speed", 30],
  ["f7.bare.oven", "temp", 200],
  ["f7.bare.room", "temp", 20],
  ["f7.lab/year.oven", "temp", 200],
  ["f7.lab/year.room", "temp", 20],
  ["f7.single.oven.line:a", "temp", 1],
  ["f7.single.oven.line:b", "temp", 3],
  // Two sources in one measurement, beside one of the center's own.
  ["plants.eu.f8.a.oven.line:a.zone:1", "temp", 100],
  ["plants.eu.f8.b.oven.line:a.zone:1", "temp", 300],
  ["plants.eu.f8.a.oven.line:a.zone:1", "kw", 1],
  ["plants.eu.f9.a.oven.line:a.zone:1", "kw", 3],
  ["plants.own.host:a", "load", 1],
  ["plants.own.host:b", "load", 3],
  // The default policy of s07 is unknown.
  ["site:s07.plant.oven", "temp", 7],
  ["site:s07.plant/year.oven", "temp", 70],
  ["site:s07.plant.kiln", "temp", 7],
  ["site:s08.plant.oven", "temp", 8],
  ["site:s08.plant.oven", "temp", 8, HOUR_MS],
  ["site:s08.plant.room", "temp", 18],
  ["site:s07.metrics.up", "value", 0],
  ["site:s07.metrics/year.up", "value", 0],
  ["site:s08.metrics.up", "value", 1],
];

let center: LocalClusterState;
const at = (database: string) => new InfluxClient(center, database);
const valuesOf = async (database: string, statement: string) =>
  (await at(database).rows(statement)).map((row) => row.at(-1));

beforeAll(async () => {
  center = await startTestCluster({ nodes: 1 });
  const [node] = center.nodes;
  const connection = syncConnection(addressOf(node?.sync ?? ""));
  const session = await connect({ addresses: [node?.rpc ?? ""] });
  try {
    const storageGroups = ["plant", "line1", "bare", "lab/year", "single"].map((name) => `root.f7.${name}`);
    await greet(connection, { feed: 7, targetPath: "root.f7", storageGroups, defaultPolicies: ["root.f7.bare"] });
    for (const feed of [8, 9]) await greet(connection, { feed, targetPath: `root.plants.eu.f${feed}` });
    for (const [device, field, value, ms = 1000] of SERIES)
      await session.execute(`INSERT INTO root.${device}(time, ${field}) VALUES (${ms}, ${value}.0)`);
  } finally {
    connection.close();
    await session.close();
  }
});
afterAll(() => endTestCluster(center));

describe("below a target path that is no site", () => {
  it.each([
    ["f7", "SELECT mean(speed) FROM line1", [20]],
    ["f7", "SELECT mean(temp) FROM single", [2]],
    ["f7", "SELECT mean(temp) FROM plant WHERE device =~ /oven/", [200]],
    ["f7", "SELECT mean(temp) FROM plant WHERE line != ''", [200]],
    ["f7", "SELECT mean(temp) FROM plant WHERE time > 2s", [22]],
    ["f7", "SELECT mean(temp) FROM plant GROUP BY line", [21, 199, 201]],
    ["f7", "SELECT mean(temp) FROM bare GROUP BY *", [200, 20]],
    ["f7", "SELECT mean(humidity) + mean(pressure) FROM plant", [43]],
    ["f7", "SELECT * FROM bare", [200, 20]],
    ["f7", "SELECT * FROM (SELECT last(temp) FROM bare GROUP BY device) GROUP BY device", [200, 20]],
    ["f7", "SELECT mean(temp) FROM (SELECT * FROM plant) WHERE device =~ /oven/", [200]],
    ["f7", "SELECT mean(temp) INTO plants..copy FROM bare GROUP BY device", [2]],
    ["f7", "SHOW MEASUREMENTS WITH MEASUREMENT = plant", ["plant"]],
    ["f7", "SHOW TAG VALUES FROM plant WITH KEY = line", ["a", "b"]],
    ["f7", "DELETE FROM plant WHERE line = 'c'", []],
    ["plants", "SELECT mean(load) FROM own", [2]],
    ["plants", "SELECT mean(kw) FROM eu", [2]],
  ])("%s answers %s", async (database, statement, values) => {
    expect(await valuesOf(database, statement)).toEqual(values);
  });

  it.each([
    ["f7", "SELECT mean(temp) FROM plant"],
    ["f7", "SELECT temp FROM plant"],
    ["f7", "SELECT count(*) FROM /^pl/"],
    ["f7", "SELECT mean(temp) FROM plant WHERE line != 'a' AND time < 2s GROUP BY time(1s)"],
    ["f7", "SELECT mean(temp) FROM bare"],
    ["f7", 'SELECT mean(temp) FROM "lab/year"'],
    ["f7", "SELECT sum(last) FROM (SELECT last(temp) FROM plant GROUP BY *)"],
    ["f7", "SELECT * INTO plants..merged FROM bare"],
    ["plants", "SELECT mean(temp) FROM eu GROUP BY line"],
  ])("%s refuses %s", async (database, statement) => {
    expect((await at(database).ask(statement)).error).toMatch(/would merge \w+ of root\.\S+ and root\..*many-sites/);
  });

  it("a continuous query of one measurement runs", async () => {
    const select = "SELECT mean(temp) INTO plants..hourly FROM plant WHERE device =~ /room/ GROUP BY time(1h)";
    await at("f7").series(`CREATE CONTINUOUS QUERY rooms ON f7 RESAMPLE EVERY 1s FOR 3h BEGIN ${select} END`);
    await expect.poll(() => valuesOf("plants", "SELECT mean FROM hourly")).toEqual([22]);
  });
});

describe("beside a site whose default retention policy is unknown", () => {
  it.each([
    ["SELECT mean(temp) FROM oven WHERE site = 's08'", [8]],
    ["SELECT mean(temp) FROM /.*/ WHERE site != 's07'", [8, 18]],
    ["SELECT mean(temp) FROM oven WHERE time > 2s", [8]],
    ["SELECT mean(temp) FROM room", [18]],
    ["SELECT mean(temp) FROM autogen.oven GROUP BY site", [7, 8]],
    ["SELECT max(mean) FROM (SELECT mean(temp) FROM oven GROUP BY site) WHERE site = 's08'", [8]],
    ["SELECT mean(temp) FROM year.oven", [70]],
    ["SHOW FIELD KEYS FROM oven", ["float"]],
    ["SHOW SERIES EXACT CARDINALITY FROM oven WHERE site = 's08'", [1]],
  ])("answers %s", async (statement, values) => {
    expect(await valuesOf("plant", statement)).toEqual(values);
    expect((await at("plant").ask(statement)).results[0]?.messages).toBeUndefined();
  });

  const unknown = /root\.site:s07 has several retention policies.*name a policy/;

  it.each([
    "SELECT mean(temp) FROM oven",
    "SELECT temp FROM oven WHERE site = 's07'",
    "SELECT * FROM kiln",
    "SELECT mean(temp) FROM oven, kiln GROUP BY site",
    "SELECT mean(temp) FROM oven GROUP BY *",
    "SELECT temp INTO plants..whole FROM oven GROUP BY site",
  ])("refuses %s", async (statement) => {
    expect((await at("plant").ask(statement)).error).toMatch(unknown);
  });

  it("Prometheus reads the other sites", async () => {
    const read = (...matchers: readonly Matcher[]) =>
      fetch(`${at("metrics").url}/api/v1/prom/read?db=metrics`, {
        method: "POST",
        body: readRequest(matchers),
        headers: SNAPPY_HEADERS,
      });
    expect(readResults(await (await read(["site", "=", "s08"])).bytes()).flat()).toEqual([
      { labels: { __name__: "up", site: "s08" }, samples: [[1000, 1]] },
    ]);
    expect(await (await read()).text()).toMatch(unknown);
  });

  it("a new continuous query must name its policy", async () => {
    const create = (source: string) =>
      `CREATE CONTINUOUS QUERY ovens ON plant RESAMPLE EVERY 1s FOR 3h BEGIN SELECT mean(temp) INTO plants..ovens FROM ${source} GROUP BY time(1h), site END`;
    expect((await at("plant").ask(create("oven"))).error).toMatch(/root\.site:s07 has not reported.*name the policy/);
    await at("plant").series(create("autogen.oven"));
    await expect.poll(() => valuesOf("plants", "SELECT mean FROM ovens")).toEqual([8]);
  });
});
