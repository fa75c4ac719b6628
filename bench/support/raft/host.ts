import { crc32 } from "node:zlib";
import {
  type Applied,
  type GroupRequest,
  GroupTicker,
  groupShares,
  NEWEST_CLUSTER_VERSION,
  NodeHealth,
  openCore,
  Peers,
  RaftGroup,
  Transport,
  TurnQueue,
} from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import { createDisk, createLogger, createMetrics, systemClock, systemRandom } from "@ringtide/common/node";
import { type Entry, EntryKind } from "@ringtide/raft";
import { RaftLog } from "@ringtide/raftlog";
import { createNet } from "@ringtide/rpc";
import { NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { CountingNet } from "./counting-net.ts";
import { MAX_MESSAGE_BYTES, openPeerServices } from "./peer-services.ts";
import { groupNumbers, type NodeReport, type NodeStart, raftOptions } from "./settings.ts";

/** The host stores only the log. */
const NO_STORAGE = {
  memtableCloseBytes: 0,
  memtableBudgetBytes: 0,
  logCacheBytes: 32 * 1024 * 1024,
  diskReserveBytes: 0,
};

/** A trivial state machine. Its digest shows whether the replicas applied the same entries. */
class DigestMachine {
  readonly isFull = false;
  readonly isFullForLeader = false;
  readonly isSplitting = false;
  applied = 0;
  digest = 0;

  apply(entry: Entry) {
    if (entry.kind === EntryKind.PHYSICAL_PLAN) {
      this.applied++;
      this.digest = crc32(entry.payload, this.digest);
    }
    return { ok: true, affected: 1 } as const;
  }
}

interface HostGroup {
  readonly raft: RaftGroup;
  readonly machine: DigestMachine;
}

type Options = ReturnType<typeof raftOptions>;
type HostPorts = Awaited<ReturnType<typeof openPorts>>;

async function openPorts({ directory }: NodeStart, options: Options) {
  const logger = createLogger({ level: "info", destination: "stdout", sync: false });
  const base = { clock: systemClock, random: systemRandom, disk: createDisk(), logger, metrics: createMetrics() };
  const onFailure = (error: Error) => {
    logger.fatal("log failed; stopping the node", { reason: error.message });
    process.exit(1);
  };
  const log = await RaftLog.open({ ...base, ...options, directory: `${directory}/log`, onFailure });
  return { ...base, log, net: new CountingNet(createNet(base)) };
}

/** The parts of a node that Raft needs, without storage: the real log, cores, groups, tick, transport and network. */
export class RaftHost {
  readonly #start: NodeStart;
  readonly #options: Options;
  readonly #ports: HostPorts;
  readonly #groups = new Map<number, HostGroup>();
  readonly #health: NodeHealth;
  readonly #peers: Peers;
  readonly #transport: Transport;
  readonly #turns: TurnQueue;
  #messages = 0;

  private constructor(start: NodeStart, options: Options, ports: HostPorts) {
    this.#start = start;
    this.#options = options;
    this.#ports = ports;
    this.#turns = new TurnQueue(ports.clock);
    this.#health = new NodeHealth({
      ...ports,
      syncs: { oldestPendingMs: () => 0, medianSyncMs: () => undefined },
      diskWatch: { level: 0, isLogFull: () => false, rejectedTenant: undefined },
      tickMs: options.tickMs,
      encoderVersion: NEWEST_ENCODER_VERSION,
      clusterVersion: NEWEST_CLUSTER_VERSION,
    });
    this.#peers = new Peers({ ...options, ...ports, self: start.self });
    this.#transport = new Transport({
      ...ports,
      self: start.self,
      metadata: { "ringtide-node": String(start.self) },
      generations: { own: 0, mayTakePart: true, heardOf: () => 0, exchange: () => undefined },
      net: ports.net.port,
      connectTimeoutMs: options.connectTimeoutMs,
      maxMessageBytes: MAX_MESSAGE_BYTES,
      maxQueuedBytesPerPeer: options.maxEntryBytes * 4,
      peers: this.#peers,
      livenessReport: () => this.#health.liveness(),
      onWallTime: () => undefined,
      onMessage: (message) => this.#groups.get(message.group)?.raft.step(message),
      onLoss: (peer, port) => this.#eachDataGroup(port, (raft) => raft.reportUnreachable(peer)),
      onRefusal: (peer, group) => this.#groups.get(group)?.raft.reportUnreachable(peer),
      onRemoved: () => undefined,
    });
    this.#transport.setMembers(start.members);
  }

  static async open(start: NodeStart): Promise<RaftHost> {
    const options = raftOptions(start.flags);
    const host = new RaftHost(start, options, await openPorts(start, options));
    for (const group of groupNumbers(start.groups)) await host.#openGroup(group);
    await host.#openPeerServices();
    host.#startTicking();
    return host;
  }

  /** All hosted groups are data groups, so events on meta connections are ignored. */
  #eachDataGroup(port: "meta" | "data", act: (raft: RaftGroup) => void): void {
    if (port === "data") for (const { raft } of this.#groups.values()) act(raft);
  }

  async #openGroup(group: number): Promise<void> {
    const { self, members } = this.#start;
    const ports = this.#ports;
    const shares = groupShares({ ...this.#options, ...NO_STORAGE }, this.#start.groups);
    const core = await openCore({ options: { ...this.#options, ports }, self, log: ports.log }, group, shares, {
      checkpointIndex: 0,
      checkpointTerm: 0,
      configuration: { voters: members.map(({ id }) => id), votersOutgoing: [], learners: [] },
      priority: members[group % members.length]?.id === self ? 0 : 1,
      commitNoticeTicks: 1,
    });
    const machine = new DigestMachine();
    const raft = new RaftGroup({
      ...ports,
      group,
      core,
      machine,
      turns: this.#turns,
      refusalGraceBytes: 0,
      onFatal: (error) => {
        throw error;
      },
      transport: {
        send: (message) => {
          this.#messages++;
          this.#transport.send(message);
        },
        isSending: (peer) => this.#transport.isSending(peer, group),
        leaderChanged: (changed, leader) => this.#transport.leaderChanged(changed, leader),
      },
      snapshotToOffer: () => undefined,
      onSnapshotOffer: () => undefined,
    });
    this.#groups.set(group, { raft, machine });
  }

  async #openPeerServices(): Promise<void> {
    const { self, members } = this.#start;
    const { maxConnections, writeTimeoutMs } = this.#options;
    const own = members.find(({ id }) => id === self);
    if (own === undefined) throw new Error(`node ${self} is not a member`);
    const serve = async ({ group, session, sequence, payload }: GroupRequest): Promise<Applied> => {
      const found = this.#groups.get(group);
      if (found === undefined) throw new RingtideError("NOT_LEADER", `this node does not host group ${group}`);
      return found.raft.propose({ kind: EntryKind.PHYSICAL_PLAN, session, sequence, payload }, writeTimeoutMs);
    };
    await openPeerServices(this.#ports.net.port, own.addresses, maxConnections, this.#transport, serve);
  }

  #startTicking(): void {
    const { self, members } = this.#start;
    new GroupTicker({
      ...this.#ports,
      pace: this.#options,
      others: () => members.map(({ id }) => id).filter((id) => id !== self),
      isInLeaderSite: () => true,
      peers: this.#peers,
      transport: this.#transport,
      health: this.#health,
      replicas: { [Symbol.iterator]: () => this.#groups.values() },
      onSilence: (peer, port) => this.#eachDataGroup(port, (raft) => raft.wake(peer)),
      tickGroups: () => {
        for (const { raft } of this.#groups.values()) if (!raft.isQuiet) raft.tick();
      },
    }).start();
  }

  report(): NodeReport {
    const sum = { leads: 0, quiet: 0, applied: 0, digest: 0, terms: 0 };
    for (const { raft, machine } of this.#groups.values()) {
      const { leaderReady, quiet, term } = raft.status();
      if (leaderReady) sum.leads++;
      if (quiet) sum.quiet++;
      sum.terms += term;
      sum.applied += machine.applied;
      sum.digest = (sum.digest + machine.digest) % 2 ** 32;
    }
    return { ...sum, messages: this.#messages, packets: this.#ports.net.writes };
  }
}
