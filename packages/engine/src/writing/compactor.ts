import {
  type Compute,
  Deadline,
  type Deferred,
  deferred,
  type Histogram,
  hasCode,
  Pacer,
  RingtideError,
  sleep,
} from "@ringtide/common";
import type { FinishedFile } from "@ringtide/tsfile";
import type { SlotRun } from "../api.ts";
import type { DataFile } from "../files/data-file.ts";
import type { DataFiles } from "../files/data-files.ts";
import type { Deletion } from "../sources/source.ts";
import { type Compaction, type FileRecord, ownsSlot } from "../store/records.ts";
import { Backlog } from "./background.ts";
import type { CleaningPart, CleaningTurns } from "./cleaning-turns.ts";
import { COMPACT_FILES, packDeletions } from "./compact-task.ts";
import { coveredDeletions } from "./covered.ts";
import { deletedShare, rewriteRoomBytes } from "./dead-files.ts";
import { forgetDeletions, needlessDeletions } from "./garbage.ts";
import { recordOf, type WritingOptions } from "./write-file.ts";

export interface CompactorOptions extends WritingOptions {
  readonly compute: Compute;
  readonly files: DataFiles;
  /** Limit for the write rate. */
  readonly bytesPerSecond: number;
  /** The number of replicas that run a compaction before this one does. */
  readonly turn: number;
  /** The disk space that must stay free after the new file is written. */
  readonly keepFreeBytes: number;
  /** See `EngineOptions.makeRoom`. */
  readonly makeRoom: ((wantedBytes: number) => Promise<unknown>) | undefined;
  readonly checkpointIndex: () => number;
  /** The slots of the group. Undefined while it has never split. */
  readonly slots: readonly SlotRun[] | undefined;
  /** Shared by all groups of the node. */
  readonly cleaningTurns: CleaningTurns;
}

/** The data files at a moment. They stay open until `release` is called. */
export interface SettledFiles {
  readonly files: readonly DataFile[];
  readonly release: () => void;
}

/** A caller that waits for the compaction `last` to finish. */
interface Waiting extends Deferred<SettledFiles> {
  readonly last: Compaction;
}

/** A compaction is retried after this time if a file is damaged, the disk is full or no thread is free. */
const RETRY_MS = 2000;
const TURN_STEP_MS = 100;

/**
 * Runs the compactions that a checkpoint has made durable, one at a time, in a worker thread. The new file depends only
 * on the log, but each replica chooses when to write it. A crash leaves either the old files or the new one.
 */
export class Compactor {
  readonly #options: CompactorOptions;
  readonly #seconds: Histogram;
  readonly #stopFlag = new Int32Array(new SharedArrayBuffer(4));
  readonly #backlog: Backlog<Compaction>;
  readonly #cleaning: CleaningPart;
  #committed: Compaction | undefined;
  #waiting: readonly Waiting[] = [];
  /** The number of callers that wait and allow the use of reserved disk space. */
  #reserveUsers = 0;
  #claimedBytes = 0;

