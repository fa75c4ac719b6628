import { type Config, loadConfig } from "@ringtide/common";
import { SeededRandom } from "../random/seeded-random.ts";

const KIB = 1024;
const META_PORT = 9003;
const DATA_PORT = 40010;
const CLIENT_PORT = 55560;

/** The first secret of a simulated cluster. */
export const SIM_SECRET = "the-secret-of-a-simulated-cluster";

/** Where the data or the log of a node is kept while an empty disk takes its place. */
export const DATA_ASIDE = "/data-aside";
export const LOG_ASIDE = "/log-aside";

/**
 * Sizes so small that a light load causes flushes, new log segments and log truncation within seconds. Groups split
 * into only two parts, because each replica takes time to simulate.
 */
export const SMALL_SIZES: Partial<Config> = {
  raftLogBufferSize: 64 * KIB,
  maxRaftLogPersistDataSizePerFile: 256 * KIB,
  memtableCloseBytes: 64 * KIB,
  logCloseBytes: 128 * KIB,
  compactionFiles: 3,
  minNumOfLogsInMem: 10,
  maxNumOfLogsInMem: 40,
  minGroupsPerNode: 1,
};

/** Every n-th seed has the default block size. */
const DEFAULT_BLOCKS_EVERY = 5;

/**
 * Chooses the rows of a merged block for a seed. A device gets blocks of its own from an eighth of that many rows on.
 * Simulated clients write few rows, so only small blocks make devices move between packs and blocks of their own.
 */
export function drawBlockRows(seed: number, choices: readonly number[] = [16, 32, 64, 256]): number | undefined {
  return seed % DEFAULT_BLOCKS_EVERY === 0 ? undefined : new SeededRandom(seed ^ 0x0b10c5).pick(choices);
}

export function clientAddress(host: string): string {
  return `${host}:${CLIENT_PORT}`;
}

/** The address that joining nodes use for this node. */
export function seedAddress(host: string): Config["seedNodes"][number] {
  return { host, metaPort: META_PORT, dataPort: DATA_PORT, clientPort: CLIENT_PORT };
}

/**
 * Builds the configuration of one simulated node: the defaults, then `flags` as on its command line, then `changes`.
 * The validated minimums are too high for a simulation, so `changes` bypass validation.
 */
export function simConfig(
  host: string,
  hosts: readonly string[],
  flags: Readonly<Record<string, string>> = {},
  changes: Partial<Config> = {},
): Config {
  const { config } = loadConfig({
    clusterText: "",
    engineText: "",
    clusterFile: "ringtide-cluster.properties",
    engineFile: "ringtide-engine.properties",
    flags: {
      cluster_rpc_ip: host,
      internal_meta_port: String(META_PORT),
      internal_data_port: String(DATA_PORT),
      cluster_rpc_port: String(CLIENT_PORT),
      seed_nodes: hosts.map((each) => `${each}:${META_PORT}:${DATA_PORT}:${CLIENT_PORT}`).join(","),
      data_dirs: "/data",
      internal_secret: SIM_SECRET,
      ...flags,
    },
  });
  return { ...config, ...changes };
}
