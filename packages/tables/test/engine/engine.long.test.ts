import { expect, test } from "vitest";
import { openDatabase } from "../../src/engine/database.ts";
import { BATCH_ROWS, openEngine, PUMPS } from "./support.ts";

const run = await openEngine();

test("a scan keeps every value and NULL, across vectors and batches", async () => {
  const batch = Array.from({ length: BATCH_ROWS }, (_, n) => [n % 5 ? `${n / 2}` : null, n % 7 ? PUMPS[n % 3] : null]);
  expect((await run("SELECT flow, pump FROM pumps", { batches: 2 })).rows).toEqual([...batch, ...batch]);
});

test("LIMIT ends a scan", async () => {
  expect((await run("SELECT * FROM pumps LIMIT 3", { batches: 1000 })).calls).toBeLessThan(6);
});

test.for([
  ["WITH pumps AS (SELECT n + 1 AS n FROM pumps) SELECT min(n) FROM Pumps", "1"],
  ["WITH a AS (SELECT n FROM pumps), pumps AS (SELECT 1) SELECT count(*) FROM a, pumps", "2500"],
  ["SELECT count(*) FROM (WITH pumps AS (SELECT 1) SELECT * FROM pumps) a, pumps", "2500"],
  [
    "WITH RECURSIVE r(i) AS (SELECT 0 UNION SELECT n FROM r JOIN pumps ON n = i + 1 AND n < 5) SELECT max(i) FROM r",
    "4",
  ],
  ["SELECT max(plant.pumps.n) FROM ringtide.plant.pumps", "2499"],
  ["SELECT count(*) FROM a.pumps JOIN b.pumps ON a.pumps.n = b.pumps.n + 500", "2000"],
  ["SELECT max(ringtide.n) FROM ringtide('SELECT')", "2499"],
  ["SELECT current_user || '@' || current_database() FROM pumps LIMIT 1", "o'neil@ringtide"],
] as const)("resolves the names of %s", async ([sql, value]) => {
  expect((await run(sql)).rows).toEqual([[value]]);
});

test.for([
  "SELECT relname FROM pg_class",
  "SELECT * FROM information_schema.tables FOR SHARE",
  "WITH pumps AS (SELECT 1) SELECT * FROM pumps",
  "SELECT * FROM pg_get_keywords()",
  "SELECT 'ok' AS a",
  "SELECT 1 / 3.0",
  "EXPLAIN SELECT * FROM pg_catalog.pg_type",
])("leaves %s to the catalog", async (sql) => {
  expect(await run(sql)).toMatchObject({ outcome: "catalog", calls: 0 });
});

test.for<[string, string, number?]>([
  ["EXPLAIN SELECT 'é' FROM pumps a b", "42601", 33],
  ["SELECT 'é' FROM missing", "42P01"],
  ["SELECT * FROM 'list.csv'", "42P01"],
  ["WITH duckdb_tables AS (SELECT * FROM duckdb_tables) SELECT * FROM duckdb_tables", "42P01"],
  ["SELECT flwo FROM pumps", "42703", 8],
  ["SELECT n FROM pumps a, pumps b", "42702"],
  ["SELECT n, count(*) FROM pumps", "42803"],
  ["SELECT missing(n) FROM pumps", "42883", 8],
  ["SELECT pump::int FROM pumps", "22P02"],
  ["SELECT n * 2000000000 FROM pumps", "22003"],
  ["SELECT 1 / n FROM pumps", "22012"],
  ["SELECT (SELECT n FROM pumps)", "21000"],
  ["SELECT $1 FROM pumps", "42P02"],
  ["SELECT list(i) FROM pumps, range(100000) r(i)", "53200"],
  ["WITH d AS (DELETE FROM pumps RETURNING *) SELECT * FROM d", "25006"],
  ["SELECT * FROM pumps, pg_class", "0A000", 22],
  ["SELECT * FROM read_csv('list.csv')", "0A000"],
  ["SELECT * FROM pumps, ringtide_scan_0()", "0A000"],
  ["SELECT * FROM (DESCRIBE pumps)", "0A000"],
  ["SELECT current_query() FROM pumps", "0A000"],
  ["SELECT * FROM ringtide($1)", "0A000"],
  ["SELECT [[n]] FROM pumps", "0A000"],
  ["SELECT uuid() FROM pumps", "0A000"],
  ["SELECT 1 / (400000 - row_number() OVER ()) FROM pumps, range(200)", "22012"],
  ["SELECT pumps FROM pumps", "0A000"],
  ["ATTACH ':memory:' AS other", "0A000"],
  ["EXPLAIN ANALYZE SELECT * FROM pumps", "0A000"],
])("%s fails with %s", async ([sql, state, position]) => {
  await expect(run(sql)).rejects.toMatchObject({ state, details: position ? { position } : {} });
});

