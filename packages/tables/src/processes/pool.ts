import { SqlError, SqlState } from "../base/errors.ts";
import type { Child } from "./child.ts";

export interface PoolOptions {
  readonly maxProcesses: number;
  /** Further processes, which start only while the statements of all others stall. */
  readonly spareProcesses?: number;
  /** How long a statement waits for its client before it counts as stalled. */
  readonly stalledMs?: number;
  readonly idleMs: number;
  /** How long a statement waits for a busy process of its key before another one is started. */
  readonly startDelayMs: number;
  /** A full pool gives an idle process to another key instead of replacing it. */
  readonly sharesProcesses?: boolean;
}

interface Member {
  key: string;
  /** Set while the process is idle. */
  idleTimer: NodeJS.Timeout | undefined;
}

interface Waiter {
  readonly key: string;
  readonly sinceMs: number;
  readonly start: () => Child;
  readonly resolve: (child: Child) => void;
  readonly reject: (reason: unknown) => void;
  isDelayOver: boolean;
}

const MAX_WAITERS = 10_000;
/** A process is expensive to replace, so statements that can reuse it overtake the others for this long. */
const MAX_OVERTAKEN_MS = 2000;
const STALLED_MS = 10_000;

/** Lends child processes to one statement at a time. A statement prefers a process that has served its key. */
export class Pool {
  readonly #options: PoolOptions;
  /** The least recently used process comes first. */
  readonly #members = new Map<Child, Member>();
  readonly #waiters = new Set<Waiter>();
  /** Cancels each statement that has stalled. The longest wait comes first. */
  readonly #stalled = new Set<() => void>();
  #isClosed = false;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  async acquire(key: string, start: () => Child, signal: AbortSignal): Promise<Child> {
    signal.throwIfAborted();
    if (this.#waiters.size >= MAX_WAITERS)
      throw new SqlError(SqlState.tooManyConnections, "too many statements are waiting; raise --max-engines");
    const { promise, resolve, reject } = Promise.withResolvers<Child>();
    const waiter: Waiter = { key, sinceMs: performance.now(), start, resolve, reject, isDelayOver: false };
    const leave = (): void => {
      this.#waiters.delete(waiter);
      reject(signal.reason);
    };
    const timer = setTimeout(() => {
      waiter.isDelayOver = true;
      this.#dispatch();
    }, this.#options.startDelayMs);
    signal.addEventListener("abort", leave);
    this.#waiters.add(waiter);
    this.#dispatch();
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", leave);
    }
  }

  has(key: string): boolean {
    return this.#members.values().some((member) => member.key === key);
  }

  release(child: Child): void {
    const member = this.#members.get(child);
    if (member === undefined) return;
    // A spare process ends as soon as no stalled statement makes it necessary.
    if (this.#members.size - this.#stalled.size > this.#options.maxProcesses) this.#remove(child);
    else {
      member.idleTimer = setTimeout(() => this.#remove(child), this.#options.idleMs);
      this.#members.delete(child);
      this.#members.set(child, member);
    }
    this.#dispatch();
  }

  /**
   * Records that a statement waits for its client, until the returned function is called. If the statements of all
   * processes stall while another one needs a process, the pool starts a spare one, or else cancels one of them.
   */
  pause(cancel: () => void): () => void {
    const timer = setTimeout(() => {
      this.#stalled.add(cancel);
      this.#dispatch();
    }, this.#options.stalledMs ?? STALLED_MS);
    return () => {
      clearTimeout(timer);
      this.#stalled.delete(cancel);
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const children = [...this.#members.keys()];
    for (const child of children) this.#remove(child);
    this.#dispatch();
    await Promise.all(children.map((child) => child.ended));
  }

  #dispatch(): void {
    for (const waiter of this.#waiters) {
      try {
        const child = this.#take(waiter);
        if (child === undefined) continue;
        waiter.resolve(child);
      } catch (error) {
        waiter.reject(error);
      }
      this.#waiters.delete(waiter);
    }
    const [cancelOldest] = this.#stalled;
    if (this.#waiters.size > 0 && this.#stalled.size >= this.#maxWithSpares) cancelOldest?.();
  }

  get #maxWithSpares(): number {
    return this.#options.maxProcesses + (this.#options.spareProcesses ?? 0);
  }

  #take({ key, sinceMs, start, isDelayOver }: Waiter): Child | undefined {
    if (this.#isClosed) throw new SqlError(SqlState.systemError, "the gateway is shutting down");
    const idle = [...this.#members].filter(([child, member]) => member.idleTimer !== undefined && child.isAlive);
    // Preferring the most recently used process lets the surplus ones expire.
    const reusable = idle.findLast(([, member]) => member.key === key);
    if (reusable !== undefined) return lend(reusable, key);
    if (!isDelayOver && this.has(key)) return undefined;
    const areAllStalled = this.#stalled.size >= this.#members.size;
    if (this.#members.size >= (areAllStalled ? this.#maxWithSpares : this.#options.maxProcesses)) {
      const unwanted = idle.find(([, member]) => !this.#waiters.values().some((other) => other.key === member.key));
      const evicted = unwanted ?? (performance.now() - sinceMs > MAX_OVERTAKEN_MS ? idle[0] : undefined);
      if (evicted === undefined) return undefined;
      if (this.#options.sharesProcesses) return lend(evicted, key);
      this.#remove(evicted[0]);
    }
    const child = start();
    this.#members.set(child, { key, idleTimer: undefined });
    void child.ended.then(() => {
      this.#remove(child);
      this.#dispatch();
    });
    return child;
  }

  #remove(child: Child): void {
    clearTimeout(this.#members.get(child)?.idleTimer);
    this.#members.delete(child);
    child.kill();
  }
}

function lend([child, member]: [Child, Member], key: string): Child {
  clearTimeout(member.idleTimer);
  member.idleTimer = undefined;
  member.key = key;
  return child;
}
