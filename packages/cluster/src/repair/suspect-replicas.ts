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

/** A log index for each of some groups. */
type Indexes = readonly (readonly [GroupNumber, number])[];

/**
 * Remembers what speaks against this node's replicas, until others clear them. It is on the disk: after a restart a wrong
 * replica would else give its state to a third one, and so be the majority.
 */
export class SuspectReplicas {
  readonly #parts: SuspectReplicasParts;
  /**
   * From here on, another replica has another state. That one may be away at the next comparison. The rest of the nodes may
   * still agree at an earlier checkpoint, which proves nothing.
   */
  readonly #since = new Map<GroupNumber, number>();
  /** The state up to here went to another node, and no majority could compare it. */
  readonly #given = new Map<GroupNumber, number>();
  readonly #saving = new Exclusive();
  /** What the file has. */
  #saved = "";

  private constructor(parts: SuspectReplicasParts) {
    this.#parts = parts;
  }

  /** A file that cannot be read is taken for an empty one: the next comparisons find what still holds. */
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

  /** Writes what has changed. On a full disk, the doubts hold until the node ends, and the next call tries again. */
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
    this.#parts.logger.warn(`the list of replicas in doubt ${what}`, { reason: asRingtideError(error).message });
  }

  /** This node has no replica of the group any more. */
  drop(group: GroupNumber): void {
    this.#since.delete(group);
    this.#given.delete(group);
  }

  /** The parts of a group have the state that it had at the log index of its split. Never rejects. */
  inherit(parts: readonly GroupNumber[], origin: GroupNumber, index: number): Promise<void> {
    for (const known of [this.#since, this.#given]) {
      const ofOrigin = known.get(origin) ?? Number.POSITIVE_INFINITY;
      for (const part of parts) if (ofOrigin <= index && !known.has(part)) known.set(part, ofOrigin);
    }
    return this.save();
  }

  /** Undefined while the replica is not in doubt. */
  since(group: GroupNumber): number | undefined {
    return this.#since.get(group);
  }

  /** Only a majority that agrees at this log index or later clears the replica. */
  raise(group: GroupNumber, index: number): void {
    this.#since.set(group, Math.max(index, this.#since.get(group) ?? 0));
  }

  /** A majority agrees with the replica behind the doubt. */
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
   * An operator has declared the state that this replica has now as good, so its copies count as a majority again. Waiting for
   * all voters to agree could last forever: one that is far behind needs a snapshot first, and gets none during a doubt.
   */
  calledGood(group: GroupNumber): Promise<void> {
    this.#given.delete(group);
    return this.save();
  }

  /** All voters have the same state at this log index. So it does not matter who had copied whom before. */
  allAgreed(group: GroupNumber, index: number): void {
    if (index >= (this.#given.get(group) ?? 0)) this.#given.delete(group);
  }
}
