import { tabletFromArrays } from "@ringtide/client";
import { utf8Text } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { backingUp, refusal } from "../../../test/support/backing-up.ts";
import { SimCluster } from "../src/index.ts";
import { clientAddress } from "../src/sim/sim-config.ts";

const CREATE = "CREATE SCHEMA TEMPLATE t (a INT32 ENCODING=PLAIN, b FLOAT)";
const SET = "SET SCHEMA TEMPLATE t TO root.f";
const USERS = "SHOW PATHS USING SCHEMA TEMPLATE t";
/** Enough devices to have some in each group. */
const FLEET = Array.from({ length: 10 }, (_, i) => `root.f.d${i}`);

/** A simulated cluster with the template `t` on `root.f`. */
async function fleet(options: Parameters<typeof backingUp>[0] = {}, statements = [CREATE, SET]) {
  const at = await backingUp(options);
  await at.sql(...statements);
  /** Paths and types. */
  const series = async (path = "root.f", of: Pick<typeof at, "rows"> = at) =>
    (await of.rows(`SHOW TIMESERIES ${path}`)).map((row) => row.replace(/ .*?([A-Z][A-Z0-9]+) .*/, " $1"));
  const through = (node: number) => at.connect(at.cluster, { addresses: [clientAddress(at.cluster.node(node).name)] });
  return { ...at, series, through };
}

const typesOf = (...devices: string[]) => devices.flatMap((device) => [`${device}.a INT32`, `${device}.b FLOAT`]);
const insert = (device: string, name = "a") => `INSERT INTO ${device}(time, ${name}) VALUES (1, 7)`;

