import { type Clock, RingtideError } from "@ringtide/common";

/** A queue that serves owners round-robin, however many items each has queued. One owner's items stay in order. */
class FairLine<Item extends { readonly owner: object }> {
  /** The owners, in round-robin order. */
  readonly #itemsOf = new Map<object, Set<Item>>();
  #length = 0;

  get length(): number {
    return this.#length;
  }

  add(item: Item): void {
    const items = this.#itemsOf.get(item.owner);
    if (items === undefined) this.#itemsOf.set(item.owner, new Set([item]));
    else items.add(item);
    this.#length++;
  }

  /** Returns false if the item is not queued. */
  remove(item: Item): boolean {
    const items = this.#itemsOf.get(item.owner);
    if (items?.delete(item) !== true) return false;
    if (items.size === 0) this.#itemsOf.delete(item.owner);
    this.#length--;
    return true;
  }

  next(): Item | undefined {
    for (const [owner, items] of this.#itemsOf) {
      for (const item of items) {
        this.remove(item);
        // Move the owner to the back.
        if (this.#itemsOf.delete(owner)) this.#itemsOf.set(owner, items);
        return item;
      }
    }
    return undefined;
  }
}

/** The limit on queries per session. A connection allows 1,024 calls, and some must remain for cancellation. */
const MAX_OF_SESSION = 1000;
/** Queries that wait for admission may hold one eighth of the query memory. */
const WAITING_PART = 8;
/** The memory charged for a waiting query: for its call, and for its statement as text and as a syntax tree. */
const WAITING_BYTES = 16 * 1024;
const BYTES_PER_CHARACTER = 32;

/** After this many resumed queries in a row, a new query is admitted. */
const MAX_BEGUN_IN_ROW = 8;

const MIN_RETRY_AFTER_MS = 1000;
const MAX_RETRY_AFTER_MS = 60_000;
/** The time between admissions is a moving average over about this many of them. */
const TURNS_IN_MEAN = 32;

export interface QueryGateLimits {
  readonly clock: Clock;
  /** The maximum number of queries that execute concurrently. */
  readonly maxWorking: number;
  /** The memory that one executing query may need. */
  readonly queryMemoryBytes: number;
  /** The memory for all queries, including those that wait for their clients. */
  readonly allMemoryBytes: number;
}

/** The owner of a query: a session. */
export interface QueryOwner {
  /** The number of its statements that are running or waiting. */
  readonly running: number;
}

/** One query's state at the gate. Only the gate changes it. */
export interface QueryPlace {
  readonly owner: QueryOwner;
  state: "works" | "rests" | "left";
  /** The memory that the query holds while it waits for its client. */
  heldBytes: number;
}

interface Waiter {
  readonly owner: QueryOwner;
  readonly place: QueryPlace;
  readonly signal: AbortSignal;
  readonly resolve: () => void;
}

/**
 * Admission control: limits how many queries execute concurrently on a node, and thereby their memory. The others wait,
 * and sessions are served round-robin, so a session with a thousand queries does not delay one with a single query. A
 * query that waits for its client "rests": it releases its slot, and is charged only for the memory that it really
 * holds. So a slow client blocks neither other clients nor its own other queries.
 */
export class QueryGate {
  readonly #limits: QueryGateLimits;
  /** Queries that wait for their first slot. */
  readonly #new = new FairLine<Waiter>();
  /** Queries that wait to resume. */
  readonly #begun = new FairLine<Waiter>();
  #begunInRow = 0;
  #working = 0;
  #restingBytes = 0;
  #waitingBytes = 0;
  #lastTurnMs = 0;
  #msBetweenTurns = 0;

  constructor(limits: QueryGateLimits) {
    this.#limits = limits;
  }

