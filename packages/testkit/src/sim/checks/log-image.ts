import { type GroupNumber, groupName, type NodeId } from "@ringtide/common";
import type { Configuration, HardState } from "@ringtide/raft";
import { SECTOR_BYTES } from "../../ports/disk/sim-file.ts";
import type { EntryCheck } from "./entry-check.ts";
import { Violation } from "./violation.ts";

export interface LoggedEntry {
  readonly index: number;
  readonly term: number;
  /** Checksum of the whole record: equal checksums mean equal entries. */
  readonly crc: number;
  /** Set for a membership change. */
  readonly configuration: Configuration | undefined;
  readonly path: string;
  /** Position and length in the file, in bytes. */
  readonly position: number;
  readonly length: number;
}

/** Suffix of segment files. The hard state is also in a file with another name. */
const SEGMENT_END = ".log";

interface Slot extends LoggedEntry {
  readonly group: GroupNumber;
  readonly image: GroupImage;
  isDurable: boolean;
}

/** Term and vote of a group that were written but not synced. */
interface WrittenState extends HardState {
  readonly group: GroupNumber;
}

/** Data of one file that was written but not synced. */
interface Unsynced {
  readonly slots: Slot[];
  readonly hardStates: WrittenState[];
}

const NO_HARD_STATE: HardState = { term: 0, vote: 0 };

/** The earlier of two hard states of one group. */
function earlier(a: HardState, b: HardState): HardState {
  return a.term < b.term || (a.term === b.term && a.vote === 0) ? a : b;
}

/** The entries and votes of one group in a node's log files, parsed from the written bytes. */
class GroupImage {
  /** slots[i] is the entry at index i. Undefined where the log was truncated or never observed. */
  readonly slots: (Slot | undefined)[] = [];
  /** Indexes of the membership changes, ascending. */
  changes: number[] = [];
  /** Durable votes by term. */
  readonly votes = new Map<number, NodeId>();
  /** The last durable term and vote, in the log (across all segments) and in the hard state file. */
  readonly hardStates = { log: NO_HARD_STATE, beside: NO_HARD_STATE };
  /** Incremented whenever the entries change. */
  changeCount = 0;
}

/**
 * Reconstructs the logs on a node's disk from the writes to its segment files. It uses none of the node's own
 * bookkeeping, so it can contradict the node.
 */
export class LogImage {
  /** 0 until the node has joined a cluster. */
  node: NodeId;
  /** The groups that `force-quorum` has continued without this node. Its logs of them may contradict the survivors'. */
  readonly abandoned = new Set<GroupNumber>();
  readonly #entries: EntryCheck;
  readonly #groups = new Map<GroupNumber, GroupImage>();
  /** Unsynced data by file. */
  readonly #unsynced = new Map<string, Unsynced>();
  /** How often the whole image was read from the disk. */
  readings = 0;
  /** The last mark in the log. Everything before it was durable when the mark was written. */
  #lastMark = { path: "", position: 0 };

  constructor(node: NodeId, entries: EntryCheck) {
    this.node = node;
    this.#entries = entries;
  }

