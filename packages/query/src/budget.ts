import { ByteCache, type Clock, Pacer, RingtideError, UserShares } from "@ringtide/common";

/**
 * How long a query runs before it yields to the event loop. This is shorter than for storage work, because the
 * fragments of several groups may each run this long in one iteration of the loop.
 */
const STRETCH_MS = 2;

/** Yields to the event loop during long query work. `pace` throws if the query was aborted in the meantime. */
export class QueryPacer extends Pacer {
  readonly #signal: AbortSignal;
  readonly #clock: Clock;
  readonly #startMs: number;

  constructor(clock: Clock, signal: AbortSignal) {
    super(clock, STRETCH_MS);
    this.#signal = signal;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  get elapsedMs(): number {
    return this.#clock.monotonicMs() - this.#startMs;
  }

  override async pace(): Promise<void> {
    if (this.isDue) await super.pace();
    throwIfAborted(this.#signal);
  }
}

/** A fragment that is idle for longer may be evicted to free memory. Equals the default query timeout. */
const MAX_WAIT_MS = 60_000;

/** An idle fragment, waiting for its next message to be requested. */
export interface RestingFragment {
  readonly sinceMs: number;
  /** Releases the fragment's resources. The request for its next message then fails. */
  readonly giveUp: () => void;
}

/** Creates the cache of series names that the coordinator of SELECT LAST reuses between queries. */
export function lastNamesCache(allQueriesBytes: number): ByteCache<unknown> {
  return new ByteCache(allQueriesBytes / 32);
}

/** Creates the cache for the coordinator's copies of tables of devices, and for the tags that are rendered from them. */
export function tableCopiesCache(allQueriesBytes: number): ByteCache<unknown> {
  return new ByteCache(allQueriesBytes / 8);
}

/** The memory that all fragments on a node share. */
export class FragmentMemory {
  readonly maxBytes: number;
  readonly shares = new UserShares();
  /** The idle fragments, longest idle first. */
  readonly resting = new Set<RestingFragment>();
  /** The devices, tag sets and series that recent fragments have selected. */
  readonly selections: ByteCache<unknown>;
  /** Tag indexes and summaries of names. */
  readonly derived: ByteCache<unknown>;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
    this.selections = new ByteCache(maxBytes / 16);
    this.derived = new ByteCache(maxBytes / 8);
  }

  get usedBytes(): number {
    return this.shares.total;
  }

  /**
   * Throws OVERLOADED if running fragments hold all the memory, usually for clients that have stopped reading. The user
   * who holds most is refused first. Before that, it evicts fragments that have been idle for MAX_WAIT_MS.
   */
  requireRoom(user: string, nowMs: number): void {
    for (const fragment of this.resting) {
      if (this.usedBytes < this.maxBytes || nowMs - fragment.sinceMs < MAX_WAIT_MS) break;
      this.resting.delete(fragment);
      fragment.giveUp();
    }
    if (!this.shares.exceeds(user, 1, this.maxBytes)) return;
    throw new RingtideError(
      "OVERLOADED",
      `queries hold ${this.usedBytes} bytes on this node: finish reading open results, or cancel them`,
    );
  }
}

/** Tracks the memory of one query on its coordinator or on one replica. */
export class MemoryBudget {
  readonly maxBytes: number;
  readonly #shared: FragmentMemory | undefined;
  readonly #user: string;
  #usedBytes = 0;
  #taskBytes = 0;

  /** Reserved memory is also charged to the user's share of `shared`. */
  constructor(maxBytes: number, shared?: FragmentMemory, user = "") {
    this.#user = user;
    this.maxBytes = maxBytes;
    this.#shared = shared;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Throws QUERY_TOO_LARGE, with `advice` in the message, if the query exceeds its limit. */
  reserve(bytes: number, advice = "narrow its paths or time range, or use LIMIT"): void {
    this.#usedBytes += bytes;
    this.#shared?.shares.add(this.#user, bytes);
    if (this.#usedBytes > this.maxBytes) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `the query needs more than ${this.maxBytes} bytes of memory: ${advice}`,
      );
    }
  }

  /** All memory of the query, with that of its tasks in worker threads. */
  get bufferedBytes(): number {
    return this.#usedBytes + this.#taskBytes;
  }

  /** True if neither the query nor the node would exceed its limit with another task of this size. */
  hasRoomForTask(bytes: number): boolean {
    const shared = this.#shared;
    // Tasks leave half of the node's memory alone, which new queries need.
    return (
      this.bufferedBytes + bytes <= this.maxBytes &&
      (shared === undefined || shared.usedBytes + bytes <= shared.maxBytes / 2)
    );
  }

  /**
   * Charges a task, or with a negative size releases it. This never fails a query: the number of its tasks follows the
   * number of threads, on which its outcome must not depend.
   */
  chargeTask(bytes: number): void {
    this.#taskBytes += bytes;
    this.#shared?.shares.add(this.#user, bytes);
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    this.#shared?.shares.add(this.#user, -bytes);
  }
}

/** Throws the abort reason, or QUERY_CANCELLED if the reason is not a RingtideError. */
export function throwIfAborted(signal: AbortSignal): void {
  if (!signal.aborted) return;
  const reason: unknown = signal.reason;
  throw reason instanceof RingtideError ? reason : new RingtideError("QUERY_CANCELLED", "the query was cancelled");
}
