import { RingtideError } from "@ringtide/common";
import type { ApplyOutcome, ReplicaStorage } from "@ringtide/engine";
import { type Configuration, decodeConfiguration, type Entry, EntryKind } from "@ringtide/raft";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { StateMachine } from "../group/applier.ts";
import { FORCED_SEQUENCE } from "../group/force.ts";
import type { GroupShares } from "../group/group-host.ts";
import { encodeGroupState } from "../group/group-state.ts";
import { decodeFlush } from "./flush-entry.ts";
import { decodeSplit, type SplitEntry } from "./split-entry.ts";
import { pendingSplit } from "./splitting.ts";

/**
 * How far a leader's memtables may exceed their limit, in maximum-size entries. That fits the eight entries that a
 * follower may have waiting, which take up to twice their log size. So an ordinary election never waits for a flush,
 * which a full disk delays indefinitely. After a restart or a snapshot, the backlog can have any length.
 */
const LEADER_HEADROOM_ENTRIES = 16;

/** Applies the log of a data group to its storage, and tracks the group's members as of the last applied entry. */
export class DataMachine implements StateMachine {
  #storage: ReplicaStorage;
  #configuration: Configuration;
  #split: SplitEntry | undefined;
  readonly #newestEncoder: EncoderVersion;
  readonly #leaderHeadroomBytes: number;
  readonly #shares: Pick<GroupShares, "memtableLimitBytes">;

  /** `configuration` has the members of the group at the storage's checkpoint. */
  constructor(
    storage: ReplicaStorage,
    configuration: Configuration,
    options: { readonly encoderVersion: EncoderVersion; readonly maxEntryBytes: number },
    shares: Pick<GroupShares, "memtableLimitBytes">,
  ) {
    this.#shares = shares;
    this.#newestEncoder = options.encoderVersion;
    this.#leaderHeadroomBytes = LEADER_HEADROOM_ENTRIES * options.maxEntryBytes;
    this.#storage = storage;
    this.#configuration = configuration;
    this.#split = pendingSplit(storage);
  }

  get storage(): ReplicaStorage {
    return this.#storage;
  }

  /**
   * True while memory is exhausted and a flush, which frees some, is running. If none is running, entries must still be
   * applied, up to the next FLUSH.
   */
  get isFull(): boolean {
    return this.#storage.isFlushing && this.#storage.memtableBytes > this.#shares.memtableLimitBytes;
  }

  get isFullForLeader(): boolean {
    return this.isFull && this.#storage.memtableBytes > this.#shares.memtableLimitBytes + this.#leaderHeadroomBytes;
  }

  /** Set if the last applied entry is a split, which the replica must carry out before it applies more. */
  get split(): SplitEntry | undefined {
    return this.#split;
  }

  get isSplitting(): boolean {
    return this.#split !== undefined;
  }

  /** Switches to another storage, after a snapshot or a split. */
  replace(storage: ReplicaStorage, configuration: Configuration): void {
    this.#storage = storage;
    this.#configuration = configuration;
    this.#split = pendingSplit(storage);
  }

  apply(entry: Entry): ApplyOutcome {
    switch (entry.kind) {
      case EntryKind.PHYSICAL_PLAN:
        return this.#storage.apply(entry.index, entry.payload);
      case EntryKind.FLUSH:
        this.#storage.flushMemtable(
          entry.index,
          encodeGroupState({ term: entry.term, configuration: this.#configuration }),
          decodeFlush(entry.index, entry.payload, this.#newestEncoder),
        );
        return { ok: true, affected: 0 };
      case EntryKind.COMPACT:
        this.#storage.compact(entry.index, entry.payload);
        return { ok: true, affected: 0 };
      case EntryKind.CONFIG_CHANGE:
        this.#configuration = decodeConfiguration(entry.payload);
        if (entry.sequence === FORCED_SEQUENCE) this.#storage.changes.fork();
        this.#storage.skip(entry.index);
        return { ok: true, affected: 0 };
      case EntryKind.SPLIT:
        this.#applySplit(entry);
        return { ok: true, affected: 0 };
      case EntryKind.EMPTY_CONTENT:
        this.#storage.skip(entry.index);
        return { ok: true, affected: 0 };
      case EntryKind.ADD_NODE:
      case EntryKind.REMOVE_NODE:
        throw new RingtideError(
          "FORMAT_UNKNOWN",
          `entry ${entry.index} of kind ${entry.kind} does not belong in a data group`,
        );
    }
  }

  /** Flushes, and stores the split with the checkpoint so that it is carried out even after a crash. */
  #applySplit({ index, term, payload }: Entry): void {
    const split = decodeSplit(payload);
    if (split.epoch !== this.#storage.epoch) {
      this.#storage.skip(index);
      return;
    }
    const state = encodeGroupState({ term, configuration: this.#configuration, split: payload });
    this.#storage.flushMemtable(index, state, split);
    this.#split = split;
  }
}
