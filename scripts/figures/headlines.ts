/** The headline figures of the READMEs. The languages differ only in their words, so they cannot differ in a figure. */
import { HISTORY_POINTS, ofFleetLoad, ofFleetQuery, ofLines, ofTablets, SYSTEMS } from "./comparisons.ts";
import { figureOf, type Published, ranked, rounded, table } from "./published.ts";

const ROWS = {
  ingest: (run: Published) => ranked("highest", ofTablets(run, "ingest, M points/s acknowledged")),
  average: (run: Published) => ranked("lowest", ofTablets(run, "avg1000, ms")),
  last: (run: Published) => ranked("lowest", ofTablets(run, "last1000, ms")),
  lines: (run: Published) => ranked("highest", ofLines(run, "millionsPerSecond")),
  linesMemory: (run: Published) => ranked("lowest", ofLines(run, "peakMb")),
  fleetBytes: (run: Published) => ranked("lowest", ofFleetLoad(run, "bytesPerPoint")),
  fleetAverage: (run: Published) => ranked("lowest", ofFleetQuery(run, "double-groupby-all")),
  oneHost: (run: Published) => ranked("lowest", ofFleetQuery(run, "single-groupby-1-1-1")),
};

interface Words {
  introduction(run: Published): string;
  /** The row's label, and a cell for each of `SYSTEMS`. */
  readonly acknowledged: readonly string[];
  readonly rows: Readonly<Record<keyof typeof ROWS, string>>;
  stall(seconds: string): string;
  lateRows(plainMs: string, lateMs: string): string;
}

export const ENGLISH: Words = {
  introduction: ({ version, machine, updates }) =>
    `Version ${version}${updates?.["lines"] ? ` (the fleet of 4,000: ${updates["lines"].version})` : ""}, with servers and client on one virtual machine with ${machine.cores} cores. *Tablets* are batches of 1,000 rows per
device: Ringtide gets them on three nodes from its client library, and the others on one node as line protocol. In a *fleet*,
thousands of hosts send one row each, and every system has one node. The best figure is bold.`,
  acknowledged: ["an acknowledged write is", "on disk on a majority", "on disk", "in memory", "in the page cache"],
  rows: {
    ingest: "tablets: ingest, M points/s",
    average: "tablets: average of each of 1,000 series, ms",
    last: "tablets: last value of 1,000 series, ms",
    lines: "fleet of 4,000: ingest by line protocol, M points/s",
    linesMemory: "fleet of 4,000: peak memory, MB",
    fleetBytes: "fleet of 40,000: bytes per point right after the load",
    fleetAverage: "fleet of 40,000: average of every series, CPU ms",
    oneHost: "fleet of 40,000: one series of one host, CPU ms",
  },
  stall: (seconds) =>
    `After \`kill -9\` of a leader, writes stall for ${seconds} s (median). No acknowledged row is lost.`,
  lateRows: (plainMs, lateMs) =>
    `Late rows slow aggregates until a compaction has merged them: counting 100 million points takes ${plainMs} ms of CPU time, but
  ${lateMs} ms with 5% late rows.`,
};

export const CHINESE: Words = {
  introduction: ({ version, machine, updates }) =>
    `以下是 ${version} 版的数据${updates?.["lines"] ? `（4,000 台主机的数据为 ${updates["lines"].version} 版）` : ""}，服务端和客户端运行在同一台 ${machine.cores} 核虚拟机上。**Tablet** 指每个设备一批写入 1,000 行：Ringtide 运行三个节点，通过客户端库写入；其他系统运行单个节点，通过行协议写入。**主机群**指数千台以上的主机每次各发送一行，所有系统都运行单个节点。每行的最佳值以粗体标出。`,
  acknowledged: ["写入返回成功时，数据", "已在多数副本落盘", "已落盘", "在进程内存中", "在页缓存中"],
  rows: {
    ingest: "Tablet：写入速度（百万点/秒）",
    average: "Tablet：1,000 条序列各自的平均值（毫秒）",
    last: "Tablet：1,000 条序列的最新值（毫秒）",
    lines: "4,000 台主机：行协议写入速度（百万点/秒）",
    linesMemory: "4,000 台主机：内存峰值（MB）",
    fleetBytes: "40,000 台主机：刚写入完成时每个点占用的字节数",
    fleetAverage: "40,000 台主机：每条序列的平均值（CPU 毫秒）",
    oneHost: "40,000 台主机：查询一台主机的一条序列（CPU 毫秒）",
  },
  stall: (seconds) => `用 \`kill -9\` 终止 leader 后，写入停顿 ${seconds} 秒（中位数），已确认的数据不会丢失。`,
  lateRows: (plainMs, lateMs) =>
    `乱序数据在合并完成之前会拖慢聚合查询：统计 1 亿个点的数量需要 ${plainMs} 毫秒的 CPU 时间，有 5% 的乱序数据时则需要 ${lateMs} 毫秒。`,
};

export function headlines(run: Published, words: Words): string {
  const rows = Object.entries(ROWS).map(([key, cellsOf]) => [words.rows[key as keyof typeof ROWS], ...cellsOf(run)]);
  const countMs = (name: string) => rounded(figureOf(run, "history", HISTORY_POINTS, name, "countMs"));
  const stall = words.stall(rounded(figureOf(run, "failover", "kill", "longestPauseMs", "median") / 1000));
  return [
    words.introduction(run),
    table(["", ...SYSTEMS], [words.acknowledged, ...rows]),
    `- ${stall}\n- ${words.lateRows(countMs("plain"), countMs("late-rows"))}`,
  ].join("\n\n");
}
