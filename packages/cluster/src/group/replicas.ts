import { type GroupNumber, groupName, META_GROUP, type NodeId, RingtideError } from "@ringtide/common";
import type { Message } from "@ringtide/raft";
import { type GroupPort, portOf } from "../base/group-port.ts";
import type { Peers } from "../health/peers.ts";
import type { GroupReplica } from "./group-replica.ts";
import type { RaftGroup } from "./raft-group.ts";

/** Holds this node's replicas, which open and close at run time, and dispatches the transport's events to them. */
export class Replicas {
  readonly #self: NodeId;
  readonly #peers: Peers;
  readonly #byGroup = new Map<GroupNumber, GroupReplica>();

  constructor(self: NodeId, peers: Peers) {
    this.#self = self;
    this.#peers = peers;
  }

  get(group: GroupNumber): GroupReplica | undefined {
    return this.#byGroup.get(group);
  }

  /** Throws NOT_LEADER if this node has no replica of the group. */
  require(group: GroupNumber): GroupReplica {
    const found = this.#byGroup.get(group);
    if (found !== undefined) return found;
    throw new RingtideError("NOT_LEADER", `node ${this.#self} holds no replica of ${groupName(group)}`, {
      details: { leader: 0 },
    });
  }

  /** Like `require`. If the replica has stopped, throws the error that stopped it. */
  requireRunning(group: GroupNumber): GroupReplica {
    const found = this.require(group);
    if (found.raft.stopped !== undefined) throw found.raft.stopped;
    return found;
  }

  /** Ordered by group number, so the meta group comes first. */
  all(): readonly GroupReplica[] {
    return Array.from(this.#byGroup.values()).sort((a, b) => a.raft.group - b.raft.group);
  }

  [Symbol.iterator](): IterableIterator<GroupReplica> {
    return this.#byGroup.values();
  }

  /** The number of data groups of which this node has a replica. */
  get dataGroups(): number {
    return this.#byGroup.size - (this.#byGroup.has(META_GROUP) ? 1 : 0);
  }

  /**
   * The voters of the meta group according to this node's log. Returns all members while that log is evidently
   * outdated, because it does not list this node yet, or does not list the leader as a voter.
   */
  get metaVoters(): readonly NodeId[] {
    const meta = this.#byGroup.get(META_GROUP);
    if (meta === undefined) return [];
    const { leader, configuration } = meta.raft.status();
    const { voters, votersOutgoing, learners } = configuration;
    const listsSelf = voters.includes(this.#self) || learners.includes(this.#self);
    const listsLeader = leader === 0 || voters.includes(leader) || votersOutgoing.includes(leader);
    return listsSelf && listsLeader ? voters : meta.members;
  }

  /** True when all groups are quiescent, so none has a running timer. */
  get areQuiet(): boolean {
    for (const { raft } of this) if (!raft.isQuiet) return false;
    return true;
  }

  add(replica: GroupReplica): void {
    this.#byGroup.set(replica.raft.group, replica);
  }

  remove(group: GroupNumber): void {
    this.#byGroup.delete(group);
  }

  /** Delivers a peer's message to its group. */
  deliver(message: Message): void {
    const raft = this.#byGroup.get(message.group)?.raft;
    if (raft !== undefined && !this.#isFromFailedLeader(message, raft)) raft.step(message);
  }

  /**
   * A leader cannot commit if its disk hangs or it hears no majority. Its messages are ignored, because they would keep
   * the followers from electing another one.
   */
  #isFromFailedLeader({ type, from, group }: Message, raft: RaftGroup): boolean {
    if (type !== "heartbeat" && type !== "append") return false;
    if (type === "heartbeat" && this.#peers.hasHungDisk(from))
      return this.#peers.canReplace(from, raft.status().configuration.voters);
    const unheard = this.#peers.links.unheardWithSelfBy(from, portOf(group));
    if (unheard === undefined) return false;
    const { voters } = raft.status().configuration;
    return voters.filter((voter) => unheard.includes(voter)).length * 2 > voters.length;
  }

  /** Called when messages to the peer on that port were lost. */
  lost(peer: NodeId, port: GroupPort): void {
    for (const { raft } of this) if (portOf(raft.group) === port) raft.reportUnreachable(peer);
  }

  /** Called when one of the group's messages to the peer was not sent. */
  refused(peer: NodeId, group: GroupNumber): void {
    this.#byGroup.get(group)?.raft.reportUnreachable(peer);
  }

  /** Called when the peer is silent on that port. Wakes the quiescent groups of which it is a member. */
  wake(peer: NodeId, port: GroupPort): void {
    for (const { raft, members } of this) if (portOf(raft.group) === port && members.includes(peer)) raft.wake(peer);
  }
}
