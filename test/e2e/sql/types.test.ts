import type { LocalClusterState } from "@ringtide/cli";
import { connect, rawTabletFromArrays, type Session, sql, tabletFromArrays, type WriteFailure } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type Ask, throughEndpoint } from "../../manuals/answers.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { ReleasedPrograms } from "../../upgrade/support/released-programs.ts";

let state: LocalClusterState;
let session: Session;

/** 2026-12-31T00:00:00+08:00, the zone of the session. */
const NEW_YEARS_EVE = 1_798_646_400_000;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 3, flags: { default_replica_num: "1" } });
  session = await connect({ addresses: rpcAddresses(state), zone: "+08:00" });
  for (const device of ["d1", "d2"])
    for (const series of ["string STRING", "date DATE", "due TIMESTAMP", "blob BLOB"])
      await session.execute(`CREATE TIMESERIES root.a.${device}.${series}`);
  await session.execute(
    `INSERT INTO root.a.d1(time, string, date, due, blob) VALUES (1, 'm', '2026-12-31', '2026-12-31', X'CAFE'),
     (2, '\uff5e', 2024-02-29, 2026-12-31T00:00:00Z, x''), (4, '😀', 20270101, 5, X'00 ff')`,
  );
  // Some rows are in files, and some in memory.
  await session.execute("FLUSH");
  await session.execute("INSERT INTO root.a.d1(time, string) VALUES (3, 'a')");
  await session.execute("INSERT INTO root.a.d2(time, string, date, due, blob) VALUES (1, 'A', '1999/1/2', 7, X'CAFE')");
});

afterAll(async () => {
  await session.close();
  await endTestCluster(state);
});

/** Returns the column types, followed by each row as one string. */
async function lines(statement: string): Promise<readonly string[]> {
  const result = await session.execute(statement);
  const textOf = (value: unknown) =>
    value instanceof Uint8Array ? `<${Buffer.from(value).toString("hex")}>` : String(value);
  const rows = (await result.toArray()).map(({ time, values }) => [...(time === undefined ? [] : [time]), ...values]);
  return [result.columns.map(({ type }) => type).join(" "), ...rows.map((row) => row.map(textOf).join(" "))];
}

async function timesWhere(condition: string): Promise<readonly unknown[]> {
  const rows = await (await session.execute(`SELECT string FROM root.a.d1 WHERE ${condition}`)).toArray();
  return rows.map(({ time }) => time);
}

