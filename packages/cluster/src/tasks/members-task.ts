import {
  asRingtideError,
  type Clock,
  type GroupNumber,
  groupName,
  hasCode,
  type Logger,
  META_GROUP,
  type NodeId,
} from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import type { RaftStatus } from "@ringtide/raft";
import { areSame } from "../base/members.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import { successorIn } from "../group/leadership.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { Peers } from "../health/peers.ts";
import type { PlanCommand } from "../meta/plan-command.ts";
import type { MetaState } from "../meta/state.ts";
import { chooseMetaVoters } from "./choose-meta-voters.ts";

interface MembersTaskParts {
  readonly state: MetaState;
  readonly coordinator: Pick<Coordinator, "writeMeta">;
  readonly replicas: Iterable<Pick<GroupReplica, "raft" | "storage">>;
  readonly peers: Pick<Peers, "reaches" | "hasHungDisk">;
  readonly clock: Clock;
  readonly logger: Logger;
}

const INTERVAL_MS = 200;
/** Right after a start, peers that have not answered yet would count as silent, and lose their votes in the meta group. */
const FIRST_DELAY_MS = 500;
/** A report is retried several times a second, and may fail for hours, for example while disks are full. */
const WARNING_INTERVAL_MS = 60_000;
/** How long a learner that is asked to lead the meta group has to catch up. `nodetool transfer-leader` waits longer. */
const PROMOTION_TIMEOUT_MS = 10_000;
/** A learner that is at most this many entries behind has caught up. */
export const CAUGHT_UP_ENTRIES = 256;

interface Members {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** A group's next configuration, or "done" if it has the wanted members, or "wait" while a change is in progress. */
export type MembersStep = "done" | "wait" | Members;

/**
 * Returns the next step from a group's current members to the `wanted` voters. New voters are learners until they have
 * caught up. Then all voters change in one step. Any other `members` are permanent learners.
 */
export function nextMembers(
  status: Pick<RaftStatus, "configuration" | "configurationIndex" | "commit" | "lastIndex" | "peers">,
  wanted: readonly NodeId[],
  members: readonly NodeId[] = wanted,
): MembersStep {
  const { voters, votersOutgoing, learners } = status.configuration;
  if (votersOutgoing.length > 0 || status.configurationIndex > status.commit) return "wait";
  const added = wanted.filter((id) => !voters.includes(id));
  const withVoters = (next: readonly NodeId[]): Members => ({
    voters: next,
    learners: members.filter((id) => !next.includes(id)),
  });
  if (!areSame(learners, withVoters(voters).learners)) return withVoters(voters);
  if (areSame(voters, wanted)) return "done";
  const hasCaughtUp = (id: NodeId) => {
    const peer = status.peers.find((one) => one.id === id);
    if (peer?.state !== "replicate" || !peer.recentActive) return false;
    // A new replica cannot vote before it has the entry that made it a learner, so it would be an absent voter.
    return peer.match >= status.configurationIndex && status.lastIndex - peer.match <= CAUGHT_UP_ENTRIES;
  };
  const ready = added.filter(hasCaughtUp);
  if (ready.length === added.length) return withVoters(wanted);
  // A group that only grows does not wait for nodes that are down, because each added voter makes it safer.
  const grows = voters.every((id) => wanted.includes(id));
  if (!grows || ready.length === 0) return "wait";
  return withVoters([...voters, ...ready]);
}

/**
 * Changes the members of each group that this node leads to match the cluster plan, and reports completion to the meta
 * group. A later leader continues from the members that it finds.
 */
export class MembersTask {
  readonly #parts: MembersTaskParts;
  #nextMs: number | undefined;
  /** Groups with a report to the meta group in flight. */
  readonly #telling = new Set<GroupNumber>();
  /** When the last failure of a group's report was logged. */
  readonly #warnedAtMs = new Map<GroupNumber, number>();
  /** Groups whose leadership this node has tried to transfer since their last change. */
  readonly #handedOver = new Set<GroupNumber>();
  /** The last choice of meta voters, which takes milliseconds in a large cluster. */
  #choice: { readonly key: string; readonly voters: readonly NodeId[] } | undefined;
  /** An operator's request for another meta leader, until that node is a voter. It is valid in one term. */
  #transfer: { readonly to: NodeId; readonly term: number; readonly untilMs: number } | undefined;

