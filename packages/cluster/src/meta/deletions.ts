import { FOREVER_MS, isPrefixPath, ttlFinder, ttlTopOf, utf8Bytes } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { INTEGER, ifValid, listOf, ofKind } from "../base/command-schema.ts";
import {
  type AwaitingArchives,
  type DatabaseTarget,
  DELETION_STAMP,
  type DeletionRecord,
  type DeletionStamp,
  type DeletionTarget,
  type ListedDeletions,
  PATTERN_TARGET,
} from "../base/deletion-record.ts";
import type { MetaPart } from "./part.ts";
import { STORAGE_GROUP_COMMAND, type StorageGroupCommand, type StorageGroups } from "./storage-groups.ts";
import type { Templates } from "./templates.ts";
import { shorteningChanges } from "./ttl-changes.ts";

/** These limits decide the state, so all nodes must agree on them. */
const MAX_RECORDS = 20_000;
const MAX_BYTES = 8 * 1024 * 1024;
/** The part of the room that other users leave which one user may fill. Some always remains for the next user. */
const USER_SHARE = 0.5;
/** A user who has filled that share with routine deletions can still undo a dropped database or a shortened TTL. */
const USER_SHARE_FOR_DATABASES = 0.75;

/** Requires the feature `deletions`. */
export const DELETION_COMMAND = v.variant("kind", [
  /** Its outcome is the deletion's number, or 0 if the user's share of the list is full. */
  ofKind("listDeletion", { stamp: DELETION_STAMP, target: PATTERN_TARGET }),
  /** Executes a command, and lists the databases that it drops or the TTLs that it shortens. */
  ofKind("changeUndoably", { stamp: DELETION_STAMP, command: STORAGE_GROUP_COMMAND }),
  /** Undoes the meta group's share of a dropped database or a TTL change. Its outcome counts databases or TTLs. */
  ofKind("restoreSettings", { number: INTEGER, defaultTtlMs: ifValid(v.optional(INTEGER)) }),
  /** `unfinished` requires the feature `resumedUndo`. */
  ofKind("markUndone", { numbers: listOf(INTEGER), unfinished: v.exactOptional(listOf(INTEGER)) }),
  ofKind("markShortage", { numbers: listOf(INTEGER), shortage: v.picklist(["disk", "series"]) }),
  ofKind("renewDeletion", { number: INTEGER, untilMs: INTEGER }),
  ofKind("expireDeletions", { nowMs: INTEGER }),
  /** Its outcome counts the records. */
  ofKind("purgeDeletions", {}),
]);
type DeletionCommand = v.InferOutput<typeof DELETION_COMMAND>;

interface StoredDeletions {
  /** Absent until a deletion has been listed. */
  readonly deletions?: Pick<ListedDeletions, "list" | "firstNumber" | "evictedUntilMs">;
}

interface Usage {
  readonly records: number;
  readonly bytes: number;
}

const NO_USAGE: Usage = { records: 0, bytes: 0 };

/** Omits the fields that change while a record is listed. */
function sizeOf({ user, statement, target, archives }: DeletionRecord): number {
  return 100 + utf8Bytes(JSON.stringify([user, statement, target, ...(archives ? [archives] : [])])).length;
}

/** The user whose share of the list a record takes. Dropped users have one share together. */
function ownerOf({ user, isOrphan }: DeletionRecord): string {
  return isOrphan ? "" : user;
}

type ArchiveFinder = (stamp: DeletionStamp, target: DeletionTarget) => AwaitingArchives | undefined;

/**
 * The recent deletions. Records leave only from the oldest end: undoing a deletion needs all later ones, and a node can
 * tell from any past state of the list which of its trash is obsolete.
 */
export class Deletions implements MetaPart<DeletionCommand, StoredDeletions>, ListedDeletions {
  readonly #storageGroups: StorageGroups;
  readonly #templates: Templates;
  readonly #archivesOf: ArchiveFinder;
  #list: DeletionRecord[] = [];
  #firstNumber = 1;
  #evictedUntilMs: number | undefined;
  #sizeBytes = 0;
  readonly #usageByUser = new Map<string, Usage>();

  constructor(storageGroups: StorageGroups, templates: Templates, archivesOf: ArchiveFinder) {
    this.#storageGroups = storageGroups;
    this.#templates = templates;
    this.#archivesOf = archivesOf;
  }

  /** Later commands change the array. */
  get list(): readonly DeletionRecord[] {
    return this.#list;
  }

  get firstNumber(): number {
    return this.#firstNumber;
  }

  get evictedUntilMs(): number | undefined {
    return this.#evictedUntilMs;
  }

  find(number: number): DeletionRecord | undefined {
    return this.#list[number - this.#firstNumber];
  }

