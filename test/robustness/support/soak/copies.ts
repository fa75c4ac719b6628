import { randomBytes } from "node:crypto";
import { createReadStream, globSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import type { SyncReport } from "@ringtide/client";
import type { ExportsReport } from "@ringtide/proto";
import { freePort } from "@ringtide/testkit/testing";
import { PROJECT, type Script } from "../../../support/scripts.ts";
import type { NodeProcess } from "../node-process.ts";
import { dumpTables } from "../table-readers.ts";
import { type Journal, TransientError, WAIT_LIMIT_MS } from "./journal.ts";
import { Points } from "./model.ts";
import { flagsOf, type Settings, type Site } from "./site.ts";

/** The period of sync and export. Each round also flushes every group. */
const PERIOD_MS = 45_000;
/** The age of the progress that a SyncTool has reported to the cluster. */
const REPORT_AGE_MS = 10_000;

type Feed = "sync" | "export";

/** The three copies of the cluster's data: a sync target, an export and backups. */
export class Copies {
  readonly target: NodeProcess;
  /** Each feed has reported that it has all changes before this time. */
  readonly completeBefore: Record<Feed, number> = { sync: Date.now(), export: Date.now() };
  readonly #site: Site;
  readonly #journal: Journal;
  readonly #login: Settings;
  readonly #lake: string;
  readonly #backups: string;
  readonly #keyFile: string;
  #syncTool: Script | undefined;
  readonly #programs = new Map<NodeProcess, readonly Script[]>();

  private constructor(site: Site, journal: Journal, target: NodeProcess) {
    this.target = target;
    this.#site = site;
    this.#journal = journal;
    this.#login = { user: "root", password_file: site.passwordFile, tls_ca: site.authorityFile };
    this.#lake = join(site.directory, "lake");
    this.#backups = join(site.directory, "backups");
    this.#keyFile = join(site.directory, "backup.key");
  }

  static async start(site: Site, journal: Journal): Promise<Copies> {
    const target = await site.createSingle("sync-target", {
      is_sync_enable: "true",
      sync_server_port: String(await freePort()),
    });
    await site.startNode(target, "sync-target");
    const copies = new Copies(site, journal, target);
    writeFileSync(copies.#keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
    for (const node of site.serving) await copies.startPrograms(node);
    await copies.#startExport();
    // Expiry waits only for a sync target that the cluster knows.
    await journal.retry("sync starts", async () => {
      const report = await site.operate<SyncReport>({ do: "sync" });
      if (report.copies.length === 0) throw new TransientError(JSON.stringify(report));
    });
    return copies;
  }

  get #addresses(): string {
    return this.#site.serving.map(({ rpc }) => rpc).join();
  }

  get #destination(): string {
    return pathToFileURL(this.#lake).href;
  }

  async startSyncTool(): Promise<void> {
    this.#syncTool = this.#site.startProgram("synctool", "start-synctool.sh", {
      ...this.#login,
      nodes: this.#addresses,
      "server.port": String(await freePort()),
      destinations: this.#destination,
      commit_interval_ms: String(PERIOD_MS),
      memory_limit_bytes: String(256 * 1024 * 1024),
    });
  }

  async endSyncTool(isClean: boolean): Promise<void> {
    if (this.#syncTool === undefined) throw new Error("the SyncTool has not been started");
    await (isClean ? this.#site.stopProgram(this.#syncTool) : this.#site.endProgram(this.#syncTool));
  }

  async #startExport(): Promise<void> {
    await this.startSyncTool();
    // Only an archive is guaranteed to get every row before it expires.
    await this.#site.operate({
      do: "createExport",
      path: "root",
      mode: "FULL_AND_CONTINUOUS",
      destination: this.#destination,
      isArchive: true,
    });
  }

  /** Starts the sync client and the collector of a node. They share its network faults. */
  async startPrograms(node: NodeProcess): Promise<void> {
    const site = this.#site;
    const host = site.network.hostOf(node.number);
    const sync = {
      ...this.#login,
      data_dirs: node.spec.dataDirectory,
      server_ip: site.network.here,
      server_port: this.target.spec.flags["sync_server_port"] ?? "",
      sync_period_in_second: String(PERIOD_MS / 1000),
    };
    // The default port is always free in the node's own namespace.
    const collector = { ...(await site.certify(host)), data_dirs: node.spec.dataDirectory, endpoint: `${host}:8888` };
    this.#programs.set(node, [
      site.startProgram(`sync-client-${node.number}`, "start-sync-client.sh", sync, node),
      site.startProgram(`collector-${node.number}`, "start-data-collector.sh", collector, node),
    ]);
  }

  async endPrograms(node: NodeProcess): Promise<void> {
    for (const script of this.#programs.get(node) ?? []) await this.#site.endProgram(script);
    this.#programs.delete(node);
  }

  /** Updates `completeBefore`, and returns the feed's status. */
  async #poll(feed: Feed): Promise<string> {
    const askedMs = Date.now();
    const status =
      feed === "sync"
        ? (await this.#site.operate<SyncReport>({ do: "sync" })).copies[0]
        : (await this.#site.operate<ExportsReport>({ do: "exports" })).tasks[0];
    const text = JSON.stringify(status);
    if (status === undefined || status.lost !== undefined || status.missesDeletions || status.state === "FAILED")
      throw new Error(`${feed} reports ${text}`);
    const beforeMs = askedMs - lagMsOf(status);
    // Lags are rounded to seconds, so a smaller step is no evidence of progress.
    if (beforeMs > this.completeBefore[feed] + 2000) {
      this.completeBefore[feed] = beforeMs;
      this.#journal.count(`advances of ${feed}`);
    }
    return text;
  }

  async requireProgress(feed: Feed): Promise<void> {
    const status = await this.#journal.retry(`the status of ${feed}`, () => this.#poll(feed));
    const lagMs = Date.now() - this.completeBefore[feed];
    if (lagMs > 2 * WAIT_LIMIT_MS) throw new Error(`it lags by ${lagMs} ms: ${status}`);
  }

  waitFor(feed: Feed, timeMs: number): Promise<void> {
    return this.#journal.retry(`${feed} catches up`, async () => {
      const status = await this.#poll(feed);
      if (this.completeBefore[feed] < timeMs) throw new TransientError(status);
    });
  }

  async readExport(): Promise<Points> {
    const file = join(this.#site.directory, "exported.jsonl");
    await dumpTables(globSync(`${this.#lake}/root.*`), file);
    const found = new Points();
    for await (const line of createInterface({ input: createReadStream(file) })) {
      const [path, times, values] = JSON.parse(line) as [string, number[], unknown[]];
      for (const [i, time] of times.entries()) found.addFound(path, time, values[i]);
    }
    return found;
  }

  get #fromBackups(): string[] {
    return flagsOf({ from: this.#backups, "key-file": this.#keyFile });
  }

  /** A backup fails if the cluster stays unavailable, so a power cut justifies another attempt. */
  backUp(): Promise<void> {
    return this.#journal.retry("back up", async () => {
      const beganMs = Date.now();
      if (this.#site.serving.length === 0) throw new TransientError("no node is serving");
      await this.#runBackup().catch((error: Error) => {
        throw this.#site.clocksRightSinceMs > beganMs ? new TransientError(error.message) : error;
      });
    });
  }

  #runBackup(): Promise<void> {
    const { passwordFile, authorityFile } = this.#site;
    const flags = flagsOf({
      to: this.#backups,
      "key-file": this.#keyFile,
      "password-file": passwordFile,
      "tls-ca": authorityFile,
    });
    return this.#site.runProgram("backup.sh", [...flags, "-h", this.#addresses, "-u", "root"]);
  }

  async pruneAndVerifyBackups(): Promise<void> {
    await this.#site.runProgram("backup.sh", ["tidy", ...this.#fromBackups, "--keep", "2"]);
    await this.#site.runProgram("backup.sh", ["verify", ...this.#fromBackups, "--deep"]);
  }

  /** Restores the newest backup to one node. The TTL is removed, because it would soon hide the rows to compare. */
  async restore(nodeName: string): Promise<NodeProcess> {
    const node = await this.#site.createSingle(nodeName);
    const { seed_nodes: seeds = "", cluster_name: name = "", ...own } = node.spec.flags;
    const flags = flagsOf({ ...own, seeds, name, data_dirs: node.spec.dataDirectory });
    mkdirSync(node.spec.directory, { recursive: true });
    await this.#site.runProgram("restore.sh", [
      ...this.#fromBackups,
      "--without-ttl",
      "-c",
      `${PROJECT}/conf`,
      ...flags,
    ]);
    await this.#site.startNode(node, nodeName);
    return node;
  }
}

/** Infinite while the lag of some group is unknown. */
function lagMsOf(status: SyncReport["copies"][number] | ExportsReport["tasks"][number]): number {
  if ("silentGroups" in status)
    return status.silentGroups.length > 0 ? Infinity : 1000 * ((status.secondsBehind ?? Infinity) + 1);
  if (status.subtasks.length === 0) return Infinity;
  return REPORT_AGE_MS + 1000 * Math.max(...status.subtasks.map(({ lagSeconds = Infinity }) => lagSeconds));
}
