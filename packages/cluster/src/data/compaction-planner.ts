import { FOREVER_MS, type GroupNumber, groupName, type Ttl } from "@ringtide/common";
import { type DeadFile, positionsOf, type ReplicaStorage, rewriteRoomBytes, type SlowFiles } from "@ringtide/engine";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { AwaitedReaders } from "./awaited-readers.ts";
import { Cleaning } from "./cleaning.ts";
import { type CompactionPolicy, filesToCompact, limitOf, runsOfAll, sizeOf, stretchesOf } from "./files-to-compact.ts";
import { SlowFileQueue } from "./slow-file-queue.ts";

/** Why a compaction runs. These names appear in the log and as labels of a metric. */
type CompactionReason = "tier" | "full_merge" | "split" | "expired" | "deleted" | SlowFiles["cause"];

export interface PlannedCompaction {
  readonly reason: CompactionReason;
  /** The files, by index. */
  readonly inputs: readonly number[];
}

export interface PlannerPolicy extends CompactionPolicy {
  readonly compactionQuietMs: number;
  readonly diskLowWaterBytes: number;
  readonly undoMs: number;
}

export interface CompactionPlannerParts extends TaskPorts {
  readonly group: GroupNumber;
  readonly storage: () => ReplicaStorage;
  readonly policy: PlannerPolicy;
  readonly readers: Pick<AwaitedReaders, "indexes">;
  readonly metaState: {
    readonly ttls: readonly Ttl[];
    readonly isSplitting: boolean;
    partsOf(group: GroupNumber): readonly unknown[] | undefined;
  };
  readonly diskWatch: Pick<DiskWatch, "level" | "freeBytes">;
  /** True while all replicas have plenty of disk space. */
  readonly hasRoom: () => boolean;
  /** True while the group rejects rows for lack of disk space. */
  readonly isShortOfSpace: () => boolean;
  /** See `Trash.linkedFiles`. */
  readonly filesInTrash: (storage: ReplicaStorage) => ReadonlySet<number>;
  /** Called when files with expired points have been rewritten. Other files may be due then. */
  readonly onExpiredGone: () => void;
}

/** How often the files are searched for deleted points. */
const GARBAGE_INTERVAL_MS = 60_000;
/** The same while rows are rejected, when an operator waits for the space. */
const HURRIED_INTERVAL_MS = 5000;
/** Dead files are rewritten together, because each round needs a flush. A round rewrites at most about one full file. */
const DEAD_FILES_AT_ONCE = 64;

/** Decides on a group's leader which files to compact next, and why. */
export class CompactionPlanner {
  readonly #parts: CompactionPlannerParts;
  readonly #garbageSearch: PeriodicTask;
  readonly #slowSearch: PeriodicTask;
  readonly #cleaning: Cleaning;
  readonly #slow: SlowFileQueue;
  /** The results of the last searches. They stay here until their files are gone. */
  readonly #dead: Record<"expired" | "deleted", readonly DeadFile[]> = { expired: [], deleted: [] };
  /** Until when each file with deleted points is left alone, by index. */
  #postponedUntilMs: ReadonlyMap<number, number> = new Map();
  #searchedAtMs = 0;

