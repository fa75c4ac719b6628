import { type ConnectOptions, connect, type Session } from "@ringtide/client";
import type { Config } from "@ringtide/common";
import { COMPACT_FILES, compactFiles, ENCODE_MEMTABLE, encodeMemtable } from "@ringtide/engine";
import { AGGREGATE_TASK, aggregateTask } from "@ringtide/query";
import { CHECK_RECORDS, checkRecords } from "@ringtide/raftlog";
import { findNamesToBytes, PARSE_STATEMENT, parseToBytes } from "@ringtide/sql";
import {
  createDigest,
  DIGEST_BLOCKS,
  digestBlocks,
  digestWholeFile,
  SALVAGE_FILE,
  salvageFile,
} from "@ringtide/tsfile";
import type { TaskModule } from "../ports/sim-compute.ts";
import { type MachineOptions, type Process, World, type WorldOptions } from "../ports/world.ts";
import { ClusterChecks } from "./checks/cluster-checks.ts";
import { clientAddress, SMALL_SIZES, simConfig } from "./sim-config.ts";
import { SimNode } from "./sim-node.ts";

export interface SimClusterOptions extends WorldOptions {
  readonly seed: number;
  /** The world that the cluster runs in. Default: a new one. */
  readonly world?: World;
  /** Prefix of the machine names. Default: `node`. */
  readonly machineName?: string;
  readonly nodes?: number;
  /** Configuration keys, as on the command line of each node. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Configuration overrides that bypass validation. Default: SMALL_SIZES. */
  readonly changes?: Partial<Config>;
  /** The rows of a merged block. Default: that of real nodes. */
  readonly blockRows?: number | undefined;
  /** Disk and clock of each node's machine. `position` counts from 0. */
  readonly machine?: (position: number) => MachineOptions;
  /** The `location` of each node. Default: none. */
  readonly location?: (position: number) => string;
  /** Restarts every node that exits on its own. Default: false. */
  readonly isSupervised?: boolean;
  /** The fewest data groups that will ever share a node's memory. More make the memory check stricter. Default: 1. */
  readonly minGroups?: number;
}

/** The modules with the tasks that nodes run on worker threads. */
export const TASK_MODULES = new Map<string, TaskModule>([
  [AGGREGATE_TASK.module, { aggregateTask }],
  [COMPACT_FILES.module, { compactFiles }],
  [ENCODE_MEMTABLE.module, { encodeMemtable }],
  [DIGEST_BLOCKS.module, { digestBlocks, digestWholeFile }],
  [SALVAGE_FILE.module, { salvageFile }],
  [CHECK_RECORDS.module, { checkRecords }],
  [PARSE_STATEMENT.module, { parseToBytes, findNamesToBytes }],
]);

/** Virtual time in which the cluster must form. */
const FORMATION_LIMIT_MS = 60_000;
const RESTART_AFTER_MS = 1500;

/** A client program on its own machine. */
export interface SimClient {
  readonly process: Process;
  readonly session: Session;
}

function hasLeft({ isRemoved, state }: SimNode): boolean {
  return isRemoved && (state === "off" || state === "failed");
}

/**
 * A cluster of complete nodes and their clients in one simulated world. Its invariants are checked after every event:
 * `run`, `runUntil` and `runFor` reject with the first violation.
 */
export class SimCluster {
  readonly world: World;
  readonly checks: ClusterChecks;
  readonly #options: SimClusterOptions;
  readonly #seeds: readonly string[];
  readonly #machines: SimNode[];
  #clients = 0;

  constructor(options: SimClusterOptions) {
    this.world = options.world ?? new World(options.seed, { taskModules: TASK_MODULES, ...options });
    this.checks = new ClusterChecks(this.world, options.minGroups ?? 1);
    this.#options = options;
    this.#seeds = Array.from({ length: options.nodes ?? 3 }, (_, i) => this.#hostOf(i));
    this.#machines = this.#seeds.map((host, position) => this.#makeNode(host, position));
  }

