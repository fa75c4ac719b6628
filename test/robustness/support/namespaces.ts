import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { promisify } from "node:util";
import { atExit } from "./at-exit.ts";
import type { Network } from "./network.ts";

const run = promisify(execFile);
const ip = (...args: readonly string[]) => run("ip", args);

const HOST_NUMBER = 254;
/** A hardware address that no interface on the bridge has. Packets sent to it are lost. */
const NOBODY = "02:00:00:00:00:01";
const NAME = /^rt(\d+)[bn]\d*/;

/**
 * A network in which each node has its own network namespace and address. A bridge in another namespace connects the
 * nodes, and this process reaches them through one more link.
 *
 * To block a direction, its packets are sent to an unused hardware address. They are lost silently, as in a broken
 * network, and no packet filter is needed.
 */
export class Namespaces implements Network {
  readonly #prefix = `rt${process.pid}`;
  readonly #subnet: string;
  /** The blocked directions. */
  readonly #cuts = new Map<string, { readonly from: number; readonly to: number }>();
  /** The nodes that have packet filter rules. */
  readonly #filtering = new Set<number>();
  #nodes = 0;
  #settled: () => void = () => undefined;

  constructor() {
    const taken = new Set(
      Object.values(networkInterfaces())
        .flat()
        .map((each) => each?.address.split(".").slice(0, 3).join(".")),
    );
    const free = Array.from({ length: 250 }, (_, i) => `10.${200 + (i % 50)}.${(process.pid + i) % 250}`);
    this.#subnet = free.find((subnet) => !taken.has(subnet)) ?? "10.200.0";
  }

