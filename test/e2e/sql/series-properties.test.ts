import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/** Tests aliases, tags, attributes and aligned devices, on the client port and the IoTDB port of three nodes. */

let state: LocalClusterState | undefined;
let root: Session;

beforeAll(async () => {
  state = await sharedCluster();
  root = await as("root", "root");
  await root.execute("CREATE TIMESERIES root.start.d.s TEXT");
  for (const address of rpcAddresses(state)) {
    const session = await connect({ addresses: [address] });
    const alter = () => session.execute("ALTER TIMESERIES root.start.d.s UPSERT TAGS(a=b)");
    await eventually("the node knows properties", () =>
      alter().then(
        () => true,
        (error: unknown) => (hasCode(error, "UNSUPPORTED") ? false : Promise.reject(error)),
      ),
    );
    await session.close();
  }
});

afterAll(() => root.close());

function as(user: string, password: string): Promise<Session> {
  return connect({ addresses: [state?.nodes[0]?.rpc ?? ""], user, password });
}

async function iotdb(release: string): Promise<IotdbClient> {
  const client = await IotdbClient.connect(state?.nodes[1]?.iotdb ?? "", release);
  onTestFinished(() => client.close());
  return client;
}

async function read(sql: string): Promise<unknown[][]> {
  const rows: unknown[][] = [];
  for await (const { values } of await root.execute(sql)) rows.push([...values]);
  return rows;
}

/** Returns the alias, tags and attributes of a series. */
async function propertiesOf(path: string): Promise<unknown[]> {
  const [row = []] = await read(`SHOW TIMESERIES ${path}`);
  return [row[1], ...row.slice(6, 8).map((json) => JSON.parse(String(json)) as unknown)];
}

async function alignedDevices(path: string): Promise<unknown[]> {
  const rows = await read(`SHOW DEVICES DETAILS ${path}`);
  return rows.filter((row) => String(row[1]) === "true").map(([device]) => device);
}

const tablet = (device: string, name: string) =>
  tabletFromArrays({ device, times: [2n], columns: [{ name, type: "DOUBLE", values: [2] }] });

/** Encodes the values of an IoTDB record, all of the same type. */
function recordOf(type: "DOUBLE" | "FLOAT", ...values: number[]): Uint8Array {
  return Buffer.concat(
    values.map((value) => {
      const bytes = Buffer.alloc(type === "DOUBLE" ? 9 : 5, type === "DOUBLE" ? 4 : 3);
      if (type === "DOUBLE") bytes.writeDoubleBE(value, 1);
      else bytes.writeFloatBE(value, 1);
      return bytes;
    }),
  );
}

