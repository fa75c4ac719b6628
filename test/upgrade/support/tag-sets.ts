import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { at } from "./tags.ts";

/* What needs the feature `tagSets`. It reads the rows of `linesAreWritten`: 24 hosts with the values 0.5 and 2. */

const HOST = "root.lines.cpu.host:web1";
const RANGE = "WHERE time >= 0 AND time < 1000";

/** Calls of the new functions and parameters, the name by which each is refused, and its last value for one host. */
const CALLS: readonly (readonly [call: string, name: string, value: number])[] = [
  ["median(idle)", "the function median", 1.25],
  ["percentile(idle, 90)", "the function percentile", 2],
  ["count_distinct(idle)", "the function count_distinct", 2],
  ["integral(idle, 1ms)", "the function integral", 1.25],
  ["spread(idle)", "the function spread", 1.5],
  ["time_of_min(idle)", "the function time_of_min", 1],
  ["time_of_max(idle)", "the function time_of_max", 2],
  ["min(idle)", "the function min", 0.5],
  ["max(idle)", "the function max", 2],
  ["mean(idle)", "the function mean", 1.25],
  ["moving_average(idle, 2)", "the function moving_average", 1.25],
  ["cumulative_sum(idle)", "the function cumulative_sum", 2.5],
  ["pow(idle, 3)", "the function pow", 8],
  ["log2(idle)", "the function log2", 1],
  ["atan2(idle, 2)", "the function atan2", Math.PI / 4],
  ["derivative(idle, 1s)", "the parameter unit of derivative", 1500],
  ["non_negative_derivative(idle, 1s)", "the parameter unit of non_negative_derivative", 1500],
  [
    "non_negative_difference(idle, 'ignoreDecreases'='true')",
    "the parameter ignoreDecreases of non_negative_difference",
    1.5,
  ],
];

const STATEMENTS: readonly (readonly [sql: string, name: string, value: number])[] = [
  ["SELECT sum(idle) FROM root.lines.cpu.* ALIGN BY TAGS()", "ALIGN BY TAGS", 60],
  ["SELECT sum(idle) INTO root.by_host.cpu(idle) FROM root.lines.cpu.* ALIGN BY TAGS(host)", "ALIGN BY TAGS", 24],
  [`SELECT sum(idle) FROM ${HOST} ${RANGE} GROUP BY time(1s)`, "GROUP BY time()", 2.5],
  [`SELECT idle FROM ${HOST} WHERE pow(idle, 2) < 1`, "the function pow", 0.5],
  ...CALLS.map(([call, name, value]) => [`SELECT ${call} FROM ${HOST}`, name, value] as const),
];

const CONTINUOUS: readonly (readonly [select: string, name: string])[] = [
  ["count(v) INTO root.cq_sets.m(v) FROM root.ahead.m.* GROUP BY time(1s) ALIGN BY TAGS(host)", "ALIGN BY TAGS"],
  ["median(v) INTO root.cq_median.m.host:a(v) FROM root.ahead.m.host:a GROUP BY time(1s)", "the function median"],
  ["mean(v) INTO root.cq_mean.m.host:a(v) FROM root.ahead.m.host:a GROUP BY time(1s)", "the function mean"],
];

/** InfluxQL statements, the name by which each is refused, and a part of its response. */
const INFLUXQL: readonly (readonly [statement: string, name: string, part: string])[] = [
  ["SELECT sum(idle) FROM cpu", "SELECT", ",60]]"],
  ["SHOW MEASUREMENTS", "SHOW MEASUREMENTS", '[["cpu"],["disk"]]'],
  ["SHOW TAG KEYS", "SHOW TAG KEYS", '[["host"]]'],
  ["SHOW TAG VALUES WITH KEY = host", "SHOW TAG VALUES", '["host","web23"]'],
  ["SHOW FIELD KEYS", "SHOW FIELD KEYS", '[["idle","float"]]'],
  ["SHOW SERIES", "SHOW SERIES", '["cpu,host=web23"]'],
];

async function influxql({ http }: NodeProcess, statement: string): Promise<string> {
  return await (await fetch(`http://${http}/query?db=lines&q=${encodeURIComponent(statement)}`)).text();
}

/** `node` must be a current node, and another must run 0.3.0 or an earlier release. */
export async function tagSetsAreRefused(node: NodeProcess, hasContinuousQueries: boolean): Promise<void> {
  const creates = CONTINUOUS.map(([select, name]) => [`CREATE CQ early BEGIN SELECT ${select} END`, name] as const);
  await at(node.rpc, async (session) => {
    for (const [sql, name] of [...STATEMENTS, ...(hasContinuousQueries ? creates : [])])
      await expect(session.execute(sql), sql).rejects.toMatchObject({
        code: "UNSUPPORTED",
        message: expect.stringContaining(`${name} can be used once all nodes have version`),
      });
    if (hasContinuousQueries)
      expect((await (await session.execute("SHOW CQS")).toArray()).map(({ values }) => values[0])).not.toContain(
        "early",
      );
  });
  for (const [statement, name] of INFLUXQL)
    expect(await influxql(node, statement)).toMatch(new RegExp(`"error":".*${name}.* once all nodes have version`));
  // Writers send this at their start.
  expect(await influxql(node, "SHOW DATABASES")).toContain('["lines"]');
}

/** All nodes must run 0.4.0 or later. */
export async function tagSetsWork(nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) {
    await eventually("the node knows tag sets", async () => !(await influxql(node, "SHOW SERIES")).includes('"error"'));
    for (const [statement, , part] of INFLUXQL) expect(await influxql(node, statement)).toContain(part);
    await at(node.rpc, async (session) => {
      for (const [sql, , value] of STATEMENTS) {
        const rows = await (await session.execute(sql, { consistency: "strong" })).toArray();
        expect(Number(rows.at(-1)?.values.at(-1)), sql).toBe(value);
      }
    });
  }
  await at(nodes[0]?.rpc ?? "", async (session) => {
    // Rows of the future keep every run supplied, however slow the machine is.
    const rows = Array.from({ length: 600 }, (_, i) => `(${(Math.floor(Date.now() / 1000) + i) * 1000}, 1)`);
    await session.execute(`INSERT INTO root.ahead.m.host:a(time, v) VALUES ${rows.join()}`);
    for (const [n, [select]] of CONTINUOUS.entries())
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
