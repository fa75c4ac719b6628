import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { amount, eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { answerOf, firstDifference } from "../../compat/influxql/answers.ts";
import { sampleData } from "../../compat/influxql/data.ts";
import { randomStatements } from "../../compat/influxql/generate.ts";
import { ask, hasInfluxDb, loadRingtide, startInfluxDb } from "../../compat/influxql/servers.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { basic, urlOf } from "../http/support.ts";
import { InfluxClient } from "./support.ts";

const HOUR_MS = 3_600_000;
let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await sharedCluster();
  session = await connect({ addresses: rpcAddresses(cluster).slice(0, 1) });
});
afterAll(() => session.close());

const sql = async (text: string) => Array.fromAsync((await session.execute(text)).objects());
const values = async (client: InfluxClient, text: string) =>
  (await client.rows(text)).map((row) => row.slice(1).join()).join(" ");
const becomes = (client: InfluxClient, text: string, expected: string) =>
  eventually(`${text} gives ${expected}`, async () => (await values(client, text)) === expected);

async function database(name: string, options = ""): Promise<InfluxClient> {
  const client = new InfluxClient(cluster, name);
  await client.series(
    `CREATE DATABASE ${name} ${options}; CREATE RETENTION POLICY y ON ${name} DURATION INF REPLICATION 1`,
  );
  return client;
}

it("INTO writes the series and types that line protocol would", async () => {
  const client = await database("copy");
  await client.write(["m,device=x,h=a.b i=9007199254740993i,v=0 1", "m,h=c i=2i,v=1 2"]);
  expect(await values(client, "SELECT *, ln(v) INTO y.:MEASUREMENT FROM m GROUP BY *")).toBe("2");
  await client.write("m,device=x,h=a.b v=5 1", { rp: "y" });
  expect((await client.ask("SELECT i, v, ln FROM y.m")).text).toContain("[[1,9007199254740993,5,null],[2,2,1,0]]");
  await client.series("SELECT top(v, h, 1) INTO best FROM m");
  expect(await client.series("SELECT * FROM best GROUP BY *")).toMatchObject([{ tags: { h: "c" }, values: [[2, 1]] }]);
  await client.series("SELECT sum(i) * 2 AS s INTO sums FROM m WHERE h = 'c'");
  expect(await values(client, "SHOW FIELD KEYS FROM sums")).toBe("integer");
  await client.series("SELECT v / 2 AS s INTO sums FROM m");
  expect(await values(client, "SELECT s FROM sums")).toBe("4 0 0.5");
  expect((await client.ask("SELECT v, h AS s INTO sums FROM m")).error).toContain("field type conflict");
  expect((await client.ask("SELECT v INTO nope.m FROM m")).error).toContain("retention policy not found: nope");
});

it("a wildcard gives each measurement its own fields, and reports one that it cannot copy", async () => {
  const client = await database("wide");
  await client.write(["m a=1,b=2,c=3 5", 'n c="text" 5', "o d=4 5"]);
  await client.series("SELECT max(*) INTO y.:MEASUREMENT FROM /.*/");
  expect(await client.rows("SELECT * FROM y.o")).toEqual([[0, 4]]);
  expect((await client.ask("SELECT * INTO y.:MEASUREMENT FROM /.*/")).text).toContain("field c of n was not written");
});

it("INTO does not round the fractions of a field that an earlier query saw as an integer", async () => {
  const client = await database("stale");
  await client.write("m,h=a v=1i 1");
  await client.rows("SELECT v FROM m");
  await client.write("m,h=b v=2.25 2");
  await client.series("SELECT v INTO n FROM m GROUP BY h");
  expect(await values(client, "SELECT v FROM n")).toBe("1 2.25");
});

it("INTO does not round a field that gets its first fraction while the statement runs", async () => {
  const client = await database("during");
  await client.write([...Array.from({ length: 30 }, (_, at) => `m${at} v=1i 1`), "z,h=a v=1i 1"]);
  const statement = "SELECT v INTO y.:MEASUREMENT FROM /./ GROUP BY *";
  const copying = client.ask(statement);
  await becomes(client, "SELECT v FROM y.m0", "1");
  await client.write("z,h=b v=2.25 2");
  // A fast statement has read z before that write.
  expect((await copying).error ?? "TYPE_CHANGED").toContain("TYPE_CHANGED");
  expect(await values(client, "SELECT v FROM y.z WHERE h = 'b'")).toBe("");
  await client.series(statement);
  expect(await values(client, "SELECT v FROM y.z")).toBe("1 2.25");
});