  execute(command: DeletionCommand): ApplyOutcome {
    switch (command.kind) {
      case "listDeletion":
        return { ok: true, affected: this.#add(command.stamp, command.target) };
      case "changeUndoably":
        return this.#change(command.stamp, command.command);
      case "restoreSettings":
        return this.#restoreSettings(command.number, command.defaultTtlMs);
      case "markUndone":
        for (const number of command.numbers) this.#update(number, () => ({ isUndone: true }));
        for (const number of command.unfinished ?? []) this.#update(number, () => ({ isUnfinished: true }));
        return { ok: true, affected: 0 };
      case "markShortage":
        for (const number of command.numbers) this.#update(number, () => ({ shortage: command.shortage }));
        return { ok: true, affected: 0 };
      case "renewDeletion":
        this.#update(command.number, ({ untilMs }) =>
          untilMs !== undefined && untilMs < command.untilMs ? { untilMs: command.untilMs } : {},
        );
        return { ok: true, affected: 0 };
      case "expireDeletions":
        return { ok: true, affected: this.#expire(command.nowMs) };
      case "purgeDeletions":
        this.#evictedUntilMs = undefined;
        return { ok: true, affected: this.#removeOldest(this.#list.length) };
    }
  }

  userDropped(user: string): void {
    for (const [at, record] of this.#list.entries()) {
      if (ownerOf(record) !== user) continue;
      const orphan = { ...record, isOrphan: true } as const;
      this.#count(record, -1);
      this.#count(orphan, 1);
      this.#list[at] = orphan;
    }
  }

  /** Returns the record's number, or 0 if there is no room for it. */
  #add(stamp: DeletionStamp, target: DeletionTarget): number {
    const archives = this.#archivesOf(stamp, target);
    const record = { ...stamp, number: this.#firstNumber + this.#list.length, target, ...(archives && { archives }) };
    const evictions = this.#evictionsFor(record);
    const lost = evictions === undefined ? record : this.#list[evictions - 1];
    if (lost !== undefined) this.#evictedUntilMs = Math.max(this.#evictedUntilMs ?? 0, lost.atMs + lost.keepMs);
    if (evictions === undefined) return 0;
    this.#removeOldest(evictions);
    this.#list.push(record);
    this.#count(record, 1);
    return record.number;
  }

  /** Returns how many of the oldest records must leave for a new one, or undefined if one of them is another user's. */
  #evictionsFor(record: DeletionRecord): number | undefined {
    const own = this.#usageByUser.get(record.user) ?? NO_USAGE;
    const share = "patterns" in record.target ? USER_SHARE : USER_SHARE_FOR_DATABASES;
    const excessRecords = own.records + 1 - share * (MAX_RECORDS - this.#list.length + own.records);
    let excessBytes = own.bytes + sizeOf(record) - share * (MAX_BYTES - this.#sizeBytes + own.bytes);
    let count = 0;
    while (count < excessRecords || excessBytes > 0) {
      const oldest = this.#list[count++];
      if (oldest === undefined || ownerOf(oldest) !== record.user) return undefined;
      excessBytes -= sizeOf(oldest);
    }
    return count;
  }

  #count(record: DeletionRecord, sign: 1 | -1): void {
    const owner = ownerOf(record);
    const { records, bytes } = this.#usageByUser.get(owner) ?? NO_USAGE;
    const addedBytes = sign * sizeOf(record);
    this.#sizeBytes += addedBytes;
    if (records + sign === 0) this.#usageByUser.delete(owner);
    else this.#usageByUser.set(owner, { records: records + sign, bytes: bytes + addedBytes });
  }

  #update(number: number, change: (record: DeletionRecord) => Partial<DeletionRecord>): void {
    const record = this.find(number);
    if (record !== undefined) this.#list[number - this.#firstNumber] = { ...record, ...change(record) };
  }

  #removeOldest(count: number): number {
    for (const record of this.#list.splice(0, count)) this.#count(record, -1);
    this.#firstNumber += count;
    return count;
  }

  #expire(nowMs: number): number {
    for (const { number, untilMs, keepMs } of this.#list)
      if (untilMs === undefined) this.#update(number, () => ({ untilMs: nowMs + keepMs }));
    const firstKept = this.#list.findIndex(({ untilMs = 0 }) => untilMs > nowMs);
    return this.#removeOldest(firstKept < 0 ? this.#list.length : firstKept);
  }

  #change(stamp: DeletionStamp, command: StorageGroupCommand): ApplyOutcome {
    if (command.kind === "deleteStorageGroups") return this.#dropDatabases(stamp, command);
    const before = this.#storageGroups.ttls;
    const outcome = this.#storageGroups.execute(command);
    const changes = shorteningChanges(before, this.#storageGroups.ttls);
    if (changes.length > 0 && stamp.keepMs > 0) this.#add(stamp, { kind: "ttl", path: command.path, changes });
    return outcome;
  }

  #dropDatabases(
    stamp: DeletionStamp,
    command: Extract<StorageGroupCommand, { kind: "deleteStorageGroups" }>,
  ): ApplyOutcome {
    const { paths } = command;
    const groups = this.#storageGroups;
    const uses = Array.from(new Set(paths.flatMap((path) => this.#templates.pathsNear(path)))).flatMap((path) => {
      const name = this.#templates.setOn(path)?.whole.name;
      return name === undefined ? [] : [{ name, path }];
    });
    const templates = Map.groupBy(uses, ({ path }) => groups.groupOf(path));
    const settingsByPath = new Map(paths.map((path) => [path, groups.settingsOf(path)]));
    const owners = new Map(paths.map((path) => [path, groups.policies.recordFor(path)]));
    const outcome = groups.execute(command);
    if (!outcome.ok) return outcome;
    for (const { path, number: drop, ttls = [] } of groups.drops) {
      const settings = settingsByPath.get(path);
      if (settings === undefined) continue;
      const owner = owners.get(path);
      this.#add(stamp, {
        kind: "database",
        path,
        drop,
        ttls,
        settings,
        templates: templates.get(path) ?? [],
        ...(owner && { owner }),
      });
    }
    return outcome;
  }

  #restoreSettings(number: number, defaultTtlMs: number | undefined): ApplyOutcome {
    const record = this.find(number);
    if (record === undefined)
      return { ok: false, code: "DELETION_NOT_FOUND", message: `deletion ${number} has expired or was purged` };
    const { target } = record;
    if (target.kind === "database") {
      if (defaultTtlMs !== undefined && !record.isUndone) this.#replaceDefaultTtl(number, target, defaultTtlMs);
      return this.#restoreDatabase(target);
    }
    if (target.kind !== "ttl" || record.isUndone) return { ok: true, affected: 0 };
    const current = new Map(this.#storageGroups.ttls.map(({ path, ttlMs }) => [path, ttlMs]));
    // One statement can replace the TTL of `a.**` by one of `a`. Restoring only the former would override a newer TTL.
    const changedAgain = target.changes.filter(({ path, afterMs }) => current.get(path) !== afterMs);
    const skipped = new Set(changedAgain.map(({ path }) => ttlTopOf(path)));
    const restored = target.changes.filter(({ path }) => !skipped.has(ttlTopOf(path)));
    for (const { path, beforeMs } of restored) this.#storageGroups.restoreTtl(path, beforeMs);
    if (skipped.size === 0) this.#update(number, () => ({ isUndone: true }));
    return { ok: true, affected: restored.length };
  }

  /**
   * Writers create a dropped database again with `default_ttl`, under which its restored history would expire. Only
   * longer TTLs return, so that undoing never hides a point.
   */
  #replaceDefaultTtl(number: number, { path, ttls }: DatabaseTarget, defaultTtlMs: number): void {
    const groups = this.#storageGroups;
    const others = groups.ttls.filter((ttl) => ttl.path !== path);
    const hasDefault = groups.ttls.some((ttl) => ttl.path === path && ttl.ttlMs === defaultTtlMs);
    if (!hasDefault || groups.groupOf(path) !== path || others.some((ttl) => isPrefixPath(path, ttlTopOf(ttl.path))))
      return;
    const later = this.#list.filter((record) => record.number > number && !record.isUndone);
    if (later.some(({ target }) => target.kind === "ttl" && target.changes.some((one) => one.path === path))) return;
    if (!ttls.some((ttl) => ttl.path === path) && (ttlFinder(others)(path) ?? FOREVER_MS) > defaultTtlMs)
      groups.restoreTtl(path, undefined);
    for (const ttl of ttls) if (ttl.ttlMs > defaultTtlMs) groups.restoreTtl(ttl.path, ttl.ttlMs);
  }

  /** A database that exists again keeps its own settings. */
  #restoreDatabase({ path, ttls, settings, templates, owner }: DatabaseTarget): ApplyOutcome {
    const groups = this.#storageGroups;
    const create = { kind: "createStorageGroup", path, ...(Object.keys(settings).length > 0 && { settings }) } as const;
    const busy = groups.whileDropping(create);
    if (busy !== undefined) return busy;
    if (owner !== undefined) groups.policies.undoDrop(owner);
    if (!groups.execute(create).ok) return { ok: true, affected: 0 };
    for (const ttl of ttls) groups.restoreTtl(ttl.path, ttl.ttlMs);
    // This fails only for a template that was dropped since. The caller compares the record with the state.
    for (const use of templates) this.#templates.execute({ kind: "setTemplate", ...use });
    return { ok: true, affected: 1 };
  }

  store(): StoredDeletions {
    const { list, firstNumber, evictedUntilMs } = this;
    return firstNumber === 1 && list.length === 0 ? {} : { deletions: { list, firstNumber, evictedUntilMs } };
  }

  restore({ deletions }: StoredDeletions): void {
    this.#list = [...(deletions?.list ?? [])];
    this.#firstNumber = deletions?.firstNumber ?? 1;
    this.#evictedUntilMs = deletions?.evictedUntilMs;
    this.#sizeBytes = 0;
    this.#usageByUser.clear();
    for (const record of this.#list) this.#count(record, 1);
  }
}