describe("properties", () => {
  it("are changed by each form of ALTER TIMESERIES", async () => {
    await root.execute(
      "CREATE TIMESERIES root.p.d.s(t) WITH DATATYPE=DOUBLE TAGS(unit='C', hall=7) ATTRIBUTES(maker=x)",
    );
    for (const clause of [
      "RENAME hall TO room",
      "SET room=8, maker='y z'",
      "ADD TAGS __proto__=1, gone=2",
      "ADD ATTRIBUTES since=2020-01-31",
      "DROP gone, never",
      "UPSERT ALIAS=heat TAGS(unit=K)",
    ])
      await root.execute(`ALTER TIMESERIES root.p.d.t ${clause}`);
    expect(await propertiesOf("root.p.d.s")).toEqual([
      "heat",
      JSON.parse('{"__proto__":"1","room":"8","unit":"K"}'),
      { maker: "y z", since: "2020-01-31" },
    ]);
  });

  it("that are invalid are rejected with a specific error, and nothing changes", async () => {
    await root.execute("CREATE ALIGNED TIMESERIES root.no.d(s(t) INT32 TAGS(k=v), u INT32)");
    const alter = "ALTER TIMESERIES root.no.d.s";
    for (const [sql, code, words] of [
      ["CREATE TIMESERIES root.no.d.v(t) INT32", "ALIAS_EXISTS", "alias t"],
      ["CREATE ALIGNED TIMESERIES root.no.d(v(w) INT32, w INT32)", "SERIES_EXISTS", "root.no.d.w exists as an alias"],
      ["CREATE TIMESERIES root.no.d.v TEXT ENCODING=RLE", "PROPERTY_INVALID", "RLE is not valid for TEXT"],
      ["CREATE TIMESERIES root.no.d.v INT32 LOSS=SDT", "DEADBAND_INVALID", "COMPDEV is missing"],
      [`${alter} UPSERT ALIAS=u TAGS(k=w)`, "ALIAS_EXISTS", "alias u"],
      [`${alter} SET k=w, other=1`, "PROPERTY_INVALID", "no tag or attribute 'other'"],
      [`${alter} ADD ATTRIBUTES big='${"x".repeat(65_536)}'`, "PROPERTY_INVALID", "the limit is 65536"],
      ["ALTER TIMESERIES root.nowhere.d.s DROP k", "PATH_NOT_FOUND", "root.nowhere.d.s"],
      ["INSERT INTO root.no.d(time, s, t) VALUES (1, 1, 2)", "TABLET_SHAPE", "twice"],
    ] as const)
      await expect(root.execute(sql), words).rejects.toMatchObject({ code, message: expect.stringContaining(words) });
    expect(await propertiesOf("root.no.d.s")).toEqual(["t", { k: "v" }, null]);
    expect((await read("SHOW TIMESERIES root.no")).length).toBe(2);
  });

  it("for lossy compression never drop or round a point", async () => {
    await root.execute("CREATE TIMESERIES root.b.d.s DOUBLE 'DEADBAND'='SDT', COMPDEV=10, MAX_POINT_NUMBER=1");
    await root.execute("INSERT INTO root.b.d(time, s) VALUES (1, 1.125), (2, 1.25), (3, 1.375)");
    await root.execute("FLUSH");
    expect(await read("SELECT s FROM root.b.d")).toEqual([[1.125], [1.25], [1.375]]);
    expect((await read("SHOW TIMESERIES DETAILS root.b.d.s"))[0]).toContain("SDT");
  });
});