  constructor(parts: MembersTaskParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { clock, replicas } = this.#parts;
    this.#lookForSplits();
    this.#nextMs ??= clock.monotonicMs() + FIRST_DELAY_MS;
    if (clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = clock.monotonicMs() + INTERVAL_MS;
    for (const { raft } of replicas) if (raft.stopped === undefined && !raft.isSuspended) this.#look(raft);
  }

  /** Reports splits to the meta group. Writes are waiting for that, so this runs each time the periodic timer fires. */
  #lookForSplits(): void {
    const { state, replicas } = this.#parts;
    for (const { raft, storage } of replicas) {
      const { group, stopped } = raft;
      const isNews = storage !== undefined && storage.epoch > state.epochOf(group);
      if (isNews && stopped === undefined && raft.status().leaderReady) this.#tellSplit(group, storage);
    }
  }

  #tellSplit(group: GroupNumber, { epoch: index, slots = [] }: Pick<ReplicaStorage, "epoch" | "slots">): void {
    const { table } = this.#parts.state;
    if (table.afterSplit(group, index, slots) !== undefined)
      this.#tell(group, { kind: "groupSplit", group, index, slots });
  }

  #look(raft: RaftGroup): void {
    const status = raft.status();
    if (!status.leaderReady || status.transferTo !== 0) return;
    const { group } = raft;
    const wanted = this.#wanted(status);
    if (wanted.length === 0) return;
    const step = group === META_GROUP ? this.#metaStep(status, wanted) : nextMembers(status, wanted);
    if (group === META_GROUP) this.#forgetGone(status);
    if (step === "done") this.#moved(group, wanted);
    else if (step !== "wait" && !this.#handsOver(raft, status, step.voters)) this.#change(raft, step);
    if (group === META_GROUP) this.#transferIfVoter(raft);
  }

