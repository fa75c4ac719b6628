import { type Clock, RingtideError, UserShares } from "@ringtide/common";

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
  /** The maximum number of queries that execute concurrently, without the spare slot. */
  readonly maxWorking: number;
  /** The memory that one executing query may need. */
  readonly queryMemoryBytes: number;
  /** The memory for all queries, including those that wait for their clients. */
  readonly allMemoryBytes: number;
}

/** The owner of a query: a session. */
export interface QueryOwner {
  readonly principal: { readonly name: string };
  /** The number of its statements that are running or waiting. */
  readonly running: number;
}

/** One query's state at the gate. Only the gate changes it. */
export interface QueryPlace {
  readonly owner: QueryOwner;
  readonly user: string;
  state: "works" | "rests" | "left";
  /** The memory that the query holds while it waits for its client. */
  bufferedBytes: number;
}

interface Waiter {
  readonly owner: QueryOwner;
  readonly place: QueryPlace;
  readonly signal: AbortSignal;
  readonly resolve: () => void;
}

/** The waiting queries of one user. */
class UserLine {
  /** Queries that wait for their first slot. */
  readonly fresh = new FairLine<Waiter>();
  /** Queries that wait to resume. */
  readonly begun = new FairLine<Waiter>();
  #begunInRow = 0;

  get length(): number {
    return this.fresh.length + this.begun.length;
  }

  /**
   * Queries that have already started go first, so that their memory is freed soon. But a new query is admitted
   * regularly, even while long results are being read.
   */
  nextLine(): FairLine<Waiter> {
    const resumes = this.begun.length > 0 && (this.fresh.length === 0 || this.#begunInRow < MAX_BEGUN_IN_ROW);
    this.#begunInRow = resumes ? this.#begunInRow + 1 : 0;
    return resumes ? this.begun : this.fresh;
  }
}

/**
 * Admission control: limits how many queries execute concurrently on a node, and thereby their memory. The others wait.
 * A free slot goes to the user with the fewest, whose sessions are served round-robin. A running query cannot be made to
 * give up its slot, so there is a spare one for a user who has none.
 *
 * A query that waits for its client "rests": it releases its slot, and is charged only for the memory that it really
 * holds. So a slow client blocks neither other clients nor its own other queries.
 */
export class QueryGate {
  readonly #limits: QueryGateLimits;
  /** The users who have waiting queries. The one who was served last comes last. */
  readonly #lines = new Map<string, UserLine>();
  readonly #working = new UserShares();
  readonly #restingBytes = new UserShares();
  readonly #waitingBytes = new UserShares();
  /** The number of queries that wait for their first slot. */
  #freshCount = 0;
  /** The running query that took the spare slot, unless a usual slot has been free since. */
  #spare: QueryPlace | undefined;
  #lastTurnMs = 0;
  #msBetweenTurns = 0;

  constructor(limits: QueryGateLimits) {
    this.#limits = limits;
  }

  /** The current number of slots, without the spare. At least one, or resting queries could never finish. */
  get #mostWorking(): number {
    const { maxWorking, queryMemoryBytes, allMemoryBytes } = this.#limits;
    const freeBytes = allMemoryBytes - this.#restingBytes.total;
    return Math.max(1, Math.min(maxWorking, Math.floor(freeBytes / queryMemoryBytes)));
  }

  /** True while unread results hold more than half of the query memory, unless another user is the cause. */
  isCrowdedBy({ principal }: QueryOwner): boolean {
    return this.#restingBytes.exceeds(principal.name, 0, this.#limits.allMemoryBytes / 2);
  }

  /**
   * Resolves when a new query is admitted, or rejects with the signal's reason. Throws OVERLOADED immediately if too
   * many queries are waiting or too much memory is held; `details.retryAfterMs` says when to retry.
   */
  async enter(owner: QueryOwner, statement: string, signal: AbortSignal): Promise<QueryPlace> {
    const bytes = WAITING_BYTES + statement.length * BYTES_PER_CHARACTER;
    this.#refuseWhenFull(owner, bytes);
    const place: QueryPlace = { owner, user: owner.principal.name, state: "rests", bufferedBytes: 0 };
    this.#waitingBytes.add(place.user, bytes);
    try {
      await this.#turn(place, "fresh", signal);
    } finally {
      this.#waitingBytes.add(place.user, -bytes);
    }
    return place;
  }

