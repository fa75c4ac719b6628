import { LocalCluster } from "../../support/local-cluster.ts";
import { packDirectory } from "../support/archive.ts";

/**
 * Starts a cluster with the scripts of a checked-out release. Each setting has the form KEY=VALUE. The release chooses
 * the ports, so that the stored directory names none that a test may be given later.
 */
export async function startRelease(
  checkout: string,
  directory: string,
  nodes: number,
  settings: readonly string[],
): Promise<LocalCluster> {
  const cluster = new LocalCluster(directory, checkout);
  await cluster.control("start", "--nodes", `${nodes}`, ...settings.flatMap((one) => ["--set", one]));
  return cluster;
}

export async function killAll(cluster: LocalCluster): Promise<void> {
  for (const { number } of cluster.state.nodes) await cluster.control("kill", `${number}`);
}

export function pack({ directory }: LocalCluster, archive: string): void {
  // With time.json, the nodes would doubt the clock of a test that opens the archive months later.
  packDirectory(directory, archive, ["run", "time.json", "node.log", "LOCK", "LOG", "LOG.old"]);
}
