import type { Logger, NodeId } from "@ringtide/common";
import { type BlockCause, GROUP_PORTS, type GroupPort } from "../base/group-port.ts";
import type { LinkReport } from "../base/liveness-report.ts";
import { areSame } from "../base/members.ts";
import type { BrokenLink } from "../base/status.ts";

export interface LinksOptions {
  readonly self: NodeId;
  readonly logger: Logger;
  readonly heartbeatMs: number;
  readonly electionMinMs: number;
}

/** This node's link to one peer on one port. The times are on the clock of `Links`. */
interface Link {
  heardAtMs: number;
  /** What the last heartbeat announced; see `BeatBatch`. */
  sparseIntervalMs: number;
  /** Since when the connection for entries and writes has been lost. Heartbeats have a connection of their own. */
  disconnectedSinceMs?: number | undefined;
  /** Why that connection fails, if it did so while heartbeats arrived. */
  blockCause?: BlockCause | undefined;
  /** Another link of this node or of the peer has failed, so this one may have the same fault. */
  needsProbe?: boolean;
  /** Since when the peer has been reporting that it does not hear this node. */
  reportedSinceMs?: number | undefined;
  isBroken: boolean;
  /** Since when the observations have contradicted `isBroken`. */
  contradictedSinceMs?: number | undefined;
}

/** A report counts after this many heartbeat intervals, because it may be about a pause of this node that is over. */
const REPORT_HEARTBEATS = 2;
/** The connections of a node that was down return one by one, so its links are judged this many times later. */
const RECONNECT_FACTOR = 5;

const BLOCK_TEXTS: Readonly<Record<BlockCause, string>> = {
  port: "connections to its port fail; check the firewall",
  mtu: "large packets to or from it are lost; check the MTU",
  handshake: "connections to its port stall during the handshake; check the MTU",
};

/**
 * Tracks which peers this node can exchange messages with. A link is *broken* if its ends cannot, while a third node
 * reaches both. That tells a network fault from a node that is down.
 *
 * Time advances only by `tick`, so a pause of this node is not mistaken for the silence of the others.
 */
