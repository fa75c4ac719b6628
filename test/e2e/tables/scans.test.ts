/* What the scans of `ringtide tables` return, where Ringtide's own SQL has other rules than PostgreSQL. */

import { readFileSync } from "node:fs";
import type { TabletColumn } from "@ringtide/client";
import { plainNode, tagNode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import type pg from "pg";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PROJECT } from "../../support/scripts.ts";
import { startTables, type Tables, textRows } from "./support.ts";

let tables: Tables;
let client: pg.Client;

function useTables(precision: string): void {
  beforeAll(async () => {
    tables = await startTables({ settings: { timestamp_precision: precision, allow_times_after_9999: "true" } });
    client = await tables.connect();
  });
  afterAll(() => tables.stop());
}

/** Also checks that pushdown changes nothing. */
async function rows(sql: string, connection = client): Promise<string[]> {
  const pushed = await textRows(connection, sql);
  await connection.query("SET ringtide.pushdown = off");
  const plain = await textRows(connection, sql).finally(() => connection.query("SET ringtide.pushdown = on"));
  expect(pushed, sql).toEqual(plain);
  return pushed.map((row) => row.join("|"));
}

const explain = async (sql: string): Promise<string> => (await textRows(client, `EXPLAIN ${sql}`)).join("\n");

/** By default, there is one point every 500 ticks. */
async function insert(
  device: string,
  type: TabletColumn["type"],
  values: TabletColumn["values"],
  times = Array.from({ length: values.length }, (_, row) => 500n * BigInt(row)),
): Promise<void> {
  await tables.session.insert({ device, times, columns: [{ name: "v", type, values }] });
}

const BY_SECOND = "GROUP BY date_trunc('second', time) ORDER BY date_trunc('second', time)";