describe("an alias", () => {
  it("works in rows and tablets, but only for users with privileges on the whole device", async () => {
    await root.execute("CREATE TIMESERIES root.u.d.secret(open) DOUBLE");
    await root.execute("CREATE TIMESERIES root.u.d.own DOUBLE");
    const privileges = "INSERT_TIMESERIES, ALTER_TIMESERIES, CREATE_TIMESERIES";
    for (const sql of [
      "CREATE USER part 'secret'",
      `GRANT USER part PRIVILEGES ${privileges} ON root.u.d.open`,
      `GRANT USER part PRIVILEGES ${privileges} ON root.u.d.own`,
      "CREATE USER whole 'secret'",
      `GRANT USER whole PRIVILEGES ${privileges} ON root.u.d`,
    ])
      await root.execute(sql);
    const [part, whole] = [await as("part", "secret"), await as("whole", "secret")];
    onTestFinished(async () => void (await Promise.all([part.close(), whole.close()])));
    const insert = "INSERT INTO root.u.d(time, open) VALUES (1, 1)";
    const alter = "ALTER TIMESERIES root.u.d.open ADD TAGS k=v";
    await expect(part.execute(insert)).rejects.toMatchObject({ code: "SERIES_EXISTS" });
    await expect(part.insert(tablet("root.u.d", "open"))).rejects.toMatchObject({ code: "SERIES_EXISTS" });
    await expect(part.execute(alter)).rejects.toMatchObject({ code: "PATH_NOT_FOUND" });
    const lure = part.execute("ALTER TIMESERIES root.u.d.own UPSERT ALIAS=lure");
    await expect(lure).rejects.toMatchObject({ code: "NO_PERMISSION" });
    expect(await read("SELECT secret FROM root.u.d")).toEqual([]);

    await whole.execute(insert);
    await whole.insert(tablet("root.u.d", "open"));
    await whole.execute(alter);
    expect(await read("SELECT secret FROM root.u.d")).toEqual([[1], [2]]);
    expect(await propertiesOf("root.u.d.secret")).toEqual(["open", { k: "v" }, null]);
  });

  it("is read, searched and deleted by those with rights on the whole device only", async () => {
    const privileges = "READ_TIMESERIES, DELETE_TIMESERIES";
    for (const sql of [
      "CREATE TIMESERIES root.r.d.secret(open) DOUBLE TAGS(hall=7)",
      "CREATE TIMESERIES root.r.e.other(open) DOUBLE",
      "INSERT INTO root.r.d(time, secret, own) VALUES (1, 1, 5), (2, 2, 6)",
      "CREATE USER some 'secret'",
      `GRANT USER some PRIVILEGES ${privileges} ON root.r.d.open, root.r.d.own`,
      "CREATE USER every 'secret'",
      `GRANT USER every PRIVILEGES ${privileges} ON root.r.d`,
    ])
      await root.execute(sql);
    const [some, every] = [await as("some", "secret"), await as("every", "secret")];
    onTestFinished(async () => void (await Promise.all([some.close(), every.close()])));
    const firsts = async (session: Session, sql: string) =>
      (await (await session.execute(sql)).toArray()).map(({ values }) => values[0]);
    const finding = ["SELECT open FROM root.r.*", "SHOW TIMESERIES root.r.d.open", "SHOW TIMESERIES WHERE hall = 7"];
    const deleting = ["DELETE FROM root.r.d.open WHERE time = 1", "DELETE TIMESERIES root.r.d.open"];
    for (const sql of finding) expect(await firsts(some, sql), sql).toEqual([]);
    for (const sql of ["SELECT open FROM root.r.d", "SELECT own FROM root.r.d WHERE open > 1", ...deleting])
      await expect(some.execute(sql), sql).rejects.toMatchObject({ code: "PATH_NOT_FOUND" });

    const found = await Promise.all(finding.map((sql) => firsts(every, sql)));
    expect(found).toEqual([[1, 2], ["root.r.d.secret"], ["root.r.d.secret"]]);
    await every.execute("DELETE FROM root.r.d.open WHERE time = 1");
    expect(await read("SELECT secret, own FROM root.r.d")).toEqual([
      [null, 5],
      [2, 6],
    ]);
    await root.execute("DELETE TIMESERIES root.r.*.open");
    expect(await firsts(root, "SHOW TIMESERIES root.r")).toEqual(["root.r.d.own"]);
  });

  it("lets the row writer learn the type of its series, and fails only the row with the wrong type", async () => {
    await root.execute("CREATE ALIGNED TIMESERIES root.w.d(a(whole) INT32, b(flag) BOOLEAN)");
    const failed: unknown[] = [];
    const writer = root.writer({ onFailure: ({ rows }) => failed.push(...rows.map(({ time }) => time)) });
    await writer.write("root.w.d", 1, { whole: 1 });
    await writer.write("root.w.d", 2, { flag: "text" });
    await writer.close();
    expect([failed, await read("SELECT a FROM root.w.d")]).toEqual([[2], [[1]]]);
  });

  it("is named in the error for a value of the wrong type, and the rest of the row is written", async () => {
    const client = await iotdb("V_1_0");
    await root.execute("CREATE ALIGNED TIMESERIES root.f.d(a(wide) DOUBLE, b(flag) BOOLEAN)");
    const record = { device: "root.f.d", measurements: ["wide", "flag"], values: recordOf("FLOAT", 1.5, 2), time: 1n };
    const refused = { code: 507, message: expect.stringContaining("measurements [flag]") };
    expect(await client.call("insertRecord", { request: record })).toMatchObject(refused);
    const { status } = await client.execute("INSERT INTO root.f.d(time, wide, flag) VALUES (2, 2.5, 'text')");
    expect(status).toMatchObject(refused);
    expect(await read("SELECT a, b FROM root.f.d")).toEqual([
      [1.5, null],
      [2.5, null],
    ]);
  });
});

