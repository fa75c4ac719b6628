import { rmSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { restoreCluster, succeeded } from "../../support/backups.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { send, urlOf } from "../http/support.ts";

/* Tests that every feature that copies series preserves their aliases, tags, attributes and types. */

let state: LocalClusterState;
let session: Session;
let groups = 0;
/** A storage group for each test. */
let top: string;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  session = await connect({ addresses: rpcAddresses(state), zone: "UTC" });
});
afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});
beforeEach(async () => {
  top = `root.g${++groups}`;
  for (const statement of [
    `CREATE TIMESERIES ${top}.pump.speed(rpm) WITH DATATYPE=DOUBLE, LOSS=SDT, COMPDEV=0.5 TAGS(hall='7', '__proto__'='it''s ?') ATTRIBUTES(maker='x')`,
    `CREATE TIMESERIES ${top}.pump.plain INT32`,
    `CREATE ALIGNED TIMESERIES ${top}.truck(born("the day") DATE, seen TIMESTAMP, raw BLOB, label STRING)`,
    `INSERT INTO ${top}.pump(time, speed, plain) VALUES (1, 1480, 5)`,
    `INSERT INTO ${top}.truck(time, born, seen, raw, label) VALUES (1, '2024-02-29', 1700000000123, X'00FF80', 'ä'), (2, '1969-12-31', NULL, X'', NULL)`,
  ])
    await session.execute(statement);
});

/** Returns the schema and rows of the series below a path as text, with that path removed. */
async function everything(asked: Session, path: string): Promise<string> {
  const lines: string[] = [];
  for (const statement of ["SHOW TIMESERIES DETAILS", "SHOW DEVICES DETAILS", "SELECT ** FROM"]) {
    const result = await asked.execute(`${statement} ${path}`);
    lines.push(result.columns.map(({ type }) => type).join());
    for await (const { time, values } of result) lines.push([time, ...values].join(" | "));
  }
  return lines.join("\n").replaceAll(path, "");
}

async function sessionOf(other: LocalClusterState): Promise<Session> {
  onTestFinished(() => endTestCluster(other));
  const opened = await connect({ addresses: rpcAddresses(other), zone: "UTC" });
  onTestFinished(() => opened.close());
  return opened;
}

async function backUp(): Promise<string> {
  const store = temporaryDirectory();
  onTestFinished(() => rmSync(store, { recursive: true }));
  await succeeded(runScript("backup.sh", ["--to", store, "-h", state.nodes[0]?.rpc ?? ""]));
  return store;
}

/** Moves an alias to another series, and changes a tag and an attribute. No row changes. */
async function alter(): Promise<void> {
  await session.execute(`ALTER TIMESERIES ${top}.pump.speed UPSERT ALIAS=pace TAGS(hall='8')`);
  await session.execute(`ALTER TIMESERIES ${top}.pump.plain UPSERT ALIAS=rpm`);
  await session.execute(`ALTER TIMESERIES ${top}.pump.speed DROP maker`);
}

it("SELECT INTO keeps the types, and marks aligned devices", async () => {
  await session.execute(`SELECT born, seen, raw, label INTO ALIGNED ${top}.copy.truck(::) FROM ${top}.truck`);
  const expected = (await everything(session, `${top}.truck`)).replace('"the day"', "").replaceAll(top, "");
  expect((await everything(session, `${top}.copy.truck`)).replaceAll(top, "")).toBe(expected);
  await expect(session.execute(`SELECT plain INTO ${top}.truck(born) FROM ${top}.pump`)).rejects.toMatchObject({
    code: "TYPE_MISMATCH",
  });
  await session.execute(`SELECT rpm + 1 INTO ${top}.pump(rpm) FROM ${top}.pump`);
  expect(await (await session.execute(`SELECT speed FROM ${top}.pump`)).toArray()).toMatchObject([{ values: [1481] }]);
});

