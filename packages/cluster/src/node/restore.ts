import {
  type GroupNumber,
  hasCode,
  type Kv,
  makeDirectory,
  type NodeId,
  PathPattern,
  RingtideError,
  type SlotStrategy,
} from "@ringtide/common";
import {
  Engine,
  encodeCommand,
  IndexCache,
  NEWEST_DIGEST_VERSION,
  type ReplicaStorage,
  type SlotRun,
  type SnapshotManifest,
} from "@ringtide/engine";
import { directoriesOf } from "../base/group-disks.ts";
import type { NodeAddresses, Restored } from "../base/members.ts";
import type { ClusterOptions, Ports } from "../base/options.ts";
import { installOptions } from "../data/open-data-group.ts";
import type { DataDisks } from "../disks/data-disks.ts";
import { checkFirstDirectory, openDataDisks } from "../disks/open-disks.ts";
import { IdentityFile, loadIdentity, membersIn, readIdentity } from "../formation/identity.ts";
import { RESTORE_FILE, type RestoreNote, readRestoreNote, writeRestoreNote } from "../formation/restored.ts";
import { encodeGroupState } from "../group/group-state.ts";
import { writeMetaState } from "../meta/meta-store.ts";
import type { RestoredMeta } from "../meta/restored-meta.ts";
import { placeReplicas } from "../tasks/place-replicas.ts";
import { YOUNG_GROUP_BYTES } from "../tasks/placement-input.ts";

export interface NodeDirectories
  extends Pick<ClusterOptions, "dataDirectory" | "otherDataDirectories" | "logDirectory"> {
  readonly ports: Pick<Ports, "disk">;
}

export interface RestoreOptions extends NodeDirectories, Pick<ClusterOptions, "blockRows"> {
  readonly ports: Omit<Ports, "net">;
  readonly slotStrategy: SlotStrategy;
}

interface GroupToPlace {
  readonly group: GroupNumber;
  readonly epoch: number;
  readonly slots: readonly SlotRun[];
}

export interface ReplicaToRestore {
  readonly manifest: SnapshotManifest;
  readonly members: readonly NodeId[];
  /** Contains the manifest's files, already verified. If undefined, the group is lost and starts empty. */
  readonly directory: string | undefined;
  /** Data files of the manifest that are lost. */
  readonly without: ReadonlySet<string>;
}

/** Each restored log starts after an entry with this term. */
const TERM = 1;
/** The root of an otherwise empty file system may contain this directory. */
const OF_FILE_SYSTEM = "lost+found";

/**
 * Assigns the groups to the seeds. Each seed must reach the same result on its own, whichever release restores it, so
 * the result must stay that of release 0.4.0. Locations, weights, sizes and an even spread take effect after startup.
 */
export function placeRestored(
  groups: readonly GroupToPlace[],
  seeds: readonly NodeAddresses[],
  replicas: number,
): Restored["groups"] {
  const nodes = seeds.map(({ host }, i) => ({ id: i + 1, isOpen: true, isLeaving: false, place: host }));
  const nowhere = groups.map(({ group }) => ({
    group,
    home: 0,
    members: [],
    sizeBytes: 0,
    assumedBytes: YOUNG_GROUP_BYTES,
    countsOnlySites: true,
  }));
  return placeReplicas(nowhere, nodes, replicas).map((placed, i) => {
    const { epoch, slots } = groups[i] as GroupToPlace;
    return { ...placed, ...(epoch > 0 && { epoch }), slots };
  });
}

/** Restores a backup into a node's data directories, before the node first starts. */
export class RestoredDirectory {
  readonly #options: RestoreOptions;
  readonly #note: RestoreNote;
  readonly #kv: Kv;
  /** Undefined if the restore only ever had one data directory, which needs no record of where the replicas are. */
  #disks: DataDisks | undefined;

  private constructor(options: RestoreOptions, note: RestoreNote, kv: Kv) {
    this.#options = options;
    this.#note = note;
    this.#kv = kv;
  }

  /** The download directory. It is on the same file system as the data files, and survives an interrupted restore. */
  static workDirectoryOf(dataDirectory: string): string {
    return `${dataDirectory}/restoring`;
  }

  /** Classifies a directory: empty, partly restored, fully restored, in use by a node, or containing other files. */
  static async contentOf({ ports: { disk }, dataDirectory, logDirectory }: NodeDirectories) {
    const namesIn = async (directory: string) =>
      (await disk.stat(directory)) === undefined ? [] : (await disk.list(directory)).filter(isData);
    // A crash may have left the temporary file of the restore note.
    const isData = (name: string) => name !== OF_FILE_SYSTEM && !name.startsWith(RESTORE_FILE);
    const identity = await readIdentity(disk, dataDirectory);
    if (identity?.formation !== undefined) {
      const others = membersIn(identity).filter(({ uuid }) => uuid !== identity.nodeUuid);
      return { is: "node", otherHosts: others.map(({ addresses }) => addresses.host) } as const;
    }
    const note = await readRestoreNote(disk, dataDirectory);
    if (note !== undefined) return { is: note.isWhole ? "restored" : "begun", text: note.plan.text } as const;
    const [other] = [...(await namesIn(dataDirectory)), ...(await namesIn(logDirectory))];
    return other === undefined ? ({ is: "empty" } as const) : ({ is: "other", name: other } as const);
  }