describe("queries", () => {
  it.each([
    [
      "SELECT string, date, due, blob FROM root.a.d1",
      "STRING DATE TIMESTAMP BLOB",
      `1 m 2026-12-31 ${NEW_YEARS_EVE} <cafe>`,
      "2 \uff5e 2024-02-29 1798675200000 <>",
      "3 a null null null",
      "4 😀 2027-01-01 5 <00ff>",
    ],
    [
      "SELECT min_value(string), max_value(string), min_value(date), max_value(due) FROM root.a.d1",
      "STRING STRING DATE TIMESTAMP",
      "a 😀 2024-02-29 1798675200000",
    ],
    [
      "SELECT min_value(string), max_value(string), min_value(date) FROM root.a.* GROUP BY LEVEL = 1",
      "STRING STRING DATE",
      "A 😀 1999-01-02",
    ],
    ["SELECT min_value(string) FROM root.a.d1 GROUP BY ([1, 7), 2ms)", "STRING", "1 m", "3 a", "5 null"],
    ["SELECT min_value(string) FROM root.a.d1 WHERE date > '2025-01-01' GROUP BY COUNT(string, 2)", "STRING", "1 m"],
    [
      "SELECT first_value(blob), last_value(blob), mode(blob), max_by(blob, string), min_by(date, due) FROM root.a.d1",
      "BLOB BLOB BLOB BLOB DATE",
      "<cafe> <00ff> <cafe> <00ff> 2027-01-01",
    ],
    [
      "SELECT top_k(date, 'k'='1'), bottom_k(string, 'k'='1') FROM root.a.d1",
      "DATE STRING",
      "3 null a",
      "4 2027-01-01 null",
    ],
    [
      "SELECT date, blob FROM root.a.* WHERE blob = X'cafe' ALIGN BY DEVICE",
      "TEXT DATE BLOB",
      "1 root.a.d1 2026-12-31 <cafe>",
      "1 root.a.d2 1999-01-02 <cafe>",
    ],
    ["SELECT blob FROM root.a.d1 ORDER BY blob", "BLOB", "2 <>", "4 <00ff>", "1 <cafe>"],
    [
      "SELECT LAST * FROM root.a.d1",
      "TEXT TEXT TEXT",
      "4 root.a.d1.blob 0x00ff BLOB",
      "4 root.a.d1.date 2027-01-01 DATE",
      "4 root.a.d1.due 5 TIMESTAMP",
      "4 root.a.d1.string 😀 STRING",
    ],
    [
      "SELECT date, due, blob FROM root.a.d1 WHERE time = 3 FILL(linear)",
      "DATE TIMESTAMP BLOB",
      "3 null 899337600003 null",
    ],
    ["SELECT date, blob FROM root.a.d1 WHERE time = 3 FILL(previous)", "DATE BLOB", "3 2024-02-29 <>"],
    [
      "SELECT date, due, blob FROM root.a.d1 WHERE time = 3 FILL('2026-12-31')",
      "DATE TIMESTAMP BLOB",
      `3 2026-12-31 ${NEW_YEARS_EVE} null`,
    ],
    [
      "SELECT string, date, blob FROM root.a.d1 WHERE time > 2 FILL(DATE[5], BLOB[X'01']) LIMIT 1",
      "STRING DATE BLOB",
      "3 a null <01>",
    ],
    [
      "SELECT cast(date AS TEXT), cast(date AS INT32), cast(due AS INT64), cast(string AS BLOB), cast(blob AS STRING), cast(due AS TIMESTAMP), upper(string) FROM root.a.d2",
      "TEXT INT32 INT64 BLOB STRING TIMESTAMP TEXT",
      "1 1999-01-02 19990102 7 <41> null 7 A",
    ],
    [
      `SELECT CASE WHEN time = 1 THEN date ELSE CAST('2000-01-01' AS DATE) END, CASE WHEN time = 1 THEN NULL ELSE due END,
       CASE string WHEN 'm' THEN blob WHEN 'a' THEN X'01' END FROM root.a.d1`,
      "DATE TIMESTAMP BLOB",
      "1 2026-12-31 null <cafe>",
      "2 2000-01-01 1798675200000 null",
      "3 2000-01-01 null <01>",
      "4 2000-01-01 5 null",
    ],
    [
      "SELECT cast(cast(date AS INT64) + 1 AS DATE), cast(cast(string AS BLOB) AS TEXT) FROM root.a.d1 LIMIT 2",
      "DATE TEXT",
      "1 null m",
      "2 null \uff5e",
    ],
  ])("%s", async (statement, ...expected) => {
    expect(await lines(statement)).toEqual(expected);
  });

  it.each([
    ["date = '2026-12-31'", [1]],
    ["date < 2026-12-31", [2]],
    ["date IN ('2024-02-29', 20270101)", [2, 4]],
    ["date BETWEEN '2026-01-01' AND '2027-01-01'", [1, 4]],
    ["date > CAST('2026-12-31' AS DATE)", [4]],
    ["CAST(date AS DATE) <= '2026-12-31'", [1, 2]],
    ["date > root.a.d2.date", [1]],
    ["due = 2026-12-31", [1]],
    ["due > '2026-12-31T07:59:59'", [2]],
    ["due = CAST('2026-12-31' AS TIMESTAMP)", [1]],
    ["due < now() - 3650d", [4]],
    ["due > time", [1, 2, 4]],
    ["blob != X'CAFE'", [2, 4]],
    ["blob IN (X'', X'00FF')", [2, 4]],
    ["blob = root.a.d2.blob", [1]],
    ["string > 'm' AND string LIKE '_'", [2, 4]],
  ])("WHERE %s", async (condition, times) => {
    expect(await timesWhere(condition)).toEqual(times);
  });

  it.each([
    ["SELECT date + 1 FROM root.a.d1", "+ needs numbers"],
    ["SELECT avg(due) FROM root.a.d1", "avg needs numbers"],
    ["SELECT max_value(blob) FROM root.a.d1", "is BLOB"],
    ["SELECT date FROM root.a.d1 WHERE blob < X'00'", "it supports only = and !="],
    ["SELECT date FROM root.a.d1 WHERE blob = 'cafe'", "cannot be compared with a string"],
    ["SELECT date FROM root.a.d1 WHERE date > '2026-02-30'", "a date such as"],
    ["SELECT date FROM root.a.d1 WHERE date > due", "cannot be compared"],
    ["SELECT CASE WHEN time = 1 THEN due ELSE 5 END FROM root.a.d1", "CASE returns TIMESTAMP and DOUBLE"],
    ["SELECT cast(due AS DATE) FROM root.a.d1", "cannot be cast to DATE"],
    ["INSERT INTO root.a.d1(time, date) VALUES (9, '2026-02-29')", "2026-02-29 is not a day"],
    ["INSERT INTO root.a.d1(time, date) VALUES (9, 5)", "5 is not a day"],
    ["INSERT INTO root.a.d1(time, due) VALUES (9, 'soon')", "is TIMESTAMP, the value is text"],
    ["INSERT INTO root.a.d1(time, string) VALUES (9, X'00')", "is STRING, the value is blob"],
    ["INSERT INTO root.a.d1(time, other) VALUES (9, 2026-12-31)", "create it as TIMESTAMP or DATE"],
  ])("%s is refused", async (statement, message) => {
    await expect(lines(statement)).rejects.toThrow(message);
  });
});

