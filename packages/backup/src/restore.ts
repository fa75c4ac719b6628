import { createHash } from "node:crypto";
import {
  addressText,
  type NodeAddresses,
  type NodeDirectories,
  placeRestored,
  RestoredDirectory,
  type RestoreOptions,
  type RestorePlan,
} from "@ringtide/cluster";
import { agreementKeys, type Config, durationText, RingtideError, ticksOf, ttlsFor } from "@ringtide/common";
import { STATE_FILE } from "@ringtide/engine";
import { Fetching, type FetchingOptions, freeBytesAt, missingIn, stateBytesOf } from "./fetching.ts";
import { type BackedUpGroup, type Backup, bytesOf, filesOf, identityOf, metaOf, snapshotOf } from "./manifest.ts";
import { requireRoom } from "./progress.ts";
import { refused } from "./repository.ts";

type Place = Omit<RestoreOptions, "slotStrategy">;

export interface NodeRestoreOptions extends Place, Omit<FetchingOptions, "disk"> {
  /** What the node is going to start with. */
  readonly config: Config;
  /** No storage group has a time to live afterwards. */
  readonly withoutTtl: boolean;
}

export interface RestoredNode {
  /** False when the directory had all of it already. */
  readonly isNew: boolean;
  /** The data groups of which the node has a replica, of how many, and the size of their files. */
  readonly groups: number;
  readonly allGroups: number;
  readonly sizeBytes: number;
}

export const contentOfDirectory = (place: NodeDirectories) => RestoredDirectory.contentOf(place);

/** The keys of the configuration that the rows of a backup depend on. */
export function keysOf({ cluster: { precision, slotStrategy } }: Backup): Readonly<Record<string, string>> {
  const { name, slotCount, salt } = slotStrategy;
  return { timestamp_precision: precision, slot_strategy: name, slot_count: `${slotCount}`, slot_salt: `${salt}` };
}

/**
 * Puts into an empty data directory what its node is to have of a backup. Each seed of the new cluster works out the same
 * plan, and fetches only its own replicas. Stopped and started again, it goes on.
 */
export async function restoreNode(options: NodeRestoreOptions): Promise<RestoredNode> {
  const { backup, config, dataDirectory, ports } = options;
  const self = placeAmongSeeds(config);
  requireKeys(backup, config);
  const content = await contentOfDirectory(options);
  if (content.is === "node") throw hasData(dataDirectory, "belongs to a node of a cluster");
  if (content.is === "other")
    throw hasData(dataDirectory, `or its log directory has other files, such as ${content.name}`);
  const fetching = await Fetching.open({ ...options, disk: ports.disk });
  const plan = planOf(options, fetching);
  const own = backup.groups.filter(({ group }) => membersOf(plan, group).includes(self + 1));
  const sizes = { groups: own.length, allGroups: backup.groups.length, sizeBytes: bytesOf(filesOf(own)) };
  if (content.is === "restored") {
    if (content.text === plan.text) return { isNew: false, ...sizes };
    throw hasData(dataDirectory, `has ${content.text} already`);
  }
  if (!options.withoutTtl) warnOfTtls(options);
  const files = own.flatMap((group) =>
    fetching.hasState(group) ? group.files.filter((f) => !fetching.isLost(f)) : [],
  );
  const fetched = `${RestoredDirectory.workDirectoryOf(dataDirectory)}/files`;
  fetching.totalBytes = bytesOf(await missingIn(ports.disk, fetched, files)) + stateBytesOf(own);
  // States are there twice for a moment. Below the low water, the node would take no rows.
  const neededBytes = fetching.totalBytes + stateBytesOf(own) + config.diskLowWaterBytes;
  requireRoom(`with disk_low_water_bytes, ${dataDirectory}`, neededBytes, await freeBytesAt(ports.disk, dataDirectory));
  const note = { plan, self: addressText(config.seedNodes[self] as NodeAddresses) };
  const directory = await RestoredDirectory.open({ ...options, slotStrategy: backup.cluster.slotStrategy }, note);
  try {
    await fetching.fetch(files, fetched);
    const meta = metaOf(backup, options);
    for (const group of own) {
      const gathered = await gather(options, fetching, group, fetched);
      await directory.install(
        { ...gathered, manifest: snapshotOf(group), members: membersOf(plan, group.group) },
        meta,
      );
    }
    await directory.finish(meta);
  } finally {
    await directory.close();
  }
  return { isNew: true, ...sizes };
}

