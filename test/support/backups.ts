import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandOf, destroyCluster, type LocalClusterState, startCluster } from "@ringtide/cli";
import { type ConnectOptions, connect } from "@ringtide/client";
import { portsFor } from "./ports.ts";
import { type Finished, PROJECT, runScript } from "./scripts.ts";
import type { Writer } from "./writers.ts";

/** Throws what a script has said, unless it has ended well. */
export async function succeeded(running: Promise<Finished>): Promise<Finished> {
  const finished = await running;
  if (finished.code !== 0) throw new Error(`exit code ${finished.code}: ${finished.out}${finished.err}`);
  return finished;
}

interface Restoring {
  readonly nodes: number;
  /** What all machines give to restore.sh, such as `--from`. */
  readonly words: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Configuration keys of all nodes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Runs restore.sh for one node. Default: once, to its end. */
  readonly run?: (args: readonly string[]) => Promise<unknown>;
  /** Where the directory of the cluster is made. */
  readonly within?: string;
}

/** Runs restore.sh for each node of a new cluster, as on a machine of its own. Then starts them. */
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

/** How many rows of each writer are acknowledged now. */
export const acknowledgedBy = (writers: readonly Writer[]) => writers.map(({ acknowledged }) => acknowledged.size);

/**
 * Compares a restored cluster with what the writers have noted. It has to have the first rows of each, without a gap, and at
 * least `before` of them. Returns how many it has of each.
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
