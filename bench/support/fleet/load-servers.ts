/** The servers of `fleet --load-only`: Ringtide of any checkout, and the peers. */
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseAddress } from "@ringtide/client";
import { valueAt } from "@ringtide/tsfile";
import { MemoryLimit } from "../memory-limit.ts";
import { HttpClient } from "../peers/http.ts";
import type { TimeRange } from "../peers/peer.ts";
import { ServerProcesses } from "../server-processes.ts";
import { allocatedBytes } from "../usage.ts";
import { type ClusterOptions, PATIENCE_MS, WatchedCluster } from "../watched-cluster.ts";
import type { FleetPeer } from "./peer-systems.ts";
import { pairTotals, type Totals } from "./system.ts";

/** The figures that only Ringtide has. */
interface Internals {
  /** Summed over the nodes. */
  readonly logWrittenBytes: number;
  /** The size of the log's directory on the node where it is largest. */
  readonly logKeptBytes: number;
  /** Summed over the nodes. Undefined once a memtable has been flushed. */
  readonly memtableBytes: number | undefined;
}

export interface Running {
  readonly pids: readonly number[];
  /** The HTTP port of each node on 127.0.0.1. */
  readonly ports: readonly number[];
  readonly dataDirectories: readonly string[];
  /** `sender` counts from 0. */
  write(body: Buffer, sender: number): Promise<unknown>;
  untilReadable(): Promise<void>;
  untilInFiles(): Promise<void>;
  totalsOf(measurement: string, fields: readonly string[], range: TimeRange): Promise<Totals[]>;
  /** Stops the servers cleanly, and keeps their data. */
  shutDown(): Promise<void>;
  readonly internals?: () => Promise<Internals>;
  readonly profile?: WatchedCluster["profile"];
}

/** `stop` is also called after a start that failed. */
export interface Server {
  start(): Promise<Running>;
  stop(): Promise<void>;
}

export interface OwnOptions extends Pick<ClusterOptions, "nodes" | "project" | "settings"> {
  readonly memoryLimitBytes?: number | undefined;
}

/** Sums the samples of a metric in the Prometheus text format. `name` may include the labels. */
function metricIn(text: string, name: string): number {
  const lines = text.split("\n").filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
  if (lines.length === 0) throw new Error(`the nodes do not report the metric ${name}`);
  return lines.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
}

async function internalsOf(cluster: WatchedCluster, clients: readonly HttpClient[]): Promise<Internals> {
  const text = (await Promise.all(clients.map((http) => http.call("GET", "/metrics")))).join("\n");
  const hasFlushed = /^ringtide_data_files\{.*\} [1-9]/m.test(text);
  return {
    logWrittenBytes: metricIn(text, "ringtide_raftlog_written_bytes_total"),
    logKeptBytes: Math.max(...cluster.nodes.map(({ dataDirectory }) => allocatedBytes(join(dataDirectory, "log")))),
    memtableBytes: hasFlushed ? undefined : metricIn(text, 'ringtide_memory_used_bytes{part="memtables"}'),
  };
}

async function ownTotals(cluster: WatchedCluster, measurement: string, fields: readonly string[]): Promise<Totals[]> {
  const calls = fields.map((field) => `count(${field}), sum(${field})`);
  const sql = `SELECT ${calls} FROM root.bench.${measurement}.** GROUP BY LEVEL = 1`;
  const result = await cluster.session.execute(sql, { timeoutMs: PATIENCE_MS });
  const cells: number[] = [];
  for await (const { columns } of result.batches()) cells.push(...columns.map((column) => Number(valueAt(column, 0))));
  return pairTotals(cells);
}

export function ownServer(scratch: string, { memoryLimitBytes, ...options }: OwnOptions): Server {
  const limit = memoryLimitBytes === undefined ? undefined : new MemoryLimit(memoryLimitBytes);
  const directory = join(scratch, "ringtide");
  const cluster = new WatchedCluster({ ...options, directory, scratch, wrapper: limit?.wrapper });
  const clients: HttpClient[] = [];
  return {
    async start() {
      await cluster.start();
      for (const { http = "" } of cluster.nodes) clients.push(new HttpClient(parseAddress(http).port));
      for (const http of clients) await http.call("GET", "/ready");
      return {
        pids: cluster.pids,
        ports: clients.map(({ port }) => port),
        dataDirectories: cluster.nodes.map(({ dataDirectory }) => dataDirectory),
        // The senders are spread over the nodes, as behind a load balancer.
        write: (body, sender) => (clients[sender % clients.length] as HttpClient).call("POST", "/write?db=bench", body),
        untilReadable: () => Promise.resolve(),
        untilInFiles: () => cluster.untilInFiles(),
        totalsOf: (measurement, fields) => ownTotals(cluster, measurement, fields),
        shutDown: () => cluster.stop(),
        internals: () => internalsOf(cluster, clients),
        profile: (...args) => cluster.profile(...args),
      };
    },
    async stop() {
      for (const http of clients) http.close();
      await cluster.stop();
      if (limit === undefined) return;
      const { kills } = limit;
      await limit.remove();
      if (kills === 0) return console.log("no process was killed at the memory limit");
      console.error(`FAILED: the kernel killed ${kills} process(es) at the memory limit`);
      process.exitCode = 1;
    },
  };
}

export function peerServer(scratch: string, peer: FleetPeer): Server {
  const processes = new ServerProcesses();
  let close: (() => void) | undefined;
  return {
    async start() {
      const database = await peer.start(join(scratch, peer.name), processes);
      close = () => database.close();
      return {
        pids: processes.pids,
        ports: [database.port],
        dataDirectories: [database.dataDirectory],
        write: (body) => database.write(body),
        untilReadable: () => database.untilReadable(),
        async untilInFiles() {
          await database.untilInFiles();
          await setTimeout(peer.diskDelayMs ?? 0);
        },
        totalsOf: (measurement, fields, range) => peer.totalsOf(database, measurement, fields, range),
        shutDown() {
          database.close();
          return processes.end("SIGTERM");
        },
      };
    },
    stop() {
      close?.();
      return processes.end();
    },
  };
}
