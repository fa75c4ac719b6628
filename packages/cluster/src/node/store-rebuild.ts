import {
  asRingtideError,
  assert,
  type Connection,
  type GroupNumber,
  groupName,
  type Kv,
  META_GROUP,
  type NodeId,
  RingtideError,
  sleep,
} from "@ringtide/common";
import type { FileIdentity, SnapshotManifest } from "@ringtide/engine";
import type { RaftLog } from "@ringtide/raftlog";
import { type GroupDisks, TRASH_FOLDER } from "../base/group-disks.ts";
import { DATA_SERVICE } from "../base/group-port.ts";
import type { FormationRecord, NodeAddresses } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { storedDataGroup } from "../data/open-data-group.ts";
import { type Identity, membersIn, ownStore } from "../formation/identity.ts";
import { meet, possibleAddresses, provesRemoval } from "../formation/meet.ts";
import type { StoredReplica } from "../group/group-replica.ts";
import { storedMetaGroup } from "../meta/meta-store.ts";
import { MetaState } from "../meta/state.ts";
import { SnapshotPuller } from "../snapshot/puller.ts";
import { RENEW_MS } from "../snapshot/snapshots.ts";
import { callMetadata, MAX_MESSAGE_BYTES, RECEIVER_KEY } from "../transport/call-options.ts";
import type { NodeStore } from "./node-store.ts";
import { isLostReplica, type PeerServices } from "./peer-services.ts";

interface StoreRebuildOptions {
  readonly options: ClusterOptions;
  readonly record: FormationRecord;
  readonly identity: Identity;
  readonly disks: GroupDisks;
  readonly self: NodeId;
  /** The new, empty store. */
  readonly kv: Kv;
  readonly log: RaftLog;
  /** The damage found in the old store. */
  readonly damage: RingtideError;
  readonly members: MemberConnections;
  readonly signal: AbortSignal;
}

/** A group whose state must be fetched from another node. */
interface MissingGroup {
  readonly group: GroupNumber;
  readonly stored: StoredReplica;
  readonly others: readonly NodeId[];
  /** A snapshot before this index is useless, because this node's log does not reach back to it. */
  readonly fromIndex: number;
  /** Other nodes that have lost their replica too. */
  readonly lostBy: Set<NodeId>;
}

const RETRY_MS = 1000;
const REPORT_EVERY_ROUNDS = 10;
/** Every node must learn that the others have lost the replica too, before the first one exits. */
const ROUNDS_BEFORE_GIVING_UP = 5;

/**
 * Fills the store that replaces a damaged one. This node's log is intact and contains its votes. A replica is missing
 * only the entries that were truncated from the log, and the checkpoints of the other replicas cover those. With such a
 * checkpoint, the replica has everything that it ever acknowledged, so it may vote immediately. Until then the node
 * does not take part in its groups. No leader is needed, so several nodes can rebuild at the same time.
 */
class StoreRebuild {
  readonly #parts: StoreRebuildOptions;
  readonly #missing = new Map<GroupNumber, MissingGroup>();
  readonly #puller: SnapshotPuller;

  /** Throws DISK_CORRUPT if no other node has a replica of a lost group. */
  constructor(parts: StoreRebuildOptions) {
    this.#parts = parts;
    for (const missing of missingGroups(parts)) this.#missing.set(missing.group, missing);
    const alone = Array.from(this.#missing.values()).filter(({ others }) => others.length === 0);
    if (alone.length > 0) throw this.#unrecoverable(alone, "no other node has a replica");
    this.#puller = this.#makePuller();
  }

  /** The groups that this node has lost and cannot provide to other nodes. */
  get lost(): ReadonlySet<GroupNumber> {
    const lost = Array.from(this.#missing.values()).filter(({ fromIndex }) => fromIndex > 0);
    return new Set(lost.map(({ group }) => group));
  }

  #makePuller(): SnapshotPuller {
    const { options, disks, members } = this.#parts;
    const { disk, clock, logger } = options.ports;
    const wanted = (group: GroupNumber) => this.#missing.get(group)?.fromIndex ?? Number.POSITIVE_INFINITY;
    return new SnapshotPuller({
      disk,
      clock,
      logger,
      disks,
      folder: "incoming",
      timeoutMs: options.catchUpTimeoutMs,
      partTimeoutMs: options.readTimeoutMs,
      renewMs: RENEW_MS,
      connectionTo: (peer) => members.to(peer).connection,
      makeRoom: (group, bytes) => this.#makeRoom(disks.directoryOf(group), bytes),
      checkpointOf: wanted,
      isNeeded: (group, index) => index >= wanted(group),
      isUseless: () => false,
      present: (manifest, check) => this.#require(manifest.group).stored.present(manifest, check),
      check: (directory, manifest, check) => this.#require(manifest.group).stored.check(directory, manifest, check),
      install: (directory, manifest, checked) => this.#install(directory, manifest, checked),
    });
  }

  #require(group: GroupNumber): MissingGroup {
    const found = this.#missing.get(group);
    assert(found !== undefined, `${groupName(group)} is not being rebuilt`);
    return found;
  }