describe("the client library", () => {
  const columns = [
    { name: "s", type: "STRING", values: ["a", null] },
    { name: "d", type: "DATE", values: ["2026-12-31", 20240229] },
    { name: "t", type: "TIMESTAMP", values: [null, 7n] },
    { name: "b", type: "BLOB", values: [Uint8Array.of(0xff, 0), null] },
  ] as const;

  it("creates series with the types of a tablet", async () => {
    await session.insert({ device: "root.b.tablet", times: [1, 2], columns });
    await session.insert(rawTabletFromArrays({ device: "root.b.raw", times: [1, 2], columns }));
    for (const device of ["tablet", "raw"])
      expect(await lines(`SELECT s, d, t, b FROM root.b.${device}`)).toEqual([
        "STRING DATE TIMESTAMP BLOB",
        "1 a 2026-12-31 null <ff00>",
        "2 null 2024-02-29 7 null",
      ]);
    const result = await session.execute(
      sql`SELECT d, t, b FROM root.b.raw WHERE b = ${Uint8Array.of(0xff, 0)} OR t = 7`,
    );
    expect(await result.objects({ dates: true }).toArray()).toEqual([
      { time: new Date(1), d: "2026-12-31", t: null, b: Uint8Array.of(0xff, 0) },
      { time: new Date(2), d: "2024-02-29", t: new Date(7), b: null },
    ]);
  });

  it("keeps existing TEXT, INT32 and INT64 series as they are, and rejects an invalid day for a DATE", async () => {
    for (const series of ["s TEXT", "d INT32", "t INT64"])
      await session.execute(`CREATE TIMESERIES root.b.earlier.${series}`);
    await session.insert({ device: "root.b.earlier", times: [1, 2], columns });
    expect(await lines("SELECT s, d, t FROM root.b.earlier")).toEqual([
      "TEXT INT32 INT64",
      "1 a 20261231 null",
      "2 null 20240229 7",
    ]);
    const numbers = {
      device: "root.a.d1",
      times: [9],
      columns: [{ name: "date", type: "INT32", values: [20261301] }],
    } as const;
    await expect(session.insert(numbers)).rejects.toThrow("20261301 is not a day");
  });

  it("accepts a Date for a TIMESTAMP, in the precision of the cluster", async () => {
    const input = {
      device: "root.b.dates",
      times: [1, 2],
      columns: [{ name: "due", type: "TIMESTAMP", values: [new Date(7), null] }],
    } as const;
    await session.insert(input);
    await session.insert(rawTabletFromArrays({ ...input, times: [2, 3] }));
    for (const make of [tabletFromArrays, rawTabletFromArrays])
      await expect(session.insert(make({ ...input, precision: "us" }))).rejects.toThrow("converted to us");
    const failures: WriteFailure[] = [];
    const writer = session.writer({ onFailure: (failure) => failures.push(failure), types: { due: "TIMESTAMP" } });
    await writer.write("root.b.dates", 3, { due: new Date(8) });
    await writer.write("root.b.dates", 4, { other: 1, due: new Date(Number.NaN) });
    await writer.write("root.b.dates", 5, { untold: new Date(9) });
    await writer.close();
    expect(failures.map(({ error }) => error.code)).toEqual(["TIME_OUT_OF_RANGE", "TYPE_MISMATCH"]);
    expect(await lines("SELECT * FROM root.b.dates")).toEqual(["TIMESTAMP", "1 7", "2 7", "3 8"]);
  });

  it("writes rows with the types that it is given, or learns from the cluster", async () => {
    await session.execute("CREATE TIMESERIES root.b.rows.learnt DATE");
    const failures: WriteFailure[] = [];
    const writer = session.writer({
      onFailure: (failure) => failures.push(failure),
      types: { told: "DATE", due: "TIMESTAMP" },
    });
    await writer.write("root.b.rows", 1, { told: "2026-12-31", learnt: "2024-02-29", due: 5, b: Uint8Array.of(0x80) });
    await writer.write("root.b.rows", 2, { told: "2026-12-32" });
    await writer.close();
    expect(failures.map(({ error }) => error.code)).toEqual(["VALUE_OUT_OF_RANGE"]);
    expect(await lines("SELECT told, learnt, due, b FROM root.b.rows")).toEqual([
      "DATE DATE TIMESTAMP BLOB",
      "1 2026-12-31 2024-02-29 5 <80>",
    ]);
  });
});

