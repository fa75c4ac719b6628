import { existsSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { createDisk } from "@ringtide/common/node";
import { propertiesIn } from "@ringtide/iotdb-files";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { throughEndpoint } from "../../manuals/answers.ts";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** Tests features that IoTDB 0.13 added: nested templates, quoted names, EXPORT SCHEMA, and server status calls. */

const DONE = { code: 200 };
const [INT32, FLOAT] = [1, 3];
const [IS_SERIES, EXISTS, SERIES] = [1, 2, 3];
const ADA = { user: "ada", password: "a long password" };

let state: LocalClusterState | undefined;

beforeAll(async () => {
  // With several groups, nested series are stored in other groups than the device that is written.
  state = await startTestCluster({ nodes: 1, flags: { multi_raft_factor: "4" } });
});

afterAll(() => endTestCluster(state));

async function connect(version = "V_0_13", who?: typeof ADA) {
  const client = await IotdbClient.connect(state?.nodes[0]?.iotdb ?? "", version, who);
  onTestFinished(() => client.close());
  const ask = throughEndpoint(client);
  /** Returns the first `columns` columns of each row, or the error. */
  const rows = async (sql: string, columns = 1) => {
    const answer = await ask(sql);
    return "error" in answer ? answer.error : answer.rows.map((row) => row.slice(0, columns).join(" ")).sort();
  };
  const run = async (...statements: string[]) => {
    for (const sql of statements) expect((await client.execute(sql)).status, sql).toMatchObject(DONE);
  };
  return { client, rows, run };
}

function text(value: string): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(Buffer.byteLength(value));
  return Buffer.concat([length, Buffer.from(value)]);
}

