import { existsSync, globSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { choosePorts } from "@ringtide/cli";
import type { CaseName, Question } from "../query-cases.ts";
import type { ServerProcesses } from "../server-processes.ts";
import { SERIES_NAMES } from "../workload.ts";
import { batchesOf } from "./answers.ts";
import { HttpClient, pathOf } from "./http.ts";
import { type Database, type DatabasePeer, outputOf, type TimeRange } from "./peer.ts";

const READY_MS = 60_000;
const APPLIED_MS = 120_000;

const TEN = SERIES_NAMES.join();
const TIME = "timestamp::long time"; // a number is shorter than a formatted timestamp, and needs no parsing
const OF_D = "FROM query WHERE device = 'd0'";
const within = ({ fromMs, toMs }: TimeRange) => `timestamp >= ${fromMs}000 AND timestamp < ${toMs}000`;
const everywhere = (call: string) => `SELECT device, ${SERIES_NAMES.map((name) => `${call}(${name})`)} FROM query`;

const QUERIES: Readonly<Record<CaseName, (question: Question) => string>> = {
  raw100kx10: () => `SELECT ${TIME}, ${TEN} ${OF_D}`,
  raw1k: (question) => `SELECT ${TIME}, ${TEN} ${OF_D} AND ${within(question)}`,
  agg1: () => `SELECT count(s0), avg(s0), max(s0) ${OF_D}`,
  aggPart1: (question) => `SELECT count(s0), avg(s0), max(s0) ${OF_D} AND ${within(question)}`,
  count1000: () => everywhere("count"),
  avg1000: () => everywhere("avg"),
  max1000: () => everywhere("max"),
  groupBy1000: (question) =>
    `SELECT ${TIME}, avg(s0), max(s0), count(s0) ${OF_D} AND ${within(question)} SAMPLE BY 100s ALIGN TO FIRST OBSERVATION`,
  last1000: () => `SELECT device, ${TEN} FROM query LATEST ON timestamp PARTITION BY device`,
  filter: ({ above }) => `SELECT ${TIME}, ${TEN} ${OF_D} AND s1 > ${above}`,
};

/** With `sync`, QuestDB syncs a write to disk before it responds. Its default is `nosync`. */
export type CommitMode = "sync" | "nosync";

/** Returns the non-default settings. Telemetry is off, and only the HTTP port is open. */
function settings(port: number, commitMode: CommitMode): string {
  return `
http.net.bind.to=127.0.0.1:${port}
http.min.enabled=false
pg.enabled=false
line.tcp.enabled=false
line.udp.enabled=false
telemetry.enabled=false
cairo.commit.mode=${commitMode}
`;
}

interface Answer {
  readonly columns: readonly { readonly name: string }[];
  readonly dataset: readonly (readonly number[])[];
}

function withoutNames({ columns, dataset }: Answer): number[][] {
  const isValue = columns.map(({ name }) => name !== "time" && name !== "device");
  return dataset.map((row) => row.filter((_, column) => isValue[column]));
}

async function start(
  jar: string,
  commitMode: CommitMode,
  directory: string,
  processes: ServerProcesses,
): Promise<Database> {
  const [ports = { meta: 0 }] = await choosePorts(1, undefined);
  mkdirSync(`${directory}/conf`, { recursive: true });
  writeFileSync(`${directory}/conf/server.conf`, settings(ports.meta, commitMode));
  const collector = "-XX:+UseParallelGC"; // as in QuestDB's own start script
  const args = [collector, "-p", jar, "-m", "io.questdb/io.questdb.ServerMain", "-d", directory];
  processes.start("java", args, `${directory}/questdb.log`);
  const http = new HttpClient(ports.meta);
  const query = async (sql: string): Promise<Answer> =>
    JSON.parse(await http.call("GET", pathOf("/exec", { query: sql })));
  await processes.until(() => http.answers(pathOf("/exec", { query: "SELECT 1" })), READY_MS);
  const isApplied = async () =>
    (await query("SELECT count() FROM wal_tables() WHERE writerTxn <> sequencerTxn")).dataset[0]?.[0] === 0;
  const untilApplied = () => processes.until(isApplied, APPLIED_MS);
  return {
    port: http.port,
    dataDirectory: `${directory}/db`,
    write: async (lines, precision) => void (await http.call("POST", `/write?precision=${precision ?? "n"}`, lines)),
    untilReadable: untilApplied,
    untilInFiles: untilApplied,
    async countPoints(measurement, range) {
      const counts = SERIES_NAMES.map((name) => `count(${name})`).join();
      const { dataset } = await query(`SELECT ${counts} FROM ${measurement} WHERE ${within(range)}`);
      return dataset.flat().reduce((sum, count) => sum + count, 0);
    },
    knows: () => true,
    async ask(name, question) {
      const answer = await query(QUERIES[name](question));
      return () => batchesOf(name, withoutNames(answer));
    },
    get: (path) => http.call("GET", path),
    close: () => http.close(),
  };
}

/** Finds the newest QuestDB jar in the local Maven repository. */
function findJar(): string | undefined {
  const jars = globSync(join(homedir(), ".m2/repository/org/questdb/questdb/*/questdb-*.jar"));
  const newestFirst = new Intl.Collator("en", { numeric: true });
  return jars.sort((a, b) => newestFirst.compare(b, a)).find((jar) => /^questdb-[\d.]+\.jar$/.test(basename(jar)));
}

/** `named` is a jar to use instead of the one in the local Maven repository. */
export function questdb(named: string | undefined, commitMode: CommitMode = "nosync"): DatabasePeer {
  const jar = named ?? findJar();
  return {
    name: commitMode === "sync" ? "questdb-sync" : "questdb",
    title: commitMode === "sync" ? "QuestDB, sync" : "QuestDB",
    install: "mvn dependency:get -Dartifact=org.questdb:questdb:9.3.4, with Java 17 or newer",
    acknowledged: `${commitMode === "sync" ? "on the disk" : "in the file cache"} of one machine, and readable a moment later`,
    tabletsPerRequest: 64,
    version() {
      if (jar === undefined || !existsSync(jar) || outputOf("java", "-version") === undefined) return undefined;
      return /(\d[\d.]*)\.jar$/.exec(basename(jar))?.[1] ?? "of unknown version";
    },
    start: (directory, processes) => start(jar ?? "", commitMode, directory, processes),
  };
}
