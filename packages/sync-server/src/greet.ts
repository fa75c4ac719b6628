import type { ClusterFront, SourcePlan } from "@ringtide/cluster";
import { addressText, hasCode, isPrefixPath, knows, RingtideError, splitPath, VERSION } from "@ringtide/common";
import { type Init, SYNC_PROTOCOL, type SyncGreeting, type SyncWelcome } from "@ringtide/proto";
import { type DoorHost, IMPORT, needsOfImport, type Principal, type ServingNode } from "@ringtide/session";
import { limitsOf } from "./limits.ts";

/** Refuses a sender that cannot send here, before any row travels. Creates the storage groups that its rows need. */
export async function greet(
  greeting: SyncGreeting,
  principal: Principal,
  { config, serving }: DoorHost,
  windowBytes: number,
): Promise<Init<SyncWelcome>> {
  const protocol = protocolFor(greeting);
  const node = serving();
  const { cluster } = node;
  const { record } = cluster;
  const { targetPath } = greeting;
  splitPath(targetPath);
  refuseOtherPrecision(greeting, cluster);
  refuseCircle(greeting, cluster);
  await node.sessions.require(principal, needsOfImport(targetPath), IMPORT);
  // Without a feed for this cluster, the sender only learns who answers.
  if (greeting.feed > 0 && ["", record.clusterUuid].includes(greeting.centreUuid)) {
    await noteSource(greeting, cluster);
    await createStorageGroups(greeting, principal, node);
    node.sessions.noteLogIn(principal);
  }
  const others = await node.otherAddresses();
  return {
    // Protocol 2 needs log entries that members of release 0.3.0 cannot apply.
    protocol: knows(cluster.metaState, "syncedChanges") ? protocol : 1,
    clusterUuid: record.clusterUuid,
    clusterName: record.clusterName,
    serverVersion: VERSION,
    maxChunkBytes: limitsOf(config).chunkBytes,
    windowBytes,
    nodes: Array.from(others, ([nodeId, address]) => ({ nodeId, address: addressText(address) })),
  };
}

function protocolFor({ protocolMin, protocolMax }: SyncGreeting): number {
  const protocol = Math.min(protocolMax, SYNC_PROTOCOL.max);
  if (protocol >= Math.max(protocolMin, SYNC_PROTOCOL.min)) return protocol;
  throw new RingtideError(
    "UNSUPPORTED",
    `the sender speaks protocol ${protocolMin} to ${protocolMax}, this node ${SYNC_PROTOCOL.min} to ${SYNC_PROTOCOL.max}: update the older of the two`,
  );
}

function refuseOtherPrecision({ precision, clusterName }: SyncGreeting, { record }: ClusterFront): void {
  if (precision === record.precision) return;
  throw new RingtideError(
    "CONFIG_MISMATCH",
    `timestamp_precision is ${precision} in cluster ${clusterName} and ${record.precision} in cluster ${record.clusterName}: rows can be sent only where it is the same`,
  );
}

/** Rows that come back to their cluster would be sent again and again, each time below a longer path. */
function refuseCircle(greeting: SyncGreeting, { record }: ClusterFront): void {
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
      `cluster ${greeting.clusterName} has rows of cluster ${record.clusterName} below ${path}, and would send them back with ${back}: leave these storage groups out of sync_storage_groups`,
    );
  }
}

/** All nodes know who sends rows here, and whose. */
async function noteSource(
  greeting: SyncGreeting,
  { metaState, coordinator, sourceContacts }: ClusterFront,
): Promise<void> {
  const { feed, clusterUuid, clusterName, targetPath } = greeting;
  const passesOn = greeting.passesOn.map((source) => ({ clusterUuid: source.clusterUuid, path: source.path }));
  const source: SourcePlan = { feed, clusterUuid, clusterName, targetPath, passesOn };
  const known = metaState.sources.get(feed);
  if (known !== undefined && known.clusterUuid !== clusterUuid)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `cluster ${known.clusterName} sends its rows under the number that cluster ${clusterName} names`,
    );
  // The number is no secret. Rights on one path must not be enough to send in the name of a source of another.
  if (known !== undefined && known.targetPath !== targetPath)
    throw new RingtideError(
      "SOURCE_MISMATCH",
      `the rows of ${clusterName} go to ${known.targetPath} so far, not to ${targetPath}: --from-start sends them there`,
    );
  if (JSON.stringify(known) !== JSON.stringify(source))
    await coordinator.writeMeta(undefined, { kind: "noteSource", ...source });
  sourceContacts.heard(feed, 0);
}

async function createStorageGroups(
  { storageGroups, targetPath }: SyncGreeting,
  principal: Principal,
  { cluster, sessions }: ServingNode,
): Promise<void> {
  for (const path of storageGroups) {
    splitPath(path);
    if (!isPrefixPath(targetPath, path))
      throw new RingtideError("PATH_INVALID", `storage group ${path} does not lie below ${targetPath}`);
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
      // Another sender was faster, or there is one below: then its series are refused one by one, and others go on.
      if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
    }
  }
}