  constructor(options: CompactorOptions) {
    this.#options = options;
    const { files, slots, cleaningTurns } = options;
    this.#cleaning = {
      unclean: () => files.list.filter((file) => hasForeignData(file, slots)).map(({ name }) => name),
      ownBytes: (name) => ownBytes(files.find(name), slots),
    };
    cleaningTurns.add(this.#cleaning);
    this.#backlog = new Backlog({
      logger: options.logger,
      what: "compaction",
      work: (compaction, signal) => this.#carryOut(compaction, signal),
      onFailure: options.onFailure,
    });
    this.#seconds = options.metrics.histogram({
      name: "ringtide_engine_compaction_seconds",
      help: "Duration of a compaction of data files",
      buckets: [0.1, 0.3, 1, 3, 10, 30, 100, 300],
    });
  }

  /** The compactions that have not finished, oldest first. */
  get pending(): readonly Compaction[] {
    return this.#backlog.items;
  }

  /** The pending compactions whose output is not committed yet. */
  get uncommitted(): readonly Compaction[] {
    return this.pending.filter((one) => one !== this.#committed);
  }

  /** Call it with the compactions that a checkpoint has made durable. */
  add(compactions: readonly Compaction[]): void {
    this.#backlog.add(...compactions);
  }

  /**
   * Resolves when nothing is pending. A waiting caller speeds this up. Rejects when a compaction failed, or when `stop`
   * prevents one.
   */
  async settled(mayUseReserve: boolean): Promise<void> {
    const added = mayUseReserve ? 1 : 0;
    this.#reserveUsers += added;
    try {
      await this.#backlog.settled();
    } finally {
      this.#reserveUsers -= added;
    }
  }

  /**
   * Resolves with the files after the currently pending compactions and before any later one, so the result depends
   * only on the log. Unlike `settled`, it does not speed anything up. Rejects if `stop` prevents it.
   */
  settledFiles(): Promise<SettledFiles> {
    const last = this.pending.at(-1);
    if (last === undefined) return Promise.resolve(this.#held());
    const waiting = { ...deferred<SettledFiles>(), last };
    this.#waiting = [...this.#waiting, waiting];
    return waiting.promise;
  }

  #held(): SettledFiles {
    const { files } = this.#options;
    return { files: files.list, release: files.hold() };
  }

  /** Aborts the running compaction. It restarts when the replica is next opened. */
  stop(): Promise<void> {
    for (const { reject } of this.#waiting)
      reject(new RingtideError("SHUTTING_DOWN", "the storage was closed before the compaction finished"));
    this.#waiting = [];
    Atomics.store(this.#stopFlag, 0, 1);
    this.#options.cleaningTurns.remove(this.#cleaning);
    return this.#backlog.stop();
  }

  async #carryOut(compaction: Compaction, signal: AbortSignal): Promise<void> {
    await this.#waitForTurn(compaction, signal);
    while (!(await this.#attempt(compaction, signal))) await sleep(this.#options.clock, RETRY_MS, signal);
    this.#backlog.done();
    for (const { last, resolve } of this.#waiting) if (last === compaction) resolve(this.#held());
    this.#waiting = this.#waiting.filter(({ last }) => last !== compaction);
  }

  /**
   * Staggers a compaction across the replicas, which all learn of it at the same moment. Each waits for the estimated
   * duration on those before it, so that writes find replicas that are not busy. There is no wait if a caller is
   * waiting, another compaction is queued, or a single file is rewritten, which frees disk space.
   */
  async #waitForTurn(compaction: Compaction, signal: AbortSignal): Promise<void> {
    const { clock, turn, bytesPerSecond } = this.#options;
    const inputs = this.#inputsOf(compaction);
    if (inputs.length < 2) return;
    const others = new Deadline(clock, ((turn * sizeOf(inputs)) / bytesPerSecond) * 1000);
    while (others.leftMs > 1 && !this.#backlog.isAwaited && this.pending.length === 1)
      await sleep(clock, Math.min(others.leftMs, TURN_STEP_MS), signal);
  }

  /** Returns false if the compaction must wait for a file repair, disk space or a worker thread. */
  async #attempt(compaction: Compaction, signal: AbortSignal): Promise<boolean> {
    const { clock, logger } = this.#options;
    const inputs = this.#inputsOf(compaction);
    if (inputs.some((file) => file.isDamaged)) return false;
    const beganMs = clock.monotonicMs();
    try {
      // A compaction proposed by an earlier leader may have replaced some inputs. That is the same on every replica.
      const isVoid = inputs.length < compaction.inputs.length;
      if (!isVoid && !(await this.#claimRoomFor(inputs, signal))) return false;
      const finished = isVoid ? undefined : await this.#compact(compaction, inputs, signal);
      await this.#replaceFiles(compaction, isVoid ? [] : inputs, finished);
      if (isVoid) return true;
      const tookMs = Math.round(clock.monotonicMs() - beganMs);
      this.#seconds.observe(tookMs / 1000);
      const { sizeBytes = 0, points = 0 } = finished ?? {};
      logger.info("compaction finished", { index: compaction.index, files: inputs.length, points, sizeBytes, tookMs });
      return true;
    } catch (error) {
      signal.throwIfAborted();
      // An input that is damaged on other replicas was replaced during this compaction.
      if (hasCode(error, "DISK_NOT_FOUND") && this.#inputsOf(compaction).length < inputs.length) return false;
      if (!hasCode(error, "DISK_CORRUPT", "DISK_FULL", "OVERLOADED")) throw error;
      logger.warn("compaction failed; retrying", { code: error.code, reason: error.message });
      if (hasCode(error, "DISK_CORRUPT"))
        inputs.find(({ path }) => path === error.details["path"])?.reportDamage(error);
      return false;
    } finally {
      this.#claim(0);
    }
  }

  /**
   * Returns the inputs that still exist. A salvaged file installed after the COMPACT does not count: a replica may have
   * compacted the original before it was damaged, and a file name must identify one content.
   */
  #inputsOf({ index, inputs }: Compaction): readonly DataFile[] {
    return this.#options.files.list.filter(
      ({ record }) => inputs.includes(record.index) && (record.replaced?.index ?? 0) < index,
    );
  }

  /**
   * Claims disk space. The output is about as large as the inputs, which are removed only afterward. Rewriting a
   * file that has deleted points or contains other groups' data frees space in the end, so it may use part of the
   * reserve. Once rows are rejected, so may any compaction after a deletion, because the rewrites that free its space
   * wait behind it. A splitting group may use half of the reserve, because its replicas can then move to other
   * disks.
   */
  async #claimRoomFor(inputs: readonly DataFile[], signal: AbortSignal): Promise<boolean> {
    const { disk, directory, keepFreeBytes, deletions, clock, slots, cleaningTurns, makeRoom } = this.#options;
    const sizeBytes = sizeOf(inputs);
    const claimedBefore = cleaningTurns.claimedBytes;
    const { freeBytes } = await disk.space(directory);
    // Compactions of other groups may begin or end during each wait.
    const leftBytes = () => freeBytes - Math.max(claimedBefore, cleaningTurns.claimedBytes);
    if (leftBytes() >= sizeBytes + keepFreeBytes) return this.#claim(sizeBytes);
    const [file] = inputs;
    const isSingle = file !== undefined && inputs.length === 1;
    if (isSingle && hasForeignData(file, slots)) {
      const hasTurn = cleaningTurns.take(
        this.#cleaning,
        file.name,
        leftBytes() - keepFreeBytes / 2,
        clock.monotonicMs(),
      );
      if (!hasTurn) await makeRoom?.(sizeBytes + keepFreeBytes / 2);
      return hasTurn && this.#claim(ownBytes(file, slots));
    }
    let wantedBytes = sizeBytes + (this.#reserveUsers > 0 ? keepFreeBytes / 2 : keepFreeBytes);
    if (leftBytes() >= wantedBytes) return this.#claim(sizeBytes);
    const pacer = new Pacer(clock);
    if ((isSingle || freeBytes < keepFreeBytes) && (await this.#isAnyDeletedAfter(inputs, pacer))) {
      const share = isSingle ? await deletedShare(file, deletions, { pacer, signal }) : 0;
      const liveBytes = (1 - share) * sizeBytes;
      if (liveBytes <= rewriteRoomBytes(leftBytes(), keepFreeBytes)) return this.#claim(liveBytes);
      wantedBytes = liveBytes + keepFreeBytes / 2;
    }
    // The claims of other compactions do not count here, because they end soon.
    await makeRoom?.(wantedBytes);
    return false;
  }

  async #isAnyDeletedAfter(inputs: readonly DataFile[], pacer: Pacer): Promise<boolean> {
    for (const { index } of this.#options.deletions.all()) {
      if (inputs.some(({ record }) => record.index < index)) return true;
      if (pacer.isDue) await pacer.pace();
    }
    return false;
  }

  /** Replaces this group's claim on disk space. */
  #claim(bytes: number): true {
    this.#options.cleaningTurns.claimedBytes += Math.ceil(bytes) - this.#claimedBytes;
    this.#claimedBytes = Math.ceil(bytes);
    return true;
  }

  async #compact(
    { index, encoderVersion, keepsIntegers }: Compaction,
    inputs: readonly DataFile[],
    signal: AbortSignal,
  ): Promise<FinishedFile | undefined> {
    const { group, directory, compute, deletions, blockRows, bytesPerSecond, clock } = this.#options;
    const pacer = new Pacer(clock);
    // Under a TTL every device has a deletion, which concerns only the oldest files.
    const relevant: Deletion[] = [];
    for (const one of deletions.all()) {
      if (inputs.some((file) => file.mayHaveTimes(one))) relevant.push(one);
      if (pacer.isDue) await pacer.pace();
    }
    const input = {
      group,
      directory,
      index,
      inputs: inputs.map(({ record, name }) => ({ index: record.index, name })),
      slots: this.#options.slots,
      deletions: await packDeletions(relevant, index, pacer),
      blockRows,
      encoderVersion,
      keepsIntegers,
      bytesPerSecond,
      stop: this.#stopFlag,
    };
    return compute.run(COMPACT_FILES, input, { signal });
  }

  /** Replaces the old files by the new one. */
  async #replaceFiles(
    compaction: Compaction,
    inputs: readonly DataFile[],
    finished: FinishedFile | undefined,
  ): Promise<void> {
    const { files, exclusive } = this.#options;
    const isVoid = inputs.length === 0;
    const order = Math.max(...inputs.map(({ record }) => record.order));
    const record = finished === undefined ? undefined : recordOf(compaction.index, order, finished);
    const opened = record === undefined ? undefined : await files.openWritten(record);
    let gone: readonly DataFile[];
    try {
      gone = await exclusive.run(() => {
        const isStill = this.#inputsOf(compaction).length === inputs.length;
        return isStill ? this.#commit(compaction, isVoid, record, opened) : this.#giveUp(compaction, opened);
      });
    } catch (error) {
      await opened?.close();
      throw error;
    }
    if (gone.length > 0) await files.remove(gone);
  }

  /** Voids a compaction whose damaged input was replaced meanwhile, as replicas that reach it later will do. */
  async #giveUp(compaction: Compaction, opened: DataFile | undefined): Promise<readonly DataFile[]> {
    await this.#commit(compaction, true, undefined, undefined);
    return opened === undefined ? [] : [opened];
  }

  /** Returns the replaced files. They may differ from those that were read, if one was repaired meanwhile. */
  async #commit(
    compaction: Compaction,
    isVoid: boolean,
    record: FileRecord | undefined,
    opened: DataFile | undefined,
  ): Promise<readonly DataFile[]> {
    const { store, files, deletions, checkpointIndex, clock } = this.#options;
    const inputs = isVoid ? [] : this.#inputsOf(compaction);
    const left = files.list.filter((file) => !inputs.includes(file));
    // Later deletions may still affect data in memory.
    const index = checkpointIndex();
    // Covered deletions that only this compaction needed can be dropped now.
    const pending = this.uncommitted.flatMap((one) => (one === compaction ? [] : [one.index]));
    const around = deletions.devicesAround(compaction.index);
    const pacer = new Pacer(clock);
    const covered = await coveredDeletions(deletions, around, index, pending, pacer);
    const after = opened === undefined ? left : [...left, opened];
    const removedDeletions = Array.from(await needlessDeletions(deletions, after, index, covered, pacer));
    const removedFiles = inputs.map((file) => file.record.index);
    await store.writeCompaction({ compaction, removedFiles, file: record, removedDeletions });
    this.#committed = compaction;
    files.swap(inputs, opened);
    // Only now, because reads of the old files needed them.
    await forgetDeletions(deletions, removedDeletions, pacer);
    return inputs;
  }
}

/** True when the file also contains data of groups that have split off. `slots` are this group's slots. */
export function hasForeignData(file: DataFile, slots: readonly SlotRun[] | undefined): boolean {
  return slots !== undefined && (file.isDamaged || ownShare(file, slots) < 1);
}

/** Estimates the bytes of a shared file that belong to these slots. */
function ownBytes(file: DataFile, slots: readonly SlotRun[] = []): number {
  const { sizeBytes } = file.record;
  return file.isDamaged ? sizeBytes : sizeBytes * ownShare(file, slots);
}

/** The leader asks at every tick. An open file belongs to one replica, whose slots never change. */
const OWN_SHARES = new WeakMap<DataFile, number>();

/** The share of a file's devices that are in these slots. */
function ownShare(file: DataFile, slots: readonly SlotRun[]): number {
  const known = OWN_SHARES.get(file);
  if (known !== undefined) return known;
  const { slotSample } = file;
  const share = slotSample.filter((slot) => ownsSlot(slots, slot)).length / slotSample.length;
  OWN_SHARES.set(file, share);
  return share;
}

function sizeOf(files: readonly DataFile[]): number {
  return files.reduce((bytes, { record }) => bytes + record.sizeBytes, 0);
}
