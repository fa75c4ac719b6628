import { connect } from "@ringtide/client";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import type pg from "pg";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../../support/cluster.ts";
import { sharedCluster } from "../../../support/shared-cluster.ts";
import { type Gateway, hasPostgres, startGateway, startPostgres } from "../support.ts";
import { AGGREGATED, FILES, planOf, resultOf, writeRows, ZONES } from "./data.ts";
import { RandomQuery } from "./queries.ts";

const random = new SeededRandom(SEED);
let gateway: Gateway;
let on: pg.Client;
let off: pg.Client;
let copy: string;

beforeAll(async () => {
  const addresses = rpcAddresses(await sharedCluster({ nodes: 1 }));
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  copy = await writeRows(session, random);
  await session.close();
  gateway = await startGateway(addresses, { files: FILES });
  on = await gateway.connect();
  off = await gateway.connect();
  await off.query("SET ringtide.pushdown = off");
});
afterAll(() => gateway.stop());

/** Checks that pushdown does not change the result, and returns the plan. */
async function checkedPlan(sql: string): Promise<string> {
  expect(await resultOf(on, sql)).toEqual(await resultOf(off, sql));
  return planOf(on, sql);
}

test.each([
  ["date_trunc('hour', time)", 3600],
  ["time::date", 86_400],
  ["time_bucket('15 minutes', time)", 900],
  ["time_bucket(interval '1 day', time, 'Asia/Kathmandu')", 900],
  ["time_bucket('6 hours', time, 'Europe/Berlin')", 3600],
  ["time_bucket('6 hours', time, 'Europe/' || 'Berlin')", 3600],
  ["time_bucket('15 minutes', time, 'Australia/Lord_Howe')", 900],
  ["date_bin('1 hour', time, '2001-01-01 00:10Z')", 600],
  ["date_trunc('day', time, 'Europe/Berlin')", 3600],
  ["floor(extract(epoch FROM time) / 300) * 300", 300],
  ["DATE_TRUNC('hour', time) + INTERVAL '5 minutes' * FLOOR(EXTRACT(MINUTE FROM time) / 5)", 300],
  ["CAST(date_trunc('week', time + INTERVAL '1 day') AS date) - 1", 86_400],
])("the bucket %s reads windows of %i s", async (bucket, seconds) => {
  const sql = `SELECT ${bucket} AS time, avg(flow) AS flow FROM pumps
    WHERE time > '2024-01-01' AND time < now() GROUP BY 1 ORDER BY time, flow`;
  expect(await checkedPlan(sql)).toContain(`, ${seconds}000ms)`);
});

test.each([
  "SELECT DISTINCT site FROM pumps",
  "SELECT time::date, min(time) FROM pumps GROUP BY 1",
  "SELECT site, min(time), max(time), count(*), count(state), avg(heat), sum(total), max(flow) FROM pumps GROUP BY 1",
  "SELECT count(*), count(flow), avg(flow) FROM pumps WHERE time > now()",
  "SELECT maker, round(avg(flow)::numeric, 2), sum(starts) / count(*) FROM pumps LEFT JOIN assets USING (pump) GROUP BY 1",
  "SELECT site, rank() OVER (ORDER BY sum(flow::numeric)) FROM plant.pumps GROUP BY plant.pumps.site",
  "SELECT max(heat) FROM pumps WHERE pump IN (SELECT pump FROM assets WHERE power > 5)",
  `SELECT pump, avg(heat) FROM pumps JOIN (SELECT pump AS top, avg(heat) AS m FROM pumps GROUP BY pump ORDER BY m LIMIT 2) t
    ON pump = top WHERE time >= TO_TIMESTAMP('2024-01-01 00:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US') GROUP BY pump`,
])("the cluster aggregates %s", async (sql) => {
  const plan = await checkedPlan(sql);
  expect(plan).toMatch(AGGREGATED);
  expect(plan).not.toContain("not pushed");
});

test.each([
  ["SELECT count(*) FROM pumps WHERE flow > 1", '"flow" is used'],
  ["SELECT max(time) FROM pumps GROUP BY time::date", "several time windows"],
  ["SELECT max(time + interval '1 hour') FROM pumps", '"time" is used'],
  ["SELECT last(flow, time), count(*) FROM pumps GROUP BY _device", "other aggregates"],
  ["SELECT last(flow, -epoch(time)) FROM pumps GROUP BY _device", "other arguments"],
  ["SELECT count(*), length(string_agg(pump, '')) FROM pumps", "string_agg"],
  ["SELECT count(*) FROM pumps WHERE random() < 2", "random"],
  ["SELECT sum(power), max(heat) FROM pumps JOIN assets USING (pump)", "argument of sum"],
  ["SELECT count(*) FROM assets LEFT JOIN pumps USING (pump)", "join"],
  ["SELECT count(*) FROM pumps WHERE EXISTS (SELECT 1 FROM assets WHERE power = starts)", '"starts" is used'],
  ["SELECT count(*) FROM pumps p, LATERAL (SELECT p.heat AS h) l WHERE h > 9", '"heat" is used'],
  ["SELECT DISTINCT site, count(*) OVER () FROM pumps", "rows"],
  ["SELECT count(DISTINCT p) FROM pumps p", '"p" is used'],
])("EXPLAIN says why %s reads rows", async (sql, reason) => {
  expect(await checkedPlan(sql)).toMatch(new RegExp(`not pushed down: .*${reason}`));
});