  async #install(directory: string, manifest: SnapshotManifest, checked: readonly FileIdentity[]): Promise<void> {
    const { group } = manifest;
    await this.#require(group).stored.install(directory, manifest, checked);
    this.#missing.delete(group);
  }

  /**
   * Fetches all missing groups, waiting as long as any other node may have them. Throws DISK_CORRUPT if all other nodes
   * have lost a group too, and NODE_REMOVED if the cluster has removed or fenced this node.
   */
  async run(): Promise<void> {
    const { options, signal, members } = this.#parts;
    const stop = () => void this.#puller.close();
    signal.addEventListener("abort", stop, { once: true });
    try {
      let hopelessRounds = 0;
      for (let round = 0; this.#missing.size > 0; round++) {
        signal.throwIfAborted();
        if (round > 0) {
          await sleep(options.ports.clock, RETRY_MS, signal);
          await members.locate();
        }
        const reasons = await this.#fetchAll();
        const lost = Array.from(this.#missing.values()).filter(({ others, lostBy }) => lostBy.size === others.length);
        hopelessRounds = lost.length > 0 ? hopelessRounds + 1 : 0;
        if (hopelessRounds >= ROUNDS_BEFORE_GIVING_UP) throw this.#unrecoverable(lost, "every replica is damaged");
        if (reasons.length > 0 && round % REPORT_EVERY_ROUNDS === 0) this.#report(reasons);
      }
    } finally {
      signal.removeEventListener("abort", stop);
      await this.#puller.close();
    }
  }

  /** Releases a disk's whole trash if necessary. Without the store, nothing tells which of its files replicas use. */
  async #makeRoom(directory: string, bytes: number): Promise<number> {
    const { ports, diskReserveBytes } = this.#parts.options;
    const roomBytes = async () => (await ports.disk.space(directory)).freeBytes - diskReserveBytes;
    const trash = `${directory}/${TRASH_FOLDER}`;
    if ((await roomBytes()) < bytes && (await ports.disk.stat(trash)) !== undefined) {
      ports.logger.warn("trash released early, because rebuilding the store needs the space", { directory: trash });
      await ports.disk.removeDir(trash);
    }
    return roomBytes();
  }

  /** Tries to fetch each group. Returns the reasons why groups are still missing. */
  async #fetchAll(): Promise<string[]> {
    const reasons: string[] = [];
    for (const missing of [...this.#missing.values()]) {
      for (const peer of missing.others) {
        const reason = await this.#fetch(missing, peer);
        if (!this.#missing.has(missing.group)) break;
        reasons.push(`${groupName(missing.group)} from node ${peer}: ${reason}`);
      }
      // This node's log has the group's full history. A snapshot would only have sped up the start.
      if (missing.fromIndex === 0) this.#missing.delete(missing.group);
    }
    return reasons;
  }

  async #fetch({ group, fromIndex, lostBy }: MissingGroup, peer: NodeId): Promise<string> {
    try {
      await this.#puller.fetch(group, peer);
      lostBy.delete(peer);
      return `its checkpoint has not reached ${fromIndex}, where this node's log begins`;
    } catch (error) {
      const { signal, identity } = this.#parts;
      signal.throwIfAborted();
      const known = asRingtideError(error);
      if (known.code === "NODE_REMOVED" && provesRemoval(known, identity)) throw known;
      // NOT_LEADER means that the node is running without a replica, so it cannot help either.
      if (isLostReplica(known, group) || known.code === "NOT_LEADER") lostBy.add(peer);
      return `${known.code}: ${known.message}`;
    }
  }

  #report(reasons: readonly string[]): void {
    const { damage, options } = this.#parts;
    options.ports.logger.warn("waiting for other replicas in order to rebuild the damaged key-value store", {
      code: damage.code,
      damage: damage.message,
      reasons,
    });
  }

  #unrecoverable(groups: readonly MissingGroup[], why: string): RingtideError {
    const { damage, options } = this.#parts;
    const names = groups.map(({ group }) => groupName(group)).join(", ");
    return new RingtideError(
      "DISK_CORRUPT",
      `${damage.message}. The node does not start: the key-value store cannot be rebuilt for ${names}, because ${why}. The store is left unchanged; restore all of ${options.dataDirectory} from a copy`,
      { details: damage.details, cause: damage },
    );
  }
}

/** What a starting node needs to access its stored groups. */
type RebuildContext = Pick<
  StoreRebuildOptions,
  "options" | "record" | "identity" | "disks" | "self" | "log" | "signal"
>;

