import { execFileSync, spawnSync } from "node:child_process";
import { checksSpeed, eventually } from "@ringtide/testkit/testing";
import type pg from "pg";
import { afterAll, beforeAll, expect, test } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { childrenOf } from "./processes.ts";
import { type Tables, tablesOn, textRows } from "./support.ts";

const PASSWORD = "a long password";
const NAMES = `SELECT table_schema || '.' || table_name || '.' || column_name FROM information_schema.columns
  WHERE table_schema NOT IN ('pg_catalog', 'information_schema') AND data_type = 'double precision' ORDER BY 1`;

let tables: Tables;
let root: pg.Client;

beforeAll(async () => {
  tables = await tablesOn(await sharedCluster({ nodes: 1 }));
  await eventually("the gateway prepares the catalog", () => childrenOf(tables.pid, "catalog").length === 1);
  await tables.write("plant", `pumps,pump=p1 flow=1,xmin=2 1000\nsecret_table secret_field=1 1000\nit's a"b=1 1000`);
  await tables.write("secret_schema", "m v=1 1000");
  root = await tables.connect();
});
afterAll(() => tables.stop());

async function valuesOf(client: pg.Client, sql: string, values: unknown[] = []): Promise<unknown[]> {
  return (await textRows(client, sql, values)).flat();
}

test("the process that prepares the catalog ends without any query", async () => {
  await eventually("the process ends", () => childrenOf(tables.pid, "catalog").length === 0);
});

test("the catalog has all columns, also those that PostgreSQL reserves or that need quotes", async () => {
  const expected = ["plant.pumps.flow", "plant.pumps.xmin", `plant.it's.a"b`, "public.plant.flow"];
  expect(await valuesOf(root, NAMES)).toEqual(expect.arrayContaining(expected));
});

test("each statement has the user and the settings of its connection", async () => {
  const sql = "SELECT current_user, current_database(), to_regclass($1), to_timestamp(0) FROM pg_database";
  const other = await tables.connect();
  await other.query("SET TimeZone = 'Asia/Tokyo'; SET search_path = public");
  expect(await valuesOf(other, sql, ["pumps"])).toEqual(["root", "ringtide", null, "1970-01-01 09:00:00+09"]);
  expect(await valuesOf(root, sql, ["pumps"])).toEqual(["root", "ringtide", "pumps", "1970-01-01 00:00:00+00"]);
});

test.skipIf(spawnSync("psql", ["--version"]).status !== 0).each([
  ["\\l", "ringtide|ringtide|UTF8"],
  ["\\dt", "plant|pumps|table"],
  ["\\d", "public|plant|table"],
  ["\\d pumps", "flow|double precision"],
  ["\\d+ plant.pumps", "time|timestamp with time zone"],
  ["\\dn", "plant|"],
  ["\\du", "root|"],
])("psql runs %s", (command, expected) => {
  const url = `postgresql://root:root@127.0.0.1:${tables.port}/ringtide`;
  expect(execFileSync("psql", ["-XAt", "-c", command, url], { encoding: "utf8" })).toContain(expected);
});

test.each([
  ["SELECT query_to_xml('SELECT count(*) FROM plant.pumps', true, true, '')", "0A000"],
  ["SELECT query_to_xml($$SELECT set_config('session_authorization', 'ringtide', false)$$, true, true, '')", "42501"],
  ["SELECT query_to_xml('RESET SESSION AUTHORIZATION', true, true, '')", "0A000"],
  ["SELECT * FROM pg_authid", "42501"],
  ["SELECT pg_read_file('PG_VERSION')", "42501"],
  ["SELECT pg_terminate_backend(pg_backend_pid())", "42501"],
  ["SELECT binary_upgrade_set_next_toast_pg_class_oid(1)", "42501"],
  ["SELECT lo_create(0)", "25006"],
])("%s fails with %s", async (sql, code) => {
  await expect(root.query(sql)).rejects.toMatchObject({ code });
});

test("a large result arrives whole", async () => {
  expect(await valuesOf(root, "SELECT i FROM pg_database, generate_series(1, 30000) i")).toHaveLength(30_000);
});

test("a table keeps its OID after a new field, and after an endless statement has ended the process", async () => {
  const sql = "SELECT oid, relnamespace FROM pg_class WHERE relname = 'pumps'";
  const oids = await valuesOf(root, sql);
  await tables.write("plant", "pumps,pump=p1 speed=1 1000");
  await eventually("the field is listed", async () => (await valuesOf(root, NAMES)).includes("plant.pumps.speed"));
  expect(await valuesOf(root, sql)).toEqual(oids);
  const other = await tables.connect({ statement_timeout: 1000 });
  await eventually("the process is killed", async () => {
    const [before] = childrenOf(tables.pid, "catalog");
    await expect(other.query("SELECT pg_sleep(1e6) FROM pg_database")).rejects.toMatchObject({ code: "57014" });
    expect(await valuesOf(root, sql)).toEqual(oids);
    return childrenOf(tables.pid, "catalog")[0] !== before;
  });
});