export class Links {
  readonly #options: LinksOptions;
  /** After this silence, a peer is reported as unheard. After twice as long, it is unreachable. */
  readonly #unheardAfterMs: number;
  readonly #links = { meta: new Map<NodeId, Link>(), data: new Map<NodeId, Link>() };
  readonly #reports = new Map<NodeId, LinkReport | undefined>();
  #own: LinkReport = { meta: { unheard: [], broken: [] }, data: { unheard: [], broken: [] } };
  #others: readonly NodeId[] = [];
  #nowMs = 0;
  #unheardChangedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: LinksOptions) {
    this.#options = options;
    this.#unheardAfterMs = Math.max(options.electionMinMs / 2, 3 * options.heartbeatMs);
  }

  #linkTo(peer: NodeId, port: GroupPort): Link {
    let link = this.#links[port].get(peer);
    if (link === undefined) {
      link = { heardAtMs: this.#nowMs, sparseIntervalMs: 0, isBroken: false };
      this.#links[port].set(peer, link);
    }
    return link;
  }

  #elapsedMs(sinceMs: number | undefined): number {
    return sinceMs === undefined ? 0 : this.#nowMs - sinceMs;
  }

  /** Records a heartbeat. */
  heard(peer: NodeId, port: GroupPort, report: LinkReport | undefined, sparseIntervalMs: number): void {
    const arrivedOn = this.#linkTo(peer, port);
    arrivedOn.heardAtMs = this.#nowMs;
    arrivedOn.sparseIntervalMs = sparseIntervalMs;
    const before = this.#reports.get(peer);
    this.#reports.set(peer, report);
    for (const reported of GROUP_PORTS) {
      for (const other of report?.[reported].broken ?? [])
        if (before?.[reported].broken.includes(other) !== true) this.#requestProbes([peer, other]);
      const link = this.#linkTo(peer, reported);
      if (report?.[reported].unheard.includes(this.#options.self)) link.reportedSinceMs ??= this.#nowMs;
      else link.reportedSinceMs = undefined;
    }
  }

  /** Records the state of the connection for entries and writes. A firewall may block it and let heartbeats pass. */
  setConnection(peer: NodeId, port: GroupPort, state: "connected" | "lost" | BlockCause): void {
    const { logger } = this.#options;
    const link = this.#linkTo(peer, port);
    if (state === "lost") link.disconnectedSinceMs ??= this.#nowMs;
    else if (state === "connected") {
      if (link.blockCause !== undefined) logger.info("a peer's port is no longer blocked", { peer, port });
      link.disconnectedSinceMs = undefined;
      link.blockCause = undefined;
    } else if (state !== link.blockCause) {
      logger.warn(`a peer's heartbeats arrive, but ${BLOCK_TEXTS[state]}`, { peer, port });
      link.blockCause = state;
      // The probe has already waited, so the peer is unreachable at once.
      const sinceMs = this.#nowMs - 2 * this.#unheardAfterMs;
      link.disconnectedSinceMs = Math.min(link.disconnectedSinceMs ?? sinceMs, sinceMs);
      this.#requestProbes(this.#others);
    }
  }

  #requestProbes(nodes: readonly NodeId[]): void {
    for (const node of nodes.filter((each) => this.#others.includes(each)))
      for (const port of GROUP_PORTS) this.#linkTo(node, port).needsProbe = true;
  }

  /** Returns true once after another link of either end has failed. */
  takeProbeRequest(peer: NodeId, port: GroupPort): boolean {
    const link = this.#linkTo(peer, port);
    const { needsProbe = false } = link;
    link.needsProbe = false;
    return needsProbe;
  }

  /** How long a node has sent no heartbeat on either port. */
  silentMs(node: NodeId): number {
    if (node === this.#options.self) return 0;
    return this.#elapsedMs(Math.max(this.#linkTo(node, "meta").heardAtMs, this.#linkTo(node, "data").heardAtMs));
  }

  /**
   * Takes the time since a peer's last heartbeat on this port and on either port. Returns the silence after which a
   * heartbeat at the full rate would be equally overdue, so that the same limits apply to all peers.
   */
  discountSparse(peer: NodeId, port: GroupPort, onPortMs: number, onEitherMs: number): number {
    const { sparseIntervalMs } = this.#linkTo(peer, port);
    if (sparseIntervalMs === 0) return onPortMs;
    const overdueMs = Math.max(onPortMs - 2 * sparseIntervalMs, onEitherMs - sparseIntervalMs);
    return Math.max(0, overdueMs + this.#options.heartbeatMs);
  }

  #unheardMs(peer: NodeId, port: GroupPort): number {
    const { heardAtMs, disconnectedSinceMs } = this.#linkTo(peer, port);
    const silentMs = this.discountSparse(peer, port, this.#elapsedMs(heardAtMs), this.silentMs(peer));
    return Math.max(silentMs, this.#elapsedMs(disconnectedSinceMs));
  }

  /** Whether this node or the peer reports that it does not hear the other on some port. */
  isSuspect(peer: NodeId): boolean {
    return GROUP_PORTS.some(
      (port) => this.#own[port].unheard.includes(peer) || this.#linkTo(peer, port).reportedSinceMs !== undefined,
    );
  }

  /** Whether this node has just begun or ceased to hear some peer. */
  get hasRecentChange(): boolean {
    return this.#elapsedMs(this.#unheardChangedAtMs) < this.#unheardAfterMs;
  }

  /** How long no messages have arrived in at least one direction between this node and another. */
  unreachableMs(node: NodeId, port: GroupPort): number {
    if (node === this.#options.self) return 0;
    const link = this.#linkTo(node, port);
    if (link.reportedSinceMs === undefined) return this.#unheardMs(node, port);
    return Math.max(this.#unheardMs(node, port), this.#unheardAfterMs + this.#elapsedMs(link.reportedSinceMs));
  }

  /** Whether this node and another hear each other. */
  reaches(node: NodeId, port: GroupPort): boolean {
    return this.unreachableMs(node, port) < 2 * this.#unheardAfterMs;
  }

  /** The nodes that a peer says it does not hear, if this node is one of them. Otherwise undefined. */
  unheardWithSelfBy(peer: NodeId, port: GroupPort): readonly NodeId[] | undefined {
    const reportedMs = this.#elapsedMs(this.#linkTo(peer, port).reportedSinceMs);
    if (reportedMs < REPORT_HEARTBEATS * this.#options.heartbeatMs) return undefined;
    return this.#reports.get(peer)?.[port].unheard;
  }

  /** The number of broken links that a node reports. Each node judges only its own, so all nodes get the same count. */
  brokenCountOf(node: NodeId, port: GroupPort): number {
    const report = node === this.#options.self ? this.#own : this.#reports.get(node);
    return report?.[port].broken.length ?? 0;
  }

  /** What this node's heartbeats say about its links. */
  get report(): LinkReport {
    return this.#own;
  }

  /** The peers that this node has not heard on some port for so long that they are unreachable. */
  get unheard(): readonly NodeId[] {
    return this.#others.filter((peer) =>
      GROUP_PORTS.some((port) => this.#unheardMs(peer, port) >= 2 * this.#unheardAfterMs),
    );
  }

  /**
   * The broken links of this node, each in the direction that it knows to have failed. A blocked port counts even
   * without a third node, because the heartbeats show that the peer is running.
   */
  get broken(): readonly BrokenLink[] {
    const { self } = this.#options;
    return GROUP_PORTS.flatMap((port) =>
      this.#others.flatMap((peer): BrokenLink | BrokenLink[] => {
        const { heardAtMs, blockCause, isBroken } = this.#linkTo(peer, port);
        const isHeard = this.#elapsedMs(heardAtMs) < this.#unheardAfterMs;
        if (isHeard && blockCause !== undefined) return { from: self, to: peer, port, cause: blockCause };
        if (!isBroken) return [];
        return isHeard ? { from: self, to: peer, port } : { from: peer, to: self, port };
      }),
    );
  }

  /** `others` are the other members of the cluster. */
  tick(tickMs: number, others: readonly NodeId[]): void {
    this.#nowMs += tickMs;
    this.#others = others;
    this.#own = { meta: this.#judgePort("meta"), data: this.#judgePort("data") };
  }

  #judgePort(port: GroupPort): LinkReport[GroupPort] {
    const unheard: NodeId[] = [];
    const broken: NodeId[] = [];
    for (const peer of this.#others) {
      const link = this.#linkTo(peer, port);
      if (this.#unheardMs(peer, port) >= this.#unheardAfterMs) unheard.push(peer);
      this.#judgeLink(link, peer, port);
      if (link.isBroken) broken.push(peer);
    }
    if (!areSame(unheard, this.#own[port].unheard)) this.#unheardChangedAtMs = this.#nowMs;
    return { unheard, broken };
  }

  #judgeLink(link: Link, peer: NodeId, port: GroupPort): void {
    const isReached = this.reaches(peer, port);
    const isBroken = !isReached && this.#isReachedByThird(peer, port);
    if (isBroken === link.isBroken) link.contradictedSinceMs = undefined;
    else link.contradictedSinceMs ??= this.#nowMs;
    // The nodes learn one after the other that a peer has stopped or returned, and a third node's heartbeat may be late.
    const contradictedMs = this.#elapsedMs(link.contradictedSinceMs);
    const reconnectMs = RECONNECT_FACTOR * this.#unheardAfterMs;
    const isReturning = isBroken && this.unreachableMs(peer, port) - contradictedMs > 2 * reconnectMs;
    if (contradictedMs < (isReturning ? reconnectMs : this.#unheardAfterMs)) return;
    link.isBroken = isBroken;
    link.contradictedSinceMs = undefined;
    const { logger } = this.#options;
    if (isBroken) logger.warn("the link to a peer is broken, although other nodes reach that peer", { peer, port });
    else if (isReached) logger.info("the link to a peer works again", { peer, port });
  }

  #isReachedByThird(peer: NodeId, port: GroupPort): boolean {
    const isHeard = this.silentMs(peer) < this.#unheardAfterMs;
    const unheardByPeer = isHeard ? this.#reports.get(peer)?.[port].unheard : undefined;
    return this.#others.some(
      (third) =>
        this.unreachableMs(third, port) < this.#unheardAfterMs &&
        this.#reports.get(third)?.[port].unheard.includes(peer) === false &&
        unheardByPeer?.includes(third) !== true,
    );
  }
}
