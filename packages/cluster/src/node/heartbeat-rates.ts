import { type Clock, META_GROUP, type NodeId } from "@ringtide/common";
import type { GroupPort } from "../base/group-port.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { Links } from "../health/links.ts";
import { SPARSE_HEARTBEATS } from "../health/peers.ts";
import type { HeartbeatSchedule } from "../transport/transport.ts";

const UPDATE_INTERVAL_MS = 500;

/**
 * Decides which peers get heartbeats at the full rate: those whose silence may have to start an election. The others get
 * *sparse* heartbeats. Each heartbeat announces its rate, so two nodes need not agree on which groups they share.
 */
export class HeartbeatRates implements HeartbeatSchedule {
  readonly heartbeatMs: number;
  readonly #sparseMs: number;
  readonly #links: Links;
  readonly #clock: Clock;
  /** Before the first update, all peers get the full rate. */
  #fullRate: Readonly<Record<GroupPort, ReadonlySet<NodeId>>> | undefined;
  #nextUpdateMs = 0;

  constructor(pace: Pick<ClusterOptions, "heartbeatMs" | "electionMinMs">, links: Links, clock: Clock) {
    const { heartbeatMs, electionMinMs } = pace;
    this.heartbeatMs = heartbeatMs;
    // Several limits on a peer's silence derive from the election timeout.
    this.#sparseMs = Math.max(heartbeatMs, Math.min(SPARSE_HEARTBEATS * heartbeatMs, Math.floor(electionMinMs / 2)));
    this.#links = links;
    this.#clock = clock;
  }

  /** Called periodically with this node's replicas. */
  update(replicas: Iterable<{ readonly raft: RaftGroup }>): void {
    if (this.#clock.monotonicMs() < this.#nextUpdateMs) return;
    this.#nextUpdateMs = this.#clock.monotonicMs() + UPDATE_INTERVAL_MS;
    const metaVoters: NodeId[] = [];
    const dataMembers: NodeId[] = [];
    for (const { raft } of replicas) {
      const { self, configuration } = raft.status();
      const voters = [...configuration.voters, ...configuration.votersOutgoing];
      if (raft.group !== META_GROUP) dataMembers.push(...voters, ...configuration.learners);
      else if (voters.includes(self)) metaVoters.push(...voters);
    }
    this.#fullRate = { meta: new Set(metaVoters), data: new Set([...metaVoters, ...dataMembers]) };
  }

  sparseIntervalMs(peer: NodeId, port: GroupPort): number {
    if (this.#fullRate === undefined || this.#fullRate[port].has(peer)) return 0;
    // With one port blocked, the remaining sparse heartbeats would be too few to show that the other port works.
    return this.#links.isSuspect(peer) ? 0 : this.#sparseMs;
  }

  /** Peers must learn quickly that this node has lost a node too, or they would consider their own link to it broken. */
  get longestGapMs(): number {
    return this.#links.hasRecentChange ? this.heartbeatMs : this.#sparseMs;
  }
}
