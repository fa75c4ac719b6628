import { NodeFiles } from "../ports/disk/node-files.ts";
import type { SimCluster } from "./sim-cluster.ts";

/**
 * Overwrites the data files of a cluster's only node with zeros, and restarts it. Returns a function that restores them
 * as an operator would from a copy.
 */
export async function damageDataFiles(cluster: SimCluster): Promise<() => Promise<void>> {
  const node = cluster.node(0);
  const files = new NodeFiles(node.machine.disk, `${node.config.dataDirs[0]}/groups`);
  const names = files.list(".").flatMap((group) => files.list(group).map((name) => `${group}/${name}`));
  const intact = new Map(names.filter((name) => name.endsWith(".tsfile")).map((name) => [name, files.read(name)]));
  const restartWith = async (contentOf: (bytes: Uint8Array) => Uint8Array): Promise<void> => {
    node.kill();
    for (const [name, bytes] of intact) files.write(name, contentOf(bytes));
    await cluster.form();
  };
  await restartWith(({ length }) => new Uint8Array(length));
  return () => restartWith((bytes) => bytes);
}
