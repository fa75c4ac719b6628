import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { connect, type Session } from "@ringtide/client";
import type { Consistency } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import type { Cluster } from "./cluster.ts";
import { type Load, type LoadWriter, textAt, valueAt } from "./load.ts";

const AGREE_MS = 60_000;
const PAGE_ROWS = 20_000;
const MAX_EXAMPLES = 10;

/** Rows that are missing or wrong on a node. */
export interface Loss {
  readonly lostRows: number;
  readonly wrongRows: number;
  /** Descriptions of the first few. */
  readonly examples: readonly string[];
}

/** Whether the node serves weak reads of all the load's devices from its own replicas. */
export async function readsLocally(address: string, load: Load): Promise<boolean> {
  const session = await connect({ addresses: [address] });
  try {
    const reads = await Promise.all(load.writers.map((writer) => rowsAt(session, writer, 1, 2, "weak")));
    return reads.every(({ served }) => served === "local");
  } finally {
    await session.close();
  }
}

/** Looks for every acknowledged row in the data of each node. The cluster must have caught up. */
export async function lossOf(cluster: Cluster, load: Load): Promise<Loss> {
  let lostRows = 0;
  let wrongRows = 0;
  const examples: string[] = [];
  const note = (text: string) => {
    if (examples.length < MAX_EXAMPLES) examples.push(text);
  };
  for (const address of cluster.addresses) {
    const session = await connect({ addresses: [address] });
    try {
      for (const writer of load.writers)
        for (let from = 1; from <= writer.lastTime; from += PAGE_ROWS) {
          const to = from + PAGE_ROWS;
          const { rows, served } = await rowsAt(session, writer, from, to, "weak");
          // A group's only replica always reads as its leader.
          if (served !== "local" && cluster.nodes.length > 1)
            throw new Error(`${writer.device} was read at ${served}, not from the node's own data`);
          for (const [time, isRight] of rows) {
            if (isRight) continue;
            wrongRows++;
            note(`${writer.device} at ${time} on ${address}: another value than was written`);
          }
          for (const time of writer.acknowledgedTimes(from, to)) {
            if (rows.has(time)) continue;
            lostRows++;
            note(`${writer.device} at ${time} on ${address}: acknowledged, not found`);
          }
        }
    } finally {
      await session.close();
    }
  }
  return { lostRows, wrongRows, examples };
}

/** Reads a writer's rows with times in [from, to), and returns for each whether its value is correct. */
export async function rowsAt(
  session: Session,
  { device, textBytes }: LoadWriter,
  from: number,
  to: number,
  consistency: Consistency,
): Promise<{ readonly rows: ReadonlyMap<number, boolean>; readonly served: string }> {
  const columns = textBytes > 0 ? "v, pad" : "v";
  const sql = `SELECT ${columns} FROM ${device} WHERE time >= ${from} AND time < ${to}`;
  const result = await session.execute(sql, { consistency });
  const rows = new Map<number, boolean>();
  for await (const { time, values } of result) {
    const at = Number(time);
    const [value, text] = values;
    rows.set(at, value === valueAt(at) && (textBytes === 0 || text === textAt(at, textBytes)));
  }
  return { rows, served: result.served };
}

/** Flushes, and waits until the replicas of every group have identical files. Returns the file count of one node. */
export async function filesAgree(cluster: Cluster, timeoutMs = AGREE_MS): Promise<number> {
  const session = await connect({ addresses: cluster.addresses });
  try {
    await session.execute("FLUSH");
  } finally {
    await session.close();
  }
  await cluster.caughtUp();
  let files: string[][] = [];
  await eventually(
    "replicas have the same files",
    () => {
      const now = cluster.nodes.map((node) => digestsOf(node.dataDirectories));
      files = now.map((each) => each ?? ["a file was merged away while it was read"]);
      return Promise.resolve(now.every((each) => each !== undefined && each.join() === now[0]?.join()));
    },
    { limitMs: timeoutMs },
  ).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${files.map((each, i) => `node ${i + 1}: ${each.join(", ")}`).join("\n")}`);
  });
  return files[0]?.length ?? 0;
}

/** Name and digest of each data file. Undefined when a compaction has just removed one of them. */
function digestsOf(dataDirectories: readonly string[]): string[] | undefined {
  const digestsIn = (groups: string) =>
    globSync("*/*.tsfile", { cwd: groups }).map((name) => `${name} ${digestOf(`${groups}/${name}`)}`);
  try {
    return dataDirectories.flatMap((directory) => digestsIn(`${directory}/groups`)).sort();
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
    throw error;
  }
}

function digestOf(path: string): string {
  return createHash("sha256").update(readFileSync(path)).digest("hex").slice(0, 16);
}

/** Checks that all nodes respond and that no group has stopped on any node. */
export async function allWell(cluster: Cluster): Promise<void> {
  const { nodes, groups } = await cluster.status();
  const problems = [
    ...nodes.filter((node) => !node.alive).map((node) => `node ${node.node} does not answer`),
    ...groups.flatMap(({ group, replicas }) =>
      replicas.filter(({ stopped }) => stopped).map(({ node, stopped }) => `${group} on node ${node}: ${stopped}`),
    ),
  ];
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

/**
 * Stops the load and waits until all nodes have caught up. Fails if a row is missing or wrong, files differ, or a group
 * has stopped.
 */
export async function verify(cluster: Cluster, load: Load): Promise<void> {
  await load.stop();
  await cluster.caughtUp();
  const { lostRows, wrongRows, examples } = await lossOf(cluster, load);
  if (lostRows + wrongRows > 0) throw new Error(`${lostRows} rows lost, ${wrongRows} wrong:\n${examples.join("\n")}`);
  await filesAgree(cluster);
  await allWell(cluster);
}
