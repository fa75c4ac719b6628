import { pathOf } from "../peers/http.ts";
import type { Database, DatabasePeer } from "../peers/peer.ts";
import { questdb } from "../peers/questdb.ts";
import { type Series, victoriaMetrics } from "../peers/victoria-metrics.ts";
import { FIELDS, type Fleet, hostName, hostOf, type Insert, STEP_MS } from "./data.ts";
import { Digest, NO_HOST } from "./digest.ts";
import { HIGH, type Question } from "./queries.ts";
import type { System } from "./system.ts";

/** A peer, with the queries in its language. */
export interface FleetPeer extends DatabasePeer {
  dialect(database: Database, fleet: Fleet): Pick<System, "prepare" | "knows" | "ask">;
}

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
  knows: ({ kind }) => kind !== "high",
  async ask(question) {
    const text = await database.get(metricsPathOf(question));
    return () => {
      const digest = new Digest();
      for (const { metric, value, values = [] } of JSON.parse(text).data.result as readonly Series[]) {
        const host = metric.hostname === undefined ? NO_HOST : hostOf(metric.hostname);
        const field = FIELDS.indexOf(metric.__name__?.slice("cpu_".length) ?? "");
        // last_over_time does not return the time of the point.
        if (value !== undefined) digest.add(host, fleet.endMs - STEP_MS, field, Number(value[1]));
        for (const [end, number] of values)
          digest.add(host, Math.round(end * 1000) + 1 - question.windowMs, field, Number(number));
      }
      return digest;
    };
  },
});

function questSqlOf({ kind, fields, hosts, fromMs, toMs, windowMs, limit }: Question): string {
  const ofHosts = hosts === undefined ? "" : ` AND hostname IN (${hosts.map((host) => `'${hostName(host)}'`)})`;
  const from = `FROM cpu WHERE timestamp >= ${fromMs}000 AND timestamp < ${toMs}000${ofHosts}`;
  const windows = `${fields.map((field) => `${kind}(${field})`)} ${from} SAMPLE BY ${windowMs / 1000}s`;
  switch (kind) {
    case "max":
      return `SELECT timestamp, ${windows}${limit === undefined ? "" : ` ORDER BY timestamp DESC LIMIT ${limit}`}`;
    case "avg":
      return `SELECT timestamp, hostname, ${windows}`;
    case "high":
      return `SELECT timestamp, hostname, ${fields} ${from} AND ${fields[0]} > ${HIGH}`;
    case "last":
      return `SELECT timestamp, hostname, ${fields} FROM cpu LATEST ON timestamp PARTITION BY hostname`;
  }
}

const questDialect: FleetPeer["dialect"] = (database, fleet) => {
  const execute = (query: string) => database.get(pathOf("/exec", { query }));
  // The default capacity suits a few hundred hosts.
  const columns = `hostname SYMBOL CAPACITY ${Math.max(256, fleet.hosts)}, ${FIELDS.map((field) => `${field} DOUBLE`)}`;
  return {
    prepare: () =>
      execute(`CREATE TABLE cpu (${columns}, timestamp TIMESTAMP) TIMESTAMP(timestamp) PARTITION BY DAY WAL`),
    knows: () => true,
    async ask(question) {
      const text = await execute(questSqlOf(question));
      return () => {
        const digest = new Digest();
        for (const [time, ...cells] of JSON.parse(text).dataset as readonly [string, ...(string | number)[]][]) {
          const timeMs = Date.parse(time);
          const host = question.kind === "max" ? NO_HOST : hostOf(String(cells.shift()));
          for (const [field, value] of cells.entries()) digest.add(host, timeMs, field, Number(value));
        }
        return digest;
      };
    },
  };
};

export function fleetPeers(questdbJar: string | undefined): FleetPeer[] {
  return [
    { ...victoriaMetrics, dialect: metricsDialect },
    { ...questdb(questdbJar), dialect: questDialect },
  ];
}

export function linesOf(fleet: Fleet, { timeMs, hosts }: Insert): Buffer {
  const lines = hosts.map((host) => {
    const values = FIELDS.map((name, field) => `${name}=${fleet.valueAt(timeMs, host, field)}`);
    return `cpu,hostname=${hostName(host)} ${values} ${timeMs}\n`;
  });
  return Buffer.from(lines.join(""));
}

export function peerSystem(peer: FleetPeer, database: Database, pids: readonly number[], fleet: Fleet): System {
  return {
    title: peer.title,
    pids,
    write: (insert) => database.write(linesOf(fleet, insert)),
    untilInFiles: () => database.untilInFiles(),
    ...peer.dialect(database, fleet),
  };
}
