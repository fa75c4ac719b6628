import { addressOf, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, operate } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";
import { basic, send, urlOf } from "../http/support.ts";
import { InfluxClient } from "../influxql/support.ts";

/* Three sites sync to a center, as docs/many-sites.md describes. The tests build on each other. */

const NAMES = ["s01", "s02", "s03"] as const;
type Name = (typeof NAMES)[number];
const PASSWORD = "a long password";
const PRIVILEGES = "INSERT_TIMESERIES, CREATE_TIMESERIES, DELETE_TIMESERIES, SET_STORAGE_GROUP, READ_TIMESERIES";

let center: LocalClusterState;
const sites = new Map<Name, LocalClusterState>();
const siteOf = (name: Name) => sites.get(name) as LocalClusterState;
const at = (name: Name) => new InfluxClient(siteOf(name), "plant");
const atCenter = (database = "plant") => new InfluxClient(center, database);
const asUser = (name: Name) => new InfluxClient(center, "plant", basic(name, PASSWORD));

async function sql({ nodes }: LocalClusterState, ...statements: readonly string[]): Promise<unknown[][]> {
  const session = await connect({ addresses: [nodes[0]?.rpc ?? ""] });
  try {
    for (const statement of statements.slice(0, -1)) await session.execute(statement);
    return (await (await session.execute(statements.at(-1) ?? "")).toArray()).map(({ values }) => [...values]);
  } finally {
    await session.close();
  }
}

function sync(name: Name, path = `root.site:${name}`, ...flags: readonly string[]) {
  const { directory, nodes } = siteOf(name);
  const own = ["--home", directory, "--data_dirs", nodes[0]?.dataDirectory ?? "", "--user", name];
  const target = ["--server_port", `${addressOf(center.nodes[0]?.sync ?? "").port}`, "--target_path", path];
  const env = { RINGTIDE_PASSWORD: PASSWORD };
  return runScript("start-sync-client.sh", [...own, ...target, "--once", ...flags], { env });
}

async function synced(...args: Parameters<typeof sync>): Promise<void> {
  const { code, err } = await sync(...args);
  expect(code, err).toBe(0);
}

/** Returns the single value of each series, by its site. */
async function bySite(statement: string, client = atCenter()): Promise<Record<string, unknown>> {
  const series = await client.series(statement);
  return Object.fromEntries(series.map(({ tags, values }) => [tags?.["site"], values?.[0]?.[1]]));
}

async function metric(name: string, path: string): Promise<number | undefined> {
  const lines = (await send(`${urlOf(center)}/metrics`)).text.split("\n");
  const line = lines.find((one) => one.startsWith(`ringtide_source_${name}{`) && one.includes(`path="${path}"`));
  return line === undefined ? undefined : Number(line.split(" ").at(-1)?.replace("Inf", "Infinity"));
}

const forget = (name: string) => operate(addressOf(center.nodes[0]?.rpc ?? ""), { do: "forgetSync", name });

beforeAll(async () => {
  const start = (cluster_name: string) => startTestCluster({ nodes: 1, flags: { cluster_name } });
  await Promise.all([
    start("center").then((state) => {
      center = state;
    }),
    ...NAMES.map(async (name) => sites.set(name, await start(name))),
  ]);
  await at("s02").series("CREATE DATABASE plant WITH NAME raw");
  for (const [i, name] of NAMES.entries()) {
    await sql(
      center,
      `CREATE USER ${name} '${PASSWORD}'`,
      `GRANT USER ${name} PRIVILEGES ${PRIVILEGES} ON root.site:${name}`,
    );
    const oven = 200 + 10 * i;
    await at(name).write([
      `oven,line=a temp=${oven - 1} 1000`,
      `oven,line=b temp=${oven + 1} 2000`,
      "room temp=20 1000",
    ]);
    await at(name).write("oven,line=a temp=7 0", { rp: "year" });
    const database = name === "s02" ? "root.plant/raw" : "root.plant";
    await sql(siteOf(name), `INSERT INTO ${database}.pumps.p1(time, flow) VALUES (1000, ${i}.5)`);
  }
  await sql(siteOf("s01"), "INSERT INTO root.plant(time, power) VALUES (1000, 5.5)");
  await Promise.all([synced("s01"), synced("s02")]);
});
afterAll(() => Promise.all([center, ...sites.values()].map(endTestCluster)));

