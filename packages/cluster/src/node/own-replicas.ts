import { allEnded, assert, Exclusive, type GroupNumber, groupName, RingtideError, sleep } from "@ringtide/common";
import type { Coordinator } from "../coordinator/coordinator.ts";
import {
  createEmptyState,
  type DataGroupHost,
  openDataGroup,
  removeDataGroup,
  storedDataGroup,
} from "../data/open-data-group.ts";
import { leaveLeadership } from "../group/leadership.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { MetaState } from "../meta/state.ts";
import { isEmptyReplica } from "./lost-groups.ts";
import type { ClusterStart } from "./node-services.ts";

interface OwnReplicasParts extends Pick<ClusterStart, "options" | "self" | "log"> {
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly state: MetaState;
  readonly coordinator: Coordinator;
  readonly host: DataGroupHost;
}

const OPENED_WITHIN_MS = 20_000;
const POLL_MS = 50;

/** Opens, closes and removes this node's replicas of data groups, one operation at a time. */
export class OwnReplicas {
  readonly #parts: OwnReplicasParts;
  readonly #changes = new Exclusive();
  readonly #closing = new AbortController();

  constructor(parts: OwnReplicasParts) {
    this.#parts = parts;
  }

  /** Opens a replica from disk. It catches up in the background. */
  open(group: GroupNumber): Promise<void> {
    return this.#changes.run(() => this.#open(group));
  }

  async #open(group: GroupNumber): Promise<void> {
    const { replicas, host } = this.#parts;
    this.#closing.signal.throwIfAborted();
    assert(replicas.get(group) === undefined, `${groupName(group)} is already open`);
    replicas.add(await openDataGroup(host, group));
  }

  /** Concurrently opens the replicas that are not open yet. If one fails, throws after all attempts have finished. */
  openAll(groups: readonly GroupNumber[]): Promise<void> {
    return this.#changes.run(async () => {
      const closed = groups.filter((group) => this.#parts.replicas.get(group) === undefined);
      await allEnded(closed.map((group) => this.#open(group)));
    });
  }

  /** Closes a replica. Its state stays on disk, and the other replicas of the group continue. */
  close(group: GroupNumber): Promise<void> {
    return this.#changes.run(async () => {
      const { replicas, options, peers } = this.#parts;
      const found = replicas.get(group);
      if (found === undefined) return;
      await leaveLeadership(found.raft, options.ports.clock, peers, options.electionMaxMs * 2);
      replicas.remove(group);
      await found.close();
    });
  }

  async isStored(group: GroupNumber): Promise<boolean> {
    return (await storedDataGroup(this.#parts.host, group).checkpointIndex()) > 0;
  }

  /**
   * A new replica must not vote until it has caught up: it may succeed an earlier replica on this node, whose promises
   * it cannot keep. However, a member of a group that has split is a voter of the parts, and may vote if it never had
   * the part.
   */
  async prepare(group: GroupNumber): Promise<void> {
    const { log, state, self, host } = this.#parts;
    await host.disks.place([group]);
    const isVoter = state.table.plan(group)?.origin?.members.includes(self) === true;
    if (!isVoter || log.group(group) !== undefined) await log.forget(group);
  }

  /** False while this node has a replica that has yet to apply the split that creates this group. */
  mayBegin(group: GroupNumber): boolean {
    return this.#parts.state.table.originsOf(group).every(({ group: origin, index }) => {
      const epoch = this.#parts.replicas.get(origin)?.storage?.epoch;
      return epoch === undefined || epoch >= index;
    });
  }

  /**
   * Removes a replica if the group's leader confirms that it is no longer a member. The replica is closed before the
   * final check, so the leader cannot rely on acknowledgments from a replica that is being removed.
   */
  async retire(group: GroupNumber): Promise<boolean> {
    const { host, log, coordinator, self } = this.#parts;
    const isMember = async () => (await coordinator.confirmedMembers(group, this.#closing.signal)).includes(self);
    if (await isMember()) return false;
    await this.close(group);
    let mustStay = true;
    try {
      mustStay = await isMember();
    } finally {
      if (mustStay) await this.open(group);
    }
    if (mustStay) return false;
    await log.forget(group);
    await removeDataGroup(host, group);
    return true;
  }

  /** Prepares the empty replica of a group without a survivor, so that it can become the only voter. */
  async recreate(group: GroupNumber): Promise<void> {
    const { replicas, state, host, log, options } = this.#parts;
    const { clock, logger } = options.ports;
    // `PlanFollower` creates the replica.
    for (let ms = 0; replicas.get(group) === undefined && ms < OPENED_WITHIN_MS; ms += POLL_MS)
      await sleep(clock, POLL_MS);
    await this.#changes.run(async () => {
      const replica = replicas.require(group);
      const plan = state.table.store().find((one) => one.group === group);
      if (plan === undefined || !isEmptyReplica(replica.status()))
        throw new RingtideError("MOVE_PENDING", `${groupName(group)} has changed meanwhile: run force-quorum again`);
      replicas.remove(group);
      await replica.close();
      try {
        await log.forget(group);
        await createEmptyState(host, plan);
      } finally {
        await this.#open(group);
      }
    });
    logger.warn("group recreated without its rows, as requested", { group: groupName(group) });
  }

  /** Prevents replicas from opening from now on. */
  stop(): void {
    this.#closing.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
  }

  /** Resolves when no replica is being opened or closed. */
  idle(): Promise<void> {
    return this.#changes.run(async () => undefined);
  }
}
