import { ClusterNode, type ClusterOptions, type NodeAddresses } from "@ringtide/cluster";
import { type Clock, type Disk, type GroupNumber, groupName, type Net, sleep } from "@ringtide/common";
import {
  type Machine,
  NodeFiles,
  type Process,
  SimClock,
  type SimLogLine,
  TASK_MODULES,
  World,
} from "@ringtide/testkit";
import { createDigest } from "@ringtide/tsfile";
import { GROUP, nodeOptions, replicaOf } from "./nodes.ts";

// The first digest compiles a WebAssembly module. That takes real time, in which virtual time would run on.
await createDigest();

const POLL_MS = 10;
/** Ends a test that waits for something that never happens. */
const TEST_LIMIT_MS = 300_000;

/** How one start of a node differs from the others. */
export interface Start {
  readonly changes?: Partial<ClusterOptions>;
  /** Wraps the node's disk. */
  readonly disk?: ((disk: Disk, clock: Clock) => Disk) | undefined;
  /** Wraps the node's network. */
  readonly net?: (net: Net) => Net;
  readonly signal?: AbortSignal;
}

/**
 * Nodes on simulated machines, where minutes of virtual time pass at once. There are two ways to let time pass:
 *
 * - Within `simulate`, it passes whenever the test waits, so the test simply awaits the nodes' promises.
 * - Otherwise it passes only in `during`, `pass` and `until`. That lets a test act between any two events.
 */
export class VirtualNodes {
  readonly world = new World(1, { taskModules: TASK_MODULES });
  readonly running = new Map<number, ClusterNode>();
  /** The test's own clock. */
  readonly clock: Clock = new SimClock(this.world.scheduler, this.world.scheduler.owner("test"));
  readonly #machines = new Map<number, Machine>();
  #changes: Partial<ClusterOptions>;
  #seeds: readonly NodeAddresses[] = [1, 2, 3].map(addressesOf);
  #isDriven = false;

  constructor(changes: Partial<ClusterOptions> = {}) {
    this.#changes = changes;
    for (const id of [1, 2, 3]) this.machine(id);
  }

  /** Runs the scheduler until `test` has settled. */
  drive(test: () => Promise<void>): Promise<void> {
    this.#isDriven = true;
    return this.during(test(), TEST_LIMIT_MS);
  }

  /** Starts nodes 1 to `count` as the seeds of a new cluster. `changes` also apply to later starts. */
  async form(
    count: number,
    changes: Partial<ClusterOptions> = {},
    how: (id: number) => Start = () => ({}),
  ): Promise<void> {
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    this.#seeds = ids.map(addressesOf);
    this.#changes = { ...this.#changes, ...changes };
    await Promise.all(ids.map((id) => this.start(id, how(id))));
  }

  async start(id: number, how: Start = {}): Promise<ClusterNode> {
    const machine = this.machine(id);
    // The process of a node that was stopped, or that failed to start.
    if (!this.running.has(id)) machine.kill();
    const node = await this.startIn(machine.start(), id, how);
    this.running.set(id, node);
    return node;
  }

  /** Starts a node on the data directory of node `id` in the given process. It is not added to `running`. */
  startIn(process: Process, id: number, how: Start = {}): Promise<ClusterNode> {
    const { clock, random, openKv, compute, logger, metrics } = process;
    const disk = how.disk?.(process.disk, clock) ?? process.disk;
    const net = how.net?.(process.net) ?? process.net;
    const ports = { clock, random, disk, openKv, net, compute, logger, metrics };
    const options = nodeOptions(ports, this.directory(id), addressesOf(id), this.#seeds);
    return ClusterNode.start(
      { ...options, ...this.#changes, ...how.changes },
      how.signal ?? new AbortController().signal,
    );
  }

  /** Shuts nodes down cleanly. */
  async stop(...ids: readonly number[]): Promise<void> {
    const nodes = ids.map((id) => this.node(id));
    for (const id of ids) this.running.delete(id);
    await Promise.all(nodes.map((node) => node.close()));
  }

  kill(id: number): void {
    this.running.delete(id);
    this.machine(id).kill();
  }

  node(id: number): ClusterNode {
    const node = this.running.get(id);
    if (node === undefined) throw new Error(`node ${id} does not run`);
    return node;
  }

  /** The running nodes, ordered by id. */
  get all(): ClusterNode[] {
    return [...this.running.keys()].sort((a, b) => a - b).map((id) => this.node(id));
  }

  replica(id: number, group: GroupNumber = GROUP): ReturnType<typeof replicaOf> {
    return replicaOf(this.node(id), group);
  }

  machine(id: number): Machine {
    const machine = this.#machines.get(id) ?? this.world.addMachine(`n${id}`);
    this.#machines.set(id, machine);
    return machine;
  }

  /** The data directory of a node. */
  directory(id: number): string {
    return `/data/node-${id}`;
  }

  files(id: number): NodeFiles {
    return new NodeFiles(this.machine(id).disk, this.directory(id));
  }

  /** The log lines of all nodes whose message begins with `prefix`. */
  logged(prefix: string): SimLogLine[] {
    return this.world.logs.lines.filter(({ message }) => message.startsWith(prefix));
  }

  /** True once the node has installed a snapshot of the group. */
  hasInstalledSnapshot(id: number, group: GroupNumber = GROUP): boolean {
    const { name } = this.machine(id);
    return this.logged("snapshot installed").some(
      ({ process, fields }) => process === name && fields["group"] === groupName(group),
    );
  }

  /** Lets virtual time pass until `work` has settled. Fails when that takes longer than `limitMs`. Not within `simulate`. */
  during<T>(work: Promise<T>, limitMs = 60_000): Promise<T> {
    return this.world.scheduler.runFor(work, this.world.nowMs + limitMs);
  }

  async pass(ms: number): Promise<void> {
    if (this.#isDriven) await sleep(this.clock, ms);
    else await this.world.scheduler.runUntil(() => false, this.world.nowMs + ms);
  }

  async until(what: string, holds: () => boolean, limitMs = 60_000): Promise<void> {
    if (this.#isDriven) return this.poll(what, holds, limitMs);
    if (await this.world.scheduler.runUntil(holds, this.world.nowMs + limitMs)) return;
    throw new Error(`not within ${limitMs} ms of virtual time: ${what}`);
  }

  /** Like `until`, for a condition that has to ask the nodes. Only within `simulate`. */
  async poll(what: string, holds: () => boolean | Promise<boolean>, limitMs = 60_000): Promise<void> {
    const endMs = this.world.nowMs + limitMs;
    while (!(await holds())) {
      if (this.world.nowMs > endMs) throw new Error(`not within ${limitMs} ms of virtual time: ${what}`);
      await this.pass(POLL_MS);
    }
  }

  /** Waits until node 1 leads GROUP, whose preferred leader it is. */
  untilNode1Leads(): Promise<void> {
    return this.until("node 1 leads its group", () => this.replica(1).raft.status().leaderReady, 15_000);
  }
}

export function addressesOf(id: number): NodeAddresses {
  return { host: `n${id}`, metaPort: 1000, dataPort: 2000, clientPort: 3000 };
}

/** Runs a test in virtual time. It must not wait for real timers or real I/O: virtual time would run on meanwhile. */
export function simulate(test: (nodes: VirtualNodes) => Promise<void>): Promise<void> {
  const nodes = new VirtualNodes();
  return nodes.drive(() => test(nodes));
}
