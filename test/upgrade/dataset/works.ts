import { operate, parseAddress, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { type Answer, answerOf } from "../support/answers.ts";
import type { Step } from "./odd.ts";
import { dashboardOf, influxql, post, type SiteNode } from "./site.ts";

/*
 * What releases store since 0.6.0: device tags, widening to INT64 and from FLOAT, deletions by value, former default
 * policies, the history, pauses and conditions of alerts, MQTT rules with `events` and `compat`, dashboards with
 * charts, and continuous queries with keys.
 */

const PUMP_SQL = "SELECT sum(bar) FROM root.works.pump GROUP BY time(1h)";
const DASHBOARD = {
  name: "Charts",
  range: { calendar: "today" },
  panels: [
    { title: "Bars", kind: "bars", sql: PUMP_SQL },
    { title: "XY", kind: "xy", sql: "SELECT bar, rpm FROM root.works.pump" },
  ],
};
const MQTT_RULES: Readonly<Record<string, readonly string[]>> = {
  "doors/#": ["events", "availability"],
  "legacy/#": ["compat=0.4.0"],
  "legacy/timed/+": ["time=ts", "compat=0.4.0"],
};
const HOT = "WHEN last_value(t) > 90 OVER 30d";

export const WORKS_MERGED: readonly Step[] = [
  "CREATE ALIGNED TIMESERIES root.works.numbers(i INT32, f FLOAT, li INT32, lf FLOAT)",
  "INSERT INTO root.works.numbers(time, i, f, li, lf) VALUES (1, -1, 0.1, -2, 0.2), (2, 2147483647, 1.5, 7, 2.5)",
  `INSERT INTO root.works.pump(time, bar, rpm, state) VALUES (1, -127, 10, 'on'), (2, 5, 20, 'on'), (3, -127, 30, 'off'),
    (4, 6, 40, 'off'), (5, 7, 50, 'on')`,
  "INSERT INTO root.works.hall.m1(time, a) VALUES (1, 1)",
  "INSERT INTO root.works.hall.m2(time, a) VALUES (1, 2)",
  "ALTER DEVICE root.works.hall UPSERT TAGS(line='a') ATTRIBUTES(vendor='Acme')",
  "INSERT INTO root.works.line--b(time, v) VALUES (1, 3)",
];

export const WORKS_FILES: readonly Step[] = [
  "ALTER TIMESERIES root.works.numbers.i SET DATA TYPE INT64",
  "ALTER TIMESERIES root.works.numbers.f SET DATA TYPE DOUBLE",
  "INSERT INTO root.works.numbers(time, i, f) VALUES (3, 3000000000, 0.1)",
  "DELETE FROM root.works.pump.bar WHERE bar = -127",
  "INSERT INTO root.works.hall.m1(time, b) VALUES (2, 3)",
  // The sources of these queries have no recent rows, so they write nothing.
  `CREATE CQ by_line BEGIN SELECT max(a) INTO root.works.lines(a) FROM root.works.hall.* GROUP BY time(1h), TAGS(line) END`,
  "CREATE CQ by_state BEGIN SELECT max(rpm) INTO root.works.states(rpm) FROM root.works.pump GROUP BY time(1h), state END",
  `CREATE CQ nested BEGIN SELECT max(rpm) INTO root.works.peaks(rpm) FROM (SELECT rpm FROM root.works.pump)
    GROUP BY time(1h) END`,
  `CREATE CQ dashes BEGIN SELECT max(v) /* hourly */ INTO root.works.dashes(v) FROM root.works.line--b -- the source
    WHERE v > 0 && v < 100 GROUP BY time(1h) END`,
];

export const WORKS_TAIL: readonly Step[] = [
  "ALTER TIMESERIES root.works.numbers.li SET DATA TYPE INT64",
  "ALTER TIMESERIES root.works.numbers.lf SET DATA TYPE DOUBLE",
  "INSERT INTO root.works.numbers(time, li, lf) VALUES (4, -3000000000, 0.2)",
  "DELETE FROM root.works.pump.rpm WHERE time IN (2, 4)",
  "ALTER DEVICE root.works.hall.m2 UPSERT TAGS(line='b')",
  "INSERT INTO root.works.hall.m2(time, b) VALUES (2, 4)",
];

/** Their results are recorded together with those of `readOdd`. */
export const WORKS_QUERIES: readonly string[] = [
  "SHOW TIMESERIES DETAILS root.works.hall",
  "SELECT sum(a), sum(b) FROM root.works.hall.* ALIGN BY TAGS(line)",
];

/** Leaves an ended episode, a firing instance, a pending one, and a paused rule. */
async function writeAlerts(session: Session): Promise<void> {
  const hasRows = async (statement: string, count: number): Promise<boolean> =>
    (await answerOf(session, statement)).rows.length === count;
  await session.execute("INSERT INTO root.ovens.cooled(t) VALUES (95)");
  await session.execute("INSERT INTO root.ovens.hot(t) VALUES (95)");
  await session.execute(`CREATE ALERT oven_hot ON root.ovens.* ${HOT} EVERY 1s`);
  await eventually("both ovens fire", () => hasRows("SHOW FIRING ALERTS", 2));
  await session.execute("INSERT INTO root.ovens.cooled(t) VALUES (20)");
  await eventually("one oven has resolved", () => hasRows("SHOW FIRING ALERTS", 1));
  await session.execute(
    `CREATE ALERT oven_lasting ON root.ovens.* WHERE TAGS(kind) != 'spare' ${HOT} FOR 20d EVERY 30s`,
  );
  await eventually("the hot oven is pending", () => hasRows("SHOW PENDING ALERTS", 1));
  // The tests open the directory much later, and should not have a run for each second to catch up on.
  await session.execute(`CREATE OR REPLACE ALERT oven_hot ON root.ovens.* ${HOT} EVERY 1m`);
  await session.execute("PAUSE ALERT oven_hot INSTANCE 'root.ovens.cooled' FOR 300d");
  await session.execute(
    "CREATE ALERT oven_paused ON root.ovens.* WHEN max_value(t) > 500 AND hour(now()) < 24 OVER 1h",
  );
  await session.execute("PAUSE ALERT oven_paused FOR 300d");
}

/** Creates the objects that the steps cannot create. */
export async function writeWorksObjects(node: SiteNode, session: Session): Promise<void> {
  await influxql(node, "tariffs", ["CREATE DATABASE tariffs WITH DURATION INF NAME former"]);
  await post(node, "/write?db=tariffs&precision=ms", "price v=1 1");
  await influxql(node, "tariffs", ["CREATE RETENTION POLICY later ON tariffs DURATION INF REPLICATION 1 DEFAULT"]);
  await post(node, "/write?db=tariffs&precision=ms", "price v=2 2");
  for (const [topics, settings] of Object.entries(MQTT_RULES))
    await operate(parseAddress(node.rpc), { do: "setMqttRule", topics, settings });
  await post(node, "/console/save-dashboard", JSON.stringify({ id: "charts", revision: 0, dashboard: DASHBOARD }));
  await writeAlerts(session);
}

export interface WorksObjects {
  readonly influxql: unknown;
  readonly dashboard: unknown;
  /** Some of their columns change with each run. */
  readonly answers: readonly Answer[];
}

/** Reads the objects of `writeWorksObjects`, except for the MQTT rules, which `readSiteObjects` lists. */
export async function readWorksObjects(node: SiteNode, session: Session): Promise<WorksObjects> {
  const statements = ["SHOW ALERTS", "SHOW FIRING ALERTS", "SHOW PENDING ALERTS", "SHOW ALERT HISTORY", "SHOW CQS"];
  return {
    influxql: await influxql(node, "tariffs", [
      "SHOW RETENTION POLICIES",
      "SELECT v FROM price",
      "SELECT v FROM former.price",
    ]),
    dashboard: await dashboardOf(node, "charts"),
    answers: await Promise.all(statements.map((statement) => answerOf(session, statement))),
  };
}
