/*
 * The stored state of an earlier release, and that of a new node, has a cluster version below the minimum. This release
 * writes only formats from the minimum on, so the start waits until the meta group has switched.
 */

import { asRingtideError, Deadline, type NodeId, RingtideError, sleep, unlessAborted, VERSION } from "@ringtide/common";
import { OLDEST_NODE_RELEASE } from "@ringtide/proto";
import { runsOldestRelease } from "../base/liveness-report.ts";
import type { ClusterOptions } from "../base/options.ts";
import { MIN_CLUSTER_VERSION } from "../base/version.ts";
import type { IdentityFile } from "../formation/identity.ts";
import { olderReleaseError } from "../formation/older-release.ts";
import type { RunningCluster } from "./running-cluster.ts";

const POLL_MS = 20;
/** A wait of this length is an ordinary election. */
const FIRST_REPORT_MS = 2000;
const REPORT_INTERVAL_MS = 10_000;
const NEWEST_VERSION_WITHIN_MS = 5000;

export interface VersionWait {
  readonly cluster: RunningCluster;
  readonly options: ClusterOptions;
  readonly identity: IdentityFile;
  /** See `PeerServices.olderMember`. */
  readonly olderMember: () => NodeId | undefined;
  readonly signal: AbortSignal;
}

/** Throws CONFIG_CONFLICT if this node's hold keeps the cluster below the minimum version, instead of ending the hold. */
export function requireSupportedHold({ heldVersion }: ClusterOptions, clusterVersion: number): void {
  if (isOlderHold(heldVersion) && clusterVersion < MIN_CLUSTER_VERSION) throw olderHoldError("this node");
}

function isOlderHold(heldVersion: number | undefined): boolean {
  return heldVersion !== undefined && heldVersion < MIN_CLUSTER_VERSION;
}

function olderHoldError(node: string): RingtideError {
  return new RingtideError(
    "CONFIG_CONFLICT",
    `${node} has hold_upgrade_at with a release before ${OLDEST_NODE_RELEASE}, whose formats ${VERSION} cannot write. Remove that key on all nodes, or set it to ${OLDEST_NODE_RELEASE}. To keep the hold, start this node with its earlier release`,
  );
}

/**
 * Resolves when the cluster has the minimum version. Throws UNSUPPORTED if a running member is too old, CONFIG_CONFLICT
 * if one holds the cluster below that version, and NODE_REMOVED if this node is removed meanwhile.
 */
export async function untilMinimumVersion(wait: VersionWait): Promise<void> {
  const { cluster, options, identity, signal } = wait;
  const { clock, logger } = options.ports;
  let reportAtMs = clock.monotonicMs() + FIRST_REPORT_MS;
  while (!cluster.hasMinimumVersion) {
    const olderMember = wait.olderMember();
    if (olderMember !== undefined) throw olderReleaseError(`node ${olderMember}`);
    if (identity.now.isRemoved === true)
      throw new RingtideError("NODE_REMOVED", `the node of ${options.dataDirectory} was removed from the cluster`);
    await requireNoOlderHold(wait);
    if (clock.monotonicMs() >= reportAtMs) {
      reportAtMs = clock.monotonicMs() + REPORT_INTERVAL_MS;
      const reason = reasonOfWait(cluster);
      logger.warn("waiting for the cluster version", { reason });
      await options.onVersionWait?.(reason);
    }
    await sleep(clock, POLL_MS, signal);
  }
}

async function requireNoOlderHold({ cluster, signal }: VersionWait): Promise<void> {
  const holder = cluster.members.find(({ id }) => isOlderHold(cluster.peers.livenessOf(id)?.heldVersion));
  if (holder === undefined) return;
  try {
    // This node may be behind a cluster that had switched before the key was set.
    await unlessAborted(cluster.coordinator.confirmMeta(), signal);
  } catch (error) {
    signal.throwIfAborted();
    if (asRingtideError(error).spec.retryable) return;
    throw error;
  }
  if (!cluster.hasMinimumVersion) throw olderHoldError(`node ${holder.id}`);
}

function reasonOfWait({ members, self, peers }: RunningCluster): string {
  const others = members.filter(({ id, isLost }) => id !== self && isLost !== true).map(({ id }) => id);
  const silent = others.filter((id) => peers.livenessOf(id) === undefined);
  const start = `it serves no clients until the cluster has the formats of ${OLDEST_NODE_RELEASE} or later`;
  if (silent.length === 0) return `${start}, which the leader of the meta group has to confirm`;
  const waitsForAll = others.some((id) => runsOldestRelease(peers.livenessOf(id)));
  const advice = waitsForAll
    ? `Nodes of ${OLDEST_NODE_RELEASE} wait for all members: start or remove the missing ones, or upgrade the others to ${VERSION}`
    : `Start a majority of the nodes. If that is lost for good, run nodetool force-quorum with release ${OLDEST_NODE_RELEASE} first`;
  return `${start}, and there is no response from node ${silent.join(", ")}. ${advice}`;
}

/**
 * After a node's first start, waits briefly for the version that all members support, because an earlier client would be
 * told to upgrade the nodes.
 */
export async function untilCommonVersion({ cluster, options, signal }: VersionWait): Promise<void> {
  const { clock } = options.ports;
  const deadline = new Deadline(clock, NEWEST_VERSION_WITHIN_MS);
  const versionOf = (node: NodeId): number => {
    const report = node === cluster.self ? options : cluster.peers.livenessOf(node);
    return report?.heldVersion ?? report?.clusterVersion ?? MIN_CLUSTER_VERSION;
  };
  const isDue = (): boolean => cluster.members.every(({ id }) => versionOf(id) > cluster.metaState.clusterVersion);
  while (isDue() && !deadline.isOver) await sleep(clock, POLL_MS, signal);
}
