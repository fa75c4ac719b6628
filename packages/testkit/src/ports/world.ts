import { SeededRandom } from "../random/seeded-random.ts";
import { DiskStore, type DiskStoreOptions } from "./disk/disk-store.ts";
import { type FileSystems, SimDisk } from "./disk/sim-disk.ts";
import { openSimKv } from "./kv/sim-kv.ts";
import { Network, type NetworkOptions } from "./net/network.ts";
import { type EndOfProcess, SimNet } from "./net/sim-net.ts";
import type { Owner } from "./owner.ts";
import { Scheduler } from "./scheduler.ts";
import { SimClock, type SimClockOptions } from "./sim-clock.ts";
import { simCompute, type TaskModule } from "./sim-compute.ts";
import { type SimHttpServer, simHttp } from "./sim-http.ts";
import { LogBook, type LogLevel } from "./sim-logger.ts";
import { SimMetrics } from "./sim-metrics.ts";

export interface WorldOptions {
  readonly network?: NetworkOptions;
  readonly log?: { readonly level?: LogLevel; readonly capacity?: number };
  /** Modules with tasks for Compute, by their URL. */
  readonly taskModules?: ReadonlyMap<string, TaskModule>;
}

export interface MachineOptions {
  readonly disk?: DiskStoreOptions;
  /** Milliseconds that the machine's monotonic clock counts in a millisecond of virtual time. */
  readonly clockRate?: number;
  /** Error of the machine's wall clock. */
  readonly wallOffsetMs?: number;
  /** On a slow machine: how long a piece of work takes. */
  readonly slowWorkMs?: number | undefined;
}

/** Everything that one seed decides: time, the network and the machines. */
export class World {
  readonly scheduler = new Scheduler();
  readonly random: SeededRandom;
  readonly network: Network;
  readonly logs: LogBook;
  readonly taskModules: ReadonlyMap<string, TaskModule>;
  /** The servers that processes can send HTTP requests to, by the host of their URL. */
  readonly httpServers = new Map<string, SimHttpServer>();
  readonly #machines = new Map<string, Machine>();

