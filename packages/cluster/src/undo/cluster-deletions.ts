import {
  asRingtideError,
  Deadline,
  murmur3,
  type NodeId,
  type RequestId,
  RingtideError,
  utf8Bytes,
} from "@ringtide/common";
import type { DeletionMark, ImportCommand } from "@ringtide/engine";
import { type DeletionRecord, type DeletionStamp, earlyExpiryOf, type PatternTarget } from "../base/deletion-record.ts";
import type { DataRouter } from "../coordinator/data-router.ts";
import type { PatternDeletion } from "../coordinator/device-write.ts";
import { activeArchives } from "../meta/awaiting-archives.ts";
import type { StorageGroupCommand } from "../meta/storage-groups.ts";
import { countSlots, Inventory } from "./inventory.ts";
import { type LowSpaceParts, lowSpaceNotes, requireMetaRoom } from "./low-space.ts";
import { purgeDeletions } from "./purge.ts";
import { syncedTargets } from "./synced-deletions.ts";
import { TrashCalls, type TrashCallsParts } from "./trash-calls.ts";
import { type UndoRequest, type UndoResult, type UndoRunParts, undoDeletions } from "./undo-run.ts";
import { isUnfinished } from "./unfinished.ts";

interface ClusterDeletionsParts extends TrashCallsParts, LowSpaceParts, UndoRunParts {
  readonly data: Pick<DataRouter, "delete">;
}

/** The user's statement that deletes. Its request id makes it take effect once, in the list and in each group. */
export interface DeletionOrigin {
  readonly request: RequestId;
  /** False if the client never sends this request id again. */
  readonly mayBeRetried?: boolean;
  readonly user: string;
  readonly statement: string;
}

export interface Deleted {
  readonly affected: number;
  /** The statement's entries in the list: one per database for a drop, and none for a TTL that shortens nothing. */
  readonly numbers: readonly number[];
  /** Why it cannot be undone, if so. */
  readonly obstacle: string | undefined;
  /** Present if it may not stay undoable for the usual time. */
  readonly warning?: string;
}

export interface DeletionState {
  readonly record: DeletionRecord;
  readonly state: "available" | "partial" | "gone" | "undone";
  readonly reason: string | undefined;
}

const MAX_STATEMENT_LENGTH = 200;
const MAX_PATTERN_BYTES = 1024 * 1024;
const UNLISTED_RISK = "Undoing an earlier deletion may restore points that this one covers";
const UNFINISHED = "undone except for what later statements cover, or what was rejected";
const SHARE_IS_FULL = `the user's share of the list of deletions is full. ${UNLISTED_RISK}`;

/** Executes the deletions of users so that they can be undone, and undoes them. */
export class ClusterDeletions {
  readonly calls: TrashCalls;
  readonly #parts: ClusterDeletionsParts;

  constructor(parts: ClusterDeletionsParts) {
    this.#parts = parts;
    this.calls = new TrashCalls(parts);
  }