describe("with milliseconds", () => {
  useTables("ms");
  beforeAll(() => tables.write("a", "m,k=x v=1 0\nm,k=x w=2 1000\nm,k=y w=3 5000\nm v=4 0"));

  it("has the rows and windows in which only other fields have points", async () => {
    expect(await rows("SELECT k, v FROM a.m ORDER BY 1, 2")).toEqual(["x|1", "x|", "y|", "|4"]);
    expect(await rows(`SELECT count(*), count(v), avg(v) FROM a.m ${BY_SECOND}`)).toEqual(["2|2|2.5", "1|0|", "1|0|"]);
    expect(await rows("SELECT count(v), max(v) FROM a.m WHERE k = 'y'")).toEqual(["0|"]);
    expect(await rows("SELECT DISTINCT k FROM a.m WHERE time > '1970-01-01 00:00:01'")).toEqual(["y"]);
    expect(await explain(`SELECT avg(v) FROM a.m WHERE k = 'y' ${BY_SECOND}`)).toMatch(/TAGS.*GROUP BY.*1000ms/);
  });

  it("reads only the named devices, and none of another table", async () => {
    await insert("root.a.other", "DOUBLE", [9]);
    const sql = "SELECT count(*) FROM a.m WHERE _device IN ('root.a.m', 'root.a.other', 'root.a.m.*', 'a b')";
    expect(await rows(sql)).toEqual(["1"]);
    expect(await explain(sql)).toContain("FROM root.a.m ALIGN");
    expect(await rows("SELECT count(*) FROM a.m WHERE _device = 'root.a.m' OR k = 'y'")).toEqual(["2"]);
    expect(await rows("SELECT v FROM a.m WHERE _device = 'root.a.m.none'")).toEqual([]);
  });

  it("counts a device once if a condition names it twice", async () => {
    const sql = "SELECT count(*), sum(v) FROM a.m WHERE _device IN ('root.a.m', 'root.a.m', 'root.a.m.k:x')";
    expect(await rows(sql)).toEqual(["3|5"]);
  });

  it.each(["a\\", "a\\n", "a\nb", "a\tb", 'a"b', "a\\'b", "a?", "\\u0041", "a\u00a0", "a/*b", "a;b", "a*"])(
    "finds the tag value, device and field %j",
    async (name) => {
      const device = `root.quoted.m.${tagNode("k", name)}`;
      const columns = [{ name: plainNode(name), type: "DOUBLE" as const, values: [1] }];
      await tables.session.insert({ device, times: [0], columns });
      const sql = `SELECT sum(${client.escapeIdentifier(name)}) FROM quoted.m WHERE k = $1 AND _device = $2`;
      expect(await textRows(client, sql, [name, device])).toEqual([["1"]]);
    },
  );

  it("takes any name and tag value", async () => {
    const names = [
      "device",
      "timestamp",
      "select",
      "root",
      "1d",
      "7",
      "a-b",
      "a--b",
      "a.b",
      "a'b",
      "a`b",
      "*",
      "ü",
      "_row",
      "c0",
      "null",
      "true",
      "__endTime",
      "into",
    ];
    for (const [at, name] of names.entries()) {
      await tables.write("odd", `m${at},k${name}=${name} ${name}=1 0\n${name},k=1 v=1 0`);
      const where = `FROM odd.m${at} WHERE "k${name}" = ${client.escapeLiteral(name)}`;
      const [[device] = []] = await textRows(client, `SELECT _device FROM odd."${name}"`);
      expect(await textRows(client, `SELECT v FROM odd."${name}" WHERE _device = $1`, [device])).toEqual([["1"]]);
      expect.soft(await textRows(client, `SELECT "${name}" ${where}`).catch(String), name).toEqual([["1"]]);
      const sum = `SELECT sum("${name}") ${where} ${BY_SECOND}`;
      expect.soft(await textRows(client, sum).catch(String), name).toEqual([["1"]]);
    }
  });

  it("widens numbers, and turns other mixtures into text", async () => {
    await insert("root.a.mix.d1", "INT32", [1]);
    await insert("root.a.mix.d2", "FLOAT", [2.5]);
    expect(await rows("SELECT sum(v), min(v), max(v) FROM a.mix")).toEqual(["3.5|1|2.5"]);
    await insert("root.a.mix.d3", "BOOLEAN", [true]);
    await insert("root.a.mix.d4", "TEXT", [""]);
    expect(await rows("SELECT v FROM a.mix ORDER BY _device")).toEqual(["1", "2.5", "true", ""]);
    expect(await rows("SELECT count(v), max(v) FROM a.mix")).toEqual(["4|true"]);
  });

  it("aggregates mixed numbers like their widened values", async () => {
    await insert("root.a.wide.d1", "FLOAT", [0.1]);
    await insert("root.a.wide.d2", "INT64", [2n ** 60n + 1n]);
    expect(await rows("SELECT sum(v), max(v) FROM a.wide GROUP BY _device ORDER BY 1")).toHaveLength(2);
  });

  it("converts dates, timestamps and bytes", async () => {
    await insert("root.a.day", "DATE", ["2026-02-03"]);
    await insert("root.a.stamp", "TIMESTAMP", [1500n]);
    await insert("root.a.bytes", "BLOB", [Uint8Array.of(0xca)]);
    expect(await rows("SELECT d.v, s.v, b.v FROM a.day d, a.stamp s, a.bytes b")).toEqual([
      "2026-02-03|1970-01-01 00:00:01.5+00|0xca",
    ]);
  });

  it("sums integers exactly, also if a large one follows many batches", async () => {
    const ones = new Array<bigint>(40_000).fill(1n);
    await insert("root.a.big.d1", "INT64", [1n]);
    await insert("root.a.big.d2", "INT64", [...ones, 2n ** 62n, 2n ** 62n]);
    await insert("root.a.big.d3", "INT64", [1n]);
    const sql = `SELECT sum(s) FROM (SELECT sum(v) s FROM a.big ${BY_SECOND}) seconds`;
    expect(await rows(sql)).toEqual([String(2n ** 63n + 40_002n)]);
    expect(await explain(sql)).toContain("1000ms");
  });

  it("treats NaN as the greatest number", async () => {
    await insert("root.a.nan1", "DOUBLE", [1, Number.NaN, Number.NaN, Number.NaN, 1, 2]);
    expect(await rows(`SELECT min(v), max(v) FROM a.nan1 ${BY_SECOND}`)).toEqual(["1|NaN", "NaN|NaN", "1|2"]);
    await insert("root.a.inf", "FLOAT", [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]);
    expect(await rows("SELECT max(v) FROM a.inf")).toEqual(["Infinity"]);
  });

  it("reads the distant past and future, and reports a time that PostgreSQL lacks", async () => {
    await insert("root.a.far", "INT32", [1, 2, 3], [-1n, 1_700_000_000_000n, 100_000_000_000_000n]);
    const sql = "SELECT time::date, sum(v) FROM a.far WHERE time < '9000-01-01' GROUP BY 1 ORDER BY 1";
    const days = ["1969-12-31|1", "2023-11-14|2", "5138-11-16|3"];
    expect(await rows(sql)).toEqual(days);
    expect(await rows(`SELECT sum(v) FROM a.far ${BY_SECOND}`)).toEqual(["1", "2", "3"]);
    await insert("root.a.far", "INT32", [4], [2n ** 60n]);
    await expect(client.query("SELECT * FROM a.far")).rejects.toMatchObject({ code: "22008" });
    expect(await textRows(client, sql)).toHaveLength(3);
  });

  describe("last values", () => {
    /** Also checks that the statement reads last values, and gives the result of a full scan. */
    async function latest(table: string, connection = client): Promise<string[]> {
      const sql = `SELECT DISTINCT ON (_device) * FROM ${table} ORDER BY _device, time DESC`;
      expect(await explain(sql)).toContain("SELECT LAST");
      return (await rows(sql, connection)).map((row) => row.replace("1970-01-01 00:00:", ""));
    }

    it("have the types and digits of a full scan", async () => {
      await insert("root.l.m.a", "FLOAT", [0.1]);
      await insert("root.l.m.b", "DOUBLE", [0.1 + 0.2]);
      await insert("root.l.m.c", "DOUBLE", [Number.NEGATIVE_INFINITY]);
      await insert("root.l.m.d", "FLOAT", [Number.NaN]);
      await insert("root.l.m.e", "DOUBLE", [1e-310]);
      await insert("root.l.text.a", "TEXT", [""]);
      await insert("root.l.text.b", "BOOLEAN", [false]);
      await insert("root.l.text.c", "FLOAT", [2]);
      await insert("root.l.big", "INT64", [2n ** 62n + 1n]);
      expect(await latest("l.m")).toHaveLength(5);
      for (const table of ["l.text", "l.big", "a.day", "a.stamp", "a.bytes", "quoted.m", "public.odd"])
        expect(await latest(table)).not.toEqual([]);
    });

    it("are NULL for a field that the latest row lacks, and follow deletions", async () => {
      await tables.write("gone", "m,k=x a=1,z=1 1000\nm,k=x z=2 2000\nm a=3,z=3 3000");
      await tables.session.execute("FLUSH");
      expect(await latest("gone.m")).toEqual(["03+00|root.gone.m||3|3", "02+00|root.gone.m.k:x|x||2"]);
      await tables.session.execute("DELETE FROM root.gone.m WHERE time >= 2000");
      expect(await latest("gone.m")).toEqual(["01+00|root.gone.m.k:x|x|1|1"]);
      await tables.session.execute("DELETE FROM root.gone.m WHERE time >= 0");
      expect(await latest("gone.m")).toEqual([]);
    });

    it("omit expired points", async () => {
      await tables.write("ttl", `m,k=old v=1 1000\nm,k=new v=2 ${Date.now()}`);
      expect(await latest("ttl.m")).toHaveLength(2);
      await tables.session.execute("SET TTL TO root.ttl 86400000");
      await eventually("the old point expires", async () => (await textRows(client, "TABLE ttl.m")).length === 1);
      expect(await latest("ttl.m")).toEqual([expect.stringContaining("|new|2")]);
    });

    it("omit the devices below a table, and the series that the user may not read", async () => {
      await tables.session.execute("INSERT INTO root.own(time, v) VALUES (1000, 1)");
      await tables.write("own", "m,k=x v=2 2000\nm,k=x hidden=3 3000\nm,k=y v=4 4000");
      expect(await latest("own.own")).toEqual(["01+00|root.own|1"]);
      await tables.session.execute("CREATE USER latest 'a long password'");
      await tables.session.execute("GRANT USER latest PRIVILEGES READ_TIMESERIES ON root.own.m.k:x.v");
      const user = await tables.connect({ user: "latest", password: "a long password" });
      expect(await latest("own.m", user)).toEqual(["02+00|root.own.m.k:x|x|2"]);
      expect(await latest("own.m WHERE _device IN ('root.own.m.k:x', 'root.own.m.k:y')", user)).toHaveLength(1);
      expect(await latest("own.m WHERE _device = 'root.own.m.k:y'", user)).toEqual([]);
    });

    it("cover more devices than a batch has", async () => {
      await tables.write("lots", Array.from({ length: 5000 }, (_, at) => `m,k=${at} a=${at},z=1 ${at}`).join("\n"));
      expect(await latest("lots.m")).toHaveLength(5000);
    });
  });

  it("fills gaps as the manual says", async () => {
    await tables.write("plant", "pumps,pump=p1 flow=1 1767225600000\npumps,pump=p1 flow=4 1767232800000");
    const [, recipe = ""] =
      /```sql\n(SELECT hour.*?)```/s.exec(readFileSync(`${PROJECT}/docs/tables.md`, "utf8")) ?? [];
    const filled = ["2026-01-01 00:00:00+00|1", "2026-01-01 01:00:00+00|1", "2026-01-01 02:00:00+00|4"];
    expect((await rows(recipe)).slice(0, 3)).toEqual(filled);
  });

  it("presents one SELECT as a table", async () => {
    expect(await rows("SELECT * FROM ringtide('SELECT LAST v FROM root.a.m')")).toEqual([
      "1970-01-01 00:00:00+00|root.a.m.v|4.0|DOUBLE",
    ]);
    await insert("root.a.long", "DOUBLE", new Float64Array(100_000).fill(1));
    expect(await rows("SELECT sum(v) FROM ringtide('SELECT v AS v FROM root.a.long')")).toEqual(["100000"]);
    expect(await rows("SELECT * FROM ringtide('SELECT count(*) FROM root.none')")).toEqual([]);
    for (const sql of ["DELETE FROM root.a.m.v", "SELECT v INTO root.a.n(v) FROM root.a.m"])
      await expect(client.query(`SELECT * FROM ringtide('${sql}')`)).rejects.toMatchObject({ code: "25006" });
  });

  it("binds values of every kind in that SELECT", async () => {
    const values = async (call: string, given: unknown[] = [], name?: string): Promise<unknown[]> => {
      const query = { text: `SELECT v FROM ringtide(${call})`, values: given, ...(name && { name }) };
      return (await client.query<{ v: unknown }>(query)).rows.map(({ v }) => v);
    };
    await tables.write("bound", "m,k=o'x v=1,a\\ b=5 1000\nm,k=y v=2 2000");
    const byTag = "'SELECT sum(v) AS v FROM root.bound.** WHERE TAGS(k) IN ($k) GROUP BY LEVEL = 1', k => ";
    for (const name of [undefined, "prepared"]) {
      expect(await values(`${byTag}$1`, ["o'x"], name)).toEqual([1]);
      expect(await values(`${byTag}$1`, ["y"], name)).toEqual([2]);
    }
    expect(await values(`${byTag}$1::text[]`, [["o'x", "y"]])).toEqual([3]);
    const since = "'SELECT v AS v FROM root.bound.m.k:y WHERE time >= ? - ? AND v > ? LIMIT ?', $1::timestamptz";
    expect(await values(`${since}, interval '1 day 1.5 seconds', -0.5, 1 + 1`, [new Date(86_403_500)])).toEqual([2]);
    expect(await values(`${since}, interval '1 day 1.499 seconds', -0.5, 2`, [new Date(86_403_500)])).toEqual([]);
    const named = "'SELECT ? AS v FROM ?.*', identifier($1), path($2)";
    expect(await values(named, ["a b", "root.bound.m"])).toEqual([5]);
    await tables.write("bound", "n,k=x Load\\ (%)=7 1000");
    expect(await values("'SELECT ? AS v FROM root.bound.n.*', field($1)", ["Load (%)"])).toEqual([7]);
    await insert("root.bound.raw", "BLOB", [Uint8Array.of(0x41, 0xfe)]);
    const byBlob = "'SELECT count(v) AS v FROM root.bound.raw WHERE v = ?', from_hex($1::text)";
    expect(await values(byBlob, ["41fe"])).toEqual(["1"]);
    await expect(values(`${byTag}(SELECT 'y')`)).rejects.toMatchObject({ code: "0A000" });
    await expect(values(`${byTag}path('root.*')`)).rejects.toThrow("without wildcards");
    await expect(values("'SELECT v FROM root.a.m LIMIT ?', 1, 2")).rejects.toThrow("number of ? placeholders");
  });

  it("binds them in EXPLAIN and in a cursor", async () => {
    await tables.write("cursor", "m v=1 1000\nm v=2 2000");
    const select = "SELECT v FROM ringtide('SELECT v AS v FROM root.cursor.m WHERE v > ?', $1::float8)";
    expect(JSON.stringify((await client.query(`EXPLAIN ${select}`, [1.5])).rows)).toContain("params: [1.5]");
    await client.query(`DECLARE bound CURSOR WITH HOLD FOR ${select}`, [1.5]);
    expect((await client.query("FETCH ALL FROM bound")).rows).toEqual([{ v: 2 }]);
  });

  it("has no rows for series that the user may not read", async () => {
    await tables.session.execute("CREATE USER reader 'a long password'");
    await tables.session.execute("GRANT USER reader PRIVILEGES READ_TIMESERIES ON root.a.m.k:x.v");
    const reader = await tables.connect({ user: "reader", password: "a long password" });
    expect(await rows("SELECT count(*) FROM a.m", reader)).toEqual(["1"]);
    expect(await rows("SELECT v FROM a.m WHERE _device IN ('root.a.m.k:x', 'root.a.m.k:y')", reader)).toEqual(["1"]);
  });
});

describe("with nanoseconds", () => {
  useTables("ns");

  it("rounds times down to microseconds, in rows and in bounds", async () => {
    const second = 1_700_000_000_000_000_000n;
    await insert("root.a.m", "INT32", [1, 2, 4, 8], [-1n, second - 1n, second + 999n, second + 1000n]);
    expect(await rows("SELECT time, _time_ns FROM a.m ORDER BY v LIMIT 3")).toEqual([
      "1969-12-31 23:59:59.999999+00|-1",
      `2023-11-14 22:13:19.999999+00|${second - 1n}`,
      `2023-11-14 22:13:20+00|${second + 999n}`,
    ]);
    expect(await rows("SELECT sum(v) FROM a.m WHERE time = '2023-11-14 22:13:20'")).toEqual(["4"]);
    const latest = "SELECT v, _time_ns FROM a.m WHERE time <= '2023-11-14 22:13:20' ORDER BY time DESC LIMIT 1";
    expect(await rows(latest)).toEqual([`4|${second + 999n}`]);
    const days =
      "SELECT sum(v) FROM a.m WHERE time BETWEEN '1000-01-01' AND '9000-01-01' GROUP BY time::date ORDER BY 1";
    expect(await rows(days)).toEqual(["1", "14"]);
  });
});
