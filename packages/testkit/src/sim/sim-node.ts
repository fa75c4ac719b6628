import { MIN_CLUSTER_VERSION, MIN_ENCODER_VERSION } from "@ringtide/cluster";
import { asRingtideError, type Config, type GroupNumber, type Passwords, type RingtideError } from "@ringtide/common";
import { Node, type NodeOptions } from "@ringtide/server";
import type { ReceiversConfig } from "@ringtide/session";
import { simCompression } from "../ports/sim-compression.ts";
import type { Machine, Process } from "../ports/world.ts";
import { seedAddress } from "./sim-config.ts";

/** Stores passwords unhashed, which takes no time. No real password is used here. */
const PLAIN: Passwords = {
  credentialOf: async (password) => password,
  isOutdated: () => false,
  verify: async (password, credential) => password === credential,
  markOf: (...texts) => JSON.stringify(texts),
  hashOfToken: (token) => [...token].reverse().join(""),
};

/** The key with which programs on a node's machine authenticate to it. */
export const OWNER_KEY = "owner";

/** The generation interval. The real one, an hour, is longer than a run. */
export const GENERATION_INTERVAL_MS = 2000;

/** The format versions of the release from which a rolling upgrade works. */
const PREVIOUS_RELEASE = { encoderVersion: MIN_ENCODER_VERSION, clusterVersion: MIN_CLUSTER_VERSION } as const;

export type NodePorts = NodeOptions["ports"];

type NodeState = "off" | "starting" | "runs" | "stopping" | "failed";

/** A node of a simulated cluster: a machine with the whole server on it. */
export class SimNode {
  readonly name: string;
  readonly machine: Machine;
  readonly config: Config;
  /** Applied in order to the environment interfaces of each new process, to observe or change what the server does. */
  readonly portWrappers: ((ports: NodePorts) => NodePorts)[] = [];
  /** Returns the threads for large aggregates. By default there are none. */
  scansOf: (process: Process) => NodeOptions["scans"] = () => undefined;
  /** Called when a process has ended in any way. */
  readonly onEnded: (() => void)[] = [];
  /** Called when a process begins to serve. */
  readonly onServing: (() => void)[] = [];
  /** Called when a process exits on its own, because it failed to start or hit a fatal error. */
  readonly onFailure: ((error: RingtideError) => void)[] = [];
  /** Called when the machine has got an empty disk for a new node. */
  readonly onRenewed: (() => void)[] = [];
  /** Limits the next start to the format versions of the previous release. Later starts use the newest versions. */
  startsPreviousRelease = false;
  /** Replaces `cluster_rpc_ip` from the next start on. */
  advertisedHost: string | undefined;
  /** Changes of the configuration from the next start on. */
  configChanges: Partial<Config> = {};
  /** Says which hosts the node treats as its own machine. By default all, so that scenarios need no passwords. */
  isOwnMachine: (host: string) => boolean = () => true;
  /** How the node joins a cluster with an empty disk. If undefined, it forms one with the other seed nodes. */
  join: NodeOptions["join"];
  /** True after damage that its first disk does not record: another disk was lost, or a read returned wrong bytes. */
  hasDamagedFiles = false;
  /** Returns the nodes that a joining node contacts, as its operator would list them. */
  runningNodes: () => readonly string[] = () => [];
  /** The receivers of alerts. A change takes effect immediately. */
  receivers: ReceiversConfig["receivers"] = new Map();
  generationIntervalMs = GENERATION_INTERVAL_MS;
  readonly blockRows: number | undefined;
  #isRemoved = false;
  #state: NodeState = "off";
  #node: Node | undefined;
  #failure: RingtideError | undefined;
  #stop = new AbortController();

  constructor(machine: Machine, config: Config, blockRows?: number) {
    this.name = machine.name;
    this.machine = machine;
    this.config = config;
    this.blockRows = blockRows;
  }

  get state(): NodeState {
    return this.#state;
  }

  /** The running server. Undefined while it does not serve. */
  get node(): Node | undefined {
    return this.#node;
  }

  /** The error with which the last process exited on its own. */
  get failure(): RingtideError | undefined {
    return this.#failure;
  }

