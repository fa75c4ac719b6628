import { type GroupNumber, groupName, type Kv, TICKS_PER_MS, utf8Bytes } from "@ringtide/common";
import {
  type CleaningTurns,
  checkSnapshot,
  Engine,
  type EngineOptions,
  type IndexCache,
  type InstallOptions,
  NEWEST_DIGEST_VERSION,
  presentFiles,
  type ReplicaStorage,
  type SlotRun,
  type SplitPart,
} from "@ringtide/engine";
import type { GroupDisks } from "../base/group-disks.ts";
import type { StoredGroup } from "../base/members.ts";
import type { ClusterOptions, Ports } from "../base/options.ts";
import type { DataDisks } from "../disks/data-disks.ts";
import { type GroupHost, type GroupShares, offerOf, partsOf } from "../group/group-host.ts";
import type { StoredReplica } from "../group/group-replica.ts";
import { decodeGroupState, encodeGroupState, type GroupState } from "../group/group-state.ts";
import { Leadership } from "../group/leadership.ts";
import { LATER_PRIORITY, openCore } from "../group/open-core.ts";
import { RaftGroup } from "../group/raft-group.ts";
import { DataGroup, type DataGroupParts, type Replica } from "./data-group.ts";
import { DataMachine } from "./data-machine.ts";
import type { OpenedStorage, SplitHost } from "./splitting.ts";

/** The services that a node provides to its data group replicas. */
export interface DataGroupHost
  extends GroupHost,
    Pick<
      DataGroupParts,
      | "metaState"
      | "series"
      | "time"
      | "expired"
      | "expiredSeries"
      | "filesInTrash"
      | "knownFeeds"
      | "catchUpMeta"
      | "confirmMeta"
      | "metaFreshness"
      | "ensureSeries"
      | "requestRepair"
      | "changeReaders"
      | "hasReaders"
    > {
  readonly disks: DataDisks;
  readonly indexCache: IndexCache;
  /** By data directory, because only compactions on the same disk compete for space. */
  readonly cleaningTurns: ReadonlyMap<string, CleaningTurns>;
  readonly flushThread: EngineOptions["flushThread"];
  readonly saveTrash: NonNullable<EngineOptions["saveTrash"]>;
  /** See `Trash.makeRoom`. */
  readonly makeRoom: (directory: string, wantedBytes: number) => Promise<number>;
  /** True when this node has a replica of the group. */
  readonly holds: (group: GroupNumber) => boolean;
  readonly onSplit: SplitHost["onSplit"];
  readonly shares: GroupShares;
  readonly slotsOf: (group: GroupNumber) => readonly SlotRun[];
}

/** The marks of a replica take this part of its memtable budget. */
const MARKS_SHARE = 1 / 16;

/** Returns the location of a replica's files and records. */
export function installOptions(
  options: Pick<ClusterOptions, "dataDirectory"> & { readonly ports: Pick<Ports, "disk" | "clock" | "logger"> },
  kv: Kv,
  group: GroupNumber,
): InstallOptions {
  const { disk, clock, logger } = options.ports;
  return {
    group,
    directory: `${options.dataDirectory}/groups/${group}`,
    kv,
    kvPrefix: utf8Bytes(`group/${group}/`),
    disk,
    clock,
    logger: logger.child({ group: groupName(group) }),
  };
}

/** What locates the stored replicas of a node. */
type Stores = Pick<GroupHost, "options" | "kv"> & { readonly disks: GroupDisks };

function placeOf({ options, kv, disks }: Stores, group: GroupNumber): InstallOptions {
  return installOptions({ ports: options.ports, dataDirectory: disks.directoryOf(group) }, kv, group);
}

/** The parts of a split get hard links to their parent's files, so they must be on its disk. */
async function placeParts(host: DataGroupHost, parent: GroupNumber, parts: readonly SplitPart[]): Promise<void> {
  const { disks } = host;
  const directory = disks.directoryOf(parent);
  const elsewhere: GroupNumber[] = [];
  for (const { group } of parts)
    if (disks.directoryOf(group) !== directory && (await Engine.checkpointIndex(placeOf(host, group))) === 0)
      elsewhere.push(group);
  if (elsewhere.length > 0) await disks.note(elsewhere, directory);
}

/**
 * Splits a replica's stored state, skipping parts that this node already has. The new parts' logs are created
 * concurrently, because writes are waiting and both steps are slow on a busy disk. A log that cannot be created now is
 * created when its replica opens.
 */
async function divide(
  host: DataGroupHost,
  group: GroupNumber,
  parts: readonly SplitPart[],
  index: number,
): Promise<void> {
  const { options, log, holds } = host;
  const made = parts.filter((part) => part.group === group || !holds(part.group));
  const term = log.term(group, index);
  const unknown = term === undefined ? [] : made.filter((part) => log.group(part.group) === undefined);
  const begun = Promise.allSettled(unknown.map((part) => log.reset(part.group, index + 1, term ?? 0)));
  await placeParts(host, group, made);
  await Engine.split({
    parent: placeOf(host, group),
    placeOf: (part) => placeOf(host, part),
    parts: made,
    index,
    slotStrategy: options.slotStrategy,
  });
  await begun;
}

/** Gives access to the files and records of a data group replica that is not open. */
export function storedDataGroup(stores: Stores, group: GroupNumber): StoredReplica {
  // The replica may move to another disk.
  const place = () => placeOf(stores, group);
  return {
    checkpointIndex: () => Engine.checkpointIndex(place()),
    present: async (manifest, check) => new Set((await presentFiles(place(), manifest, check)).map(({ name }) => name)),
    check: (directory, manifest, check) => checkSnapshot(place(), directory, manifest, check),
    install: (directory, manifest, checked) => Engine.install(place(), directory, manifest, checked),
  };
}

