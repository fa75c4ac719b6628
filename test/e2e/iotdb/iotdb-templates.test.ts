import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { RawClient } from "../../support/bad-input/raw-client.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests templates through the RPC calls and statements of IoTDB clients. */

let state: LocalClusterState | undefined;

beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
});

async function clientOf(version: string) {
  const client = await IotdbClient.connect(state?.nodes[0]?.iotdb ?? "", version);
  onTestFinished(() => client.close());
  const ask = (question: number, name: string, measurement?: string) =>
    client.call("querySchemaTemplate", { request: { name, question, measurement } });
  const said = async (sql: string) => {
    const { code, message } = (await client.execute(sql)).status;
    return code === 200 ? "done" : `${code}: ${message}`;
  };
  return { client, ask, said };
}

const [COUNT, IS_SERIES, EXISTS, SERIES, TEMPLATES, PATHS, DEVICES] = [0, 1, 2, 3, 4, 5, 6];
const [INT32, FLOAT, TEXT] = [1, 3, 5];
const DONE = { code: 200 };

function text(value: string): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(Buffer.byteLength(value));
  return Buffer.concat([length, Buffer.from(value)]);
}

/** Serializes a template as IoTDB clients do. */
function bytesOf(name: string, series: Readonly<Record<string, number>>, parent = ""): Buffer {
  const each = Object.entries(series).flatMap(([measurement, type]) => [
    ...[text(parent), Buffer.of(0)],
    ...[text(measurement), Buffer.of(type, 0, 1)],
  ]);
  return Buffer.concat([text(name), Buffer.of(0), ...each]);
}

