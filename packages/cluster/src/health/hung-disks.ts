import type { Clock, NodeId } from "@ringtide/common";

/** How long a slow sync counts as evidence that a disk is busy. */
const MEMORY_MS = 30_000;
/** The same, if most syncs of that disk have been fast since. */
const SHORT_MEMORY_MS = 2000;
/** A disk hangs only if its sync takes this many times longer than on the fastest other node. */
const TIMES_LONGER = 3;

interface HungDisksOptions {
  readonly clock: Clock;
  /** A sync must be pending for longer than this before the disk counts as hung. */
  readonly diskStallLimitMs: number;
}

interface SlowSync {
  readonly pendingMs: number;
  readonly atMs: number;
}

/**
 * Distinguishes a hung disk from one that is as busy as those of all other nodes, which may share a machine or storage.
 * In that case another leader would be no faster, and an election itself takes several syncs.
 */
export class HungDisks {
  readonly #options: HungDisksOptions;
  /** The slowest recent sync of each node. */
  readonly #slowest = new Map<NodeId, SlowSync>();

  constructor(options: HungDisksOptions) {
    this.#options = options;
  }

  /** Records how long the node's oldest sync has been pending, and the median time of its recent syncs, if any. */
  note(node: NodeId, pendingMs: number, medianMs = Number.POSITIVE_INFINITY): void {
    const nowMs = this.#options.clock.monotonicMs();
    const before = this.#recent(node);
    const isOutdated =
      before === undefined || (nowMs - before.atMs > SHORT_MEMORY_MS && TIMES_LONGER * medianMs < before.pendingMs);
    if (isOutdated || pendingMs >= before.pendingMs) this.#slowest.set(node, { pendingMs, atMs: nowMs });
  }

  #recent(node: NodeId): SlowSync | undefined {
    const slowest = this.#slowest.get(node);
    return slowest && this.#options.clock.monotonicMs() - slowest.atMs <= MEMORY_MS ? slowest : undefined;
  }

  /** Whether a sync that has been pending for this long means that the node's disk hangs. */
  hangs(node: NodeId, pendingMs: number): boolean {
    if (pendingMs <= this.#options.diskStallLimitMs) return false;
    const others = Array.from(this.#slowest.keys(), (id) => (id === node ? undefined : this.#recent(id)?.pendingMs));
    const quickestMs = Math.min(...others.filter((ms) => ms !== undefined));
    return quickestMs === Number.POSITIVE_INFINITY || pendingMs > TIMES_LONGER * quickestMs;
  }
}
