import { asRingtideError, type Kv, type NodeId, RingtideError } from "@ringtide/common";
import type { RaftLog } from "@ringtide/raftlog";
import { isFencedError } from "../base/fenced.ts";
import type { FormationRecord } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import type { DataDisks } from "../disks/data-disks.ts";
import type { Generations } from "../formation/generations.ts";
import type { IdentityFile } from "../formation/identity.ts";
import type { Keyring } from "../formation/keyring.ts";
import { provesRemoval } from "../formation/meet.ts";
import { ownFenceError, recordOwnFence } from "../formation/own-fence.ts";
import { Replicas } from "../group/replicas.ts";
import { TurnQueue } from "../group/turn-queue.ts";
import { Absences } from "../health/absences.ts";
import { ClusterTime } from "../health/cluster-time.ts";
import type { DiskWatch, SyncWatch } from "../health/disk-watch.ts";
import { ExportPrograms } from "../health/export-programs.ts";
import { MessageBatches } from "../health/message-batches.ts";
import { NodeHealth } from "../health/node-health.ts";
import { NodeSeries } from "../health/node-series.ts";
import { Peers } from "../health/peers.ts";
import { ReplicaHealth } from "../health/replica-health.ts";
import { SourceContacts } from "../health/source-contacts.ts";
import { SyncClientErrors } from "../health/sync-client-errors.ts";
import type { TimeFile } from "../health/time-file.ts";
import { callMetadata, MAX_MESSAGE_BYTES } from "../transport/call-options.ts";
import { type PeerGenerations, Transport } from "../transport/transport.ts";
import { Membership } from "./membership.ts";
import { ReplicaFiles, type StateGuard } from "./replica-files.ts";

/** The stores and the identity that a node has once its cluster has formed. */
export interface ClusterStart {
  readonly options: ClusterOptions;
  readonly record: FormationRecord;
  readonly self: NodeId;
  readonly identity: IdentityFile;
  readonly keyring: Keyring;
  readonly disks: DataDisks;
  readonly generations: Generations;
  readonly timeFile: TimeFile;
  readonly kv: Kv;
  readonly log: RaftLog;
  readonly diskWatch: DiskWatch;
  readonly syncs: SyncWatch;
}

/** Creates what a node needs before it opens a replica: health checks, the transport, and file transfer. */
export function createServices(
  { options, record, self, identity, disks, generations, timeFile, log, diskWatch, syncs }: ClusterStart,
  guard: StateGuard,
) {
  const { ports, maxEntryBytes } = options;
  const membership = new Membership(self, identity);
  const health = new NodeHealth({
    ...options,
    ...ports,
    log,
    syncs,
    diskWatch,
    heldVersion: () => options.heldVersion,
  });
  const peers = new Peers({ ...options, ...ports, self });
  const clocks = (): readonly NodeId[] => membersWithClocks(self, membership, peers);
  const absences = new Absences({ self, options, peers, clock: ports.clock, members: () => membership.list });
  const replicaHealth = new ReplicaHealth(self, peers);
  const replicas = new Replicas(self, peers);
  const metaVoters = (): readonly NodeId[] => replicas.metaVoters;
  const time = new ClusterTime({ ...options, ...ports, self, members: clocks, metaVoters, file: timeFile });
  const series = new NodeSeries({ ...ports, self, options, peers, replicas });
  const onRemoved = removal(options, identity, replicas);
  const transport = new Transport({
    ...options,
    ...ports,
    get connectTimeoutMs() {
      return options.connectTimeoutMs;
    },
    self,
    // A distant follower may have a longer round trip than a short election timeout.
    get tcpTimeoutMs() {
      return Math.max(options.electionMaxMs, options.connectTimeoutMs / 10);
    },
    metadata: callMetadata(record.clusterUuid, self, identity.now.nodeUuid, options),
    maxMessageBytes: MAX_MESSAGE_BYTES,
    maxQueuedBytesPerPeer: maxEntryBytes * 4,
    peers,
    livenessReport: () => ({
      ...health.liveness(),
      unfitReasons: replicaHealth.own,
      seriesLimit: series.report,
      links: peers.links.report,
      speed: peers.speed.report,
      time: time.report,
    }),
    onWallTime: (peer, wallMs) => time.heard(peer, wallMs, peers.livenessOf(peer)?.time),
    generations: generationsOfPeers(generations, membership),
    onMessage: (message) => replicas.deliver(message),
    onLoss: (peer, port) => replicas.lost(peer, port),
    onRefusal: (peer, group) => replicas.refused(peer, group),
    // A removal that no member has reported is ignored. The address book then names the node that did.
    onRemoved: (error) => {
      if (provesRemoval(error, identity.now)) onRemoved(error);
    },
  });
  transport.setMembers(membership.list);
  const files = new ReplicaFiles({ options, self, replicas, replicaHealth, transport, disks, diskWatch, time }, guard);
  const turns = new TurnQueue(ports.clock);
  const sourceContacts = new SourceContacts(ports.clock);
  const syncClientErrors = new SyncClientErrors();
  return {
    identity,
    onRemoved,
    absences,
    messageBatches: new MessageBatches(ports.clock),
    ...{ membership, health, time, peers, replicaHealth, replicas, series, transport, files, turns },
    ...{ sourceContacts, syncClientErrors, exportPrograms: new ExportPrograms(ports.clock) },
  };
}

/**
 * If dead nodes with unknown clocks counted, the slowest of the remaining clocks could decide the time alone. Lost nodes
 * never return, so the survivors must agree on the time without them.
 */
function membersWithClocks(self: NodeId, membership: Membership, peers: Peers): readonly NodeId[] {
  return membership.list
    .filter(({ id, isDead, isLost }) => id === self || !(isLost || (isDead && peers.livenessOf(id) === undefined)))
    .map(({ id }) => id);
}

function generationsOfPeers(generations: Generations, membership: Membership): PeerGenerations {
  const uuidOf = (peer: NodeId) => membership.find(peer)?.uuid ?? "";
  return {
    get own() {
      return generations.own;
    },
    get mayTakePart() {
      return generations.mayTakePart;
    },
    heardOf: (peer) => generations.heardOf(uuidOf(peer)),
    exchange: (peer, generation, heardOfThis) => {
      generations.hear(uuidOf(peer), generation);
      generations.met(heardOfThis);
    },
  };
}

/** Returns the handler for the news that this node was removed: the node stops, and refuses to start again. */
function removal(options: ClusterOptions, identity: IdentityFile, replicas: Replicas): (error: unknown) => void {
  const { ports, onRemoved, onFatal } = options;
  let isKnown = false;
  return (error) => {
    if (isKnown) return;
    isKnown = true;
    if (isFencedError(error)) {
      // During a graceful shutdown, the fenced nodes would keep committing writes among themselves.
      for (const { raft } of replicas) raft.stop(new RingtideError("SHUTTING_DOWN", "this node is fenced"));
      void recordOwnFence(options, identity).then(() => onFatal(ownFenceError(options)));
      return;
    }
    identity.change({ isRemoved: true }).then(
      () => onRemoved?.(asRingtideError(error)),
      (problem: unknown) => {
        // The disk may have been full, so retry when the next call is rejected.
        isKnown = false;
        ports.logger.error("failed to record that this node was removed", { reason: String(problem) });
      },
    );
  };
}

export type NodeServices = ReturnType<typeof createServices>;
