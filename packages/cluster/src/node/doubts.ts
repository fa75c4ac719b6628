import {
  asRingtideError,
  type Disk,
  Exclusive,
  type GroupNumber,
  type Logger,
  type NodeId,
  readSealedJson,
  sealedJson,
} from "@ringtide/common";
import { firstContradiction, type ReportedStates, type States } from "../base/state-difference.ts";

interface DoubtsParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly path: string;
}

/**
 * Remembers since which log index this node's replicas have another state than some other one. Whoever tells may be away at
 * the next comparison. Then the rest of the nodes may still agree at an earlier checkpoint, which proves nothing. It is on
 * the disk: after a restart the replica would else give its state to a third one, and so be the majority.
 */
export class Doubts {
  readonly #parts: DoubtsParts;
  readonly #since = new Map<GroupNumber, number>();
  readonly #saving = new Exclusive();
  /** What the file has. */
  #saved = "[]";
  /** Await it before all else. Never rejects. */
  readonly loaded: Promise<void>;

  constructor(parts: DoubtsParts) {
    this.#parts = parts;
    this.loaded = this.#load().catch((error: unknown) => this.#warn("cannot be read", error));
  }

  async #load(): Promise<void> {
    const { since = [] } = (await readSealedJson(this.#parts.disk, this.#parts.path)) ?? {};
    for (const [group, index] of since as [GroupNumber, number][]) this.#since.set(group, index);
    this.#saved = JSON.stringify(since);
  }

  /** Writes what has changed. On a full disk, the doubts hold until the node ends, and the next call tries again. */
  save(): Promise<void> {
    return this.#saving.run(async () => {
      const since = Array.from(this.#since);
      if (JSON.stringify(since) === this.#saved) return;
      try {
        await this.#parts.disk.replaceFile(this.#parts.path, sealedJson({ since }));
        this.#saved = JSON.stringify(since);
      } catch (error) {
        this.#warn("cannot be written", error);
      }
    });
  }

  #warn(what: string, error: unknown): void {
    this.#parts.logger.warn(`the list of replicas in doubt ${what}`, { reason: asRingtideError(error).message });
  }

  /** Forgets the groups of which this node has no replica any more. */
  forgetOthers(groups: ReadonlySet<GroupNumber>): void {
    for (const group of this.#since.keys()) if (!groups.has(group)) this.#since.delete(group);
  }

  has(group: GroupNumber): boolean {
    return this.#since.has(group);
  }

  /** A majority agrees with the replica behind the doubt. */
  forget(group: GroupNumber): void {
    this.#since.delete(group);
  }

  /**
   * The states without what the replica had before the doubt began. `isOut`: it was out of service already, as after a
   * restart.
   */
  telling(self: NodeId, states: States, group: GroupNumber, isOut: boolean): States {
    const own = states.get(self)?.replicas.find((replica) => replica.group === group);
    const stateDigests = own?.stateDigests ?? [];
    const newest = isOut ? stateDigests.at(-1)?.index : undefined;
    const since = this.#since.get(group) ?? firstContradiction(self, states, group) ?? newest;
    if (since === undefined) return states;
    this.#since.set(group, since);
    const telling: ReportedStates = {
      replicas: [{ group, stateDigests: stateDigests.filter(({ index }) => index >= since) }],
    };
    return new Map([...states, [self, telling]]);
  }
}
