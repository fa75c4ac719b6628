import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { BACKUPS } from "../support/versions.ts";

/** Writes `backups/COMMIT`, an encrypted backup by the release. `kind` names the cluster's packed directory. */
export async function writeBackup(cluster: LocalCluster, commit: string, kind: string): Promise<void> {
  const target = `${BACKUPS}/${commit}`;
  mkdirSync(target);
  writeFileSync(`${target}/of`, `${commit}/${kind}\n`);
  // The key is published with the backup, so it need not be secret.
  writeFileSync(`${target}/key`, `${createHash("sha256").update(commit).digest("hex")}\n`, { mode: 0o600 });
  await cluster.script(
    "backup.sh",
    "--to",
    `${target}/store`,
    "--key-file",
    `${target}/key`,
    "-h",
    cluster.addresses.join(),
  );
}