  get #bridge(): string {
    return `${this.#prefix}b`;
  }
  /** Name of the link in this process's namespace. */
  get #hostLink(): string {
    return `${this.#prefix}h`;
  }
  #namespace(node: number): string {
    return `${this.#prefix}n${node}`;
  }

  get #names(): string[] {
    return [...Array.from({ length: this.#nodes }, (_, i) => this.#namespace(i + 1)), this.#bridge];
  }

  get here(): string {
    return this.hostOf(HOST_NUMBER);
  }

  hostOf(node: number): string {
    return `${this.#subnet}.${node}`;
  }

  commandOf(node: number): readonly string[] {
    return ["ip", "netns", "exec", this.#namespace(node)];
  }

  dialOf(): Readonly<Record<string, string>> {
    return {};
  }

  async open(ports: readonly unknown[]): Promise<void> {
    await removeLeftovers();
    this.#settled = atExit(() => {
      for (const name of this.#names) spawnSync("ip", ["netns", "del", name]);
    });
    await ip("netns", "add", this.#bridge);
    await ip("-n", this.#bridge, "link", "add", "br0", "type", "bridge");
    await ip("-n", this.#bridge, "link", "set", "br0", "up");
    while (this.#nodes < ports.length) await this.add();
    await this.#plug(HOST_NUMBER, [], this.#hostLink);
    await ip("addr", "add", `${this.here}/24`, "dev", this.#hostLink);
    await ip("link", "set", this.#hostLink, "up");
  }

  async add(): Promise<void> {
    if (this.#nodes + 1 === HOST_NUMBER) throw new Error("the subnet has no address for another node");
    const node = ++this.#nodes;
    const name = this.#namespace(node);
    await ip("netns", "add", name);
    await this.#plug(node, ["netns", name], "eth0");
    await configure(name, this.hostOf(node));
  }

  /** Connects the bridge with an interface in another namespace. */
  async #plug(number: number, where: readonly string[], name: string): Promise<void> {
    const port = `${this.#prefix}p${number}`;
    const inner = `${this.#prefix}e${number}`;
    await ip("link", "add", port, "type", "veth", "peer", "name", inner);
    await ip("link", "set", port, "netns", this.#bridge);
    if (where.length > 0) {
      await ip("link", "set", inner, ...where);
      await ip("-n", where[1] ?? "", "link", "set", inner, "name", name);
    } else await ip("link", "set", inner, "name", name);
    await ip("-n", this.#bridge, "link", "set", port, "master", "br0", "up");
  }

  /** Blocks everything that `from` sends to `to`. The other direction stays open. */
  async cut(from: number, to: number): Promise<void> {
    await this.#changeNeighbor("replace", from, to, ["lladdr", NOBODY, "nud", "permanent"]);
    this.#cuts.set(`${from}>${to}`, { from, to });
  }

  async #changeNeighbor(verb: string, from: number, to: number, attributes: readonly string[] = []): Promise<void> {
    const namespace = from === HOST_NUMBER ? [] : ["-n", this.#namespace(from)];
    const device = from === HOST_NUMBER ? this.#hostLink : "eth0";
    await ip(...namespace, "neigh", verb, this.hostOf(to), "dev", device, ...attributes);
  }

  /** Blocks both directions between two nodes. */
  async cutLink(one: number, other: number): Promise<void> {
    await Promise.all([this.cut(one, other), this.cut(other, one)]);
  }

  /** Partitions a node from all other nodes in both directions. This process can still reach it. */
  async isolate(node: number): Promise<void> {
    const others = Array.from({ length: this.#nodes }, (_, i) => i + 1).filter((other) => other !== node);
    await Promise.all(others.map((other) => this.cutLink(node, other)));
  }

  /** Drops all packets to and from a node, including those of this process, as if it had lost power. */
  async dropAll(node: number): Promise<void> {
    await Promise.all([this.isolate(node), this.cutLink(node, HOST_NUMBER)]);
  }

  /** Like a tunnel with a small MTU that sends no ICMP errors. Needs nftables. */
  dropLargePackets(from: number, to: number): Promise<void> {
    return this.#dropIncoming(from, to, "ip length > 1400");
  }

  /** Needs nftables. */
  blockPort(from: number, to: number, port: number): Promise<void> {
    return this.#dropIncoming(from, to, `tcp dport ${port}`);
  }

  async #dropIncoming(from: number, to: number, condition: string): Promise<void> {
    this.#filtering.add(to);
    const commands = [
      "add table ip faults",
      "add chain ip faults incoming { type filter hook input priority 0; }",
      `add rule ip faults incoming ip saddr ${this.hostOf(from)} ${condition} drop`,
    ];
    await ip("netns", "exec", this.#namespace(to), "nft", commands.join("; "));
  }

  /** Limits the traffic to a node for the rest of the test. Packets that do not fit in a queue of 100 ms are dropped. */
  async limitRate(node: number, kilobitsPerSecond: number): Promise<void> {
    const limit = ["tbf", "rate", `${kilobitsPerSecond}kbit`, "burst", "4k", "latency", "100ms"];
    await run("tc", ["-n", this.#bridge, "qdisc", "add", "dev", `${this.#prefix}p${node}`, "root", ...limit]);
  }

  async heal(): Promise<void> {
    for (const node of this.#filtering)
      await ip("netns", "exec", this.#namespace(node), "nft", "delete table ip faults");
    this.#filtering.clear();
    const cuts = [...this.#cuts.values()];
    this.#cuts.clear();
    await Promise.all(cuts.map(({ from, to }) => this.#changeNeighbor("del", from, to)));
  }

  async close(): Promise<void> {
    for (const name of this.#names) await removeNamespace(name);
    // The links disappear with their namespaces, unless opening the network failed halfway.
    await ip("link", "del", this.#hostLink).catch(() => undefined);
    this.#settled();
  }
}

/** A network namespace with one address besides loopback. */
export interface Machine {
  readonly host: string;
  /** The prefix that runs a command there. */
  readonly command: readonly string[];
}

let pairs = 0;

/** Two network namespaces with one link between them. They have no other route, not even to this process. */
export class MachinePair {
  readonly first: Machine;
  readonly second: Machine;
  readonly #names: readonly string[];
  readonly #settled: () => void;

  private constructor(first: string, second: string) {
    // These addresses are reserved for documentation.
    this.first = { host: "192.0.2.1", command: ["ip", "netns", "exec", first] };
    this.second = { host: "192.0.2.2", command: ["ip", "netns", "exec", second] };
    this.#names = [first, second];
    this.#settled = atExit(() => {
      for (const name of this.#names) spawnSync("ip", ["netns", "del", name]);
    });
  }

  static async open(): Promise<MachinePair> {
    await removeLeftovers();
    const prefix = `rt${process.pid}n0p${++pairs}`;
    const [first, second] = [`${prefix}a`, `${prefix}b`];
    const pair = new MachinePair(first, second);
    await ip("netns", "add", first);
    await ip("netns", "add", second);
    await ip("-n", first, "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", second);
    await configure(first, pair.first.host);
    await configure(second, pair.second.host);
    return pair;
  }

  async close(): Promise<void> {
    for (const name of this.#names) await removeNamespace(name);
    this.#settled();
  }
}

/** Returns the kernel's table of the TCP and UDP sockets that listen on a machine, as `tcp 192.0.2.1:9003`. */
export async function listeningSockets({ command: [program = "", ...args] }: Machine): Promise<string[]> {
  const { stdout } = await run(program, [...args, "ss", "--no-header", "--listening", "--numeric", "--tcp", "--udp"]);
  const rows = stdout.split("\n").filter((line) => line !== "");
  return rows.map((row) => row.split(/\s+/)).map(([protocol, , , , address]) => `${protocol} ${address}`);
}

async function configure(namespace: string, host: string): Promise<void> {
  await ip("-n", namespace, "link", "set", "lo", "up");
  await ip("-n", namespace, "addr", "add", `${host}/24`, "dev", "eth0");
  await ip("-n", namespace, "link", "set", "eth0", "up");
}

async function removeNamespace(name: string): Promise<void> {
  await ip("netns", "del", name).catch(() => undefined);
}

/** Removes the namespaces of tests that were killed. */
async function removeLeftovers(): Promise<void> {
  const { stdout } = await ip("netns", "list");
  for (const line of stdout.split("\n")) {
    const [name = "", pid] = NAME.exec(line) ?? [];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) await removeNamespace(line.split(" ")[0] ?? name);
  }
}
