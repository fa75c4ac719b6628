import type { Clock, NodeId } from "@ringtide/common";

interface Turn {
  readonly node: NodeId;
  readonly askedMs: number;
  readonly keptUntilMs: number;
  readonly busyUntilMs: number;
}

/** A consumer that is transferring a change range sends requests more often than this. */
const BUSY_MS = 30_000;
const LONGEST_MS = 3_600_000;

/**
 * Chooses, for each change feed, the node whose sync client or exporter copies the group, and prefers the leader's
 * node. The leader keeps the choice only in memory: two consumers at once are harmless, but send everything twice.
 */
export class FeedLeases {
  readonly #self: NodeId;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #leases = new Map<number, Turn>();

  constructor(self: NodeId, clock: Pick<Clock, "monotonicMs">) {
    this.#self = self;
    this.#clock = clock;
  }

  /**
   * Returns true if the consumer on `node` copies the group from now on. It keeps the group until it has been silent
   * for twice `everyMs`, or until it is idle and the consumer on the leader's node takes over.
   */
  take(feed: number, node: NodeId, everyMs: number): boolean {
    const now = this.#clock.monotonicMs();
    const known = this.#leases.get(feed);
    if (known !== undefined && known.node !== node && now < known.keptUntilMs)
      if (node !== this.#self || now < known.busyUntilMs) return false;
    const keptUntilMs = now + Math.min(everyMs * 2, LONGEST_MS);
    this.#leases.set(feed, { node, askedMs: now, keptUntilMs, busyUntilMs: now + BUSY_MS });
    return true;
  }

  /** Returns the time since the current consumer's last request, or undefined if there was none. */
  silentMs(feed: number): number | undefined {
    const known = this.#leases.get(feed);
    return known && this.#clock.monotonicMs() - known.askedMs;
  }

  /** Marks the current consumer as up to date, so that the one on the leader's node can take over. */
  rest(feed: number): void {
    const known = this.#leases.get(feed);
    if (known !== undefined) this.#leases.set(feed, { ...known, busyUntilMs: 0 });
  }

  /** Forgets all other feeds. */
  retain(feeds: ReadonlySet<number>): void {
    for (const feed of this.#leases.keys()) if (!feeds.has(feed)) this.#leases.delete(feed);
  }
}
