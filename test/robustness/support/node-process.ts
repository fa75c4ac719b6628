import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { NODE_ENVIRONMENT, type NodePorts } from "@ringtide/cli";
import type { Death, Orders, Report } from "@ringtide/testkit";
import { eventually, HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { asSetup } from "../../support/run/setup-time.ts";
import { PROJECT } from "../../support/scripts.ts";
import type { ReleasedPrograms } from "../../upgrade/support/released-programs.ts";
import { isBefore } from "../../upgrade/support/releases.ts";
import { atExit } from "./at-exit.ts";
import type { Network } from "./network.ts";

const MAINS = {
  server: `${PROJECT}/packages/server/src/main.ts`,
  failpoints: `${PROJECT}/packages/testkit/src/failpoints/main.ts`,
};
/** "script" runs the server through `start-node.sh` or `add-node.sh`. */
export type Program = keyof typeof MAINS | "script";
export type Version = "released" | "today";
export type Settings = Readonly<Record<string, string>>;

/** An earlier release refuses to start with one of these keys, so they are omitted for it. */
const FIRST_RELEASE_OF_KEY: Settings = { http_port: "0.2.0", is_sync_enable: "0.3.0", sync_server_port: "0.3.0" };

const MUTATIONS_HOOK = `${PROJECT}/packages/testkit/src/mutations/load-hook.ts`;

const STOP_MS = 20_000;
const ORDER_MS = 10_000;

interface NodesOptions {
  readonly program: Program;
  /** The release that the nodes run when they are started as "released". */
  readonly released?: ReleasedPrograms;
  /** The parent of the nodes' directories. */
  readonly directory: string;
  /** One entry per node. */
  readonly ports: readonly NodePorts[];
  /** Default: the hosts of the network, or 127.0.0.1. */
  readonly hosts?: readonly string[];
  readonly network?: Network;
  /** The number of nodes that form the cluster. The others join it. Default: all. */
  readonly seeds?: number;
  readonly settings: (ports: NodePorts, number: number) => Settings;
}

/** Creates the nodes of one cluster, without starting them. */
export function createNodes(options: NodesOptions): NodeProcess[] {
  const { program, released, network, seeds = options.ports.length } = options;
  const hostOf = (number: number): string => options.hosts?.[number - 1] ?? network?.hostOf(number) ?? "127.0.0.1";
  const seedNodes = options.ports
    .slice(0, seeds)
    .map(({ meta, data, rpc }, i) => `${hostOf(i + 1)}:${meta}:${data}:${rpc}`);
  return options.ports.map((ports, i) => {
    const number = i + 1;
    const settings = { seed_nodes: seedNodes.join(), ...options.settings(ports, number) };
    return new NodeProcess({
      ...placeNode(`${options.directory}/node-${number}`, hostOf(number), ports, settings),
      number,
      program,
      released,
      joins: number > seeds,
      command: network?.commandOf(number) ?? [],
      dial: network?.dialOf(number) ?? {},
    });
  });
}

/** Returns the part of a node's specification that follows from its directory and its addresses. */
export function placeNode(
  directory: string,
  host: string,
  ports: NodePorts,
  settings: Settings,
): Pick<NodeSpec, "directory" | "dataDirectory" | "host" | "ports" | "flags"> {
  const flags = {
    home: directory,
    cluster_rpc_ip: host,
    internal_meta_port: String(ports.meta),
    internal_data_port: String(ports.data),
    cluster_rpc_port: String(ports.rpc),
    ...settings,
  };
  return { directory, dataDirectory: settings["data_dirs"] ?? `${directory}/data`, host, ports, flags };
}

export interface NodeSpec {
  /** Counted from 1. Becomes the node's id when the cluster forms. */
  readonly number: number;
  readonly program: Program;
  readonly released: ReleasedPrograms | undefined;
  /** The default for `joins` of each start. */
  readonly joins: boolean;
  /** A command prefix, such as one that enters a network namespace. May be empty. */
  readonly command: readonly string[];
  /** Directory for log, control and report files. */
  readonly directory: string;
  readonly dataDirectory: string;
  readonly host: string;
  readonly ports: NodePorts;
  readonly flags: Settings;
  /** Maps peer addresses to the addresses to dial instead, in the format of the server with failpoints. */
  readonly dial: Readonly<Record<string, string>>;
}

export interface StartOptions {
  /** Default: "today". */
  readonly version?: Version;
  /** Configuration keys that differ for this start. */
  readonly settings?: Settings;
  /** Further arguments. */
  readonly args?: readonly string[];
  /** A further command prefix that execs the node, such as `unshare --mount`. */
  readonly command?: readonly string[];
  /** The failpoint at which the process dies. */
  readonly failpoint?: Death | undefined;
  /** The name of a bug to inject, from the catalog of mutations. */
  readonly mutation?: string | undefined;
  /** Joins as the replacement of the member that had this data directory, like `add-node.sh --replace`. */
  readonly replaces?: boolean;
  /** Joins a running cluster, like `add-node.sh`. */
  readonly joins?: boolean;
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** How a process ended. */
export interface Ending {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A node as a separate process. It can be killed, paused, and restarted with its data, also as another release. */
export class NodeProcess {
  readonly spec: NodeSpec;
  readonly logFile: string;
  /** The `data_dirs` of the next start. */
  dataDirectories: string[];
  /** The version of the most recent process. */
  version: Version = "today";
  #child: ChildProcess | undefined;
  /** The size of the log when the most recent process started. */
  #logOffset = 0;
  #ended: Promise<Ending> = Promise.resolve({ code: 0, signal: null });
  #orders: Orders = { version: 0 };
  /** The failpoint hit counts of this node's earlier processes. */
  readonly #pastHits = new Map<string, number>();

  constructor(spec: NodeSpec) {
    this.spec = spec;
    this.dataDirectories = [spec.dataDirectory];
    this.logFile = `${spec.directory}/node.log`;
  }

  get number(): number {
    return this.spec.number;
  }
  get dataDirectory(): string {
    return this.spec.dataDirectory;
  }
  /** The address of the client port. */
  get rpc(): string {
    return `${this.spec.host}:${this.spec.ports.rpc}`;
  }

  // These addresses are reserved for the node. It listens on them only if its settings say so.
  get http(): string {
    return `${this.spec.host}:${this.spec.ports.rpc + 1}`;
  }
  get iotdb(): string {
    return `${this.spec.host}:${this.spec.ports.iotdb}`;
  }
  get sync(): string {
    return `${this.spec.host}:${this.spec.ports.sync}`;
  }
  get mqtt(): string {
    return `${this.spec.host}:${this.spec.ports.mqtt}`;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }
  /** Resolves when the most recent process has exited. */
  get ended(): Promise<Ending> {
    return this.#ended;
  }
  /** 0 while no process runs. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  get #errorFile(): string {
    return `${this.spec.directory}/node.err`;
  }
  get #controlFile(): string {
    return `${this.spec.directory}/control.json`;
  }
  get #reportFile(): string {
    return `${this.spec.directory}/report.json`;
  }

  /** Starts the process. It dies at `failpoint` if one is given. */
  start(failpoint?: Death): void {
    this.startWith({ failpoint });
  }

  /** Starts the process, and waits until it accepts clients. */
  startAs(version: Version, args: readonly string[] = []): Promise<void> {
    return asSetup(() => {
      this.startWith({ version, args });
      return this.prints("ready: clients on");
    });
  }

  startWith(options: StartOptions): void {
    if (this.#child !== undefined) throw new Error(`node ${this.number} runs already`);
    const { failpoint, mutation, environment, version = "today", command = [] } = options;
    const { directory, program, dial } = this.spec;
    this.version = version;
    mkdirSync(directory, { recursive: true });
    this.#orders = { version: this.#orders.version + 1 };
    replaceFile(this.#controlFile, JSON.stringify({ ...this.#orders, ...(failpoint && { die: failpoint }) }));
    const [first = "", ...args] = [...this.spec.command, ...command, ...this.#commandLine(options)];
    const log = openSync(this.logFile, "a");
    const errors = program === "script" ? openSync(this.#errorFile, "w") : log;
    this.#logOffset = statSync(this.logFile).size;
    const child = spawn(first, args, {
      cwd: PROJECT,
      stdio: ["ignore", log, errors],
      env: {
        ...NODE_ENVIRONMENT,
        ...process.env,
        ...environment,
        FAILPOINT_CONTROL: this.#controlFile,
        FAILPOINT_REPORT: this.#reportFile,
        FAILPOINT_DIAL: JSON.stringify(dial),
        ...(mutation !== undefined && { MUTATION: mutation }),
      },
    });
    closeSync(log);
    if (errors !== log) closeSync(errors);
    const settled = atExit(() => child.kill("SIGKILL"));
    this.#child = child;
    this.#ended = once(child, "exit").then(([code, signal]) => {
      settled();
      this.#child = undefined;
      this.#keepHits();
      return { code: code as number | null, signal: signal as NodeJS.Signals | null };
    });
  }

  #commandLine({
    settings,
    args = [],
    mutation,
    replaces = false,
    joins = replaces || this.spec.joins,
  }: StartOptions): string[] {
    const { program, directory } = this.spec;
    const released = this.version === "released" ? this.spec.released : undefined;
    if (this.version === "released" && released === undefined) throw new Error(`node ${this.number} has no release`);
    const keys: Record<string, string> = { ...this.spec.flags, data_dirs: this.dataDirectories.join(), ...settings };
    // The default is left to the node and its configuration files.
    if (keys["data_dirs"] === `${directory}/data`) delete keys["data_dirs"];
    const flags = Object.entries(keys)
      .filter(([key]) => released === undefined || !isBefore(released.release, FIRST_RELEASE_OF_KEY[key] ?? "0.1.0"))
      .flatMap(([key, value]) => [key.length === 1 ? `-${key}` : `--${key}`, value]);
    flags.push(...args, ...(replaces ? ["--replace"] : []));
    if (program === "script") return [`${PROJECT}/sbin/${joins ? "add" : "start"}-node.sh`, ...flags];
    const hook = mutation === undefined ? [] : ["--import", MUTATIONS_HOOK];
    const main = released?.node ?? MAINS[program];
    return [
      process.execPath,
      "--disable-warning=ExperimentalWarning",
      ...hook,
      main,
      ...(joins ? ["add"] : []),
      ...flags,
    ];
  }

  #keepHits(): void {
    for (const [name, count] of Object.entries(this.report()?.hits ?? {}))
      this.#pastHits.set(name, (this.#pastHits.get(name) ?? 0) + count);
  }

  /** The hit count of each failpoint, summed over all processes of this node. */
  hits(): ReadonlyMap<string, number> {
    const hits = new Map(this.#pastHits);
    if (this.isRunning)
      for (const [name, count] of Object.entries(this.report()?.hits ?? {}))
        hits.set(name, (hits.get(name) ?? 0) + count);
    return hits;
  }

  /** Ends the process with SIGKILL. */
  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#ended;
  }

  /** Stops the process cleanly. Fails unless it exits with code 0 in time. */
  async stop(): Promise<void> {
    if (this.#child === undefined) return;
    const child = this.#child;
    child.kill("SIGTERM");
    // CI runs the tests of scripts and upgrades, which must pass on a machine of any speed.
    const isInCi = this.spec.program === "script" || this.spec.released !== undefined;
    const timer = setTimeout(() => child.kill("SIGKILL"), isInCi ? HANG_LIMIT_MS : STOP_MS);
    const { code, signal } = await this.#ended;
    clearTimeout(timer);
    if (code !== 0)
      throw new Error(`node ${this.number} ended with ${code ?? signal} after SIGTERM:\n${this.logTail()}`);
  }

  /** Pauses the process until `thaw`. Its sockets stay open. */
  freeze(): void {
    this.#child?.kill("SIGSTOP");
  }

  thaw(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Sends orders to a server with failpoints, and waits until they take effect. They replace all earlier orders. */
  async order(orders: Omit<Orders, "version">): Promise<void> {
    this.#orders = { ...orders, version: this.#orders.version + 1 };
    const { version } = this.#orders;
    replaceFile(this.#controlFile, JSON.stringify(this.#orders));
    await eventually(
      `node ${this.number} obeys ${JSON.stringify(orders)}`,
      async () => {
        const report = this.report();
        // The order may have killed it already.
        return !this.isRunning || (report?.pid === this.pid && report.version >= version);
      },
      { limitMs: ORDER_MS },
    );
  }

  /** The last report of the current or last process. */
  report(): Report | undefined {
    try {
      return JSON.parse(readFileSync(this.#reportFile, "utf8")) as Report;
    } catch {
      return undefined; // there is no report yet
    }
  }

  /** The output of all processes of this node. */
  get log(): string {
    try {
      return readFileSync(this.logFile, "utf8");
    } catch {
      return "(no log)";
    }
  }

  /** The output of the most recent process. */
  get output(): string {
    return readFileSync(this.logFile).toString("utf8", this.#logOffset) + this.#errors;
  }

  /** Only the program "script" keeps its standard error apart from the log. */
  get #errors(): string {
    return this.spec.program === "script" ? readFileSync(this.#errorFile, "utf8") : "";
  }

  /** Starts a script that is expected to exit by itself. Returns its exit code and its standard error. */
  async runToExit(options: StartOptions): Promise<{ readonly code: number | null; readonly err: string }> {
    this.startWith(options);
    const { code } = await this.#ended;
    return { code, err: this.#errors };
  }

  /** Waits until the process has printed the text. Fails immediately if it has exited. */
  prints(text: string): Promise<void> {
    return eventually(`node ${this.number} prints '${text}'`, () => {
      if (!this.isRunning) throw new Error(`the node at ${this.rpc} ended:\n${this.output}`);
      return this.output.includes(text);
    });
  }

  /** Returns the status and body of a page, or "" while the port is closed. Uses loopback, as `host` may not resolve. */
  async page(path: string): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.spec.ports.rpc + 1}${path}`).catch(() => undefined);
    return response === undefined ? "" : `${response.status} ${(await response.text()).trim()}`;
  }

  /** Waits until the response of /ready contains the text. */
  reportsReadiness(text: string): Promise<void> {
    return eventually(`node ${this.number} reports '${text}'`, async () => (await this.page("/ready")).includes(text));
  }

  logTail(lines = 12): string {
    return this.log.trimEnd().split("\n").slice(-lines).join("\n");
  }
}

function replaceFile(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.tmp`, content);
  renameSync(`${path}.tmp`, path);
}
