import { RingtideError } from "@ringtide/common";

/**
 * What the members of a cluster may send each other and write to their logs. The version rises once all members know
 * the newer one, so nodes of two releases understand each other and give the same answers.
 *
 * Versions 1, 2 and 3 are released, as 0.1.0, 0.2.0 and 0.3.0, and never change. Whatever is new between nodes or on disk
 * comes with version 4, and has its line in `common/src/features.ts`.
 */
export type ClusterVersion = 1 | 2 | 3 | 4;

export const NEWEST_CLUSTER_VERSION: ClusterVersion = 4;

/** Checks the version that a log or a state names. FORMAT_UNKNOWN when this program is too old for it. */
export function knownClusterVersion(version: number): ClusterVersion {
  if (version === 1 || version === 2 || version === 3 || version === 4) return version;
  throw new RingtideError("FORMAT_UNKNOWN", `the cluster has version ${version}: update this node`);
}

/** The newest version that this program and a peer both know. `newest` is the peer's. The first release sends 0. */
export function commonClusterVersion(newest: number): ClusterVersion {
  return knownClusterVersion(Math.min(Math.max(1, newest), NEWEST_CLUSTER_VERSION));
}
