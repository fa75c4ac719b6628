import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { NODE_ENVIRONMENT, type NodePorts } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { PROJECT } from "../../support/scripts.ts";
import type { ReleasedPrograms } from "./released-programs.ts";
import { isBefore } from "./releases.ts";

/** The number of nodes that form the cluster. Further nodes join it. */
export const SEEDS = 3;

export type Version = "released" | "today";

/** A node that can be restarted with a different version, in the same directory and with the same flags. */
export class UpgradableNode {
  readonly address: string;
  /** The address for IoTDB clients, since 0.2.0. */
  readonly iotdb: string;
  /** The address of `http_port`, since 0.2.0. */
  readonly http: string;
  /** The address for sync clients, since 0.3.0. */
  readonly sync: string;
  /** The address that is reserved for MQTT. The node listens on it only if it is started with `mqttFlags`. */
  readonly mqtt: string;
  readonly mqttFlags: readonly string[];
  readonly dataDirectory: string;
  version: Version = "released";
  readonly #programs: ReleasedPrograms;
  readonly #ports: NodePorts;
  readonly #flags: readonly string[];
  readonly #joins: boolean;
  readonly #log: string;
  #child: ChildProcess | undefined;

  constructor(
    number: number,
    home: string,
    ports: readonly NodePorts[],
    programs: ReleasedPrograms,
    conf: string = programs.conf,
  ) {
    const own = ports[number - 1] as NodePorts;
    this.address = `127.0.0.1:${own.rpc}`;
    this.iotdb = `127.0.0.1:${own.iotdb}`;
    this.http = `127.0.0.1:${own.rpc + 1}`;
    this.sync = `127.0.0.1:${own.sync}`;
    this.mqtt = `127.0.0.1:${own.mqtt}`;
    this.mqttFlags = ["--mqtt_port", `${own.mqtt}`];
    this.dataDirectory = `${home}/node-${number}/data`;
    this.#programs = programs;
    this.#ports = own;
    this.#joins = number > SEEDS;
    this.#log = `${home}/node-${number}.log`;
    this.#flags = Object.entries({
      // An operator keeps the configuration files of the earlier version.
      c: conf,
      home: `${home}/node-${number}`,
      internal_meta_port: own.meta,
      internal_data_port: own.data,
      cluster_rpc_port: own.rpc,
      rpc_port: own.iotdb,
      seed_nodes: ports
        .slice(0, SEEDS)
        .map(({ meta, data, rpc }) => `127.0.0.1:${meta}:${data}:${rpc}`)
        .join(","),
    }).flatMap(([key, value]) => [key.length === 1 ? `-${key}` : `--${key}`, String(value)]);
  }

  get logFile(): string {
    return this.#log;
  }

  get log(): string {
    return readFileSync(this.#log, "utf8");
  }

  /** Starts the node and waits until it is ready. If it exits first, fails with its log. */
  async start(version: Version, moreFlags: readonly string[] = []): Promise<void> {
    this.version = version;
    const program = version === "today" ? `${PROJECT}/packages/server/src/main.ts` : this.#programs.node;
    const out = openSync(this.#log, "w");
    const knowsKeysOf = (number: string) => version === "today" || !isBefore(this.#programs.release, number);
    const laterFlags = [
      ...(knowsKeysOf("0.2.0") ? ["--http_port", `${this.#ports.rpc + 1}`] : []),
      ...(knowsKeysOf("0.3.0") ? ["--is_sync_enable", "true", "--sync_server_port", `${this.#ports.sync}`] : []),
    ];
    const args = [program, ...(this.#joins ? ["add"] : []), ...this.#flags, ...laterFlags, ...moreFlags];
    const child = spawn(process.execPath, ["--disable-warning=ExperimentalWarning", ...args], {
      stdio: ["ignore", out, out],
      env: { ...NODE_ENVIRONMENT, ...process.env },
    });
    closeSync(out);
    this.#child = child;
    await eventually(`node at ${this.address} is ready`, async () => {
      if (child.exitCode !== null) throw new Error(`the node at ${this.address} ended:\n${this.log}`);
      return this.log.includes("ready: clients on");
    });
  }

  /** Stops the node. Returns the exit code. */
  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<number | null> {
    const child = this.#child;
    if (child === undefined) return null;
    if (child.exitCode === null && child.signalCode === null) {
      const ended = once(child, "exit");
      child.kill(signal);
      await ended;
    }
    return child.exitCode;
  }
}