it("INTO warns if it may have rounded a large integer", async () => {
  const client = await database("large");
  await client.write(["m,h=a i=9007199254740993i,mixed=9007199254740993i,f=1e30,small=1i 1", "m,h=b mixed=0.5 1"]);
  const warningOf = async (items: string) =>
    (await client.ask(`SELECT ${items} INTO n FROM m GROUP BY *`)).results[0]?.messages?.[0]?.text;
  expect(await warningOf("i, mixed")).toContain("n.h:*.mixed got values beyond ±2^53");
  expect(await warningOf("sum(i)")).toContain("n.h:*.sum got values beyond ±2^53");
  for (const items of ["i, f", "max(i), sum(small)"]) expect(await warningOf(items), items).toBeUndefined();
});

it("INTO names the statement that lets a declared integer series take fractions", async () => {
  const client = await database("declared");
  await client.write("m v=2.25 1");
  await sql("CREATE TIMESERIES root.declared.n.v INT64");
  const { error } = await client.ask("SELECT v INTO n FROM m");
  expect(error).toContain("ALTER TIMESERIES root.declared.n.v SET DATA TYPE DOUBLE");
});

it("INTO keeps the last of the rows with one time, and does not read its own output", async () => {
  const client = await database("same");
  await client.write(Array.from({ length: 21_000 }, (_, at) => `m,h=${at % 3} v=${at % 3} ${Math.floor(at / 3)}`));
  expect(await values(client, "SELECT v + 1 AS v INTO m FROM m GROUP BY *")).toBe("21000");
  expect(await values(client, "SELECT v INTO n FROM m")).toBe("21000");
  expect(await values(client, "SELECT count(v), min(v), max(v) FROM n")).toBe("7000,3,3");
});

it("a continuous query finds new names, feeds a chain, and is dropped and restored with its database", async () => {
  const client = await database("live");
  const create = (name: string, select: string) =>
    `CREATE CONTINUOUS QUERY ${name} ON live RESAMPLE EVERY 1s FOR 3h BEGIN ${select} GROUP BY time(1h), * END`;
  const all = create("a", "SELECT max(*) INTO y.:MEASUREMENT FROM /.*/ WHERE time < 0");
  await client.series(`${all}; ${all}; ${create("b", "SELECT sum(max_v) * 0.0001 INTO y.m FROM y.m")}`);
  expect((await client.ask(all.replace("max", "min"))).error).toContain("continuous query already exists");
  const time = Date.now() - 2000;
  await client.write(`clash max_v="text" ${time}`, { rp: "y" });
  await client.write([`clash v=1 ${time}`, `m,h=a v=10000 ${time}`]);
  await becomes(client, "SELECT * FROM y.m", "a,10000,1");

  const listed = await client.rows("SHOW CONTINUOUS QUERIES");
  expect(listed[1]).toEqual(["b", create("b", "SELECT sum(max_v) * 0.0001 INTO live.y.m FROM live.y.m")]);
  await client.series("DROP DATABASE live");
  expect(await sql("SHOW CONTINUOUS QUERIES")).toEqual([]);
  const drops = (await sql("SHOW DELETIONS")).filter((row) => String(row["Statement"]).includes("DATABASE live"));
  await sql(`UNDO DELETION ${drops.map((row) => row["Number"]).join()}`);
  expect(await client.rows("SHOW CONTINUOUS QUERIES")).toEqual(listed);
  await client.write(`m,h=a v=20000 ${time}`);
  await becomes(client, "SELECT * FROM y.m", "a,20000,2");
  await sql("DROP CONTINUOUS QUERY `live.a`");
  await client.series("DROP CONTINUOUS QUERY a ON live; DROP CONTINUOUS QUERY b ON live");
  expect(await sql("SHOW CONTINUOUS QUERIES")).toEqual([]);
});

it("a run keeps the result of a partly expired window, and does not create a dropped policy", async () => {
  const client = await database("short", "WITH DURATION 2h");
  // This window has expired by half, and the next one has ended.
  const start = Date.now() - 2.5 * HOUR_MS;
  await client.write(`m count=60i ${start}`, { rp: "y" });
  await client.write([`m v=1 ${start + HOUR_MS - 1}`, `m v=1 ${start + HOUR_MS}`]);
  await client.series(`CREATE CONTINUOUS QUERY q ON short RESAMPLE EVERY 1s FOR 5h BEGIN
    SELECT count(v) INTO y.m FROM m GROUP BY time(1h, ${start % HOUR_MS}ms) END`);
  await becomes(client, "SELECT * FROM y.m", "60 1");
  await client.series("DROP RETENTION POLICY y ON short");
  await eventually(
    "the query stalls",
    async () => (await sql("SHOW CONTINUOUS QUERIES"))[0]?.["state"] === "standing still",
  );
  expect(await client.rows("SHOW RETENTION POLICIES")).toHaveLength(1);
  await client.series("DROP CONTINUOUS QUERY q ON short");
});

