/* What analysts' tools send when they connect. The answers are compared with those of a real PostgreSQL 15. */
import { VERSION } from "@ringtide/common";
import type pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { hasPostgres, type Server, startPostgres, type Tables, tablesOn, textRows } from "./support.ts";
import { converse, frame, LOGIN, queries, startup } from "./wire.ts";

const COPY = `CREATE USER analyst; CREATE SCHEMA plant; GRANT USAGE ON SCHEMA plant TO analyst;
  CREATE TABLE plant.pumps (time timestamptz, _device text, pump text, flow float8);
  INSERT INTO plant.pumps VALUES (to_timestamp(1), 'root.plant.pumps.pump:p1', 'p1', 1.5),
    (to_timestamp(2), 'root.plant.pumps.pump:p2', 'p2', 2.5), (to_timestamp(3), 'root.plant.pumps.pump:p1', 'p1', 4);
  CREATE TABLE public.plant AS TABLE plant.pumps; GRANT SELECT ON plant.pumps, public.plant TO analyst`;
const ANALYST = { user: "analyst", password: "a long password" };

/** Grafana splits the setting at its commas, and compares the parts with quoted names. */
const IN_SEARCH_PATH = `quote_ident(table_schema) IN
  (SELECT trim(part) FROM unnest(string_to_array(current_setting('search_path'), ',')) part)`;
const VISIBLE_COLUMNS = `SELECT table_name, column_name, data_type FROM information_schema.columns
  WHERE ${IN_SEARCH_PATH} ORDER BY table_name, ordinal_position`;

const STATEMENTS: Readonly<Record<string, readonly string[]>> = {
  pgAdmin: [
    "SET DateStyle=ISO; SET client_min_messages=notice",
    "SELECT set_config('bytea_output', 'escape', false) FROM pg_show_all_settings() WHERE name = 'bytea_output'",
    "SHOW bytea_output",
    "SELECT 'a'::bytea, setting, source FROM pg_settings WHERE name = 'bytea_output'",
    "SELECT set_config('work_mem', '8MB', false) FROM pg_settings WHERE name = 'none'",
    "SELECT set_config('work_mem', '8MB', true) FROM pg_settings WHERE name = 'work_mem'",
    "SELECT set_config('work_mem', 'much', false) FROM pg_settings WHERE name = 'work_mem'",
    "SELECT current_setting('work_mem') || ''",
    "SELECT current_setting('nothing') || ''",
    "SELECT count(*) FROM pg_database WHERE datname = current_database() AND (oid > 16383 OR datname = 'postgres')",
    "SHOW app.unset",
    "SET log_statement = 'all'",
    "SET SESSION AUTHORIZATION root",
    "SET ROLE analyst",
  ],
  Grafana: [
    "SELECT current_setting('server_version_num')::int / 100",
    VISIBLE_COLUMNS,
    "SET search_path = plant",
    VISIBLE_COLUMNS,
    `SET search_path = "$user", plant, public`,
    VISIBLE_COLUMNS,
  ],
  "Power BI": [
    "SELECT character_set_name FROM information_schema.character_sets",
    "SET SESSION AUTHORIZATION DEFAULT; RESET ALL; CLOSE ALL; UNLISTEN *; DISCARD SEQUENCES; DISCARD TEMP",
    'SELECT "$Table"."flow" AS "flow" FROM "plant"."pumps" "$Table" ORDER BY 1 LIMIT 1000',
  ],
  DuckDB: [
    "SELECT substring(version() FROM '^PostgreSQL \\d+'), (SELECT count(*) FROM pg_settings WHERE name LIKE 'rds%')",
    "BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY",
    "SELECT relname, relpages FROM pg_class WHERE relname = 'pumps'",
    "COMMIT",
  ],
};

let tables: Tables;
beforeAll(async () => {
  tables = await tablesOn(await sharedCluster({ nodes: 1 }));
  await tables.write("plant", "pumps,pump=p1 flow=1.5 1000\npumps,pump=p2 flow=2.5 2000\npumps,pump=p1 flow=4 3000");
  await tables.session.execute(`CREATE USER analyst '${ANALYST.password}'`);
  await tables.session.execute("GRANT USER analyst PRIVILEGES READ_TIMESERIES ON root.plant");
});
afterAll(() => tables.stop());

