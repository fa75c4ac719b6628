import {
  asRingtideError,
  type Clock,
  forEachConcurrently,
  type GroupNumber,
  groupName,
  hasCode,
  type NodeId,
  RingtideError,
  type Timer,
} from "@ringtide/common";
import { ownsSlot } from "@ringtide/engine";
import {
  BACKUP_LINKS_MS,
  type BackupPlan,
  type FlushedGroup,
  type LinkedGroup,
  type NamedFile,
  type PlannedGroup,
} from "@ringtide/proto";
import type { BackedUpGroup } from "./manifest.ts";
import type { Nodes } from "./nodes.ts";

/** A captured group: one node holds hard links to its files. */
export interface Taken extends Omit<BackedUpGroup, "stateParts"> {
  readonly node: NodeId;
  /** Empty until the state file has been read. */
  stateParts: readonly NamedFile[];
}

interface LinksOptions {
  readonly nodes: Nodes;
  readonly run: number;
  readonly clock: Clock;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Inserts stall if all groups flush together, so each group waits for the previous one, but at most this long. */
const TURN_MS = 500;
const GROUPS_AT_ONCE = 32;
const KEEP_EVERY_MS = BACKUP_LINKS_MS / 4;

/**
 * Manages the hard links that a backup holds on the nodes. Completeness is defined by slots: a captured group covers
 * its slots even if it splits later. If its links are released, the groups that then own those slots are captured.
 */
export class Links {
  /** The latest error of each group that is not captured. */
  readonly troubles = new Map<GroupNumber, RingtideError>();
  readonly #options: LinksOptions;
  readonly #taken = new Map<GroupNumber, Taken>();
  /** The flush of each group and epoch. A group flushes only once, however often linking is retried. */
  readonly #closed = new Map<string, { readonly index: number; readonly takenMs: number }>();
  /** The number of link requests per node, and of failures per replica. */
  readonly #asked = new Map<NodeId, number>();
  readonly #failures = new Map<string, number>();
  #timer: Timer;

  constructor(options: LinksOptions) {
    this.#options = options;
    this.#timer = this.#keepLater();
  }

  get taken(): readonly Taken[] {
    return Array.from(this.#taken.values()).sort((a, b) => a.group - b.group);
  }

  isTaken(taken: Taken): boolean {
    return this.#taken.get(taken.group) === taken;
  }

  /** Tries to capture the groups whose slots are not covered yet. Returns true if it captured any. */
  async take(plan: BackupPlan): Promise<boolean> {
    const { taken } = this;
    const isMissing = ({ slots }: PlannedGroup) => !taken.some((one) => ownsSlot(one.slots, slots[0]?.[0] ?? 0));
    const missing = plan.groups.filter((group) => group.slots.length > 0 && isMissing(group));
    const before = new Map(this.troubles);
    this.troubles.clear();
    let turn = Promise.resolve();
    await forEachConcurrently(missing, GROUPS_AT_ONCE, async (planned) => {
      const [mine, next] = [turn, Promise.withResolvers<void>()];
      turn = next.promise;
      await mine;
      const timer = this.#options.clock.setTimer(TURN_MS, next.resolve);
      try {
        await this.#take(planned, plan);
      } catch (thrown) {
        this.#options.signal.throwIfAborted();
        this.#trouble(planned.group, asRingtideError(thrown), before.get(planned.group));
      } finally {
        timer.cancel();
        next.resolve();
      }
    });
    return this.#taken.size > taken.length;
  }

  async #take(planned: PlannedGroup, plan: BackupPlan): Promise<void> {
    const { nodes, run } = this.#options;
    const { group, epoch, slots } = planned;
    const closed = this.#closed.get(`${group}/${epoch}`) ?? {
      index: (await nodes.any<FlushedGroup>({ do: "close", group })).index,
      takenMs: plan.nowMs,
    };
    this.#closed.set(`${group}/${epoch}`, closed);
    const failures: RingtideError[] = [];
    for (const node of this.#bestFirst(planned, plan))
      try {
        this.#asked.set(node, (this.#asked.get(node) ?? 0) + 1);
        const linked = await nodes.at<LinkedGroup>(node, { do: "link", run, group, epoch, index: closed.index });
        const takenMs = linked.index === closed.index ? closed.takenMs : plan.nowMs;
        this.#taken.set(group, { group, epoch, slots, takenMs, ...linked, node, stateParts: [] });
        return;
      } catch (error) {
        this.#options.signal.throwIfAborted();
        if (hasCode(error, "SLOT_NOT_OWNED")) throw error;
        failures.push(this.#failed(group, node, asRingtideError(error)));
        if (hasCode(error, "DISK_CORRUPT")) this.#options.say(`${groupName(group)}: ${failures.at(-1)?.message}`);
      }
    throw new RingtideError(failures[0]?.code ?? "NO_LEADER", failures.map(({ message }) => message).join("; "));
  }

  /** Orders the replicas to try. Prefers followers, which are less busy, and spreads the groups over the nodes. */
  #bestFirst({ group, members, leader }: PlannedGroup, { nodes }: BackupPlan): readonly NodeId[] {
    const isDown = (id: NodeId) => Number(!nodes.some(({ node, isUp }) => node === id && isUp));
    const failures = (node: NodeId) => this.#failures.get(`${group}/${node}`) ?? 0;
    const asked = (node: NodeId) => this.#asked.get(node) ?? 0;
    return members.toSorted(
      (a, b) =>
        isDown(a) - isDown(b) ||
        failures(a) - failures(b) ||
        Number(a === leader) - Number(b === leader) ||
        asked(a) - asked(b),
    );
  }

