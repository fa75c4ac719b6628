import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandOf, destroyCluster, type LocalClusterState, startCluster } from "@ringtide/cli";
import { type ConnectOptions, connect } from "@ringtide/client";
import { portsFor } from "./ports.ts";
import { type Finished, PROJECT, runScript } from "./scripts.ts";
import type { Writer } from "./writers.ts";

/** Waits for a script, and throws an error with its output unless it exits with 0. */
export async function succeeded(running: Promise<Finished>): Promise<Finished> {
  const finished = await running;
  if (finished.code !== 0) throw new Error(`exit code ${finished.code}: ${finished.out}${finished.err}`);
  return finished;
}

interface Restoring {
  readonly nodes: number;
  /** The arguments of restore.sh that are the same for all nodes, such as `--from`. */
  readonly words: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Configuration keys of all nodes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Runs restore.sh for one node. By default it runs once, to completion. */
  readonly run?: (args: readonly string[]) => Promise<unknown>;
  /** The parent of the cluster's directory. */
  readonly within?: string;
}

/** Runs restore.sh for each node of a new cluster, as if on separate machines, and then starts the nodes. */
export async function restoreCluster(restoring: Restoring): Promise<LocalClusterState> {
  const { nodes, words, env = {}, flags = {}, within = tmpdir() } = restoring;
  const { run = (args) => succeeded(runScript("restore.sh", args, { env })) } = restoring;
  const [first] = await portsFor(nodes);
  const directory = mkdtempSync(join(within, "ringtide-test-"));
  const prepare = async (state: LocalClusterState) => {
    for (const node of state.nodes) {
      const { seed_nodes: seeds, cluster_name: name, ...own } = { cluster_name: "", ...commandOf(state, node).flags };
      const keys = Object.entries(own).flatMap(([key, value]) => [`--${key}`, value]);
      await run([...words, "--seeds", seeds, "--name", name, "-c", `${PROJECT}/conf`, ...keys]);
    }
  };
  try {
    const all = { cluster_name: "restored", ...flags };
    return await startCluster({ directory, nodes, replicas: undefined, basePort: first?.meta, flags: all, prepare });
  } catch (error) {
    await destroyCluster(directory);
    throw error;
  }
}

/** Returns the number of rows acknowledged to each writer so far. */
export const acknowledgedBy = (writers: readonly Writer[]) => writers.map(({ acknowledged }) => acknowledged.size);

/**
 * Compares a restored cluster with the writers' records. The cluster must have a prefix of each writer's rows, without
 * gaps and at least `before[i]` long. Returns the length of each prefix.
 */
export async function compareWithWriters(
  how: ConnectOptions,
  writers: readonly Writer[],
  before: readonly number[],
): Promise<readonly number[]> {
  const session = await connect(how);
  try {
    const counts: number[] = [];
    for (const [i, { device, acknowledged }] of writers.entries()) {
      const sql = `SELECT count(v), sum(v), max_time(v) FROM ${device}`;
      const [row] = await (await session.execute(sql)).toArray();
      const [count = 0, sum = 0, last = 0] = row?.values.map(Number) ?? [];
      const noted = acknowledged.values().take(count);
      const wanted = noted.reduce((total, value) => total + value, 0);
      if (count < (before[i] ?? 0) || sum !== wanted || last !== count)
        throw new Error(
          `${device} has ${count} rows up to ${last} with the sum ${sum}: wanted ${before[i]} or more, with ${wanted}`,
        );
      counts.push(count);
    }
    return counts;
  } finally {
    await session.close();
  }
}
