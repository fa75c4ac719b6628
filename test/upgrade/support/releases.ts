import type { ClusterVersion } from "@ringtide/cluster";

export interface Release {
  /** Also the name of its directory in `versions/`. */
  readonly commit: string;
  readonly number: string;
  /** The newest cluster version that its nodes support. */
  readonly clusterVersion: ClusterVersion;
}

/** The only release that can run beside the current version, as a node or as a program. */
export const PREVIOUS: Release = { commit: "baef76a0c", number: "0.6.0", clusterVersion: 6 };

const RELEASES: readonly Release[] = [
  { commit: "7a5a97a", number: "0.1.0", clusterVersion: 1 },
  { commit: "c8c11993", number: "0.2.0", clusterVersion: 2 },
  { commit: "7e4ced9c", number: "0.3.0", clusterVersion: 3 },
  { commit: "24583581", number: "0.4.0", clusterVersion: 4 },
  { commit: "f7d665ff", number: "0.5.0", clusterVersion: 5 },
  PREVIOUS,
];

export function releaseOf(commit: string): Release {
  const release = RELEASES.find((one) => one.commit === commit);
  if (release === undefined) throw new Error(`add ${commit} to RELEASES in ${import.meta.filename}`);
  return release;
}

/** True when `release` came before the release `number`, which need not exist yet. */
export function isBefore(release: Release, number: string): boolean {
  return release.number.localeCompare(number, "en", { numeric: true }) < 0;
}