function hasData(directory: string, how: string): RingtideError {
  return refused(
    `${directory} ${how}: a backup is restored into an empty directory. Name another one with --data_dirs`,
  );
}

/** Counted from 0. */
function placeAmongSeeds({
  seedNodes,
  clusterRpcIp: host,
  internalMetaPort,
  internalDataPort,
  clusterRpcPort,
}: Config) {
  const own = addressText({ host, metaPort: internalMetaPort, dataPort: internalDataPort, clientPort: clusterRpcPort });
  const place = seedNodes.findIndex((seed) => addressText(seed).toLowerCase() === own.toLowerCase());
  if (place >= 0) return place;
  const seeds = seedNodes.map(addressText).join(",");
  throw new RingtideError(
    "CONFIG_CONFLICT",
    `this node ${own} is not among the seeds ${seeds}: only those are restored`,
  );
}

function requireKeys(backup: Backup, config: Config): void {
  const configured = agreementKeys(config);
  const others = Object.entries(keysOf(backup)).filter(([key, value]) => configured[key] !== value);
  if (others.length === 0) return;
  const lines = others.map(([key, value]) => `${key}=${value}`).join(", ");
  throw new RingtideError("CONFIG_CONFLICT", `the rows of this backup need ${lines} in the configuration of all nodes`);
}

function planOf({ backup, config, withoutTtl }: NodeRestoreOptions, fetching: Fetching): RestorePlan {
  const { seedNodes, clusterName } = config;
  const { firstUuid, formedAtVersion } = backup.cluster;
  const replicas = Math.min(config.defaultReplicaNum, seedNodes.length);
  // A group that begins empty has never split.
  const groups = backup.groups.map((group) => (fetching.hasState(group) ? group : { ...group, epoch: 0 }));
  const restored = { firstUuid, groups: placeRestored(groups, seedNodes, replicas), lastPart: metaOf(backup).lastPart };
  const lost = filesOf(backup.groups).filter((file) => fetching.isLost(file));
  const plan = {
    clusterName,
    replicas,
    formedAtVersion,
    seeds: seedNodes.map(addressText).join(","),
    keys: keysOf(backup),
    restored,
  };
  const digest = createHash("sha256").update(JSON.stringify([plan, backup.id, withoutTtl, lost.map(identityOf)]));
  const how = `${withoutTtl ? ", --without-ttl" : ""}${lost.length > 0 ? `, without ${lost.length} of its files` : ""}`;
  const text = `backup ${backup.number} of ${new Date(backup.beganMs).toJSON()}${how} (plan ${digest.digest("hex").slice(0, 16)})`;
  return { ...plan, text };
}

function membersOf({ restored }: RestorePlan, group: number): readonly number[] {
  return restored.groups.find((one) => one.group === group)?.members ?? [];
}

function warnOfTtls({ backup, repository, ports }: NodeRestoreOptions): void {
  const files = backup.groups.flatMap((group) => group.files);
  for (const { path, ttlMs } of ttlsFor(metaOf(backup).ttls, "root")) {
    const beforeMs = ports.clock.wallMs() - ttlMs;
    const before = ticksOf(beforeMs, backup.cluster.precision);
    if (!files.some(({ from }) => BigInt(from) < before)) continue;
    repository.options.say(
      `${path} has a time to live of ${durationText(ttlMs)}: any rows of it before ${new Date(beforeMs).toJSON()} will not show, and are deleted after a day. --without-ttl keeps them`,
    );
  }
}

/** Makes a directory with the snapshot of a group, of the files that were fetched. */
async function gather(
  { ports: { disk }, dataDirectory }: Place,
  fetching: Fetching,
  group: BackedUpGroup,
  fetched: string,
) {
  const without = new Set(group.files.flatMap((file) => (fetching.isLost(file) ? [file.name] : [])));
  if (!fetching.hasState(group)) return { directory: undefined, without };
  const directory = `${RestoredDirectory.workDirectoryOf(dataDirectory)}/snapshot`;
  await disk.removeDir(directory);
  await disk.mkdir(directory);
  await fetching.fetchState(group, `${directory}/${STATE_FILE}`);
  for (const file of group.files)
    if (!without.has(file.name)) await disk.link(`${fetched}/${identityOf(file)}`, `${directory}/${file.name}`);
  return { directory, without };
}
