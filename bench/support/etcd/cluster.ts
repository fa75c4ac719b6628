import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { choosePorts } from "@ringtide/cli";
import { directNetwork, type Network } from "../../../test/robustness/support/network.ts";
import { ServerProcesses } from "../server-processes.ts";
import { EtcdClient } from "./client.ts";
import { encodePut, headerOf, leaderOf } from "./messages.ts";

const MEMBERS = 3;
const STATUS = "/etcdserverpb.Maintenance/Status";
export const PUT = "/etcdserverpb.KV/Put";
const READY_MS = 30_000;
/** Puts cycle through this many keys, so that the store stays small. */
const KEYS = 1024;

/** Version of the installed etcd. Undefined when there is none. */
export function etcdVersion(): string | undefined {
  try {
    return /etcd Version: (\S+)/.exec(execFileSync("etcd", ["--version"], { encoding: "utf8" }))?.[1] ?? "unknown";
  } catch {
    return undefined;
  }
}

/**
 * A local etcd cluster of three members with its default settings. Each put is on the disks of two members before it is
 * acknowledged.
 */
export class EtcdCluster {
  readonly #processes = new ServerProcesses();
  #addresses: readonly string[] = [];
  #leader: EtcdClient | undefined;
  #revision = 0;

  async start(directory: string, network: Network = directNetwork): Promise<void> {
    const ports = await choosePorts(MEMBERS, undefined);
    await network.open(ports);
    const members = ports.map(({ meta, data }, i) => ({
      name: `etcd-${i + 1}`,
      client: `${network.hostOf(i + 1)}:${meta}`,
      peer: `http://${network.hostOf(i + 1)}:${data}`,
      prefix: network.commandOf(i + 1),
    }));
    const initial = members.map(({ name, peer }) => `${name}=${peer}`).join(",");
    for (const { name, client, peer, prefix } of members) {
      mkdirSync(`${directory}/${name}`, { recursive: true, mode: 0o700 });
      const flags: Record<string, string> = {
        name,
        "data-dir": `${directory}/${name}`,
        "listen-client-urls": `http://${client}`,
        "advertise-client-urls": `http://${client}`,
        "listen-peer-urls": peer,
        "initial-advertise-peer-urls": peer,
        "initial-cluster": initial,
      };
      const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
      const [command = "etcd", ...words] = [...prefix, "etcd", ...args];
      this.#processes.start(command, words, `${directory}/${name}.log`);
    }
    this.#addresses = members.map(({ client }) => client);
    await this.findLeader();
  }

  /** The client address of each member. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** Connects to the current leader, and returns its number, counted from 1. */
  async findLeader(): Promise<number> {
    let number = 0;
    this.#leader?.close();
    await this.#processes.until(async () => {
      for (const [i, address] of this.#addresses.entries()) {
        const client = new EtcdClient(address);
        const status = await client.call(STATUS, new Uint8Array(0)).catch(() => undefined);
        if (status !== undefined && leaderOf(status) !== 0 && leaderOf(status) === headerOf(status).member) {
          number = i + 1;
          this.#leader = client;
          this.#revision = headerOf(status).revision;
          return true;
        }
        client.close();
      }
      return false;
    }, READY_MS);
    return number;
  }

  get pids(): readonly number[] {
    return this.#processes.pids;
  }

  /** Sends a put to the leader. */
  async put(number: number, value: Uint8Array): Promise<void> {
    await this.#call(PUT, encodePut(Buffer.from(`bench/${number % KEYS}`), value));
  }

  /** Number of puts that took effect since the last call. */
  async putsSince(): Promise<number> {
    const { revision } = headerOf(await this.#call(STATUS, new Uint8Array(0)));
    const puts = revision - this.#revision;
    this.#revision = revision;
    return puts;
  }

  #call(path: string, request: Uint8Array): Promise<Uint8Array> {
    if (this.#leader === undefined) throw new Error("etcd is not running");
    return this.#leader.call(path, request);
  }

  async end(): Promise<void> {
    this.#leader?.close();
    await this.#processes.end();
  }
}