it("a full restore keeps the properties, dashboards and alert rules", async () => {
  await alter();
  const panels = [{ title: "Speed", kind: "value", sql: `SELECT speed FROM ${top}.pump`, high: 1500 }];
  const dashboard = { name: "Hall 7", range: { lastMs: 60_000 }, panels };
  await send(`${urlOf(state)}/console/save-dashboard`, JSON.stringify({ id: "hall", revision: 0, dashboard }));
  const rule = `CREATE ALERT fast ON ${top}.pump WHEN max_value(speed) > 1500 OVER 1h NOTIFY ops`;
  await session.execute(rule);

  const cluster = await restoreCluster({ nodes: 1, words: ["--from", await backUp()] });
  const restored = await sessionOf(cluster);
  expect(await everything(restored, top)).toBe(await everything(session, top));
  const { text } = await send(`${urlOf(cluster)}/console/dashboard?id=hall`);
  expect(JSON.parse(text)).toMatchObject({ owner: "root", revision: 1, dashboard });
  const rules = await (await restored.execute("SHOW ALERTS")).toArray();
  expect(rules.map(({ values }) => values.slice(0, 3))).toEqual([["fast", rule, "root"]]);
});

it("a partial restore keeps the properties, even if inserts have recreated the series", async () => {
  const [before, store] = [await everything(session, top), await backUp()];
  expect(before).toMatch(/rpm.*"hall":"7".*SDT.*\.truck \| true/s);
  const restore = (...words: string[]) =>
    runScript("restore.sh", ["--from", store, "--into", state.nodes[0]?.rpc ?? "", "-sg", ...words]);
  await succeeded(restore(top, "--as", "root.other"));
  expect(await everything(session, "root.other")).toBe(before);

  await session.execute(`DELETE TIMESERIES ${top}.pump.speed`);
  await session.execute(`INSERT INTO ${top}.pump(time, speed) VALUES (1, 0)`);
  await succeeded(restore(top));
  expect(await everything(session, top)).toMatch(/speed \| rpm .*"hall":"7".*"maker":"x"/);

  expect(await restore(`${top}.pump.speed`, "--as", `${top}.pump.old`)).toMatchObject({
    code: 1,
    err: expect.stringContaining(`skipped the alias of ${top}.pump.old: ALIAS_EXISTS`),
  });
  expect(await everything(session, top)).toMatch(/\.pump\.old \| {2}\| .*"hall":"7"/);
});

it("a partial restore keeps the tags of a device for its later series", async () => {
  await session.execute(`ALTER DEVICE ${top}.pump UPSERT TAGS(line=a)`);
  await session.execute(`ALTER TIMESERIES ${top}.pump.plain SET line=own`);
  await session.execute(`CREATE TIMESERIES ${top}.pump.motor.untagged INT32`);
  const into = state.nodes[0]?.rpc ?? "";
  await succeeded(runScript("restore.sh", ["--from", await backUp(), "--into", into, "-sg", top, "--as", "root.heir"]));
  for (const path of [top, "root.heir"]) await session.execute(`INSERT INTO ${path}.pump(time, later) VALUES (1, 1)`);
  const restored = await everything(session, "root.heir");
  expect(restored).toMatch(/\.pump\.later .*\{"line":"a"\}[ |]*$/m);
  expect(restored).toBe(await everything(session, top));
});

it("a partial restore keeps the properties, except those from IoTDB clients that SQL cannot express", async () => {
  const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", "V_0_13");
  onTestFinished(() => client.close());
  const settings = new Map(Object.entries({ loss: "SDT", compdev: "2", compressor: "x", "why?": "y" }));
  const series = { path: `${top}.odd.s`, type: 4, encoding: 8, compression: 1, alias: "t", settings };
  expect(await client.call("createTimeseries", { request: series })).toMatchObject({ code: 200 });
  const words = ["--from", await backUp(), "--into", state.nodes[0]?.rpc ?? "", "-sg", `${top}.odd`];
  expect(await runScript("restore.sh", [...words, "--as", `${top}.even`])).toMatchObject({
    code: 1,
    err: expect.stringContaining(`skipped some properties of ${top}.even.s:`),
  });
  expect(await everything(session, `${top}.even`)).toMatch(/\.s \| t \|.*SDT \| \{"compdev":"2"\}/);
});

