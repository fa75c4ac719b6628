import { ByteCache, type Clock, Pacer, RingtideError } from "@ringtide/common";

/**
 * The longest work before other tasks get a turn. Shorter than for work of the storage: fragments of several groups may
 * each work that long between two turns.
 */
const STRETCH_MS = 2;

/**
 * Gives other tasks a turn between the steps of a query over many series. `pace` throws when the query was aborted
 * meanwhile.
 */
export class QueryPacer extends Pacer {
  readonly #signal: AbortSignal;

  constructor(clock: Clock, signal: AbortSignal) {
    super(clock, STRETCH_MS);
    this.#signal = signal;
  }

  override async pace(): Promise<void> {
    await super.pace();
    throwIfAborted(this.#signal);
  }
}

/** A fragment that rests longer gives way to others. Equals the default time-out of queries. */
const MAX_WAIT_MS = 60_000;

/** A fragment that waits until somebody asks for its next message. */
export interface RestingFragment {
  readonly sinceMs: number;
  /** Releases what the fragment holds. The fragment fails when its next message is asked for. */
  readonly giveUp: () => void;
}

/**
 * The names that SELECT LAST keeps from one query to the next: at the replicas of a node, or for the queries that it is
 * asked. Each takes at most a 32nd of the memory for all queries.
 */
export function lastNamesCache(allQueriesBytes: number): ByteCache<unknown> {
  return new ByteCache(allQueriesBytes / 32);
}

/** The memory that all fragments on a node share. */
export class FragmentMemory {
  readonly maxBytes: number;
  usedBytes = 0;
  /** The fragment that has rested longest comes first. */
  readonly resting = new Set<RestingFragment>();
  readonly lastSeries: ByteCache<unknown>;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
    this.lastSeries = lastNamesCache(maxBytes);
  }

  /**
   * Throws OVERLOADED when the running fragments hold all of the memory, so that no other should begin. Mostly they
   * hold it for clients that do not read on. Fragments that have rested for MAX_WAIT_MS are given up first.
   */
  requireRoom(nowMs: number): void {
    for (const fragment of this.resting) {
      if (this.usedBytes < this.maxBytes || nowMs - fragment.sinceMs < MAX_WAIT_MS) break;
      this.resting.delete(fragment);
      fragment.giveUp();
    }
    if (this.usedBytes < this.maxBytes) return;
    throw new RingtideError(
      "OVERLOADED",
      `queries hold ${this.usedBytes} bytes on this node: results that are begun have to be read on or cancelled`,
    );
  }
}

/** The memory of one query at one place: at its coordinator, or at a replica. */
export class MemoryBudget {
  readonly maxBytes: number;
  readonly #shared: FragmentMemory | undefined;
  #usedBytes = 0;

  /** What the query holds also counts in `shared`. */
  constructor(maxBytes: number, shared?: FragmentMemory) {
    this.maxBytes = maxBytes;
    this.#shared = shared;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** QUERY_TOO_LARGE when the query would hold more than it may. `advice` says what to do then. */
  reserve(bytes: number, advice = "narrow its paths or time range, or use LIMIT"): void {
    this.#usedBytes += bytes;
    if (this.#shared !== undefined) this.#shared.usedBytes += bytes;
    if (this.#usedBytes > this.maxBytes) {
      throw new RingtideError(
        "QUERY_TOO_LARGE",
        `the query needs more than ${this.maxBytes} bytes of memory: ${advice}`,
      );
    }
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    if (this.#shared !== undefined) this.#shared.usedBytes -= bytes;
  }
}

/** Throws the reason of the abort. A reason that is no RingtideError becomes QUERY_CANCELLED. */
export function throwIfAborted(signal: AbortSignal): void {
  if (!signal.aborted) return;
  const reason: unknown = signal.reason;
  throw reason instanceof RingtideError ? reason : new RingtideError("QUERY_CANCELLED", "the query was cancelled");
}