  /**
   * A leader that is about to leave its group transfers leadership first, so that clients need not wait for an
   * election. If the first attempt fails, it makes the change itself.
   */
  #handsOver(raft: RaftGroup, status: RaftStatus, voters: readonly NodeId[]): boolean {
    if (voters.includes(status.self) || this.#handedOver.delete(raft.group)) return false;
    if (voters.includes(this.#requestedLeader(status) ?? 0)) return false;
    const next = successorIn(status, (id) => voters.includes(id));
    if (next === undefined) return false;
    this.#handedOver.add(raft.group);
    raft.transferLeadership(next);
    return true;
  }

  /** Returns the nodes that should vote in the meta group, given its voters and the nodes that do not respond. */
  wantedMetaVoters(voters: readonly NodeId[], silent: readonly NodeId[]): readonly NodeId[] {
    const { state } = this.#parts;
    const { metaMembers, replicas, leaderSites } = state.plan;
    const meta = Array.from(this.#parts.replicas)
      .find(({ raft }) => raft.group === META_GROUP)
      ?.raft.status();
    const leader =
      meta && [this.#requestedLeader(meta), meta.leader].find((id) => id !== undefined && !silent.includes(id));
    const key = [state.appliedIndex, leader, voters.join(), silent.join()].join("/");
    if (this.#choice?.key !== key) {
      const nodes = state.plan.nodes.filter(({ id }) => metaMembers.includes(id));
      this.#choice = { key, voters: chooseMetaVoters({ nodes, replicas, leaderSites, voters, silent, leader }) };
    }
    return this.#choice.voters;
  }

  /** On the meta leader: begins a leadership transfer. A learner first takes a vote, as soon as it has caught up. */
  transferMetaLeadership(raft: RaftGroup, to: NodeId): void {
    const untilMs = this.#parts.clock.monotonicMs() + PROMOTION_TIMEOUT_MS;
    this.#transfer = { to, term: raft.status().term, untilMs };
    this.#transferIfVoter(raft);
  }

  #requestedLeader({ group, term }: RaftStatus): NodeId | undefined {
    const transfer = this.#transfer;
    if (transfer === undefined || group !== META_GROUP || term !== transfer.term) return undefined;
    return this.#parts.clock.monotonicMs() < transfer.untilMs ? transfer.to : undefined;
  }

  /** A joint configuration is enough, because the new leader completes the change. */
  #transferIfVoter(raft: RaftGroup): void {
    const status = raft.status();
    const to = this.#requestedLeader(status);
    if (to === undefined || status.role !== "leader" || !status.configuration.voters.includes(to)) return;
    this.#transfer = undefined;
    raft.transferLeadership(to);
  }

  #silentMetaPeers(status: RaftStatus): readonly NodeId[] {
    const { peers } = this.#parts;
    return status.peers
      .filter(({ id, recentActive }) => !recentActive || !peers.reaches(id, "meta") || peers.hasHungDisk(id))
      .map(({ id }) => id);
  }

  #metaStep(status: RaftStatus, wanted: readonly NodeId[]): MembersStep {
    const step = nextMembers(status, wanted, this.#parts.state.plan.metaMembers);
    if (typeof step === "string") return step;
    // A change takes effect when it is appended, so new voters without a running majority would stop the group.
    const silent = this.#silentMetaPeers(status).filter((id) => step.voters.includes(id));
    return silent.length * 2 < step.voters.length ? step : "wait";
  }

  #wanted(status: RaftStatus): readonly NodeId[] {
    const { group, configuration } = status;
    if (group === META_GROUP) return this.wantedMetaVoters(configuration.voters, this.#silentMetaPeers(status));
    const planned = this.#parts.state.table.plan(group);
    // A group first splits with its current voters, because the missing ones may never return.
    if (planned?.parts !== undefined) return configuration.voters;
    return planned?.wanted ?? planned?.members ?? [];
  }

  #change(raft: RaftGroup, members: Members): void {
    const { logger } = this.#parts;
    try {
      raft.changeConfiguration(members);
      logger.info("changing the members of a group", { group: groupName(raft.group), ...members });
    } catch (error) {
      if (!hasCode(error, "NOT_LEADER", "NO_LEADER", "CONFIG_CHANGE_PENDING")) throw error;
    }
  }

  /** Removes a leaving node from the cluster once it is in no group. */
  #forgetGone({ configuration, configurationIndex, commit }: RaftStatus): void {
    const { plan } = this.#parts.state;
    const { voters, votersOutgoing, learners } = configuration;
    const present = [...voters, ...votersOutgoing, ...learners];
    const gone = plan.nodes.find(
      ({ id, isLeaving }) => isLeaving === true && !plan.isUsed(id) && !present.includes(id),
    );
    if (gone !== undefined && configurationIndex <= commit)
      this.#tell(META_GROUP, { kind: "forgetNode", node: gone.id });
  }

  /** Reports a finished move to the meta group, unless the plan already has it. */
  #moved(group: GroupNumber, members: readonly NodeId[]): void {
    if (this.#parts.state.table.plan(group)?.wanted !== undefined)
      this.#tell(group, { kind: "groupMoved", group, members });
  }

  #tell(group: GroupNumber, command: PlanCommand): void {
    if (this.#telling.has(group)) return;
    this.#telling.add(group);
    const { coordinator, clock, logger } = this.#parts;
    coordinator
      .writeMeta(undefined, command)
      .catch((error: unknown) => {
        const nowMs = clock.monotonicMs();
        if (nowMs < (this.#warnedAtMs.get(group) ?? Number.NEGATIVE_INFINITY) + WARNING_INTERVAL_MS) return;
        this.#warnedAtMs.set(group, nowMs);
        const { code, message } = asRingtideError(error);
        logger.warn("failed to report a group change to the meta group; retrying", {
          code,
          group: groupName(group),
          reason: message,
        });
      })
      .finally(() => this.#telling.delete(group));
  }
}
