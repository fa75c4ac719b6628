import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { at } from "./tags.ts";

/* Checks tag sets, functions and InfluxQL on the rows of `linesAreWritten`: 24 hosts with the values 0.5 and 2. */

const HOST = "root.lines.cpu.host:web1";
const RANGE = "WHERE time >= 0 AND time < 1000";

/** Calls of functions, and the last value of each for one host. */
const CALLS: readonly (readonly [call: string, value: number])[] = [
  ["median(idle)", 1.25],
  ["percentile(idle, 90)", 2],
  ["count_distinct(idle)", 2],
  ["integral(idle, 1ms)", 1.25],
  ["spread(idle)", 1.5],
  ["time_of_min(idle)", 1],
  ["time_of_max(idle)", 2],
  ["min(idle)", 0.5],
  ["max(idle)", 2],
  ["mean(idle)", 1.25],
  ["moving_average(idle, 2)", 1.25],
  ["cumulative_sum(idle)", 2.5],
  ["pow(idle, 3)", 8],
  ["log2(idle)", 1],
  ["atan2(idle, 2)", Math.PI / 4],
  ["derivative(idle, 1s)", 1500],
  ["non_negative_derivative(idle, 1s)", 1500],
  ["non_negative_difference(idle, 'ignoreDecreases'='true')", 1.5],
];

const STATEMENTS: readonly (readonly [sql: string, value: number])[] = [
  ["SELECT sum(idle) FROM root.lines.cpu.* ALIGN BY TAGS()", 60],
  ["SELECT sum(idle) INTO root.by_host.cpu(idle) FROM root.lines.cpu.* ALIGN BY TAGS(host)", 24],
  [`SELECT sum(idle) FROM ${HOST} ${RANGE} GROUP BY time(1s)`, 2.5],
  [
    "SELECT sum(idle) FROM root.lines.cpu.* WHERE time < 1000 GROUP BY time(1s) ORDER BY TIME DESC LIMIT 1 ALIGN BY TAGS()",
    60,
  ],
  [`SELECT idle FROM ${HOST} WHERE pow(idle, 2) < 1`, 0.5],
  ...CALLS.map(([call, value]) => [`SELECT ${call} FROM ${HOST}`, value] as const),
];

const CONTINUOUS: readonly string[] = [
  "count(v) INTO root.cq_sets.m(v) FROM root.ahead.m.* GROUP BY time(1s) ALIGN BY TAGS(host)",
  "median(v) INTO root.cq_median.m.host:a(v) FROM root.ahead.m.host:a GROUP BY time(1s)",
  "mean(v) INTO root.cq_mean.m.host:a(v) FROM root.ahead.m.host:a GROUP BY time(1s)",
];

/** InfluxQL statements, and a part of the response to each. */
const INFLUXQL: readonly (readonly [statement: string, part: string])[] = [
  ["SELECT sum(idle) FROM cpu", ",60]]"],
  ["SHOW MEASUREMENTS", '[["cpu"],["disk"]]'],
  ["SHOW TAG KEYS", '[["host"]]'],
  ["SHOW TAG VALUES WITH KEY = host", '["host","web23"]'],
  ["SHOW FIELD KEYS", '[["idle","float"]]'],
  ["SHOW SERIES", '["cpu,host=web23"]'],
];

async function influxql({ http }: NodeProcess, statement: string): Promise<string> {
  return await (await fetch(`http://${http}/query?db=lines&q=${encodeURIComponent(statement)}`)).text();
}

export async function tagSetsWork(nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) {
    for (const [statement, part] of INFLUXQL) expect(await influxql(node, statement)).toContain(part);
    await at(node.rpc, async (session) => {
      for (const [sql, value] of STATEMENTS) {
        const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
        expect(Number(rows.at(-1)?.values.at(-1)), sql).toBe(value);
      }
    });
  }
  await at(nodes[0]?.rpc ?? "", async (session) => {
    // Rows of the future keep every run supplied, however slow the machine is.
    const rows = Array.from({ length: 600 }, (_, i) => `(${(Math.floor(Date.now() / 1000) + i) * 1000}, 1)`);
    await session.execute(`INSERT INTO root.ahead.m.host:a(time, v) VALUES ${rows.join()}`);
    for (const [n, select] of CONTINUOUS.entries())
      await session.execute(`CREATE CQ late${n} BEGIN SELECT ${select} END`);
    const lastValues = async () =>
      (await (await session.execute("SELECT LAST v FROM root.cq_*.m.host:a")).toArray()).map(({ values }) =>
        Number(values[1]),
      );
    await expect.poll(lastValues).toEqual(CONTINUOUS.map(() => 1));
    for (const n of CONTINUOUS.keys()) await session.execute(`DROP CQ late${n}`);
    // A later call must not find these results.
    await session.execute("DELETE TIMESERIES root.cq_*.m.host:a.v");
  });
}
