import { type Disk, hasCode, META_GROUP, makeDirectory, RingtideError, syncOften } from "@ringtide/common";
import { RaftLog } from "@ringtide/raftlog";
import { isFencedError } from "../base/fenced.ts";
import { directoriesOf } from "../base/group-disks.ts";
import { addressText, type FormationRecord, memberOf } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { replacedIn } from "../base/replaced.ts";
import type { DataDisks } from "../disks/data-disks.ts";
import { withDiskAdvice } from "../disks/failures.ts";
import { checkFirstDirectory, openDataDisks } from "../disks/open-disks.ts";
import { Generations } from "../formation/generations.ts";
import { GENERATION_FILES } from "../formation/generations-file.ts";
import {
  type Identity,
  IdentityFile,
  loadIdentity,
  lossOf,
  markStoresMade,
  membersIn,
  readIdentity,
  requireIdentity,
  throwWithWayBack,
} from "../formation/identity.ts";
import { checkReplacement, joinCluster } from "../formation/join.ts";
import type { Keyring } from "../formation/keyring.ts";
import { checkSecrets, currentAges, reportMissingDisk } from "../formation/meet.ts";
import { joiningKeyring, openKeyring } from "../formation/open-keyring.ts";
import { liftUnconfirmedFence, ownFenceError, recordOwnFence } from "../formation/own-fence.ts";
import { RESTORE_FILE, type RestorePlan, restorePlanIn } from "../formation/restored.ts";
import { formCluster, type SelfDescription } from "../formation/seed-formation.ts";
import { rotateBytesOf } from "../group/log-retention.ts";
import { DiskWatch, SyncWatch } from "../health/disk-watch.ts";
import { TimeFile } from "../health/time-file.ts";
import { MetaState } from "../meta/state.ts";
import { checkPlace } from "./address-book.ts";
import type { ClusterStart } from "./node-services.ts";
import { NodeStore } from "./node-store.ts";
import { PeerServices } from "./peer-services.ts";
import { setAside } from "./replaced-directory.ts";
import { RunningCluster } from "./running-cluster.ts";
import { ensureWholeStore } from "./store-rebuild.ts";
import { requireSupportedHold, untilCommonVersion, untilMinimumVersion, type VersionWait } from "./version-wait.ts";

/** Starts and stops the cluster side of a node: its data directory, its replicas and its internal ports. */
export class ClusterNode {
  readonly cluster: RunningCluster;
  readonly #peerServices: PeerServices;
  readonly #store: NodeStore;
  readonly #options: ClusterOptions;

  private constructor(options: ClusterOptions, cluster: RunningCluster, peerServices: PeerServices, store: NodeStore) {
    this.#options = options;
    this.cluster = cluster;
    this.#peerServices = peerServices;
    this.#store = store;
  }

  /**
   * Starts the node. With an empty data directory, it forms the cluster with the other seeds or joins a running one,
   * and waits for that until `signal` aborts. With a formation record, it restarts from disk regardless of the seed
   * list. With a damaged key-value store, it waits for other replicas and rebuilds the store from them. Throws
   * DATA_DIR_IN_USE, DATA_DIR_FOREIGN, DATA_DIR_STALE, ADDRESS_IN_USE, ALREADY_FORMED, CONFIG_MISMATCH,
   * CLUSTER_MISMATCH, NODE_REMOVED, UNAUTHENTICATED, DISK_CORRUPT, DISK_NOT_FOUND for a disk that is not mounted, or the
   * errors of `openKeyring` and `untilMinimumVersion`.
   */
  static async start(options: ClusterOptions, signal: AbortSignal): Promise<ClusterNode> {
    try {
      return await ClusterNode.#start(options, signal);
    } catch (error) {
      const stale = hasCode(error, "DATA_DIR_STALE") && (await readIdentity(options.ports.disk, options.dataDirectory));
      if (stale && options.join?.replace === true) await prepareReplacement(options, stale, signal);
      else if (stale && options.join?.acceptsStale === true) await acceptStaleCopy(options, stale);
      else throw error;
      return ClusterNode.#start(options, signal);
    }
  }

