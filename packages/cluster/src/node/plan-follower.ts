import { asRingtideError, Exclusive, type GroupNumber, groupName } from "@ringtide/common";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { IdentityFile } from "../formation/identity.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";
import type { OwnReplicas } from "./own-replicas.ts";

interface PlanFollowerParts extends TaskPorts {
  readonly state: MetaState;
  readonly membership: Membership;
  readonly identity: IdentityFile;
  readonly transport: Pick<Transport, "setMembers">;
  readonly own: Pick<OwnReplicas, "prepare" | "openAll" | "isStored" | "mayBegin" | "retire">;
}

/** The pause after a failure, for example because a group has no leader. */
const RETRY_MS = 1000;

/**
 * Applies the cluster plan on this node: maintains connections to the members, creates the replicas that the node
 * should have, and removes those that it should not.
 */
export class PlanFollower {
  readonly #parts: PlanFollowerParts;
  readonly #task: PeriodicTask;
  #seen = -1;
  /** Replicas that are recorded as this node's but could not be opened yet. */
  #unopened: readonly GroupNumber[] = [];
  /** Replicas whose removal is in progress. They may be closed. */
  readonly #leaving = new Set<GroupNumber>();
  /** Serializes changes to the list of this node's replicas. */
  readonly #changes = new Exclusive();
  #adopting: Promise<unknown> = Promise.resolve();

  constructor(parts: PlanFollowerParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts, {
      name: "apply_plan",
      failureMessage: "failed to apply the cluster plan; retrying",
      intervalMs: Number.POSITIVE_INFINITY,
      retryMs: RETRY_MS,
      run: () => this.#follow(),
    });
  }

  tick(): void {
    if (this.#parts.state.appliedIndex !== this.#seen) this.#task.runSoon();
    this.#task.tick();
  }

  async #follow(): Promise<void> {
    const { state, membership, transport } = this.#parts;
    this.#seen = state.appliedIndex;
    transport.setMembers(membership.list);
    await membership.save();
    await this.#changes.run(() => this.#openNoted());
    const planned = this.#planned();
    const back = planned.filter((group) => this.#leaving.has(group));
    await this.#each(back, (group) => this.#keep(group));
    const missing = planned.filter((group) => !this.held.includes(group));
    const needless = this.held.filter((group) => !planned.includes(group));
    await this.#each(missing, (group) => this.#begin(group));
    await this.#each(needless, (group) => this.#retire(group));
  }

  /** A failure in one group, such as a lost majority, does not block the others. */
  async #each(groups: readonly GroupNumber[], work: (group: GroupNumber) => Promise<void>): Promise<void> {
    const { logger } = this.#parts;
    for (const group of groups)
      try {
        await work(group);
      } catch (error) {
        const { code, message } = asRingtideError(error);
        if (code === "SHUTTING_DOWN") throw error;
        logger.warn("replica change failed; retrying", { code, group: groupName(group), reason: message });
        this.#task.reschedule(RETRY_MS);
      }
  }

  /** The data groups of which this node should have a replica. */
  #planned(): readonly GroupNumber[] {
    const { state, membership } = this.#parts;
    const { table } = state;
    return table.groups.map(({ group }) => group).filter((group) => table.holdersOf(group).includes(membership.self));
  }

  /** The data groups of which this node has a replica, open or not. */
  get held(): readonly GroupNumber[] {
    const { identity, state, membership } = this.#parts;
    return identity.now.replicas ?? state.foundedBy(membership.self);
  }

  async #begin(group: GroupNumber): Promise<void> {
    const { own } = this.#parts;
    if (!own.mayBegin(group)) {
      this.#task.reschedule(RETRY_MS);
      return;
    }
    await this.#changes.run(async () => {
      if (this.held.includes(group)) return;
      // A split may have created the replica, and the node died before recording it.
      if (!(await own.isStored(group))) await own.prepare(group);
      await this.#open([group]);
    });
  }

  async #open(groups: readonly GroupNumber[]): Promise<void> {
    // Record the replicas before they acknowledge anything, so that the next start does not prepare them again.
    await this.#note(groups);
    this.#unopened = [...this.#unopened, ...groups];
    await this.#openNoted();
  }

  #note(groups: readonly GroupNumber[]): Promise<void> {
    return this.#parts.identity.change({ replicas: [...new Set([...this.held, ...groups])] });
  }

  async #openNoted(): Promise<void> {
    const groups = this.#unopened;
    if (groups.length === 0) return;
    await this.#parts.own.openAll(groups);
    this.#unopened = [];
    this.#tell(groups);
  }

  #tell(groups: readonly GroupNumber[]): void {
    this.#parts.logger.info("replicas added to this node", { groups: groups.map(groupName) });
  }

  /** Opens and records the replicas that a split has created on this node. */
  adopt(groups: readonly GroupNumber[]): void {
    const adopted = this.#adopt(groups).catch((error: unknown) => {
      const { code, message } = asRingtideError(error);
      if (code !== "SHUTTING_DOWN")
        this.#parts.logger.warn("failed to open the parts of a split group; retrying", { code, reason: message });
      this.#task.reschedule(RETRY_MS);
    });
    this.#adopting = Promise.all([this.#adopting, adopted]);
  }

  /**
   * Skips parts that have since moved away. The others are opened before they are recorded, because writes are waiting
   * for them. After a crash in between, the next start finds them on disk.
   */
  async #adopt(groups: readonly GroupNumber[]): Promise<void> {
    const { own } = this.#parts;
    const made: GroupNumber[] = [];
    for (const group of groups) if (!this.held.includes(group) && (await own.isStored(group))) made.push(group);
    if (made.length === 0) return;
    await own.openAll(made);
    this.#tell(made);
    await this.#changes.run(() => this.#note(made));
  }

  /** Reopens a replica from disk, as after a restart, because the plan moved it back before it was removed. */
  async #keep(group: GroupNumber): Promise<void> {
    await this.#parts.own.openAll([group]);
    this.#leaving.delete(group);
  }

  async #retire(group: GroupNumber): Promise<void> {
    const { own, identity, logger } = this.#parts;
    this.#leaving.add(group);
    if (!(await own.retire(group))) {
      this.#task.reschedule(RETRY_MS);
      return;
    }
    await this.#changes.run(() => identity.change({ replicas: this.held.filter((held) => held !== group) }));
    this.#leaving.delete(group);
    logger.info("removed a replica that has moved to another node", { group: groupName(group) });
  }

  async close(): Promise<void> {
    await this.#task.close();
    await this.#adopting;
    await this.#changes.run(async () => undefined);
  }
}
