import {
  asRingtideError,
  hasCode,
  isPrefixPath,
  type NodeId,
  RingtideError,
  sleep,
  supports,
  ttlTopOf,
} from "@ringtide/common";
import type { AppliedMark, DeletedPart, SlotRun } from "@ringtide/engine";
import type { ChangedTtl, DeletionRecord } from "../base/deletion-record.ts";
import { addReport, emptyReport, type RestoreReport, type RestoreRules } from "../data/restore-request.ts";
import type { ClusterTime } from "../health/cluster-time.ts";
import { countSlots, Inventory, type KnownFolder, shareSlots } from "./inventory.ts";
import { MatchedSeries } from "./matched-series.ts";
import { RestoreWriter } from "./restore-writer.ts";
import type { TrashCalls, TrashCallsParts } from "./trash-calls.ts";
import { interferenceTest, isUnfinished, unfinishedNear } from "./unfinished.ts";

export interface UndoRunParts extends Pick<TrashCallsParts, "self" | "options" | "metaState" | "coordinator"> {
  readonly time: ClusterTime;
}

export interface UndoRequest {
  /** At least one. */
  readonly records: readonly DeletionRecord[];
  /** Replaces `root` in the restored paths. It must be in a database. Later deletions and settings are ignored. */
  readonly into: string | undefined;
  readonly signal: AbortSignal;
  /** Called before each write with the totals so far, which keep changing, and a share from 0 to 1. May throw. */
  readonly onProgress: (report: RestoreReport, share: number) => void;
}

export interface UndoResult extends RestoreReport {
  /** The deletions of which some slots could not be restored. */
  readonly incomplete: readonly { readonly number: number; readonly slots: number; readonly reason: string }[];
  /** The unfinished deletions that were undone together with the named ones. */
  readonly resumed: readonly DeletionRecord[];
}

const SAVE_POLL_MS = 100;
/** A running undo keeps its oldest deletion, and so all later ones, listed for at least half of this time. */
const RENEWAL_MS = 3_600_000;
/** A restored byte is in the log, in a data file, and in the output of a compaction. */
const COPIES = 3;
/** The nodes are asked for their free space after this many bytes at the latest, because others write too. */
const ROOM_CHECK_BYTES = 16 * 1024 * 1024;

/** Executes UNDO DELETION. It needs further passes only if concurrent statements undo overlapping deletions. */
export async function undoDeletions(parts: UndoRunParts, calls: TrashCalls, request: UndoRequest): Promise<UndoResult> {
  let run = new UndoRun(parts, calls, request, undefined);
  let result = await run.run();
  // The UNDO of a newer deletion starts after this pass, and so finds what the pass has left unfinished.
  const lastNumber = parts.metaState.deletions.list.at(-1)?.number ?? 0;
  while (run.wasOvertaken(lastNumber)) {
    run = new UndoRun(parts, calls, request, result);
    result = await run.run();
  }
  return result;
}

/** One pass of UNDO DELETION. It restores the newest deletion first, so that the newest value of a point wins. */
class UndoRun {
  readonly #parts: UndoRunParts;
  readonly #calls: TrashCalls;
  readonly #request: UndoRequest;
  readonly #report = emptyReport();
  /** The deletions that have removed points, newest first. */
  readonly #numbers: ReadonlySet<number>;
  /** Fixed at the start. If a deletion stopped covering a point midway, an older value would win. */
  readonly #undone: readonly number[];
  /** The deletions that were unfinished at the start. */
  readonly #unfinished: readonly number[];
  readonly #resumed: readonly DeletionRecord[];
  /** The deletions whose points an earlier statement or pass has counted. */
  readonly #counted: readonly number[];
  /** What could not be restored, by deletion. */
  readonly #gaps = new Map<number, { readonly slots: readonly SlotRun[]; readonly reason: string }>();
  readonly #matched: MatchedSeries;
  #holders: readonly NodeId[] = [];
  #roomBytes = 0;
  #share = 0;

