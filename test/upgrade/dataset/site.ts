import { operate, parseAddress } from "@ringtide/client";
import type { Step } from "./odd.ts";

/*
 * What releases store since 0.5.0: retention policies, grants on databases, InfluxQL's continuous queries, alert rules,
 * MQTT rules, dashboards, widened series, long paths, and deletions that can be undone.
 */

export interface SiteNode {
  readonly rpc: string;
  readonly http?: string | undefined;
}

/** The stored rule never fires, so nothing calls this address. */
export const RECEIVERS = { ops: { webhook: "http://127.0.0.1:1/" } };

const LONG_DEVICE = `root.site.${Array.from({ length: 12 }, (_, level) => `level${level}`.padEnd(100, "x")).join(".")}`;
const DASHBOARD = {
  name: "Hall 1",
  range: { fromMs: 0, toMs: 100 },
  panels: [{ title: "Power", kind: "plot", sql: "SELECT flushed FROM root.site.widened" }],
};

export const SITE_MERGED: readonly Step[] = [
  "CREATE TIMESERIES root.site.widened.flushed INT64",
  "CREATE TIMESERIES root.site.widened.logged INT32",
  "INSERT INTO root.site.widened(time, flushed, logged) VALUES (1, 10, 11), (2, 20, 21)",
  "INSERT INTO root.site.undone(time, flushed, logged) VALUES (1, 1.5, 2.5), (2, 3.5, 4.5)",
  `INSERT INTO ${LONG_DEVICE}(time, deep) VALUES (1, true)`,
  "CREATE ALERT overload ON root.site.widened WHEN max_value(flushed) > 1000 OVER 1h LABELS (hall = '1') NOTIFY ops",
];

export const SITE_FILES: readonly Step[] = [
  "ALTER TIMESERIES root.site.widened.flushed SET DATA TYPE DOUBLE",
  "INSERT INTO root.site.widened(time, flushed) VALUES (3, 30.5)",
  "DELETE FROM root.site.undone.flushed WHERE time = 1",
];

export const SITE_TAIL: readonly Step[] = [
  "ALTER TIMESERIES root.site.widened.logged SET DATA TYPE DOUBLE",
  "INSERT INTO root.site.widened(time, logged) VALUES (4, 41.5)",
  "DELETE TIMESERIES root.site.undone.logged",
];

export async function post(node: SiteNode, path: string, body: string | URLSearchParams): Promise<unknown> {
  const response = await fetch(`http://${node.http}${path}`, {
    method: "POST",
    body,
    headers: { "ringtide-console": "1", connection: "close" },
  });
  const text = await response.text();
  if (!response.ok || text.includes('"error"')) throw new Error(`${path} failed with ${response.status}: ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

export function influxql(node: SiteNode, db: string, statements: readonly string[]): Promise<unknown> {
  return post(node, "/query", new URLSearchParams({ db, q: statements.join(";") }));
}

/** Creates the objects that SQL cannot create. */
export async function writeSiteObjects(node: SiteNode): Promise<void> {
  await influxql(node, "meters", [
    "CREATE DATABASE meters WITH DURATION INF NAME raw",
    "CREATE RETENTION POLICY century ON meters DURATION 5200w REPLICATION 1",
    "CREATE USER billing WITH PASSWORD 'a secret'",
    "GRANT READ ON meters TO billing",
    "CREATE CONTINUOUS QUERY weekly ON meters BEGIN SELECT mean(w) INTO century.power FROM power GROUP BY time(1w), * END",
  ]);
  await post(node, "/write?db=meters&precision=ms", "power,hall=1 w=5i 1\npower,hall=2 w=6i 1");
  await post(node, "/write?db=meters&precision=ms", "power,hall=1 w=5.5 2");
  await operate(parseAddress(node.rpc), { do: "setMqttRule", topics: "meter/+", settings: ["time=epoch", "unit=s"] });
  await post(node, "/console/save-dashboard", JSON.stringify({ id: "hall", revision: 0, dashboard: DASHBOARD }));
}

export async function dashboardOf(node: SiteNode, id: string): Promise<unknown> {
  const response = await fetch(`http://${node.http}/console/dashboard?id=${id}`, {
    headers: { "ringtide-console": "1", connection: "close" },
  });
  // An upgrade adds the version in the background.
  const { sqlVersion: _, ...saved } = (await response.json()) as { readonly sqlVersion?: number };
  return saved;
}

/** Reads the objects of `writeSiteObjects`. */
export async function readSiteObjects(node: SiteNode): Promise<object> {
  return {
    influxql: await influxql(node, "meters", [
      "SHOW RETENTION POLICIES",
      "SHOW GRANTS FOR billing",
      "SHOW CONTINUOUS QUERIES",
      "SELECT * FROM power",
    ]),
    mqttRules: await operate(parseAddress(node.rpc), { do: "mqttRules" }),
    dashboard: await dashboardOf(node, "hall"),
  };
}
