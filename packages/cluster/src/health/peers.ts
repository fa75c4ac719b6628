import type { Clock, NodeId } from "@ringtide/common";
import { GROUP_PORTS, type GroupPort } from "../base/group-port.ts";
import type { DiskLevel, LivenessReport } from "../base/liveness-report.ts";
import { HungDisks } from "./hung-disks.ts";
import { Links, type LinksOptions } from "./links.ts";
import { NodeSpeed } from "./node-speed.ts";
import { RoundTrips } from "./round-trips.ts";

interface PeersOptions extends LinksOptions {
  readonly clock: Clock;
  readonly diskStallLimitMs: number;
  readonly loopStallLimitMs: number;
}

/** A peer counts as silent when it sent nothing for this many heartbeat intervals. */
export const SILENT_HEARTBEATS = 8;
/** Sparse heartbeats are at most this many heartbeat intervals apart. */
export const SPARSE_HEARTBEATS = 3;
/** After this silence, a peer is searched for at other addresses. */
const MOVED_AFTER_MS = 3000;
/** After this silence, a node loses its continuous queries and alert rules. */
const REASSIGN_AFTER_MS = 5000;
const MAX_PATH_LENGTH = 4096;

/**
 * Keeps the health of the other nodes, as their heartbeats report it. Each decision has its own liveness predicate,
 * because the cost of a wrong answer differs:
 *
 * | predicate           | decides             | silence limit      | ports  | own pause | peer never heard     |
 * |---------------------|---------------------|--------------------|--------|-----------|----------------------|
 * | `reaches`           | where requests go   | `electionMinMs` *  | one    | ignored   | up, until the limit  |
 * | `isAlive`           | whom to wait for    | SILENT_HEARTBEATS  | either | counts    | up                   |
 * | `sendsHeartbeats`   | whom not to fence   | SILENT_HEARTBEATS  | either | counts    | down                 |
 * | `mayHaveFailed`     | when groups wake up | `electionMinMs`    | one    | counts    | down                 |
 * | `mayHaveMoved`      | whom to search for  | MOVED_AFTER_MS     | either | counts    | down                 |
 * | `canRunQueries`     | who runs queries    | REASSIGN_AFTER_MS  | meta   | counts    | up, until the limit  |
 * | `Absences.isSilent` | who may become dead | `electionMaxMs`    | either | ignored   | up, until the limit  |
 *
 * (*) At least six heartbeat intervals, and in either direction. "Own pause" says whether time in which this node did
 * not run counts as silence of the peer.
 * `Leaders.isAlive` is `isAlive`, except that a peer that was never heard is down if the meta state marks it as dead.
 */
