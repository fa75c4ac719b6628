import { globSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Session } from "@ringtide/client";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import type { Writer } from "@ringtide/testkit/sql-model/write-series";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { type Data, loadRingtide } from "../../compat/influxql/servers.ts";
import type { NodeProcess, Version } from "../../robustness/support/node-process.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { portsFor } from "../../support/ports.ts";
import { nodesOfRelease } from "../support/released-nodes.ts";
import { ReleasedPrograms } from "../support/released-programs.ts";
import { PREVIOUS } from "../support/releases.ts";

/**
 * With one replica per group, each node must serve the reads of its own groups. Fewer automatic compactions keep the
 * files of the clusters equal.
 */
const FLAGS = Object.entries({
  default_replica_num: "1",
  min_groups_per_node: "1",
  compaction_files: "1000",
  allow_times_after_9999: "true",
}).flatMap(([key, value]) => [`--${key}`, value]);

interface Cluster {
  readonly home: string;
  readonly nodes: readonly [NodeProcess, NodeProcess];
  readonly session: Session;
}

async function startCluster(programs: ReleasedPrograms, first: Version, second: Version): Promise<Cluster> {
  const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  const ports = await portsFor(2);
  const nodes = nodesOfRelease(programs, home, ports) as [NodeProcess, NodeProcess];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(home, { recursive: true, force: true });
  });
  await Promise.all(nodes.map((node) => node.startAs(first, FLAGS)));
  await untilVersion(nodes, first === "today" ? NEWEST_CLUSTER_VERSION : PREVIOUS.clusterVersion);
  // Seeds of different releases do not form a cluster.
  if (second !== first) {
    await nodes[1].stop();
    await nodes[1].startAs(second, FLAGS);
  }
  const session = await connectPinned(nodes[0].rpc, HANG_LIMIT_MS);
  onTestFinished(() => session.close());
  return { home, nodes, session };
}

/** A new cluster raises its version and that of its encoder shortly after the start. Until then, it writes no packs. */
async function untilVersion(nodes: readonly NodeProcess[], version: number): Promise<void> {
  for (const [name, number] of Object.entries({ "version of the cluster": version, encoder: 3 })) {
    const line = `"version":${number},"message":"switched to a newer ${name}`;
    await eventually(`a node logs ${line}`, () => nodes.some(({ output }) => output.includes(line)));
  }
}

/**
 * Three clusters with the same groups. They get the same writes in the same order, because series numbers and block
 * counts depend on that order.
 */
export class Clusters implements Writer {
  readonly released: Cluster;
  /** Its first node runs the release. */
  readonly mixed: Cluster;
  readonly current: Cluster;
  #lastWrite: Promise<unknown> = Promise.resolve();

  private constructor(released: Cluster, mixed: Cluster, current: Cluster) {
    this.released = released;
    this.mixed = mixed;
    this.current = current;
  }

  static async start(): Promise<Clusters> {
    const programs = new ReleasedPrograms(PREVIOUS.commit);
    onTestFinished(() => programs.remove());
    const [released, mixed, current] = await Promise.all([
      startCluster(programs, "released", "released"),
      startCluster(programs, "released", "today"),
      startCluster(programs, "today", "today"),
    ]);
    return new Clusters(released, mixed, current);
  }

  execute(sql: string): ReturnType<Session["execute"]> {
    if (sql.startsWith("SHOW")) return this.released.session.execute(sql);
    return this.#write(async ({ session, home }) => {
      const result = await session.execute(sql);
      // A file that is already being compacted needs another FULL MERGE.
      if (sql === "FULL MERGE")
        await eventually("the compactions end", () => isCompacted(home) || session.execute(sql).then(() => false));
      return result;
    });
  }

  insert(...call: Parameters<Session["insert"]>): ReturnType<Session["insert"]> {
    return this.#write(({ session }) => session.insert(...call));
  }

  writeLines(data: Data): Promise<void> {
    return this.#write(({ nodes }) => loadRingtide(`http://${nodes[0].http}`, data));
  }

  /** Deletes all storage groups, files and templates, so that a data set does not depend on the previous one. */
  async clear(): Promise<void> {
    const namesOf = async (sql: string): Promise<string[]> =>
      (await (await this.execute(sql)).toArray()).map(({ values }) => String(values[0]));
    const groups = await namesOf("SHOW STORAGE GROUP");
    if (groups.length === 0) return;
    for (const sql of [`DELETE STORAGE GROUP ${groups.join(", ")}`, "FLUSH", "FULL MERGE"]) await this.execute(sql);
    for (const name of await namesOf("SHOW SCHEMA TEMPLATES")) await this.execute(`DROP SCHEMA TEMPLATE ${name}`);
  }

  /** A deletion can start a compaction and a flush, which each cluster does at another moment. */
  haveEqualFiles(): boolean {
    const sizesOf = ({ nodes }: Cluster): string =>
      nodes
        .flatMap(dataFilesOf)
        .sort()
        .map((file) => statSync(file, { throwIfNoEntry: false })?.size)
        .join();
    return new Set([this.released, this.mixed, this.current].map(sizesOf)).size === 1;
  }

  #write<T>(write: (cluster: Cluster) => Promise<T>): Promise<T> {
    const written = this.#lastWrite.then(async () => {
      const [result] = await Promise.all([write(this.released), write(this.mixed), write(this.current)]);
      return result;
    });
    this.#lastWrite = written;
    return written;
  }
}

export function dataFilesOf({ dataDirectory }: NodeProcess): readonly string[] {
  return globSync(`${dataDirectory}/groups/*/*.tsfile`);
}

function isCompacted(home: string): boolean {
  const files = globSync(`${home}/node-*/data/groups/*/*.tsfile`);
  return files.length === new Set(files.map((file) => dirname(file))).size;
}
