import type { ClusterNode, ClusterOptions } from "@ringtide/cluster";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import { GROUP, replicaOf, writeCommand } from "./nodes.ts";
import type { Start, VirtualNodes } from "./virtual-nodes.ts";

/** Small enough that the log before a checkpoint is truncated after a few writes. */
export const SMALL: Partial<ClusterOptions> = {
  segmentBytes: 100_000,
  memtableCloseBytes: 100_000,
  logCloseBytes: 200_000,
  memoryEntriesMin: 4,
  memoryEntriesMax: 8,
};

/**
 * Logs are so short that the other nodes truncate them while one is away. Files are compacted only on request, because
 * tests look for files that they saw before.
 */
export const SHORT: Partial<ClusterOptions> = {
  logRetainBytes: 200_000,
  logRetainEntries: 20,
  compactionFiles: 1000,
};

/** Forms a cluster with small logs. Resolves when node 1 leads GROUP. */
export async function formSmall(
  nodes: VirtualNodes,
  count: number,
  changes: Partial<ClusterOptions> = {},
  how: Start = {},
): Promise<void> {
  await nodes.form(count, { ...SMALL, ...changes }, () => how);
  await nodes.untilNode1Leads();
}

/** Writes a row of 20 kB with that time. */
export function writeLarge(node: ClusterNode, time: number): Promise<unknown> {
  const text = `${time}`.padEnd(20_000, "x");
  return writeCommand(node, GROUP, {
    kind: "insertRows",
    rows: [{ device: "root.a.d", time: BigInt(time), measurements: ["s"], values: [{ kind: "text", value: text }] }],
  });
}

/** Times of the rows in the node's replica. */
export async function timesAt(node: ClusterNode): Promise<number[]> {
  const times: number[] = [];
  const scan = scanDevice(replicaOf(node, GROUP).storage, {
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

/**
 * Stops node 3, which has `first` rows. The other nodes write until there are 80 rows and they have truncated their logs
 * past `cutPast`.
 */
export async function leaveBehind(nodes: VirtualNodes, first: number, cutPast: number): Promise<void> {
  await nodes.stop(3);
  for (let time = first; time < 80; time++) await writeLarge(nodes.node(1), time);
  await nodes.until("the log is truncated without the stopped node", () =>
    [1, 2].every((id) => nodes.replica(id).raft.status().firstIndex > cutPast),
  );
}

/** The times 0 to `end` - 1. */
export const range = (end: number): number[] => Array.from({ length: end }, (_, time) => time);