  static async #start(given: ClusterOptions, signal: AbortSignal): Promise<ClusterNode> {
    const onFatal = (error: Error) => given.onFatal(withDiskAdvice(given, error));
    const syncs = watchSyncs({ ...given, onFatal });
    const diskWatch = watchRoom(given, syncs.disk);
    const ports = { ...given.ports, disk: syncOften(diskWatch.disk), openKv: syncs.openKv };
    const { dataDirectory } = given;
    await checkFirstDirectory({ ...given, ports });
    await makeDirectory(ports.disk, dataDirectory);
    const store = await NodeStore.open({ ...ports, dataDirectory }); // locks the directory
    let peerServices: PeerServices | undefined;
    let log: RaftLog | undefined;
    let running: RunningCluster | undefined;
    try {
      const own = await openIdentity({ ...given, ports, onFatal }, store);
      const { options, self, identity, keyring } = own;
      const found = identity.now;
      if (found.isFenced) await reviewFence(own, signal);
      const generations = await checkWithMembers(own);
      const timeFile = await openTimeFile(options, found);
      const loss = store.damage === undefined ? await lossOf(store.kv, options.dataDirectory, found) : undefined;
      if (loss !== undefined) await store.distrust(loss);
      const disks = await openDisks(options, identity, diskWatch);
      peerServices = new PeerServices(options, self, generations, identity, keyring);
      if (found.formation !== undefined) peerServices.formed(found.formation);
      await peerServices.open();
      const record = await enterCluster(own, generations, signal);
      if (found.formation === undefined) generations.met(0);
      await generations.rise();
      peerServices.formed(record);
      const member = memberOf(membersIn(identity.now), found.nodeUuid);
      if (member === undefined)
        throw new RingtideError("DATA_DIR_FOREIGN", "the identity file does not list its own node as a member");
      log = await openLog(options, diskWatch.disk, identity.now);
      const start = { options, record, self: member.id, keyring, disks, log };
      await ensureWholeStore({ ...start, identity: identity.now, signal }, store, peerServices).catch(
        (error: unknown) => rethrowRecordingRemoval(options, identity, error),
      );
      if (!found.storesMade) await finishFirstStart({ ...start, identity, kv: store.kv });
      const cluster = await RunningCluster.open({
        ...start,
        identity,
        generations,
        timeFile,
        kv: store.kv,
        diskWatch,
        syncs,
      });
      running = cluster;
      await run({ cluster, options, identity, signal }, peerServices, found.formation === undefined);
      await store.keepDamagedUntil(() => cluster.localStatus().replicas.every(({ serves }) => serves));
      if (found.formation !== undefined) warnOfFlags(options, membersIn(identity.now).length);
      ports.logger.info("node started", {
        node: member.id,
        cluster: record.clusterUuid,
        addresses: addressText(options.addresses),
      });
      return new ClusterNode(options, cluster, peerServices, store);
    } catch (error) {
      await peerServices?.close(0);
      await (running ?? log)?.close();
      await store.close();
      throw error;
    }
  }

  /** Transfers leaderships, stops accepting calls, waits for running ones, and then closes everything. */
  async close(): Promise<void> {
    await this.cluster.drain();
    await this.#peerServices.close(this.#options.shutdownGraceMs);
    await this.cluster.close();
    await this.#store.close();
  }
}

/** Who a starting node is, and how it proves that. */
interface OwnIdentity {
  /** Their network uses the keyring. */
  readonly options: ClusterOptions;
  readonly self: OwnDescription;
  readonly identity: IdentityFile;
  readonly keyring: Keyring;
}

async function openIdentity(options: ClusterOptions, { damage }: NodeStore): Promise<OwnIdentity> {
  const { ports, dataDirectory } = options;
  if (damage !== undefined) await requireIdentity(ports.disk, dataDirectory, damage);
  const found = await loadIdentity(ports.disk, dataDirectory, ports.random);
  const self = await describeSelf(options, found);
  const identity = new IdentityFile(ports.disk, dataDirectory, found);
  await identity.deleteSecretsIfRemoved();
  if (found.formation === undefined) requireSupportedHold(options, 1);
  else checkOwn(options, found.formation, found);
  const keyring = await openKeyring(options, identity);
  return { options: { ...options, ports: { ...ports, net: keyring.net } }, self, identity, keyring };
}

/** Clears a stale data directory for a new node, but only if the cluster can do without the old one. */
async function prepareReplacement(options: ClusterOptions, stale: Identity, signal: AbortSignal): Promise<void> {
  const keyring = await joiningKeyring(options, new IdentityFile(options.ports.disk, options.dataDirectory, stale));
  await checkReplacement({
    ...options,
    ...options.ports,
    keyring,
    net: keyring.net,
    self: await describeSelf(options, stale),
    selfAddresses: options.addresses,
    replace: true,
    node: options.join?.node,
    replacedUuid: stale.nodeUuid,
    signal,
  });
  await setAside(options);
}

/** Lets a stale data directory start. Its logs count as damaged, because they lack acknowledged entries. */
async function acceptStaleCopy(options: ClusterOptions, stale: Identity): Promise<void> {
  const log = await openLog(options, options.ports.disk, stale);
  try {
    for (const { group } of log.groups()) await log.distrust(group);
  } finally {
    await log.close();
  }
  const uuids = membersIn(stale).map(({ uuid }) => uuid);
  const generations = await Generations.load({ ...options, ...options.ports }, stale.nodeUuid, uuids);
  await generations.overtake();
  options.ports.logger.warn(
    "stale data directory accepted, as requested; its replicas do not vote until they have caught up. Groups without another majority wait for nodetool force-quorum",
  );
}