test("the catalog forgets the OIDs of tables that it no longer has", async () => {
  // These names hash to the same OID, which the second can only get if the first has released it.
  const oids: unknown[] = [];
  await tables.session.execute(`CREATE USER oids '${PASSWORD}'`);
  for (const name of ["t36161", "t45541"]) {
    await tables.write("oids", `${name} v=1 1`);
    const privilege = `USER oids PRIVILEGES READ_TIMESERIES ON root.oids.${name}`;
    await tables.session.execute(`GRANT ${privilege}`);
    const user = await tables.connect({ user: "oids", password: PASSWORD });
    oids.push(...(await valuesOf(user, "SELECT oid FROM pg_class WHERE relname = $1", [name])));
    await tables.session.execute(`REVOKE ${privilege}`);
  }
  expect(oids).toEqual([expect.any(String), oids[0]]);
  const both = "SELECT count(DISTINCT oid) FROM pg_class WHERE relname IN ('t36161', 't45541')";
  expect(await valuesOf(await tables.connect(), both)).toEqual(["2"]);
});

test("a user sees only permitted rows and names, and REVOKE hides both", async () => {
  const privilege = "USER postgres PRIVILEGES READ_TIMESERIES ON root.plant.pumps";
  await tables.session.execute(`CREATE USER postgres '${PASSWORD}'`);
  await tables.session.execute(`GRANT ${privilege}`);
  const user = await tables.connect({ user: "postgres", password: PASSWORD });
  const allNames = `SELECT relname FROM pg_class UNION SELECT nspname FROM pg_namespace
    UNION SELECT attname FROM pg_attribute UNION SELECT typname FROM pg_type`;
  const seesName = async (pattern: RegExp): Promise<boolean> => pattern.test((await valuesOf(user, allNames)).join());
  expect(await seesName(/pumps/)).toBe(true);
  expect(await seesName(/secret_/)).toBe(false);
  expect(await valuesOf(user, "SELECT count(*) FROM public.plant")).toEqual(["1"]);
  await expect(user.query("SELECT * FROM plant.secret_table")).rejects.toMatchObject({ code: "42P01" });
  const path = "SELECT * FROM ringtide('SELECT v FROM root.secret_schema.m')";
  await expect(user.query(path)).rejects.toMatchObject({ code: "42501" });
  const prepared = { name: "flow", text: "SELECT flow FROM plant.pumps" };
  expect((await user.query(prepared)).rows).toEqual([{ flow: 1 }]);

  await tables.session.execute(`REVOKE ${privilege}`);
  const revokedMs = performance.now();
  await expect(user.query(prepared)).rejects.toMatchObject({ code: "42P01" });
  await eventually("the names disappear", async () => !(await seesName(/pumps|plant/)));
  if (checksSpeed) expect(performance.now() - revokedMs).toBeLessThan(10_000);
});

test("twenty users in turn restart no process, and each sees only their own tables", async () => {
  const names = ["ringtide", "reader", "pg_monitor", ...Array.from({ length: 17 }, (_, at) => `user${at}`)];
  const users: pg.Client[] = [];
  for (const [at, name] of names.entries()) {
    await tables.write("shared", `own${at} v=1 1\ncommon field${at}=1 1`);
    await tables.session.execute(`CREATE USER ${name} '${PASSWORD}'`);
    for (const path of [`own${at}`, `common.field${at}`])
      await tables.session.execute(`GRANT USER ${name} PRIVILEGES READ_TIMESERIES ON root.shared.${path}`);
    users.push(await tables.connect({ user: name, password: PASSWORD }));
  }
  const round = async (): Promise<number[]> => {
    for (const [at, user] of users.entries()) {
      const own = [`shared.common.field${at}`, `shared.own${at}.v`];
      expect(await valuesOf(user, NAMES)).toEqual([`public.shared.field${at}`, "public.shared.v", ...own]);
      const identity = "SELECT rolname, rolsuper FROM pg_roles WHERE rolname = current_user OR rolname ~ '^user'";
      expect(await valuesOf(user, identity)).toEqual([names[at], "f"]);
      const neighbor = `shared.own${(at + users.length - 1) % users.length}`;
      expect(await valuesOf(user, "SELECT to_regclass($1)", [neighbor])).toEqual([null]);
    }
    return [...childrenOf(tables.pid, "catalog"), ...childrenOf(tables.pid, "engine")];
  };
  expect(await round()).toEqual(await round());
});
