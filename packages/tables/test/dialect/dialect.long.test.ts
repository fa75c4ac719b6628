import { beforeAll, describe, expect, it } from "vitest";
import { openEngine, type Run } from "../engine/support.ts";
import { readCases, TIME_ZONE } from "./cases.ts";
import { compare, tables } from "./compare.ts";

let run: Run;
beforeAll(async () => {
  run = await openEngine(TIME_ZONE);
});

describe("a statement gives PostgreSQL's names and values, unless it is marked", () => {
  // All cases together need about 20 s.
  const step = process.env["TESTS"] === "ci" ? 5 : 1;
  it.each(readCases().filter((_, index) => index % step === 0))("$outcome: $text", async (each) => {
    const [outcome, detail] = await compare(run, each);
    expect(outcome, `${each.sql}\n${detail}`).toBe(each.outcome);
  });
});

describe("DuckDB's own syntax stays available", () => {
  it.each([
    [
      "SELECT id, maker FROM readings r ASOF JOIN assets a ON r.time >= a.since WHERE id = 4",
      { id: "4", maker: "borg" },
    ],
    [
      "SELECT * FROM (SELECT pump, d AS since FROM readings WHERE id = 1) r ASOF JOIN assets USING (pump, since)",
      { pump: "p_1", since: "2024-01-31", maker: "Acme", "Rated Flow": "50" },
    ],
    ["SELECT id FROM readings QUALIFY row_number() OVER (ORDER BY round(flow)) = 1", { id: "3" }],
    [`SELECT * EXCLUDE ("Rated Flow", since) FROM assets LIMIT 1`, { pump: "p_1", maker: "Acme" }],
    ["SELECT max(COLUMNS('^(id|n)$')) FROM readings", { id: "6", n: "25" }],
    [
      "SELECT ok, arg_max(n, time), median(n) FROM readings WHERE ok GROUP BY ALL",
      { ok: "t", arg_max: "2", median: "4.5" },
    ],
    ["SELECT time_bucket('1 hour', time) FROM readings WHERE id = 6", { time_bucket: "2025-01-05 07:00:00+01" }],
    ["FROM (SELECT pump, n FROM readings) PIVOT (sum(n) FOR pump IN ('P2', 'px1'))", { P2: "25", px1: "2" }],
    [`SELECT json_extract_string('{"a": 1}', '$.a') AS x FROM assets LIMIT 1`, { x: "1" }],
    ["SELECT apply(list_slice([n, 2], 1, 1), lambda v: v + 1) AS x FROM readings LIMIT 1", { x: "{8}" }],
    ["SELECT try_cast(note AS numeric) AS x, pump.upper() AS y FROM readings LIMIT 1", { x: null, y: "P_1" }],
  ])("%s", async (sql, row) => {
    const { columns, rows } = await run(sql, { tables });
    expect([columns?.map(({ name }) => name), ...rows]).toEqual([Object.keys(row), Object.values(row)]);
  });
});