describe("an IoTDB client", () => {
  it("of 0.13 makes, changes, uses and drops a template by calls", async () => {
    const { client, ask } = await clientOf("V_0_13");
    const [name, path] = ["calls", "root.calls"];
    const bytes = bytesOf(name, { a: INT32, gone: TEXT });
    expect(await client.call("createSchemaTemplate", { request: { name, bytes } })).toMatchObject(DONE);
    const added = { name, measurements: ["`b c`"], types: [FLOAT], encodings: [8], compressions: [1] };
    expect(await client.call("appendSchemaTemplate", { request: added })).toMatchObject(DONE);
    expect(await client.call("pruneSchemaTemplate", { request: { name, path: "gone" } })).toMatchObject(DONE);
    expect(await ask(COUNT, name)).toMatchObject({ status: DONE, question: COUNT, count: 2 });
    expect([(await ask(IS_SERIES, name, "a")).result, (await ask(EXISTS, name, "gone")).result]).toEqual([true, false]);
    expect((await ask(SERIES, name, "")).names).toEqual(["a", "`b c`"]);
    expect((await ask(TEMPLATES, "")).names).toContain(name);

    expect(await client.call("setSchemaTemplate", { request: { name, path } })).toMatchObject(DONE);
    expect(await client.call("pruneSchemaTemplate", { request: { name, path: "a" } })).toMatchObject({ code: 303 });
    expect(await client.call("setUsingTemplate", { request: { device: `${path}.d0` } })).toMatchObject(DONE);
    const record = { device: `${path}.d1`, measurements: ["a"], values: ["1"], time: 1n };
    expect(await client.call("insertStringRecord", { request: record })).toMatchObject(DONE);
    expect((await client.execute(`SELECT a FROM ${path}.*`)).types).toEqual(["INT32", "INT32"]);
    expect([(await ask(PATHS, "*")).names, (await ask(DEVICES, name)).names]).toEqual([
      [path],
      [`${path}.d0`, `${path}.d1`],
    ]);
    expect((await client.execute(`SHOW NODES IN TEMPLATE ${name}`)).columns).toEqual([
      "child nodes",
      "dataType",
      "encoding",
      "compression",
    ]);
    expect((await client.execute(`SHOW PATHS USING TEMPLATE ${name}`)).columns).toEqual(["child paths"]);

    const unset = () => client.call("unsetSchemaTemplate", { request: { name, path } });
    expect(await unset()).toEqual({ code: 326, message: `Template is in use on ${path}.d0` });
    expect(await client.call("unsetUsingTemplate", { name, path: `${path}.*` })).toMatchObject(DONE);
    expect(await unset()).toMatchObject(DONE);
    expect(await client.call("dropSchemaTemplate", { request: { name } })).toMatchObject(DONE);
    expect((await ask(COUNT, name)).status).toEqual({ code: 321, message: "Undefined template name: calls" });
  });

  it("of 0.12 sends its template as lists", async () => {
    const { client } = await clientOf("V_0_12");
    const lists = {
      measurements: [["a"], ["b"]],
      types: [[INT32], [TEXT]],
      encodings: [[0], [0]],
      compressions: [1, 1],
    };
    expect(await client.call("createSchemaTemplate", { request: { name: "lists", ...lists } })).toMatchObject(DONE);
    expect(await client.call("setSchemaTemplate", { request: { name: "lists", path: "root.lists" } })).toMatchObject(
      DONE,
    );
    await client.execute("INSERT INTO root.lists.d(time, a) VALUES (1, 1)");
    expect((await client.execute("SELECT a, b FROM root.lists.d")).types).toEqual(["INT32", "TEXT"]);
  });

  it("gets an error for a malformed serialized template, and can continue", async () => {
    const { client, ask } = await clientOf("V_0_13");
    const create = async (bytes: Buffer) =>
      (await client.call("createSchemaTemplate", { request: { name: "bad", bytes } })).message;
    const whole = bytesOf("bad", { a: INT32 });
    // The first 8 bytes, the name and the aligned flag, are a complete template without series.
    const lengths = Array.from(whole.keys()).filter((length) => length !== 8);
    for (const length of lengths)
      expect(await create(whole.subarray(0, length))).toMatch(/^malformed template: cannot read \d+ bytes/);
    expect(await create(Buffer.of(0x7f, 0xff, 0xff, 0xff))).toMatch(/cannot read 2147483647 bytes/);
    expect(await create(Buffer.of(0x80, 0, 0, 0))).toMatch(/^malformed template: cannot read/);
    expect(await create(bytesOf("bad", { lat: FLOAT }, "GPS."))).toMatch(/is not a valid path/);
    expect(await create(bytesOf("bad", { a: 99 }))).toMatch(/data type 99/);
    expect(await create(bytesOf("bad", { "*": INT32 }))).toMatch(/is not a valid path/);
    expect((await ask(7, "bad")).status.message).toMatch(/query type 7/);
    expect((await ask(TEMPLATES, "")).names).not.toContain("bad");
  });

  it("from 1.0 on gets the columns, codes and messages of its release", async () => {
    const { client, said } = await clientOf("V_1_0");
    const steps = [
      ["CREATE DATABASE root.later", "done"],
      ["CREATE DEVICE TEMPLATE t (a INT32)", "done"],
      ["CREATE DEVICE TEMPLATE t (a INT32)", "507: Duplicated template name: t"],
      [
        "ALTER DEVICE TEMPLATE t ADD (b TEXT, b TEXT)",
        "527: Duplicated measurement [b] in device template alter request",
      ],
      ["ALTER DEVICE TEMPLATE t ADD (a TEXT)", "527: Measurement a already exist in schemaengine template t"],
      ["CREATE TIMESERIES root.later.full.d.s TEXT", "done"],
      [
        "SET DEVICE TEMPLATE t TO root.later.full",
        "516: Cannot set device template [t] to path [root.later.full] since there's timeseries under path [root.later.full].",
      ],
      ["SET DEVICE TEMPLATE t TO root.later.f", "done"],
      ["SET DEVICE TEMPLATE t TO root.later", "507: Template already exists on root.later.f"],
      [
        "CREATE TIMESERIES root.later.f.s TEXT",
        "516: Cannot create timeseries [root.later.f.s] since device template [t] already set on path [root.later.f].",
      ],
      [
        "CREATE TIMESERIES USING DEVICE TEMPLATE ON root.later.g",
        "507: Path [root.later.g] has not been set any template.",
      ],
      ["CREATE TIMESERIES USING DEVICE TEMPLATE ON root.later.f", "done"],
      ["UNSET DEVICE TEMPLATE t FROM root.later.f", "515: Template is in use on root.later.f"],
      ["DROP DEVICE TEMPLATE t", "507: Template [t] has been set on MTree, cannot be dropped now."],
      [
        "DEACTIVATE DEVICE TEMPLATE t FROM root.later.g",
        "513: Device Template t is not set on any prefix path of root.later.g",
      ],
      [
        "DEACTIVATE DEVICE TEMPLATE t FROM root.later.f.*",
        "524: Target Device Template is not activated on any path matched by given path pattern",
      ],
    ];
    for (const [sql = "", answer] of steps) expect([sql, await said(sql)]).toEqual([sql, answer]);
    const devices = ["root.later.f.d0", "root.later.f.d1"];
    expect(await client.call("createTimeseriesUsingSchemaTemplate", { request: { devices } })).toMatchObject(DONE);
    expect(await said("ALTER DEVICE TEMPLATE t ADD (b TEXT)")).toBe("done");
    const columns = async (sql: string) => (await client.execute(sql)).columns;
    expect(await columns("SELECT b FROM root.later.f.*")).toEqual(devices.map((device) => `${device}.b`));
    expect(await columns("SHOW NODES IN DEVICE TEMPLATE t")).toEqual([
      "ChildNodes",
      "DataType",
      "Encoding",
      "Compression",
    ]);
    for (const word of ["SET", "USING"])
      expect(await columns(`SHOW PATHS ${word} DEVICE TEMPLATE t`)).toEqual(["Paths"]);
  });
});