  #hostOf(position: number): string {
    return `${this.#options.machineName ?? "node"}${position + 1}`;
  }

  #makeNode(host: string, position: number): SimNode {
    const { flags, changes = SMALL_SIZES, machine, blockRows, location } = this.#options;
    const ownFlags = location === undefined ? flags : { ...flags, location: location(position) };
    const config = simConfig(host, this.#seeds, ownFlags, changes);
    const node = new SimNode(this.world.addMachine(host, machine?.(position)), config, blockRows);
    node.runningNodes = () => this.nodes.filter(({ state }) => state === "runs").map(({ name }) => name);
    this.checks.watch(node, position < this.#seeds.length ? position + 1 : 0);
    if (this.#options.isSupervised) this.supervise(node);
    return node;
  }

  /** Restarts the machine's node whenever it exits on its own. Call it at most once per machine. */
  supervise(node: SimNode): void {
    const stopReplacing = (): void => {
      if (node.join?.replace === true) node.join = { replace: false };
    };
    // If the disk is emptied again, the cluster must reject the node instead of replacing it once more.
    node.onServing.push(stopReplacing);
    node.onFailure.push(({ code }) => {
      // The node that it should replace has been removed in the meantime.
      if (code === "NODE_UNKNOWN") stopReplacing();
      this.world.network.owner.after(RESTART_AFTER_MS, "supervisor", () => {
        if (node.state === "failed" && !node.isRemoved) node.start();
      });
    });
  }

  /** All nodes except those that were removed from the cluster and have stopped. */
  get nodes(): readonly SimNode[] {
    return this.#machines.filter((node) => !hasLeft(node));
  }

  /** Machines without a node, because the cluster has removed it. */
  get idle(): readonly SimNode[] {
    return this.#machines.filter(hasLeft);
  }

  /** Adds a machine that is in no cluster yet; see `SimNode.renew`. */
  addNode(): SimNode {
    const position = this.#machines.length;
    const node = this.#makeNode(this.#hostOf(position), position);
    this.#machines.push(node);
    return node;
  }

  node(position: number): SimNode {
    const node = this.#machines[position];
    if (node === undefined) throw new Error(`there is no node ${position}`);
    return node;
  }

  /** Starts all nodes, and runs until all of them serve. */
  async form(): Promise<void> {
    // Loading this takes real time, which must not happen during the run.
    await createDigest();
    for (const node of this.nodes) node.start();
    await this.runUntil(
      () => this.nodes.every((node) => node.state === "runs"),
      FORMATION_LIMIT_MS,
      "the cluster forms",
    );
  }

  run(forMs: number): Promise<void> {
    return this.world.scheduler.run(this.world.nowMs + forMs);
  }

  /** Runs until the condition holds. Fails when it does not hold within `limitMs`. */
  async runUntil(holds: () => boolean, limitMs: number, what: string): Promise<void> {
    if (await this.world.scheduler.runUntil(holds, this.world.nowMs + limitMs)) return;
    const states = this.nodes.map(
      (node) => `${node.name} ${node.state}${node.failure ? `: ${node.failure.message}` : ""}`,
    );
    throw new Error(`not within ${limitMs} ms of virtual time: ${what} (${states.join(", ")})`);
  }

  /** Runs until `work` has settled, and returns its result. */
  runFor<T>(work: Promise<T>, limitMs: number): Promise<T> {
    return this.world.scheduler.runFor(work, this.world.nowMs + limitMs);
  }

  /** Starts a process for a client, on its own machine. */
  addClientProcess(): Process {
    return this.world.addMachine(`${this.#options.machineName ?? ""}client${++this.#clients}`).start();
  }

  /** Opens a session. Await it through `runFor`, or from within the run. */
  async connect(options: Partial<ConnectOptions> = {}, process = this.addClientProcess()): Promise<SimClient> {
    const { net, clock, random } = process;
    const addresses = this.nodes.map((node) => clientAddress(node.name));
    const session = await connect({ addresses, net, clock, random, clientName: process.owner.name, ...options });
    return { process, session };
  }
}
