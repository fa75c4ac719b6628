import { type Clock, Deadline, groupName, headerOf, type Logger, type NodeId, sleep } from "@ringtide/common";
import type { PeerStatus, RaftStatus } from "@ringtide/raft";
import { portOf } from "../base/group-port.ts";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { RaftGroup } from "./raft-group.ts";

/** The part of the meta state that decides where leaders should be. */
export interface LeaderRules {
  /** False if the plan names leader sites, and the node is in none of them. */
  isInLeaderSite(node: NodeId): boolean;
}

export interface LeadershipParts {
  readonly self: NodeId;
  readonly raft: RaftGroup;
  /** Returns the preferred leader, or 0 if there is none. */
  readonly home: () => NodeId;
  readonly metaState: LeaderRules;
  readonly diskWatch: DiskWatch;
  readonly peers: Peers;
  readonly replicaHealth: ReplicaHealth;
  readonly electionMaxMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The minimum time between two leadership transfers. */
const MOVE_INTERVAL_MS = 3000;
/** After a stall or a broken link, a node must be healthy for this long before a working leader hands over to it. */
const AFTER_STALL_MS = 30_000;
/** The weights of the parts of a penalty. Each outweighs all smaller ones together. */
const WEIGHT = { site: 1, slow: 2, brokenLink: 4, diskLevel: 4096, unfit: 4 * 4096 } as const;
/** A replica that is unfit or lacks disk space refrains from campaigning for this many maximum election timeouts. */
const HELD_BACK_ELECTIONS = 2;

/**
 * Transfers a group's leadership to the best node: the preferred leader (`home`), if it is healthy and up to date. A
 * leader with a penalty hands over to a replica with a smaller one. If all penalties are equal, one replica still leads,
 * because reads need a leader.
 */
export class Leadership {
  readonly #parts: LeadershipParts;
  #nextHomeMs: number;
  #nextHandOverMs = 0;
  /** When each voter last had a stall or a broken link. */
  readonly #faultAtMs = new Map<NodeId, number>();
  #leaderlessSinceMs: number | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.#nextHomeMs = parts.clock.monotonicMs() + MOVE_INTERVAL_MS;
  }

  /** Called periodically by the group's maintenance. */
  tick(): void {
    const { raft, clock, peers } = this.#parts;
    if (raft.stopped !== undefined) return;
    const status = raft.status();
    for (const voter of status.configuration.voters)
      if (peers.isStalled(voter) || this.#brokenLinksOf(voter) > 0) this.#faultAtMs.set(voter, clock.monotonicMs());
    if (status.role !== "leader") {
      // If the preferred leader hands over, its reason arrives only with a later heartbeat.
      if (status.leader !== 0 && status.leader === this.#parts.home())
        this.#nextHomeMs = clock.monotonicMs() + MOVE_INTERVAL_MS;
      this.#holdBack(status);
      return;
    }
    this.#leaderlessSinceMs = undefined;
    if (this.handOver() || clock.monotonicMs() < this.#nextHomeMs) return;
    this.#nextHomeMs = clock.monotonicMs() + MOVE_INTERVAL_MS;
    this.#moveHome(status);
  }

  /** Rates how unsuitable a node is as leader. 0 is best. */
  #penaltyOf(node: NodeId): number {
    const { peers, metaState } = this.#parts;
    return (
      this.#storagePenaltyOf(node) +
      this.#brokenLinksOf(node) * WEIGHT.brokenLink +
      (peers.isSlow(node) ? WEIGHT.slow : 0) +
      (metaState.isInLeaderSite(node) ? 0 : WEIGHT.site)
    );
  }

  #storagePenaltyOf(node: NodeId): number {
    const { self, raft, diskWatch, peers, replicaHealth } = this.#parts;
    const diskLevel = node === self ? diskWatch.level : peers.diskLevelOf(node);
    return replicaHealth.unfitReasonsOf(node, raft.group) * WEIGHT.unfit + diskLevel * WEIGHT.diskLevel;
  }

  /** Links to nodes outside the group count too, because every node forwards requests to the leader. */
  #brokenLinksOf(node: NodeId): number {
    const { peers, raft } = this.#parts;
    return peers.links.brokenCountOf(node, portOf(raft.group));
  }

