import { RingtideError } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";

/**
 * The cluster version determines what members may send to each other and write to their logs. It increases only when
 * all members support the newer one, so nodes of two releases understand each other and return the same results.
 *
 * Versions 1 to 6 were released as 0.1.0 to 0.6.0, and never change. Anything new on the wire or on disk
 * belongs to version 7, and is listed in `common/src/features.ts`.
 */
export type ClusterVersion = 1 | 2 | 3 | 4 | 5 | 6 | 7;

export const NEWEST_CLUSTER_VERSION: ClusterVersion = 7;

/**
 * The oldest version at which a node serves. Older directories open, and switch to this version first. Only nodes of
 * `OLDEST_NODE_RELEASE` or later can run beside this release.
 */
export const MIN_CLUSTER_VERSION: ClusterVersion = 6;

/** The newest block encoder of `OLDEST_NODE_RELEASE`. */
export const MIN_ENCODER_VERSION: EncoderVersion = 3;

/** Validates a version from a log or a stored state. Throws FORMAT_UNKNOWN if this release is too old for it. */
export function knownClusterVersion(version: number): ClusterVersion {
  if (Number.isInteger(version) && version >= 1 && version <= NEWEST_CLUSTER_VERSION) return version as ClusterVersion;
  throw new RingtideError("FORMAT_UNKNOWN", `the cluster has version ${version}: update this node`);
}

/** Returns the newest version that both this node and a peer support. `newest` is the peer's. */
export function commonClusterVersion(newest: number): ClusterVersion {
  return knownClusterVersion(Math.min(Math.max(1, newest), NEWEST_CLUSTER_VERSION));
}