  #group(group: GroupNumber): GroupImage {
    let image = this.#groups.get(group);
    if (image === undefined) {
      image = new GroupImage();
      this.#groups.set(group, image);
    }
    return image;
  }

  /**
   * Call when an entry was written. It replaces the entry at its index and all later ones, unless recovery has
   * rewritten the same entry at the same position.
   */
  entry(group: GroupNumber, entry: LoggedEntry): void {
    const image = this.#group(group);
    const { slots } = image;
    const { index, crc, path, position, configuration } = entry;
    const before = slots[index];
    if (before?.crc === crc && before.path === path && before.position === position) {
      this.#wait(path, before);
      return;
    }
    const slot: Slot = { ...entry, group, image, isDurable: before?.crc === crc && before.isDurable };
    image.changeCount++;
    slots.length = Math.min(slots.length, index);
    slots[index] = slot;
    image.changes = image.changes.filter((one) => one < index);
    if (configuration !== undefined) image.changes.push(index);
    this.#wait(path, slot);
  }

  mark(path: string, position: number): void {
    this.#lastMark = { path, position };
  }

  #wait(path: string, slot: Slot): void {
    this.#unsyncedOf(path).slots.push(slot);
  }

  #unsyncedOf(path: string): Unsynced {
    let unsynced = this.#unsynced.get(path);
    if (unsynced === undefined) {
      unsynced = { slots: [], hardStates: [] };
      this.#unsynced.set(path, unsynced);
    }
    return unsynced;
  }

  hardState(path: string, group: GroupNumber, state: HardState): void {
    this.#unsyncedOf(path).hardStates.push({ group, ...state });
  }

  #stated(path: string, { group, term, vote }: WrittenState): void {
    if (vote !== 0) this.#vote(group, term, vote);
    const { hardStates } = this.#group(group);
    const place = path.endsWith(SEGMENT_END) ? "log" : "beside";
    const before = hardStates[place];
    if (earlier(before, { term, vote }) === before) hardStates[place] = { term, vote };
  }

  /**
   * Returns the term and vote that are durable in both the log and the hard state file. The replica may have sent them
   * to others, and a single corruption cannot remove them.
   */
  promised(group: GroupNumber): HardState {
    const { log, beside } = this.#groups.get(group)?.hardStates ?? { log: NO_HARD_STATE, beside: NO_HARD_STATE };
    return earlier(log, beside);
  }

  /**
   * Checks that a replica votes once per term, even across restarts. A vote that was never durable may be forgotten.
   */
  #vote(group: GroupNumber, term: number, vote: NodeId): void {
    const { votes } = this.#group(group);
    const before = votes.get(term) ?? vote;
    if (before !== vote)
      throw new Violation(
        "one vote a term",
        `node ${this.node} voted for ${before} and ${vote} in term ${term} of ${groupName(group)}`,
      );
    votes.set(term, vote);
  }

  /**
   * Begins a sync. Call the returned function when the sync is done. It throws if the node has voted twice in a term,
   * or its entry at some index and term differs from another node's.
   */
  beginSync(path: string): () => void {
    const syncing = this.#unsynced.get(path);
    this.#unsynced.delete(path);
    return () => {
      for (const slot of syncing?.slots ?? []) {
        slot.isDurable = true;
        slot.image.changeCount++;
        if (!this.abandoned.has(slot.group)) this.#entries.durable(this.node, slot.group, slot);
      }
      for (const state of syncing?.hardStates ?? []) this.#stated(path, state);
    };
  }

  /** Call after a power loss, before rereading the image from the disk. Durable votes remain binding. */
  lostMemory(): void {
    this.readings++;
    this.#unsynced.clear();
    this.#lastMark = { path: "", position: 0 };
    for (const image of this.#groups.values()) {
      image.changeCount++;
      image.slots.length = 0;
      image.changes = [];
    }
  }

  /** Call when the node has deleted its replica of the group. Its votes remain binding. */
  deleted(group: GroupNumber): void {
    const image = this.#group(group);
    image.changeCount++;
    image.slots.length = 0;
    image.changes = [];
  }

  /** Index of the last durable entry; 0 when there is none. */
  lastDurable(group: GroupNumber): number {
    return this.#groups.get(group)?.slots.findLast((slot) => slot?.isDurable)?.index ?? 0;
  }

  /** A counter that changes whenever the group's entries do. */
  changeCount(group: GroupNumber): number {
    return this.#groups.get(group)?.changeCount ?? 0;
  }

  term(group: GroupNumber, index: number): number | undefined {
    return this.#groups.get(group)?.slots[index]?.term;
  }

  crc(group: GroupNumber, index: number): number | undefined {
    return this.#groups.get(group)?.slots[index]?.crc;
  }

  configuration(group: GroupNumber, index: number): Configuration | undefined {
    return this.#groups.get(group)?.slots[index]?.configuration;
  }

  /** Number of membership changes in a range of the log. */
  changesIn(group: GroupNumber, first: number, last: number): number {
    return this.#groups.get(group)?.changes.filter((index) => index >= first && index <= last).length ?? 0;
  }

  /** Index of the last membership change in a range of the log. */
  lastChange(group: GroupNumber, first: number, last: number): number | undefined {
    return this.#groups.get(group)?.changes.findLast((index) => index >= first && index <= last);
  }

  /** The durable vote in a term. Undefined when there is none or it is not known. */
  vote(group: GroupNumber, term: number): NodeId | undefined {
    return this.#groups.get(group)?.votes.get(term);
  }

  /** True if a later term is durable, so the node can no longer vote in this one. */
  isPast(group: GroupNumber, term: number): boolean {
    const { log, beside } = this.#groups.get(group)?.hardStates ?? { log: NO_HARD_STATE, beside: NO_HARD_STATE };
    return Math.max(log.term, beside.term) > term;
  }

  /**
   * Index of the last entry that lies before the last mark, and in other sectors than the mark. Such entries are known
   * to have been durable. 0 when there is none.
   */
  lastProven(group: GroupNumber): number {
    const { path, position } = this.#lastMark;
    const limit = position - (position % SECTOR_BYTES);
    const isProven = (slot: Slot | undefined) =>
      slot !== undefined && (slot.path < path || (slot.path === path && slot.position + slot.length <= limit));
    return this.#groups.get(group)?.slots.findLast(isProven)?.index ?? 0;
  }

  hasDurable(group: GroupNumber, index: number, crc: number): boolean {
    const slot = this.#groups.get(group)?.slots[index];
    return slot?.isDurable === true && slot.crc === crc;
  }
}
