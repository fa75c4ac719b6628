/** The headline figures of the READMEs. The languages differ only in their words, so they cannot differ in a figure. */
import { HISTORY_POINTS, ofFleetQuery, ofInfluxQl, ofLines, ofTablets, SYSTEMS } from "./comparisons.ts";
import { type Cell, figureOf, type Published, ranked, rounded, table } from "./published.ts";

const influxQlRow = (run: Published, query: string): Cell[] =>
  ranked("lowest", [...ofInfluxQl(run, query), undefined, undefined]);

/** The rows in which all systems get the same requests come first. */
const ROWS = {
  lines: (run: Published) => ranked("highest", ofLines(run, "millionsPerSecond")),
  linesMemory: (run: Published) => ranked("lowest", ofLines(run, "peakMb")),
  runningDirectory: (run: Published) => ranked("lowest", ofLines(run, "directoryMb")),
  stoppedDirectory: (run: Published) => ranked("lowest", ofLines(run, "stoppedDirectoryMb")),
  influxQlAverage: (run: Published) => influxQlRow(run, "double-groupby-all"),
  influxQlOneHost: (run: Published) => influxQlRow(run, "single-groupby-1-1-1"),
  fleetAverage: (run: Published) => ranked("lowest", ofFleetQuery(run, "double-groupby-all")),
  fleetLast: (run: Published) => ranked("lowest", ofFleetQuery(run, "lastpoint")),
  oneHost: (run: Published) => ranked("lowest", ofFleetQuery(run, "single-groupby-1-1-1")),
  ingest: (run: Published) => ranked("highest", ofTablets(run, "ingest, M points/s acknowledged")),
  average: (run: Published) => ranked("lowest", ofTablets(run, "avg1000, ms")),
  last: (run: Published) => ranked("lowest", ofTablets(run, "last1000, ms")),
};

const FAULTS_WITHOUT_ETCD = ["kill", "full"] as const;
const HELD_FAULTS = ["drop", "pause", "link", "one-way", "slow", "hang"] as const;
const FAULTS = [...FAULTS_WITHOUT_ETCD, ...HELD_FAULTS];

interface Words {
  introduction(versions: string, cores: number): string;
  /** The row's label, and a cell for each of `SYSTEMS`. */
  readonly acknowledged: readonly string[];
  readonly rows: Readonly<Record<keyof typeof ROWS, string>>;
  lateRows(plainMs: string, lateMs: string): string;
  readonly stalls: string;
  readonly faults: Readonly<Record<(typeof FAULTS)[number], string>>;
}

export const ENGLISH: Words = {
  introduction: (versions, cores) =>
    `Measured with Ringtide ${versions} on ${cores} cores, which servers and client share. One node of each system gets the same *line protocol*
from 4,000 or 40,000 hosts with ten tags. *Tablets* are batches of 1,000 rows per device, which three nodes of Ringtide get from
its client library, and one node of the others as line protocol.
Queries are warm, and those of hosts read a live database. The best figure is bold, and a dash means not measured.`,
  acknowledged: ["an acknowledged write is", "on disk", "on disk", "in memory", "in the page cache"],
  rows: {
    lines: "line protocol, 4,000 hosts: ingest, M points/s",
    linesMemory: "line protocol, 4,000 hosts: peak memory, MiB",
    runningDirectory: "line protocol, 4,000 hosts: whole data directory, MB",
    stoppedDirectory: "the same after a clean stop, MB",
    influxQlAverage: "InfluxQL, 4,000 hosts: average of each series, CPU ms",
    influxQlOneHost: "InfluxQL, 4,000 hosts: one series, CPU ms",
    fleetAverage: "40,000 hosts: average of each series, CPU ms",
    fleetLast: "40,000 hosts: last row of each host, CPU ms",
    oneHost: "40,000 hosts: one series, CPU ms",
    ingest: "tablets: ingest, M points/s",
    average: "tablets: 1,000 averages, ms",
    last: "tablets: 1,000 last values, ms",
  },
  lateRows: (plainMs, lateMs) =>
    `Until they are compacted, 5% late rows slow the first count of 100 million points from ${plainMs} to ${lateMs} ms of CPU time.`,
  stalls: "Longest write stall in seconds, when the leader of three nodes fails for up to 60 s:",
  faults: {
    kill: "`kill -9`",
    full: "full disk",
    drop: "all packets dropped",
    pause: "suspended process",
    link: "cut link",
    "one-way": "one-way link",
    slow: "slow disk",
    hang: "hung disk",
  },
};

