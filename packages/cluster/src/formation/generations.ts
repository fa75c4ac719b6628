import { asRingtideError, type Disk, hasCode, RingtideError } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import { readGenerations, type StoredGenerations, writeGenerations } from "./generations-file.ts";

interface GenerationsOptions extends TaskPorts {
  readonly disk: Disk;
  readonly dataDirectory: string;
  /** How often the generation of a running node increases. The default is one hour. */
  readonly generationIntervalMs?: number | undefined;
  readonly onFatal: (error: Error) => void;
}

const HOUR_MS = 3_600_000;
const RETRY_MS = 1000;

/**
 * Detects stale copies of a data directory. A node's generation (`age`) increases at every start and every hour. It is
 * durable before any peer sees it, and each member keeps the highest that it has seen. A directory with a lower
 * generation is therefore a stale copy, which has forgotten the node's later acknowledgments and votes.
 *
 * The generation increases only after another member has responded, so that a stale copy cannot catch up by restarting
 * repeatedly in isolation.
 */
export class Generations {
  readonly task: PeriodicTask;
  readonly #options: GenerationsOptions;
  readonly #nodeUuid: string;
  #own: number;
  /** The highest generation seen, by node UUID. This node's own entry is set only if peers have seen a higher one. */
  readonly #heard: Map<string, number>;
  /** The nodes that reported a lower generation than before. */
  readonly #olderCopies = new Set<string>();
  #hasMet = false;
  #isSaved = true;
  #nextRiseMs = 0;

  private constructor(
    options: GenerationsOptions,
    nodeUuid: string,
    own: number,
    heard: Iterable<readonly [string, number]>,
  ) {
    this.#options = options;
    this.#nodeUuid = nodeUuid;
    this.#own = own;
    this.#heard = new Map(heard);
    this.task = new PeriodicTask(options, {
      name: "save_generation",
      failureMessage: "saving the node generation failed; retrying",
      retryMs: RETRY_MS,
      isWanted: () => !this.#isSaved || this.#isRiseDue || this.isOlderCopy,
      run: () => this.#maintain(),
    });
  }

  /** Loads the generations from the data directory, and drops those of nodes that are no longer `members`. */
  static async load(options: GenerationsOptions, nodeUuid: string, members: readonly string[]): Promise<Generations> {
    const isAlone = members.every((uuid) => uuid === nodeUuid);
    const stored = await readGenerations(options).catch((error: unknown): StoredGenerations | undefined => {
      if (!isAlone || !hasCode(error, "DISK_CORRUPT")) throw error;
      options.logger.warn("node generation lost; resetting it, which is safe because there is no other member", {
        reason: asRingtideError(error).message,
      });
      return undefined;
    });
    // After a crash, the file may still be that of the node that this one replaced.
    if (stored?.node !== nodeUuid) return new Generations(options, nodeUuid, 0, []);
    const known = Object.entries(stored.heard).filter(([uuid]) => uuid === nodeUuid || members.includes(uuid));
    return new Generations(options, nodeUuid, stored.age, known);
  }

  /** This node's durable generation, which peers may see. */
  get own(): number {
    return this.#own;
  }

  /** Returns the highest generation that this node has seen of another, or 0. */
  heardOf(nodeUuid: string): number {
    return this.#heard.get(nodeUuid) ?? 0;
  }