  /** Lists a deletion, and then applies it. It is applied even if the meta group cannot list it. */
  async delete(what: PatternDeletion, origin: DeletionOrigin): Promise<Deleted> {
    const { coordinator, data, options } = this.#parts;
    const stamp = await this.#stampOf(origin);
    let obstacle = this.#obstacle;
    let mark: DeletionMark | undefined;
    if (stamp !== undefined) {
      const target = targetOf(what, Math.min(MAX_PATTERN_BYTES, options.maxEntryBytes / 2));
      // The rest of the client's timeout is for the data groups.
      const deadline = new Deadline(options.ports.clock, options.writeTimeoutMs / 2);
      try {
        requireMetaRoom(this.#parts);
        const { affected } = await coordinator.writeMeta(
          origin.request,
          { kind: "listDeletion", stamp, target },
          deadline,
        );
        if (affected === 0) obstacle = SHARE_IS_FULL;
        else mark = { number: affected, name: stamp.name };
      } catch (error) {
        const { message } = asRingtideError(error);
        obstacle = `the meta group could not list it (${message}). ${UNLISTED_RISK}`;
      }
    }
    const numbers = mark === undefined ? [] : [mark.number];
    try {
      const { affected } = await data.delete(
        { ...what, mark: obstacle === undefined ? mark : undefined },
        origin.request,
      );
      return this.#withSpaceNotes({ affected, numbers, obstacle });
    } catch (error) {
      const { outcomeKnown, retryable } = asRingtideError(error).spec;
      // An earlier or later attempt of the client has the same number, and may succeed.
      const mayHaveEffect = !outcomeKnown || origin.request.retry || (retryable && origin.mayBeRetried !== false);
      throw await this.failed(error, numbers, { mayHaveEffect });
    }
  }

  /** Lists the deletions of a sync source before they apply, if undoing an earlier deletion could restore their points. */
  async listSynced({ origin, feedPosition, items }: ImportCommand, user: string): Promise<void> {
    const { coordinator, metaState, options, time } = this.#parts;
    await coordinator.catchUpMetaForWrite();
    const source = metaState.sources.get(origin.feed);
    if (source === undefined) return;
    const statement = `synced from ${source.clusterName}`;
    for (const target of syncedTargets(items, metaState.deletions.list)) {
      const name = murmur3(JSON.stringify([origin, feedPosition, target]), 0) >>> 0;
      // A retry needs no second record, unless a local deletion has come in between.
      const newest = metaState.deletions.list.findLast((record) => !record.isSynced || record.name === name);
      if (newest?.isSynced) continue;
      const stamp = { name, user, statement, atMs: Math.floor(time.nowMs), keepMs: 0, isSynced: true } as const;
      const { affected } = await coordinator.writeMeta(undefined, { kind: "listDeletion", stamp, target });
      if (affected === 0) options.ports.logger.warn("failed to list a synced deletion", { reason: SHARE_IS_FULL });
    }
  }

  /**
   * Returns the error for a deletion that failed after it was listed. One without effect is marked as undone, so that it
   * does not cover the points of earlier deletions. Otherwise the error names its number.
   */
  async failed(
    cause: unknown,
    numbers: readonly number[],
    how: { readonly mayHaveEffect: boolean },
  ): Promise<RingtideError> {
    const { coordinator, options } = this.#parts;
    const error = asRingtideError(cause);
    if (numbers.length === 0) return error;
    if (!how.mayHaveEffect)
      try {
        await coordinator.writeMeta(undefined, { kind: "markUndone", numbers });
        return error;
      } catch (other) {
        options.ports.logger.warn("failed to mark a failed deletion as undone", {
          reason: asRingtideError(other).message,
        });
      }
    const message = `${error.message}. The statement is listed as deletion ${numbers.join(", ")}`;
    return new RingtideError(error.code, message, { details: error.details, cause });
  }

  /** Executes a command that drops databases or may shorten TTLs. */
  async change(command: StorageGroupCommand, origin: DeletionOrigin): Promise<Deleted> {
    const { coordinator, metaState } = this.#parts;
    const stamp = await this.#stampOf(origin);
    const obstacle = this.#obstacle;
    const { affected } = await coordinator.writeMeta(
      origin.request,
      stamp ? { kind: "changeUndoably", stamp, command } : command,
    );
    const numbers = metaState.deletions.list.flatMap(({ name, number }) => (name === stamp?.name ? [number] : []));
    const wasFull = stamp !== undefined && (metaState.deletions.evictedUntilMs ?? 0) >= stamp.atMs + stamp.keepMs;
    const expected = command.kind === "deleteStorageGroups" ? command.paths.length : 1;
    if (obstacle !== undefined || !wasFull || numbers.length >= expected)
      return this.#withSpaceNotes({ affected, numbers, obstacle });
    if (numbers.length === 0) return { affected, numbers, obstacle: SHARE_IS_FULL };
    return { affected, numbers, obstacle, warning: `some of the databases cannot be restored: ${SHARE_IS_FULL}` };
  }

  #withSpaceNotes(deleted: Deleted): Deleted {
    const isUndoable = deleted.obstacle === undefined && deleted.numbers.length > 0;
    const noted = isUndoable ? { ...deleted, ...lowSpaceNotes(this.#parts) } : deleted;
    if (noted.obstacle === undefined || activeArchives(this.#parts.metaState.exports).length === 0) return noted;
    return { ...noted, obstacle: `${noted.obstacle}. Archives do not get the deleted rows that they still lack` };
  }

  get canUndo(): boolean {
    return this.#obstacle === undefined;
  }

  get #obstacle(): string | undefined {
    return this.#parts.options.undoMs === 0 ? "undo_hours is 0" : undefined;
  }

  /** Returns undefined if the deletion is not to be listed. */
  async #stampOf({ request, user, statement }: DeletionOrigin): Promise<DeletionStamp | undefined> {
    const { metaState, coordinator, options, time } = this.#parts;
    // After a restart, this node may not know the listed deletions yet.
    if (this.#obstacle !== undefined) await coordinator.catchUpMetaForWrite();
    const keepMs = options.undoMs;
    if (keepMs === 0 && metaState.deletions.list.length === 0) return undefined;
    const atMs = Math.floor(time.agreedMs ?? options.ports.clock.wallMs());
    return {
      name: nameOf(request),
      user,
      statement:
        statement.length > MAX_STATEMENT_LENGTH
          ? `${statement.slice(0, MAX_STATEMENT_LENGTH).toWellFormed()}…`
          : statement,
      atMs,
      keepMs,
      ...(time.isSure && { untilMs: atMs + keepMs }),
    };
  }

  /** Asks all nodes how much of each deletion they can restore. */
  async states(records: readonly DeletionRecord[], signal: AbortSignal): Promise<readonly DeletionState[]> {
    const { metaState } = this.#parts;
    if (records.length === 0) return [];
    const inventory = await Inventory.collect(metaState, this.calls, signal);
    const { slotCount } = metaState.formation.slotStrategy;
    return records.map((record): DeletionState => {
      const earlyExpiry = earlyExpiryOf(record);
      if (record.isUndone) return { record, state: "undone", reason: earlyExpiry };
      if (earlyExpiry !== undefined) return { record, state: "partial", reason: earlyExpiry };
      if (record.isSynced) return { record, state: "gone", reason: "only its source cluster can undo it" };
      if (record.keepMs === 0) return { record, state: "gone", reason: "undo_hours was 0" };
      const missing = record.target.kind === "ttl" ? 0 : countSlots(inventory.missingSlots(record.number, () => true));
      if (missing === 0) return { record, state: "available", reason: isUnfinished(record) ? UNFINISHED : undefined };
      if (missing === slotCount) return { record, state: "gone", reason: inventory.reason };
      return { record, state: "partial", reason: `${missing} of ${slotCount} slots are missing: ${inventory.reason}` };
    });
  }

  purge(request: RequestId | undefined, signal: AbortSignal): Promise<number> {
    return purgeDeletions(this.#parts, this.calls, request, signal);
  }

  /** Returns the deletions of which less could be restored without this node and those that are already leaving. */
  async lastCopiesOn(node: NodeId): Promise<readonly number[]> {
    const { metaState } = this.#parts;
    const numbers = metaState.deletions.list.flatMap(({ number, isUndone }) => (isUndone ? [] : [number]));
    if (numbers.length === 0) return [];
    const inventory = await Inventory.collect(metaState, this.calls, new AbortController().signal);
    const staying = metaState.members.flatMap(({ id, isLeaving }) => (isLeaving || id === node ? [] : [id]));
    const missing = (number: number, holders: readonly NodeId[]): number =>
      countSlots(inventory.missingSlots(number, ({ nodes }) => nodes.some((id) => holders.includes(id))));
    return numbers.filter((number) => missing(number, staying) > missing(number, [...staying, node]));
  }

  undo(request: UndoRequest): Promise<UndoResult> {
    return undoDeletions(this.#parts, this.calls, request);
  }
}

/** Session ids are random, and a retry through another node must get the same name. */
function nameOf({ session, sequence }: RequestId): number {
  return Number(BigInt.asUintN(53, BigInt(session) * 0x9e3779b97f4a7c15n + BigInt(sequence)));
}

/** Patterns beyond `maxBytes` are listed as their common prefix, so that undoing earlier deletions errs on the safe side. */
function targetOf(what: PatternDeletion, maxBytes: number): PatternTarget {
  const texts = what.patterns.map(({ loggedText }) => loggedText);
  const patterns = utf8Bytes(JSON.stringify(texts)).length > maxBytes ? [commonPrefix(what)] : texts;
  const common = { patterns, aliasesCount: what.aliasesCount === true, ...(what.filter && { filter: what.filter }) };
  if (what.kind === "points") {
    const { exactTimes } = what;
    const isExact = exactTimes !== undefined && utf8Bytes(JSON.stringify(exactTimes)).length <= maxBytes / 2;
    const times = isExact ? exactTimes : what.times;
    return { kind: "points", ...common, from: String(what.from), to: String(what.to), ...(times && { times }) };
  }
  return what.kind === "series"
    ? { kind: "series", ...common }
    : { kind: "template", ...common, template: what.template };
}

function commonPrefix({ patterns }: PatternDeletion): string {
  const first = patterns[0]?.exactPrefix ?? [];
  const end = first.findIndex((node, i) => patterns.some(({ exactPrefix }) => exactPrefix[i] !== node));
  return (end < 0 ? first : first.slice(0, end)).join(".") || "root";
}