export class Peers {
  readonly links: Links;
  readonly roundTrips: RoundTrips;
  /** The speed of this node, compared with that of the others. */
  readonly speed: NodeSpeed;
  readonly #options: PeersOptions;
  /** When the last heartbeat of each peer arrived, by port. */
  readonly #lastHeartbeatMs = { meta: new Map<NodeId, number>(), data: new Map<NodeId, number>() };
  readonly #livenessReports = new Map<NodeId, LivenessReport>();
  readonly #hungDisks: HungDisks;
  readonly #missingDirectories = new Map<NodeId, string>();
  #ownPendingSyncMs = 0;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#hungDisks = new HungDisks(options);
    this.links = new Links(options);
    this.roundTrips = new RoundTrips(options.clock);
    this.speed = new NodeSpeed(options.clock, options.logger);
  }

  /** Records a heartbeat that arrived on this port. */
  heard(peer: NodeId, port: GroupPort, liveness: LivenessReport, sparseIntervalMs: number): void {
    this.#lastHeartbeatMs[port].set(peer, this.#options.clock.monotonicMs());
    this.links.heard(peer, port, liveness.links, sparseIntervalMs);
    this.#livenessReports.set(peer, liveness);
    this.#hungDisks.note(peer, liveness.oldestPendingSyncMs, liveness.speed?.syncMs);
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
  livenessOf(peer: NodeId): LivenessReport | undefined {
    return this.#livenessReports.get(peer);
  }

  /**
   * Milliseconds since the last heartbeat of a peer at one port, less the extra time that sparse heartbeats take.
   * Infinity before the first.
   */
  #sinceHeartbeatMs(peer: NodeId, port: GroupPort): number {
    const metaMs = this.#sinceArrivalMs(peer, "meta");
    const dataMs = this.#sinceArrivalMs(peer, "data");
    return this.links.discountSparse(peer, port, port === "meta" ? metaMs : dataMs, Math.min(metaMs, dataMs));
  }

  #sinceArrivalMs(peer: NodeId, port: GroupPort): number {
    const at = this.#lastHeartbeatMs[port].get(peer);
    return at === undefined ? Number.POSITIVE_INFINITY : this.#options.clock.monotonicMs() - at;
  }

  #sinceAnyHeartbeatMs(peer: NodeId): number {
    return Math.min(this.#sinceHeartbeatMs(peer, "meta"), this.#sinceHeartbeatMs(peer, "data"));
  }

  sendsHeartbeats(peer: NodeId): boolean {
    return this.#sinceAnyHeartbeatMs(peer) < SILENT_HEARTBEATS * this.#options.heartbeatMs;
  }

  /** A peer that never sent a heartbeat counts as alive, because this node may have just started. */
  isAlive(node: NodeId): boolean {
    return node === this.#options.self || this.sendsHeartbeats(node) || !this.#livenessReports.has(node);
  }

  /** Whether the peer is silent or unreachable on this port, or its disk hangs. */
  mayHaveFailed(peer: NodeId, port: GroupPort): boolean {
    if (this.hasHungDisk(peer)) return true;
    return this.#sinceHeartbeatMs(peer, port) > this.#options.electionMinMs || !this.reaches(peer, port);
  }

  /** Whether the peer is silent, or unreachable on some port, so that it may have another address. */
  mayHaveMoved(peer: NodeId): boolean {
    return this.#sinceAnyHeartbeatMs(peer) > MOVED_AFTER_MS || GROUP_PORTS.some((port) => !this.reaches(peer, port));
  }

  /** Whether a node can run continuous queries and alert rules. Only silence within the last `observedMs` counts. */
  canRunQueries(node: NodeId, observedMs: number): boolean {
    if (node === this.#options.self) return true;
    return Math.min(this.#sinceHeartbeatMs(node, "meta"), observedMs) < REASSIGN_AFTER_MS && !this.hasHungDisk(node);
  }

  /** The time since a peer's last heartbeat, for display. Undefined before the first. */
  downtimeMs(peer: NodeId): number | undefined {
    return this.#livenessReports.has(peer) ? Math.round(this.#sinceAnyHeartbeatMs(peer)) : undefined;
  }

  /** How long a node has sent no heartbeat, excluding the time in which this node itself was paused. */
  silentMs(node: NodeId): number {
    return this.links.silentMs(node);
  }

  /** Whether this node and another hear each other on a port. Requests are routed by this. */
  reaches(node: NodeId, port: GroupPort): boolean {
    return this.links.reaches(node, port);
  }

  /**
   * Called periodically with this node's median sync time and the other members. Round trips are compared only with
   * nodes in leader sites, because the operator may have chosen a distant site.
   */
  compareSpeed(syncMs: number | undefined, others: readonly NodeId[], isInLeaderSite: (node: NodeId) => boolean): void {
    const reached = others.filter((peer) => this.reaches(peer, "data"));
    const reports = reached.map((peer) => {
      const speed = this.livenessOf(peer)?.speed;
      return { syncMs: speed?.syncMs, roundTripMs: isInLeaderSite(peer) ? speed?.roundTripMs : undefined };
    });
    this.speed.judge({ syncMs, roundTripMs: this.roundTrips.medianMs(reached) }, reports);
  }

  /** Whether a node reports that it is much slower than the others. */
  isSlow(node: NodeId): boolean {
    return (node === this.#options.self ? this.speed.report : this.livenessOf(node)?.speed)?.isSlow === true;
  }

  /** Whether the peer's last heartbeat reported a hung disk. */
  hasHungDisk(peer: NodeId): boolean {
    return this.#hungDisks.hangs(peer, this.livenessOf(peer)?.oldestPendingSyncMs ?? 0);
  }

  /** Called periodically. Records the age of this node's oldest pending sync, and returns whether its disk hangs. */
  ownDiskHangs(pendingMs: number): boolean {
    this.#ownPendingSyncMs = pendingMs;
    this.#hungDisks.note(this.#options.self, pendingMs, this.speed.report.syncMs);
    return this.#hungDisks.hangs(this.#options.self, pendingMs);
  }

  /**
   * Whether the other voters of a group have a majority whose disks respond. If not, deposing a leader with a hung disk
   * helps nobody: each new leader would be deposed in turn. Half the limit counts, because reports are a heartbeat old.
   */
  canReplace(leader: NodeId, voters: readonly NodeId[]): boolean {
    const { self, diskStallLimitMs, electionMinMs } = this.#options;
    const pendingMs = (node: NodeId) =>
      node === self ? this.#ownPendingSyncMs : (this.livenessOf(node)?.oldestPendingSyncMs ?? 0);
    const working = voters.filter(
      (node) => node !== leader && this.silentMs(node) < electionMinMs && pendingMs(node) < diskStallLimitMs / 2,
    );
    return working.length * 2 > voters.length;
  }

  /** Whether the peer's last heartbeat reported a stalled disk or event loop. */
  isStalled(peer: NodeId): boolean {
    const { oldestPendingSyncMs = 0, longestTurnMs = 0 } = this.livenessOf(peer) ?? {};
    const { diskStallLimitMs, loopStallLimitMs } = this.#options;
    return oldestPendingSyncMs >= diskStallLimitMs || longestTurnMs >= loopStallLimitMs;
  }

  /** Whether the peer's last heartbeat showed that its disk and event loop work. */
  provesLife(peer: NodeId): boolean {
    return this.livenessOf(peer) !== undefined && !this.isStalled(peer);
  }

  /** Whether the peer is transferring its leaderships to others and accepts none. */
  drains(peer: NodeId): boolean {
    return this.livenessOf(peer)?.drains === true;
  }

  /** The peer's disk level, or 0 before its first heartbeat. */
  diskLevelOf(peer: NodeId): DiskLevel {
    return this.livenessOf(peer)?.diskLevel ?? 0;
  }

  isLogFull(peer: NodeId): boolean {
    return this.livenessOf(peer)?.isLogFull === true;
  }
}
