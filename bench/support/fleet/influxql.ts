import { short } from "../figures.ts";
import { type HttpClient, pathOf } from "../peers/http.ts";
import { influxdb, startInfluxdb } from "../peers/influxdb.ts";
import type { Database } from "../peers/peer.ts";
import { cpuSecondsOfAll } from "../usage.ts";
import type { WatchedCluster } from "../watched-cluster.ts";
import { type Cell, FIELDS, type Fleet } from "./data.ts";
import { Digest, NO_HOST } from "./digest.ts";
import type { FleetPeer } from "./peer-systems.ts";
import { HIGH, isRaw, type Question } from "./queries.ts";
import { pairTotals, type System } from "./system.ts";
import { hostName, hostOf, tagsOf } from "./tags.ts";

/* Ringtide's query languages in the fleet benchmark, and InfluxDB. All get the same lines, and answer in JSON over HTTP. */

const MEASUREMENT = "root.bench.cpu";

interface InfluxSeries {
  readonly tags?: { readonly hostname: string };
  readonly columns: readonly string[];
  readonly values: readonly (readonly Cell[])[];
}

/** The statements of TSBS. Its groupby-orderby-limit and lastpoint have no lower bound. */
function influxQlOf({ kind, fields, hosts, fromMs, toMs, windowMs, limit }: Question): string {
  const ofHosts =
    hosts === undefined ? "" : `(${hosts.map((host) => `hostname = '${hostName(host)}'`).join(" OR ")}) AND `;
  const [from, to] = [fromMs, toMs].map((ms) => `'${new Date(ms).toISOString()}'`);
  const where = `${ofHosts}${limit === undefined ? `time >= ${from} AND ` : ""}time < ${to}`;
  const windows = (call: string) =>
    `SELECT ${fields.map((field) => `${call}(${field})`).join(", ")} FROM cpu WHERE ${where} GROUP BY time(${windowMs}ms)`;
  switch (kind) {
    case "max":
      return `${windows("max")}${limit === undefined ? "" : ` ORDER BY time DESC LIMIT ${limit}`}`;
    case "avg":
      return `${windows("mean")}, hostname`;
    case "high":
      return `SELECT * FROM cpu WHERE ${fields[0]} > ${HIGH}.0 AND ${where}`;
    case "last":
      return `SELECT * FROM cpu GROUP BY "hostname" ORDER BY time DESC LIMIT 1`;
  }
}

/** The same statements in Ringtide's SQL. */
function sqlByTagsOf({ kind, fields, hosts, fromMs, toMs, windowMs, limit }: Question): string {
  const ofHosts = hosts === undefined ? "" : `TAGS(hostname) IN (${hosts.map((host) => `'${hostName(host)}'`)}) AND `;
  const from = `FROM ${MEASUREMENT}.**`;
  const where = `${ofHosts}${limit === undefined ? `time >= ${fromMs} AND ` : ""}time < ${toMs}`;
  const windows = (call: string) =>
    `SELECT ${fields.map((field) => `${call}(${field})`).join(", ")} ${from} WHERE ${where} GROUP BY time(${windowMs}ms)`;
  switch (kind) {
    case "max":
      return `${windows("max")}${limit === undefined ? "" : ` ORDER BY TIME DESC LIMIT ${limit}`} ALIGN BY TAGS()`;
    case "avg":
      return `${windows("avg")} ALIGN BY TAGS(hostname)`;
    case "high":
      return `SELECT TAGS(hostname), ${fields} ${from} WHERE ${fields[0]} > ${HIGH} AND ${where} ALIGN BY TAGS()`;
    case "last":
      return `SELECT ${fields} ${from} ORDER BY TIME DESC LIMIT 1 ALIGN BY TAGS(hostname)`;
  }
}

function deviceOf(host: number): string {
  const sorted = tagsOf(host).sort(([a], [b]) => (a < b ? -1 : 1));
  const nodes = sorted.map(([key, value]) => (value.includes(".") ? `"${key}:${value}"` : `${key}:${value}`));
  return [MEASUREMENT, ...nodes].join(".");
}

/** The same statements with the full path of each device, which needs no lookup in the tag index. */
function sqlByPathOf({ kind, fields, hosts, fromMs, toMs, windowMs, limit }: Question): string {
  const from = `FROM ${hosts?.map(deviceOf).join(", ") ?? `${MEASUREMENT}.**`}`;
  const select = (call: string) => `SELECT ${fields.map((field) => `${call}(${field})`).join(", ")} ${from}`;
  const windows = `GROUP BY ([${fromMs}, ${toMs}), ${windowMs}ms)`;
  switch (kind) {
    case "max": {
      const order = limit === undefined ? "" : ` ORDER BY TIME DESC LIMIT ${limit}`;
      return `${select("max_value")} ${windows}${hosts?.length === 1 ? "" : ", LEVEL = 1"}${order}`;
    }
    case "avg":
      return `${select("avg")} ${windows} ALIGN BY DEVICE`;
    case "high": {
      const where = `WHERE ${fields[0]} > ${HIGH} AND time >= ${fromMs} AND time < ${toMs}`;
      return `SELECT ${fields.join(", ")} ${from} ${where} ALIGN BY DEVICE`;
    }
    case "last":
      return `SELECT LAST * ${from}`;
  }
}

function seriesIn(text: string): readonly InfluxSeries[] {
  const [{ error, series = [] }] = JSON.parse(text).results;
  if (error !== undefined) throw new Error(error);
  return series;
}

