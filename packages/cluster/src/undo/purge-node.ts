import { Deadline, type GroupNumber, groupName, hasCode, type NodeId, RingtideError, sleep } from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import type { GroupDisks } from "../base/group-disks.ts";
import type { ClusterOptions } from "../base/options.ts";
import { RequestKind } from "../base/request.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import { encodeRewrite } from "../data/rewrite-files.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Trash } from "../hard-links/trash.ts";
import type { MetaState } from "../meta/state.ts";
import type { Snapshots } from "../snapshot/snapshots.ts";

export interface NodePurgeParts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly metaState: MetaState;
  readonly coordinator: Coordinator;
  readonly replicas: Replicas;
  readonly trash: Trash;
  readonly log: RaftLog;
  readonly disks: GroupDisks;
  readonly snapshots: Pick<Snapshots, "pinnedIndex" | "releaseUnused">;
  readonly meta: { checkpoint(): void };
}

/** The log index of a FLUSH in each group. Files with that index or a higher one lack all points deleted before it. */
type Flushes = ReadonlyMap<GroupNumber, number>;

const POLL_MS = 250;
/** A step fails after this long without progress. */
const STALL_MS = 90_000;
const COMPACTION_STALL_MS = 30 * 60_000;
/** A replica that lags for longer than this will need a snapshot. */
const RETAIN_LOG_MS = 5000;
/** The folders of a data directory that may contain data files or hard links to them. */
const FOLDERS = [
  "groups",
  "trash",
  "snapshots",
  "incoming",
  "moving",
  "repair",
  "backup-links",
  "sync-client",
  "export",
];
/** These may have the only copy of other rows, so removing them is the operator's decision. */
const RECOVERY_FOLDERS = ["aside", "unused", "replaced"];
/** The group and the log index. A salvaged file has further numbers, and a temporary one has a suffix. */
const DATA_FILE = /(\d+)-(\d+)[-\d]*\.tsfile/;

/** Changes when a group splits or moves. */
export function placementOf({ table }: MetaState): string {
  return JSON.stringify(table.groups.map(({ group, epoch, members }) => [group, epoch, members]));
}

/** One node's part of a purge: it removes deleted points from the trash, the log and the data files. */
export class NodePurge {
  readonly #parts: NodePurgeParts;
  readonly #signal: AbortSignal;
  /** The names of older data files that no deletion affects. */
  readonly #unaffected = new Set<string>();
  #placement = "";

  constructor(parts: NodePurgeParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  /** Rejects with the reason if deleted points may remain. */
  async run(): Promise<void> {
    const { coordinator, metaState, trash, snapshots, options } = this.#parts;
    await coordinator.confirmMeta();
    this.#placement = placementOf(metaState);
    await trash.removeObsolete();
    // DROP DATABASE returns before the data groups have applied it.
    const drops = new Set(metaState.drops.map(({ number }) => number));
    await this.#waitWhile(
      async () => metaState.drops.some(({ number }) => drops.has(number)) && "a database is still being dropped",
    );
    // A lagging replica must receive the deleted points before the new log segment begins.
    const flushes = await this.#flush();
    await trash.removeObsolete();
    // A folder that a newer deletion keeps may have rows from the memtables that were just flushed.
    const [keptTrash] = await this.#list(["trash"]);
    await this.#replaceLog();
    await this.#waitWhile(() => this.#rewriteFiles(flushes), COMPACTION_STALL_MS);
    if (keptTrash !== undefined) throw incomplete(`${keptTrash} belongs to a newer deletion, or could not be removed`);
    const kept = (await this.#list(RECOVERY_FOLDERS)).filter((path) => !path.endsWith(".json"));
    if (kept.length > 0) throw incomplete(`former replicas are kept for recovery in ${kept.join(", ")}`);
    await this.#waitWhile(async () => {
      snapshots.releaseUnused();
      return (await this.#rewriteFiles(flushes)) || this.#findOldFile(flushes);
    });
    options.ports.logger.info("deleted points purged");
  }

