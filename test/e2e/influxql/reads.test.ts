import { beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "./support.ts";

/** The reads whose answers cannot be compared with those of InfluxDB. */

let client: InfluxClient;
beforeAll(async () => {
  client = new InfluxClient(await sharedCluster(), "reads");
  await client.write([
    "cpu,host=old,rack=1 v=1 1000",
    "cpu,host=gap v=1 1000",
    "cpu,host=gap w=1 9000",
    "cpu,host=new v=1 5000",
    "gone v=1 1000",
  ]);
  await client.write(Array.from({ length: 4000 }, (_, at) => `many v=${at % 4}i ${at}`));
});

it.each([
  ["SHOW TAG VALUES WITH KEY = host WHERE time > 1s", "host gap host new"],
  ["SHOW TAG VALUES FROM cpu WITH KEY = host WHERE time >= 5s AND time < 9s", "host new"],
  ["SHOW TAG VALUES FROM cpu WITH KEY = host WHERE time > 1s AND host != 'gap' LIMIT 1", "host new"],
  ["SHOW TAG VALUES WITH KEY = host WHERE time > 5s AND time < 1s", ""],
  ["SHOW TAG KEYS WHERE time > 1s", "host"],
  ["SHOW SERIES FROM cpu WHERE time <= 1s", "cpu,host=gap cpu,host=old,rack=1"],
  ["SHOW MEASUREMENTS WHERE time > 1s", "cpu many"],
  ["SHOW TAG VALUES CARDINALITY WITH KEY = host WHERE time > 1s", "2"],
])("lists only the series with a point in the range: %s", async (statement, expected) => {
  expect((await client.rows(statement)).flat().join(" ")).toBe(expected);
});

it("SHOW reads sources in several databases", async () => {
  await client.write("disk,host=other v=1 1", { db: "reads_other" });
  expect((await client.rows("SHOW SERIES FROM gone, reads_other..disk")).flat()).toEqual(["disk,host=other", "gone"]);
});

it("sample returns different points in order of time, each equally likely", async () => {
  const times = (await client.rows("SELECT sample(v, 100) FROM many")).map(([time]) => Number(time));
  expect(new Set(times).size).toBe(100);
  expect(times).toEqual(times.toSorted((a, b) => a - b));
  const rows = await client.rows("SELECT sample(v, 1) FROM many WHERE time >= 0 AND time < 4s GROUP BY time(4ms)");
  expect(rows).toHaveLength(1000);
  // 150 is seven standard deviations below the mean.
  for (const value of [0, 1, 2, 3]) expect(rows.filter((row) => row[1] === value).length).toBeGreaterThan(150);
});

it("EXPLAIN lists the steps, and ANALYZE adds their rows", async () => {
  const select = "SELECT max(mean) FROM (SELECT mean(v) FROM cpu GROUP BY host)";
  expect((await client.rows(`EXPLAIN ${select}`)).join("\n")).toMatch(/^MEASUREMENT: cpu\n {2}scan .*series=3/);
  expect((await client.rows(`EXPLAIN ANALYZE ${select}`)).join("\n")).toContain("rows=3");
});

it("answers in the format of Accept, but keeps JSON for the Python client", async () => {
  const get = (q: string, headers: Record<string, string>) =>
    fetch(`${client.url}/query?${new URLSearchParams({ db: "reads", q })}`, { headers });
  const select = "SELECT v FROM gone";
  expect(await (await get(select, { accept: "application/csv" })).text()).toBe(
    "name,tags,time,v\ngone,,1000000000,1\n",
  );
  const accept = "application/x-msgpack";
  const write = await fetch(`${client.url}/write?db=reads`, { method: "POST", body: "bad", headers: { accept } });
  for (const response of [await get(select, { accept }), await get("SELEC", { accept }), write]) {
    expect(response.headers.get("content-type")).toBe(accept);
    expect((await response.bytes())[0], "a map of one entry").toBe(0x81);
  }
  const python = await get(select, { accept, "content-type": "application/json" });
  expect(await python.text()).toBe(await (await get(select, {})).text());
});