it.each(["7a5a97a", "c8c11993"])("the client library of %s sees and learns the stored types", async (version) => {
  const programs = new ReleasedPrograms(version);
  onTestFinished(() => programs.remove());
  const released = await (await programs.client()).connect({ addresses: rpcAddresses(state) });
  onTestFinished(() => released.close());
  const result = await released.execute("SELECT due, date, blob, string FROM root.a.d2");
  expect(result.columns.map(({ type }) => type)).toEqual(["INT64", "INT32", "TEXT", "TEXT"]);
  expect(await result.toArray()).toEqual([{ time: 1, values: [7n, 19990102, "0xcafe", "A"] }]);
  if (!("writer" in released)) return;
  await session.execute(`CREATE TIMESERIES root.b.v${version}.due TIMESTAMP`);
  const writer = released.writer({ onFailure: () => undefined });
  await writer.write(`root.b.v${version}`, 1, { due: 5 });
  await writer.close();
  expect(await lines(`SELECT due FROM root.b.v${version}`)).toEqual(["TIMESTAMP", "1 5"]);
});

describe("IoTDB clients", () => {
  async function clientWith(configuration: Readonly<Record<string, string>>): Promise<IotdbClient> {
    const client = await IotdbClient.open(state.nodes[1]?.iotdb ?? "");
    onTestFinished(() => client.close());
    const request = { protocol: 2, zone: "UTC", user: "root", password: "root" };
    await client.call("openSession", {
      request: { ...request, configuration: new Map(Object.entries(configuration)) },
    });
    return client;
  }

  async function rowsOf(ask: Ask, statement: string): Promise<readonly string[]> {
    const answer = await ask(statement);
    return "error" in answer ? [answer.error] : answer.rows.map((row) => row.join(" "));
  }

  it("of 2.x create the types by records, and get them back", async () => {
    const client = await clientWith({ version: "V_1_0", sql_dialect: "tree" });
    const names = { device: "root.c.d", measurements: ["t", "d", "b", "s"] };
    const values = Buffer.from("080000000000000007" + "090135296f" + "0a00000002ff00" + "0b0000000161", "hex");
    expect(await client.call("insertRecord", { request: { ...names, values, time: 1n } })).toMatchObject({ code: 200 });
    const texts = ["1970-01-01T00:00:01", "2024-02-29", "X'CAFE'", "2024-02-29"];
    expect(await client.call("insertStringRecord", { request: { ...names, values: texts, time: 2n } })).toMatchObject({
      code: 200,
    });
    const select = "SELECT t, d, b, s FROM root.c.d";
    expect((await client.execute(select)).types).toEqual(["TIMESTAMP", "DATE", "BLOB", "STRING"]);
    expect((await lines(select)).slice(1)).toEqual(["1 7 2026-12-31 <ff00> a", "2 1000 2024-02-29 <cafe> 2024-02-29"]);
  });

  it.each(["V_0_12", "V_0_13", "V_1_0"])("that say %s see the stored types, and a BLOB as text", async (version) => {
    const client = await clientWith({ version });
    const select = "SELECT due, date, blob, string FROM root.a.d2";
    expect((await client.execute(select)).types).toEqual(["INT64", "INT32", "TEXT", "TEXT"]);
    const ask = throughEndpoint(client);
    expect(await rowsOf(ask, select)).toEqual(["1 7 19990102 0xcafe A"]);
    expect(await rowsOf(ask, "SELECT LAST date FROM root.a.d2")).toEqual(["1 root.a.d2.date 19990102 INT32"]);
    expect(await rowsOf(ask, "SHOW TIMESERIES root.a.d2.due")).toEqual([expect.stringContaining(" INT64 ")]);
  });
});