test.each([
  ["WITH c AS (SELECT site AS pump FROM pumps) SELECT * FROM c WHERE pump = 'p2'", "TAGS", 0],
  ["SELECT * FROM (SELECT site AS pump FROM pumps) c WHERE pump = 'p2'", "TAGS('site') IN ('p2')", 1],
  ["SELECT flow FROM pumps WHERE pump = ANY('{p1,p2}')", "IN ('p1', 'p2')", 1],
  ["SELECT flow FROM pumps WHERE (site = 'south' AND pump = 'p1') OR pump = 'p2'", "IN ('p1', 'p2')", 1],
  ["SELECT flow FROM pumps WHERE time::date = '2024-10-27'", "time >=", 1],
  ["SELECT flow FROM pumps WHERE pump = 'P1' COLLATE nocase", "TAGS", 0],
  ["SELECT v.flow FROM pumps LEFT JOIN valves v USING (time) WHERE time > '2024-10-27'", "time >=", 2],
  ["SELECT v.flow FROM pumps FULL JOIN valves v USING (time) WHERE time > '2024-10-27'", "time >=", 0],
  ["SELECT v.time FROM pumps p ASOF JOIN valves v USING (pump, time) WHERE p.time > '2024-10-27'", "time >=", 1],
  ["SELECT v.time FROM pumps p ASOF JOIN valves v USING (pump, time) WHERE v.time < '2024-10-27'", "time <=", 0],
  ["SELECT v.time FROM pumps p ASOF JOIN valves v USING (pump, time) WHERE p.pump = 'p2'", "TAGS", 2],
  ["SELECT flow FROM (SELECT * REPLACE (site AS pump) FROM pumps) WHERE pump = 'p2'", "TAGS", 0],
  ["SELECT * FROM (SELECT site, count(*) FROM pumps GROUP BY 1) t WHERE site = 'north'", "TAGS", 1],
])("%s pushes %s into %i scans", async (sql, condition, scans) => {
  expect((await checkedPlan(sql)).split(condition)).toHaveLength(scans + 1);
});

const LATEST = "ORDER BY time DESC, _device LIMIT 1";

test.each([
  "SELECT max(time) FROM pumps",
  "SELECT now() - max(time) > '1 day' FROM pumps WHERE time < '2024-10-27 01:00Z' AND site = 'north'",
  "SELECT max(time) FROM pumps WHERE time > now()",
  "SELECT pump, max(time) FROM pumps GROUP BY ROLLUP (pump) HAVING max(time) > '2000-01-01'",
  "SELECT _device, last(flow, time), last(upper(state), time) FROM pumps WHERE time <= '2024-03-10 07:00Z' GROUP BY 1",
  "SELECT maker, max(time) FROM pumps LEFT JOIN assets USING (pump) GROUP BY 1",
  `SELECT * FROM pumps ${LATEST}`,
  `SELECT * FROM pumps WHERE pump <> 'p1' AND time BETWEEN '1971-01-01' AND '2011-01-01' ${LATEST}`,
  "SELECT time AS t, flow FROM pumps ORDER BY t DESC NULLS LAST, flow LIMIT 1",
  "SELECT heat, time FROM pumps WHERE _device = 'root.plant.pumps' ORDER BY 2 DESC LIMIT 1",
  "SELECT DISTINCT ON (pump) * FROM pumps ORDER BY pump, time DESC, _device",
  "SELECT DISTINCT ON (1, 2) pump, upper(site), total FROM pumps ORDER BY 1, 2, time DESC LIMIT 3",
  "SELECT DISTINCT ON (maker) maker, time FROM pumps JOIN assets USING (pump) ORDER BY maker, time DESC",
  `SELECT a.*, l.heat FROM assets a, LATERAL (SELECT heat FROM pumps p WHERE p.pump = a.pump ${LATEST}) l`,
])("last values answer %s", async (sql) => {
  const plan = await checkedPlan(sql);
  expect(plan).toContain("SELECT LAST");
  expect(plan).not.toContain("ALIGN BY");
});

