import { type ClusterApi, MAX_SITE_DEFAULTS, type SourcePlan } from "@ringtide/cluster";
import {
  addressText,
  hasCode,
  isPrefixPath,
  pathAtSource,
  policyOfPath,
  RingtideError,
  requireShortPath,
  siteOf,
  splitPath,
  supports,
  uncopiedDefaultText,
  VERSION,
  withoutSite,
} from "@ringtide/common";
import { type Init, SYNC_PROTOCOL, type SyncGreeting, type SyncWelcome } from "@ringtide/proto";
import { type EndpointHost, IMPORT, needsOfImport, type Principal, type ServingNode } from "@ringtide/session";
import { limitsOf } from "./limits.ts";

/** Handles the handshake: rejects an unusable client before it sends rows, and creates missing storage groups. */
export async function greet(
  greeting: SyncGreeting,
  principal: Principal,
  { config, serving }: EndpointHost,
  windowBytes: number,
): Promise<Init<SyncWelcome>> {
  const protocol = protocolFor(greeting);
  const node = serving();
  const { cluster } = node;
  const { record } = cluster;
  const { targetPath } = greeting;
  splitPath(targetPath);
  requireShortPath(targetPath, "the target path");
  refuseOtherPrecision(greeting, cluster);
  refuseCircle(greeting, cluster);
  await node.sessions.require(principal, needsOfImport(targetPath), IMPORT);
  refuseUnreadableSite(greeting, cluster);
  let policyNotes: readonly string[] = [];
  // A client without a feed for this cluster only learns the cluster's identity.
  if (greeting.feed > 0 && ["", record.clusterUuid].includes(greeting.centreUuid)) {
    await noteSource(greeting, cluster);
    await noteSiteDefaults(greeting, cluster);
    await createStorageGroups(greeting, principal, node);
    policyNotes = await copyDefaultPolicies(greeting, principal, node);
    node.sessions.noteLogIn(principal);
  }
  const others = Array.from(await node.otherAddresses()).filter(([, { host }]) =>
    node.sessions.otherMachines.mayRedirect(principal, host),
  );
  return {
    protocol,
    clusterUuid: record.clusterUuid,
    clusterName: record.clusterName,
    serverVersion: VERSION,
    maxChunkBytes: limitsOf(config).chunkBytes,
    windowBytes,
    // Sync clients of 0.6.0 read this.
    takesDefaultPolicies: true,
    policyNotes: [...policyNotes],
    nodes: others.map(([nodeId, address]) => ({ nodeId, address: addressText(address) })),
  };
}

/** Earlier clients know only the code UNSUPPORTED, on which they keep their changes and tell the operator. */
export function refuseOldClient(newestProtocol: number): void {
  if (newestProtocol >= SYNC_PROTOCOL.min) return;
  throw new RingtideError(
    "UNSUPPORTED",
    "the sync client is older than release 0.6.0: upgrade the source cluster and its sync clients. The source keeps the changes until then",
  );
}

function protocolFor({ protocolMin, protocolMax }: SyncGreeting): number {
  refuseOldClient(protocolMax);
  const protocol = Math.min(protocolMax, SYNC_PROTOCOL.max);
  if (protocol >= protocolMin) return protocol;
  throw new RingtideError(
    "UNSUPPORTED",
    `the sync client supports protocol ${protocolMin} to ${protocolMax}, but this node supports ${SYNC_PROTOCOL.min} to ${SYNC_PROTOCOL.max}: upgrade the target`,
  );
}

function refuseOtherPrecision({ precision, clusterName }: SyncGreeting, { record }: ClusterApi): void {
  if (precision === record.precision) return;
  throw new RingtideError(
    "CONFIG_MISMATCH",
    `timestamp_precision is ${precision} in cluster ${clusterName} and ${record.precision} in cluster ${record.clusterName}: sync requires the same precision in both`,
  );
}

/** Rows that return to their original cluster would circulate forever, under a longer path each time. */
function refuseCircle(greeting: SyncGreeting, { record }: ClusterApi): void {
  const { clusterUuid, passesOn, storageGroups, targetPath } = greeting;
  if (clusterUuid === record.clusterUuid)
    throw new RingtideError("CONFIG_CONFLICT", `cluster ${record.clusterName} cannot send its rows to itself`);
  for (const { clusterUuid: origin, path } of passesOn) {
    splitPath(path);
    if (origin !== record.clusterUuid) continue;
    const here = `${targetPath}${path.slice("root".length)}`;
    const back = storageGroups.find((group) => isPrefixPath(group, here) || isPrefixPath(here, group));
    if (back === undefined) continue;
    throw new RingtideError(
      "CONFIG_CONFLICT",
      `cluster ${greeting.clusterName} has rows of cluster ${record.clusterName} below ${path}, and would send them back with ${back}: leave these databases out of sync_storage_groups`,
    );
  }
}

