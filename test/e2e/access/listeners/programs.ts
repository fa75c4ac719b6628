/* The programs that listen, their ports, and the callers on the two machines. */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { ENDPOINTS, type EndpointName } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import type { Machine } from "../../../robustness/support/namespaces.ts";
import { type Finished, PROJECT, runScript, Script } from "../../../support/scripts.ts";
import type { Answer, Attempt, Call } from "./calls.ts";
import { httpCall, IOTDB_CALLS, type Tables } from "./tables.ts";

/** Nothing else runs in the namespaces, so all ports are free. */
export const PORTS = {
  meta: 9003,
  "meta heartbeats": 9004,
  data: 40010,
  "data heartbeats": 40011,
  client: 55560,
  iotdb: 6667,
  http: 18080,
  influx: 8086,
  mqtt: 1883,
  sync: 5555,
  collector: 8888,
  SyncTool: 8848,
  tables: 15432,
} as const satisfies Readonly<Record<EndpointName | (string & {}), number>>;

/** The ports between nodes. */
export const INTERNAL: readonly ListenerName[] = ["meta", "meta heartbeats", "data", "data heartbeats"];

export type ListenerName = keyof typeof PORTS;

/** The settings that turn on all of a node's ports. */
export const ALL_PORTS: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries(ENDPOINTS).flatMap(([name, { port, enable }]) => [
    [port, String(PORTS[name as EndpointName])],
    ...(enable === undefined ? [] : [[enable, "true"]]),
  ]),
);

/** Returns the calls that each listener serves. */
export function callsOf({ routes, services }: Tables): Readonly<Record<ListenerName, readonly Call[]>> {
  const service = (name: string): readonly Call[] => services.get(`ringtide.v1.${name}`) ?? [];
  const status = [httpCall("GET", "/status")];
  return {
    meta: service("Meta"),
    "meta heartbeats": service("Beat"),
    data: service("Data"),
    "data heartbeats": service("Beat"),
    client: [...service("Client"), ...IOTDB_CALLS],
    iotdb: IOTDB_CALLS,
    http: routes.get("http") ?? [],
    influx: routes.get("influx") ?? [],
    mqtt: [
      { protocol: "mqtt", version: 4 },
      { protocol: "mqtt", version: 5 },
    ],
    sync: service("Sync"),
    collector: [...service("Collector"), ...status],
    SyncTool: status,
    tables: [{ protocol: "postgresql" }],
  };
}

export function seedOf({ host }: Pick<Machine, "host">): string {
  return `${host}:${PORTS.meta}:${PORTS.data}:${PORTS.client}`;
}

/** Runs scripts of `sbin` on a machine, with one home directory. */
export class Programs {
  readonly #home: string;
  readonly #machine: Machine;
  /** The scripts that run until they are ended. */
  readonly #services: Script[] = [];

  constructor(machine: Machine, home: string) {
    this.#machine = machine;
    this.#home = home;
    mkdirSync(home, { recursive: true });
  }

  run(name: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Finished> {
    return runScript(name, args, { through: this.#machine.command, cwd: this.#home, env });
  }

  #start(name: string, args: readonly string[]): Script {
    const script = new Script(name, args, { through: this.#machine.command, cwd: this.#home });
    this.#services.push(script);
    return script;
  }

  node(name: "start-node.sh" | "add-node.sh", settings: Readonly<Record<string, string>>): Script {
    const all = { conf: `${PROJECT}/conf`, cluster_rpc_ip: this.#machine.host, ...ALL_PORTS, ...settings };
    return this.#start(
      name,
      Object.entries(all).flatMap(([key, value]) => [`--${key}`, value]),
    );
  }

  /** Starts the programs that run beside a node, at the machine's address. */
  startOthers(): void {
    const { host } = this.#machine;
    this.#start("start-data-collector.sh", ["--conf", `${PROJECT}/conf`, "--endpoint", `${host}:${PORTS.collector}`]);
    const nodes = `${host}:${PORTS.client}`;
    this.#start("start-synctool.sh", ["--conf", `${PROJECT}/conf`, "--server.host", host, "--nodes", nodes]);
    this.#start("tables.sh", ["--host", nodes, "--listen", `${host}:${PORTS.tables}`]);
    // It opens no port, which the kernel's table confirms.
    this.#start("start-sync-client.sh", ["--conf", `${PROJECT}/conf`, "--server_ip", host]);
  }

  requireRunning(): void {
    for (const script of this.#services) requireRunning(script);
  }

  async end(): Promise<void> {
    for (const script of this.#services.splice(0).reverse()) await script.end();
  }
}

function requireRunning({ child, out, err }: Script): void {
  if (child.exitCode !== null) throw new Error(`${child.spawnargs.join(" ")} has exited:\n${out}${err}`);
}

/** Waits until a script has printed the text. Fails immediately if it has exited. */
export function prints(script: Script, text: string): Promise<void> {
  return eventually(`the script prints '${text}'`, () => {
    requireRunning(script);
    return (script.out + script.err).includes(text);
  });
}

/** Makes calls from a machine, with the clients of the product and of its protocols. */
export class Caller {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor({ command: [program = "", ...args] }: Machine) {
    const main = [process.execPath, "--disable-warning=ExperimentalWarning", `${import.meta.dirname}/caller.ts`];
    this.#child = spawn(program, [...args, ...main], { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    this.#exited = once(this.#child, "exit");
  }

  async make(attempts: readonly Attempt[]): Promise<readonly Answer[]> {
    this.#child.send(attempts);
    const [answers] = await Promise.race([once(this.#child, "message"), this.#exited.then(() => [undefined])]);
    if (answers === undefined) throw new Error("the caller has exited");
    return answers as readonly Answer[];
  }

  async end(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }
}
