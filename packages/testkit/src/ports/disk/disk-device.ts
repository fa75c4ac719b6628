import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Owner } from "../owner.ts";
import type { Scheduler } from "../scheduler.ts";
import { diskError } from "./disk-error.ts";

export type DiskOperationName =
  | "open"
  | "read"
  | "write"
  | "datasync"
  | "truncate"
  | "stat"
  | "close"
  | "rename"
  | "link"
  | "unlink"
  | "mkdir"
  | "rm"
  | "list"
  | "fsync"
  | "statfs"
  | "kv get"
  | "kv write"
  | "kv sync";

/** Latencies in ms. The defaults are those of a small solid-state disk. */
export interface DiskLatency {
  readonly readMs: number;
  readonly writeMs: number;
  readonly syncMs: number;
  /** Latency of all operations on names and sizes. */
  readonly nameMs: number;
}

const DEFAULT_LATENCY: DiskLatency = { readMs: 0.1, writeMs: 0.05, syncMs: 1, nameMs: 0.05 };
/** With this chance an operation takes up to `SPIKE` times longer. */
const SPIKE_CHANCE = 0.01;
const SPIKE = 20;

export interface DiskOperation<T> {
  readonly name: DiskOperationName;
  readonly path: string;
  /** Runs when the operation completes. */
  readonly effect: () => T;
  /** Runs when the process dies or the disk fails during the operation. Default: `effect` runs, or nothing happens. */
  readonly torn?: (random: SeededRandom) => void;
  /** Runs instead of `effect` when the disk fails. */
  readonly failed?: (random: SeededRandom) => void;
  /**
   * Receives the time at which the operation would complete, and returns the actual one. Use it for operations that
   * must complete in order.
   */
  readonly completesMs?: (atMs: number) => number;
}

/** Operations that fail, and how many of them. */
export interface DiskFailure {
  readonly operation: DiskOperationName;
  /** Text that the path must contain. */
  readonly path?: string;
  readonly times?: number;
  /** Default: EIO. */
  readonly errno?: "EIO" | "ENOSPC";
}

interface Failing {
  readonly operation: DiskOperationName;
  readonly path: string;
  readonly errno: string;
  left: number;
}

interface Awaited {
  readonly operation: DiskOperationName;
  readonly path: string;
  readonly then: (path: string) => void;
}

interface Pending {
  readonly owner: Owner;
  readonly tear: () => void;
}

/** Simulates the latency and the failures of disk operations. */
export class DiskDevice {
  readonly random: SeededRandom;
  readonly #scheduler: Scheduler;
  readonly #latency: DiskLatency;
  readonly #pending = new Set<Pending>();
  #slowness = 1;
  #syncDelayMs = 0;
  #isStalled = false;
  #stalled: (() => void)[] = [];
  #failing: Failing[] = [];
  #awaited: Awaited[] = [];
  /** Number of completed operations by name. */
  readonly completed = new Map<DiskOperationName, number>();

  constructor(scheduler: Scheduler, random: SeededRandom, latency: Partial<DiskLatency> = {}) {
    this.#scheduler = scheduler;
    this.random = random;
    this.#latency = { ...DEFAULT_LATENCY, ...latency };
  }

  /** Makes every operation take `factor` times its usual time. */
  slow(factor: number): void {
    this.#slowness = factor;
  }

  /** Adds this time to every sync. Unlike `slow`, it does not turn the rare spikes into stalls of seconds. */
  delaySyncs(extraMs: number): void {
    this.#syncDelayMs = extraMs;
  }

  /** Blocks all operations until `release`. */
  stall(): void {
    this.#isStalled = true;
  }