/** Records the source, and the clusters whose rows it relays, in the meta group. */
async function noteSource(
  greeting: SyncGreeting,
  { metaState, coordinator, sourceContacts }: ClusterApi,
): Promise<void> {
  const { feed, clusterUuid, clusterName, targetPath } = greeting;
  const passesOn = greeting.passesOn.map((source) => ({ clusterUuid: source.clusterUuid, path: source.path }));
  const source: SourcePlan = { feed, clusterUuid, clusterName, targetPath, passesOn };
  const known = metaState.sources.get(feed);
  if (known !== undefined && known.clusterUuid !== clusterUuid)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `cluster ${known.clusterName} already uses the feed id that cluster ${clusterName} sent`,
    );
  // The feed id is not secret. Privileges on one path must not allow impersonating the source of another path.
  if (known !== undefined && known.targetPath !== targetPath)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `cluster ${clusterName} syncs to ${known.targetPath}, not to ${targetPath}: use --from-start to send everything to the new path`,
    );
  if (JSON.stringify(known) !== JSON.stringify(source))
    await coordinator.writeMeta(undefined, { kind: "noteSource", ...source });
  sourceContacts.heard(feed, 0, { periodMs: greeting.periodMs || undefined, lagMs: greeting.lag?.ms });
}

/** Rejects a new source whose databases InfluxQL would not find below the path of its site. */
function refuseUnreadableSite({ targetPath, storageGroups, feed }: SyncGreeting, { metaState }: ClusterApi): void {
  const site = siteOf(targetPath);
  if (site === undefined || metaState.sourcePaths.targetPaths.includes(targetPath) || metaState.sources.has(feed))
    return;
  const refuse = (message: string) => new RingtideError("CONFIG_CONFLICT", message);
  if (site.path !== targetPath) throw refuse(`${targetPath} is below a site: set target_path to ${site.path}`);
  if (metaState.storageGroupOf(targetPath) !== undefined)
    throw refuse(
      `${targetPath} is a database on the target, but must contain those of the site: drop it, or use another name`,
    );
  const relayed = storageGroups.find((path) => siteOf(withoutSite(path)) !== undefined);
  if (relayed !== undefined)
    throw refuse(`${withoutSite(relayed)} already belongs to a site: relay it with target_path=root`);
}

/** Records the default retention policies of a source that has its own path. A greeting need not name all its databases. */
async function noteSiteDefaults(
  { targetPath: site, defaultPolicies }: SyncGreeting,
  { metaState, coordinator }: ClusterApi,
): Promise<void> {
  if (site === "root" || !supports(metaState, "sites")) return;
  for (const path of defaultPolicies)
    if (splitPath(path).length !== splitPath(site).length + 1 || !isPrefixPath(site, path))
      throw new RingtideError("PATH_INVALID", `${path} is not a retention policy of ${site}`);
  const known = metaState.sourcePaths.defaultsOf(site);
  const byDatabase = new Map(
    [...known, ...defaultPolicies].map((path) => [policyOfPath(pathAtSource(path, site)).database, path]),
  );
  const paths = Array.from(byDatabase.values()).slice(0, MAX_SITE_DEFAULTS);
  if (paths.join() !== known.join()) await coordinator.writeMeta(undefined, { kind: "noteSiteDefaults", site, paths });
}

async function createStorageGroups(
  { storageGroups, targetPath }: SyncGreeting,
  principal: Principal,
  { cluster, sessions }: ServingNode,
): Promise<void> {
  for (const path of storageGroups) {
    splitPath(path);
    if (!isPrefixPath(targetPath, path))
      throw new RingtideError("PATH_INVALID", `database ${path} is not below ${targetPath}`);
  }
  const isMissing = (path: string) => cluster.metaState.storageGroupOf(path) === undefined;
  if (!storageGroups.some(isMissing)) return;
  // Another node may have created them.
  await cluster.coordinator.catchUpMetaForWrite();
  for (const path of storageGroups.filter(isMissing)) {
    await sessions.require(principal, [{ privilege: "SET_STORAGE_GROUP", path }], IMPORT);
    try {
      await cluster.data.createStorageGroup(path, undefined);
    } catch (error) {
      // Either another client created it first, or a storage group exists below this path. In the latter case, the
      // affected series are rejected individually and the others are accepted.
      if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
    }
  }
}

/** A default that cannot be copied is reported, and does not hold back the rows. */
async function copyDefaultPolicies(
  { defaultPolicies, targetPath, clusterUuid }: SyncGreeting,
  principal: Principal,
  { cluster, sessions }: ServingNode,
): Promise<readonly string[]> {
  const notes: string[] = [];
  for (const path of targetPath === "root" ? defaultPolicies : []) {
    const { database, policy } = policyOfPath(path);
    if (cluster.metaState.policies.defaultOf(database) === policy) continue;
    try {
      notes.push(...(await sessions.defaultPolicies.copy(principal, path, clusterUuid)));
    } catch (error) {
      if (!hasCode(error, "NO_PERMISSION")) throw error;
      notes.push(uncopiedDefaultText(path, error.message));
    }
  }
  return notes;
}