it("inserting an unknown measurement creates a series for that device, and does not change the template", async () => {
  const { ask, said } = await clientOf("V_1_0");
  for (const sql of [
    "CREATE DATABASE root.grows",
    "CREATE DEVICE TEMPLATE grows (a INT32)",
    "SET DEVICE TEMPLATE grows TO root.grows",
    "INSERT INTO root.grows.d1(time, a, more) VALUES (1, 1, true)",
    "INSERT INTO root.grows.d2(time, more) VALUES (1, 'another type')",
  ])
    expect(await said(sql)).toBe("done");
  expect((await ask(SERIES, "grows", "")).names).toEqual(["a"]);
});

it("a template request takes effect once, even if its retry arrives late", async () => {
  const client = await RawClient.open(addressOf(state?.nodes[0]?.rpc ?? ""));
  onTestFinished(() => client.close());
  const sent: { readonly sql: string; readonly sequence: number }[] = [];
  const first = async (...statements: string[]) => {
    for (const sql of statements) {
      const sequence = client.nextSequence();
      sent.push({ sql, sequence });
      await client.execute(sql, { sequence });
      await client.execute(sql, { sequence, retry: true });
    }
  };
  await first(
    "CREATE TEMPLATE again (a INT32)",
    "SET TEMPLATE again TO root.again",
    "INSERT INTO root.again.d(time, a) VALUES (1, 1)",
    "ALTER TEMPLATE again ADD (b TEXT)",
    "DEACTIVATE TEMPLATE again FROM root.again.d",
    "UNSET TEMPLATE again FROM root.again",
    "DROP TEMPLATE again",
  );
  const before = sent.splice(0);
  await first("CREATE TEMPLATE again (a DOUBLE)", "SET TEMPLATE again TO root.again");
  await first("INSERT INTO root.again.other(time, a) VALUES (2, 2)");
  const seen = async () => [
    await client.execute("SHOW NODES IN TEMPLATE again"),
    await client.execute("SHOW PATHS SET TEMPLATE again"),
    await client.execute("SHOW TIMESERIES root.again"),
  ];
  const expected = await seen();
  expect(expected.map(({ length }) => length)).toEqual([1, 1, 1]);
  for (const { sql, sequence } of before) {
    // UNSET and DROP look for devices that use the template before the meta group can recognize the retry.
    await client.execute(sql, { sequence, retry: true }).catch((error: unknown) => {
      expect([sql, error]).toMatchObject([expect.stringMatching(/^(UNSET|DROP)/), { code: "TEMPLATE_IN_USE" }]);
    });
    expect(await seen(), sql).toEqual(expected);
  }
});
