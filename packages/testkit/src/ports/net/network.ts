import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Owner } from "../owner.ts";
import type { Scheduler } from "../scheduler.ts";
import type { Endpoint, Medium, MessageFaults, Route } from "./medium.ts";
import type { SimListener } from "./sim-listener.ts";

export interface NetworkOptions {
  /** The latency of a message is uniform in [minMs, maxMs). With `tailChance` it is up to `tailMs` longer. */
  readonly minMs?: number;
  readonly maxMs?: number;
  readonly tailMs?: number;
  readonly tailChance?: number;
  readonly bytesPerMs?: number;
}

const FIRST_EPHEMERAL_PORT = 32768;
const LOOPBACK_MS = 0.02;

interface Host {
  isUp: boolean;
  nextPort: number;
  readonly listeners: Map<number, SimListener>;
}

/** The network between all machines of a world, with its faults. */
export class Network implements Medium {
  readonly owner: Owner;
  readonly random: SeededRandom;
  readonly scheduler: Scheduler;
  readonly bytesPerMs: number;
  messageFaults: MessageFaults | undefined;
  readonly #latency: Required<Omit<NetworkOptions, "bytesPerMs">>;
  readonly #hosts = new Map<string, Host>();
  /** The host names that lead to another machine than the one of that name. */
  readonly #names = new Map<string, string>();
  readonly #cuts = new Set<string>();
  readonly #delays = new Map<string, number>();
  readonly #mtus = new Map<string, number>();
  readonly #ends = new Set<Endpoint>();
  readonly #blocked = new Set<Route>();

  constructor(scheduler: Scheduler, random: SeededRandom, options: NetworkOptions = {}) {
    this.scheduler = scheduler;
    this.owner = scheduler.owner("net");
    this.random = random;
    this.bytesPerMs = options.bytesPerMs ?? 125_000;
    this.#latency = {
      minMs: options.minMs ?? 0.1,
      maxMs: options.maxMs ?? 0.6,
      tailMs: options.tailMs ?? 10,
      tailChance: options.tailChance ?? 0.01,
    };
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  addHost(name: string): void {
    if (!this.#hosts.has(name))
      this.#hosts.set(name, { isUp: true, nextPort: FIRST_EPHEMERAL_PORT, listeners: new Map() });
  }

  /** Makes new connections to a host name reach another machine. Open connections stay as they are. */
  assignName(name: string, machine: string): void {
    this.#names.set(name, machine);
  }

  /** Returns the machine that a host name leads to, for a caller on the machine `from`. */
  resolve(name: string, from: string): string {
    return name === "localhost" || name === "127.0.0.1" ? from : (this.#names.get(name) ?? name);
  }

  hasHost(name: string): boolean {
    return this.#hosts.has(name);
  }

  host(name: string): Host {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`the network has no host ${name}`);
    return host;
  }

  isUp(host: string): boolean {
    return this.#hosts.get(host)?.isUp ?? false;
  }

  /** A machine without power does not answer at all. */
  setUp(host: string, isUp: boolean): void {
    this.host(host).isUp = isUp;
  }

  freePort(host: string): number {
    const { listeners } = this.host(host);
    for (;;) {
      const port = this.host(host).nextPort++;
      if (!listeners.has(port)) return port;
    }
  }

  latencyMs(from: string, to: string): number {
    const { minMs, maxMs, tailMs, tailChance } = this.#latency;
    if (from === to) return LOOPBACK_MS;
    const { random } = this;
    let latencyMs = random.between(minMs, maxMs);
    if (random.chance(tailChance)) latencyMs += random.unit() * tailMs;
    return this.#delays.size === 0 ? latencyMs : latencyMs + (this.#delays.get(`${from}>${to}`) ?? 0);
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${from}>${to}`);
  }

  /** Blocks everything that `from` sends to `to`. The other direction is not affected. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  /** Like a firewall that drops what `from` sends to one port of `to`. */
  blockPort(from: string, to: string, port: number): void {
    this.cut(from, `${to}:${port}`);
  }

  isBlocked({ from, to, listener }: Omit<Route, "retry">): boolean {
    return this.isCut(from, to) || this.isCut(from, listener);
  }

  /**
   * Silently drops the packets from `from` to `to` that exceed `bytes`. TCP keeps retransmitting, so a larger message
   * also blocks all later ones on its connection. Infinity ends the fault.
   */
  limitMtu(from: string, to: string, bytes: number): void {
    if (Number.isFinite(bytes)) this.#mtus.set(`${from}>${to}`, bytes);
    else this.#mtus.delete(`${from}>${to}`);
    this.#retry();
  }

  mtuBytes(from: string, to: string): number {
    return (this.#mtus.size === 0 ? undefined : this.#mtus.get(`${from}>${to}`)) ?? Number.POSITIVE_INFINITY;
  }

  cutBoth(a: string, b: string): void {
    this.cut(a, b);
    this.cut(b, a);
  }

  /** Cuts all connections between two sets of machines, in both directions. */
  partition(these: readonly string[], those: readonly string[]): void {
    for (const a of these) for (const b of those) this.cutBoth(a, b);
  }

  heal(from: string, to: string): void {
    if (this.#cuts.delete(`${from}>${to}`)) this.#retry();
  }

  /** Ends all partitions, MTU limits, delays and message faults. */
  healAll(): void {
    this.#cuts.clear();
    this.#mtus.clear();
    this.#delays.clear();
    this.messageFaults = undefined;
    this.#retry();
  }

  /** Registers a pipe whose delivery is blocked by a partition. Its `retry` is called when the partition heals. */
  blocked(pipe: Route): void {
    this.#blocked.add(pipe);
  }

  #retry(): void {
    for (const pipe of this.#blocked) {
      if (this.isBlocked(pipe)) continue;
      this.#blocked.delete(pipe);
      pipe.retry();
    }
  }

  /** Delays everything that `from` sends to `to` by `extraMs`. 0 ends the delay. */
  delay(from: string, to: string, extraMs: number): void {
    if (extraMs === 0) this.#delays.delete(`${from}>${to}`);
    else this.#delays.set(`${from}>${to}`, extraMs);
  }

  /** Resets all connections between two machines. New connections are possible immediately. */
  reset(a: string, b: string): void {
    for (const end of [...this.#ends]) {
      const { from, to } = end.out;
      if ((from === a && to === b) || (from === b && to === a)) end.breakSoon("the connection was reset");
    }
  }

  opened(end: Endpoint): void {
    this.#ends.add(end);
  }

  closed(end: Endpoint): void {
    this.#ends.delete(end);
  }

  /** Number of ends of open connections. A connection that both sides know has two. */
  get openEnds(): number {
    return this.#ends.size;
  }
}