  /** Lets the stalled operations complete, in their order. */
  release(): void {
    this.#isStalled = false;
    const stalled = this.#stalled;
    this.#stalled = [];
    for (const goOn of stalled) goOn();
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Makes operations fail. Returns a function that cancels the failures that have not happened yet. */
  fail({ operation, path = "", times = 1, errno = "EIO" }: DiskFailure): () => void {
    const added: Failing = { operation, path, errno, left: times };
    this.#failing.push(added);
    return () => {
      this.#failing = this.#failing.filter((failing) => failing !== added);
    };
  }

  /**
   * Calls `then` once, when the next operation `operation` on a path that contains `path` has taken effect, but before
   * the program learns of it. Returns a function that cancels this.
   */
  onNext(operation: DiskOperationName, path: string, then: (path: string) => void): () => void {
    const added: Awaited = { operation, path, then };
    this.#awaited.push(added);
    return () => {
      this.#awaited = this.#awaited.filter((awaited) => awaited !== added);
    };
  }

  #tellOf(name: DiskOperationName, at: string): void {
    if (this.#awaited.length === 0) return;
    const told = this.#awaited.filter(({ operation, path }) => operation === name && at.includes(path));
    this.#awaited = this.#awaited.filter((awaited) => !told.includes(awaited));
    for (const { then } of told) then(at);
  }

  /** Cancels all planned failures and restores the usual speed. */
  heal(): void {
    this.#failing = [];
    this.slow(1);
    this.release();
  }

  /** Runs an operation. Never settles when the process dies first. */
  perform<T>(owner: Owner, operation: DiskOperation<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!owner.isAlive) return;
      const { random } = this;
      const pending: Pending = {
        owner,
        tear: () => {
          if (operation.torn !== undefined) attempt(() => operation.torn?.(random));
          else if (random.chance(0.5)) attempt(operation.effect);
        },
      };
      this.#pending.add(pending);
      const complete = () => {
        if (this.#isStalled) {
          this.#stalled.push(() => owner.after(0, operation.name, complete));
          return;
        }
        this.#pending.delete(pending);
        this.completed.set(operation.name, (this.completed.get(operation.name) ?? 0) + 1);
        try {
          const failing = this.#takeFailure(operation);
          if (failing !== undefined) this.#fail(operation, failing.errno);
          const result = operation.effect();
          this.#tellOf(operation.name, operation.path);
          if (owner.isAlive) resolve(result);
        } catch (error) {
          reject(error);
        }
      };
      const atMs = this.#scheduler.nowMs + this.#delayMs(operation.name);
      owner.at(operation.completesMs?.(atMs) ?? atMs, operation.name, complete);
    });
  }

  #fail<T>(operation: DiskOperation<T>, errno: string): never {
    if (operation.failed !== undefined) operation.failed(this.random);
    else operation.torn?.(this.random);
    throw diskError(operation.name, operation.path, errno);
  }

  #takeFailure({ name, path }: { readonly name: DiskOperationName; readonly path: string }): Failing | undefined {
    if (this.#failing.length === 0) return undefined;
    const found = this.#failing.find((failing) => failing.operation === name && path.includes(failing.path));
    if (found === undefined) return undefined;
    found.left--;
    this.#failing = this.#failing.filter((failing) => failing.left > 0);
    return found;
  }

  #delayMs(name: DiskOperationName): number {
    const usual = this.#latency[latencyOf(name)] * (0.5 + this.random.unit());
    const spike = this.random.chance(SPIKE_CHANCE) ? 1 + this.random.unit() * SPIKE : 1;
    return usual * spike * this.#slowness + (name.endsWith("sync") ? this.#syncDelayMs : 0);
  }

  /** Call when a process dies. Each of its pending operations may have happened completely, in part, or not at all. */
  processEnds(owner: Owner): void {
    for (const pending of this.#pending) {
      if (pending.owner !== owner) continue;
      this.#pending.delete(pending);
      pending.tear();
    }
  }
}

/** Runs an operation that nobody waits for any more. Its error is ignored. */
function attempt(effect: () => unknown): void {
  try {
    effect();
  } catch {
    // The process was killed: no caller is left to receive the error.
  }
}

function latencyOf(name: DiskOperationName): keyof DiskLatency {
  switch (name) {
    case "read":
    case "kv get":
      return "readMs";
    case "write":
    case "kv write":
      return "writeMs";
    case "datasync":
    case "fsync":
    case "kv sync":
      return "syncMs";
    default:
      return "nameMs";
  }
}