describe("a template", () => {
  it("gives its series to a device with the statement, and with the first row or tablet", async () => {
    const at = await fleet();
    const { session } = await at.during(at.cluster.connect());
    const tablet = (device: string, type: "INT32" | "DOUBLE") =>
      at.during(session.insert(tabletFromArrays({ device, times: [1n], columns: [{ name: "a", type, values: [7] }] })));
    expect(await at.series()).toEqual([]);
    await at.sql("CREATE TIMESERIES USING DEVICE TEMPLATE ON root.f.d0", insert("root.f.d1"));
    await at.sql("INSERT INTO root.f.d2(b) VALUES (1)", insert("root.other.d"));
    await tablet("root.f.d3", "INT32");
    expect(await refusal(tablet("root.f.d4", "DOUBLE"))).toMatch(/^TYPE_MISMATCH: .*root\.f\.d4\.a/);
    await at.sql("DELETE TIMESERIES root.f.d3.a");
    expect(await refusal(tablet("root.f.d3", "DOUBLE"))).toMatch(/^TYPE_MISMATCH/);
    await tablet("root.f.d3", "INT32");
    expect(await at.series()).toEqual(typesOf(...FLEET.slice(0, 5)));
    expect(await at.series("root.other")).toEqual(["root.other.d.a DOUBLE"]);
    expect(await at.rows(USERS)).toEqual(FLEET.slice(0, 5));
    expect(await at.rows("SHOW PATHS root.f.d1 USING TEMPLATE t")).toEqual(["root.f.d1"]);
    expect(await at.rows("SHOW PATHS SET SCHEMA TEMPLATE t")).toEqual(["root.f"]);
    expect(await at.rows("SHOW NODES IN SCHEMA TEMPLATE t")).toEqual([
      "a INT32 PLAIN SNAPPY",
      "b FLOAT GORILLA SNAPPY",
    ]);
    expect(await at.rows("SELECT a FROM root.f.* ALIGN BY DEVICE")).toEqual(["1 root.f.d1 7", "1 root.f.d3 7"]);
    await tablet("root.f", "INT32");
    expect(await at.rows(USERS)).toContain("root.f");
  });

  it("has series of all types", async () => {
    const types = ["BLOB", "BOOLEAN", "DATE", "DOUBLE", "FLOAT", "INT32", "INT64", "STRING", "TEXT", "TIMESTAMP"];
    const create = `CREATE TEMPLATE t ALIGNED (${types.map((type, i) => `s${i} ${type}`).join(", ")})`;
    const at = await fleet({ nodes: 1 }, [create, SET, insert("root.f.d", "s5")]);
    expect(await at.series()).toEqual(types.map((type, i) => `root.f.d.s${i} ${type}`));
    expect(await at.rows("SHOW DEVICES DETAILS root.f")).toEqual(["root.f.d true t"]);
  });

  it("is removed step by step, and leaves other series alone", async () => {
    const at = await fleet({}, [CREATE, SET, insert("root.f.d1"), insert("root.f.d1", "own")]);
    const inUse = "TEMPLATE_IN_USE: root.f.d1 uses template t: DEACTIVATE it first";
    expect(await refusal(at.sql("UNSET TEMPLATE t FROM root.f"))).toBe(inUse);
    expect(await refusal(at.sql("DROP TEMPLATE t"))).toBe(inUse);
    await at.sql("DEACTIVATE SCHEMA TEMPLATE t FROM root.f.*");
    expect(await at.series()).toEqual(["root.f.d1.own DOUBLE"]);
    expect(await refusal(at.sql("DROP TEMPLATE t"))).toMatch(/^TEMPLATE_IN_USE: template t is set on root.f/);
    await at.sql("UNSET TEMPLATE t FROM root.f", "DROP TEMPLATE t", insert("root.f.d1"));
    expect(await at.series()).toEqual(["root.f.d1.a DOUBLE", "root.f.d1.own DOUBLE"]);
    await at.cluster.run(1000);
    const state = at.cluster.node(0).node?.cluster.metaState.encode(new Uint8Array(0)) ?? expect.unreachable();
    expect(await at.rows("SHOW TEMPLATES")).toEqual([]);
    expect(utf8Text(state)).toContain("storageGroups");
    expect(utf8Text(state)).not.toContain('"templates"');
  });

  it("is used again after each kind of deletion, whichever node was asked for that", async () => {
    const at = await fleet({}, [CREATE, SET, insert("root.f.d")]);
    const [one, other] = [await at.through(0), await at.through(1)];
    for (const deletion of [
      "DELETE TIMESERIES OF SCHEMA TEMPLATE FROM root.f.d",
      "DELETE TIMESERIES root.f.d.a",
      "DELETE TIMESERIES root.f.**",
    ]) {
      await one.sql(deletion);
      await other.sql(insert("root.f.d"));
      expect([deletion, await at.series()]).toEqual([deletion, typesOf("root.f.d")]);
    }
    await one.sql("DELETE STORAGE GROUP root.f");
    expect([await at.rows("SHOW TEMPLATES"), await at.rows("SHOW PATHS SET TEMPLATE t")]).toEqual([["t"], []]);
  });

  it("refuses what contradicts it, by name", async () => {
    const at = await fleet({ nodes: 1 }, [CREATE, SET, insert("root.g.x.d", "b")]);
    const many = Array.from({ length: 16_000 }, (_, i) => `s${i} TEXT`).join(",");
    for (const [sql, error] of [
      [CREATE, "TEMPLATE_CONFLICT: template t exists"],
      ["CREATE TEMPLATE u (a INT32, a TEXT)", "TEMPLATE_CONFLICT: a would be in the new template u twice"],
      [`CREATE TEMPLATE u (${many})`, "TEMPLATE_LIMIT: template u would take more than 1 MiB with 16000 series"],
      ["ALTER TEMPLATE t ADD (c INT32, b TEXT)", "TEMPLATE_CONFLICT: template t has b already"],
      ["SET TEMPLATE u TO root.g", "TEMPLATE_NOT_FOUND: there is no template u"],
      ["SHOW PATHS USING TEMPLATE u", "TEMPLATE_NOT_FOUND: there is no template u"],
      ["SET TEMPLATE t TO root.f.d", "TEMPLATE_CONFLICT: template t is set on root.f: a device has only one"],
      [
        "SET TEMPLATE t TO root.g",
        "TEMPLATE_CONFLICT: template t cannot be set on root.g: root.g.x.d.b conflicts with it",
      ],
      ["UNSET TEMPLATE t FROM root.f.d", "TEMPLATE_NOT_SET: template t is not set on root.f.d"],
      ["CREATE TIMESERIES OF TEMPLATE ON root.g.d", "TEMPLATE_NOT_SET: no template is set on root.g.d or above it"],
      ["DEACTIVATE TEMPLATE t FROM root.f.*", "TEMPLATE_NOT_SET: no device matching root.f.* uses the template"],
      [
        "CREATE TIMESERIES root.f.d.a TEXT",
        "TEMPLATE_CONFLICT: root.f.d.a cannot be created: template t is set on root.f",
      ],
    ] as const)
      expect(await refusal(at.sql(sql))).toBe(error);
    expect(await at.rows("SHOW NODES IN TEMPLATE t")).toHaveLength(2);
  });

  it("begins no use by an insert where inserts create no series", async () => {
    const flags = { enable_auto_create_schema: "false" };
    const cluster = new SimCluster({ seed: 1, flags });
    await cluster.form();
    const { session } = await cluster.runFor(cluster.connect(), 10_000);
    const sql = (text: string) => refusal(cluster.runFor(session.execute(text), 30_000));
    for (const text of ["CREATE DATABASE root.f", CREATE, SET]) expect(await sql(text)).toBe("no error");
    expect(await sql(insert("root.f.d"))).toMatch(/^PATH_NOT_FOUND/);
    for (const text of ["CREATE TIMESERIES OF TEMPLATE ON root.f.d", insert("root.f.d")])
      expect(await sql(text)).toBe("no error");
  });

  it("opens and deletes nothing that its user could not by path", async () => {
    const at = await fleet({ nodes: 1 }, [CREATE, SET, insert("root.f.d0"), insert("root.f.d1")]);
    await at.sql(
      "CREATE USER u 'secret'",
      "GRANT USER u PRIVILEGES UPDATE_TEMPLATE, APPLY_TEMPLATE ON root",
      "GRANT USER u PRIVILEGES READ_TIMESERIES, CREATE_TIMESERIES, DELETE_TIMESERIES ON root.f.d1",
    );
    const user = await at.connect(at.cluster, { user: "u", password: "secret" });
    expect(await user.rows(USERS)).toEqual(["root.f.d1"]);
    for (const sql of ["DEACTIVATE TEMPLATE t FROM root.f.*", "CREATE TIMESERIES OF TEMPLATE ON root.f.d2"])
      expect(await refusal(user.sql(sql))).toMatch(/^NO_PERMISSION/);
    expect(await refusal(user.sql("UNSET TEMPLATE t FROM root.f"))).toMatch(/: a device that you may not read uses/);
    await user.sql("ALTER TEMPLATE t ADD (c INT64)");
    expect(await at.series("root.f.*.c")).toEqual(["root.f.d1.c INT64"]);
    await at.sql(insert("root.f.d0", "c"));
    expect(await at.series("root.f.*.c")).toEqual(["root.f.d0.c INT64", "root.f.d1.c INT64"]);
  });

  it("with nested series is activated only by a user who may create series on the whole device", async () => {
    const at = await fleet({ nodes: 1 }, ["CREATE TEMPLATE t (speed FLOAT, GPS.lat FLOAT)", SET]);
    await at.sql("CREATE USER u 'secret'", "GRANT USER u PRIVILEGES ALL ON root.f.d.GPS");
    const user = await at.connect(at.cluster, { user: "u", password: "secret" });
    const activate = () => refusal(user.sql("CREATE TIMESERIES OF TEMPLATE ON root.f.d.GPS"));
    expect(await activate()).toMatch(/^NO_PERMISSION: .*CREATE_TIMESERIES.* root\.f\.d(?!\.GPS)/);
    expect(await at.series()).toEqual([]);
    await at.sql("GRANT USER u PRIVILEGES CREATE_TIMESERIES ON root.f.d");
    expect(await activate()).toBe("no error");
    expect(await at.series()).toHaveLength(2);
  });

  it("comes back from a backup, and after all nodes were killed", async () => {
    const at = await fleet({}, [CREATE, SET, insert("root.f.d0")]);
    await at.backUp();
    for (const node of at.cluster.nodes) node.kill();
    for (const node of at.cluster.nodes) node.start();
    await at.cluster.run(10_000);
    for (const one of [at, await at.connect(await at.restored(3))]) {
      await one.sql(insert("root.f.d1"));
      expect(await at.series("root.f", one)).toEqual(typesOf("root.f.d0", "root.f.d1"));
      expect(await one.rows(USERS)).toEqual(["root.f.d0", "root.f.d1"]);
    }
  });
});