/** Starts the timer and the internal ports, and resolves when the cluster version lets the node serve. */
async function run(
  start: Omit<VersionWait, "olderMember">,
  peerServices: PeerServices,
  isFirstStart: boolean,
): Promise<void> {
  const { cluster, options } = start;
  requireSupportedHold(options, cluster.metaState.clusterVersion);
  peerServices.run(cluster);
  cluster.start();
  const wait = { ...start, olderMember: () => peerServices.olderMember };
  await untilMinimumVersion(wait);
  if (isFirstStart) await untilCommonVersion(wait);
}

/** A member ignores these flags, but a start with an empty data directory would not, as when a disk is not mounted. */
function warnOfFlags({ join, seeds, addresses, ports: { logger } }: ClusterOptions, members: number): void {
  const isOwnSeed = seeds.every((seed) => addressText(seed) === addressText(addresses));
  if (join?.replace === true)
    logger.warn(
      "this node is already a member: remove --replace, or a start without its data directory would replace the node",
    );
  else if (join === undefined && isOwnSeed && members > 1)
    logger.warn(
      "this node is already a member of a larger cluster: list all nodes in seed_nodes, or a start without its data directory would form a second cluster",
    );
}

/** Throws NODE_REMOVED unless the fence is lifted. Answers Hello meanwhile, because other nodes may wait for that too. */
async function reviewFence({ options, self, identity, keyring }: OwnIdentity, signal: AbortSignal): Promise<void> {
  const uuids = membersIn(identity.now).map(({ uuid }) => uuid);
  const generations = await Generations.load({ ...options, ...options.ports }, self.nodeUuid, uuids);
  const peerServices = new PeerServices(options, self, generations, identity, keyring);
  if (identity.now.formation !== undefined) peerServices.formed(identity.now.formation);
  try {
    await peerServices.open();
    const undecided = await liftUnconfirmedFence(options, identity, signal).catch((error: unknown) =>
      rethrowRecordingRemoval(options, identity, error),
    );
    if (undecided !== undefined) throw undecided;
  } finally {
    await peerServices.close(0);
  }
}

/** Asks the other members whether this data directory may run, and returns the generations. */
async function checkWithMembers({ options, identity, keyring }: OwnIdentity): Promise<Generations> {
  try {
    await checkSecrets(options, identity.now, keyring);
    await checkPlace(options, identity.now);
    return await currentAges(options, identity.now);
  } catch (error) {
    return rethrowRecordingRemoval(options, identity, error);
  }
}

/** A node that a member has refused as removed or fenced must not start again, even while it reaches no member. */
async function rethrowRecordingRemoval(
  options: ClusterOptions,
  identity: IdentityFile,
  error: unknown,
): Promise<never> {
  if (isFencedError(error)) {
    await recordOwnFence(options, identity);
    throw ownFenceError(options);
  }
  if (hasCode(error, "NODE_REMOVED"))
    await identity.change({ isRemoved: true }).catch((problem: unknown) => {
      options.ports.logger.error("failed to record that this node was removed", { reason: String(problem) });
    });
  throw error;
}

/** Prepares a new node's log and disks, and records that it has its stores. */
async function finishFirstStart(
  start: Omit<ClusterStart, "generations" | "timeFile" | "diskWatch" | "syncs">,
): Promise<void> {
  const { options, record, self, identity, disks, kv, log } = start;
  const { disk } = options.ports;
  // A joining node must not vote until it has caught up.
  if (memberOf(record.members, identity.now.nodeUuid) === undefined) await log.forget(META_GROUP);
  await disks.place(identity.now.replicas ?? new MetaState(record, undefined).foundedBy(self));
  const restoreNote = `${options.dataDirectory}/${RESTORE_FILE}`;
  if ((await disk.stat(restoreNote)) !== undefined) await disk.unlink(restoreNote);
  await markStoresMade(kv, identity);
}

interface OwnDescription extends SelfDescription {
  /** Set only while the node has yet to form a cluster from a restored backup. */
  readonly restorePlan: RestorePlan | undefined;
}

/** Describes this node to its peers. Restored seeds must also agree on the restore plan. */
async function describeSelf(options: ClusterOptions, { nodeUuid, formation }: Identity): Promise<OwnDescription> {
  const { clusterName } = options;
  const restorePlan = formation === undefined ? await restorePlanIn(options) : undefined;
  // Seeds of different releases compare this key, so its wording must not change.
  const agreement = { ...options.agreement, ...(restorePlan && { "what was restored": restorePlan.text }) };
  return { nodeUuid, clusterName, agreement, restorePlan };
}

