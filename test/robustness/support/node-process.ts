import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { NODE_ENVIRONMENT } from "@ringtide/cli";
import type { Death, Orders, Report } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { PROJECT } from "../../support/scripts.ts";
import { atExit } from "./at-exit.ts";

const MAINS = {
  server: `${PROJECT}/packages/server/src/main.ts`,
  failpoints: `${PROJECT}/packages/testkit/src/failpoints/main.ts`,
};
export type Program = keyof typeof MAINS;

const MUTATIONS_HOOK = `${PROJECT}/packages/testkit/src/mutations/load-hook.ts`;

const STOP_MS = 20_000;
const ORDER_MS = 10_000;

export interface NodeSpec {
  /** Counted from 1. Becomes the node's id when the cluster forms. */
  readonly number: number;
  readonly program: Program;
  /** A command prefix, such as one that enters a network namespace. May be empty. */
  readonly command: readonly string[];
  /** Directory for log, control and report files. */
  readonly directory: string;
  readonly dataDirectory: string;
  /** The address of the client port. */
  readonly rpc: string;
  readonly flags: Readonly<Record<string, string>>;
  /** Maps peer addresses to the addresses to dial instead, in the format of the server with failpoints. */
  readonly dial: Readonly<Record<string, string>>;
}

interface StartOptions {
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

/** A node as a separate process. It can be killed, paused, and restarted with its data. */
export class NodeProcess {
  readonly spec: NodeSpec;
  readonly logFile: string;
  /** The `data_dirs` of the next start. */
  dataDirectories: string[];
  #child: ChildProcess | undefined;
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
  get rpc(): string {
    return this.spec.rpc;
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

  startWith({ failpoint, mutation, replaces = false, joins = replaces, environment }: StartOptions): void {
    if (this.#child !== undefined) throw new Error(`node ${this.number} runs already`);
    const { directory, program, command, flags, dial } = this.spec;
    mkdirSync(directory, { recursive: true });
    this.#orders = { version: this.#orders.version + 1 };
    replaceFile(this.#controlFile, JSON.stringify({ ...this.#orders, ...(failpoint && { die: failpoint }) }));
    const [first = process.execPath, ...rest] = [...command, process.execPath];
    const keys = { ...flags, data_dirs: this.dataDirectories.join() };
    const settings = Object.entries(keys).flatMap(([key, value]) => [`--${key}`, value]);
    const args = [...(joins ? ["add"] : []), ...settings, ...(replaces ? ["--replace"] : [])];
    const hook = mutation === undefined ? [] : ["--import", MUTATIONS_HOOK];
    const log = openSync(this.logFile, "a");
    const child = spawn(first, [...rest, "--disable-warning=ExperimentalWarning", ...hook, MAINS[program], ...args], {
      cwd: PROJECT,
      stdio: ["ignore", log, log],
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
    const settled = atExit(() => child.kill("SIGKILL"));
    this.#child = child;
    this.#ended = once(child, "exit").then(([code, signal]) => {
      settled();
      this.#child = undefined;
      this.#keepHits();
      return { code: code as number | null, signal: signal as NodeJS.Signals | null };
    });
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
    const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS);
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

  logTail(lines = 12): string {
    return this.log.trimEnd().split("\n").slice(-lines).join("\n");
  }
}

function replaceFile(path: string, content: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.tmp`, content);
  renameSync(`${path}.tmp`, path);
}
