import { type Clock, msText, RingtideError, type Timer } from "@ringtide/common";

/**
 * The outcome of a ping.
 * - `ready`: the node reports that it can serve writes.
 * - `impaired`: the node reports that it reaches no majority, or that its disk hangs.
 * - `refused`: the node rejects calls, for example because it is starting.
 * - `silent`: there was no response.
 */
export type PingResult = "ready" | "impaired" | "refused" | "silent";

/** The reason for leaving a node. */
export type Suspicion = "silent" | "impaired";

export interface PingOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Default: the connection for statements. */
  readonly usesInsertConnection?: boolean;
}

export interface NodeMonitorOptions<Node> {
  readonly address: string;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly ping: (options: PingOptions) => Promise<PingResult>;
  /** Looks for another node that is in a better state. Never rejects. */
  readonly findAlternative: (suspicion: Suspicion) => Promise<Node | undefined>;
}

/** Tells a waiting request to continue at `target`. */
export class Failover<Node> {
  readonly target: Node;
  readonly reason: string;

  constructor(target: Node, reason: string) {
    this.target = target;
    this.reason = reason;
  }
}

interface Waiter<Node> {
  readonly sinceMs: number;
  readonly reject: (error: unknown) => void;
  readonly failOver: ((failover: Failover<Node>) => void) | undefined;
}

const TICK_MS = 100;
const PING_AFTER_MS = 500;
const SECOND_PING_AFTER_MS = 1000;
const LEAVE_AFTER_MS = 2000;
/**
 * A node must repeat after this time that it is impaired. When the majority is lost, the nodes notice it at slightly
 * different times, and the last one would otherwise look like an alternative.
 */
const CONFIRM_AFTER_MS = 300;
const SEARCH_INTERVAL_MS = 500;
/** The monitor ends its pings itself, because an RPC timeout would count the time in which this process is blocked. */
const LONGEST_PING_MS = 24 * 60 * 60 * 1000;

/**
 * Pings a node while requests wait for it, to distinguish a slow request from a failed node.
 *
 * All times are counted in timer ticks. A blocked event loop in this process therefore counts as a single tick, and
 * responses that arrived meanwhile are read before the node is suspected. Nothing runs while no request waits.
 */
export class NodeMonitor<Node> {
  readonly #options: NodeMonitorOptions<Node>;
  readonly #pingAfterMs: number;
  readonly #tickMs: number;
  /** Oldest first. */
  readonly #waiters = new Set<Waiter<Node>>();
  #timer: Timer | undefined;
  #nowMs = 0;
  #heardAtMs = 0;
  #nextPingAtMs = 0;
  #nextSearchAtMs = 0;
  /** When the pending ping on the connection for statements was sent. */
  #pingSentAtMs: number | undefined;
  #isSecondPingPending = false;
  #pings: AbortController | undefined;
  /** The number of consecutive pings that found the node impaired. */
  #impairedReports = 0;

  constructor(options: NodeMonitorOptions<Node>) {
    this.#options = options;
    this.#pingAfterMs = Math.min(PING_AFTER_MS, Math.max(1, Math.ceil(options.requestTimeoutMs / 4)));
    this.#tickMs = Math.min(TICK_MS, this.#pingAfterMs);
  }