describe("on several nodes, a template", () => {
  it.each([0, 1, 2])("applies immediately to all devices, even when node %i learns of it late", async (late) => {
    const at = await fleet({}, []);
    const asked = await at.through((late + 1) % 3);
    const { network } = at.cluster.world;
    for (const { name } of at.cluster.nodes) network.delay(name, at.cluster.node(late).name, 150);
    await asked.sql(CREATE, SET, ...FLEET.map((device) => insert(device)));
    expect(await at.series()).toEqual(typesOf(...FLEET));
  });

  it.each([0, 1, 2])("applies on node %i although that was unreachable during SET and ALTER", async (away) => {
    const at = await fleet({}, [CREATE, "CREATE DATABASE root.f"]);
    const asked = await at.through((away + 1) % 3);
    const returned = await at.through(away);
    const { network } = at.cluster.world;
    const { name } = at.cluster.node(away);
    const others = at.cluster.nodes.flatMap((node) => (node.name === name ? [] : node.name));
    for (const [statement, measurement] of [
      [SET, "a"],
      ["ALTER TEMPLATE t ADD (c INT64)", "c"],
    ] as const) {
      network.partition([name], others);
      await at.cluster.run(10_000);
      await asked.sql(statement);
      network.healAll();
      await returned.sql(...FLEET.map((device) => insert(`${device}${measurement}`, measurement)));
    }
    expect(await at.series("root.f.*.a")).toEqual(
      FLEET.flatMap((device) => [`${device}a.a INT32`, `${device}c.a INT32`]),
    );
    expect(await at.series("root.f.*.c")).toEqual(
      FLEET.flatMap((device) => [`${device}a.c INT64`, `${device}c.c INT64`]),
    );
  });

  it("is either unset, or used and still set, when both are asked for at the same time", async () => {
    const at = await fleet({}, [CREATE]);
    const [one, other] = [await at.during(at.cluster.connect()), await at.during(at.cluster.connect())];
    const outcomes = new Set<string>();
    for (let round = 0; round < 24; round++) {
      const path = `root.r.p${round}`;
      await at.sql(`SET TEMPLATE t TO ${path}`);
      const unset = refusal(other.session.execute(`UNSET TEMPLATE t FROM ${path}`));
      // The insert comes at each step of the UNSET, and at last after it.
      await at.cluster.run(round ** 2 / 8);
      const errors = await at.during(Promise.all([unset, refusal(one.session.execute(insert(`${path}.d`)))]));
      const isRefused = errors.some((error) => error.startsWith("TEMPLATE_IN_USE"));
      expect(errors.filter((error) => error !== "no error")).toHaveLength(isRefused ? 1 : 0);
      const isSet = (await at.rows("SHOW PATHS SET TEMPLATE t")).includes(path);
      const isUsed = (await at.rows(USERS)).includes(`${path}.d`);
      expect([round, isSet, isUsed]).toEqual([round, isRefused, isRefused]);
      outcomes.add(String(isRefused));
    }
    expect(outcomes.size).toBe(2);
  });
});