  /** Polls until there is no obstacle. Fails if the same one lasts for `stallMs`. */
  async #waitWhile(findObstacle: () => Promise<string | false>, stallMs = STALL_MS): Promise<void> {
    const { options, metaState } = this.#parts;
    const { clock } = options.ports;
    let last = { obstacle: "", sinceMs: 0 };
    for (;;) {
      this.#signal.throwIfAborted();
      if (placementOf(metaState) !== this.#placement) throw incomplete("a group has split or moved meanwhile");
      const obstacle = await findObstacle();
      if (obstacle === false) return;
      if (obstacle !== last.obstacle) last = { obstacle, sinceMs: clock.monotonicMs() };
      if (clock.monotonicMs() - last.sinceMs > stallMs) throw incomplete(obstacle);
      await sleep(clock, POLL_MS, this.#signal);
    }
  }

  /** Flushes this node's groups, and waits for its own checkpoints. */
  async #flush(): Promise<Flushes> {
    const { self, metaState, coordinator, replicas } = this.#parts;
    const flushes = new Map<GroupNumber, number>();
    for (const { group, members } of metaState.table.groups) {
      const isHere = () => members.includes(self) || replicas.get(group) !== undefined;
      if (!isHere()) continue;
      const how = { kind: RequestKind.FLUSH, isOnce: true, waitsForRoom: true, attemptMs: STALL_MS };
      const { index } = await coordinator.write(group, undefined, () => new Uint8Array(0), how);
      flushes.set(group, index);
      const lags = () => isHere() && (replicas.get(group)?.storage?.checkpointIndex ?? 0) < index;
      await this.#waitWhile(async () => lags() && `its replica of ${groupName(group)} has not caught up`);
    }
    return flushes;
  }

  async #replaceLog(): Promise<void> {
    const { log, replicas, snapshots, meta, options } = this.#parts;
    const position = await log.rotate();
    const lastIndexes = new Map(replicas.all().map(({ raft }) => [raft.group, raft.status().lastIndex]));
    await this.#flush();
    const retention = new Deadline(options.ports.clock, RETAIN_LOG_MS);
    await this.#waitWhile(async () => {
      snapshots.releaseUnused();
      meta.checkpoint();
      for (const replica of retention.isOver ? replicas : []) {
        const { group, checkpointIndex } = replica.status();
        const pinnedIndex = snapshots.pinnedIndex(group) ?? checkpointIndex;
        replica.raft.truncatePrefix(Math.min(lastIndexes.get(group) ?? 0, checkpointIndex, pinnedIndex) + 1);
      }
      return !(await log.unlinkBefore(position)) && "a snapshot transfer or a lagging replica needs old log segments";
    });
  }

  /** Asks the leaders to rewrite the files that may have deleted points. Describes what is left. */
  async #rewriteFiles(flushes: Flushes): Promise<string | false> {
    const { replicas, coordinator } = this.#parts;
    let left = 0;
    for (const [group, flushIndex] of flushes) {
      if (replicas.get(group) === undefined) continue;
      const { storage } = replicas.requireRunning(group);
      if (storage === undefined) continue;
      const older = storage.files().filter(({ index, name }) => index < flushIndex && !this.#unaffected.has(name));
      if (older.length === 0) continue;
      if (storage.damagedFiles().length > 0) throw incomplete(`${groupName(group)} has a damaged data file`);
      const affected = await storage.findAffectedFiles(older.map(({ index }) => index));
      for (const { index, name } of older) if (!affected.includes(index)) this.#unaffected.add(name);
      left += affected.length;
      if (affected.length === 0 || storage.pendingCompactions > 0) continue;
      const how = { kind: RequestKind.REWRITE, isOnce: true, waitsForRoom: true };
      await coordinator.write(group, undefined, () => encodeRewrite(affected), how);
    }
    return left > 0 && `${left} data files are waiting for compaction, which may lack disk space`;
  }

  /** Searches the disks themselves, so that it also finds files whose removal has failed. */
  async #findOldFile(flushes: Flushes): Promise<string | false> {
    const paths = await this.#list(FOLDERS);
    for (let path = paths.pop(); path !== undefined; path = paths.pop()) {
      const [name, group, index] = DATA_FILE.exec(path.slice(path.lastIndexOf("/"))) ?? [];
      if (name === undefined) paths.push(...(await this.#children(path)));
      else if (!this.#unaffected.has(name) && Number(index) < (flushes.get(Number(group)) ?? Number.POSITIVE_INFINITY))
        return `the old data file ${path} is still in use`;
    }
    return false;
  }

  /** Lists these folders of all data directories. */
  async #list(folders: readonly string[]): Promise<string[]> {
    const paths = this.#parts.disks.directories.flatMap((directory) => folders.map((name) => `${directory}/${name}`));
    return (await Promise.all(paths.map((path) => this.#children(path)))).flat();
  }

  async #children(path: string): Promise<readonly string[]> {
    const { disk } = this.#parts.options.ports;
    try {
      return (await disk.stat(path))?.isDirectory ? (await disk.list(path)).map((name) => `${path}/${name}`) : [];
    } catch (error) {
      if (hasCode(error, "DISK_NOT_FOUND")) return [];
      throw error;
    }
  }
}

function incomplete(reason: string): RingtideError {
  return new RingtideError("PURGE_INCOMPLETE", reason);
}
