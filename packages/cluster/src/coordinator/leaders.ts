import { type GroupNumber, hasCode, META_GROUP, type NodeId, type RingtideError } from "@ringtide/common";
import { portOf } from "../base/group-port.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { MetaState } from "../meta/state.ts";

interface LeadersParts {
  readonly metaState: Pick<MetaState, "members" | "membersOf">;
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly replicaHealth: ReplicaHealth;
}

/** Tracks this node's view of who leads each group and which nodes are up. */
export class Leaders {
  readonly #parts: LeadersParts;
  /** The leaders that served a request or that other nodes named. A local replica's knowledge takes precedence. */
  readonly #hints = new Map<GroupNumber, NodeId>();

  constructor(parts: LeadersParts) {
    this.#parts = parts;
  }

  /** Returns the last known leader of a group, or 0. */
  leaderOf(group: GroupNumber): NodeId {
    const raft = this.#parts.replicas.get(group)?.raft;
    const known = raft === undefined || raft.stopped !== undefined ? 0 : raft.status().leader;
    return known || this.#hints.get(group) || 0;
  }

  /** Returns the leader if it is known and reachable, and otherwise 0. */
  liveLeaderOf(group: GroupNumber): NodeId {
    const leader = this.leaderOf(group);
    return leader !== 0 && this.reaches(leader, group) ? leader : 0;
  }

  /**
   * Returns the node for an attempt to reach the leader, or 0 for an unknown group. Without a known leader, the attempts
   * rotate through the voters. So does every fourth attempt, in case this node's information is wrong. Unreachable
   * members are tried only if there are no others, because each attempt would last until its timeout.
   */
  likelyLeader(group: GroupNumber, attempt: number): NodeId {
    const leader = this.liveLeaderOf(group);
    if (leader !== 0 && attempt % 4 !== 3) return leader;
    const reachable = this.reachableMembers(group);
    const voters = this.votersOf(group).filter((node) => reachable.includes(node));
    // A learner cannot lead, but it may name a leader that this node does not know as a voter yet.
    const members = [voters, reachable].find(({ length }) => length > 0) ?? this.membersOf(group);
    const turn = leader === 0 ? attempt : Math.floor(attempt / 4);
    return members[turn % members.length] ?? 0;
  }

  reachableMembers(group: GroupNumber): readonly NodeId[] {
    return this.membersOf(group).filter((node) => this.reaches(node, group));
  }

  reaches(node: NodeId, group: GroupNumber): boolean {
    return this.#parts.peers.reaches(node, portOf(group));
  }

  /** True when this node has an open replica of the group. A member may have closed its replica. */
  isHere(group: GroupNumber): boolean {
    return this.#parts.replicas.get(group) !== undefined;
  }

  membersOf(group: GroupNumber): readonly NodeId[] {
    return this.#parts.metaState.membersOf(group);
  }

  /** The members of which a leader needs a majority. For a data group, only the planned members are known everywhere. */
  votersOf(group: GroupNumber): readonly NodeId[] {
    return group === META_GROUP ? this.#parts.replicas.metaVoters : this.membersOf(group);
  }

  /** Upgrades `weak` to `mid` for a group with one replica, which cannot lag and confirms itself at no cost. */
  levelFor<Level extends string>(group: GroupNumber, asked: Level): Level | "mid" {
    return asked === "weak" && this.membersOf(group).length === 1 ? "mid" : asked;
  }

  /** False for a peer that has stopped sending heartbeats. A peer that never sent one counts as alive, unless it is dead. */
  isAlive(node: NodeId): boolean {
    const { peers, metaState } = this.#parts;
    const isNeverHeard = peers.livenessOf(node) === undefined && peers.silentMs(node) > 0;
    return peers.isAlive(node) && !(isNeverHeard && metaState.members.some(({ id, isDead }) => id === node && isDead));
  }

  /** See `Peers.silentMs`. */
  silentMs(node: NodeId): number {
    return this.#parts.peers.silentMs(node);
  }

  /** Orders the members for a read: reachable ones first, the fittest in front. */
  bestFirst(group: GroupNumber, members: readonly NodeId[]): readonly NodeId[] {
    const unfitReasons = (node: NodeId) => this.#parts.replicaHealth.unfitReasonsOf(node, group);
    const up = members.filter((node) => this.reaches(node, group)).sort((a, b) => unfitReasons(a) - unfitReasons(b));
    return [...up, ...members.filter((node) => !this.reaches(node, group))];
  }

  isFit(node: NodeId, group: GroupNumber): boolean {
    return this.#parts.replicaHealth.unfitReasonsOf(node, group) === 0;
  }

  /** Records the node that has served a write or a confirmed read. */
  remember(group: GroupNumber, leader: NodeId): void {
    if (this.leaderOf(group) !== leader) this.#hints.set(group, leader);
  }

  /** Updates the leader hint from an error, which may name the leader or show that the hint is wrong. */
  learn(group: GroupNumber, error: RingtideError): void {
    const leader = error.details["leader"];
    if (typeof leader === "number" && leader !== 0) this.#hints.set(group, leader);
    else if (hasCode(error, "NET_UNREACHABLE", "NET_CLOSED", "NET_TIMEOUT", "NOT_LEADER", "NO_LEADER", "GROUP_STOPPED"))
      this.#hints.delete(group);
  }
}
