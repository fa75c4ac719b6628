import type { Clock, RingtideError } from "@ringtide/common";

/** If this many senders give up in short succession, the queue is too long for their timeouts. */
const ABANDONING_SENDERS = 4;
/** A sender that leaves sooner says nothing about the queue: some devices never wait for a response. */
const MIN_TIMEOUT_MS = 500;
/** A queue counts as overloaded for this long after the last sign of overload. */
const OVERLOAD_MS = 5000;
/** Early rejections prolong that state only up to this time, or they would continue at a load that could simply wait. */
const MAX_OVERLOAD_MS = 20_000;
/** A queue that rejects writes is no longer overloaded once it has been empty for this long. */
const DRAINED_MS = 500;
/** Idle users are remembered up to this number, so that a write creates no queue. */
const MIN_USERS = 64;

interface Policy {
  readonly maxWaitMs: number;
  /** The mean delay that a rejected sender is asked for. Absent if the protocol has backpressure instead. */
  readonly retryAfterMs?: number;
}

/** InfluxDB's clients drop a batch after five attempts, so these must not follow each other quickly. */
const HTTP: Policy = { maxWaitMs: 30_000, retryAfterMs: 10_000 };
/** IoTDB's clients do not retry, MQTT cannot reject a message, and a sync client would resend its whole window. */
const BACKPRESSURE: Policy = { maxWaitMs: 30_000 };
const POLICIES = {
  line: HTTP,
  prometheus: HTTP,
  sql: HTTP,
  rest: HTTP,
  // By default, the client library gives up on an attempt after 10 s, and does not tell the node.
  client: { maxWaitMs: 7000, retryAfterMs: 2000 },
  iotdb: BACKPRESSURE,
  mqtt: BACKPRESSURE,
  sync: BACKPRESSURE,
} satisfies Record<string, Policy>;

export type WriteProtocol = keyof typeof POLICIES;

/** The origin of writes: a connection, or an HTTP request. */
export interface WriteSender {
  readonly user: string;
  readonly protocol: WriteProtocol;
  /** Returns a signal that aborts when the sender gives up. It is called only if a write has to wait. */
  readonly abandoned?: (isOverloaded: boolean) => AbortSignal;
}

export interface Write {
  readonly queue: Queue;
  readonly bytes: number;
}

export interface WaitingWrite extends Write {
  readonly sender: WriteSender;
  readonly signal: AbortSignal | undefined;
  readonly sinceMs: number;
  readonly isContinued: boolean;
  /** Undefined while it waits for memory instead of admission. */
  readonly start: (() => void) | undefined;
  readonly reject: (error: RingtideError) => void;
}

/** The latest senders, or users, that gave up waiting. */
class Abandonments {
  #latest: readonly { readonly who: object; readonly atMs: number }[] = [];
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;

  /** Returns true if enough different ones have given up to show an overload. */
  note(who: object, nowMs: number): boolean {
    const others = this.#latest.filter((each) => each.who !== who && nowMs - each.atMs < OVERLOAD_MS);
    this.#latest = [...others, { who, atMs: nowMs }].slice(-ABANDONING_SENDERS);
    if (this.#latest.length < ABANDONING_SENDERS) return false;
    this.#overloadedUntilMs = nowMs + OVERLOAD_MS;
    return true;
  }

  showOverload(nowMs: number): boolean {
    return nowMs < this.#overloadedUntilMs;
  }
}

/** The waiting writes of one user and protocol. */
export class Queue {
  readonly user: UserQueues;
  readonly protocol: WriteProtocol;
  readonly policy: Policy;
  /** Shared by the queues of the protocol. */
  readonly backlog: Backlog;
  /** In order of arrival. */
  readonly waiting = new Set<WaitingWrite>();
  waitingBytes = 0;
  /** The part of `waitingBytes` that is received, and waits only for admission. */
  receivedBytes = 0;
  running = 0;
  /** Advances with each admission. Of a user's queues, the one with the lowest value goes next. */
  servedBytes = 0;
  #removedAtMs = Number.NEGATIVE_INFINITY;
  #longWaitAtMs = Number.NEGATIVE_INFINITY;
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #abandoningSenders = new Abandonments();

  constructor(user: UserQueues, protocol: WriteProtocol, backlog: Backlog) {
    this.user = user;
    this.backlog = backlog;
    this.protocol = protocol;
    this.policy = POLICIES[protocol];
  }

  get mayReject(): boolean {
    return this.policy.retryAfterMs !== undefined;
  }

  get senderCount(): number {
    return new Set(this.waiting.values().map(({ sender }) => sender)).size;
  }

