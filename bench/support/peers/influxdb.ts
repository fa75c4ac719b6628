import { mkdirSync, writeFileSync } from "node:fs";
import { choosePorts } from "@ringtide/cli";
import type { CaseName, Question } from "../query-cases.ts";
import type { ServerProcesses } from "../server-processes.ts";
import { diskBytes } from "../usage.ts";
import { SERIES_NAMES } from "../workload.ts";
import { batchesOf } from "./answers.ts";
import { HttpClient, pathOf } from "./http.ts";
import { type Database, type DatabasePeer, outputOf, type TimeRange } from "./peer.ts";

const READY_MS = 30_000;
const FILES_MS = 60_000;
const DATABASE = "bench";

const TEN = SERIES_NAMES.join();
const OF_D = `FROM "query" WHERE device = 'd0'`;
const within = ({ fromMs, toMs }: TimeRange) => `time >= ${fromMs}ms AND time < ${toMs}ms`;

const QUERIES: Readonly<Record<CaseName, (question: Question) => string>> = {
  raw100kx10: () => `SELECT ${TEN} ${OF_D}`,
  raw1k: (question) => `SELECT ${TEN} ${OF_D} AND ${within(question)}`,
  agg1: () => `SELECT count(s0), mean(s0), max(s0) ${OF_D}`,
  aggPart1: (question) => `SELECT count(s0), mean(s0), max(s0) ${OF_D} AND ${within(question)}`,
  count1000: () => `SELECT count(*) FROM "query" GROUP BY device`,
  avg1000: () => `SELECT mean(*) FROM "query" GROUP BY device`,
  max1000: () => `SELECT max(*) FROM "query" GROUP BY device`,
  groupBy1000: (question) =>
    `SELECT mean(s0), max(s0), count(s0) ${OF_D} AND ${within(question)} GROUP BY time(100s, ${question.fromMs % 100_000}ms)`,
  last1000: () => `SELECT last(*) FROM "query" GROUP BY device`,
  filter: ({ above }) => `SELECT ${TEN} ${OF_D} AND s1 > ${above}`,
};

/** Returns the non-default settings. Telemetry is off, and the server listens only on loopback. */
function settings(directory: string, http: number, backup: number, ofData: string): string {
  return `
reporting-disabled = true
bind-address = "127.0.0.1:${backup}"
[meta]
  dir = "${directory}/db/meta"
[data]
  dir = "${directory}/db/data"
  wal-dir = "${directory}/db/wal"
  query-log-enabled = false
  # InfluxDB has no flush command, so make it flush after this much idle time.
  cache-snapshot-write-cold-duration = "1s"
${ofData}
[monitor]
  store-enabled = false
[subscriber]
  enabled = false
[http]
  bind-address = "127.0.0.1:${http}"
  log-enabled = false
`;
}

interface Answer {
  readonly results: readonly {
    readonly error?: string;
    readonly series?: readonly { readonly values: readonly (readonly number[])[] }[];
  }[];
}

/** `ofData` has further settings of the storage engine. */
export async function startInfluxdb(directory: string, processes: ServerProcesses, ofData = ""): Promise<Database> {
  const [ports = { meta: 0, data: 0 }] = await choosePorts(1, undefined);
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}/influxdb.conf`, settings(directory, ports.meta, ports.data, ofData));
  processes.start("influxd", ["run", "-config", `${directory}/influxdb.conf`], `${directory}/influxd.log`);
  const http = new HttpClient(ports.meta);
  await processes.until(() => http.answers("/ping"), READY_MS);
  const rowsOf = async (q: string) => {
    const { results }: Answer = JSON.parse(await http.call("POST", pathOf("/query", { db: DATABASE, epoch: "ms", q })));
    const error = results[0]?.error;
    if (error !== undefined) throw new Error(`${q}: ${error}`);
    return (results[0]?.series ?? []).flatMap(({ values }) => values);
  };
  await rowsOf(`CREATE DATABASE ${DATABASE}`);
  const withoutTimes = (rows: readonly (readonly number[])[]) => rows.map((row) => row.slice(1));
  return {
    port: http.port,
    dataDirectory: `${directory}/db`,
    write: async (lines, precision) =>
      void (await http.call("POST", `/write?db=${DATABASE}&precision=${precision ?? "n"}`, lines)),
    untilReadable: () => Promise.resolve(),
    untilInFiles: () => processes.until(() => Promise.resolve(diskBytes(`${directory}/db/wal`) === 0), FILES_MS),
    async countPoints(measurement, range) {
      const rows = await rowsOf(`SELECT count(*) FROM "${measurement}" WHERE ${within(range)}`);
      return withoutTimes(rows)
        .flat()
        .reduce((sum, count) => sum + count, 0);
    },
    knows: () => true,
    async ask(name, question) {
      const rows = await rowsOf(QUERIES[name](question));
      return () => batchesOf(name, withoutTimes(rows));
    },
    get: (path) => http.call("GET", path),
    close: () => http.close(),
  };
}

export const influxdb: DatabasePeer = {
  name: "influxdb",
  title: "InfluxDB",
  install: "apt-get install influxdb",
  acknowledged: "on the disk of one node",
  tabletsPerRequest: 32,
  version: () => outputOf("influxd", "version")?.match(/v?(\d\S*)/)?.[1],
  start: startInfluxdb,
};