test.each([
  `SELECT * FROM pumps WHERE flow > 70 ${LATEST}`,
  `SELECT flow AS f FROM pumps WHERE f > 70 ${LATEST}`,
  `SELECT * FROM pumps WHERE time < '1971-01-01' OR site = 'none' ${LATEST}`,
  `SELECT * FROM pumps WHERE time::date < '2024-10-27' ${LATEST}`,
  `SELECT * FROM pumps ${LATEST} OFFSET 9`,
  `SELECT count(*) OVER () FROM pumps ${LATEST}`,
  `SELECT starts AS time FROM pumps ${LATEST}`,
  `SELECT * REPLACE (starts AS time) FROM pumps ${LATEST}`,
  "SELECT * FROM pumps ORDER BY time DESC, _device LIMIT 9",
  "SELECT * FROM pumps ORDER BY time, _device LIMIT 1",
  "SELECT * FROM pumps ORDER BY heat, time DESC, _device LIMIT 1",
  "SELECT DISTINCT ON (state) * FROM pumps ORDER BY state, time DESC, _device",
  "SELECT DISTINCT ON (time::date) * FROM pumps ORDER BY time::date, time DESC, _device",
  "SELECT p.time FROM pumps p JOIN assets ON power = starts ORDER BY time DESC LIMIT 1",
  "SELECT max(time) FILTER (WHERE flow > 70) FROM pumps",
  "SELECT max(time), stddev(starts) FROM pumps",
])("last values cannot answer %s", async (sql) => {
  expect(await checkedPlan(sql)).not.toContain("SELECT LAST");
});

test("the dialect's notice about an aggregate reaches the client", async () => {
  const notices: unknown[] = [];
  on.once("notice", ({ message }) => notices.push(message));
  await on.query("SELECT avg(starts)::text FROM pumps");
  expect(notices).toEqual([expect.stringContaining("no trailing zeros")]);
});

test.each([
  ["SELECT * FROM pumps LIMIT 5", "5"],
  ["SELECT upper(pump), flow + 1 FROM pumps LIMIT 5 OFFSET 200", "205"],
  ["SELECT count(*) FROM (SELECT * FROM pumps LIMIT 300) t WHERE pump = 'p1'", "300"],
  ["SELECT * FROM pumps LIMIT 0", undefined],
  ["SELECT flow FROM pumps LIMIT 99999999999", undefined],
  ["SELECT flow FROM pumps LIMIT 5 OFFSET (SELECT 9)", undefined],
  ["SELECT flow FROM pumps LIMIT 5%", undefined],
  ["SELECT flow FROM pumps WHERE flow > 70 LIMIT 5", undefined],
  ["SELECT flow FROM pumps ORDER BY 1 LIMIT 5", undefined],
  ["SELECT DISTINCT state FROM pumps LIMIT 5", undefined],
  ["SELECT state FROM pumps GROUP BY ALL LIMIT 5", undefined],
  ["SELECT stddev(heat) FROM pumps LIMIT 5", undefined],
  ["SELECT count(*) OVER () FROM pumps LIMIT 5", undefined],
  ["SELECT 1 FROM pumps JOIN assets USING (pump) LIMIT 5", undefined],
])("%s has the limit %s in the cluster", async (sql, limit) => {
  expect(/LIMIT (\d+)/.exec(await checkedPlan(sql))?.[1]).toBe(limit);
});

test("nothing is pushed down with ringtide.pushdown = off", async () => {
  expect(await planOf(off, "SELECT avg(flow) FROM pumps WHERE pump = 'p1' AND time < now()")).not.toMatch(
    /WHERE|sum\(/,
  );
});

test.runIf(hasPostgres())(
  `random queries agree with PostgreSQL, with and without pushdown (seed ${SEED})`,
  async () => {
    const server = await startPostgres();
    onTestFinished(() => server.stop());
    const postgres = await server.connect();
    await postgres.query(copy);
    const counts = { queries: 0, withRows: 0, aggregated: 0, filtered: 0 };
    // Each time zone needs an engine of its own.
    for (const zone of Object.keys(ZONES).slice(0, amount(2, Infinity))) {
      for (const client of [on, off, postgres]) await client.query(`SET TimeZone = '${zone}'`);
      for (let round = 0; round < amount(10, 100); round++) {
        const { sql, values } = new RandomQuery(random);
        const expected = await resultOf(postgres, sql, values);
        for (const [name, client] of Object.entries({ on, off })) {
          const actual = await resultOf(client, sql, values).catch(String);
          expect.soft(actual, `pushdown ${name} in ${zone}: ${sql} [${values}]`).toEqual(expected);
        }
        const plan = await planOf(on, sql, values).catch(String);
        counts.queries++;
        if (expected.length > 0) counts.withRows++;
        if (AGGREGATED.test(plan)) counts.aggregated++;
        if (/TAGS\(/.test(plan) || (/WHERE/.test(plan) && !/GROUP BY/.test(plan))) counts.filtered++;
      }
    }
    console.info(counts);
    expect(counts.aggregated).toBeGreaterThan(counts.queries / 10);
  },
);
