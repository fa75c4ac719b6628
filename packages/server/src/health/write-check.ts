import { type DataGroupPlan, type NodeStatus, type RunningCluster, replicaIn, voterSets } from "@ringtide/cluster";
import { type Clock, type Config, type GroupNumber, groupName, META_GROUP, type NodeId } from "@ringtide/common";
import { majorityOf } from "./replication.ts";

const TICK_MS = 500;
/** An election with a split vote takes less than this many maximum election timeouts. */
const ELECTION_TIMEOUTS = 3;

/**
 * Decides whether this node can accept writes. It uses only what the node knows from heartbeats and its own replicas,
 * because anyone may ask, at any rate. An ordinary election does not count: writes wait for it, and a load balancer
 * would lose all nodes at once.
 */
export class WriteCheck {
  readonly #cluster: RunningCluster;
  readonly #clock: Clock;
  readonly #config: Config;
  #leaderlessSinceMs: ReadonlyMap<GroupNumber, number> = new Map();
  #nextTickMs = 0;

  constructor(cluster: RunningCluster, clock: Clock, config: Config) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#config = config;
  }

  /** Called by the node's periodic timer, so that the result does not depend on how often it is requested. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextTickMs) return;
    this.#nextTickMs = nowMs + TICK_MS;
    const leaderless = this.#cluster.metaState.table.groups.filter((plan) => this.#lacksLeader(plan));
    this.#leaderlessSinceMs = new Map(
      leaderless.map(({ group }) => [group, this.#leaderlessSinceMs.get(group) ?? nowMs]),
    );
  }

  /** Returns why writes at this node would fail. One group is enough, because most batches touch all of them. */
  problem(): string | undefined {
    const { metaState, isIsolated } = this.#cluster;
    if (metaState.isReadOnly) return "the cluster is read-only until SET SYSTEM TO WRITABLE";
    // The leader of the meta group has a majority of the voters, whichever other members are down.
    const leadsMeta = this.#cluster.replica(META_GROUP)?.raft.status().role === "leader";
    if (isIsolated && !leadsMeta) return "this node cannot reach a majority of the nodes";
    const own = this.#cluster.localStatus();
    for (const plan of metaState.table.groups) {
      const problem = this.#majorityProblem(plan, own) ?? this.#leaderProblem(plan.group);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #majorityProblem({ group, members }: DataGroupPlan, own: NodeStatus): string | undefined {
    const replica = replicaIn(own, group);
    // After force-quorum, the plan still lists the lost nodes, which are no longer voters.
    const planned = members.filter(
      (node) => !this.#cluster.members.some(({ id, isLost }) => id === node && isLost === true),
    );
    const isCurrent = replica?.serves === true && replica.stopped === "" && members.includes(own.node);
    for (const voters of voterSets(isCurrent ? replica : undefined, planned)) {
      const reasons = voters.flatMap((node) => {
        const reason = this.#unavailableReason(node, group, own);
        return reason === undefined ? [] : [`node ${node} ${reason}`];
      });
      if (voters.length - reasons.length < majorityOf(voters.length))
        return `${groupName(group)} has no majority that can write: ${reasons.join(", ") || "all its nodes are lost"}`;
    }
    return undefined;
  }

  #unavailableReason(node: NodeId, group: GroupNumber, own: NodeStatus): string | undefined {
    if (!this.#cluster.peers.reaches(node, "data")) return "is unreachable";
    const isSelf = node === own.node;
    if (isSelf && (replicaIn(own, group)?.stopped ?? "") !== "") return "has stopped its replica";
    const { diskLevel = 0, oldestPendingSyncMs = 0 } = (isSelf ? own : this.#cluster.peers.livenessOf(node)) ?? {};
    if (diskLevel > 0) return "is low on disk space";
    return oldestPendingSyncMs > this.#config.diskStallLimitMs ? "has a stalled disk" : undefined;
  }

  #leaderProblem(group: GroupNumber): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const leaderlessMs = nowMs - (this.#leaderlessSinceMs.get(group) ?? nowMs);
    if (leaderlessMs <= ELECTION_TIMEOUTS * this.#config.electionTimeoutMaxMs) return undefined;
    return `this node has not reached a leader of ${groupName(group)} for ${Math.round(leaderlessMs / 1000)} s`;
  }

  /** Only a running member of a group knows whether it has a leader. */
  #lacksLeader({ group, members }: DataGroupPlan): boolean {
    const { self, peers } = this.#cluster;
    const raft = this.#cluster.replica(group)?.raft;
    if (raft === undefined || raft.stopped !== undefined || raft.isSuspended || !members.includes(self)) return false;
    const { leader } = raft.status();
    return leader === 0 || !peers.reaches(leader, "data");
  }
}
