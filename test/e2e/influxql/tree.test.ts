import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "./support.ts";

/** Series that SQL has written, as InfluxQL sees them. */

let cluster: LocalClusterState;
let session: Session;
let plant: InfluxClient;

async function sql(...statements: readonly string[]): Promise<void> {
  for (const statement of statements) await (await session.execute(statement)).toArray();
}

/** Each row as a line, after the name and the tags of its series. */
async function lines(q: string, client = plant): Promise<readonly string[]> {
  return (await client.series(q)).flatMap(({ name = [], tags = {}, values = [] }) =>
    values.map((row) => [name, Object.values(tags), row].flat().map(String).join(" ")),
  );
}

beforeAll(async () => {
  cluster = await sharedCluster();
  session = await connect({ addresses: rpcAddresses(cluster) });
  plant = new InfluxClient(cluster, "plant");
  await sql(
    "CREATE DATABASE root.plant",
    "CREATE TIMESERIES root.plant.pumps.p1.heat FLOAT TAGS(unit='C')",
    "CREATE TIMESERIES root.plant.pumps.p2.flow INT32",
    "CREATE TIMESERIES root.plant.pumps.p2.spare BOOLEAN TAGS(device='reserve')",
    "INSERT INTO root.plant.pumps.p1(time, flow, heat) VALUES (1, 1.5, 20)",
    "INSERT INTO root.plant.pumps.p2(time, flow, spare) VALUES (2, 2, true)",
    "INSERT INTO root.plant.pumps.hall:east.p3(time, flow) VALUES (3, 3.5)",
    "INSERT INTO root.plant.pumps.hall:west(time, flow) VALUES (4, 4.5)",
    "INSERT INTO root.plant.pumps(time, flow) VALUES (5, 5.5)",
    "INSERT INTO root.plant(time, power) VALUES (6, 6.5)",
  );
});
afterAll(() => session.close());

it("lists the second name as the measurement, and the path as the tag device", async () => {
  expect(await lines("SHOW SERIES")).toEqual([
    "plant,device=root.plant",
    "pumps",
    "pumps,device=reserve",
    "pumps,device=root.plant.pumps.hall:east.p3,hall=east",
    "pumps,device=root.plant.pumps.p1",
    "pumps,device=root.plant.pumps.p1,unit=C",
    "pumps,device=root.plant.pumps.p2",
    "pumps,hall=west",
  ]);
  expect(await lines("SHOW TAG KEYS")).toEqual(["plant device", "pumps device", "pumps hall", "pumps unit"]);
  expect(await lines("SHOW TAG VALUES FROM pumps WITH KEY = device WHERE unit = 'C' OR device =~ /p2$/")).toEqual([
    "pumps device root.plant.pumps.p1",
    "pumps device root.plant.pumps.p2",
  ]);
  expect(await lines("SHOW FIELD KEYS FROM plant, pumps")).toEqual([
    "plant power float",
    ...["flow float", "flow integer", "heat float", "spare boolean"].map((field) => `pumps ${field}`),
  ]);
  const keys = await (await session.execute("SHOW TAG KEYS root.plant.pumps.p1")).toArray();
  expect(keys.map(({ values }) => values)).toEqual([["unit"]]);
});

it("selects and groups by the tag device", async () => {
  expect(await lines("SELECT flow FROM pumps WHERE device = 'root.plant.pumps.p1'")).toEqual(["pumps 1 1.5"]);
  expect(await lines("SELECT sum(flow) FROM pumps GROUP BY device")).toEqual([
    "pumps  0 10",
    "pumps root.plant.pumps.hall:east.p3 0 3.5",
    "pumps root.plant.pumps.p1 0 1.5",
    "pumps root.plant.pumps.p2 0 2",
  ]);
  expect(await lines("SELECT count(spare) FROM pumps GROUP BY device")).toEqual(["pumps reserve 0 1"]);
  expect(await lines("SELECT * FROM plant")).toEqual(["plant 6 root.plant 6.5"]);
});

it("takes the first name as the database, whatever the storage groups are", async () => {
  await sql(
    "CREATE DATABASE root.sites.north",
    "CREATE DATABASE root.sites.south",
    "CREATE DATABASE root.sites/week WITH TTL=604800000",
    "INSERT INTO root.sites.north.d(time, v) VALUES (1, 1.5)",
  );
  const sites = new InfluxClient(cluster, "sites");
  expect((await sites.rows("SHOW DATABASES")).flat()).toEqual(["plant", "sites"]);
  expect(await lines("SHOW RETENTION POLICIES", sites)).toEqual([
    "autogen 0s 168h0m0s 1 true",
    "week 168h0m0s 168h0m0s 1 false",
  ]);
  expect(await lines("SELECT v FROM north", sites)).toEqual(["north 1 1.5"]);
  expect((await sites.ask("SELECT v FROM month.north")).error).toContain("retention policy not found: month");
  expect((await sites.ask("SELECT v FROM north", { db: "none" })).error).toContain("database not found: none");
  expect((await sites.ask("SELECT v FROM north", { db: "" })).error).toContain("database name required");
});

