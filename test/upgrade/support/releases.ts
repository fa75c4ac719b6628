import type { ClusterVersion } from "@ringtide/cluster";

export interface Release {
  readonly number: string;
  /** The newest cluster version that its nodes support. */
  readonly clusterVersion: ClusterVersion;
}

/** Keyed by commit, which is also the name of the release's directory in `versions/`. */
const RELEASES: Readonly<Record<string, Release>> = {
  "7a5a97a": { number: "0.1.0", clusterVersion: 1 },
  c8c11993: { number: "0.2.0", clusterVersion: 2 },
  "7e4ced9c": { number: "0.3.0", clusterVersion: 3 },
  "24583581": { number: "0.4.0", clusterVersion: 4 },
  f7d665ff: { number: "0.5.0", clusterVersion: 5 },
  baef76a0c: { number: "0.6.0", clusterVersion: 6 },
};

export function releaseOf(commit: string): Release {
  const release = RELEASES[commit];
  if (release === undefined) throw new Error(`add ${commit} to RELEASES in ${import.meta.filename}`);
  return release;
}

/** True when `release` came before the release `number`, which need not exist yet. */
export function isBefore(release: Release, number: string): boolean {
  return release.number.localeCompare(number, "en", { numeric: true }) < 0;
}
