import { asRingtideError, type Clock, Exclusive, type GroupNumber, groupName, type Logger } from "@ringtide/common";
import type { IdentityFile } from "../formation/identity.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { Membership } from "./membership.ts";
import type { OwnReplicas } from "./own-replicas.ts";

interface PlanFollowerParts {
  readonly state: MetaState;
  readonly membership: Membership;
  readonly identity: IdentityFile;
  readonly transport: Pick<Transport, "setMembers">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly own: Pick<OwnReplicas, "prepare" | "openAll" | "isStored" | "mayBegin" | "retire">;
}

/** Pause after something failed, for example because a group has no leader to ask. */
const RETRY_MS = 1000;

/**
 * Does on this node what the plan of the cluster says: it keeps the links to the members, begins replicas that this node
 * should have, and retires those that it should not have any more.
 */
export class PlanFollower {
  readonly #parts: PlanFollowerParts;
  #seen = -1;
  #running: Promise<void> | undefined;
  #retryMs = 0;
  /** Replicas that are noted as this node's, and could not be opened yet. */
  #unopened: readonly GroupNumber[] = [];
  /** Replicas whose removal has begun and has not ended. They may be closed. */
  readonly #leaving = new Set<GroupNumber>();
  /** The list of this node's replicas changes in one place at a time. */
  readonly #changes = new Exclusive();
  #adopting: Promise<unknown> = Promise.resolve();

  constructor(parts: PlanFollowerParts) {
    this.#parts = parts;
  }

  /** Called at each tick. */
  tick(): void {
    const { state, clock, logger } = this.#parts;
    const isDue = state.appliedIndex !== this.#seen || (this.#retryMs > 0 && clock.monotonicMs() >= this.#retryMs);
    if (!isDue || this.#running !== undefined) return;
    this.#seen = state.appliedIndex;
    this.#retryMs = 0;
    this.#running = this.#follow()
      .catch((error: unknown) => {
        const { code, message } = asRingtideError(error);
        if (code !== "SHUTTING_DOWN")
          logger.warn("following the plan of the cluster is tried again", { code, reason: message });
        this.#retry();
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  #retry(): void {
    this.#retryMs = this.#parts.clock.monotonicMs() + RETRY_MS;
  }

  async #follow(): Promise<void> {
    const { membership, transport } = this.#parts;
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

  /** A group that fails, for example because it has lost its majority, does not hold up the others. */
  async #each(groups: readonly GroupNumber[], work: (group: GroupNumber) => Promise<void>): Promise<void> {
    const { logger } = this.#parts;
    for (const group of groups)
      try {
        await work(group);
      } catch (error) {
        const { code, message } = asRingtideError(error);
        if (code === "SHUTTING_DOWN") throw error;
        logger.warn("a replica is begun or removed later", { code, group: groupName(group), reason: message });
        this.#retry();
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
      this.#retry();
      return;
    }
    await this.#changes.run(async () => {
      if (this.held.includes(group)) return;
      // A split may have made it here, and the node ended before that was noted.
      if (!(await own.isStored(group))) await own.prepare(group);
      await this.#open([group]);
    });
  }

  async #open(groups: readonly GroupNumber[]): Promise<void> {
    // Before the replicas acknowledge anything: the next start must not prepare them again.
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
    this.#parts.logger.info("replicas begin here", { groups: groups.map(groupName) });
  }

  /** Takes in replicas that a split has made on this node. */
  adopt(groups: readonly GroupNumber[]): void {
    const adopted = this.#adopt(groups).catch((error: unknown) => {
      const { code, message } = asRingtideError(error);
      if (code !== "SHUTTING_DOWN")
        this.#parts.logger.warn("opening the parts of a group is tried again", { code, reason: message });
      this.#retry();
    });
    this.#adopting = Promise.all([this.#adopting, adopted]);
  }

  /**
   * Those that have moved away since are not there any more. The others are noted after they have opened, because writes
   * wait for them. The next start finds them by what the disk has.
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

  /** The group has come back before its replica was removed. What the disk has is opened, as after a restart. */
  async #keep(group: GroupNumber): Promise<void> {
    await this.#parts.own.openAll([group]);
    this.#leaving.delete(group);
  }

  async #retire(group: GroupNumber): Promise<void> {
    const { own, identity, logger } = this.#parts;
    this.#leaving.add(group);
    if (!(await own.retire(group))) {
      this.#retry();
      return;
    }
    await this.#changes.run(() => identity.change({ replicas: this.held.filter((held) => held !== group) }));
    this.#leaving.delete(group);
    logger.info("a replica has moved away and is removed here", { group: groupName(group) });
  }

  async close(): Promise<void> {
    await this.#running;
    await this.#adopting;
    await this.#changes.run(async () => undefined);
  }
}