  /** Waits for a response. Rejects with NET_TIMEOUT if the node does not respond to pings for `requestTimeoutMs`. */
  wait<T>(response: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#add({ sinceMs: this.#nowMs, reject, failOver: undefined }, response, resolve);
    });
  }

  /** Like `wait`, but returns early if the node is suspected and another node is in a better state. */
  waitOrFailOver<T>(response: Promise<T>): Promise<T | Failover<Node>> {
    return new Promise((resolve, reject) => {
      this.#add({ sinceMs: this.#nowMs, reject, failOver: resolve }, response, resolve);
    });
  }

  /** Records that the node has responded. */
  heard(): void {
    this.#heardAtMs = this.#nowMs;
  }

  #add<T>(waiter: Waiter<Node>, response: Promise<T>, resolve: (value: T) => void): void {
    this.#waiters.add(waiter);
    this.#timer ??= this.#options.clock.setTimer(this.#tickMs, () => this.#tick());
    response.then(
      (value) => {
        this.heard();
        this.#remove(waiter);
        resolve(value);
      },
      (error: unknown) => {
        this.#remove(waiter);
        waiter.reject(error);
      },
    );
  }

  #remove(waiter: Waiter<Node>): void {
    this.#waiters.delete(waiter);
    if (this.#waiters.size > 0) return;
    // A timer or a pending ping would keep the process alive.
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#pings?.abort();
    this.#pings = undefined;
  }

  get #silentMs(): number {
    return this.#nowMs - this.#heardAtMs;
  }

  #tick(): void {
    this.#timer = this.#options.clock.setTimer(this.#tickMs, () => this.#tick());
    this.#nowMs += this.#tickMs;
    if (this.#isPingDue()) void this.#ping();
    if (this.#silentMs >= SECOND_PING_AFTER_MS && !this.#isSecondPingPending) void this.#pingSecondConnection();
    if (this.#isSuspected("silent")) void this.#search("silent");
    this.#failOverdue();
  }

  #isPingDue(): boolean {
    if (this.#pingSentAtMs !== undefined || this.#nowMs < this.#nextPingAtMs) return false;
    // The oldest request counts too, because an isolated node responds to some reads while writes wait.
    const [oldest] = this.#waiters;
    const waitedMs = oldest === undefined ? 0 : this.#nowMs - oldest.sinceMs;
    return Math.max(waitedMs, this.#silentMs) >= this.#pingAfterMs;
  }

  async #ping(): Promise<void> {
    this.#pingSentAtMs = this.#nowMs;
    const result = await this.#sendPing(false);
    this.#pingSentAtMs = undefined;
    this.#impairedReports = result === "impaired" ? this.#impairedReports + 1 : 0;
    this.#nextPingAtMs = this.#nowMs + (this.#impairedReports === 1 ? CONFIRM_AFTER_MS : this.#pingAfterMs);
    if (this.#isSuspected("impaired")) await this.#search("impaired");
  }

  /** The first ping may be queued behind a large statement or result on its connection. */
  async #pingSecondConnection(): Promise<void> {
    this.#isSecondPingPending = true;
    await this.#sendPing(true);
    this.#isSecondPingPending = false;
  }

  #sendPing(usesInsertConnection: boolean): Promise<PingResult> {
    this.#pings ??= new AbortController();
    return this.#options.ping({ timeoutMs: LONGEST_PING_MS, signal: this.#pings.signal, usesInsertConnection });
  }

  #isSuspected(suspicion: Suspicion): boolean {
    return suspicion === "silent" ? this.#silentMs >= LEAVE_AFTER_MS : this.#impairedReports > 1;
  }

  /**
   * Requests leave only for a node that responds to a later ping than this node did. If the client's own network is
   * congested or down, or the client reaches only this node, they stay.
   */
  async #search(suspicion: Suspicion): Promise<void> {
    if (this.#nowMs < this.#nextSearchAtMs) return;
    if ([...this.#waiters].every(({ failOver }) => failOver === undefined)) return;
    const { address, findAlternative } = this.#options;
    this.#nextSearchAtMs = Number.POSITIVE_INFINITY;
    const target = await findAlternative(suspicion);
    this.#nextSearchAtMs = this.#nowMs + SEARCH_INTERVAL_MS;
    if (target === undefined || !this.#isSuspected(suspicion)) return;
    const reason =
      suspicion === "silent"
        ? `${address} did not respond for ${msText(this.#silentMs)}`
        : `${address} reaches no majority of the nodes, or its disk hangs`;
    const failover = new Failover(target, reason);
    for (const waiter of this.#waiters) {
      if (waiter.failOver === undefined) continue;
      this.#remove(waiter);
      waiter.failOver(failover);
    }
  }

  #failOverdue(): void {
    const { address, requestTimeoutMs } = this.#options;
    if (this.#pingSentAtMs === undefined) return;
    if (this.#pingAfterMs + this.#nowMs - this.#pingSentAtMs < requestTimeoutMs) return;
    for (const waiter of this.#waiters) {
      if (this.#nowMs - waiter.sinceMs < requestTimeoutMs) return;
      this.#remove(waiter);
      waiter.reject(new RingtideError("NET_TIMEOUT", `${address} did not respond for ${msText(requestTimeoutMs)}`));
    }
  }
}