describe("TimescaleDB's functions", () => {
  it.each([
    ["'6 hours', t, 'Europe/Paris'", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t, 'Europe/Paris'", "2024-01-01 12:30+01", "2024-01-01 12:00:00+01"],
    ["'6 hours', t, 'Europe/Paris'", "2024-03-31 06:00+02", "2024-03-31 06:00:00+02"],
    ["'6 hours', t, 'Europe/Paris'", "2024-10-27 05:59+01", "2024-10-27 00:00:00+02"],
    ["'2 hours', t, 'Europe/Paris'", "2024-03-31 03:30+02", "2024-03-31 03:00:00+02"],
    ["'15 minutes', t, 'Europe/Paris'", "2024-10-27 02:20+02", "2024-10-27 02:15:00+02"],
    ["'15 minutes', t, 'Europe/Paris'", "2024-10-27 02:20+01", "2024-10-27 02:15:00+01"],
    ["'24 hours', t, 'America/New_York'", "2024-07-01 12:30+02", "2024-07-01 06:00:00+02"],
    ["'1 week', t, 'Europe/Paris'", "2024-07-07 23:30+02", "2024-07-01 00:00:00+02"],
    ["'3 months', t, timezone => 'Europe/Paris'", "2024-07-01 00:30+02", "2024-07-01 00:00:00+02"],
    [`'8 hours', t, 'Europe/Paris', "offset" => '6 hours'`, "2024-07-01 13:00+02", "2024-07-01 06:00:00+02"],
    ["'1 week', t, 'Europe/Paris', '2024-01-07 00:00+01'", "2024-07-01 13:00+02", "2024-06-30 00:00:00+02"],
    ["'1 day', t, 'Atlantic/Azores'", "2024-10-27 00:30+00", "2024-10-27 02:00:00+02"],
    ["'1 day', t, 'Atlantic/Azores'", "2024-10-27 12:30+00", "2024-10-27 02:00:00+02"],
    ["'1 day', t, 'Atlantic/Azores'", "2024-03-31 12:30+00", "2024-03-31 03:00:00+02"],
    ["'6 hours', t, trim(' Europe/Paris')", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t, 'Europe/' || 'Paris'", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t, max(trim('Europe/Paris')) OVER ()", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t, (SELECT concat('Europe/', 'Paris'))", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t::timestamp, trim('Europe/Paris')", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    ["'6 hours', t, timezone => trim('Europe/Paris')", "2024-07-01 12:30+02", "2024-07-01 12:00:00+02"],
    [`'8 hours', t, trim('Europe/Paris'), "offset" => '6 hours'`, "2024-07-01 13:00+02", "2024-07-01 06:00:00+02"],
    ["'6 hours', t, (SELECT epoch_ms(0))", "2024-07-01 12:30+02", "2024-07-01 07:00:00+02"],
    ["'6 hours', t::timestamp, epoch_ms(0)", "2024-07-01 12:30+02", "2024-07-01 12:00:00"],
    ["'6 hours', max(t), median(interval '1 hour')", "2024-07-01 12:30+02", "2024-07-01 09:00:00+02"],
    ["'6 hours', t, median(interval '1 hour') OVER ()", "2024-07-01 12:30+02", "2024-07-01 09:00:00+02"],
    ["'6 hours', t, epoch_ms(0)", "2024-07-01 12:30+02", "2024-07-01 07:00:00+02"],
    ["'6 hours', t", "2024-07-01 12:30+02", "2024-07-01 08:00:00+02"],
    ["'6 hours', t, interval '1 hour'", "2024-07-01 12:30+02", "2024-07-01 09:00:00+02"],
  ])("time_bucket(%s) of %s is %s", async (operands, time, start) => {
    const sql = `SELECT time_bucket(${operands}) FROM (SELECT timestamptz '${time}' AS t FROM assets LIMIT 1) q`;
    expect((await run(sql, { tables })).rows).toEqual([[start]]);
  });

  it.each([
    "SELECT time_bucket('6 hours', t, z) FROM q GROUP BY time_bucket('6 hours', t, z)",
    "SELECT time_bucket('6 hours', max(t), max(z)) FROM q",
    "SELECT time_bucket('6 hours', t, trim(z)) FROM q GROUP BY t, trim(z)",
    "SELECT (SELECT time_bucket('6 hours', t, z)) FROM q",
    "SELECT apply([z], lambda v: time_bucket('6 hours', t, v))[1] FROM q",
  ])("a computed zone applies in %s", async (sql) => {
    const row = "SELECT timestamptz '2024-07-01 12:30+02' AS t, trim('Europe/Paris') AS z FROM assets LIMIT 1";
    expect((await run(`WITH q AS (${row}) ${sql}`, { tables })).rows).toEqual([["2024-07-01 12:00:00+02"]]);
  });

  it("time_bucket takes its width and zone as parameters", async () => {
    const sql = "SELECT time_bucket($1, time, $2) FROM readings WHERE id = 2";
    const { rows } = await run(sql, { tables, values: ["3 hours", "Europe/Paris"] });
    expect(rows).toEqual([["2024-03-31 03:00:00+02"]]);
  });

  it.each([
    ["SELECT first(flow, time), last(flow, time) FROM readings", { first: "48.65457", last: null }],
    ["SELECT last(n, ts), first(n, ts) FILTER (WHERE n > 0) FROM readings", { last: "2", first: "25" }],
    ["SELECT last(n, time) OVER (PARTITION BY pump) FROM readings ORDER BY id LIMIT 1", { last: "-7" }],
    ["SELECT last(n ORDER BY id DESC) FROM readings", { last: "7" }],
    ["SELECT to_char(median(time), '01/MM/YYYY') AS day FROM readings WHERE id = 2", { day: "01/03/2024" }],
    ["SELECT to_char(median(2.5::float8), 'S0.9') AS n FROM readings", { n: "+2.5" }],
    ["SELECT to_char(median(2.5::float8), '990.9FM') AS n FROM readings", { n: "2.5" }],
  ])("%s", async (sql, row) => {
    const { columns, rows } = await run(sql, { tables });
    expect([columns?.map(({ name }) => name), ...rows]).toEqual([Object.keys(row), Object.values(row)]);
  });
});

it.each([
  ["time_bucket('1 day', time, 'CET')", "Use a name such as"],
  ["flow * 1e308", "overflow"],
  ["sum(temp), sum(-temp)", "sum of real"],
  ["(n / 2.0)::text", "no trailing zeros"],
  ["floor(n / 0.1)", "can affect floor"],
  ["substring(note FROM '[a-z]|ab')", "first alternative"],
])("each execution of %s has one notice", async (items, text) => {
  for (let execution = 0; execution < 2; execution++) {
    const { notices } = await run(`SELECT ${items} FROM readings`, { tables });
    expect(notices).toEqual([expect.stringContaining(text)]);
  }
});

it.each([
  ["'12345678901234567890.5'::numeric", "numeric(38, 6)"],
  ["regexp_replace(note, ' *', '-', 'g')", "Use +"],
  ["regexp_split_to_array(note, ' *')", "Use +"],
  ["note::json ->> 'a'", "json_extract_string"],
])("%s is refused with a hint", async (item, hint) => {
  const error = { state: "0A000", details: { hint: expect.stringContaining(hint) } };
  await expect(run(`SELECT ${item} FROM readings`, { tables })).rejects.toMatchObject(error);
});

// At any time, the date in one of these zones differs from that in UTC.
it.each(["Pacific/Kiritimati", "Etc/GMT+12"])("age with one argument counts from midnight in %s", async (zone) => {
  const inZone = await openEngine(zone);
  const ages = ["timestamp", "timestamptz", "date"].map((type) => `age((current_date - 1)::${type})`);
  expect((await inZone(`SELECT ${ages} FROM readings LIMIT 1`, { tables })).rows).toEqual([
    ["1 day", "1 day", "1 day"],
  ]);
});

it("keeps all digits of a bigint that becomes a numeric", async () => {
  const { rows } = await run("SELECT big::numeric, round(big, 0), round(big::numeric) FROM readings LIMIT 1", {
    tables,
  });
  expect(rows).toEqual([["9007199254740993", "9007199254740993", "9007199254740993"]]);
});

it("reads a subquery once, although a rewrite needs its value several times", async () => {
  const calls = async (item: string) => (await run(`SELECT ${item}`, { tables })).calls;
  const latest = "(SELECT max(time) FROM readings)";
  expect(await calls(`to_char(${latest} - interval '1 day', 'YYYY')`)).toBe(await calls(latest));
});