/** The rows, or the SQLSTATE. */
function answerOf(client: pg.Client, sql: string): Promise<unknown> {
  return textRows(client, sql).catch((error: pg.DatabaseError) => error.code);
}

test("a startup message can have the settings of Npgsql 4", async () => {
  const opening = startup("ringtide", undefined, { client_encoding: "UTF8", ssl_renegotiation_limit: "0" });
  const responses = await converse(tables.port, [opening, frame("p", "root"), ...queries("SELECT 1")]);
  expect(responses).toContain('C "SELECT 1\\u0000"');
});

test("the version is the same everywhere", async () => {
  const client = await tables.connect();
  const items = "version(), current_setting('server_version'), current_setting('server_version_num')";
  for (const from of ["", "FROM pg_database", "FROM plant.pumps LIMIT 1"])
    expect(await textRows(client, `SELECT ${items} ${from}`)).toEqual([
      [`PostgreSQL 15.0 (Ringtide ${VERSION})`, "15.0", "150000"],
    ]);
  expect(await textRows(client, "SHOW ALL")).toContainEqual(["server_version", "15.0", expect.any(String)]);
  expect(await converse(tables.port, LOGIN)).toContain('S "server_version\\u000015.0\\u0000"');
});

test.each([
  "BEGIN ISOLATION LEVEL REPEATABLE READ",
  "BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
  "SET default_transaction_isolation = 'repeatable read'",
])("%s warns that there is no snapshot", async (sql) => {
  const client = await tables.connect();
  const notices: unknown[] = [];
  client.on("notice", ({ severity, message }) => notices.push(`${severity}: ${message}`));
  await client.query(`${sql}; SELECT 1; COMMIT; SET client_min_messages = error; ${sql}`);
  expect(notices).toEqual([expect.stringMatching(/^WARNING: .*no snapshot/)]);
});

describe.runIf(hasPostgres())("beside PostgreSQL", () => {
  let postgres: Server;
  beforeAll(async () => {
    postgres = await startPostgres();
    await (await postgres.connect()).query(COPY);
  });
  afterAll(() => postgres.stop());

  test.each(Object.entries(STATEMENTS))(
    "statements like those of %s get the same answers",
    async (_tool, statements) => {
      const [ours, theirs] = await Promise.all([tables.connect(ANALYST), postgres.connect(ANALYST)]);
      for (const sql of statements) expect.soft(await answerOf(ours, sql), sql).toEqual(await answerOf(theirs, sql));
    },
  );

  test("the settings have the same types and ranges", async () => {
    const [ours, theirs] = await Promise.all([tables.connect(ANALYST), postgres.connect(ANALYST)]);
    const sql = `SELECT name, context, vartype, unit, min_val, max_val, enumvals FROM pg_settings
      WHERE name NOT IN ('ringtide.pushdown', 'server_version_num') ORDER BY name`;
    expect(await textRows(ours, sql)).toEqual(await textRows(theirs, sql));
  });

  test("postgres_fdw imports a schema, and reads its tables", async () => {
    const client = await postgres.connect();
    await client.query(`CREATE EXTENSION postgres_fdw; CREATE SCHEMA remote;
      CREATE SERVER ringtide FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '${tables.port}', dbname 'ringtide');
      CREATE USER MAPPING FOR root SERVER ringtide OPTIONS (user 'analyst', password '${ANALYST.password}');
      IMPORT FOREIGN SCHEMA plant FROM SERVER ringtide INTO remote`);
    for (const sql of [
      "SELECT * FROM pumps ORDER BY time",
      "SELECT * FROM pumps ORDER BY time DESC LIMIT 1",
      "SELECT pump, count(*), avg(flow) FROM pumps WHERE time > '1970-01-01 00:00:01' GROUP BY 1 ORDER BY 1",
      "SELECT flow FROM pumps WHERE pump IN ('p1', 'p3') AND pump LIKE 'p%' AND flow > 1 ORDER BY 1",
      "SELECT a.flow, b.flow FROM pumps a JOIN pumps b ON a.pump = b.pump AND a.time < b.time",
      "SELECT n, (SELECT max(flow) FROM pumps WHERE pump = 'p' || n) FROM generate_series(1, 3) n",
    ]) {
      const resultIn = (schema: string) => textRows(client, sql.replaceAll(" pumps", ` ${schema}.pumps`));
      expect(await resultIn("remote"), sql).toEqual(await resultIn("plant"));
    }
  });
});
