import { type Clock, Deadline, groupName, type Logger, type NodeId, sleep } from "@ringtide/common";
import type { PeerStatus, RaftStatus } from "@ringtide/raft";
import type { DiskWatch } from "../health/disk-watch.ts";
import type { Fitness } from "../health/fitness.ts";
import type { Peers } from "../health/peers.ts";
import type { RaftGroup } from "./raft-group.ts";

export interface LeadershipParts {
  readonly self: NodeId;
  readonly raft: RaftGroup;
  /** The node that should lead when it is healthy. 0: any node. */
  readonly home: () => NodeId;
  readonly diskWatch: DiskWatch;
  readonly peers: Peers;
  readonly fitness: Fitness;
  readonly electionMaxMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Shortest time between two moves of leadership. */
const MOVE_INTERVAL_MS = 3000;
/** After its disk or main loop hung, the home has to be healthy for this long before it leads again. */
const AFTER_STALL_MS = 30_000;
/** A flaw outweighs every disk level. */
const UNFIT_WEIGHT = 4;
/** A burdened replica leaves elections to the others for this many of the longest election time-outs. */
const HELD_BACK_ELECTIONS = 2;

/**
 * Moves leadership of a group to the best node. That is its home, when it is healthy and up to date. A node whose
 * replica has a flaw, or whose disk is nearly full, hands leadership to one with a smaller burden. When all have the
 * same, one of them still leads, because reads need a leader.
 */
export class Leadership {
  readonly #parts: LeadershipParts;
  #nextHomeMs: number;
  #nextHandOverMs = 0;
  #homeStalledMs = Number.NEGATIVE_INFINITY;
  #leaderlessSinceMs: number | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.#nextHomeMs = parts.clock.monotonicMs() + MOVE_INTERVAL_MS;
  }

  /** Called regularly by the group's upkeep. */
  tick(): void {
    const { raft, clock, home, peers } = this.#parts;
    if (raft.stopped !== undefined) return;
    if (peers.isStalled(home())) this.#homeStalledMs = clock.monotonicMs();
    const status = raft.status();
    if (status.role !== "leader") {
      this.#holdBack(status);
      return;
    }
    this.#leaderlessSinceMs = undefined;
    if (this.handOver() || clock.monotonicMs() < this.#nextHomeMs) return;
    this.#nextHomeMs = clock.monotonicMs() + MOVE_INTERVAL_MS;
    this.#moveHome(status);
  }

  /** What speaks against a node as the leader: flaws of its replica, then a full disk. 0: nothing. */
  #burdenOf(node: NodeId): number {
    const { self, raft, diskWatch, peers, fitness } = this.#parts;
    const diskLevel = node === self ? diskWatch.level : peers.diskLevelOf(node);
    return fitness.unfitReasonsOf(node, raft.group) * UNFIT_WEIGHT + diskLevel;
  }

  /** At a leader with a burden: moves leadership to a replica with a smaller one. True while that is under way. */
  handOver(): boolean {
    const { self, raft, clock } = this.#parts;
    const burden = this.#burdenOf(self);
    if (burden === 0) return false;
    const status = raft.status();
    if (status.transferTo !== 0) return true;
    if (status.role !== "leader" || clock.monotonicMs() < this.#nextHandOverMs) return false;
    const better = status.peers.filter((peer) => this.#burdenOf(peer.id) < burden && this.#mayLead(peer, status));
    const [target] = better.sort((a, b) => this.#burdenOf(a.id) - this.#burdenOf(b.id) || a.id - b.id);
    if (target === undefined) return false;
    this.#nextHandOverMs = clock.monotonicMs() + MOVE_INTERVAL_MS;
    const has = burden < UNFIT_WEIGHT ? "a node with more free disk" : "a replica without damage";
    this.#move(target.id, `handing leadership to ${has}`);
    return true;
  }

  #moveHome(status: RaftStatus): void {
    const { self, clock } = this.#parts;
    const home = this.#parts.home();
    if (home === 0 || home === self) return;
    const peer = status.peers.find(({ id }) => id === home);
    if (peer === undefined || clock.monotonicMs() - this.#homeStalledMs < AFTER_STALL_MS) return;
    if (this.#burdenOf(home) > 0 || !this.#mayLead(peer, status)) return;
    this.#move(home, "moving leadership to the group's home");
  }

  /** A member that the group is about to give up is no voter any more. */
  #mayLead(peer: PeerStatus, { configuration }: RaftStatus): boolean {
    return (
      configuration.voters.includes(peer.id) &&
      peer.recentActive &&
      peer.keepsUp &&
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
   * Keeps a replica with a burden from campaigning while one with a smaller burden could win. Ends after
   * HELD_BACK_ELECTIONS, in case no such replica does.
   */
  #holdBack(status: RaftStatus): void {
    const { raft, self, peers, clock, electionMaxMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (status.leader !== 0) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= nowMs;
    const burden = this.#burdenOf(self);
    if (burden === 0 || status.quiet) return;
    if (nowMs - (this.#leaderlessSinceMs ?? nowMs) > HELD_BACK_ELECTIONS * electionMaxMs) return;
    const { voters } = status.configuration;
    if (voters.some((peer) => peer !== self && peers.isAlive(peer) && this.#burdenOf(peer) < burden)) raft.stepDown();
  }
}

/** The voter that has most, of those that keep up. Only a leader knows its peers: undefined elsewhere. */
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
 * Makes another replica lead if this one does, and waits until it does. Needed before a leader goes away, because a
 * quiet group would not notice that. Gives up after `timeoutMs`, and when all other replicas are leaving or gone too.
 */
export async function leaveLeadership(
  raft: RaftGroup,
  clock: Clock,
  peers: Pick<Peers, "drains" | "isAlive">,
  timeoutMs: number,
): Promise<void> {
  // The next leader would hand leadership back to the home.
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