/** Rebuilds the store if it is damaged, or if it ends before this node's log begins. */
export async function ensureWholeStore(
  context: RebuildContext,
  store: NodeStore,
  peerServices: PeerServices,
): Promise<void> {
  const gap = store.damage === undefined ? await gapBehind(context, store.kv) : undefined;
  if (gap !== undefined) await store.distrust(gap);
  const { damage } = store;
  if (damage === undefined) return;
  const { identity } = context;
  const members = new MemberConnections(context);
  try {
    const rebuild = new StoreRebuild({ ...context, kv: store.kv, damage, members });
    peerServices.lack(rebuild.lost);
    await rebuild.run();
    await ownStore(store.kv, identity.nodeUuid);
    await store.replaceDamaged();
  } finally {
    members.close();
  }
}

interface MemberConnection {
  readonly addresses: NodeAddresses;
  readonly connection: Connection;
}

/** The connections to the members' data ports, before this node has a transport and an address book. */
class MemberConnections {
  readonly #context: RebuildContext;
  readonly #members = new Map<NodeId, MemberConnection>();

  constructor(context: RebuildContext) {
    this.#context = context;
    for (const { id, uuid, addresses } of membersIn(context.identity)) this.#connect(id, uuid, addresses);
  }

  to(peer: NodeId): MemberConnection {
    const member = this.#members.get(peer);
    assert(member !== undefined, `node ${peer} is not a member`);
    return member;
  }

  /** Reconnects to each member at the address where it answers now. */
  async locate(): Promise<void> {
    const { options, identity } = this.#context;
    const members = membersIn(identity);
    const possible = possibleAddresses(options, members);
    const hellos = await Promise.all(possible.map((addresses) => meet(addresses, options, identity)));
    for (const { id, uuid } of members) {
      const addresses = possible.find((_, i) => hellos[i]?.nodeUuid === uuid);
      if (addresses !== undefined) this.#connect(id, uuid, addresses);
    }
  }

  #connect(peer: NodeId, uuid: string, addresses: NodeAddresses): void {
    const { options, record, identity, self } = this.#context;
    const { ports, connectTimeoutMs } = options;
    const metadata = { ...callMetadata(record.clusterUuid, self, identity.nodeUuid, options), [RECEIVER_KEY]: uuid };
    const connection = ports.net.connect(
      { host: addresses.host, port: addresses.dataPort },
      { service: DATA_SERVICE, metadata, maxMessageBytes: MAX_MESSAGE_BYTES, connectTimeoutMs },
    );
    this.#members.get(peer)?.connection.close();
    this.#members.set(peer, { addresses, connection });
  }

  close(): void {
    for (const { connection } of this.#members.values()) connection.close();
  }
}

/**
 * Detects a gap between the store and the log. A store can lose its last batches without any corruption if the disk
 * discarded writes that it had acknowledged.
 */
async function gapBehind(context: RebuildContext, kv: Kv): Promise<RingtideError | undefined> {
  const { options, log } = context;
  for (const { group, stored } of storedReplicas(context, kv)) {
    const firstIndex = log.group(group)?.firstIndex ?? 1;
    if (firstIndex === 1) continue;
    const checkpointIndex = await stored.checkpointIndex();
    if (checkpointIndex + 1 < firstIndex)
      return new RingtideError(
        "DISK_CORRUPT",
        `${options.dataDirectory}/kv has ${groupName(group)} up to entry ${checkpointIndex}, and its log begins at ${firstIndex}`,
      );
  }
  return undefined;
}

/**
 * Lists this node's stored replicas. `members` are the nodes that may also have a replica: once groups have moved, that
 * is every node.
 */
function storedReplicas({ options, record, identity, disks, self }: Omit<RebuildContext, "log" | "signal">, kv: Kv) {
  const formed = new MetaState(record, undefined);
  // A fenced node may be running, with a state that has diverged from the cluster's.
  const nodes = membersIn(identity).flatMap(({ id, isLost }) => (isLost === true ? [] : [id]));
  const meta = { group: META_GROUP, members: nodes, stored: storedMetaGroup(kv, options.ports.disk, record) };
  const data = (identity.replicas ?? formed.foundedBy(self)).map((group) => ({
    group,
    members: identity.known === undefined ? formed.foundersOf(group).filter((id) => nodes.includes(id)) : nodes,
    stored: storedDataGroup({ options, kv, disks }, group),
  }));
  return [meta, ...data];
}

/** The groups whose log does not reach back to the first entry, or is too long to replay at startup. */
function missingGroups(parts: StoreRebuildOptions): MissingGroup[] {
  const { options, self, log, kv } = parts;
  return storedReplicas(parts, kv).flatMap(({ group, members, stored }) => {
    const others = members.filter((id) => id !== self);
    const fromIndex = (log.group(group)?.firstIndex ?? 1) - 1;
    const isLong = others.length > 0 && log.groupBytesSince(group, 1) > options.logCloseBytes;
    return fromIndex > 0 || isLong ? [{ group, stored, others, fromIndex, lostBy: new Set<NodeId>() }] : [];
  });
}
