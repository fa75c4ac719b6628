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
import { agreementKeys, type Config, durationText, listed, RingtideError, ticksOf, ttlsFor } from "@ringtide/common";
import { STATE_FILE } from "@ringtide/engine";
import { Fetching, type FetchingOptions, stateBytesOf } from "./fetching.ts";
import { type BackedUpGroup, type Backup, bytesOf, filesOf, identityOf, metaOf, snapshotOf } from "./manifest.ts";
import { placeGroups, type Share } from "./placement.ts";
import { requireRoom } from "./progress.ts";
import { refused } from "./repository.ts";

const MAX_LISTED = 10;

type Place = Omit<RestoreOptions, "slotStrategy">;

export interface NodeRestoreOptions extends Place, Omit<FetchingOptions, "disk"> {
  /** The configuration that the node will start with. */
  readonly config: Config;
  /** Remove all TTLs. */
  readonly withoutTtl: boolean;
}

export interface RestoredNode {
  /** False if the directory was already fully restored. */
  readonly isNew: boolean;
  /** The number of data groups with a replica on this node, the total number, and the size of this node's files. */
  readonly groups: number;
  readonly allGroups: number;
  readonly sizeBytes: number;
}

export const contentOfDirectory = (place: NodeDirectories) => RestoredDirectory.contentOf(place);

/** Returns the configuration values that a backup's data depends on. */
export function keysOf({ cluster: { precision, slotStrategy } }: Backup): Readonly<Record<string, string>> {
  const { name, slotCount, salt } = slotStrategy;
  return { timestamp_precision: precision, slot_strategy: name, slot_count: `${slotCount}`, slot_salt: `${salt}` };
}

/**
 * Restores one node's share of a backup into an empty data directory. Each seed of the new cluster computes the same
 * plan and downloads only its own replicas. An interrupted restore resumes when it is run again.
 */
export async function restoreNode(options: NodeRestoreOptions): Promise<RestoredNode> {
  const { backup, config, dataDirectory, ports } = options;
  const self = placeAmongSeeds(config);
  requireKeys(backup, config);
  const content = await contentOfDirectory(options);
  if (content.is === "node") throw hasData(dataDirectory, "already belongs to a node");
  if (content.is === "other")
    throw hasData(dataDirectory, `or its log directory contains other files, such as ${content.name}`);
  const fetching = await Fetching.open({ ...options, disk: ports.disk });
  const plan = planOf(options, fetching);
  const own = backup.groups.filter(({ group }) => membersOf(plan, group).includes(self + 1));
  const sizes = { groups: own.length, allGroups: backup.groups.length, sizeBytes: bytesOf(filesOf(own)) };
  if (content.is === "restored") {
    if (content.text === plan.text) return { isNew: false, ...sizes };
    throw hasData(dataDirectory, `already contains ${content.text}`);
  }
  if (!options.withoutTtl) warnOfTtls(options);
  warnOfAlerts(options);
  const filesToFetch = (group: BackedUpGroup) =>
    fetching.hasState(group) ? group.files.filter((file) => !fetching.isLost(file)) : [];
  const places = [dataDirectory, ...(options.otherDataDirectories ?? [])].map((directory) => ({
    directory,
    downloads: `${RestoredDirectory.workDirectoryOf(directory)}/files`,
  }));
  const shares = await placeGroups(ports.disk, places, own, filesToFetch, config.diskLowWaterBytes);
  fetching.totalBytes = shares.reduce((sum, { missingBytes }) => sum + missingBytes, 0);
  for (const { directory, groups, missingBytes, freeBytes } of shares) {
    // State files briefly exist twice. Below the low watermark, the node would reject writes.
    const neededBytes = missingBytes + stateBytesOf(groups) + config.diskLowWaterBytes;
    requireRoom(`with disk_low_water_bytes, ${directory}`, neededBytes, freeBytes);
  }
  const note = { plan, self: addressText(config.seedNodes[self] as NodeAddresses) };
  const directory = await RestoredDirectory.open({ ...options, slotStrategy: backup.cluster.slotStrategy }, note);
  try {
    for (const { groups, downloads } of shares) await fetching.fetch(groups.flatMap(filesToFetch), downloads);
    const meta = metaOf(backup, options);
    for (const share of shares)
      for (const group of share.groups) {
        const gathered = await gather(options, fetching, group, share);
        const members = membersOf(plan, group.group);
        await directory.install({ ...gathered, manifest: snapshotOf(group), members }, share.directory, meta);
      }
    await directory.finish(meta);
  } finally {
    await directory.close();
  }
  return { isNew: true, ...sizes };
}

function hasData(directory: string, how: string): RingtideError {
  return refused(`${directory} ${how}: a restore needs an empty directory. Choose another one with --data_dirs`);
}

/** Returns this node's zero-based index among the seeds. */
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
    `this node (${own}) is not among the seeds ${seeds}: only seeds can be restored`,
  );
}

function requireKeys(backup: Backup, config: Config): void {
  const configured = agreementKeys(config);
  const others = Object.entries(keysOf(backup)).filter(([key, value]) => configured[key] !== value);
  if (others.length === 0) return;
  const lines = others.map(([key, value]) => `${key}=${value}`).join(", ");
  throw new RingtideError("CONFIG_CONFLICT", `this backup requires ${lines} in the configuration of all nodes`);
}

function planOf({ backup, config, withoutTtl }: NodeRestoreOptions, fetching: Fetching): RestorePlan {
  const { seedNodes, clusterName } = config;
  const { firstUuid, formedAtVersion } = backup.cluster;
  const replicas = Math.min(config.defaultReplicaNum, seedNodes.length);
  // A group whose state is lost starts empty, as if it had never split.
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
  // Do not change the digest or `text`: they are stored, and compared between seeds that any release restored.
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
      `${path} has a TTL of ${durationText(ttlMs)}: any rows before ${new Date(beforeMs).toJSON()} will be hidden, and deleted after a day. Use --without-ttl to keep them`,
    );
  }
}

/** Rules stay active, because a cluster that replaces a lost one must keep watching. */
function warnOfAlerts({ backup, repository }: NodeRestoreOptions): void {
  const { alertReceivers } = metaOf(backup);
  if (alertReceivers.length === 0) return;
  repository.options.say(
    `the restored alerts will notify ${listed(alertReceivers, MAX_LISTED)}, as defined in alert_receivers_file, which is not in the backup. Give a test copy other URLs, or it will fire and resolve real alerts`,
  );
}

/** Assembles a group's snapshot directory from the downloaded files. */
async function gather(
  { ports: { disk } }: Place,
  fetching: Fetching,
  group: BackedUpGroup,
  { directory: dataDirectory, downloads }: Share,
) {
  const without = new Set(group.files.flatMap((file) => (fetching.isLost(file) ? [file.name] : [])));
  if (!fetching.hasState(group)) return { directory: undefined, without };
  const directory = `${RestoredDirectory.workDirectoryOf(dataDirectory)}/snapshot`;
  await disk.removeDir(directory);
  await disk.mkdir(directory);
  await fetching.fetchState(group, `${directory}/${STATE_FILE}`);
  for (const file of group.files)
    if (!without.has(file.name)) await disk.link(`${downloads}/${identityOf(file)}`, `${directory}/${file.name}`);
  return { directory, without };
}