it("refuses to merge measurements below a plain target path, also after its source is forgotten, and moves the site", async () => {
  await sql(center, `GRANT USER s03 PRIVILEGES ${PRIVILEGES} ON root.s03`);
  // The same paths, from line protocol and from SQL.
  await new InfluxClient(siteOf("s03"), "lines").write(["m1 v=10 1", "m2 v=30 1"]);
  for (const [device, v] of Object.entries({ m1: 10, m2: 30 }))
    await sql(siteOf("s03"), `INSERT INTO root.tree.${device}(time, v) VALUES (1, ${v}.0)`);
  await synced("s03", "root.s03");
  const expectOnlyMergingRefused = async () => {
    for (const statement of ["SELECT mean(temp) FROM plant", "SELECT mean(v) FROM lines"])
      expect((await atCenter("s03").ask(statement)).error, statement).toMatch(/would merge.* root\.s03: .*many-sites/);
    expect(await atCenter("s03").rows("SELECT mean(v) FROM tree")).toEqual([[0, 20]]);
    expect(await atCenter("s03").rows("SELECT mean(temp) FROM plant WHERE device =~ /oven/")).toEqual([[0, 220]]);
  };
  await expectOnlyMergingRefused();
  expect(await sql(center, "SELECT count(temp) FROM root.s03.plant.room")).toEqual([[1n]]);
  await forget("s03");
  await expectOnlyMergingRefused();
  await sql(siteOf("s03"), "DROP DATABASE root.lines", "DROP DATABASE root.tree");
  await sql(center, "DROP DATABASE root.s03.lines", "DROP DATABASE root.s03.tree");

  await sql(center, "INSERT INTO root.s03.plant.archive(time, v) VALUES (1, 1.5)");
  await sql(center, "SELECT * INTO root.site:s03.::(::) FROM root.s03.** WITH TAGS");
  await synced("s03", "root.site:s03", "--from-start");
  await sql(center, "DROP DATABASE root.s03.*");
  await forget("root.s03");
  expect(await bySite("SELECT v FROM archive GROUP BY site")).toEqual({ s03: 1.5 });
  await atCenter().series("DROP MEASUREMENT archive");
  await atCenter("s03").write("m v=1 1");
  expect(await atCenter("s03").rows("SELECT v FROM m")).toEqual([[1, 1]]);
  await atCenter().series("DROP DATABASE s03");
});

it("answers a site's statements as the site does", async () => {
  const statements = [
    "SELECT mean(temp) FROM oven",
    "SELECT mean(temp) FROM /.*/",
    "SELECT temp, line FROM oven WHERE line = 'b'",
    "SELECT max(temp) FROM oven WHERE time >= 0 AND time < 3s GROUP BY time(1s), line fill(previous)",
    "SELECT sum(m) FROM (SELECT mean(temp) AS m FROM oven GROUP BY line)",
    "SELECT derivative(temp, 1s) FROM oven",
    "SELECT temp FROM plant.year.oven",
    "SELECT power FROM plant",
    "SELECT last(flow) FROM pumps GROUP BY device",
    "SELECT flow FROM pumps WHERE device =~ /^root.plant/",
    "SHOW DATABASES",
    "SHOW MEASUREMENTS",
    "SHOW FIELD KEYS",
    "SHOW TAG VALUES WITH KEY IN (line, device)",
    "SHOW TAG VALUES FROM oven WITH KEY = line",
    "SHOW SERIES CARDINALITY",
  ];
  for (const name of NAMES) {
    for (const statement of statements)
      expect(await asUser(name).series(statement), `${name}: ${statement}`).toEqual(await at(name).series(statement));
    expect(await atCenter().series(`SELECT temp FROM oven, room WHERE site = '${name}'`)).toEqual(
      await at(name).series("SELECT temp FROM oven, room"),
    );
  }
});

it("compares all sites in one statement", async () => {
  expect(await bySite("SELECT mean(temp) FROM oven GROUP BY site")).toEqual({ s01: 200, s02: 210, s03: 220 });
  expect(await atCenter().rows("SHOW TAG VALUES FROM oven WITH KEY = site")).toEqual(
    NAMES.map((name) => ["site", name]),
  );
  expect(await atCenter().rows("SHOW DATABASES")).toEqual([["plant"]]);
  expect(await sql(center, "SELECT avg(temp) FROM root.site:*.plant.oven.** ALIGN BY TAGS(site)")).toEqual([
    ["s01", 200],
    ["s03", 220],
  ]);
  const columns = await sql(center, "SHOW MEASUREMENT COLUMNS root.plant.oven");
  expect(columns.map((row) => row.slice(1, 3).join())).toEqual(["oven,line", "oven,site", "oven,temp"]);
});

it("lets a site write and delete only its own data", async () => {
  const connection = syncConnection(addressOf(center.nodes[0]?.sync ?? ""), "s01", PASSWORD);
  try {
    await expect(greet(connection, { targetPath: "root.site:s02" })).rejects.toMatchObject({ code: "NO_PERMISSION" });
    await expect(greet(connection, { targetPath: "root.site:s01.x" })).rejects.toMatchObject({
      code: "CONFIG_CONFLICT",
    });
  } finally {
    connection.close();
  }
  await expect(asUser("s01").write("oven,site=s02 temp=0 1000")).rejects.toThrow("403");
  await asUser("s01").series("DROP MEASUREMENT pumps; DELETE FROM oven WHERE site = 's02'");
  expect(await bySite("SELECT flow FROM pumps GROUP BY site")).toEqual({ s02: 1.5, s03: 2.5 });
  await sql(center, "INSERT INTO root.site:s01.plant.fan.site:s02(time, v) VALUES (1, 1.5)");
  expect(await bySite("SELECT v FROM fan GROUP BY site")).toEqual({ s01: 1.5 });
  expect(await atCenter().rows("SELECT v FROM fan WHERE site = 's02'")).toEqual([]);

  await at("s01").series("DROP MEASUREMENT room; DELETE FROM oven WHERE line = 'b'");
  await at("s01").write(["door,site=north open=1 1000", "door,site=s01 open=2 1000"]);
  const { code, err } = await sync("s01");
  expect([code, err]).toEqual([1, expect.stringContaining("root.site:s01 would hide its tag site=north")]);
  expect(await atCenter().rows("SELECT open FROM door")).toEqual([[1000, 2]]);
  expect(await bySite("SELECT count(temp) FROM oven GROUP BY site")).toEqual({ s01: 1, s02: 2, s03: 2 });
  expect(await bySite("SELECT temp FROM room GROUP BY site")).toEqual({ s02: 20, s03: 20 });
  await atCenter().series("DROP SERIES FROM room WHERE site = 's02'");
  expect(await bySite("SELECT temp FROM room GROUP BY site")).toEqual({ s03: 20 });
});

