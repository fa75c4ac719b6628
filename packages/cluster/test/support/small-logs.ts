import { readFileSync, writeFileSync } from "node:fs";
import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { type Disk, type Logger, type Net, nullLogger } from "@ringtide/common";
import { onTestFinished } from "vitest";
import {
  chooseAddresses,
  eventually,
  nodeOptions,
  replicaOf,
  startNode,
  temporaryDirectory,
  writeCommand,
} from "./nodes.ts";

export const GROUP = 16;

/** Small enough that the log before a checkpoint is cut after a few writes. */
const SMALL = {
  segmentBytes: 100_000,
  memtableCloseBytes: 100_000,
  logCloseBytes: 200_000,
  memoryEntriesMin: 4,
  memoryEntriesMax: 8,
};

export interface Start {
  /** Replaces the real disk. */
  readonly disk?: Disk;
  readonly logger?: Logger;
  /** Stands between the node and its net. */
  readonly wrapNet?: (net: Net) => Net;
  readonly signal?: AbortSignal;
}

/** Nodes 1 to n of a test, on real disks and sockets, with small logs. They end with the test. */
export class SmallLogs {
  readonly path: string;
  readonly running = new Map<number, ClusterNode>();
  readonly #start: (id: number, how: Start) => Promise<ClusterNode>;

  private constructor(path: string, start: (id: number, how: Start) => Promise<ClusterNode>) {
    this.path = path;
    this.#start = start;
  }

  /** Resolves when node 1 leads the group that it heads. */
  static async start(count: number, changes: Partial<ClusterOptions> = {}, first: Start = {}): Promise<SmallLogs> {
    const directory = temporaryDirectory();
    const seeds = await chooseAddresses(count);
    const nodes = new SmallLogs(directory.path, (id, how) => {
      const { logger = nullLogger, wrapNet = (net) => net, signal } = how;
      const options = nodeOptions(directory.path, seeds, id - 1, { ...SMALL, ...changes }, logger);
      const { disk = options.ports.disk } = how;
      return startNode({ ...options, ports: { ...options.ports, disk, net: wrapNet(options.ports.net) } }, signal);
    });
    onTestFinished(async () => {
      await nodes.stop(...nodes.running.keys());
      directory.remove();
    });
    await Promise.all(seeds.map((_, i) => nodes.start(i + 1, first)));
    await eventually("node 1 leads its group", () => nodes.replica(1).raft.status().leaderReady);
    return nodes;
  }

  async start(id: number, how: Start = {}): Promise<ClusterNode> {
    const node = await this.#start(id, how);
    this.running.set(id, node);
    return node;
  }

  async stop(...ids: readonly number[]): Promise<void> {
    const nodes = ids.map((id) => this.node(id));
    for (const id of ids) this.running.delete(id);
    await Promise.all(nodes.map((node) => node.close()));
  }

  node(id: number): ClusterNode {
    const node = this.running.get(id);
    if (node === undefined) throw new Error(`node ${id} does not run`);
    return node;
  }

  replica(id: number) {
    return replicaOf(this.node(id), GROUP);
  }

  /** Writes a row of 20 kB with that time. */
  write(id: number, time: number): Promise<unknown> {
    const text = `${time}`.padEnd(20_000, "x");
    return writeCommand(this.node(id), GROUP, {
      kind: "insertRows",
      rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [{ kind: "text", value: text }] }],
    });
  }

  /** Times of the rows in the node's replica. */
  async timesAt(id: number): Promise<number[]> {
    const times: number[] = [];
    const scan = this.replica(id).storage.scan({
      device: "root.a.d",
      measurements: ["s"],
      range: { from: 0n, to: 1_000_000n },
      descending: false,
      signal: new AbortController().signal,
    });
    for await (const batch of scan)
      for (const offset of batch.times?.offsets ?? []) times.push(Number(batch.times?.base) + offset);
    return times;
  }
}

/**
 * Logs are so short that the other nodes cut them while one is away. Files are compacted only on request, because tests
 * look for files that they saw before.
 */
export const SHORT: Partial<ClusterOptions> = {
  logRetainBytes: 200_000,
  logRetainEntries: 20,
  compactionFiles: 1000,
};

/**
 * Stops node 3, which has `first` rows. The other nodes write until there are 80 rows and they have cut their logs past
 * `cutPast`.
 */
export async function leaveBehind(nodes: SmallLogs, first: number, cutPast: number): Promise<void> {
  await nodes.stop(3);
  for (let time = first; time < 80; time++) await nodes.write(1, time);
  await eventually("the log is cut without the stopped node", () =>
    [1, 2].every((id) => nodes.replica(id).raft.status().firstIndex > cutPast),
  );
}

/** Flips one bit in a file. Returns the former content. */
export function rotFile(file: string): Buffer {
  const sound = readFileSync(file);
  const bytes = Buffer.from(sound);
  bytes.writeUInt8(bytes.readUInt8(100) ^ 1, 100);
  writeFileSync(file, bytes);
  return sound;
}

/** The times 0 to `end` - 1. */
export const range = (end: number): number[] => Array.from({ length: end }, (_, time) => time);
