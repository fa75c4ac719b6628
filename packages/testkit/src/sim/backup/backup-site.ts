import {
  type BackupOptions,
  type BackupResult,
  makeBackup,
  Repository,
  type RepositoryOptions,
  type RestoredNode,
  restoreNode,
} from "@ringtide/backup";
import { parseAddress } from "@ringtide/common";
import type { ObjectStore } from "@ringtide/object-store";
import { simCompression } from "../../ports/sim-compression.ts";
import type { Process } from "../../ports/world.ts";
import { SimCluster, type SimClusterOptions } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { SimStore } from "../sim-store.ts";

export const SAFE = "s3://safe";
const RETRY_TIMEOUT_MS = 20_000;
const NEVER = new AbortController().signal;

export interface RestoreChoice {
  /** The backup's number. Default: the newest backup. */
  readonly number?: number;
  /** The store that holds the backup. Default: the site's store. */
  readonly store?: ObjectStore;
  readonly acceptsLoss?: boolean;
  readonly withoutTtl?: boolean;
}

/** A cluster, a store for its backups, and the clusters that are restored from them. */
export class BackupSite {
  readonly cluster: SimCluster;
  readonly store: SimStore;
  /** The output lines of the programs. */
  readonly said: string[] = [];
  key: Uint8Array | undefined;
  readonly #options: SimClusterOptions;
  #clusters = 0;

  constructor(options: SimClusterOptions) {
    this.#options = options;
    this.cluster = new SimCluster({ ...options, isSupervised: true });
    this.store = new SimStore(this.cluster.world);
  }

  /** Starts a machine with an empty disk. Its node joins the cluster. */
  join(node: SimNode, how: { readonly replace: boolean }): void {
    node.renew(how);
    node.start();
  }

  optionsOf(process: Process, store: ObjectStore = this.store.open(SAFE, process)): RepositoryOptions {
    const { clock, random, logger } = process;
    const say = (line: string) => {
      this.said.push(line);
      logger.info(line);
    };
    return {
      store,
      key: this.key,
      compression: simCompression,
      clock,
      random,
      retryTimeoutMs: RETRY_TIMEOUT_MS,
      say,
      signal: NEVER,
    };
  }

  /** Does what backup.sh does. Await it through `runFor`, or from within the run. */
  backUp(process: Process, changes: Partial<BackupOptions> = {}, { nodes } = this.cluster): Promise<BackupResult> {
    const addresses = nodes.map(({ name }) => parseAddress(clientAddress(name)));
    return makeBackup({ ...this.optionsOf(process), net: process.net, addresses, ...changes });
  }

  /** Creates the machines of another cluster, with empty disks. */
  newCluster(nodes: number, flags: Readonly<Record<string, string>> = {}): SimCluster {
    const { world } = this.cluster;
    const all = { ...this.#options.flags, default_replica_num: String(Math.min(3, nodes)), ...flags };
    return new SimCluster({ ...this.#options, world, nodes, flags: all, machineName: `new${++this.#clusters}-` });
  }

  /** Does what restore.sh does, on a node's machine. The caller must end the process before it starts the node. */
  async restore({ machine, config, blockRows }: SimNode, choice: RestoreChoice = {}): Promise<RestoredNode> {
    const { number, store, acceptsLoss = false, withoutTtl = false } = choice;
    const process = machine.start();
    const repository = await Repository.open(this.optionsOf(process, store));
    const backup = await repository.choose(number);
    const place = { ports: process, dataDirectory: "/data", logDirectory: "/data/log", blockRows };
    return restoreNode({ ...place, repository, backup, config, acceptsLoss, withoutTtl });
  }
}