  /** Starts or resumes a restore in an empty or partly restored directory. Throws DATA_DIR_IN_USE during another. */
  static async open(options: RestoreOptions, note: Omit<RestoreNote, "isWhole">): Promise<RestoredDirectory> {
    const { dataDirectory } = options;
    const { disk, openKv } = options.ports;
    const begun = { ...note, isWhole: false };
    await checkFirstDirectory({ ...options, diskLowWaterBytes: 0 });
    await makeDirectory(disk, dataDirectory);
    if ((await readRestoreNote(disk, dataDirectory)) === undefined) await writeRestoreNote(disk, dataDirectory, begun);
    const path = `${dataDirectory}/kv`;
    const kv = await openKv(path).catch(async (error: unknown) => {
      if (!hasCode(error, "DISK_CORRUPT")) throw error;
      await disk.removeDir(path);
      return openKv(path);
    });
    const directory = new RestoredDirectory(options, begun, kv);
    try {
      await directory.#clear();
      return directory;
    } catch (error) {
      await kv.close();
      throw error;
    }
  }

  /** Removes the groups that an earlier attempt installed, which may be different ones. Its downloads are kept. */
  async #clear(): Promise<void> {
    const { dataDirectory, ports } = this.#options;
    const { disk } = ports;
    // Another restore may have finished before this one got the lock.
    if ((await RestoredDirectory.contentOf(this.#options)).is !== "begun")
      throw new RingtideError("DATA_DIR_IN_USE", `another restore has written to ${dataDirectory} meanwhile`);
    await writeRestoreNote(disk, dataDirectory, this.#note);
    const directories = directoriesOf(this.#options);
    if (directories.length > 1 || (await readIdentity(disk, dataDirectory)) !== undefined) {
      const identity = new IdentityFile(disk, dataDirectory, await loadIdentity(disk, dataDirectory, ports.random));
      this.#disks = await openDataDisks({ ...this.#options, diskLowWaterBytes: 0 }, identity);
    }
    for (const directory of directories) {
      await makeDirectory(disk, `${directory}/groups`);
      for (const name of await disk.list(`${directory}/groups`))
        await Engine.remove(installOptions({ ports, dataDirectory: directory }, this.#kv, Number(name)));
    }
  }

  /**
   * Installs a group's snapshot and applies two more entries, identical on every replica. The first deletes series
   * whose storage group was dropped during the backup. The second is a checkpoint with the new members and no change
   * feeds.
   */
  async install(
    { manifest, members, directory, without }: ReplicaToRestore,
    dataDirectory: string,
    meta: RestoredMeta,
  ): Promise<void> {
    const { ports, slotStrategy, blockRows } = this.#options;
    const { group, index } = manifest;
    await this.#disks?.note([group], dataDirectory);
    const place = installOptions({ ports, dataDirectory }, this.#kv, group);
    const checked = manifest.files.filter(({ name }) => !without.has(name));
    if (directory !== undefined) await Engine.install({ ...place, without }, directory, manifest, checked);
    const unused = { indexCache: new IndexCache(0), autoCreateSeries: false, maxEntryBytes: 0 };
    // A compaction that is pending in the snapshot may finish here, and must write the same file as on a running node.
    const format = { slotStrategy, ...(blockRows !== undefined && { blockRows }) };
    const storage = await Engine.open({ ...ports, ...place, ...unused, ...format });
    try {
      storage.changes.fork();
      const patterns = seriesOfNobody(storage, meta);
      if (patterns.length > 0)
        storage.apply(index + 1, encodeCommand(undefined, { kind: "deleteSeries", patterns }, storage.epoch));
      const configuration = { voters: members, votersOutgoing: [], learners: [] };
      const feeds = { feedPosition: 0, flushedMs: 0, news: [], gone: storage.feeds().map(({ id }) => id) };
      const order = { encoderVersion: meta.encoderVersion, digestVersion: NEWEST_DIGEST_VERSION, feeds };
      storage.flushMemtable(index + 2, encodeGroupState({ term: TERM, configuration }), order);
      await storage.settled();
    } finally {
      await storage.close();
    }
  }

  /** Completes the restore, so that the node can start. Call it when all replicas are installed. */
  async finish(meta: RestoredMeta): Promise<void> {
    const { dataDirectory, ports } = this.#options;
    const voters = this.#note.plan.seeds.split(",").map((_, i) => i + 1);
    const configuration = { voters, votersOutgoing: [], learners: [] };
    await writeMetaState(this.#kv, meta.encode(encodeGroupState({ term: TERM, configuration })));
    // Remove the downloads first: a complete restore is never rerun, and these links would keep obsolete files forever.
    for (const directory of directoriesOf(this.#options))
      await ports.disk.removeDir(RestoredDirectory.workDirectoryOf(directory));
    await writeRestoreNote(ports.disk, dataDirectory, { ...this.#note, isWhole: true });
  }

  close(): Promise<void> {
    return this.#kv.close();
  }
}

/** Returns patterns for the series that belong to no storage group. */
function seriesOfNobody({ schema }: ReplicaStorage, meta: RestoredMeta): readonly string[] {
  const devices = Array.from(schema.matchDevices(new PathPattern("root")));
  return devices
    .filter((device) => !meta.isInStorageGroup(device))
    .flatMap((device) => schema.ofDevice(device).map(({ measurement }) => `${device}.${measurement}`))
    .filter((path) => !meta.isInStorageGroup(path))
    .map((path) => `${path}!`);
}