  /** True once the node has learned that the cluster has removed it. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  get isPaused(): boolean {
    return this.machine.process?.owner.isPaused === true;
  }

  /** Returns the folders of a replica on the mounted disks. There are two while it moves between disks. */
  foldersOf(group: GroupNumber): readonly string[] {
    const folders = this.config.dataDirs.map((directory) => `${directory}/groups/${group}`);
    return folders.filter((folder) => this.machine.diskAt(folder).tree.find(folder) !== undefined);
  }

  /** Starts a process. `state` becomes "runs" once it serves, or "failed". */
  start(): void {
    const process = this.machine.start();
    this.#state = "starting";
    this.#failure = undefined;
    this.#stop = new AbortController();
    const fail = (error: unknown) => this.#fail(process, error);
    const config = this.#configToStart();
    const versions = this.startsPreviousRelease ? PREVIOUS_RELEASE : {};
    const { signal } = this.#stop;
    this.startsPreviousRelease = false;
    const ports = this.portWrappers.reduce<NodePorts>((inner, wrap) => wrap(inner), process);
    const { join } = this;
    const onRemoved = () => {
      if (this.machine.process !== process) return;
      this.#isRemoved = true;
      if (this.#state === "runs") this.stop();
    };
    const how = {
      ...versions,
      ...(join !== undefined && { join }),
      onRemoved,
      http: process.http,
      receivers: () => ({ file: `/${config.alertReceiversFile}`, receivers: this.receivers }),
      passwords: PLAIN,
      compression: simCompression,
      issueOwnerKey: () => OWNER_KEY,
      isOwnMachine: (host: string) => this.isOwnMachine(host),
      audit: () => undefined,
      generationIntervalMs: this.generationIntervalMs,
      blockRows: this.blockRows,
      scans: this.scansOf(process),
    };
    Node.start({ config, home: "/", ports, onFatal: fail, signal, ...how }).then((node) => {
      if (this.machine.process !== process) return;
      this.#node = node;
      this.#state = "runs";
      for (const hook of this.onServing) hook();
      if (this.#isRemoved) this.stop();
    }, fail);
  }

  #configToStart(): Config {
    const running = this.join === undefined ? [] : this.runningNodes();
    const { advertisedHost } = this;
    const config = { ...this.config, ...this.configChanges, clusterRpcIp: advertisedHost ?? this.config.clusterRpcIp };
    if (running.length === 0) return config;
    return { ...config, seedNodes: running.map(seedAddress) };
  }

  /** Puts an empty disk into the machine, which must be off. The next start joins the cluster as a new node. */
  renew(join: NodeOptions["join"]): void {
    this.machine.disk.clear();
    this.#isRemoved = false;
    this.join = join;
    for (const hook of this.onRenewed) hook();
  }

  /** Handles a process that has exited on its own. */
  #fail(process: Process, error: unknown): void {
    if (this.machine.process !== process) return;
    this.#failure = asRingtideError(error);
    if (this.#failure.code === "NODE_REMOVED") this.#isRemoved = true;
    process.logger.fatal("the node stops", { code: this.#failure.code, reason: this.#failure.message });
    this.#ended("failed");
    this.machine.kill();
    for (const hook of this.onEnded) hook();
    for (const hook of this.onFailure) hook(this.#failure);
  }

  #ended(state: NodeState): void {
    this.#state = state;
    this.#node = undefined;
  }

  /** Like kill -9. */
  kill(): void {
    this.#ended("off");
    this.machine.kill();
    for (const hook of this.onEnded) hook();
  }

  /** Cuts the machine's power: data that was not synced may be lost. */
  losePower(): void {
    this.#ended("off");
    this.machine.losePower();
    for (const hook of this.onEnded) hook();
  }

  /**
   * Stops the node like SIGTERM. `state` becomes "off" when it has stopped, or "failed" when it could not stop cleanly.
   */
  stop(): void {
    const node = this.#node;
    const process = this.machine.process;
    if (node === undefined || process === undefined) throw new Error(`${this.name} is not running: kill it instead`);
    this.#ended("stopping");
    node.close().then(
      () => {
        if (this.machine.process === process) this.kill();
      },
      (error: unknown) => this.#fail(process, error),
    );
  }

  pause(): void {
    this.machine.process?.pause();
  }

  resume(): void {
    this.machine.process?.resume();
  }
}