  constructor(parts: UndoRunParts, calls: TrashCalls, request: UndoRequest, earlier: UndoResult | undefined) {
    const { list } = parts.metaState.deletions;
    this.#resumed = request.into === undefined ? unfinishedNear(request.records, list) : [];
    const records = [...request.records, ...this.#resumed].sort((a, b) => b.number - a.number);
    this.#counted = (earlier === undefined ? this.#resumed : records).map(({ number }) => number);
    if (earlier !== undefined) addReport(this.#report, { ...earlier, rejected: 0, coveredBy: [], unfinished: [] });
    this.#parts = parts;
    this.#calls = calls;
    this.#matched = new MatchedSeries(parts, request.into === undefined ? records : []);
    this.#undone = list.flatMap(({ number, isUndone }) => (isUndone ? [number] : []));
    this.#unfinished = list.filter(isUnfinished).map(({ number }) => number);
    this.#request = { ...request, records };
    this.#numbers = new Set(records.flatMap(({ number, target }) => (target.kind === "ttl" ? [] : [number])));
  }

  async run(): Promise<UndoResult> {
    const isInPlace = this.#request.into === undefined;
    await this.#renew();
    if (isInPlace) await this.#restoreSettings();
    if (this.#numbers.size > 0) await this.#restorePoints(await this.#savedTrash());
    if (isInPlace) await this.#recordOutcome();
    const incomplete = Array.from(this.#gaps, ([number, gap]) => ({ ...gap, number, slots: countSlots(gap.slots) }));
    return { ...this.#report, incomplete, resumed: this.#resumed };
  }

  async #recordOutcome(): Promise<void> {
    const { metaState, coordinator } = this.#parts;
    const { coveredBy } = this.#report;
    const left = new Set([...this.#report.unfinished, ...this.#gaps.keys()]);
    const numbers = Array.from(this.#numbers).filter((number) => !left.has(number));
    const unfinished = supports(metaState, "resumedUndo") ? [...this.#report.unfinished] : [];
    if (unfinished.length === 0) {
      if (numbers.length > 0) await coordinator.writeMeta(undefined, { kind: "markUndone", numbers });
      return;
    }
    // The covered points must stay in the trash for as long as the deletions that cover them can be undone.
    const oldest = unfinished.reduce((a, b) => Math.min(a, b));
    const untilMs = coveredBy.reduce((ms, number) => Math.max(ms, metaState.deletions.find(number)?.untilMs ?? 0), 0);
    if (untilMs > 0) await coordinator.writeMeta(undefined, { kind: "renewDeletion", number: oldest, untilMs });
    await coordinator.writeMeta(undefined, { kind: "markUndone", numbers, unfinished });
  }

  /**
   * True if another statement has undone an overlapping deletion during this pass, so that each may have left points to
   * the other. The one that records its outcome last sees both.
   */
  wasOvertaken(lastNumber: number): boolean {
    const { records, into } = this.#request;
    if (into !== undefined) return false;
    const own = new Set(records.map(({ number }) => number));
    const undone = new Set(this.#undone);
    const unfinished = new Set(this.#unfinished);
    const { list } = this.#parts.metaState.deletions;
    const hasLeftPoints = list.some((record) => own.has(record.number) && isUnfinished(record));
    return list
      .filter(({ number }) => number <= lastNumber && !own.has(number) && !undone.has(number))
      .filter((record) => (record.isUndone ? hasLeftPoints : isUnfinished(record) && !unfinished.has(record.number)))
      .some(interferenceTest(records));
  }

  get #oldestNumber(): number {
    return (this.#request.records.at(-1) as DeletionRecord).number;
  }

  async #renew(): Promise<void> {
    const { metaState, coordinator, time } = this.#parts;
    const number = this.#oldestNumber;
    const untilMs = metaState.deletions.find(number)?.untilMs;
    const nowMs = time.agreedMs;
    if (nowMs === undefined || untilMs === undefined || untilMs > nowMs + RENEWAL_MS / 2) return;
    await coordinator.writeMeta(undefined, { kind: "renewDeletion", number, untilMs: Math.floor(nowMs) + RENEWAL_MS });
  }

  async #restoreSettings(): Promise<void> {
    const { metaState, coordinator } = this.#parts;
    const { defaultTtlMs } = this.#parts.options;
    const own = new Set(this.#request.records.map(({ number }) => number));
    const others = metaState.deletions.list.filter(
      ({ number, target, isUndone }) => !("patterns" in target) && !isUndone && !own.has(number),
    );
    for (const { number, target } of this.#request.records) {
      this.#request.signal.throwIfAborted();
      if (target.kind !== "database" && target.kind !== "ttl") continue;
      const changes = target.kind === "ttl" ? target.changes : [];
      const later = others.filter((other) => other.number > number);
      const covering = later.filter((other) => dropsPath(other, target.path) || repeatsChange(other, changes));
      if (covering.length === 0)
        await coordinator.writeMeta(undefined, { kind: "restoreSettings", number, defaultTtlMs });
      const isLeft = target.kind === "ttl" ? !metaState.deletions.find(number)?.isUndone : covering.length > 0;
      if (!isLeft) continue;
      const coveredBy = [...covering, ...later.filter((other) => changesAgain(other, changes))];
      addReport(this.#report, { coveredBy: Array.from(new Set(coveredBy), (one) => one.number), unfinished: [number] });
    }
  }

  /** Flushes the groups that have not saved the deletions yet, and waits for their checkpoints. */
  async #savedTrash(): Promise<Inventory> {
    const { metaState, coordinator, options } = this.#parts;
    const { clock, logger } = options.ports;
    const { signal } = this.#request;
    const deadline = coordinator.writeDeadline();
    const flushed = new Set<number>();
    for (let pauseMs = SAVE_POLL_MS; ; pauseMs *= 1.5) {
      const inventory = await Inventory.collect(metaState, this.#calls, signal);
      const missing = new Map(
        [...this.#numbers, ...this.#matched.numbers].map((number) => [
          number,
          inventory.missingSlots(number, ({ isPending }) => !isPending),
        ]),
      );
      const lacking = Array.from(missing.values()).flat();
      // This includes groups that know nothing of a deletion: after a restart, they may still be replaying their logs.
      const groups = metaState.table
        .store()
        .filter(({ group, slots }) => !flushed.has(group) && shareSlots(slots, lacking));
      const isSaving = inventory.folders.some(
        ({ isPending, marks, slots }) =>
          isPending && marks.some(({ number }) => shareSlots(slots, missing.get(number) ?? [])),
      );
      if (deadline.isOver || (groups.length === 0 && !isSaving && !this.#awaitsEarlier(inventory))) {
        const reason = isSaving ? "a group could not flush in time" : inventory.reason;
        const named = missing.entries().filter(([number]) => this.#numbers.has(number));
        for (const [number, slots] of named) if (slots.length > 0) this.#addGap(number, slots, reason);
        return inventory;
      }
      const flushes = groups.map(async ({ group }) => {
        try {
          await coordinator.flushIfChanged(group);
          flushed.add(group);
        } catch (error) {
          logger.warn("failed to flush a group for UNDO DELETION", { group, reason: asRingtideError(error).message });
        }
      });
      await Promise.all(flushes);
      await sleep(clock, Math.min(pauseMs, deadline.leftMs), signal);
    }
  }

  /**
   * True if a deletion with a lower number may still be on its way to a group. It would apply after the named ones and
   * cover their points, which only its log index shows.
   */
  #awaitsEarlier(inventory: Inventory): boolean {
    const { metaState, options, time } = this.#parts;
    const newestNumber = (this.#request.records[0] as DeletionRecord).number;
    // A statement has half of the write timeout for the meta group, and then all of it for the data groups.
    const sinceMs = time.nowMs - 1.5 * options.writeTimeoutMs;
    if (this.#request.into !== undefined) return false;
    return metaState.deletions.list
      .filter(({ number, atMs }) => number < newestNumber && atMs > sinceMs && !this.#numbers.has(number))
      .filter(({ target, keepMs, isUndone }) => target.kind !== "ttl" && keepMs > 0 && !isUndone)
      .some(({ number }) => inventory.missingSlots(number, () => true).length > 0);
  }

  #addGap(number: number, slots: readonly SlotRun[], reason: string): void {
    const known = this.#gaps.get(number);
    this.#gaps.set(number, { slots: [...(known?.slots ?? []), ...slots], reason: known?.reason ?? reason });
  }

  async #restorePoints(inventory: Inventory): Promise<void> {
    await this.#matched.read(inventory, this.#calls, this.#request.signal);
    const work = inventory.folders
      .map((folder) => {
        const marks = folder.marks.filter(({ number, devices }) => devices > 0 && this.#numbers.has(number));
        return { folder, marks, devices: marks.reduce((most, { devices }) => Math.max(most, devices), 0) };
      })
      .filter(({ folder, marks }) => !folder.isPending && marks.length > 0)
      .sort((a, b) => b.folder.index - a.folder.index);
    this.#holders = Array.from(new Set(work.flatMap(({ folder }) => folder.nodes)));
    const allDevices = work.reduce((sum, { devices }) => sum + devices, 0);
    /** Older folders of these slots are skipped, because each would wait for the write timeout again. */
    const unwritable: { readonly slots: readonly SlotRun[]; readonly reason: string }[] = [];
    let doneDevices = 0;
    for (const { folder, marks, devices } of work) {
      let reason = unwritable.find(({ slots }) => shareSlots(slots, folder.slots))?.reason;
      try {
        reason ??= await this.#restoreFolder(folder, marks, this.#rulesFor(folder, marks, inventory), (position) => {
          this.#share = (doneDevices + Math.min(position, devices)) / allDevices;
        });
      } catch (error) {
        this.#request.signal.throwIfAborted();
        if (!isGroupFailure(error)) throw error;
        reason = asRingtideError(error).message;
        unwritable.push({ slots: folder.slots, reason });
      }
      if (reason !== undefined) for (const { number } of marks) this.#addGap(number, folder.slots, reason);
      doneDevices += devices;
    }
  }

  /** A deletion with a gap still applies in those slots. Otherwise an older value would take the place of its own. */
  #rulesFor(folder: KnownFolder, marks: readonly AppliedMark[], inventory: Inventory): RestoreRules {
    if (this.#request.into !== undefined) return { ignored: "all", indexes: [] };
    const ignored = new Set(
      Array.from(this.#numbers).filter((number) => !shareSlots(this.#gaps.get(number)?.slots ?? [], folder.slots)),
    );
    for (const number of this.#undone) ignored.add(number);
    const numbers = marks.map(({ number }) => number);
    const first = { number: Math.min(...numbers), index: (marks[0] as AppliedMark).index };
    const last = { number: Math.max(...numbers), index: (marks.at(-1) as AppliedMark).index };
    const mayBeReordered = ({ number, index }: AppliedMark): boolean =>
      (number < last.number && index > first.index) || (number > first.number && index < last.index);
    const near = inventory.folders
      .filter(({ slots }) => shareSlots(slots, folder.slots))
      .flatMap((other) => other.marks);
    const others = near.filter((mark) => !ignored.has(mark.number) && mayBeReordered(mark));
    const nextSeriesIds = new Map<number, number>();
    // After a split, each part counts its series ids separately. The lowest count holds for all.
    for (const { number, nextSeriesId = 0 } of [
      ...marks,
      ...near.filter((mark) => this.#matched.numbers.has(mark.number)),
    ])
      nextSeriesIds.set(number, Math.min(nextSeriesId, nextSeriesIds.get(number) ?? nextSeriesId));
    return {
      ignored: Array.from(ignored),
      resumed: this.#counted,
      indexes: others.map(({ number, index }) => [number, index]),
      resolved: this.#matched.resolvedIn(folder.slots, inventory),
      nextSeriesIds: Array.from(nextSeriesIds),
    };
  }

  /** Returns the reason if no copy of the folder could be read to its end. */
  async #restoreFolder(
    folder: KnownFolder,
    marks: readonly AppliedMark[],
    rules: RestoreRules,
    onDevice: (position: number) => void,
  ): Promise<string | undefined> {
    const { self, options, metaState, coordinator } = this.#parts;
    const { signal, into } = this.#request;
    const writer = new RestoreWriter({
      options,
      metaState,
      coordinator,
      rules,
      matched: this.#matched,
      signal,
      beforeWrite: (bytes) => this.#beforeWrite(bytes),
      onReport: (report) => addReport(this.#report, report),
    });
    const read = { folder: folder.name, indexes: marks.map(({ index }) => index), skippedDevices: 0 };
    let reason: string | undefined;
    for (const node of folder.nodes.toSorted((a, b) => Number(b === self) - Number(a === self))) {
      let isWriting = false;
      try {
        for await (const parts of this.#calls.read(node, { ...read }, signal)) {
          isWriting = true;
          await writer.add(into === undefined ? parts : parts.map((part) => movedInto(part, into)));
          isWriting = false;
          // Copies may divide a device into different blocks, so the next one repeats the device.
          read.skippedDevices = parts.at(-1)?.position ?? read.skippedDevices;
          onDevice(read.skippedDevices);
        }
        reason = undefined;
      } catch (error) {
        if (isWriting || signal.aborted) throw error;
        reason = `the trash of node ${node} cannot be read: ${asRingtideError(error).message}`;
        options.ports.logger.warn("UNDO DELETION failed to read a copy of the trash", { reason });
      }
      await writer.flush();
      if (reason === undefined) break;
    }
    return reason;
  }

  async #beforeWrite(bytes: number): Promise<void> {
    const { signal, onProgress } = this.#request;
    signal.throwIfAborted();
    onProgress(this.#report, this.#share);
    await this.#renew();
    if (this.#roomBytes < bytes) this.#roomBytes = await this.#requireRoom(bytes);
    this.#roomBytes -= bytes;
  }

  /** Returns how many bytes can be restored before the nodes must be asked again. */
  async #requireRoom(bytes: number): Promise<number> {
    const answers = await Promise.allSettled(
      this.#holders.map((node) => this.#calls.roomBytes(node, this.#oldestNumber, this.#request.signal)),
    );
    let roomBytes = ROOM_CHECK_BYTES;
    for (const [i, answer] of answers.entries()) {
      // A node that does not answer cannot serve its trash either, which reading it reports.
      if (answer.status === "rejected") continue;
      if (answer.value < bytes * COPIES)
        throw new RingtideError(
          "DISK_FULL",
          `node ${this.#holders[i]} has no room for a second copy of the deleted rows, and would release its trash. Free disk space, and run the statement again`,
        );
      roomBytes = Math.min(roomBytes, answer.value / COPIES);
    }
    return roomBytes;
  }
}

function dropsPath({ target }: DeletionRecord, path: string): boolean {
  return target.kind === "database" && isPrefixPath(target.path, path);
}

/** The meta group compares only values, and would take the TTL of the repetition for that of the earlier change. */
function repeatsChange({ target }: DeletionRecord, changes: readonly ChangedTtl[]): boolean {
  const isRepeated = ({ path, afterMs }: ChangedTtl): boolean =>
    changes.some((change) => change.path === path && change.afterMs === afterMs);
  return target.kind === "ttl" && target.changes.some(isRepeated);
}

function changesAgain({ target }: DeletionRecord, changes: readonly ChangedTtl[]): boolean {
  const isChanged = ({ path }: ChangedTtl): boolean => changes.some((one) => ttlTopOf(one.path) === ttlTopOf(path));
  return target.kind === "ttl" && target.changes.some(isChanged);
}

/** True for errors that concern one group, so that the others can still be restored. */
function isGroupFailure(error: unknown): boolean {
  if (hasCode(error, "DISK_FULL")) return false;
  if (hasCode(error, "WRITE_TIMEOUT", "CONSISTENCY_UNAVAILABLE", "DISK_CORRUPT")) return true;
  return asRingtideError(error).spec.retryable;
}

/** The series get their new device when the part is encoded. */
function movedInto(part: DeletedPart, into: string): DeletedPart {
  return { ...part, device: into + part.device.slice("root".length) };
}
