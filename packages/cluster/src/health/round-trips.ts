import type { Clock, NodeId } from "@ringtide/common";
import { RecentDurations } from "./recent-durations.ts";

/** The times in a heartbeat; see `BeatBatch`. */
export interface HeartbeatTimes {
  readonly sentMs: number;
  readonly echoMs: number;
}

interface PeerTimes {
  /** The peer's clock when it sent its last heartbeat, minus this node's when that arrived. */
  offsetMs: number;
  readonly roundTrips: RecentDurations;
}

/** Measures the round trip to each peer from the times in heartbeats, without messages of its own. */
export class RoundTrips {
  readonly #clock: Clock;
  readonly #peers = new Map<NodeId, PeerTimes>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  timesFor(peer: NodeId): HeartbeatTimes {
    const sentMs = this.#clock.monotonicMs();
    const known = this.#peers.get(peer);
    return { sentMs, echoMs: known === undefined ? 0 : sentMs + known.offsetMs };
  }

  /** Returns the round trip that this heartbeat shows, or 0 if it shows none. */
  heard(peer: NodeId, { sentMs, echoMs }: HeartbeatTimes): number {
    if (sentMs === 0) return 0;
    const known = this.#peers.get(peer) ?? { offsetMs: 0, roundTrips: new RecentDurations(this.#clock) };
    this.#peers.set(peer, known);
    known.offsetMs = sentMs - this.#clock.monotonicMs();
    if (echoMs === 0) return 0;
    known.roundTrips.addSince(echoMs);
    return Math.max(0, this.#clock.monotonicMs() - echoMs);
  }

  /**
   * The median round trip to these peers, or undefined if none was measured. The shortest recent one counts for each
   * peer, because the longer ones include the time in which either event loop was busy.
   */
  medianMs(peers: readonly NodeId[]): number | undefined {
    const sorted = peers.flatMap((peer) => this.#peers.get(peer)?.roundTrips.shortestMs() ?? []).sort((a, b) => a - b);
    return sorted[(sorted.length - 1) >> 1];
  }
}
