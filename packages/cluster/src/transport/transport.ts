import {
  asRingtideError,
  type Caller,
  type Clock,
  type Connection,
  type GroupNumber,
  hasCode,
  type Logger,
  type MessageStream,
  type Metrics,
  type Net,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import { BeatBatch, decodeMessage, encodeMessage, RaftBatch } from "@ringtide/proto";
import type { Message } from "@ringtide/raft";
import { fencedError, removedError } from "../base/fenced.ts";
import {
  DATA_SERVICE,
  GROUP_PORTS,
  type GroupPort,
  HEARTBEAT_SERVICE,
  META_SERVICE,
  portOf,
} from "../base/group-port.ts";
import type { LivenessReport } from "../base/liveness-report.ts";
import { addressText, type MemberRecord, type NodeRecord } from "../base/members.ts";
import type { Peers } from "../health/peers.ts";
import { RECEIVER_KEY } from "./call-options.ts";
import { Forwarder } from "./forwarder.ts";
import { livenessFromWire, livenessToWire } from "./liveness-wire.ts";
import { Outbox } from "./outbox.ts";
import { PeerConnection } from "./peer-connection.ts";
import { type PeerCondition, PING_BYTES, PortProbe } from "./port-probe.ts";
import { fromWire, sizeOfMessage, toWire } from "./raft-wire.ts";
import { RemoteReads } from "./remote-reads.ts";

/** What the nodes know of each other's generations; see `Generations`. */
export interface PeerGenerations {
  readonly own: number;
  /** While false, all Raft messages are ignored. */
  readonly mayTakePart: boolean;
  heardOf(peer: NodeId): number;
  /**
   * Called for each heartbeat. `generation` is that of the peer, and `heardOfThis` is the latest generation of this node
   * that the peer has seen.
   */
  exchange(peer: NodeId, generation: number, heardOfThis: number): void;
}

export interface TransportOptions {
  readonly self: NodeId;
  /** Sent with each call to identify this node. */
  readonly metadata: Readonly<Record<string, string>>;
  readonly net: Net;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly connectTimeoutMs: number;
  /** See `ConnectOptions`. */
  readonly tcpTimeoutMs?: number;
  /** Scales the time after which a port counts as blocked. */
  readonly electionMinMs?: number;
  readonly maxMessageBytes: number;
  readonly maxQueuedBytesPerPeer: number;
  readonly livenessReport: () => LivenessReport;
  /** Receives the liveness reports in the peers' heartbeats. */
  readonly peers: Peers;
  readonly generations: PeerGenerations;
  readonly onMessage: (message: Message) => void;
  /** Called with the wall clock time in a peer's heartbeat. */
  readonly onWallTime: (peer: NodeId, wallMs: number) => void;
  /** Called when messages to a peer were lost on this port. */
  readonly onLoss: (peer: NodeId, port: GroupPort) => void;
  /** Called when a message of this group was dropped because the peer's queue is full. */
  readonly onRefusal: (peer: NodeId, group: GroupNumber) => void;
  /** Called when the node at a peer's address reports that this node was removed. It may not be that peer. */
  readonly onRemoved: (error: RingtideError) => void;
}

const MAX_BATCH_BYTES = 1024 * 1024;

/** A port that is in use is pinged at this interval. It grows in a large cluster, which limits each node's total rate. */
const PING_INTERVAL_MS = { min: 400, perPeer: 25 } as const;
/** All ports also get a large ping in turn, one per interval, so that a fault is found before a failover needs the port. */
const ROTATION_INTERVAL_MS = { min: 2000, perPeer: 200 } as const;
const JUMBO_EVERY_ROTATIONS = 8;

/** How often peers get heartbeats; see `HeartbeatRates`. */
export interface HeartbeatSchedule {
  readonly heartbeatMs: number;
  /** The longest time in which a peer gets no heartbeat on either port. */
  readonly longestGapMs: number;
  /** See `BeatBatch`. With 0, the port gets a heartbeat every `heartbeatMs`. */
  sparseIntervalMs(peer: NodeId, port: GroupPort): number;
}

/** The sparse interval of one peer's port. It applies only once a heartbeat has announced it. */
interface SparseInterval {
  wantedMs: number;
  announcedMs: number;
}

/** The connections to one internal port of a peer, and to the heartbeat port next to it. */
interface PortChannels {
  readonly connection: Connection;
  readonly raft: Outbox<Message>;
  readonly heartbeats: Outbox<Message>;
  readonly sparse: SparseInterval;
  readonly forwarder: Forwarder;
  readonly probe: PortProbe;
  readonly close: () => void;
}

/** The connections to one peer. Each kind of traffic has its own, so that large messages never delay heartbeats. */
interface PeerChannels {
  /** See `targetOf`. */
  readonly target: string;
  readonly ports: Readonly<Record<GroupPort, PortChannels>>;
  /**
   * For reads, on the data port. Node's HTTP/2 does not read while it cannot write, so two nodes that both send a lot
   * over one connection would deadlock.
   */
  readonly reads: Connection;
  readonly remoteReads: RemoteReads;
  /** For snapshots and repair, on the data port. */
  readonly bulk: Connection;
  readonly close: () => void;
}

/** A stream that a peer has opened. */
interface AcceptedStream {
  readonly from: NodeId;
  readonly nodeUuid: string;
  readonly kind: string;
}

const SERVICES: Readonly<Record<GroupPort, string>> = { meta: META_SERVICE, data: DATA_SERVICE };

/**
 * Carries Raft messages between nodes: appends on the meta and data ports, heartbeats and votes on the heartbeat ports.
 */
export class Transport {
  readonly #options: TransportOptions;
  readonly #peers = new Map<NodeId, PeerChannels>();
  /** The streams that peers have opened, oldest first. */
  readonly #accepted = new Map<MessageStream, AcceptedStream>();
  /** The peers that have opened a stream since the start. The internal ports refuse nodes that are too old. */
  readonly #supported = new Set<NodeId>();
  #isMisdirected: (member: MemberRecord) => boolean = () => false;
  #isClosed = false;
  readonly #malformed;
  #rotationPings = 0;
  #nextRotationMs = 0;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#malformed = options.metrics.counter({
      name: "ringtide_peer_messages_malformed_total",
      help: "Messages from peers that could not be decoded; each closed its stream",
    });
  }

  /** From now on, `setMembers` does not connect to a member while another node is known to answer at its address. */
  avoid(isMisdirected: (member: MemberRecord) => boolean): void {
    this.#isMisdirected = isMisdirected;
  }

  /** Maintains connections to exactly these members, and reconnects to those whose addresses have changed. */
  setMembers(members: readonly NodeRecord[]): void {
    if (this.#isClosed) return;
    const { self, metadata } = this.#options;
    const others = members.filter(
      (member) => member.id !== self && member.isLost !== true && !this.#isMisdirected(member),
    );
    const targets = new Map(others.map((member) => [member.id, targetOf(member)]));
    for (const [id, channels] of this.#peers) {
      if (targets.get(id) === channels.target) continue;
      this.#peers.delete(id);
      channels.close();
    }
    for (const member of others) if (!this.#peers.has(member.id)) this.#peers.set(member.id, this.#openPeer(member));
    for (const [stream, { from, nodeUuid }] of this.#accepted) {
      if (targets.has(from)) continue;
      const member = members.find(({ id }) => id === from);
      if (member !== undefined && member.isLost !== true) continue;
      this.#accepted.delete(stream);
      const evidence = { nodeUuid, senderId: self, senderUuid: metadata["ringtide-uuid"] ?? "" };
      stream.close(member === undefined ? removedError(from, evidence) : fencedError(`node ${from}`, evidence));
    }
  }

  /** Moves the long-lived streams to connections with the current key, before the peers retire the earlier one. */
  renewStreams(): void {
    for (const { ports, remoteReads } of this.#peers.values()) {
      remoteReads.renew();
      for (const { raft, heartbeats, forwarder } of Object.values(ports))
        for (const channel of [raft, heartbeats, forwarder]) channel.renew();
    }
  }

  /**
   * Queues a message. Heartbeats and votes go to the heartbeat port. Other messages are dropped until the peer's release
   * is known, because a node that was down during an upgrade may return too old to apply the entries.
   */
  send(message: Message): void {
    const channels = this.#peers.get(message.to)?.ports[portOf(message.group)];
    if (channels === undefined) return;
    if (isHeartbeat(message)) channels.heartbeats.send(message);
    else if (this.#supported.has(message.to)) {
      channels.raft.send(message);
      // No quorum depends on a port with sparse heartbeats, and the meta leader has one for each learner.
      if (channels.sparse.wantedMs === 0) channels.probe.request(PING_BYTES.empty);
    }
  }

  /** Whether appends of this group are still waiting to be sent to the peer. */
  isSending(peer: NodeId, group: GroupNumber): boolean {
    return this.#peers.get(peer)?.ports[portOf(group)].raft.isSending(group) ?? false;
  }

  readConnection(peer: NodeId): Connection {
    return this.#use(peer, "data", PING_BYTES.full).reads;
  }

  remoteReads(peer: NodeId): RemoteReads {
    return this.#use(peer, "data", PING_BYTES.full).remoteReads;
  }

  /** The connection for snapshots and repair. */
  bulkConnection(peer: NodeId): Connection {
    return this.#use(peer, "data", PING_BYTES.full).bulk;
  }

  metaConnection(peer: NodeId): Connection {
    return this.#use(peer, "meta", PING_BYTES.empty).ports.meta.connection;
  }

  /** The meta connection, without a ping: status requests go to all nodes, and no write or query waits for them. */
  statusConnection(peer: NodeId): Connection {
    return this.#require(peer).ports.meta.connection;
  }

  forwarder(peer: NodeId, group: GroupNumber): Forwarder {
    return this.#use(peer, portOf(group), PING_BYTES.empty).ports[portOf(group)].forwarder;
  }

  /**
   * Returns a peer's connections, and requests a ping of the port. An empty ping is enough for traffic on the ping's own
   * connection, because a lost packet also blocks everything behind it.
   */
  #use(peer: NodeId, port: GroupPort, pingBytes: number): PeerChannels {
    const channels = this.#require(peer);
    channels.ports[port].probe.request(pingBytes);
    return channels;
  }

  #require(peer: NodeId): PeerChannels {
    const channels = this.#peers.get(peer);
    if (channels === undefined)
      throw new RingtideError("NET_UNREACHABLE", `node ${this.#options.self} has no address for node ${peer}`);
    return channels;
  }

  /**
   * Fails the group's requests that are pending on any node but the new leader, since they would get no response. Their
   * outcome is unknown.
   */
  leaderChanged(group: GroupNumber, leader: NodeId): void {
    if (leader === 0) return;
    for (const [peer, { ports }] of this.#peers) if (peer !== leader) ports[portOf(group)].forwarder.failGroup(group);
  }

  /** See `Forwarder.abandon`. */
  abandonForwards(peer: NodeId, port: GroupPort, hasAlternative: (group: GroupNumber) => boolean): void {
    this.#peers.get(peer)?.ports[port].forwarder.abandon(hasAlternative);
  }

  /** Sends an empty heartbeat on each peer port where one is due. Quiescent groups rely on these. */
  heartbeatIfSilent(schedule: HeartbeatSchedule): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [peer, { ports }] of this.#peers) {
      for (const port of GROUP_PORTS) {
        const { heartbeats, sparse } = ports[port];
        sparse.wantedMs = schedule.sparseIntervalMs(peer, port);
        const intervalMs = Math.max(schedule.heartbeatMs, 2 * Math.min(sparse.wantedMs, sparse.announcedMs));
        if (heartbeats.lastSentMs <= nowMs - intervalMs) heartbeats.sendEmpty();
      }
      // Sparse heartbeats alternate between the ports, because a firewall may block only one of them.
      const meta = ports.meta.heartbeats;
      const data = ports.data.heartbeats;
      if (Math.max(meta.lastSentMs, data.lastSentMs) <= nowMs - schedule.longestGapMs)
        (meta.lastSentMs < data.lastSentMs ? meta : data).sendEmpty();
    }
  }

  #openPeer(member: MemberRecord): PeerChannels {
    const { dataPort } = member.addresses;
    const ports = { meta: this.#openPort(member, "meta"), data: this.#openPort(member, "data") };
    const reads = this.#connect(member, DATA_SERVICE, dataPort);
    const remoteReads = new RemoteReads(reads);
    const bulk = this.#connect(member, DATA_SERVICE, dataPort);
    const close = () => {
      for (const channel of [ports.meta, ports.data, remoteReads, reads, bulk]) channel.close();
    };
    return { target: targetOf(member), ports, reads, remoteReads, bulk, close };
  }

  #connect({ id, uuid, addresses: { host } }: MemberRecord, service: string, port: number): Connection {
    const { net, maxMessageBytes, connectTimeoutMs, tcpTimeoutMs } = this.#options;
    const metadata = { ...this.#options.metadata, [RECEIVER_KEY]: uuid };
    const options = { service, metadata, maxMessageBytes, connectTimeoutMs, tcpTimeoutMs };
    return new PeerConnection(id, () => net.connect({ host, port }, options));
  }

  #openPort(member: MemberRecord, port: GroupPort): PortChannels {
    const { clock, peers } = this.#options;
    const number = port === "meta" ? member.addresses.metaPort : member.addresses.dataPort;
    const connection = this.#connect(member, SERVICES[port], number);
    const heartbeatConnection = this.#connect(member, HEARTBEAT_SERVICE, number + 1);
    const probe = new PortProbe({
      connection,
      connect: () => this.#connect(member, SERVICES[port], number),
      clock,
      timeouts: this.#options,
      onChange: (state) => peers.links.setConnection(member.id, port, state),
    });
    const sparse: SparseInterval = { wantedMs: 0, announcedMs: 0 };
    const encodeHeartbeats = (batch: readonly Message[]): Uint8Array => {
      sparse.announcedMs = sparse.wantedMs;
      return this.#encodeHeartbeats(member.id, batch, sparse.announcedMs);
    };
    const channels = {
      probe,
      raft: this.#outbox(member, port, connection, "Raft", encodeRaftBatch, (error) => probe.streamEnded(error)),
      heartbeats: this.#outbox(member, port, heartbeatConnection, "Beats", encodeHeartbeats, () => {
        // The announcement may have been lost, or the peer may have restarted.
        sparse.announcedMs = 0;
      }),
      forwarder: new Forwarder(() => connection.duplex("Forward"), clock),
    };
    const close = () => {
      for (const channel of [...Object.values(channels), connection, heartbeatConnection]) channel.close();
    };
    return { ...channels, sparse, connection, close };
  }

  #outbox(
    { id: peer }: MemberRecord,
    port: GroupPort,
    connection: Connection,
    method: string,
    encode: (batch: readonly Message[]) => Uint8Array,
    onEnd?: (error: Error | undefined) => void,
  ): Outbox<Message> {
    const { clock, logger, maxQueuedBytesPerPeer, onLoss, onRefusal, onRemoved } = this.#options;
    return new Outbox<Message>({
      open: () => connection.duplex(method),
      encode,
      sizeOf: sizeOfMessage,
      groupOf: ({ group }) => group,
      mayWait: isForLaggard,
      maxBatchBytes: MAX_BATCH_BYTES,
      maxQueuedBytes: maxQueuedBytesPerPeer,
      onLoss: (error) => {
        onEnd?.(error);
        if (hasCode(error, "NODE_REMOVED")) onRemoved(error);
        onLoss(peer, port);
      },
      onRefusal: ({ group }) => onRefusal(peer, group),
      clock,
      logger: logger.child({ peer, link: `${port} ${method}` }),
    });
  }

  #encodeHeartbeats(to: NodeId, batch: readonly Message[], sparseIntervalMs: number): Uint8Array {
    const { generations, livenessReport, peers } = this.#options;
    const { sentMs, echoMs } = peers.roundTrips.timesFor(to);
    return encodeMessage(BeatBatch, {
      ...livenessToWire(livenessReport()),
      messages: batch.map(toWire),
      sentMs,
      echoMs,
      sparseIntervalMs,
      wallMs: Math.max(0, this.#options.clock.wallMs()),
      age: generations.own,
      heardAge: generations.heardOf(to),
      receiver: to,
    });
  }

  /** Serves the Raft stream of a peer at one port. */
  acceptRaft(stream: MessageStream, from: NodeId, caller: Caller, port: GroupPort): void {
    this.#accept(stream, from, `${port} raft ${from}`, caller, (bytes) => {
      const { messages } = decodeMessage(RaftBatch, bytes, "raft batch");
      if (!this.#options.generations.mayTakePart) return;
      for (const wire of messages) this.#deliver(fromWire(wire), from);
    });
  }

  /** Serves the heartbeat stream of a peer at one port. */
  acceptHeartbeats(stream: MessageStream, from: NodeId, caller: Caller, port: GroupPort): void {
    this.#accept(stream, from, `${port} heartbeats ${from}`, caller, (bytes) => {
      const { peers, onWallTime, generations } = this.#options;
      const batch = decodeMessage(BeatBatch, bytes, "heartbeat batch");
      generations.exchange(from, batch.age, batch.heardAge);
      if (!generations.mayTakePart) return;
      peers.heard(from, port, livenessFromWire(batch), batch.sparseIntervalMs);
      const roundTripMs = peers.roundTrips.heard(from, batch);
      this.#checkPorts(from, { roundTripMs, drains: batch.drains });
      if (batch.wallMs > 0) onWallTime(from, batch.wallMs);
      for (const wire of batch.messages) this.#deliver(fromWire(wire), from);
    });
  }

  /** Keeps a stream open to every peer that is heard, so that a blocked port is found before a failover needs it. */
  #checkPorts(peer: NodeId, condition: PeerCondition): void {
    const ports = this.#peers.get(peer)?.ports;
    if (ports === undefined) return;
    this.#rotatePings();
    const intervalMs = Math.max(PING_INTERVAL_MS.min, this.#peers.size * PING_INTERVAL_MS.perPeer);
    for (const port of GROUP_PORTS) {
      const { raft, probe } = ports[port];
      raft.keepOpen();
      if (this.#options.peers.links.takeProbeRequest(peer, port)) probe.request(PING_BYTES.jumbo);
      probe.heard(condition, intervalMs);
    }
  }

  #rotatePings(): void {
    const { clock, self } = this.#options;
    if (clock.monotonicMs() < this.#nextRotationMs) return;
    const intervalMs = Math.max(ROTATION_INTERVAL_MS.min, this.#peers.size * ROTATION_INTERVAL_MS.perPeer);
    this.#nextRotationMs = clock.monotonicMs() + intervalMs;
    const probes = GROUP_PORTS.flatMap((port) => Array.from(this.#peers.values(), ({ ports }) => ports[port].probe));
    // The offset keeps nodes that start together from pinging the same peer.
    const turn = self + this.#rotationPings++;
    const isJumbo = Math.floor(turn / probes.length) % JUMBO_EVERY_ROTATIONS === 1;
    probes[turn % probes.length]?.request(isJumbo ? PING_BYTES.jumbo : PING_BYTES.full);
  }

  #deliver(message: Message, from: NodeId): void {
    if (message.from !== from || message.to !== this.#options.self) {
      throw new RingtideError("FRAME_MALFORMED", `node ${from} sent a message from ${message.from} to ${message.to}`);
    }
    // Heartbeats and votes would let a node win and keep a leadership although it cannot replicate entries.
    if (this.#peers.get(from)?.ports[portOf(message.group)].probe.isBlocked === true) return;
    this.#options.onMessage(message);
  }

  /**
   * Serves a peer's stream, and closes its earlier stream of the same kind. Unread messages on that one may come from a
   * dead process whose log has since been damaged, so their acknowledgments must not count.
   */
  #accept(
    stream: MessageStream,
    from: NodeId,
    kind: string,
    caller: Caller,
    handle: (bytes: Uint8Array) => void,
  ): void {
    this.#peerIsThere(from);
    this.#accepted.set(stream, { from, nodeUuid: caller.metadata["ringtide-uuid"] ?? "", kind });
    this.#supported.add(from);
    this.#closeEarlier(stream, kind);
    stream.onMessage((bytes) => {
      if (!this.#accepted.has(stream)) return;
      try {
        handle(bytes);
      } catch (error) {
        const known = asRingtideError(error);
        this.#malformed.add(1);
        this.#options.logger.warn("closed a peer's stream", {
          code: known.code,
          remote: caller.remote,
          reason: known.message,
        });
        stream.close(known);
      }
    });
    stream.onClose(() => this.#accepted.delete(stream));
  }

  #closeEarlier(newer: MessageStream, kind: string): void {
    for (const [stream, accepted] of this.#accepted) {
      if (stream === newer) return;
      if (accepted.kind !== kind) continue;
      this.#accepted.delete(stream);
      stream.close(new RingtideError("NET_CLOSED", "the stream was replaced by a newer one from the same node"));
    }
  }

  /** Ends the reconnect backoff for a node that has returned, because it is waiting to hear from its leaders. */
  #peerIsThere(peer: NodeId): void {
    const ports = this.#peers.get(peer)?.ports;
    for (const channels of [ports?.meta, ports?.data]) {
      channels?.raft.peerIsThere();
      channels?.heartbeats.peerIsThere();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const channels of this.#peers.values()) channels.close();
  }
}

/** What the connections to a member depend on. A forced meta group can give an id to another node. */
function targetOf({ uuid, addresses }: MemberRecord): string {
  return `${uuid} ${addressText(addresses)}`;
}

function isHeartbeat(message: Message): boolean {
  switch (message.type) {
    case "heartbeat":
    case "heartbeatResponse":
    case "vote":
    case "voteResponse":
      return true;
    case "append":
    case "appendResponse":
    case "timeoutNow":
    case "snapshot":
      return false;
  }
}

/**
 * Whether the message carries entries of a data group to a follower that the last commit did not need. The faster
 * followers will most likely commit these entries too, so this one may get several rounds in one batch, which saves it
 * messages and syncs. If a faster follower stalls, this one overtakes it and they swap roles.
 */
export function isForLaggard(message: Message): boolean {
  if (message.type !== "append" || message.entries.length === 0 || portOf(message.group) === "meta") return false;
  const { acknowledged = 0, commit } = message;
  // A new leader has no acknowledgments yet, and waits for all followers.
  return acknowledged > 0 && acknowledged < commit;
}

function encodeRaftBatch(batch: readonly Message[]): Uint8Array {
  return encodeMessage(RaftBatch, { messages: batch.map(toWire) });
}