describe("a template with nested series", () => {
  const seriesOf = (car: string) => ["GPS.lat", "GPS.lon", "engine.oil.level", "speed"].map((name) => `${car}.${name}`);

  it("is created, queried and pruned through RPC calls", async () => {
    const { client, rows, run } = await connect();
    const name = "calls";
    const node = (parent: string, isAligned: number, measurement: string) =>
      Buffer.concat([text(parent), Buffer.of(isAligned), text(measurement), Buffer.of(FLOAT, 0, 1)]);
    const nodes = [node("", 0, "speed"), node("GPS", 1, "lat"), node("old.part", 0, "a"), node("old", 0, "b")];
    const bytes = Buffer.concat([text(name), Buffer.of(0), ...nodes]);
    expect(await client.call("createSchemaTemplate", { request: { name, bytes } })).toMatchObject(DONE);
    const format = { types: [INT32], encodings: [0], compressions: [1] };
    const request = { name, isAligned: true, measurements: ["imu.x"], ...format };
    expect(await client.call("appendSchemaTemplate", { request })).toMatchObject(DONE);
    const ask = (question: number, measurement: string) =>
      client.call("querySchemaTemplate", { request: { name, question, measurement } });
    expect((await ask(SERIES, "old")).names).toEqual(["old.part.a", "old.b"]);
    const answers = [await ask(EXISTS, "old.part"), await ask(IS_SERIES, "old.part"), await ask(IS_SERIES, "old.b")];
    expect(answers.map(({ result }) => result)).toEqual([true, false, true]);
    expect(await client.call("pruneSchemaTemplate", { request: { name, path: "old" } })).toMatchObject(DONE);
    expect((await ask(SERIES, "")).names).toEqual(["speed", "GPS.lat", "imu.x"]);

    await run("SET TEMPLATE calls TO root.calls", "CREATE TIMESERIES OF TEMPLATE ON root.calls.d");
    const devices = ["root.calls.d false", "root.calls.d.GPS true", "root.calls.d.imu true"];
    expect(await rows("SHOW DEVICES root.calls.**", 2)).toEqual(devices);
  });

  it("gives a device all its series with the first insert into any part, and takes them away together", async () => {
    const { client, rows, run } = await connect();
    await run(
      "CREATE TEMPLATE car (speed INT32, GPS (lat DOUBLE, lon DOUBLE), engine.oil.level INT64)",
      "SET TEMPLATE car TO root.fleet",
      "INSERT INTO root.fleet.a(time, speed) VALUES (1, 1)",
      "INSERT INTO root.fleet.b.GPS(time, lat) ALIGNED VALUES (1, 1)",
      "INSERT INTO root.fleet.c.engine.oil(time, level) VALUES (1, 1)",
    );
    const cars = ["root.fleet.a", "root.fleet.b", "root.fleet.c"];
    expect(await rows("SHOW TIMESERIES root.fleet.**")).toEqual(cars.flatMap(seriesOf));
    const { types } = await client.execute("SELECT a.speed, b.GPS.lat, c.engine.oil.level FROM root.fleet");
    expect(types).toEqual(["INT32", "DOUBLE", "INT64"]);
    expect(await rows("SHOW PATHS USING TEMPLATE car")).toEqual(cars);
    expect(await rows("CREATE TIMESERIES root.fleet.d.GPS.lat TEXT")).toMatch(/Cannot create timeseries/);

    await run("DEACTIVATE TEMPLATE car FROM root.fleet.a", "DEACTIVATE TEMPLATE FROM root.fleet.b");
    expect(await rows("SHOW TIMESERIES root.fleet.**")).toEqual(seriesOf("root.fleet.c"));
    await run("ALTER TEMPLATE car ADD (GPS.alt DOUBLE, door.open BOOLEAN)");
    const added = ["root.fleet.c.GPS.alt", "root.fleet.c.door.open"];
    expect(await rows("SHOW TIMESERIES root.fleet.**")).toEqual([...seriesOf("root.fleet.c"), ...added].sort());
    expect(await rows("UNSET TEMPLATE car FROM root.fleet")).toMatch(/Template is in use/);
    await run("DEACTIVATE TEMPLATE car FROM root.fleet.*", "UNSET TEMPLATE car FROM root.fleet");
  });

  it("cannot be set above one of its series, and is not confused with another template", async () => {
    const { rows, run } = await connect();
    await run(
      "CREATE TEMPLATE tree (GPS.lat DOUBLE)",
      "CREATE TEMPLATE flat (lat DOUBLE)",
      "CREATE TIMESERIES root.mixed.taken.d.GPS.lat TEXT",
      "CREATE TIMESERIES root.mixed.x.lat TEXT",
      "SET TEMPLATE tree TO root.mixed.x",
      "SET TEMPLATE flat TO root.mixed.y.GPS",
      "INSERT INTO root.mixed.x.GPS(time, lat) VALUES (1, 1)",
      "INSERT INTO root.mixed.y.GPS(time, lat) VALUES (1, 1)",
    );
    expect(await rows("SET TEMPLATE tree TO root.mixed.taken")).toMatch(/there's timeseries under path/);
    expect(await rows("DEACTIVATE TEMPLATE FROM root.mixed.*")).toMatch(/specify the template/);
    await run("DEACTIVATE TEMPLATE tree FROM root.mixed.*");
    expect(await rows("SHOW TIMESERIES root.mixed.*.GPS.*")).toEqual(["root.mixed.y.GPS.lat"]);
  });
});

it("quoted names are found inside backquotes, and are shown as they were written", async () => {
  const { client, run } = await connect();
  await run('CREATE TIMESERIES root.names.d."a,b" INT32', 'INSERT INTO root.names.d(time, "a,b") VALUES (1, 1)');
  const measurements = ["'c.d'", String.raw`"e\"f"`];
  const record = { device: "root.names.d", measurements, values: ["2", "3"], time: 1n };
  const columns = async (sql: string) => (await client.execute(sql)).columns;
  expect(await columns('SELECT `"a,b"` FROM root.names.d')).toEqual(['root.names.d."a,b"']);
  expect(await columns('SELECT count(`"a,b"`) FROM root.names.d')).toEqual(['count(root.names.d."a,b")']);
  expect(await client.call("insertStringRecord", { request: record })).toMatchObject(DONE);
  const selected = await columns(`SELECT \`${measurements.join("`, `")}\` FROM root.names.d`);
  expect(selected).toEqual(measurements.map((name) => `root.names.d.${name}`));
});

describe("EXPORT SCHEMA", () => {
  /** Returns the directory in which the node has stored the export with this name. */
  const exported = (name: string) => globSync(`${state?.directory}/**/schema-exports/${name}`)[0] ?? "";

  it("writes the files of IoTDB 0.13, and reports what they cannot represent", async () => {
    const { client, run } = await connect();
    await run(
      "CREATE TIMESERIES root.out.d.s(speed) INT32 TAGS(unit=kmh) ATTRIBUTES(by=ada)",
      "CREATE TIMESERIES root.out.d.day DATE",
      "CREATE ALIGNED TIMESERIES root.out.e(a(first) FLOAT TAGS(k=v), b FLOAT)",
      "CREATE TEMPLATE out (t INT32, GPS.lat DOUBLE)",
      "SET TEMPLATE out TO root.out.cars",
      "INSERT INTO root.out.cars.c(time, t) VALUES (1, 1)",
      "ALTER TIMESERIES root.out.cars.c.t UPSERT ALIAS=heat",
    );
    // The reader of IoTDB data directories looks for the files in system/schema.
    const { status } = await client.execute("EXPORT SCHEMA 'all/system/schema'");
    const directory = join(exported("all"), "system/schema");
    expect(status).toMatchObject({ ...DONE, message: expect.stringContaining(`${directory} on node 1`) });
    expect(status.message).toContain("1 series have a type that IoTDB 0.13 lacks");
    expect(readdirSync(directory)).toEqual(["mlog.bin", "tlog.txt"]);
    const found = await Array.fromAsync(propertiesIn(createDisk(), [exported("all")]));
    expect(found).toMatchObject([
      { path: "root.out.cars.c.t", alias: "heat" },
      { path: "root.out.d.s", alias: "speed", tags: new Map([["unit", "kmh"]]), attributes: new Map([["by", "ada"]]) },
      { path: "root.out.e.a", alias: "first", tags: new Map([["k", "v"]]) },
    ]);
    const log = readFileSync(join(directory, "mlog.bin"));
    const has = (kind: number, ...texts: string[]) =>
      log.includes(Buffer.concat([Buffer.of(kind), ...texts.map(text)]));
    expect({
      group: has(3, "root.out"),
      series: has(4, "root.out.d.day"),
      template: has(37, "out") && has(38, "out", "root.out.cars") && has(39, "root.out.cars.c"),
      aligned: has(41, "root.out.e"),
      twice: has(4, "root.out.cars.c.t") || has(39, "root.out.cars.c.GPS"),
    }).toEqual({ group: true, series: true, template: true, aligned: true, twice: false });
  });

  it("stays below schema_export_dir, and replaces no file", async () => {
    const { rows, run } = await connect();
    await run("EXPORT SCHEMA 'first'");
    const outside = mkdtempSync(join(tmpdir(), "outside-"));
    onTestFinished(() => rmSync(outside, { recursive: true }));
    for (const given of [outside, "..", "first/../../second", `${exported("")}/../schema-exports-2`])
      expect(await rows(`EXPORT SCHEMA '${given}'`), given).toMatch(/writes only at or below .* schema_export_dir/);
    expect([readdirSync(outside), existsSync(join(exported(""), "../second"))]).toEqual([[], false]);
    writeFileSync(join(exported("first"), "tlog.txt"), "kept");
    expect(await rows("EXPORT SCHEMA 'first'")).toMatch(/File .*tlog.txt already exists/);
    expect(readFileSync(join(exported("first"), "tlog.txt"), "utf8")).toBe("kept");
    await run(`EXPORT SCHEMA '${exported("first")}/absolute'`);
  });
});

it("tells whether the cluster is read-only, and that there is no secondary server", async () => {
  const { client, run } = await connect();
  await expect(client.call("getBackupConfiguration", {})).resolves.toMatchObject({ status: DONE, hasSecondary: false });
  expect((await client.call("getSystemStatus", {})).mode).toBe("NORMAL");
  await run("SET SYSTEM TO READONLY", "EXPORT SCHEMA 'read-only'");
  expect((await client.call("getSystemStatus", {})).mode).toBe("READ_ONLY");
  await run("SET SYSTEM TO WRITABLE");
});

it("lists the connections that the user may see, and exports only for who may maintain and read all", async () => {
  const root = await connect();
  await root.run(`CREATE USER ada '${ADA.password}'`);
  const ada = await connect("V_1_0", ADA);
  const stranger = await IotdbClient.open(state?.nodes[0]?.iotdb ?? "");
  onTestFinished(() => stranger.close());
  const seenBy = async ({ client }: typeof root) => (await client.call("fetchAllConnectionsInfo", {})).connections;
  const entryOf = ({ client }: typeof root, user: string) => ({
    user,
    from: `127.0.0.1:${client.socket.localPort}`,
    type: 0,
  });
  await expect(seenBy(ada)).resolves.toMatchObject([entryOf(ada, "ada")]);
  await eventually("earlier clients are gone", async () => (await seenBy(root)).length === 2);
  expect(await seenBy(root)).toMatchObject([entryOf(root, "root"), entryOf(ada, "ada")]);
  await expect(stranger.call("fetchAllConnectionsInfo", {})).rejects.toThrow(/Log in/i);

  await root.run("GRANT USER ada PRIVILEGES MAINTAIN ON root.**");
  expect(await seenBy(ada)).toHaveLength(2);
  expect(await ada.rows("EXPORT SCHEMA 'ada'")).toMatch(/READ_TIMESERIES/);
  await root.run("GRANT USER ada PRIVILEGES READ_TIMESERIES ON root.**");
  await ada.run("EXPORT SCHEMA 'ada'");
});