describe("an IoTDB client", () => {
  const plain = { type: 4, encoding: 8, compression: 8 };
  const lists = { types: [4], encodings: [8], compressions: [1] };
  const [tags, attributes] = [new Map([["k", "v"]]), new Map([["a", "b"]])];

  it("sets properties through RPC calls", async () => {
    const client = await iotdb("V_1_0");
    const settings = new Map([
      ["loss", "sdt"],
      ["compdev", "2"],
      ["other", "x"],
    ]);
    const many = { ...lists, aliases: ["t"], tags: [tags], attributes: [attributes] };
    for (const { code } of [
      await client.call("createTimeseries", {
        request: { path: "root.c.d1.s", ...plain, alias: "t", settings, tags, attributes },
      }),
      await client.call("createMultiTimeseries", { request: { paths: ["root.c.d2.s"], ...many } }),
      await client.call("createAlignedTimeseries", { request: { device: "root.c.d3", measurements: ["s"], ...many } }),
    ])
      expect(code).toBe(200);
    for (const device of ["d1", "d2", "d3"])
      expect(await propertiesOf(`root.c.${device}.s`)).toEqual(["t", { k: "v" }, { a: "b" }]);
    expect((await read("SHOW TIMESERIES DETAILS root.c.d1.s"))[0]).toEqual(expect.arrayContaining(["SDT", "ZSTD"]));
    expect(await alignedDevices("root.c")).toEqual(["root.c.d3"]);
  });

  it.each([
    ["V_0_12", [299, 303, 303, 318]],
    ["V_0_13", [299, 303, 303, 318]],
    ["V_1_0", [505, 507, 507, 303]],
  ])("of %s gets the codes and messages of its release", async (release, codes) => {
    const client = await iotdb(release);
    const path = `root.${release}.d.s`;
    const create = (rest: string) => `CREATE TIMESERIES ${path}${rest}`;
    expect((await client.execute(create("1(t) WITH DATATYPE=INT32, unknown=1"))).status.code).toBe(200);
    const statuses = [];
    for (const sql of [
      create("2(t) WITH DATATYPE=INT32"),
      create("2 WITH DATATYPE=TEXT, ENCODING=RLE"),
      `ALTER TIMESERIES ${path}1 SET k=v`,
      create("2 WITH DATATYPE=INT32, LOSS=SDT, COMPDEV=-1"),
    ])
      statuses.push((await client.execute(sql)).status);
    expect(statuses.map(({ code }) => code)).toEqual(codes);
    expect(statuses.map(({ message }) => message)).toEqual([
      `Alias [t] for Path [${path}2] already exist`,
      "encoding RLE does not support TEXT",
      `TimeSeries [${path}1] does not have tag/attribute [k].`,
      `SDT compression deviation cannot be negative. Failed to create timeseries for path ${path}2`,
    ]);
  });

  it("makes a device aligned by the write that creates it, and by no later one", async () => {
    const client = await iotdb("V_0_13");
    const row = { measurements: ["s"], time: 1n };
    const insert = (device: string, word: string) => `INSERT INTO root.al.${device}(time, s) ${word} VALUES (1, 1.5)`;
    const statements = [insert("no1", ""), insert("batch", "ALIGNED"), insert("no2", ""), insert("no1", "ALIGNED")];
    const tablets = { device: "root.al.tablet", measurements: ["s"], types: [4], rows: 1, isAligned: true };
    for (const { code } of [
      await client.call("executeBatchStatement", { request: { statements } }),
      await client.call("insertRecord", {
        request: { ...row, device: "root.al.record", values: recordOf("DOUBLE", 1), isAligned: true },
      }),
      await client.call("insertRecord", { request: { ...row, device: "root.al.no3", values: recordOf("DOUBLE", 1) } }),
      await client.call("insertStringRecord", {
        request: { ...row, device: "root.al.text", values: ["1"], isAligned: true },
      }),
      await client.call("insertTablet", {
        request: { ...tablets, times: new Uint8Array(8), values: new Uint8Array(8) },
      }),
    ])
      expect(code).toBe(200);
    await root.execute(insert("own", "ALIGNED"));
    await root.execute(insert("own", ""));
    expect(await alignedDevices("root.al")).toEqual(
      ["batch", "own", "record", "tablet", "text"].map((name) => `root.al.${name}`),
    );
  });
});