test("a path pattern in FROM gets a hint", async () => {
  const details = { hint: expect.stringContaining("ringtide('") };
  await expect(run("SELECT * FROM root.plant.**")).rejects.toMatchObject({ state: "42P01", details });
});

test("ringtide() with a parameter cannot be described before Bind, and says what to do", async () => {
  const details = { hint: expect.stringContaining("current_setting(") };
  const described = run("SELECT * FROM ringtide('SELECT ?', $1)", {}, "describe");
  await expect(described).rejects.toMatchObject({ state: "42P18", details });
});

test("field() marks a value of ringtide() as a name, and takes only a text", async () => {
  const { references } = await run("SELECT 1 FROM ringtide('SELECT ?', field($1))", { values: ["Load (%)"] });
  expect(references).toMatchObject([{ params: '[{"field":"Load (%)"}]' }]);
  await expect(run("SELECT 1 FROM ringtide('SELECT ?', field(1))")).rejects.toThrow("field() takes a text");
});

test("a failure of any call fails its statement, and only that", async () => {
  const { calls } = await run("SELECT n FROM pumps", { batches: 2 });
  for (let cancelAt = 1; cancelAt <= calls; cancelAt++) {
    await expect(run("SELECT n FROM pumps", { batches: 2, cancelAt })).rejects.toMatchObject({ state: "57014" });
  }
  expect((await run("SELECT count(*) FROM pumps")).rows).toEqual([["2500"]]);
});

test.for<[string, number[], (string | null)[], string | null]>([
  ["n FROM pumps WHERE time > $1 AND pump = $2 LIMIT $3", [1184, 25, 20], ["1970-01-01T00:00:10Z", "p1", "1"], "12"],
  ["flow * $1 FROM pumps WHERE pump = ANY($2) AND n IN ($3, $4)", [701, 1009, 23, 23], ["3", "{p1}", "2", "3"], "4.5"],
  ["count(*) FROM pumps WHERE time + $1 < now() - $2 * interval '1 day'", [1186, 701], ["1 day", "2"], "2500"],
  ["count(*) FROM pumps WHERE n <> ALL($1) AND n BETWEEN $2::bigint AND $3", [1007, 20, 23], ["{}", "1", "2"], "2"],
  ["count(*) FROM pumps WHERE n = ANY($1::int[]) AND pump LIKE $2 || '%'", [1007, 25], ["{2,3}", "p"], "1"],
  ["date_trunc($1, time) FROM pumps GROUP BY 1", [25], ["day"], "1970-01-01 00:00:00+00"],
  ["count(*) FROM pumps WHERE time < to_timestamp($1) AND n / $2 = 0", [701, 23], ["9.5", "20"], "10"],
  ["round(flow::numeric, $1) FROM pumps WHERE n = 1", [23], ["1"], "0.5"],
  ["1.5 * $1::int FROM pumps LIMIT 1", [23], [null], null],
])("infers the parameters of SELECT %s", async ([rest, types, values, expected]) => {
  const result = await run(`SELECT ${rest}`, { values });
  expect(result.rows).toEqual([[expected]]);
  const { description } = await run(`SELECT ${rest}`, {}, "describe");
  expect(description).toEqual({ parameterTypes: types, columns: result.columns });
});

test("a format can be a parameter if the statement is not described first", async () => {
  expect((await run("SELECT to_char(time, $1) FROM pumps LIMIT 1", { values: ["YYYY"] })).rows).toEqual([["1970"]]);
});

test("long texts of different lengths arrive whole", async () => {
  const { rows } = await run("SELECT repeat('é', n % 40) || nullif(n % 50, 0)::text FROM pumps");
  expect(rows).toEqual(Array.from({ length: BATCH_ROWS }, (_, n) => [n % 50 ? "é".repeat(n % 40) + (n % 50) : null]));
});

test("EXPLAIN shows the tables and their statements", async () => {
  const { rows } = await run("EXPLAIN SELECT pump AS n, max(flow) FROM pumps GROUP BY 1");
  expect(rows.flat()).toEqual(["Hash Group By", "  ->  Scan on plant.pumps", "        Ringtide: columns 1,2"]);
});

test("ANY of an array parameter is a filter, which pushdown can use, and not a join", async () => {
  const { rows } = await run("EXPLAIN SELECT n FROM pumps WHERE pump = ANY($1)", { values: ["{p1,p2}"] });
  expect(rows[0]).toEqual(["Filter"]);
});

test("the database itself refuses files and changes of settings", async () => {
  const database = await openDatabase({ user: "root", timeZone: "UTC", memoryBytes: 2 ** 26 });
  await expect(database.run("SELECT * FROM read_text($1)", [import.meta.filename])).rejects.toThrow("disabled");
  await expect(database.run("SET memory_limit = '1GB'")).rejects.toThrow("locked");
  database.closeSync();
});