  /** The highest known generation of each node, including this one, by node UUID. */
  get known(): StoredGenerations["heard"] {
    return { [this.#nodeUuid]: this.#own, ...Object.fromEntries(this.#heard) };
  }

  /** Stores the generations that the admitting member knows, because members that are down cannot report their own. */
  async inherit(known: StoredGenerations["heard"]): Promise<void> {
    for (const [nodeUuid, generation] of Object.entries(known))
      if (nodeUuid !== this.#nodeUuid) this.hear(nodeUuid, generation);
    await this.save();
  }

  /** The UUIDs of the nodes that were last seen running on a stale copy of their data directory. */
  get olderCopies(): ReadonlySet<string> {
    return this.#olderCopies;
  }

  /** True if this data directory is a stale copy. */
  get isOlderCopy(): boolean {
    return this.heardOf(this.#nodeUuid) > this.#own;
  }

  /**
   * Records a member's response, with the generation that it has seen of this node. 0 means that it reported none, or
   * that there is no other member.
   */
  met(heardOfThis: number): void {
    if (heardOfThis > this.#own) {
      this.#heard.set(this.#nodeUuid, heardOfThis);
      this.#isSaved = false;
    } else this.#hasMet = true;
  }

  /**
   * False until another member has responded since the start, and always for a stale copy. Until then the node must
   * ignore all Raft messages, or it could vote or acknowledge entries that it has lost.
   *
   * One response is enough. With three nodes, a majority of the others would be both, but two nodes must work while the
   * third is down, even if only the third has seen the newer generation. A bounded wait would help only if that node
   * returned just then, and would slow down every start while a node is down.
   */
  get mayTakePart(): boolean {
    return this.#hasMet && !this.isOlderCopy;
  }

  /**
   * Records the generation that a peer reports, possibly out of order. Ignores 0, which means that it reported none,
   * and an empty UUID, which means that it is no longer a member.
   */
  hear(nodeUuid: string, generation: number): void {
    if (nodeUuid === "" || generation === 0) return;
    const known = this.heardOf(nodeUuid);
    if (generation < known) this.#olderCopies.add(nodeUuid);
    else this.#olderCopies.delete(nodeUuid);
    if (generation <= known) return;
    this.#heard.set(nodeUuid, generation);
    this.#isSaved = false;
  }

  /** Durably increases the generation, if another member has responded. */
  async rise(): Promise<void> {
    if (!this.#hasMet) return;
    await this.#write(this.#own + 1);
    this.#nextRiseMs = this.#options.clock.monotonicMs() + (this.#options.generationIntervalMs ?? HOUR_MS);
  }

  /** Durably gives a stale copy a generation above the highest that other nodes are known to have seen. */
  async overtake(): Promise<void> {
    await this.#write(this.heardOf(this.#nodeUuid) + 1);
  }

  get #isRiseDue(): boolean {
    return this.#hasMet && this.#options.clock.monotonicMs() >= this.#nextRiseMs;
  }

  /** Saves changes, and terminates a node that runs on a stale copy. */
  async #maintain(): Promise<void> {
    if (this.isOlderCopy && this.#isSaved) {
      this.task.reschedule(Number.POSITIVE_INFINITY);
      this.#options.onFatal(this.error());
      return;
    }
    try {
      await (this.#isRiseDue ? this.rise() : this.save());
    } catch (error) {
      this.#isSaved = false;
      throw error;
    }
  }

  /** Saves the generations if they have changed. */
  async save(): Promise<void> {
    if (!this.#isSaved) await this.#write(this.#own);
  }

  async #write(own: number): Promise<void> {
    this.#isSaved = true;
    await writeGenerations(this.#options, { node: this.#nodeUuid, age: own, heard: Object.fromEntries(this.#heard) });
    // Publish it only now. Otherwise the directory would look like a stale copy after a power failure.
    this.#own = own;
  }

  /** Returns the error that explains a stale copy to the operator. */
  error(): RingtideError {
    const { dataDirectory } = this.#options;
    return new RingtideError(
      "DATA_DIR_STALE",
      `${dataDirectory} is a stale copy of this node's data directory: its generation is ${this.#own}, but other nodes have seen ${this.heardOf(this.#nodeUuid)}. It is missing writes that the node has acknowledged since. Restore the newest directory. Only if that is lost, start the node with add-node.sh --replace, which reuses the intact data files, and changes nothing unless the other nodes have all data`,
    );
  }
}