it("refuses the statements on policies that would miss the sites, and follows a site's new default", async () => {
  for (const statement of [
    "DROP DATABASE plant",
    "DROP RETENTION POLICY year ON plant",
    "ALTER RETENTION POLICY raw ON plant DURATION 1d",
    "CREATE DATABASE plant WITH DURATION 1d",
  ])
    expect((await atCenter().ask(statement)).error, statement).toMatch(/sites sync to plant.* root\.site:s0/);
  await at("s02").series("ALTER RETENTION POLICY year ON plant DEFAULT");
  await synced("s02");
  expect(await bySite("SELECT mean(temp) FROM oven GROUP BY site")).toEqual({ s01: 199, s02: 7, s03: 220 });
});

it("repairs a continuous query of the center when a site's rows arrive late", async () => {
  const query = (name: string, from: string) =>
    `CREATE CONTINUOUS QUERY ${name} ON plant RESAMPLE FOR 3h BEGIN SELECT sum(kwh) INTO hourly..${name} FROM ${from} GROUP BY time(1h), site END`;
  await atCenter().series("CREATE DATABASE hourly");
  const hourMs = Math.floor(Date.now() / 3_600_000 - 2) * 3_600_000;
  await sql(center, `INSERT INTO root.site:s01.plant.meter(time, kwh) VALUES (${hourMs}, 1.5)`);
  await atCenter().series(`${query("named", "autogen.meter")}; ${query("defaults", "meter")}`);
  const sums = (name: string) => bySite(`SELECT sum FROM ${name} GROUP BY site`, atCenter("hourly"));
  await expect.poll(() => sums("named")).toEqual({ s01: 1.5 });
  await expect.poll(() => sums("defaults")).toEqual({ s01: 1.5 });
  // A later site, whose default policy no other site has.
  await sql(center, `INSERT INTO root.site:s09.\`plant/week\`.meter(time, kwh) VALUES (${hourMs}, 9.0)`);
  await at("s03").write([`meter kwh=2 ${hourMs}`, `meter kwh=3 ${hourMs + 1}`]);
  await synced("s03");
  await expect.poll(() => sums("named")).toEqual({ s01: 1.5, s03: 5 });
  await at("s03").series(`DELETE FROM meter WHERE time = ${hourMs + 1}ms`);
  await synced("s03");
  await expect.poll(() => sums("named")).toEqual({ s01: 1.5, s03: 2 });
  await expect.poll(() => sums("defaults")).toEqual({ s01: 1.5, s03: 2, s09: 9 });
  await sql(center, "DROP DATABASE root.site:s09.*");
});

it("keeps the last contact and the lag of a silent site across a restart", async () => {
  const path = "root.site:s02";
  await expect.poll(() => metric("behind_seconds", path)).toBeGreaterThan(0);
  const before = (await metric("silent_seconds", path)) ?? Number.NaN;
  center = await restartNode(center.directory, 1);
  await expect.poll(() => metric("silent_seconds", path)).toBeGreaterThan(before);
  const silent = (await metric("silent_seconds", path)) ?? Number.NaN;
  expect(silent).toBeLessThan(Number.POSITIVE_INFINITY);
  expect(await metric("behind_seconds", path)).toBeGreaterThanOrEqual(silent);
  expect(await metric("period_seconds", path)).toBe(60);

  // A round without rows counts too.
  await synced("s02");
  const lagBehindSilence = async () =>
    ((await metric("behind_seconds", "root.site:s01")) ?? 0) - ((await metric("behind_seconds", path)) ?? 0);
  await expect.poll(lagBehindSilence).toBeGreaterThan(silent);
  const connection = syncConnection(addressOf(center.nodes[0]?.sync ?? ""));
  await greet(connection, { targetPath: "root.site:s04", periodMs: 1000 }).finally(() => connection.close());
  await expect.poll(() => metric("behind_seconds", "root.site:s04")).toBe(Number.POSITIVE_INFINITY);

  await forget("s02");
  expect(await metric("silent_seconds", path)).toBeUndefined();
  expect(await bySite("SELECT mean(temp) FROM oven GROUP BY site")).toMatchObject({ s02: 7 });
});