it("lists and reads names that line protocol would spell differently", async () => {
  await sql(
    'INSERT INTO root."odd".50%(time, a:b, 5%, "q", q, `x.y`) VALUES (1, 1.5, 2.5, 3.5, 4.5, 5.5)',
    'INSERT INTO root."odd"."m"(time, v) VALUES (1, 1.5)',
    'INSERT INTO root."odd".m(time, v) VALUES (2, 2.5)',
  );
  const odd = new InfluxClient(cluster, "odd");
  expect((await odd.rows("SHOW MEASUREMENTS")).flat()).toEqual(["50%", "m"]);
  expect((await odd.rows('SHOW FIELD KEYS FROM "50%"')).map(([key]) => key)).toEqual(["5%", "a:b", "q", "q_1", "x.y"]);
  expect(await lines('SELECT "a:b", "5%", q_1, q, "x.y" FROM "50%"', odd)).toEqual(["50% 1 1.5 2.5 3.5 4.5 5.5"]);
  expect(await lines("SELECT v FROM m", odd)).toEqual(["m 1 1.5", "m 2 2.5"]);
});

it("reads a BLOB in hexadecimal, a DATE as a string and a TIMESTAMP as an integer", async () => {
  await sql(
    "CREATE TIMESERIES root.types.m.raw BLOB",
    "CREATE TIMESERIES root.types.m.day DATE",
    "CREATE TIMESERIES root.types.m.seen TIMESTAMP",
    "INSERT INTO root.types.m(time, raw, day, seen) VALUES (1, X'CAFE', '2024-02-29', 5000)",
  );
  const types = new InfluxClient(cluster, "types");
  expect(await types.rows("SELECT * FROM m", { epoch: "" })).toEqual([
    ["1970-01-01T00:00:00.001Z", "2024-02-29", "0xcafe", 5000],
  ]);
  expect(
    await lines("SELECT count(raw), last(raw) FROM m WHERE time >= 0 AND time < 2ms GROUP BY time(1ms) fill(0)", types),
  ).toEqual(["m 0 0 null", "m 1 1 0xcafe"]);
  expect(await lines("SELECT distinct(raw) FROM (SELECT * FROM m)", types)).toEqual(["m 0 0xcafe"]);
});

it("compares a field whose type differs between devices", async () => {
  await sql(
    "CREATE TIMESERIES root.mixed.m.a.state STRING",
    "CREATE TIMESERIES root.mixed.m.b.state INT32",
    "CREATE TIMESERIES root.mixed.m.c.state BOOLEAN",
    "INSERT INTO root.mixed.m.a(time, state, v) VALUES (1, 'on', 1.5)",
    "INSERT INTO root.mixed.m.b(time, state, v) VALUES (2, 1, 2.5)",
    "INSERT INTO root.mixed.m.c(time, state, v) VALUES (3, true, 3.5)",
  );
  const mixed = new InfluxClient(cluster, "mixed");
  const where = (condition: string) => lines(`SELECT v FROM m WHERE ${condition}`, mixed);
  expect(await where("device =~ /a$/ AND state = 'on'")).toEqual(["m 1 1.5"]);
  expect(await where("device =~ /a$/ AND state =~ /^o/")).toEqual(["m 1 1.5"]);
  expect(await where("device =~ /b$/ AND state > 0")).toEqual(["m 2 2.5"]);
  expect(await where("device =~ /c$/ AND true = state")).toEqual(["m 3 3.5"]);
  expect(await where("state = 'on'")).toEqual(["m 1 1.5"]);
});

it("sees a new field, tag or measurement at once", async () => {
  const live = new InfluxClient(cluster, "live");
  await live.write("m,a=1 v=1 1");
  expect(await lines("SELECT v FROM m", live)).toEqual(["m 1 1"]);
  await live.write(["m v=2 2", "m,b=1 w=3 3", "n v=4 4"]);
  expect(await lines("SELECT v FROM m", live)).toEqual(["m 1 1", "m 2 2"]);
  expect(await lines("SELECT * FROM m WHERE time = 3ms", live)).toEqual(["m 3 null 1 null 3"]);
  expect(await lines("SELECT max(v) FROM /./", live)).toEqual(["m 2 2", "n 4 4"]);
});

it("refuses conditions on fields in SHOW, and ignores those on time", async () => {
  expect((await plant.ask("SHOW SERIES WHERE flow > 1")).error).toContain("invalid tag comparison operator >");
  expect((await plant.ask("SHOW SERIES WHERE flow = 1")).error).toContain("must be a tag value string");
  expect((await plant.ask("SHOW TAG KEYS WHERE _tagKey = 'hall'")).error).toContain("_tagKey is not supported");
  expect(await lines("SHOW MEASUREMENTS WHERE time < now() - 1h AND hall = 'east'")).toEqual(["measurements pumps"]);
});

it("gives a series called time a column name of its own", async () => {
  await sql("INSERT INTO root.uptime.m(timestamp, `time`, v) VALUES (1, 12345, 2)");
  expect(await new InfluxClient(cluster, "uptime").series("SELECT *::field FROM m")).toMatchObject([
    { columns: ["time", "time_1", "v"], values: [[1, 12345, 2]] },
  ]);
});