  add(write: WaitingWrite, nowMs: number): void {
    if (this.#isDrained(nowMs)) this.endOverload();
    this.waiting.add(write);
    this.waitingBytes += write.bytes;
    if (write.start !== undefined) this.receivedBytes += write.bytes;
  }

  remove(write: WaitingWrite, nowMs: number): boolean {
    if (!this.waiting.delete(write)) return false;
    this.waitingBytes -= write.bytes;
    if (write.start !== undefined) this.receivedBytes -= write.bytes;
    this.#removedAtMs = nowMs;
    return true;
  }

  isOverloaded(nowMs: number): boolean {
    if (!this.mayReject && this.backlog.abandoningUsers.showOverload(nowMs)) return true;
    return nowMs < this.#overloadedUntilMs && !this.#isDrained(nowMs);
  }

  /** True for an overloaded queue that cannot reject: the sender of its oldest write would time out before the response. */
  prefersNewest(nowMs: number): boolean {
    return !this.mayReject && this.isOverloaded(nowMs);
  }

  #isDrained(nowMs: number): boolean {
    return this.mayReject && this.waiting.size === 0 && nowMs - this.#removedAtMs >= DRAINED_MS;
  }

  endOverload(): void {
    this.#overloadedUntilMs = Number.NEGATIVE_INFINITY;
  }

  noteLongWait(nowMs: number): void {
    this.#longWaitAtMs = nowMs;
    this.#overloadedUntilMs = nowMs + OVERLOAD_MS;
  }

  noteRejection(nowMs: number): void {
    this.#overloadedUntilMs = Math.min(nowMs + OVERLOAD_MS, this.#longWaitAtMs + MAX_OVERLOAD_MS);
  }

  /** The writes of one sender share a signal, and count once. */
  noteAbandoned({ signal, sinceMs }: WaitingWrite, nowMs: number): void {
    if (signal === undefined || nowMs - sinceMs < MIN_TIMEOUT_MS) return;
    if (this.#abandoningSenders.note(signal, nowMs)) this.noteLongWait(nowMs);
    this.backlog.abandoningUsers.note(this.user, nowMs);
  }

  /** Returns the oldest or the newest write that can start. */
  next(nowMs: number): WaitingWrite | undefined {
    const canStart = ({ start }: WaitingWrite): boolean => start !== undefined;
    if (this.prefersNewest(nowMs)) return Array.from(this.waiting).findLast(canStart);
    return this.waiting.values().find(canStart);
  }
}

/** The queues of one user. */
class UserQueues {
  readonly byProtocol = new Map<WriteProtocol, Queue>();
  /** Advances with each admission. The user with the lowest value goes next, so users get equal shares. */
  servedBytes = 0;
  /** The `servedBytes` of the queue that was served last. An idle queue earns no credit beyond that. */
  queueServedBytes = 0;
  waiting = 0;

  next(nowMs: number, hasRoom: (queue: Queue) => boolean): WaitingWrite | undefined {
    let next: WaitingWrite | undefined;
    for (const queue of this.byProtocol.values()) {
      if (queue.waiting.size === 0 || !hasRoom(queue)) continue;
      if (next === undefined || queue.servedBytes < next.queue.servedBytes) next = queue.next(nowMs) ?? next;
    }
    return next;
  }
}

/**
 * The queues of one protocol that have waiting writes, sorted by their users' `servedBytes` and then by arrival. A fleet
 * may have thousands, so an admission must not look at them all.
 */
class Backlog {
  readonly queues: Queue[] = [];
  /** With a user per device, no single queue has several senders that give up. */
  readonly abandoningUsers = new Abandonments();
  /** The protocol's writes in progress. */
  running = 0;