  /** The current number of slots. At least one, or resting queries could never finish. */
  get #mostWorking(): number {
    const { maxWorking, queryMemoryBytes, allMemoryBytes } = this.#limits;
    return Math.max(1, Math.min(maxWorking, Math.floor((allMemoryBytes - this.#restingBytes) / queryMemoryBytes)));
  }

  /** True while unread results hold more than half of the query memory. */
  get isCrowded(): boolean {
    return this.#restingBytes * 2 > this.#limits.allMemoryBytes;
  }

  /**
   * Resolves when a new query is admitted, or rejects with the signal's reason. Throws OVERLOADED immediately if too
   * many queries are waiting or too much memory is held; `details.retryAfterMs` says when to retry.
   */
  async enter(owner: QueryOwner, statement: string, signal: AbortSignal): Promise<QueryPlace> {
    const bytes = WAITING_BYTES + statement.length * BYTES_PER_CHARACTER;
    this.#refuseWhenFull(owner, bytes);
    const place: QueryPlace = { owner, state: "rests", heldBytes: 0 };
    this.#waitingBytes += bytes;
    try {
      await this.#turn(place, this.#new, signal);
    } finally {
      this.#waitingBytes -= bytes;
    }
    return place;
  }

  /** Like `enter` if a slot is free. Otherwise returns undefined. */
  tryEnter(owner: QueryOwner): QueryPlace | undefined {
    if (!this.#hasFreeSlot) return undefined;
    this.#refuseWhenFull(owner, 0);
    this.#working++;
    return { owner, state: "works", heldBytes: 0 };
  }

  /** Like `resume`, but returns false if the query would have to wait. */
  tryResume(place: QueryPlace): boolean {
    if (place.state === "rests" && this.#hasFreeSlot) this.#begin(place);
    return place.state !== "rests";
  }

  get #hasFreeSlot(): boolean {
    return this.#new.length + this.#begun.length === 0 && this.#working < this.#mostWorking;
  }

  #refuseWhenFull(owner: QueryOwner, bytes: number): void {
    const { allMemoryBytes } = this.#limits;
    if (this.#restingBytes >= allMemoryBytes)
      throw this.#refusal(
        `unread query results hold ${this.#restingBytes} bytes on this node: clients must read their open results to the end or cancel the queries`,
      );
    if (owner.running > MAX_OF_SESSION)
      throw this.#refusal(`${MAX_OF_SESSION} queries of this session are running or waiting on this node`);
    // A statement of any length may wait if it is the only one.
    if (this.#new.length > 0 && this.#waitingBytes + bytes > allMemoryBytes / WAITING_PART)
      throw this.#refusal(`${this.#working} queries are running and ${this.#new.length} are waiting on this node`);
  }

  /** Builds an error with a retry time by which half of the waiting queries should have been admitted. */
  #refusal(why: string): RingtideError {
    const halfMs = Math.ceil((this.#new.length / 2) * this.#msBetweenTurns);
    const retryAfterMs = Math.min(Math.max(halfMs, MIN_RETRY_AFTER_MS), MAX_RETRY_AFTER_MS);
    const message = `${why}. Retry in ${Math.ceil(retryAfterMs / 1000)} s`;
    return new RingtideError("OVERLOADED", message, { details: { retryAfterMs } });
  }

  /** Releases the slot of a query that waits for its client and holds `heldBytes` meanwhile. */
  rest(place: QueryPlace, heldBytes: number): void {
    if (place.state !== "works") return;
    this.#working--;
    this.#restingBytes += heldBytes;
    place.state = "rests";
    place.heldBytes = heldBytes;
    this.#admit();
  }

  /** Resolves when a resting query has a slot again, or rejects with the signal's reason. */
  resume(place: QueryPlace, signal: AbortSignal): Promise<void> {
    return this.#turn(place, this.#begun, signal);
  }

  async #turn(place: QueryPlace, line: FairLine<Waiter>, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.tryResume(place)) return;
    if (this.#new.length === 0) this.#lastTurnMs = this.#limits.clock.monotonicMs();
    await new Promise<void>((resolve, reject) => {
      const onAbort = () => {
        line.remove(waiter);
        reject(signal.reason);
      };
      const waiter: Waiter = {
        owner: place.owner,
        place,
        signal,
        resolve: () => {
          signal.removeEventListener("abort", onAbort);
          resolve();
        },
      };
      signal.addEventListener("abort", onAbort, { once: true });
      line.add(waiter);
      this.#admit();
    });
  }

  leave(place: QueryPlace): void {
    if (place.state === "works") this.#working--;
    if (place.state === "rests") this.#restingBytes -= place.heldBytes;
    place.state = "left";
    this.#admit();
  }

  #admit(): void {
    while (this.#new.length + this.#begun.length > 0 && this.#working < this.#mostWorking) {
      const waiter = this.#next();
      if (waiter === undefined) return;
      if (waiter.signal.aborted) continue; // its own listener is about to reject it
      this.#begin(waiter.place);
      waiter.resolve();
    }
  }

  /**
   * Queries that have already started go first, so that their memory is freed soon. But a new query is admitted
   * regularly, even while long results are being read.
   */
  #next(): Waiter | undefined {
    if (this.#begun.length > 0 && (this.#new.length === 0 || this.#begunInRow < MAX_BEGUN_IN_ROW)) {
      this.#begunInRow++;
      return this.#begun.next();
    }
    if (this.#new.length === 0) return undefined;
    this.#begunInRow = 0;
    const nowMs = this.#limits.clock.monotonicMs();
    this.#msBetweenTurns += (nowMs - this.#lastTurnMs - this.#msBetweenTurns) / TURNS_IN_MEAN;
    this.#lastTurnMs = nowMs;
    return this.#new.next();
  }

  #begin(place: QueryPlace): void {
    this.#restingBytes -= place.heldBytes;
    this.#working++;
    place.state = "works";
  }
}
