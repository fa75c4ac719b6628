import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { operate, parseAddress, type Session } from "@ringtide/client";
import type { Writer } from "@ringtide/testkit/sql-model/write-series";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, onTestFinished } from "vitest";
import { type Data, loadRingtide } from "../../compat/influxql/servers.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { portsFor } from "../../support/ports.ts";
import { ReleasedPrograms } from "../support/released-programs.ts";
import { UpgradableNode, type Version } from "../support/upgradable-node.ts";

/**
 * With one replica per group, each node must serve the reads of its own groups. Without automatic compactions, all
 * clusters have the same files.
 */
const FLAGS = Object.entries({
  default_replica_num: "1",
  min_groups_per_node: "1",
  compaction_files: "1000",
  allow_times_after_9999: "true",
}).flatMap(([key, value]) => [`--${key}`, value]);

interface Cluster {
  readonly home: string;
  readonly nodes: readonly [UpgradableNode, UpgradableNode];
  readonly session: Session;
}

async function startCluster(programs: ReleasedPrograms, first: Version, second: Version): Promise<Cluster> {
  const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  const ports = await portsFor(2);
  const nodes = [new UpgradableNode(1, home, ports, programs), new UpgradableNode(2, home, ports, programs)] as const;
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(home, { recursive: true, force: true });
  });
  await Promise.all([nodes[0].start(first, FLAGS), nodes[1].start(second, FLAGS)]);
  const session = await connectPinned(nodes[0].address, HANG_LIMIT_MS);
  onTestFinished(() => session.close());
  return { home, nodes, session };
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

  static async start(version: string): Promise<Clusters> {
    const programs = new ReleasedPrograms(version);
    onTestFinished(() => programs.remove());
    const [released, mixed, current] = await Promise.all([
      startCluster(programs, "released", "released"),
      startCluster(programs, "released", "today"),
      startCluster(programs, "today", "today"),
    ]);
    // A new cluster raises its version shortly after the start. These requests need versions 4 and 5.
    for (const { session } of [released, mixed])
      await expect.poll(async () => (await session.execute("SHOW TAG KEYS root")).toArray()).toEqual([]);
    const address = parseAddress(current.nodes[0].address);
    await expect.poll(() => operate(address, { do: "setLeaderSites", sites: [] })).toBeDefined();
    return new Clusters(released, mixed, current);
  }

  execute(sql: string): ReturnType<Session["execute"]> {
    if (sql.startsWith("SHOW")) return this.released.session.execute(sql);
    return this.#write(async ({ session, home }) => {
      const result = await session.execute(sql);
      if (sql === "FULL MERGE") await eventually("the compactions end", () => isCompacted(home));
      return result;
    });
  }

  insert(...call: Parameters<Session["insert"]>): ReturnType<Session["insert"]> {
    return this.#write(({ session }) => session.insert(...call));
  }

  writeLines(data: Data): Promise<void> {
    return this.#write(({ nodes }) => loadRingtide(`http://${nodes[0].http}`, data));
  }

  /** Deletes all storage groups and their files. */
  async clear(): Promise<void> {
    const names = (await (await this.execute("SHOW STORAGE GROUP")).toArray()).map(({ values }) => String(values[0]));
    if (names.length === 0) return;
    for (const sql of [`DELETE STORAGE GROUP ${names.join(", ")}`, "FLUSH", "FULL MERGE"]) await this.execute(sql);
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

export function dataFilesOf({ dataDirectory }: UpgradableNode): readonly string[] {
  return globSync(`${dataDirectory}/groups/*/*.tsfile`);
}

function isCompacted(home: string): boolean {
  const files = globSync(`${home}/node-*/data/groups/*/*.tsfile`);
  return files.length === new Set(files.map((file) => dirname(file))).size;
}
