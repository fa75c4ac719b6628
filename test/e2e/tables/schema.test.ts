import { amount, eventually } from "@ringtide/testkit/testing";
import pg from "pg";
import { afterAll, beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "../influxql/support.ts";
import { type Tables, tablesOn, textRows } from "./support.ts";

/** Tests which tables and columns exist, and how statements name them. */

let tables: Tables;
let root: pg.Client;

const rows = async (sql: string, client = root): Promise<string[]> =>
  (await textRows(client, sql)).map((row) => row.join());
const columnsOf = async (table: string, client = root): Promise<string> =>
  (await client.query(`SELECT * FROM ${table}`)).fields.map(({ name }) => name).join();
const lines = (count: number, line: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => line(at));
const UNKNOWN = { code: "42P01" };

beforeAll(async () => {
  tables = await tablesOn(await sharedCluster({ nodes: 1 }), { files: { "Assets.csv": "pump;kw\n007;1,5\n" } });
  root = await tables.connect();
});

afterAll(() => tables.stop());

it("serves a new table, tag and field at once, with or without the schema and in any case", async () => {
  await expect(rows("SELECT * FROM pumps")).rejects.toMatchObject(UNKNOWN);
  await tables.write("plant", "pumps,pump=007 flow=1 1");
  expect(await rows("SELECT flow, kw FROM pumps JOIN assets USING (pump)")).toEqual(["1,1.5"]);
  await tables.write("plant", "pumps,pump=8,device=x heat=2 1");
  for (const table of ["pumps", "plant.pumps", "PLANT.Pumps", "plant", "PUBLIC.PLANT"])
    expect(await columnsOf(table)).toBe("time,_device,device,pump,flow,heat");
});

it("follows the search path", async () => {
  await tables.write("one", "same v=1 1");
  await tables.write("two", "same v=2 1");
  const client = await tables.connect();
  expect(await rows("SELECT v FROM same", client)).toEqual(["1"]);
  await client.query("SET search_path = missing, two, one");
  expect(await rows("SELECT v FROM same", client)).toEqual(["2"]);
  await expect(rows("SELECT * FROM assets", client)).rejects.toMatchObject(UNKNOWN);
});

it("gives a database's name to its default retention policy", async () => {
  const influx = new InfluxClient(`http://${tables.cluster.nodes[0]?.http}`, "kept");
  const sql = 'SELECT a.v, b.v, c.v, d.v FROM kept.m a, public.kept b, "kept/autogen".m c, "kept/long".m d';
  await tables.write("kept", "m v=1 1");
  await tables.write("kept/long", "m v=2 1");
  expect(await rows(sql)).toEqual(["1,1,1,2"]);
  await influx.series("ALTER RETENTION POLICY long ON kept DEFAULT");
  expect(await rows(sql)).toEqual(["2,2,1,2"]);
});

it.each([
  "a.b",
  "a b",
  'a"b',
  "it's",
  "*",
  "a--b",
  "a--",
  "a&&b",
  "a/*b",
  "k:v",
  "50%",
  "123",
  "into",
  "泵",
  "`a`",
  "?",
  "a!",
])("accepts %s as the name of a database, a measurement and a field", async (name) => {
  const written = name.replace(" ", "\\ ");
  const quoted = pg.escapeIdentifier(name);
  await tables.write(name, `${written} ${written}=1 1`);
  for (const schema of [quoted, "public"])
    expect(await rows(`SELECT ${quoted} FROM ${schema}.${quoted}`)).toEqual(["1"]);
});

it("does not find a name that no path can have", async () => {
  for (const name of ["x".repeat(9000), "a\nb", "a\\", "/"])
    for (const table of [`plant."${name}"`, `"${name}".m`, `"${name}"`])
      await expect(rows(`SELECT * FROM ${table}`)).rejects.toMatchObject(UNKNOWN);
});

it("tells colliding and reserved names apart", async () => {
  await tables.write("clash", "a,s=x a=1,A=2,s=3,xmin=4,_device=5 1\nA v=6 1");
  expect(await columnsOf("clash.a")).toMatch(/^time,_device,s_tag,A_559aea,_device_\w{6},a_ca9781,s,xmin$/);
  expect(await rows("SELECT a_559aea, s_tag, s FROM clash.a_ca9781")).toEqual(["2,x,3"]);
  expect(await rows('SELECT v FROM clash."A"')).toEqual(["6"]);
  await tables.write("files", "inside v=7 1");
  await tables.write("pg_stats", "m v=8 1");
  expect(await rows("SELECT i.v, m.v FROM inside i, _pg_stats.m")).toEqual(["7,8"]);
});

it("joins the spellings of a path, and widens mixed types", async () => {
  await tables.session.execute("INSERT INTO root.mix.m(time, n, t) VALUES (1, 1.5, true)");
  await tables.session.execute('CREATE TIMESERIES root."mix"."m".d.n INT32');
  await tables.session.execute(`INSERT INTO root."mix"."m".d(time, n, t) VALUES (2, 2, 'x')`);
  await tables.session.execute("INSERT INTO root.mix(time, n) VALUES (3, 3.5)");
  expect(await rows("SELECT n, t FROM mix.m ORDER BY time")).toEqual(["1.5,true", "2,x"]);
  expect(await rows("SELECT n FROM mix.mix")).toEqual(["3.5"]);
  expect(await rows("SELECT sum(n) FROM public.mix")).toEqual(["7"]);
});

it("has the stored tags of devices in a table beside that of their points", async () => {
  await tables.write("hall", "ovens,oven=1 a=1,z=2 1\novens,oven=2 a=3,z=4 1\novens,oven=3 a=5 1\novens a=7,z=8 1");
  await expect(rows("TABLE hall.ovens_tags")).rejects.toMatchObject(UNKNOWN);
  await tables.session.execute("ALTER DEVICE root.hall.ovens.oven:1 UPSERT TAGS(line='a', oven='first')");
  await tables.session.execute("ALTER DEVICE root.hall.ovens.oven:2 UPSERT TAGS(line='a')");
  await tables.session.execute("ALTER TIMESERIES root.hall.ovens.a UPSERT TAGS(line='b', unit='C')");
  await tables.session.execute("ALTER TIMESERIES root.hall.ovens.z UPSERT TAGS(unit='bar')");
  expect(await columnsOf("hall.ovens")).toBe("time,_device,oven,a,z");
  const client = await tables.connect();
  const notices: unknown[] = [];
  client.on("notice", ({ message }) => notices.push(message));
  for (const table of ["hall.ovens_tags", "ovens_tags", "hall_tags"])
    expect(await rows(`SELECT * FROM ${table} ORDER BY 1`, client)).toEqual([
      "root.hall.ovens,b,,",
      "root.hall.ovens.oven:1,a,first,",
      "root.hall.ovens.oven:2,a,2,",
      "root.hall.ovens.oven:3,,3,",
    ]);
  expect(notices).toContain('the tag "unit" is NULL for 1 device whose series have different values for it');
  const byLine = "SELECT line, sum(a) FROM hall.ovens JOIN hall.ovens_tags USING (_device) GROUP BY 1 ORDER BY 1";
  expect(await rows(byLine)).toEqual(["a,4", "b,7", ",5"]);
  expect((await rows(`EXPLAIN ${byLine}`)).join()).toContain("sum(`a`)");
  const listed = "SELECT column_name FROM information_schema.columns WHERE table_name = 'ovens_tags' ORDER BY 1";
  expect(await rows(listed, client)).toEqual(["_device", "line", "oven", "unit"]);

  await tables.session.execute("CREATE USER baker 'password1'");
  await tables.session.execute("GRANT USER baker PRIVILEGES READ_TIMESERIES ON root.hall.ovens.oven:2");
  const baker = await tables.connect({ user: "baker", password: "password1" });
  expect(await rows("TABLE hall.ovens_tags", baker)).toEqual(["root.hall.ovens.oven:2,a"]);

  await tables.write("hall", "ovens_tags v=1 1");
  expect(await columnsOf("ovens_tags")).toBe("time,_device,v");
});

it("lists a flat tree as one table, and serves the tables that the catalog omits", async () => {
  const devices = amount(1000, 100_000);
  for (let from = 0; from < devices; from += 1000)
    await tables.write("fleet", lines(1000, (at) => `d${from + at} v=${at} 1`).join("\n"));
  await tables.write("wide", `m ${lines(1599, (at) => `f${at}=1`).join()} 1\nnarrow v=1 1`);
  await expect(rows("SELECT f1 FROM wide.m")).rejects.toMatchObject({ code: "54011" });
  expect(await rows("SELECT count(*) FROM fleet")).toEqual([`${devices}`]);
  expect(await rows("SELECT a.v, b.v FROM fleet.d999 a, d998 b")).toEqual(["999,998"]);
  const client = new pg.Client({
    host: "127.0.0.1",
    port: tables.port,
    user: "root",
    password: "root",
    database: "ringtide",
  });
  const notices: unknown[] = [];
  await client.on("notice", ({ message }) => notices.push(message)).connect();
  expect(notices).toContain('schema "fleet" has too many tables for the catalog, but they can still be queried');
  const listed = "SELECT schemaname, tablename FROM pg_tables WHERE schemaname || tablename ~ 'fleet|wide' ORDER BY 1";
  expect(await rows(listed, client)).toEqual(["public,fleet", "wide,narrow"]);
  await client.end();
});

it("lists at most 1,000 tables", async () => {
  for (let database = 0; database < 6; database++)
    await tables.write(`many${database}`, lines(195, (at) => `m${at} v=1 1`).join("\n"));
  const count = async (): Promise<number> =>
    Number(await rows("SELECT count(*) FROM pg_tables WHERE schemaname NOT IN ('pg_catalog', 'information_schema')"));
  await eventually("the catalog has the new tables", async () => (await count()) > 700);
  expect(await count()).toBeLessThanOrEqual(1000);
  expect(await rows("SELECT v FROM many5.m194")).toEqual(["1"]);
});

it("shows a user only the columns and rows of readable series", async () => {
  await tables.write("part", "m own=1,secret=2 1\nm,k=a open=3 1\nm,hidden=b other=4 1\nn v=1 1");
  await tables.session.execute("CREATE USER ada 'password1'");
  const ada = await tables.connect({ user: "ada", password: "password1" });
  await expect(rows("SELECT * FROM part.m", ada)).rejects.toMatchObject(UNKNOWN);
  await tables.session.execute("GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.part.m.k:a");
  for (const table of ["part.m", "part"]) expect(await columnsOf(table, ada)).toBe("time,_device,k,open");
  await expect(rows("SELECT * FROM part.n", ada)).rejects.toMatchObject(UNKNOWN);
  await tables.session.execute("GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.part.m.own");
  expect(await rows("SELECT own, open FROM part.m ORDER BY 1", ada)).toEqual(["1,", ",3"]);
  expect(await rows("SELECT count(*), sum(open) FROM part.m", ada)).toEqual(["2,3"]);
});

it.each(["root.plant", "root.plant.pumps", "root.plant.pumps.p1"])("points from %s to ringtide()", async (path) => {
  const hint = expect.stringContaining("ringtide('");
  await expect(rows(`SELECT * FROM ${path}`)).rejects.toMatchObject({ ...UNKNOWN, hint });
});