/** A node rewrites its generations every hour. The log stands in for the releases that had none. */
function openTimeFile(options: ClusterOptions, found: Identity): Promise<TimeFile> {
  const { ports, dataDirectory, logDirectory, expiryIntervalMs } = options;
  const activePaths = found.storesMade ? [`${dataDirectory}/${GENERATION_FILES[0]}`, logDirectory] : [];
  return TimeFile.open({ ...ports, dataDirectory, expiryIntervalMs }, activePaths);
}

function watchSyncs(options: ClusterOptions): SyncWatch {
  const resumedDirectories = directoriesOf(options).map((directory) => `${directory}/incoming`);
  return new SyncWatch({ ...options.ports, resumedDirectories, onFatal: options.onFatal });
}

async function openDisks(options: ClusterOptions, identity: IdentityFile, diskWatch: DiskWatch): Promise<DataDisks> {
  const found = identity.now;
  const disks = await openDataDisks(options, identity).catch(async (error: unknown) => {
    await reportMissingDisk(options, found, error);
    throw error;
  });
  diskWatch.isUnused = (directory) => directory !== options.logDirectory && disks.isUnused(directory);
  return disks;
}

function watchRoom(options: ClusterOptions, disk: Disk): DiskWatch {
  const { clock, logger } = options.ports;
  return new DiskWatch({
    disk,
    clock,
    logger,
    directories: [...new Set([...directoriesOf(options), options.logDirectory])],
    lowWaterBytes: options.diskLowWaterBytes,
    reserveBytes: options.diskReserveBytes,
  });
}

/** `disk` must not sync on its own: the log decides when to sync, because it may retry a write but never a sync. */
function openLog(options: ClusterOptions, disk: Disk, { nodeUuid, storesMade }: Identity): Promise<RaftLog> {
  const { clock, logger, metrics } = options.ports;
  return RaftLog.open({
    disk,
    clock,
    logger,
    metrics,
    directory: options.logDirectory,
    identity: nodeUuid,
    mustExist: storesMade,
    segmentBytes: options.segmentBytes,
    rotateBytes: rotateBytesOf(options),
    onFailure: options.onFatal,
  }).catch(throwWithWayBack);
}

/**
 * Throws DATA_DIR_FOREIGN if the configuration does not match the directory's cluster, and NODE_REMOVED if the cluster
 * has removed or fenced the node.
 */
function checkOwn(options: ClusterOptions, record: FormationRecord, identity: Identity): void {
  if (identity.isFenceConfirmed) throw ownFenceError(options);
  if (identity.isRemoved && !identity.isFenced)
    throw new RingtideError(
      "NODE_REMOVED",
      `the node of ${options.dataDirectory} was removed from cluster ${record.clusterUuid}: add the machine with an empty data directory`,
    );
  const foreign = (what: string, have: unknown, want: unknown) => {
    throw new RingtideError(
      "DATA_DIR_FOREIGN",
      `${options.dataDirectory} belongs to cluster ${record.clusterUuid}: its ${what} is '${String(have)}', but the configuration says '${String(want)}'`,
    );
  };
  if (record.clusterName !== options.clusterName) foreign("cluster_name", record.clusterName, options.clusterName);
  if (record.precision !== options.precision) foreign("timestamp_precision", record.precision, options.precision);
  const mine = options.slotStrategy;
  const theirs = record.slotStrategy;
  if (theirs.slotCount !== mine.slotCount) foreign("slot_count", theirs.slotCount, mine.slotCount);
  if (theirs.salt !== mine.salt) foreign("slot_salt", theirs.salt, mine.salt);
}

/** Returns the record of the node's cluster. With an empty data directory, it first forms or joins the cluster. */
async function enterCluster(
  { options, self, identity, keyring }: OwnIdentity,
  generations: Generations,
  signal: AbortSignal,
): Promise<FormationRecord> {
  if (identity.now.formation !== undefined) return identity.now.formation;
  const { ports, join, addresses } = options;
  const how = { ...options, ...ports, self, keyring, selfAddresses: addresses, signal, onWait: options.onWait };
  if (join === undefined) {
    const formation = await formCluster({ ...how, restorePlan: self.restorePlan });
    await keyring.storeFirst();
    await identity.change({ formation });
    return formation;
  }
  const replaced = join.replace ? await readIdentity(ports.disk, replacedIn(options.dataDirectory)) : undefined;
  const response = await joinCluster({ ...how, ...join, replacedUuid: replaced?.nodeUuid });
  const { formation, known, ages: knownGenerations = {} } = response;
  // Before the identity, because a node that has recorded its membership does not ask again after a crash.
  await generations.inherit(knownGenerations);
  await keyring.storeFirst(response.secrets);
  await identity.change({ formation, known, replicas: [] });
  return formation;
}