it("a continuous query reports rows that overwrite each other", async () => {
  const client = await database("overwriting");
  const time = Date.now() - HOUR_MS;
  await client.write([`m,h=a v=1 ${time}`, `m,h=b v=2 ${time}`]);
  await client.series(`CREATE CONTINUOUS QUERY q ON overwriting RESAMPLE EVERY 1s FOR 3h BEGIN
    SELECT top(v, 2) INTO y.m FROM m GROUP BY time(1h) END`);
  await expect
    .poll(async () => (await sql("SHOW CONTINUOUS QUERIES"))[0]?.["last error"])
    .toMatch(/1 point since .* overwrote earlier points with the same series and time/);
  await client.series("DROP CONTINUOUS QUERY q ON overwriting");
});

it("INTO and continuous queries have the privileges of their user", async () => {
  const root = await database("own");
  const ann = new InfluxClient(cluster, "own", basic("ann", "correct-horse-42"));
  await root.write([`m,h=a v=1 ${Date.now() - HOUR_MS}`, `m,h=secret v=2 ${Date.now() - HOUR_MS}`]);
  await sql("CREATE USER ann 'correct-horse-42'");
  await sql("GRANT USER ann PRIVILEGES READ_TIMESERIES ON root.own.m.h:a");
  await sql("GRANT USER ann PRIVILEGES INSERT_TIMESERIES ON root.own/y");
  const create = (target: string) =>
    `CREATE CONTINUOUS QUERY q ON own RESAMPLE FOR 3h BEGIN SELECT max(v) INTO ${target} FROM m GROUP BY time(1h) END`;
  for (const text of ["SELECT v INTO n FROM m", "SELECT v INTO missing..n FROM m", create("y.n")])
    expect((await ann.ask(text)).status, text).toBe(403);
  await sql("GRANT USER ann PRIVILEGES CREATE_CONTINUOUS_QUERY ON root");
  expect((await ann.ask(create("n"))).status).toBe(403);
  await ann.series(create("y.n"));
  await becomes(root, "SELECT * FROM y.n", "1");
  await root.series("DROP CONTINUOUS QUERY q ON own");
});

it.runIf(hasInfluxDb())(
  "a random SELECT that agrees with InfluxDB also does so with INTO",
  async ({ onTestFinished }) => {
    const data = sampleData();
    const influxDb = await startInfluxDb(data);
    onTestFinished(influxDb.stop);
    await loadRingtide(urlOf(cluster), data);
    const both = async (text: string) => {
      const answer = async (url: string) => answerOf(await ask(url, { text, parameters: { epoch: "ms" } }));
      const [theirs, ours] = await Promise.all([answer(influxDb.url), answer(urlOf(cluster))]);
      return { ours, difference: firstDifference(theirs, ours) };
    };
    await both("CREATE DATABASE results WITH SHARD DURATION 15000w");
    const differences: string[] = [];
    for (const [at, { text }] of randomStatements(4, amount(30, 700)).entries()) {
      // InfluxDB's INTO fails with an alias for time.
      if (!/^SELECT/i.test(text) || /now\(\)|;|\$\w|time"? AS/i.test(text)) continue;
      const { ours, difference } = await both(text);
      if (difference !== undefined || ours.error !== undefined) continue;
      const keys = (ours.results[0]?.series ?? []).flatMap(({ tags, values = [] }) =>
        values.map(([time]) => `${JSON.stringify(tags)} ${time}`),
      );
      const into = text.replace(/\sFROM\s/i, ` INTO results..t${at} FROM `);
      // Of rows with one series and time, any may be kept.
      const read = new Set(keys).size === keys.length ? `SELECT * FROM results..t${at} GROUP BY *` : "";
      const found = (await both(`${into}\n; SHOW FIELD KEYS ON results FROM t${at}; ${read}`)).difference;
      if (found !== undefined) differences.push(`${into}\n  ${found}`);
    }
    expect(differences.join("\n")).toBe("");
  },
);