/** Removes the files and records of a data group replica, which must not be open. */
export async function removeDataGroup(host: DataGroupHost, group: GroupNumber): Promise<void> {
  await Engine.remove(placeOf(host, group));
  await host.disks.forget(group);
}

/**
 * Gives a closed replica a state without rows, with the epoch and the slots that the plan expects. The state lists no
 * voters, so the replica still counts as empty if the node crashes before it is complete.
 */
export async function createEmptyState(host: DataGroupHost, { group, epoch, slots }: StoredGroup): Promise<void> {
  if (epoch === undefined) return;
  const { metaState, options } = host;
  const place = placeOf(host, group);
  await Engine.remove(place);
  const storage = await Engine.open(engineOptions(host, group));
  try {
    const state = encodeGroupState({ term: 1, configuration: { voters: [], votersOutgoing: [], learners: [] } });
    const order = { encoderVersion: metaState.encoderVersion, digestVersion: NEWEST_DIGEST_VERSION };
    storage.flushMemtable(epoch, state, order);
    await storage.settled();
  } finally {
    await storage.close();
  }
  const parts = [{ group, slots }];
  await Engine.split({ parent: place, placeOf: () => place, parts, index: epoch, slotStrategy: options.slotStrategy });
}

function engineOptions(
  { options, kv, disks, indexCache, cleaningTurns, flushThread, saveTrash, makeRoom, self, metaState }: DataGroupHost,
  group: GroupNumber,
): EngineOptions {
  const { ports } = options;
  return {
    ...placeOf({ options, kv, disks }, group),
    compute: ports.compute,
    metrics: ports.metrics,
    indexCache,
    cleaningTurns: cleaningTurns.get(disks.directoryOf(group)) as CleaningTurns,
    flushThread,
    saveTrash,
    makeRoom: (wantedBytes) => makeRoom(disks.directoryOf(group), wantedBytes),
    slotStrategy: options.slotStrategy,
    autoCreateSeries: options.autoCreateSchema,
    maxEntryBytes: options.maxEntryBytes,
    ...(options.blockRows !== undefined && { blockRows: options.blockRows }),
    timeLimit: options.allowLateTimes ? undefined : options.precision,
    minuteTicks: 60_000 * Number(TICKS_PER_MS[options.precision]),
    compactionBytesPerSecond: options.compactionBytesPerSecond,
    compactionTurn: Math.max(0, metaState.membersOf(group).indexOf(self)),
    keepFreeBytes: options.diskLowWaterBytes,
    onFailure: options.onFatal,
  };
}

async function openStorage(host: DataGroupHost, group: GroupNumber): Promise<OpenedStorage> {
  const storage = await Engine.open(engineOptions(host, group));
  const founders = { voters: host.metaState.foundersOf(group), votersOutgoing: [], learners: [] };
  return { storage, configuration: stateOf(storage)?.configuration ?? founders };
}

function stateOf({ group, checkpointState }: ReplicaStorage): GroupState | undefined {
  return decodeGroupState(checkpointState, `checkpoint of ${groupName(group)}`);
}

async function openReplica(host: DataGroupHost, group: GroupNumber): Promise<Replica> {
  const { metaState, self, shares } = host;
  const { storage, configuration } = await openStorage(host, group);
  try {
    const core = await openCore(host, group, shares, {
      checkpointIndex: storage.checkpointIndex,
      checkpointTerm: stateOf(storage)?.term,
      configuration,
      priority: metaState.homeOf(group) === self ? 0 : LATER_PRIORITY,
      // Clients read from the leader, which already knows of the commit.
      commitNoticeTicks: 1,
    });
    return { storage, configuration, core };
  } catch (error) {
    await storage.close();
    throw error;
  }
}

/** Opens this node's replica of a data group from disk, or creates an empty one. */
export async function openDataGroup(host: DataGroupHost, group: GroupNumber): Promise<DataGroup> {
  const { options, shares, metaState } = host;
  const { storage, configuration, core } = await openReplica(host, group);
  const machine = new DataMachine(storage, configuration, options, shares);
  const parts = partsOf(host);
  const raft = new RaftGroup({
    ...parts,
    get refusalGraceBytes() {
      return shares.refusalGraceBytes;
    },
    group,
    core,
    machine,
    snapshotToOffer: () => offerOf(machine.storage.checkpointIndex, stateOf(machine.storage)),
  });
  return new DataGroup({
    ...host,
    ...parts,
    raft,
    machine,
    stored: storedDataGroup(host, group),
    reopen: () => openReplica(host, group),
    split: {
      divide: ({ parts }, index) => divide(host, group, parts, index),
      openStorage: () => openStorage(host, group),
      onSplit: host.onSplit,
    },
    directory: () => placeOf(host, group).directory,
    policy: options,
    metrics: options.ports.metrics,
    random: options.ports.random,
    slots: () => machine.storage.slots ?? host.slotsOf(group),
    marksBytes: () => options.marksBytes ?? shares.memtableLimitBytes * MARKS_SHARE,
    writeTimeoutMs: options.writeTimeoutMs,
    createsSeries: options.autoCreateSchema,
    leadership: new Leadership({ ...parts, raft, metaState, home: () => metaState.homeOf(group) }),
  });
}
