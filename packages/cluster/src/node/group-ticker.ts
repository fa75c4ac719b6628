import type { Clock, Logger, NodeId, Timer } from "@ringtide/common";
import { GROUP_PORTS, type GroupPort } from "../base/group-port.ts";
import { successorIn } from "../group/leadership.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import type { NodeHealth } from "../health/node-health.ts";
import type { Peers } from "../health/peers.ts";
import type { Transport } from "../transport/transport.ts";
import { HeartbeatRates } from "./heartbeat-rates.ts";

const SPEED_INTERVAL_MS = 500;

/** The Raft timing of a node, and how long its event loop may stall before it gives up its leaderships. */
interface GroupPace {
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
  readonly loopStallLimitMs: number;
}

export interface GroupTickerOptions {
  readonly pace: GroupPace;
  readonly others: () => readonly NodeId[];
  readonly isInLeaderSite: (node: NodeId) => boolean;
  readonly peers: Peers;
  readonly transport: Pick<Transport, "heartbeatIfSilent">;
  readonly health: NodeHealth;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replicas: Iterable<{ readonly raft: RaftGroup }>;
  /**
   * Called periodically for each peer that is silent or unreachable on this port. Quiescent groups have no election
   * timer, so they must be woken. Once is not enough, because a late message may make a group quiescent again.
   */
  readonly onSilence: (peer: NodeId, port: GroupPort) => void;
  /** Ticks all replicas and runs other periodic work. */
  readonly tickGroups: () => void;
}

/**
 * Runs a node's periodic timer. Every `tick_ms`, it checks the node's health, sends heartbeats for quiescent groups,
 * detects silent peers, and calls `tick` on the groups.
 */
export class GroupTicker {
  readonly #options: GroupTickerOptions;
  readonly #rates: HeartbeatRates;
  #timer: Timer | undefined;
  #closed = false;
  #nextSpeedMs = 0;

  constructor(options: GroupTickerOptions) {
    this.#options = options;
    this.#rates = new HeartbeatRates(options.pace, options.peers.links, options.clock);
  }

  start(): void {
    const { clock, health, pace } = this.#options;
    const run = () => {
      if (this.#closed) return;
      this.#timer = clock.setTimer(pace.tickMs, run);
      const lateMs = health.tick();
      // After a stall, heartbeats may be waiting in the sockets. Read them first, or this node would campaign against a
      // live leader.
      if (lateMs > pace.tickMs * 2) clock.nextTurn(() => this.#tick(lateMs));
      else this.#tick(lateMs);
    };
    this.#timer = clock.setTimer(pace.tickMs, run);
  }

  #tick(lateMs: number): void {
    if (this.#closed) return;
    const { transport, pace, peers, replicas, tickGroups } = this.#options;
    const others = this.#options.others();
    peers.links.tick(pace.tickMs, others);
    this.#compareSpeed(others);
    this.#stepDownIfStalled(lateMs);
    this.#rates.update(replicas);
    transport.heartbeatIfSilent(this.#rates);
    this.#lookForSilence(others);
    tickGroups();
  }

  #compareSpeed(others: readonly NodeId[]): void {
    const { clock, peers, health, isInLeaderSite } = this.#options;
    if (clock.monotonicMs() < this.#nextSpeedMs) return;
    this.#nextSpeedMs = clock.monotonicMs() + SPEED_INTERVAL_MS;
    peers.compareSpeed(health.medianSyncMs(), others, isInLeaderSite);
  }

  #lookForSilence(others: readonly NodeId[]): void {
    const { peers, onSilence } = this.#options;
    for (const peer of others) {
      for (const port of GROUP_PORTS) if (peers.mayHaveFailed(peer, port)) onSilence(peer, port);
    }
  }

  /**
   * A leader whose disk or event loop hangs must step down, because its heartbeats would hide the hang. It stays if no other
   * node could take over, so the only voter of a group never steps down.
   */
  #stepDownIfStalled(lateMs: number): void {
    const { replicas, logger, health, pace, peers } = this.#options;
    const hasHungDisk = peers.ownDiskHangs(health.liveness().oldestPendingSyncMs);
    if (!hasHungDisk && lateMs <= pace.loopStallLimitMs) return;
    for (const { raft } of replicas) {
      const status = raft.status();
      if (status.role !== "leader" || !peers.canReplace(status.self, status.configuration.voters)) continue;
      const successor = successorIn(status, (id) => peers.provesLife(id) && !peers.drains(id));
      const isTransferring = status.transferTo !== 0;
      if (!isTransferring)
        logger.warn("stepping down: the disk or the event loop is stalled", {
          group: raft.group,
          ...health.liveness(),
        });
      // A transfer needs no disk on this node, and saves the election timeout. It has until the next tick.
      if (hasHungDisk && !isTransferring && successor !== undefined) raft.transferLeadership(successor);
      else raft.stepDown();
    }
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }
}