  constructor(seed: number, options: WorldOptions = {}) {
    this.random = new SeededRandom(seed);
    this.network = new Network(this.scheduler, this.random.fork(), options.network);
    this.logs = new LogBook(() => this.scheduler.nowMs, options.log);
    this.taskModules = options.taskModules ?? new Map();
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  /** Adds a machine. Its name is also its host name. */
  addMachine(name: string, options: MachineOptions = {}): Machine {
    if (this.#machines.has(name)) throw new Error(`machine ${name} already exists`);
    const machine = new Machine(this, name, options);
    this.#machines.set(name, machine);
    return machine;
  }

  get machines(): readonly Machine[] {
    return [...this.#machines.values()];
  }
}

/** A simulated machine. Its disk outlives its processes: a node, and optionally a second program. */
export class Machine implements FileSystems {
  readonly name: string;
  /** The root file system. */
  readonly disk: DiskStore;
  /** Further disks, by mount point. */
  readonly mounts = new Map<string, DiskStore>();
  readonly crossings: string[] = [];
  /** All disks, mounted or not. */
  readonly #disks: DiskStore[];
  readonly #world: World;
  #clockRate: number;
  #wallOffsetMs: number;
  readonly #slowWorkMs: number | undefined;
  #process: Process | undefined;
  #beside: Process | undefined;

  constructor(world: World, name: string, options: MachineOptions) {
    this.#world = world;
    this.name = name;
    this.disk = new DiskStore(world.scheduler, world.random.fork(), options.disk);
    this.#disks = [this.disk];
    this.#clockRate = options.clockRate ?? 1;
    this.#wallOffsetMs = options.wallOffsetMs ?? 0;
    this.#slowWorkMs = options.slowWorkMs;
    world.network.addHost(name);
  }

  /** Mounts an empty disk. Removing it from `mounts` leaves the mount point as an empty directory of the root disk. */
  addDisk(mountPoint: string, options: DiskStoreOptions = {}): DiskStore {
    const disk = new DiskStore(this.#world.scheduler, this.#world.random.fork(), options);
    disk.prepareDirectory(mountPoint);
    this.disk.prepareDirectory(mountPoint);
    this.#disks.push(disk);
    this.mounts.set(mountPoint, disk);
    return disk;
  }

  diskAt(path: string): DiskStore {
    for (const [point, disk] of this.mounts) if (path === point || path.startsWith(`${point}/`)) return disk;
    return this.disk;
  }

  /** The running process, if there is one. */
  get process(): Process | undefined {
    return this.#process;
  }

  /** The second process, if there is one. */
  get beside(): Process | undefined {
    return this.#beside;
  }

  /** Starts a process. Switches the machine on if it is off. */
  start(): Process {
    if (this.#process !== undefined) throw new Error(`a process is already running on ${this.name}`);
    this.#process = this.#makeProcess();
    return this.#process;
  }

  /** Starts a second process, which shares the disk with the first one. */
  startBeside(): Process {
    if (this.#beside !== undefined) throw new Error(`a second process is already running on ${this.name}`);
    this.#beside = this.#makeProcess();
    return this.#beside;
  }

  #makeProcess(): Process {
    this.#world.network.setUp(this.name, true);
    const clock = { rate: this.#clockRate, wallOffsetMs: this.#wallOffsetMs, slowWorkMs: this.#slowWorkMs };
    return new Process(this.#world, this, clock);
  }

  /** Like kill -9: all data that the process wrote stays, synced or not, and its peers get resets. */
  kill(): void {
    this.#end(this.#process, "reset");
    this.#process = undefined;
  }

  killBeside(): void {
    this.#end(this.#beside, "reset");
    this.#beside = undefined;
  }

  /**
   * Cuts the power: data that was not synced may be lost, and peers hear nothing. The machine stays off until `start`.
   */
  losePower(): void {
    this.#end(this.#process, "silent");
    this.#end(this.#beside, "silent");
    this.#process = undefined;
    this.#beside = undefined;
    for (const disk of this.#disks) disk.losePower();
    this.#world.network.setUp(this.name, false);
  }

  #end(process: Process | undefined, how: EndOfProcess): void {
    if (process === undefined) return;
    process.owner.end();
    process.net.processEnded(how);
    for (const disk of this.#disks) {
      disk.device.processEnds(process.owner);
      if (how === "reset") disk.processEnded(process.owner);
    }
  }

  setClockRate(rate: number): void {
    this.#clockRate = rate;
    for (const process of [this.#process, this.#beside]) process?.clock.setRate(rate);
  }

  /** Moves the wall clock forward or back. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
    for (const process of [this.#process, this.#beside]) process?.clock.jumpWall(byMs);
  }
}

/** A running process with the environment interfaces that a node needs (`ClusterOptions.ports`). */
export class Process {
  readonly owner: Owner;
  readonly clock: SimClock;
  readonly random: SeededRandom;
  readonly disk: SimDisk;
  readonly openKv: ReturnType<typeof openSimKv>;
  readonly net: SimNet;
  readonly http: ReturnType<typeof simHttp>;
  readonly compute: ReturnType<typeof simCompute>;
  readonly logger: ReturnType<LogBook["logger"]>;
  readonly metrics = new SimMetrics();

  constructor(world: World, machine: Machine, clock: Omit<SimClockOptions, "offsetMs">) {
    const { scheduler, network } = world;
    this.owner = scheduler.owner(machine.name);
    this.random = world.random.fork();
    this.clock = new SimClock(scheduler, this.owner, { ...clock, offsetMs: this.random.unit() * 1000 });
    this.disk = new SimDisk(scheduler, this.owner, machine);
    this.openKv = openSimKv(scheduler, this.owner, machine.disk);
    this.net = new SimNet(network, this.owner, this.clock, machine.name);
    this.http = simHttp(network, this.owner, world.httpServers);
    this.compute = simCompute(this.owner, { disk: this.disk, clock: this.clock }, world.taskModules);
    this.logger = world.logs.logger(machine.name);
  }

  /** Pauses the process, like SIGSTOP. */
  pause(): void {
    this.owner.pause();
  }

  resume(): void {
    this.owner.resume();
  }
}
