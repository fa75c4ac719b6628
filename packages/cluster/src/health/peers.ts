import type { Clock, NodeId } from "@ringtide/common";
import type { GroupPort } from "../base/group-port.ts";
import type { DiskLevel, ProofOfLife } from "../base/proof-of-life.ts";
import { HungDisks } from "./hung-disks.ts";

interface PeersOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly heartbeatMs: number;
  readonly diskStallLimitMs: number;
  readonly loopStallLimitMs: number;
}

/** A peer counts as silent when it sent nothing for this many heartbeat intervals. */
export const SILENT_HEARTBEATS = 8;
const MAX_PATH_LENGTH = 4096;

/** Keeps the health of the other nodes, as their heartbeats report it. */
export class Peers {
  readonly #options: PeersOptions;
  /** When the last heartbeat of each peer arrived, by port. */
  readonly #lastHeartbeatMs = { meta: new Map<NodeId, number>(), data: new Map<NodeId, number>() };
  readonly #proofs = new Map<NodeId, ProofOfLife>();
  readonly #hungDisks: HungDisks;
  readonly #missingDirectories = new Map<NodeId, string>();
  /** How long this node has been listening. A stall of its own event loop counts as one timer period (`tick_ms`). */
  #listenedMs = 0;
  readonly #lastHeardAtListenedMs = new Map<NodeId, number>();

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#hungDisks = new HungDisks(options);
  }

  /** Records a heartbeat that arrived on this port. */
  heard(peer: NodeId, port: GroupPort, proof: ProofOfLife): void {
    this.#lastHeartbeatMs[port].set(peer, this.#options.clock.monotonicMs());
    this.#lastHeardAtListenedMs.set(peer, this.#listenedMs);
    this.#proofs.set(peer, proof);
    this.#hungDisks.note(peer, proof.oldestPendingSyncMs);
    this.#missingDirectories.delete(peer);
  }

  /** Records the data directory that keeps a peer from starting. Every start first sends a Hello without one. */
  heardHello(peer: NodeId, missingDirectory: string): void {
    if (missingDirectory === "") this.#missingDirectories.delete(peer);
    else this.#missingDirectories.set(peer, missingDirectory.slice(0, MAX_PATH_LENGTH));
  }

  /** The peers whose last start failed because a disk is not mounted. */
  get missingDisks(): readonly { readonly node: NodeId; readonly directory: string }[] {
    return Array.from(this.#missingDirectories, ([node, directory]) => ({ node, directory }));
  }

  /** The liveness report in the peer's last heartbeat. */
  proofOf(peer: NodeId): ProofOfLife | undefined {
    return this.#proofs.get(peer);
  }

  /** Milliseconds since the last heartbeat of a peer at one port. Infinity before the first. */
  sinceHeartbeatMs(peer: NodeId, port: GroupPort): number {
    const at = this.#lastHeartbeatMs[port].get(peer);
    return at === undefined ? Number.POSITIVE_INFINITY : this.#options.clock.monotonicMs() - at;
  }

  /** False for a silent peer. A peer that never sent a heartbeat counts as alive, and so does this node. */
  isAlive(node: NodeId): boolean {
    if (node === this.#options.self) return true;
    const sinceMs = Math.min(this.sinceHeartbeatMs(node, "meta"), this.sinceHeartbeatMs(node, "data"));
    return sinceMs === Number.POSITIVE_INFINITY || sinceMs < this.#options.heartbeatMs * SILENT_HEARTBEATS;
  }

  tick(tickMs: number): void {
    this.#listenedMs += tickMs;
  }

  /** How long a node has sent no heartbeat, excluding the time in which this node itself was paused. */
  silentMs(node: NodeId): number {
    return node === this.#options.self ? 0 : this.#listenedMs - (this.#lastHeardAtListenedMs.get(node) ?? 0);
  }

  /** Whether the peer's last heartbeat reported a hung disk. */
  hasHungDisk(peer: NodeId): boolean {
    return this.#hungDisks.hangs(peer, this.proofOf(peer)?.oldestPendingSyncMs ?? 0);
  }

  /** Called periodically. Records the age of this node's oldest pending sync, and returns whether its disk hangs. */
  ownDiskHangs(pendingMs: number): boolean {
    this.#hungDisks.note(this.#options.self, pendingMs);
    return this.#hungDisks.hangs(this.#options.self, pendingMs);
  }

  /** Whether the peer's last heartbeat reported a stalled disk or event loop. */
  isStalled(peer: NodeId): boolean {
    const { oldestPendingSyncMs = 0, longestTurnMs = 0 } = this.proofOf(peer) ?? {};
    const { diskStallLimitMs, loopStallLimitMs } = this.#options;
    return oldestPendingSyncMs >= diskStallLimitMs || longestTurnMs >= loopStallLimitMs;
  }

  /** Whether the peer's last heartbeat showed that its disk and event loop work. */
  provesLife(peer: NodeId): boolean {
    return this.proofOf(peer) !== undefined && !this.isStalled(peer);
  }

  /** Whether the peer is transferring its leaderships to others and accepts none. */
  drains(peer: NodeId): boolean {
    return this.proofOf(peer)?.drains === true;
  }

  /** The peer's disk level, or 0 before its first heartbeat. */
  diskLevelOf(peer: NodeId): DiskLevel {
    return this.proofOf(peer)?.diskLevel ?? 0;
  }
}