  /**
   * Transfers leadership from a penalized leader to a replica with a smaller penalty. Returns true during the transfer.
   */
  handOver(): boolean {
    const { self, raft, clock } = this.#parts;
    const penalty = this.#penaltyOf(self);
    if (penalty === 0) return false;
    const status = raft.status();
    if (status.transferTo !== 0) return true;
    if (status.role !== "leader" || clock.monotonicMs() < this.#nextHandOverMs) return false;
    // Speed and site are not worth the outage of a fault that returns.
    const isUrgent = penalty >= WEIGHT.brokenLink;
    const better = status.peers
      .filter((peer) => this.#penaltyOf(peer.id) < penalty && this.#mayLead(peer, status))
      .filter((peer) => isUrgent || !this.#hadRecentFault(peer.id));
    const least = Math.min(...better.map(({ id }) => this.#penaltyOf(id)));
    const best = better.filter(({ id }) => this.#penaltyOf(id) === least);
    // Spreads the leaderships of one node over the others. The numbers of the first groups are all multiples of 16.
    const turn = raft.group + headerOf(raft.group);
    const target = best.find(({ id }) => id === this.#parts.home()) ?? best[turn % best.length];
    if (target === undefined) return false;
    this.#nextHandOverMs = clock.monotonicMs() + MOVE_INTERVAL_MS;
    this.#move(target.id, `handing leadership to ${advantageOf(least, penalty)}`);
    return true;
  }

  #moveHome(status: RaftStatus): void {
    const { self } = this.#parts;
    const home = this.#parts.home();
    if (home === 0 || home === self) return;
    const peer = status.peers.find(({ id }) => id === home);
    if (peer === undefined || this.#hadRecentFault(home)) return;
    if (this.#storagePenaltyOf(home) > 0 || this.#penaltyOf(home) > this.#penaltyOf(self)) return;
    if (!this.#mayLead(peer, status)) return;
    this.#move(home, "transferring leadership to the preferred leader");
  }

  #hadRecentFault(node: NodeId): boolean {
    const atMs = this.#faultAtMs.get(node);
    return atMs !== undefined && this.#parts.clock.monotonicMs() - atMs < AFTER_STALL_MS;
  }

  /** The check for voters excludes a member that the group is about to remove. */
  #mayLead(peer: PeerStatus, { configuration }: RaftStatus): boolean {
    return (
      configuration.voters.includes(peer.id) &&
      peer.recentActive &&
      peer.keepsUp &&
      this.#parts.peers.reaches(peer.id, portOf(this.#parts.raft.group)) &&
      this.#parts.peers.provesLife(peer.id) &&
      !this.#parts.peers.drains(peer.id)
    );
  }

  #move(to: NodeId, message: string): void {
    const { raft, logger } = this.#parts;
    logger.info(message, { group: groupName(raft.group), to });
    raft.transferLeadership(to);
  }

  /**
   * Keeps a replica from campaigning while one with a smaller storage penalty could win. This ends after
   * HELD_BACK_ELECTIONS, in case no such replica wins. The other penalties are not worth that wait: a replica with one of
   * them may win, and then hands over.
   */
  #holdBack(status: RaftStatus): void {
    const { raft, self, peers, clock, electionMaxMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (status.leader !== 0) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= nowMs;
    const penalty = this.#storagePenaltyOf(self);
    if (penalty === 0 || status.quiet) return;
    if (nowMs - (this.#leaderlessSinceMs ?? nowMs) > HELD_BACK_ELECTIONS * electionMaxMs) return;
    const { voters } = status.configuration;
    if (voters.some((peer) => peer !== self && peers.isAlive(peer) && this.#storagePenaltyOf(peer) < penalty))
      raft.stepDown();
  }
}

/** Names the heaviest part in which a penalty is smaller than another. */
function advantageOf(smaller: number, greater: number): string {
  const differsIn = (weight: number) => Math.floor(smaller / weight) < Math.floor(greater / weight);
  if (differsIn(WEIGHT.unfit)) return "a replica without damage";
  if (differsIn(WEIGHT.diskLevel)) return "a node with more free disk";
  if (differsIn(WEIGHT.brokenLink)) return "a node with fewer broken links";
  return differsIn(WEIGHT.slow) ? "a faster node" : "a node in a leader site";
}

/** Returns the responsive voter with the longest log. Only a leader knows its peers; other replicas get undefined. */
export function successorIn(
  { peers, configuration }: RaftStatus,
  mayLead: (id: NodeId) => boolean,
): NodeId | undefined {
  const { voters } = configuration;
  const fit = peers.filter(
    ({ id, recentActive, keepsUp }) => voters.includes(id) && recentActive && keepsUp && mayLead(id),
  );
  return fit.sort((a, b) => b.match - a.match)[0]?.id;
}

const LOOK_AGAIN_MS = 20;

/**
 * If this replica leads, transfers leadership and waits for the new leader. Call this before a leader shuts down,
 * because a quiescent group would not notice. Gives up after `timeoutMs`, or if all other voters are draining or down.
 */
export async function leaveLeadership(
  raft: RaftGroup,
  clock: Clock,
  peers: Pick<Peers, "drains" | "isAlive">,
  timeoutMs: number,
): Promise<void> {
  // Otherwise the next leader would transfer leadership back to the preferred leader.
  raft.declineLeadership();
  if (raft.status().role !== "leader") return;
  const deadline = new Deadline(clock, timeoutMs);
  while (raft.stopped === undefined && !deadline.isOver) {
    const status = raft.status();
    const { role, leader, transferTo, configuration, self } = status;
    if (role !== "leader" && leader !== 0) return;
    const { voters } = configuration;
    if (voters.every((id) => id === self || peers.drains(id) || !peers.isAlive(id))) return;
    const next = successorIn(status, (id) => !peers.drains(id));
    if (role === "leader" && transferTo === 0 && next !== undefined) raft.transferLeadership(next);
    await sleep(clock, LOOK_AGAIN_MS);
  }
}
