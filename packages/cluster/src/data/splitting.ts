import { asRingtideError, type Clock, type GroupNumber, groupName, type Logger, RoomWait } from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import type { Configuration } from "@ringtide/raft";
import { decodeGroupState } from "../group/group-state.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import { decodeSplit, type SplitEntry } from "./split-entry.ts";

/** The storage of a replica, and the members of the group at its checkpoint. */
export interface OpenedStorage {
  readonly storage: ReplicaStorage;
  readonly configuration: Configuration;
}

/** The services that the node provides to a splitting replica. */
export interface SplitHost {
  /** Splits the replica's stored state, which is frozen at the split's checkpoint. */
  readonly divide: (split: SplitEntry, index: number) => Promise<void>;
  readonly openStorage: () => Promise<OpenedStorage>;
  /** Reports the new parts, whose replicas are on disk unless they have moved away. Called again after a restart. */
  readonly onSplit: (parts: readonly GroupNumber[], origin: GroupNumber, index: number) => void;
}

interface SplittingParts {
  readonly raft: RaftGroup;
  readonly split: SplitHost;
  readonly storage: () => ReplicaStorage;
  readonly replace: (opened: OpenedStorage) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Returns the split that a storage has applied but not yet carried out. */
export function pendingSplit(storage: ReplicaStorage): SplitEntry | undefined {
  const split = lastSplit(storage);
  return split?.epoch === storage.epoch ? split : undefined;
}

function lastSplit(storage: ReplicaStorage): SplitEntry | undefined {
  const state = decodeGroupState(storage.checkpointState, `checkpoint of ${groupName(storage.group)}`);
  return state?.split === undefined ? undefined : decodeSplit(state.split);
}

/** The retry delay after the parts could not be written to disk. */
const RETRY_MS = 1000;
const REOPEN_PAUSES = { firstPauseMs: 100, longestPauseMs: 1000 };

/**
 * Carries out an applied split. The log stays in service, but later entries wait to be applied. Reads that started
 * earlier continue on the old storage.
 */
export class Splitting {
  readonly #parts: SplittingParts;
  #running: Promise<void> | undefined;
  #isDividing = false;
  #retryMs = 0;
  /** Storages that only serve reads from before a split or a move to another disk. */
  readonly #retired = new Set<ReplicaStorage>();
  #isTold = false;

  constructor(parts: SplittingParts) {
    this.#parts = parts;
  }

  /** True while the state on disk is changing. */
  get isDividing(): boolean {
    return this.#isDividing;
  }

  /** Called by the node's periodic timer with the pending split, if any. */
  tick(split: SplitEntry | undefined): void {
    const { raft, clock, logger } = this.#parts;
    if (raft.stopped !== undefined || raft.isSuspended || this.#running !== undefined) return;
    if (split === undefined) {
      this.#tell();
      return;
    }
    if (clock.monotonicMs() < this.#retryMs) return;
    this.#running = this.#carryOut(split)
      .catch((error: unknown) => {
        this.#retryMs = clock.monotonicMs() + RETRY_MS;
        const { code, message } = asRingtideError(error);
        if (raft.stopped === undefined)
          logger.warn("split failed; retrying", { code, group: groupName(raft.group), reason: message });
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  #tell(): void {
    if (this.#isTold) return;
    this.#isTold = true;
    const { raft, storage, split } = this.#parts;
    const parts = lastSplit(storage())?.parts.map(({ group }) => group) ?? [];
    if (parts.length > 0)
      split.onSplit(
        parts.filter((group) => group !== raft.group),
        raft.group,
        storage().epoch,
      );
  }

  async #carryOut(split: SplitEntry): Promise<void> {
    const { raft, storage } = this.#parts;
    const old = storage();
    await old.settled();
    await old.compacted({ mayUseReserve: true });
    // Meanwhile a snapshot may have replaced the state.
    if (storage() !== old || raft.isSuspended || raft.stopped !== undefined) return;
    this.#isDividing = true;
    try {
      await this.#divide(old, split);
    } finally {
      this.#isDividing = false;
    }
  }

  async #divide(old: ReplicaStorage, split: SplitEntry): Promise<void> {
    const { raft, split: host, clock, replace, logger } = this.#parts;
    const sinceMs = clock.monotonicMs();
    await old.rest();
    const [divided] = await Promise.allSettled([host.divide(split, old.checkpointIndex)]);
    const open = () => (raft.stopped === undefined ? host.openStorage() : Promise.reject(raft.stopped));
    try {
      replace(await new RoomWait({ clock, ...REOPEN_PAUSES }).repeat(open));
    } catch (error) {
      raft.fail(error);
      throw error;
    }
    this.retire(old);
    if (divided.status === "rejected") throw divided.reason;
    raft.proceed();
    this.#isTold = false;
    this.#tell();
    const tookMs = Math.round(clock.monotonicMs() - sinceMs);
    logger.info("a group has split", { group: groupName(raft.group), parts: split.parts.length, tookMs });
  }

  /** Closes a storage that was replaced, once the reads that began on it have ended. */
  retire(old: ReplicaStorage): void {
    const { logger, raft } = this.#parts;
    this.#retired.add(old);
    old
      .closeAfterReads()
      .catch((error: unknown) =>
        logger.warn("could not close the files from before a split or a move", {
          group: groupName(raft.group),
          reason: String(error),
        }),
      )
      .finally(() => this.#retired.delete(old));
  }

  /** Call this after the group has stopped and its storage is closed. */
  async close(): Promise<void> {
    await this.#running;
    for (const storage of this.#retired) await storage.close();
  }
}
