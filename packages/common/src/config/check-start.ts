import { RingtideError } from "../errors.ts";
import { isLoopback, isUnspecified, type Seed, seedText } from "./addresses.ts";
import type { Config } from "./schema.ts";

export interface StartChecks {
  /** `seed`: the node forms the cluster with the other seeds. `add`: it joins a running cluster. */
  readonly mode: "seed" | "add";
  /** True if the data directory has no identity yet. A node with an identity restarts regardless of the seed list. */
  readonly firstFormation: boolean;
  readonly resolves: (host: string) => Promise<boolean>;
}

/**
 * Rejects a start that cannot succeed, with CONFIG_CONFLICT or HOST_UNRESOLVED. The host names of the node and its
 * seeds need not resolve yet: the node waits for them.
 */
export async function checkStart(config: Config, checks: StartChecks): Promise<void> {
  if (isUnspecified(config.clusterRpcIp))
    throw conflict(
      `cluster_rpc_ip ${config.clusterRpcIp} is not reachable by others: set it to the node's own address, and set bind_address=${config.clusterRpcIp}`,
    );
  if (checks.firstFormation) checkSeeds(config, checks.mode);
  const host = config.bindAddress;
  if (host !== "" && host !== config.clusterRpcIp && !(await checks.resolves(host)))
    throw new RingtideError(
      "HOST_UNRESOLVED",
      `host name '${host}' of bind_address does not resolve: use an address of this machine`,
      { details: { host } },
    );
}

/** Resolves `seed_nodes=self`: the node is then its only seed, and its cluster begins with one replica. */
export function foundingConfig(config: Config): Config {
  return config.seedNodes.length > 0 ? config : { ...config, seedNodes: [ownSeed(config)], defaultReplicaNum: 1 };
}

function ownSeed(config: Config): Seed {
  return {
    host: config.clusterRpcIp,
    metaPort: config.internalMetaPort,
    dataPort: config.internalDataPort,
    clientPort: config.clusterRpcPort,
  };
}

/** The part of `checkStart` that needs no other machine. */
export function checkSeeds(given: Config, mode: "seed" | "add"): void {
  if (mode === "add" && given.seedNodes.length === 0)
    throw conflict(
      "the data directory is empty, and seed_nodes=self names no cluster to join: mount the node's disk, or set seed_nodes to a node of the running cluster",
    );
  const config = foundingConfig(given);
  const seeds = config.seedNodes;
  checkRepeated(seeds);
  checkLoopback(config.clusterRpcIp, seeds);
  if (mode === "add") return;
  const quorum = Math.floor(config.defaultReplicaNum / 2) + 1;
  if (seeds.length < quorum)
    throw conflict(
      `seed_nodes has ${seeds.length} nodes, fewer than the quorum ${quorum} of default_replica_num ${config.defaultReplicaNum}: list all nodes of the new cluster, or set seed_nodes=self for a single node`,
    );
  const self = ownSeed(config);
  if (!seeds.some((seed) => seedText(seed).toLowerCase() === seedText(self).toLowerCase()))
    throw conflict(
      `this node ${seedText(self)} is not among seed_nodes ${seeds.map(seedText).join(",")}: add it to the list, or add the node to a running cluster with add-node.sh`,
    );
}

/** Checks that no seed is repeated, and that no two seeds on one host use the same port. */
function checkRepeated(seeds: readonly Seed[]): void {
  const owners = new Map<string, Seed>();
  for (const seed of seeds) {
    for (const port of [seed.metaPort, seed.metaPort + 1, seed.dataPort, seed.dataPort + 1, seed.clientPort]) {
      const endpoint = `${seed.host.toLowerCase()}:${port}`;
      const owner = owners.get(endpoint);
      if (owner !== undefined && seedText(owner) === seedText(seed) && owner !== seed)
        throw conflict(`seed_nodes lists ${seedText(seed)} twice`);
      if (owner !== undefined)
        throw conflict(
          owner === seed
            ? `seed ${seedText(seed)} of seed_nodes uses port ${port} twice (heartbeats use the ports after meta and data)`
            : `seeds ${seedText(owner)} and ${seedText(seed)} of seed_nodes both use port ${port} of ${seed.host}`,
        );
      owners.set(endpoint, seed);
    }
  }
}

function checkLoopback(self: string, seeds: readonly Seed[]): void {
  const other = seeds.find((seed) => isLoopback(seed.host) !== isLoopback(self));
  if (other !== undefined)
    throw conflict(
      `cluster_rpc_ip ${self} and seed ${seedText(other)} mix loopback and external addresses: nodes on other machines cannot reach a loopback address`,
    );
}

function conflict(message: string): RingtideError {
  return new RingtideError("CONFIG_CONFLICT", message);
}