  #failed(group: GroupNumber, node: NodeId, error: RingtideError): RingtideError {
    this.#failures.set(`${group}/${node}`, (this.#failures.get(`${group}/${node}`) ?? 0) + 1);
    return new RingtideError(error.code, `node ${node}: ${error.message}`, { cause: error });
  }

  #trouble(group: GroupNumber, error: RingtideError, before?: RingtideError): void {
    this.troubles.set(group, error);
    if (error.code !== before?.code) this.#options.say(`retrying ${groupName(group)}: ${error.code}: ${error.message}`);
  }

  /** Reads the next bytes of a linked file. Rejects with `LinksReleased` if the group must be recaptured. */
  async read(taken: Taken, name: string, offset: number): Promise<Uint8Array> {
    const { nodes, run, signal } = this.#options;
    if (!this.isTaken(taken)) throw new LinksReleased();
    try {
      return await nodes.read(taken.node, { run, group: taken.group, name, offset });
    } catch (error) {
      signal.throwIfAborted();
      throw this.#giveUp(taken, asRingtideError(error));
    }
  }

  /** Abandons a group whose file does not match its digest, and notifies the node so that it repairs the file. */
  async distrust(taken: Taken, name: string): Promise<void> {
    const { nodes, run, say } = this.#options;
    const { node, group } = taken;
    this.#giveUp(taken, new RingtideError("DISK_CORRUPT", `${name} is damaged`));
    await nodes
      .at(node, { do: "distrust", run, group, name })
      .catch((error: unknown) => say(`could not notify node ${node}: ${asRingtideError(error).message}`));
  }

  #giveUp(taken: Taken, error: RingtideError): LinksReleased {
    if (this.isTaken(taken)) {
      this.#taken.delete(taken.group);
      this.#trouble(taken.group, this.#failed(taken.group, taken.node, error));
    }
    return new LinksReleased();
  }

  #keepLater(): Timer {
    const { nodes, run, clock } = this.#options;
    return clock.setTimer(KEEP_EVERY_MS, () => {
      this.#timer = this.#keepLater();
      // If this renewal fails and the links expire, the next read detects it.
      void Promise.allSettled(this.#asked.keys().map(async (node) => nodes.at(node, { do: "keep", run })));
    });
  }

  /** Releases all hard links. A node that misses the request releases them a minute later. */
  async close(): Promise<void> {
    const { nodes, run } = this.#options;
    this.#timer.cancel();
    await Promise.allSettled(this.#asked.keys().map(async (node) => nodes.at(node, { do: "unlink", run })));
  }
}

/** A group's hard links are no longer usable. `Links.troubles` has the cause. */
export class LinksReleased extends Error {}