export const CHINESE: Words = {
  introduction: (versions, cores) =>
    `以下是 Ringtide ${versions} 的数据，服务端和客户端共用 ${cores} 个核心。每个系统都运行单个节点，接收来自 4,000 或 40,000 台主机的相同**行协议**数据，每台主机有十个标签。**Tablet** 指每个设备一批写入 1,000 行：Ringtide 运行三个节点，通过客户端库写入；其他系统运行单个节点，通过行协议写入。查询均已预热，针对主机的查询在持续写入的数据库上执行。最佳值以粗体标出，短横线表示未测量。`,
  acknowledged: ["写入返回成功时，数据", "已落盘", "已落盘", "在进程内存中", "在页缓存中"],
  rows: {
    lines: "行协议，4,000 台主机：写入速度（百万点/秒）",
    linesMemory: "行协议，4,000 台主机：内存峰值（MiB）",
    runningDirectory: "行协议，4,000 台主机：整个数据目录（MB）",
    stoppedDirectory: "同上，正常停机后（MB）",
    influxQlAverage: "InfluxQL，4,000 台主机：每条序列的平均值（CPU 毫秒）",
    influxQlOneHost: "InfluxQL，4,000 台主机：查询一条序列（CPU 毫秒）",
    fleetAverage: "40,000 台主机：每条序列的平均值（CPU 毫秒）",
    fleetLast: "40,000 台主机：每台主机的最新一行（CPU 毫秒）",
    oneHost: "40,000 台主机：查询一条序列（CPU 毫秒）",
    ingest: "Tablet：写入速度（百万点/秒）",
    average: "Tablet：1,000 条序列各自的平均值（毫秒）",
    last: "Tablet：1,000 条序列的最新值（毫秒）",
  },
  lateRows: (plainMs, lateMs) =>
    `在合并完成之前，5% 的乱序数据会使首次统计 1 亿个点所需的 CPU 时间从 ${plainMs} 毫秒增加到 ${lateMs} 毫秒。`,
  stalls: "三节点集群的 leader 发生最长 60 秒的故障时，写入的最长停顿（秒）：",
  faults: {
    kill: "`kill -9`",
    full: "磁盘已满",
    drop: "数据包全部丢失",
    pause: "进程暂停",
    link: "链路中断",
    "one-way": "链路单向中断",
    slow: "磁盘变慢",
    hang: "磁盘挂起",
  },
};

function stalls(run: Published, words: Words): string {
  const seconds = (cluster: string, fault: string): number =>
    figureOf(run, "failover-held", "clusters", cluster, "faults", fault, "stall", "worstMs") / 1000;
  const columns: Cell[][] = [
    ["Ringtide", "etcd"],
    ...FAULTS_WITHOUT_ETCD.map((fault) => [
      figureOf(run, "failover", fault, "longestPauseMs", "max") / 1000,
      undefined,
    ]),
    ...HELD_FAULTS.map((fault) => ranked("lowest", [seconds("3 nodes", fault), seconds("etcd", fault)])),
  ];
  const rows = [0, 1].map((row) => columns.map((column) => column[row]));
  return table(["", ...FAULTS.map((fault) => words.faults[fault])], rows);
}

export function headlines(run: Published, words: Words): string {
  const rows = Object.entries(ROWS).map(([key, cellsOf]) => [words.rows[key as keyof typeof ROWS], ...cellsOf(run)]);
  const countMs = (name: string) => rounded(figureOf(run, "history", HISTORY_POINTS, name, "countFirstMs"));
  const versions = new Set([run, ...Object.values(run.updates ?? {})].map(({ version }) => version));
  return [
    words.introduction([...versions].join(" / "), run.machine.cores),
    table(["", ...SYSTEMS], [words.acknowledged, ...rows]),
    words.lateRows(countMs("plain"), countMs("late-rows")),
    words.stalls,
    stalls(run, words),
  ].join("\n\n");
}
