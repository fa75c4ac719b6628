import {
  asRingtideError,
  type Disk,
  Exclusive,
  type GroupNumber,
  type Logger,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";

interface SuspectReplicasParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly path: string;
}

/** Pairs of group and log index. */
type Indexes = readonly (readonly [GroupNumber, number])[];

/**
 * Records which of this node's replicas are suspect, until other replicas clear them. The record is stored on disk:
 * otherwise a wrong replica could, after a restart, give its state to a third one and so become the majority.
 */
export class SuspectReplicas {
  readonly #parts: SuspectReplicasParts;
  /**
   * The log index from which another replica has a different state. That replica may be down at the next comparison,
   * and the remaining nodes may still agree at an earlier checkpoint, which proves nothing.
   */
  readonly #since = new Map<GroupNumber, number>();
  /** The log index of a snapshot that was sent to another node although no majority could verify it. */
  readonly #given = new Map<GroupNumber, number>();
  readonly #saving = new Exclusive();
  /** The last content written to the file. */
  #saved = "";

  private constructor(parts: SuspectReplicasParts) {
    this.#parts = parts;
  }

  /** An unreadable file counts as empty: the next comparisons find the differences that still exist. */
  static async load(parts: SuspectReplicasParts): Promise<SuspectReplicas> {
    const suspects = new SuspectReplicas(parts);
    try {
      const { since = [], given = [] } = (await readSealedJson(parts.disk, parts.path)) ?? {};
      for (const [group, index] of since as Indexes) suspects.#since.set(group, index);
      for (const [group, index] of given as Indexes) suspects.#given.set(group, index);
    } catch (error) {
      suspects.#warn("cannot be read", error);
    }
    suspects.#saved = JSON.stringify(suspects.#stored);
    return suspects;
  }

  get #stored() {
    return { since: Array.from(this.#since), given: Array.from(this.#given) };
  }

  /** Saves any changes. If that fails, as on a full disk, they remain in memory and the next call retries. */
  save(): Promise<void> {
    return this.#saving.run(async () => {
      const stored = this.#stored;
      if (JSON.stringify(stored) === this.#saved) return;
      try {
        await this.#parts.disk.replaceFile(this.#parts.path, sealedJson(stored));
        this.#saved = JSON.stringify(stored);
      } catch (error) {
        this.#warn("cannot be written", error);
      }
    });
  }

  #warn(what: string, error: unknown): void {
    this.#parts.logger.warn(`the list of suspect replicas ${what}`, { reason: asRingtideError(error).message });
  }

  /** Called when this node no longer has a replica of the group. */
  drop(group: GroupNumber): void {
    this.#since.delete(group);
    this.#given.delete(group);
  }

  /** Passes the records of a split group on to its parts, which start from its state at `index`. Never rejects. */
  inherit(parts: readonly GroupNumber[], origin: GroupNumber, index: number): Promise<void> {
    for (const known of [this.#since, this.#given]) {
      const ofOrigin = known.get(origin) ?? Number.POSITIVE_INFINITY;
      for (const part of parts) if (ofOrigin <= index && !known.has(part)) known.set(part, ofOrigin);
    }
    return this.save();
  }

  /** The log index from which the replica is suspect, or undefined if it is not. */
  since(group: GroupNumber): number | undefined {
    return this.#since.get(group);
  }

  /** Marks the replica as suspect. Only a majority that agrees at this log index or later clears it. */
  raise(group: GroupNumber, index: number): void {
    this.#since.set(group, Math.max(index, this.#since.get(group) ?? 0));
  }

  /** Clears the replica, because a majority agrees with it at or after the suspect index. */
  forget(group: GroupNumber): void {
    this.#since.delete(group);
  }

  gaveUncompared(group: GroupNumber): boolean {
    return this.#given.has(group);
  }

  noteGiven(group: GroupNumber, index: number): void {
    this.#given.set(group, index);
  }

  /**
   * Called when an operator declares the replica's state at `index` good, so that its copies count as a majority again.
   * Waiting for all voters to agree could take forever: one that lags far behind needs a snapshot, and suspect replicas
   * send none.
   */
  calledGood(group: GroupNumber, index: number): Promise<void> {
    this.allAgreed(group, index);
    return this.save();
  }

  /** Called when all voters agree at this log index, so that earlier unverified snapshots no longer matter. */
  allAgreed(group: GroupNumber, index: number): void {
    if (index >= (this.#given.get(group) ?? 0)) this.#given.delete(group);
  }
}