it("a partial restore into another precision keeps the instants of TIMESTAMP values", async () => {
  await session.execute(`INSERT INTO ${top}.truck(time, seen, label) VALUES (3, ${2n ** 62n}, 'too late')`);
  const finer = await startTestCluster({ nodes: 1, flags: { timestamp_precision: "us" } });
  const there = await sessionOf(finer);
  const words = ["--from", await backUp(), "--into", finer.nodes[0]?.rpc ?? "", "-sg", `${top}.truck`];
  const { code, err } = await runScript("restore.sh", words);
  expect(await (await there.execute(`SELECT seen, label FROM ${top}.truck`)).toArray()).toEqual([
    { time: 1000, values: [1_700_000_000_123_000n, "ä"] },
    { time: 3000, values: [null, "too late"] },
  ]);
  expect([code, err.match(/^skipped .*?:/gm)]).toEqual([1, [`skipped ${top}.truck.seen:`]]);
});

it("a widened series is restored from backups before and after the change, and still takes integers", async () => {
  const path = `${top}.pump.w`;
  const restore = (store: string) =>
    succeeded(runScript("restore.sh", ["--from", store, "--into", state.nodes[0]?.rpc ?? "", "-sg", path]));
  const values = async () =>
    (await (await session.execute(`SELECT w FROM ${top}.pump`)).toArray()).flatMap((row) => row.values);
  await session.execute(`CREATE TIMESERIES ${path} INT64`);
  await session.execute(`INSERT INTO ${top}.pump(time, w) VALUES (1, 1)`);
  const before = await backUp();
  await session.execute(`ALTER TIMESERIES ${path} SET DATA TYPE DOUBLE`);
  await session.execute(`INSERT INTO ${top}.pump(time, w) VALUES (2, 2.5)`);
  const after = await backUp();
  await session.execute(`DELETE TIMESERIES ${path}`);
  await restore(after);
  expect(await values()).toEqual([1, 2.5]);
  await session.execute(`DELETE FROM ${path}`);
  await restore(before);
  expect(await values()).toEqual([1]);
});

it("a partial restore widens series again, and converts the numbers that stay equal", async () => {
  const device = `${top}.numbers`;
  await session.execute(`CREATE ALIGNED TIMESERIES ${device}(i INT32, f FLOAT, n INT64)`);
  await session.execute(`INSERT INTO ${device}(time, i, f, n) VALUES (1, -1, 0.5, 4)`);
  await session.execute(`ALTER TIMESERIES ${device}.i SET DATA TYPE INT64`);
  await session.execute(`ALTER TIMESERIES ${device}.f SET DATA TYPE DOUBLE`);
  await session.execute(`INSERT INTO ${device}(time, i, f, n) VALUES (2, 9007199254740993, 0.1, 9007199254740993)`);
  const store = await backUp();
  await session.execute(`DELETE TIMESERIES ${device}.*`);
  await session.execute(`CREATE ALIGNED TIMESERIES ${device}(i INT32, n DOUBLE)`);
  const { code, out, err } = await runScript("restore.sh", [
    "--from",
    store,
    "--into",
    state.nodes[0]?.rpc ?? "",
    "-sg",
    device,
  ]);
  expect(code).not.toBe(0);
  expect(out + err).toContain(`${device}.n: TYPE_MISMATCH`);
  const rows = await (await session.execute(`SELECT i, f, n FROM ${device}`)).toArray();
  expect(rows.flatMap(({ values }) => values)).toEqual([-1n, 0.5, 4, 2n ** 53n + 1n, 0.1, null]);
  await session.execute(`DELETE TIMESERIES ${device}.*`);
});