  constructor(parts: CompactionPlannerParts) {
    this.#parts = parts;
    this.#cleaning = new Cleaning(parts);
    this.#slow = new SlowFileQueue(parts.clock);
    this.#garbageSearch = new PeriodicTask(parts, {
      name: "find_deleted_points",
      failureMessage: "searching for data files to compact failed",
      logFields: () => ({ group: groupName(parts.group) }),
      intervalMs: GARBAGE_INTERVAL_MS,
      run: () => this.#findGarbage(),
    });
    this.#slowSearch = new PeriodicTask(parts, {
      name: "find_slow_files",
      failureMessage: "searching for data files to compact failed",
      logFields: () => ({ group: groupName(parts.group) }),
      firstDelayMs: parts.policy.compactionQuietMs,
      intervalMs: parts.policy.compactionQuietMs,
      isWanted: () => !this.#garbageSearch.isRunning,
      run: () => this.#findSlowFiles(),
    });
  }

  /** Call it with the files that are worth rewriting now that their expired points are deleted. */
  noteExpired(files: readonly DeadFile[]): void {
    this.#dead.expired = files;
  }

  /** Called periodically while this replica leads. Starts the searches that are due, one at a time. */
  tick(): void {
    if (this.#garbageSearch.isRunning || this.#slowSearch.isRunning) return;
    if (this.#forgetIfGone("expired")) this.#parts.onExpiredGone();
    const { clock, isShortOfSpace } = this.#parts;
    const isHurried = clock.monotonicMs() - this.#searchedAtMs >= HURRIED_INTERVAL_MS && isShortOfSpace();
    if (this.#forgetIfGone("deleted") || isHurried) this.#garbageSearch.runSoon();
    this.#garbageSearch.tick();
    this.#slowSearch.tick();
  }

  async #findGarbage(): Promise<void> {
    const { clock, storage, isShortOfSpace } = this.#parts;
    this.#searchedAtMs = clock.monotonicMs();
    this.#dead.deleted = await storage().findGarbage(isShortOfSpace());
    this.#postpone(this.#dead.deleted);
  }

  async #findSlowFiles(): Promise<void> {
    const storage = this.#parts.storage();
    const stretches = this.#stretches(this.#parts.readers.indexes()).map((files) => files.map(({ index }) => index));
    const groupBytes = sizeOf(storage.files());
    this.#slow.found(await storage.findSlowFiles(stretches, this.#limit()), groupBytes);
  }

  /** Rewriting a file that the trash links frees nothing. The wait is limited, because new deletions may link it again. */
  #postpone(dead: readonly DeadFile[]): void {
    const { clock, policy, storage, filesInTrash } = this.#parts;
    if (dead.length === 0) return;
    const linked = filesInTrash(storage());
    const untilMs = clock.monotonicMs() + policy.undoMs;
    const postponed = dead.filter(({ index }) => linked.has(index));
    this.#postponedUntilMs = new Map(
      postponed.map(({ index }) => [index, this.#postponedUntilMs.get(index) ?? untilMs]),
    );
  }

  #dueOf(reason: "expired" | "deleted"): readonly DeadFile[] {
    const { clock, hasRoom } = this.#parts;
    const dead = this.#existing(this.#dead[reason]);
    if (reason === "expired" || dead.length === 0 || !hasRoom()) return dead;
    return dead.filter(({ index }) => (this.#postponedUntilMs.get(index) ?? 0) <= clock.monotonicMs());
  }

  /** Returns true once, when the last of the files that a search found has been replaced. */
  #forgetIfGone(reason: "expired" | "deleted"): boolean {
    const found = this.#dead[reason];
    if (found.length === 0 || this.#existing(found).length > 0) return false;
    this.#dead[reason] = [];
    return true;
  }

  #existing(found: readonly DeadFile[]): readonly DeadFile[] {
    if (found.length === 0) return found;
    const files = this.#parts.storage().files();
    const indexes = new Set(files.map(({ index }) => index));
    return found.filter(({ index }) => indexes.has(index));
  }

  /**
   * Returns the next compactions. Files with data of groups that split off come first, then files with dead points,
   * then slow ones. A full tier is compacted along with the last two, because their flushes add small files.
   */
  due(): readonly PlannedCompaction[] {
    const { storage: current, metaState, group, diskWatch } = this.#parts;
    const storage = current();
    // A planned split waits for compactions, so start no new ones.
    if (storage.pendingCompactions > 0 || metaState.partsOf(group) !== undefined) return [];
    const unclean = storage.filesToClean();
    const toClean = this.#cleaning.due(unclean);
    if (unclean.length > 0) return toClean.map((index) => ({ reason: "split", inputs: [index] }));
    const rewrites = this.#rewrites();
    if (rewrites.length > 0 && diskWatch.level > 0) return rewrites;
    const taken = new Set(rewrites.flatMap(({ inputs }) => inputs));
    return [...rewrites, ...this.#fullTier().filter(({ inputs }) => !inputs.some((index) => taken.has(index)))];
  }

  #rewrites(): readonly PlannedCompaction[] {
    const { storage, hasRoom } = this.#parts;
    for (const reason of ["expired", "deleted"] as const) {
      const dead = this.#oneRound(this.#dueOf(reason));
      if (dead.length > 0) return dead.map(({ index }) => ({ reason, inputs: [index] }));
    }
    const slow = this.#slow.next(storage().files());
    return slow !== undefined && hasRoom() ? [{ reason: slow.cause, inputs: slow.inputs }] : [];
  }

  /** Leaves out files that the disk has no room for: they would hold up the compactions that free space. */
  #oneRound(dead: readonly DeadFile[]): readonly DeadFile[] {
    const { diskWatch, policy } = this.#parts;
    const roomBytes = rewriteRoomBytes(diskWatch.freeBytes, policy.diskLowWaterBytes);
    const round: DeadFile[] = [];
    let bytes = 0;
    for (const file of dead) {
      if (round.length === DEAD_FILES_AT_ONCE || bytes >= policy.compactionMaxBytes) break;
      if (file.liveBytes > roomBytes) continue;
      round.push(file);
      bytes += file.liveBytes;
    }
    return round;
  }

  #fullTier(): readonly PlannedCompaction[] {
    const limitBytes = this.#limit();
    const runs = this.#stretches(this.#parts.readers.indexes()).map((files) =>
      filesToCompact(files, this.#parts.policy.compactionFiles, limitBytes),
    );
    const inputs = runs.find((run) => run.length > 0);
    return inputs === undefined ? [] : [{ reason: "tier", inputs }];
  }

  /** Returns the compactions of FULL MERGE. On a nearly full disk, one that cannot fit would hold up later deletions. */
  all(): readonly PlannedCompaction[] {
    const { diskWatch, policy } = this.#parts;
    const roomBytes = rewriteRoomBytes(diskWatch.freeBytes, policy.diskLowWaterBytes);
    const compactionMaxBytes = Math.min(policy.compactionMaxBytes, diskWatch.level > 0 ? roomBytes : Infinity);
    const limitBytes = Math.min(this.#limit(), compactionMaxBytes);
    const runs = this.#stretches([]).flatMap((files) =>
      runsOfAll(files, { ...policy, compactionMaxBytes }, limitBytes),
    );
    return runs.map((inputs) => ({ reason: "full_merge", inputs }));
  }

  /** Call it when a compaction is in the log. */
  proposed({ reason, inputs }: PlannedCompaction, sizeBytes: number): void {
    if (reason === "late_rows" || reason === "deletions") this.#slow.started(inputs, sizeBytes);
  }

  /** No compaction may cross the position of a feed. Crossing that of a reader only makes it read some rows again. */
  #stretches(readerIndexes: readonly number[]): readonly ReturnType<ReplicaStorage["files"]>[] {
    const storage = this.#parts.storage();
    return stretchesOf(storage.files(), [...positionsOf(storage.feeds()), ...readerIndexes]);
  }

  #limit(): number {
    const { storage, policy, metaState } = this.#parts;
    const hasTtl = metaState.ttls.some(({ ttlMs }) => ttlMs !== FOREVER_MS);
    return limitOf(storage().files(), policy, hasTtl);
  }
}