function influxDialect({ get }: Pick<Database, "get">): Pick<System, "knows" | "ask" | "listHosts"> {
  const execute = (q: string) => get(pathOf("/query", { db: "bench", epoch: "ms", q }));
  return {
    knows: () => true,
    async ask(question) {
      const text = await execute(influxQlOf(question));
      return () => {
        const digest = new Digest();
        for (const { tags, columns, values } of seriesIn(text)) {
          const hostAt = columns.indexOf("hostname");
          const places = question.fields.map((field, at) => (isRaw(question) ? columns.indexOf(field) : at + 1));
          for (const row of values)
            addRow(
              digest,
              tags?.hostname ?? row[hostAt],
              row[0],
              places.map((at) => row[at]),
            );
        }
        return digest;
      };
    },
    async listHosts() {
      const text = await execute('SHOW TAG VALUES FROM cpu WITH KEY = "hostname"');
      return () => seriesIn(text).flatMap(({ values }) => values.map(([, value]) => String(value)));
    },
  };
}

function addRow(
  digest: Digest,
  host: Cell | undefined,
  timeMs: Cell | undefined,
  values: readonly (Cell | undefined)[],
): void {
  const number = host === undefined ? NO_HOST : hostOf(String(host));
  // /sql writes an INT64 as a string.
  for (const [field, value = null] of values.entries())
    digest.add(number, Number(timeMs), field, value !== null && field < FIELDS.length ? Number(value) : value);
}

function sqlDialect(http: HttpClient, statementOf: (question: Question) => string): Pick<System, "knows" | "ask"> {
  return {
    knows: () => true,
    async ask(question) {
      const q = statementOf(question);
      const text = await http.call("GET", pathOf("/sql", { q, format: "json", time_format: "ms" }));
      return () => {
        const digest = new Digest();
        for (const line of text.split("\n").filter((one) => one.startsWith("["))) {
          const [timeMs, ...cells] = JSON.parse(line) as Cell[];
          const name = question.kind === "max" ? undefined : String(cells.shift());
          const [, host, field] = /^(.*)\.(usage_\w+)$/.exec(name ?? "") ?? [];
          // SELECT LAST has a row for each series.
          if (host === undefined) addRow(digest, name, timeMs, cells);
          else digest.add(hostOf(host), Number(timeMs), FIELDS.indexOf(field ?? ""), Number(cells[0]));
        }
        return digest;
      };
    },
  };
}

/**
 * With its default cache, InfluxDB writes a file for about every second row of 40,000 hosts, and the load takes over ten
 * minutes. With this one it writes few files, which also suits its queries best.
 */
const LARGE_CACHE = 'cache-snapshot-memory-size = "1g"\ncache-max-memory-size = "4g"';

export const influxPeer: FleetPeer = {
  ...influxdb,
  dialect: influxDialect,
  async totalsOf(database, measurement, fields) {
    const q = `SELECT ${fields.map((field) => `count("${field}"), sum("${field}")`)} FROM "${measurement}"`;
    const [series] = seriesIn(await database.get(pathOf("/query", { db: "bench", q })));
    return pairTotals(series?.values[0]?.slice(1) ?? []);
  },
};

export const influxPeerForQueries: FleetPeer = {
  ...influxPeer,
  start: (directory, processes) => startInfluxdb(directory, processes, LARGE_CACHE),
};

/** A cluster of Ringtide. It is asked in the language of each question: in SQL by tags, or in InfluxQL. */
export function ownSystem(cluster: WatchedCluster, http: HttpClient, fleet: Fleet): System {
  const dialects = {
    sql: sqlDialect(http, sqlByTagsOf),
    influxql: influxDialect({ get: (path) => http.call("GET", path) }),
  };
  return {
    title: "Ringtide",
    role: "own",
    pids: cluster.pids,
    dataDirectories: cluster.nodes.map(({ dataDirectory }) => dataDirectory),
    write: (insert) => http.call("POST", "/write?db=bench", fleet.linesOf(insert)),
    untilInFiles: () => cluster.untilInFiles(),
    untilReadable: () => Promise.resolve(),
    expireBefore: (timeMs) => cluster.session.execute(`SET TTL TO root.bench ${Date.now() - timeMs}ms`),
    ...dialects.influxql,
    ask: (question) => dialects[question.language].ask(question),
  };
}

/** The same cluster, asked in the two wordings of SQL whatever the language of a question. */
export function inSqlWordings(system: System, http: HttpClient): System[] {
  const { listHosts: _, ...server } = system;
  return [
    { ...server, title: "ALIGN BY TAGS", ...sqlDialect(http, sqlByTagsOf) },
    { ...server, title: "SQL by path", ...sqlDialect(http, sqlByPathOf) },
  ];
}

/** Prints the time of SHOW TAG VALUES, for the first request after the start or the load, and for the two after it. */
export async function measureHostLists(systems: readonly System[], fleet: Fleet): Promise<void> {
  for (const { title, pids, listHosts } of systems) {
    if (listHosts === undefined) continue;
    const figures: string[] = [];
    for (let call = 0; call < 3; call++) {
      const [startedMs, cpuBefore] = [performance.now(), cpuSecondsOfAll(pids)];
      const hostsOf = await listHosts();
      figures.push(
        `${short(performance.now() - startedMs)} ms (CPU ${short(1000 * (cpuSecondsOfAll(pids) - cpuBefore))} ms)`,
      );
      const hosts = new Set(hostsOf().map(hostOf));
      if (hosts.size !== fleet.hosts) throw new Error(`${title} lists ${hosts.size} of ${fleet.hosts} hosts`);
    }
    console.log(`${title}, SHOW TAG VALUES: ${figures.join(", ")}`);
  }
}
