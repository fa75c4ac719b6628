import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { BACKUPS } from "../support/versions.ts";
import type { ReleasedCluster } from "./released-cluster.ts";

/** Writes `backups/COMMIT`, an encrypted backup by the release. `kind` names the cluster's packed directory. */
export function writeBackup(cluster: ReleasedCluster, commit: string, kind: string): void {
  const target = `${BACKUPS}/${commit}`;
  mkdirSync(target);
  writeFileSync(`${target}/of`, `${commit}/${kind}\n`);
  // The key is published with the backup, so it need not be secret.
  writeFileSync(`${target}/key`, `${createHash("sha256").update(commit).digest("hex")}\n`, { mode: 0o600 });
  cluster.run("backup.sh", "--to", `${target}/store`, "--key-file", `${target}/key`, "-h", cluster.addresses.join());
}