  add(queue: Queue): void {
    this.queues.splice(this.#countUpTo(queue.user.servedBytes), 0, queue);
  }

  remove(queue: Queue): void {
    this.queues.splice(this.queues.indexOf(queue), 1);
  }

  /** Returns a write of the first user who can start one. All users up to `leastBytes` have equal shares. */
  next(leastBytes: number, nowMs: number, hasRoom: (queue: Queue) => boolean): WaitingWrite | undefined {
    for (const [first, queue] of this.queues.entries()) {
      const write = queue.user.next(nowMs, hasRoom);
      if (write === undefined) continue;
      if (!queue.prefersNewest(nowMs)) return write;
      for (let i = this.#countUpTo(Math.max(queue.user.servedBytes, leastBytes)) - 1; i > first; i--) {
        const newer = this.queues[i]?.user.next(nowMs, hasRoom);
        if (newer !== undefined) return newer;
      }
      return write;
    }
    return undefined;
  }

  #countUpTo(servedBytes: number): number {
    let low = 0;
    let high = this.queues.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.queues[middle] as Queue).user.servedBytes <= servedBytes) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The waiting writes of a node. Users get equal shares of bytes, and each user's protocols get equal parts of that. */
export class WriteQueues {
  readonly #clock: Clock;
  readonly #users = new Map<string, UserQueues>();
  #maxUsers = MIN_USERS;
  readonly #backlogs = new Map<WriteProtocol, Backlog>();
  /** The `servedBytes` of the user who was served last. An idle user earns no credit beyond that. */
  #servedBytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  queueOf({ user: name, protocol }: WriteSender): Queue {
    let user = this.#users.get(name);
    if (user === undefined) {
      if (this.#users.size >= this.#maxUsers) this.#forgetIdleUsers(this.#clock.monotonicMs());
      user = new UserQueues();
      this.#users.set(name, user);
    }
    let queue = user.byProtocol.get(protocol);
    if (queue === undefined) {
      const backlog = this.#backlogs.get(protocol) ?? new Backlog();
      this.#backlogs.set(protocol, backlog);
      queue = new Queue(user, protocol, backlog);
      user.byProtocol.set(protocol, queue);
    }
    return queue;
  }

  #forgetIdleUsers(nowMs: number): void {
    const isIdle = (queue: Queue): boolean => queue.running === 0 && !queue.isOverloaded(nowMs);
    for (const [name, { waiting, byProtocol }] of this.#users)
      if (waiting === 0 && byProtocol.values().every(isIdle)) this.#users.delete(name);
    this.#maxUsers = Math.max(MIN_USERS, 2 * this.#users.size);
  }

  all(): readonly Queue[] {
    const all: Queue[] = [];
    for (const { byProtocol } of this.#users.values()) for (const queue of byProtocol.values()) all.push(queue);
    return all;
  }

  add(write: WaitingWrite, nowMs: number): void {
    const { queue } = write;
    const { user } = queue;
    queue.add(write, nowMs);
    if (user.waiting++ === 0) user.servedBytes = Math.max(user.servedBytes, this.#servedBytes);
    if (queue.waiting.size === 1) queue.backlog.add(queue);
  }

  /** Returns false if the write is not waiting. */
  remove(write: WaitingWrite, nowMs: number): boolean {
    const { queue } = write;
    if (!queue.remove(write, nowMs)) return false;
    queue.user.waiting--;
    if (queue.waiting.size === 0) queue.backlog.remove(queue);
    return true;
  }

  /** Returns the write whose turn it is, among the queues that have room. Of users with equal shares, the oldest wins. */
  next(nowMs: number, hasRoom: (queue: Queue) => boolean): WaitingWrite | undefined {
    const shareOf = ({ queue }: Write): number => Math.max(queue.user.servedBytes, this.#servedBytes);
    let next: WaitingWrite | undefined;
    for (const backlog of this.#backlogs.values()) {
      const write = backlog.next(this.#servedBytes, nowMs, hasRoom);
      if (write === undefined) continue;
      // Beside a fleet with a user per device, the share of a user with large writes would be too small for any.
      if (write.queue.backlog.running === 0) return write;
      if (next === undefined || (shareOf(write) - shareOf(next) || write.sinceMs - next.sinceMs) < 0) next = write;
    }
    return next;
  }

  noteServed({ queue, bytes }: Write): void {
    const { user } = queue;
    this.#servedBytes = Math.max(this.#servedBytes, user.servedBytes);
    user.servedBytes = this.#servedBytes + bytes;
    user.queueServedBytes = Math.max(user.queueServedBytes, queue.servedBytes);
    queue.servedBytes = user.queueServedBytes + bytes;
    for (const own of user.byProtocol.values()) {
      if (own.waiting.size === 0) continue;
      own.backlog.remove(own);
      own.backlog.add(own);
    }
  }

  /**
   * Returns the queues that may reject, and have more than `maxSenders` waiting senders. A fleet may have a user per
   * device, so the senders of a protocol count together, except that those of its largest queue count against no other.
   */
  crowded(maxSenders: number): ReadonlySet<Queue> {
    const crowded = new Set<Queue>();
    for (const { queues } of this.#backlogs.values()) {
      if (queues[0]?.mayReject !== true) continue;
      const counts = queues.map(({ senderCount }) => senderCount);
      const total = counts.reduce((sum, count) => sum + count, 0);
      const largest = counts.reduce((most, count) => Math.max(most, count), 0);
      for (const [i, queue] of queues.entries())
        if ((counts[i] === largest ? total : total - largest) > maxSenders) crowded.add(queue);
    }
    return crowded;
  }
}