it("a partial restore below a template activates the template again", async () => {
  const fleet = `${top}.fleet`;
  for (const statement of [
    "CREATE SCHEMA TEMPLATE meter (n INT32, t TEXT)",
    `SET SCHEMA TEMPLATE meter TO ${fleet}`,
    `INSERT INTO ${fleet}.d(time, n) VALUES (1, 7)`,
    `ALTER TIMESERIES ${fleet}.d.n ADD TAGS hall='7'`,
  ])
    await session.execute(statement);
  const [before, store] = [await everything(session, fleet), await backUp()];
  await session.execute(`DEACTIVATE SCHEMA TEMPLATE meter FROM ${fleet}.d`);
  await succeeded(runScript("restore.sh", ["--from", store, "--into", state.nodes[0]?.rpc ?? "", "-sg", fleet]));
  expect(await everything(session, fleet)).toBe(before);
});

it("sync sends the properties to the target cluster, and later changes by ALTER", async () => {
  const target = await startTestCluster({ nodes: 1, flags: { cluster_name: "centre" } });
  const there = await sessionOf(target);
  const { host, port } = addressOf(target.nodes[0]?.sync ?? "");
  const own = ["--data_dirs", state.nodes[0]?.dataDirectory ?? "", "--home", state.directory];
  const flags = [...own, "--server_ip", host, "--server_port", `${port}`, "--sync_period_in_second", "1"];
  const sender = new Script("start-sync-client.sh", flags);
  onTestFinished(() => sender.end());
  const arrives = async () => {
    const expected = await everything(session, top);
    await expect.poll(() => everything(there, top), { interval: 200 }).toBe(expected);
  };
  await arrives();
  await alter();
  await arrives();
  await session.execute(`ALTER TIMESERIES ${top}.pump.speed DROP hall, '__proto__'`);
  await arrives();

  await there.execute(`DELETE TIMESERIES ${top}.truck.seen`);
  await session.execute(`INSERT INTO ${top}.truck(time, seen) VALUES (5, 5)`);
  const seen = () => there.execute(`SHOW TIMESERIES ${top}.truck.seen`).then((result) => result.toArray());
  await expect.poll(seen, { interval: 200 }).toHaveLength(1);
  expect((await seen())[0]?.values).toContain("TIMESTAMP");
});

it("exported tables keep the types, and a second table tracks the properties", async () => {
  const programs = await ExportPrograms.of(state);
  onTestFinished(() => programs.end());
  const { lake } = programs;
  programs.collector(0, "--data_dirs", state.directory);
  programs.tool(1);
  await succeeded(programs.helper("create", "-t", top, "-m", "2", "-d", lake));
  const cells = async (table: string, column: string) =>
    (await columnOf(lake, table, column)).filter((value) => value !== null);
  const has = (column: string, ...expected: readonly object[]) =>
    expect
      .poll(async () => (await cells(`series.${top}`, column)).map((text) => JSON.parse(String(text))))
      .toEqual(expected);
  await has("born", { type: "DATE", alias: '"the day"', aligned: true });
  await has("plain");

  // Changing a row makes the export read the Parquet file and rewrite it.
  await session.execute(`INSERT INTO ${top}.truck(time, label) VALUES (1, 'ö')`);
  await eventually("the row changes", async () => (await cells(top, "label")).join() === "ö");
  expect(await cells(top, "born")).toEqual([19_782, -1]);
  expect(await cells(top, "seen")).toEqual([1_700_000_000_123_000n]);
  expect(await cells(top, "raw")).toEqual(["0x00ff80", "0x"]);

  await session.execute(`ALTER TIMESERIES ${top}.pump.plain ADD TAGS unit=m`);
  await has("plain", { type: "INT32", tags: { unit: "m" }, aligned: false });
  await session.execute(`ALTER TIMESERIES ${top}.pump.plain DROP unit`);
  await has("plain");
  const tags = JSON.parse(`{"__proto__":"it's ?","hall":"7"}`);
  await has("speed", { type: "DOUBLE", alias: "rpm", tags, attributes: { maker: "x" }, aligned: false });

  await session.execute(`ALTER TIMESERIES ${top}.pump.plain SET DATA TYPE DOUBLE`);
  await session.execute(`INSERT INTO ${top}.pump(time, plain) VALUES (2, 5.5)`);
  await expect.poll(() => cells(top, "plain_double")).toEqual([5.5]);
  expect(await cells(top, "plain")).toEqual([5]);
});
