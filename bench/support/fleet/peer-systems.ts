import { pathOf } from "../peers/http.ts";
import type { Database, DatabasePeer, TimeRange } from "../peers/peer.ts";
import { type CommitMode, questdb } from "../peers/questdb.ts";
import { type Series, victoriaMetrics } from "../peers/victoria-metrics.ts";
import { type Cell, FIELDS, type Fleet } from "./data.ts";
import { Digest, NO_HOST } from "./digest.ts";
import { HIGH, type Question } from "./queries.ts";
import { pairTotals, type System, type Totals } from "./system.ts";
import { hostName, hostOf, tagsOf } from "./tags.ts";

/** A peer, with the queries in its language. */
export interface FleetPeer extends DatabasePeer {
  dialect(database: Database, fleet: Fleet): Pick<System, "knows" | "ask" | "newHostDelayMs">;
  /** Returns the totals of each field over all hosts. */
  totalsOf(database: Database, measurement: string, fields: readonly string[], range: TimeRange): Promise<Totals[]>;
  /** How long after `untilInFiles` the points may still be only in memory. */
  readonly diskDelayMs?: number;
}

/** VictoriaMetrics keeps flushed rows in memory for five seconds, and looks for older ones every five. */
export const METRICS_DISK_DELAY_MS = 11_000;

function metricsPathOf({ kind, fields, hosts, fromMs, toMs, windowMs }: Question): string {
  const ofHosts = hosts === undefined ? "" : `, hostname=~"${hosts.map(hostName).join("|")}"`;
  const series = `{__name__=~"${fields.map((field) => `cpu_${field}`).join("|")}"${ofHosts}}`;
  // A window includes its end, and is named by it.
  const end = (toMs - 1) / 1000;
  if (kind === "last")
    return pathOf("/api/v1/query", { query: `last_over_time(${series}[${toMs - fromMs}ms])`, time: end });
  const bySeries = `${kind}_over_time(${series}[${windowMs}ms])`;
  const query = kind === "max" ? `max(${bySeries}) by (__name__)` : bySeries;
  return pathOf("/api/v1/query_range", { query, start: (fromMs + windowMs - 1) / 1000, end, step: windowMs / 1000 });
}

const metricsDialect: FleetPeer["dialect"] = (database, fleet) => ({
  // If its own timer flushes a new series before we do, it resets the cache of tag filters only every 10 to 11 s.
  newHostDelayMs: 12_000,
  // It has no rows and no texts. The last values of a host's series are its last row only if that row is complete.
  knows: ({ kind }) => kind !== "high" && !(kind === "last" && (fleet.shape.hasNulls || fleet.shape.hasTexts)),
  async ask(question) {
    const text = await database.get(metricsPathOf(question));
    return () => {
      const digest = new Digest();
      for (const { metric, value, values = [] } of JSON.parse(text).data.result as readonly Series[]) {
        const host = metric.hostname === undefined ? NO_HOST : hostOf(metric.hostname);
        const field = FIELDS.indexOf(metric.__name__?.slice("cpu_".length) ?? "");
        // last_over_time does not return the time of the point.
        if (value !== undefined)
          digest.add(host, fleet.timestampOf(fleet.lastMsOf(host), host), field, Number(value[1]));
        for (const [end, number] of values)
          digest.add(host, Math.round(end * 1000) + 1 - question.windowMs, field, Number(number));
      }
      return digest;
    };
  },
});

const metricsTotals: FleetPeer["totalsOf"] = async (database, measurement, fields, { fromMs, toMs }) => {
  const totalOf = async (call: string, field: string): Promise<number> => {
    const query = `sum(${call}_over_time(${measurement}_${field}[${toMs - fromMs}ms]))`;
    const text = await database.get(pathOf("/api/v1/query", { query, time: (toMs - 1) / 1000 }));
    return Number((JSON.parse(text).data.result as readonly Series[])[0]?.value?.[1] ?? 0);
  };
  const totals: Totals[] = [];
  for (const field of fields) totals.push({ count: await totalOf("count", field), sum: await totalOf("sum", field) });
  return totals;
};

const OTHER_TAGS = tagsOf(0).flatMap(([key]) => (key === "hostname" ? [] : [key]));

function questSqlOf({ language, kind, fields, hosts, fromMs, toMs, windowMs, limit }: Question): string {
  const columns = `timestamp, hostname, ${[...fields, ...(language === "influxql" ? OTHER_TAGS : [])]}`;
  const ofHosts = hosts === undefined ? "" : ` AND hostname IN (${hosts.map((host) => `'${hostName(host)}'`)})`;
  const from = `FROM cpu WHERE timestamp >= ${fromMs}000 AND timestamp < ${toMs}000${ofHosts}`;
  const windows = `${fields.map((field) => `${kind}(${field})`)} ${from} SAMPLE BY ${windowMs / 1000}s`;
  switch (kind) {
    case "max":
      return `SELECT timestamp, ${windows}${limit === undefined ? "" : ` ORDER BY timestamp DESC LIMIT ${limit}`}`;
    case "avg":
      return `SELECT timestamp, hostname, ${windows}`;
    case "high":
      return `SELECT ${columns} ${from} AND ${fields[0]} > ${HIGH}`;
    case "last":
      return `SELECT ${columns} FROM cpu LATEST ON timestamp PARTITION BY hostname`;
  }
}

const questDialect: FleetPeer["dialect"] = (database) => ({
  knows: () => true,
  async ask(question) {
    const text = await database.get(pathOf("/exec", { query: questSqlOf(question) }));
    return () => {
      const digest = new Digest();
      for (const [time, ...cells] of JSON.parse(text).dataset as readonly [string, ...Cell[]][]) {
        const timeMs = Date.parse(time);
        const host = question.kind === "max" ? NO_HOST : hostOf(String(cells.shift()));
        for (const field of question.fields.keys()) digest.add(host, timeMs, field, cells[field] ?? null);
      }
      return digest;
    };
  },
});

const questTotals: FleetPeer["totalsOf"] = async (database, measurement, fields) => {
  const query = `SELECT ${fields.map((field) => `count("${field}"), sum("${field}")`)} FROM "${measurement}"`;
  return pairTotals(JSON.parse(await database.get(pathOf("/exec", { query }))).dataset[0]);
};

export const metricsPeer: FleetPeer = {
  ...victoriaMetrics,
  dialect: metricsDialect,
  totalsOf: metricsTotals,
  diskDelayMs: METRICS_DISK_DELAY_MS,
};

export function questPeer(jar: string | undefined, commitMode: CommitMode): FleetPeer {
  return { ...questdb(jar, commitMode), dialect: questDialect, totalsOf: questTotals };
}

export function peerSystem(peer: FleetPeer, database: Database, pids: readonly number[], fleet: Fleet): System {
  return {
    title: peer.title,
    role: "peer",
    pids,
    dataDirectories: [database.dataDirectory],
    write: (insert) => database.write(fleet.linesOf(insert)),
    untilInFiles: () => database.untilInFiles(),
    untilReadable: () => database.untilReadable(),
    ...peer.dialect(database, fleet),
  };
}