  /** Like `enter` if a slot is free. Otherwise returns undefined. */
  tryEnter(owner: QueryOwner): QueryPlace | undefined {
    const user = owner.principal.name;
    if (!this.#mayStartAtOnce(user)) return undefined;
    this.#refuseWhenFull(owner, 0);
    const place: QueryPlace = { owner, user, state: "rests", bufferedBytes: 0 };
    this.#begin(place);
    return place;
  }

  /** Like `resume`, but returns false if the query would have to wait. */
  tryResume(place: QueryPlace): boolean {
    if (place.state === "rests" && this.#mayStartAtOnce(place.user)) this.#begin(place);
    return place.state !== "rests";
  }

  #mayStartAtOnce(user: string): boolean {
    return this.#lines.size === 0 && this.#hasSlotFor(user);
  }

  #hasSlotFor(user: string): boolean {
    const slots = this.#mostWorking;
    if (this.#working.total < slots) return true;
    // Unread results reduce the slots while queries run, so more may be running although the spare is free.
    return this.#working.of(user) === 0 && (this.#working.total === slots || this.#spare === undefined);
  }

  #refuseWhenFull(owner: QueryOwner, bytes: number): void {
    const { allMemoryBytes } = this.#limits;
    const user = owner.principal.name;
    if (this.#restingBytes.exceeds(user, 1, allMemoryBytes))
      throw this.#refusal(
        `unread query results hold ${this.#restingBytes.total} bytes on this node, ${this.#restingBytes.of(user)} of them for user ${user}: clients must read their open results to the end or cancel the queries`,
      );
    if (owner.running > MAX_OF_SESSION)
      throw this.#refusal(`${MAX_OF_SESSION} queries of this session are running or waiting on this node`);
    // A statement of any length may wait if it is the only one.
    if (this.#freshCount > 0 && this.#waitingBytes.exceeds(user, bytes, allMemoryBytes / WAITING_PART))
      throw this.#refusal(
        `${this.#working.total} queries are running and ${this.#freshCount} are waiting on this node, ${this.#lines.get(user)?.fresh.length ?? 0} of them for user ${user}`,
      );
  }

  /** Builds an error with a retry time by which half of the waiting queries should have been admitted. */
  #refusal(why: string): RingtideError {
    const halfMs = Math.ceil((this.#freshCount / 2) * this.#msBetweenTurns);
    const retryAfterMs = Math.min(Math.max(halfMs, MIN_RETRY_AFTER_MS), MAX_RETRY_AFTER_MS);
    const message = `${why}. Retry in ${Math.ceil(retryAfterMs / 1000)} s`;
    return new RingtideError("OVERLOADED", message, { details: { retryAfterMs } });
  }

  /** Releases the slot of a query that waits for its client and holds `bufferedBytes` meanwhile. */
  rest(place: QueryPlace, bufferedBytes: number): void {
    if (place.state !== "works") return;
    this.#freeSlot(place);
    this.#restingBytes.add(place.user, bufferedBytes);
    place.state = "rests";
    place.bufferedBytes = bufferedBytes;
    this.#admit();
  }

  /** Resolves when a resting query has a slot again, or rejects with the signal's reason. */
  resume(place: QueryPlace, signal: AbortSignal): Promise<void> {
    return this.#turn(place, "begun", signal);
  }

  async #turn(place: QueryPlace, kind: "fresh" | "begun", signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.tryResume(place)) return;
    if (this.#freshCount === 0) this.#lastTurnMs = this.#limits.clock.monotonicMs();
    const line = this.#lines.get(place.user) ?? new UserLine();
    this.#lines.set(place.user, line);
    await new Promise<void>((resolve, reject) => {
      const onAbort = () => {
        if (line[kind].remove(waiter)) {
          if (kind === "fresh") this.#freshCount--;
          if (line.length === 0) this.#lines.delete(place.user);
        }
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
      line[kind].add(waiter);
      if (kind === "fresh") this.#freshCount++;
      this.#admit();
    });
  }

  leave(place: QueryPlace): void {
    if (place.state === "works") this.#freeSlot(place);
    if (place.state === "rests") this.#restingBytes.add(place.user, -place.bufferedBytes);
    place.state = "left";
    this.#admit();
  }

  #admit(): void {
    for (let waiter = this.#next(); waiter !== undefined; waiter = this.#next()) {
      if (waiter.signal.aborted) continue; // its own listener is about to reject it
      this.#begin(waiter.place);
      waiter.resolve();
    }
  }

  /** Removes and returns the next query of the user with the fewest slots, if there is a slot for that user. */
  #next(): Waiter | undefined {
    let user: string | undefined;
    for (const other of this.#lines.keys()) {
      if (user === undefined || this.#working.of(other) < this.#working.of(user)) user = other;
      if (this.#working.of(user) === 0) break;
    }
    if (user === undefined || !this.#hasSlotFor(user)) return undefined;
    const line = this.#lines.get(user) as UserLine;
    const from = line.nextLine();
    const waiter = from.next();
    this.#lines.delete(user);
    if (line.length > 0) this.#lines.set(user, line);
    if (from === line.fresh) this.#noteFirstTurn();
    return waiter;
  }

  #noteFirstTurn(): void {
    const nowMs = this.#limits.clock.monotonicMs();
    this.#freshCount--;
    this.#msBetweenTurns += (nowMs - this.#lastTurnMs - this.#msBetweenTurns) / TURNS_IN_MEAN;
    this.#lastTurnMs = nowMs;
  }

  #begin(place: QueryPlace): void {
    this.#spare = this.#working.total >= this.#mostWorking ? place : undefined;
    this.#restingBytes.add(place.user, -place.bufferedBytes);
    this.#working.add(place.user, 1);
    place.state = "works";
  }

  #freeSlot(place: QueryPlace): void {
    this.#working.add(place.user, -1);
    if (this.#spare === place) this.#spare = undefined;
  }
}
