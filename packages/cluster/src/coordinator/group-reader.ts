import {
  abortWith,
  asRingtideError,
  type Counter,
  type Deadline,
  DrivenStream,
  eachWithin,
  encodedMessage,
  type GroupNumber,
  groupName,
  hasCode,
  itemsOf,
  msText,
  type NodeId,
  poll,
  type ReadMessage,
  RingtideError,
  type SentFragment,
  type Steps,
  type Stream,
  sleep,
  waitFor,
} from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import { encodeMessage, ReadRequest } from "@ringtide/proto";
import type { ClusterOptions } from "../base/options.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import type { Transport } from "../transport/transport.ts";
import type { AppliedIndexes } from "./applied-indexes.ts";
import { asClientError } from "./client-error.ts";
import {
  confirmedTerm,
  type FollowerConfirmation,
  isConfirmedAlone,
  isConfirmedByFollower,
} from "./follower-confirmation.ts";
import type { LeaderCall } from "./leader-call.ts";
import type { Leaders } from "./leaders.ts";
import type { Messages } from "./messages.ts";
import { readConfirmed } from "./read-confirmed.ts";

export type Consistency = "strong" | "mid" | "weak";

/**
 * Where a read was served: by a confirmed "leader", or without confirmation by this node's replica ("local") or another
 * one ("replica").
 */
export type Served = "leader" | "local" | "replica";

/** A group whose read at `mid` found no leader, with the applied index of the replica that served it instead. */
interface GroupFallback {
  readonly group: GroupNumber;
  readonly applied: number;
}

export type OnServed = (served: Served, fallback?: GroupFallback) => void;

export interface FragmentOptions {
  readonly consistency: Consistency;
  /** Deadline of the whole query. */
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
  readonly onServed: OnServed;
  /**
   * The DISK_CORRUPT errors that `read` has thrown for this read so far. The read then uses another replica. At
   * `strong` and `mid` that is the next leader, because a damaged leader hands over.
   */
  readonly damage?: readonly RingtideError[] | undefined;
  /** Set if the read continues one that has failed with `error`, for the `count`th time. */
  readonly resumes?: { readonly error: RingtideError; readonly count: number } | undefined;
  /** The group's epoch when the query was planned. The read fails with SLOT_NOT_OWNED if it has split since. */
  readonly epoch: number;
  /** The query's number on this node, under which replicas report its memory. */
  readonly query?: number;
}

/** A fragment that is running on this node, for the query with this number on `node`. */
interface RunningFragment {
  readonly node: NodeId;
  readonly query: number;
  bufferedBytes: () => number;
}

interface GroupReaderParts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly leaders: Leaders;
  readonly peers: Pick<Peers, "links" | "hasHungDisk" | "canReplace">;
  readonly leaderCall: LeaderCall;
  readonly appliedIndexes: AppliedIndexes;
  readonly fallbacks: Counter;
  readonly resumptions: Counter;
  readonly replicas: Replicas;
  readonly replicaHealth: Pick<ReplicaHealth, "requireTrue">;
  readonly transport: Transport;
}

interface Fragment {
  readonly group: GroupNumber;
  readonly epoch: number;
  readonly fragment: SentFragment;
  /** The replica must confirm its leadership within this time. With 0, any replica serves the read from its state. */
  readonly confirmWithinMs: number;
  /** The longest wait for the first message of the result. */
  readonly beginWithinMs: number;
}

type LocalFragment = Omit<Fragment, "beginWithinMs"> & Omit<RunningFragment, "bufferedBytes">;

/** A read that fails repeatedly waits this much longer each time before it resumes. */
const RESUME_PAUSE_MS = 100;
/** A running read leaves a replica that has been unreachable for this many maximum election timeouts. */
const SILENT_ELECTIONS = 1.5;
const WATCH_INTERVAL_MS = 1000;

const NOTHING = new Uint8Array(0);

/** Runs query fragments on local or remote replicas, at the consistency level of the query. */
export class GroupReader {
  readonly running = new Set<RunningFragment>();
  readonly #parts: GroupReaderParts;

  constructor(parts: GroupReaderParts) {
    this.#parts = parts;
  }

  /**
   * Runs a fragment on one replica. `strong` reads from the leader once it has confirmed its leadership, or throws
   * CONSISTENCY_UNAVAILABLE. `mid` does the same while a majority can confirm a leader, and otherwise reads from the
   * replica that has applied the most. `weak` prefers this node's replica.
   */
  read(group: GroupNumber, fragment: SentFragment, options: FragmentOptions): AsyncIterable<ReadMessage> {
    return new DrivenStream(this.#messages(group, fragment, options));
  }

  *#messages(group: GroupNumber, fragment: SentFragment, options: FragmentOptions): Stream<ReadMessage> {
    const { node, first, rest } = yield* this.#open(group, fragment, options);
    try {
      yield* itemsOf(rest, first);
    } catch (error) {
      throw options.signal.aborted ? error : metAt(node, error);
    }
  }

  *#open(group: GroupNumber, fragment: SentFragment, options: FragmentOptions): Steps<Begun> {
    const { resumes, signal } = options;
    const { clock, logger } = this.#parts.options.ports;
    if (resumes !== undefined && resumes.error.code !== "DISK_CORRUPT") {
      this.#parts.leaders.learn(group, resumes.error);
      yield sleep(clock, (resumes.count - 1) * RESUME_PAUSE_MS, signal);
    }
    const begun =
      (yield* this.#readConfirmed(group, fragment, options)) ??
      (yield* this.#readUnconfirmed(group, fragment, options));
    const { node, isLeader, fallback } = begun;
    if (fallback !== undefined) this.#parts.fallbacks.add(1);
    options.onServed(isLeader ? "leader" : node === this.#parts.self ? "local" : "replica", fallback);
    if (resumes !== undefined) {
      const { code, message, details } = resumes.error;
      this.#parts.resumptions.add(1);
      logger.warn("read resumed after its replica failed", {
        group,
        from: details["node"],
        to: node,
        code,
        why: message,
      });
    }
    return begun;
  }

  /** Returns undefined if the read is `weak`, or is `mid` and no leader has confirmed in time. */
  *#readConfirmed(group: GroupNumber, fragment: SentFragment, options: FragmentOptions): Steps<Begun | undefined> {
    const { epoch, deadline, signal, damage } = options;
    const consistency = this.#parts.leaders.levelFor(group, options.consistency);
    if (consistency === "weak") return undefined;
    return yield* this.#parts.leaderCall.askInSteps(
      group,
      { consistency, deadline, signal, damage },
      (node, withinMs) => {
        const asked = { group, epoch, fragment, confirmWithinMs: withinMs, beginWithinMs: withinMs };
        return this.#begin(node, asked, options);
      },
    );
  }

  /** True when this node will most likely serve a read, whose rows then need no encoding. A silent leader may be just busy. */
  readsHere(group: GroupNumber, consistency: Consistency): boolean {
    const { self, leaders } = this.#parts;
    return consistency === "weak" ? leaders.isHere(group) : leaders.leaderOf(group) === self;
  }

  /**
   * Reads from the first replica that responds. At `mid`, those that have applied the most come first; among equals,
   * this node's does. Each replica but the last gets half of the remaining time to start its result.
   */
  *#readUnconfirmed(group: GroupNumber, fragment: SentFragment, options: FragmentOptions): Steps<Begun> {
    const { self, leaders, leaderCall, appliedIndexes } = this.#parts;
    const { deadline, signal, epoch, damage = [] } = options;
    const others = leaders.membersOf(group).filter((member) => member !== self);
    const indexes = options.consistency === "mid" ? yield* waitFor(appliedIndexes.of(group, deadline)) : undefined;
    const appliedAt = (node: NodeId) => indexes?.get(node) ?? 0;
    const hasFailed = (node: NodeId) => Number(node === options.resumes?.error.details["node"]);
    const all = leaders
      .bestFirst(group, leaders.isHere(group) ? [self, ...others] : others)
      .toSorted((a, b) => appliedAt(b) - appliedAt(a) || hasFailed(a) - hasFailed(b));
    const unasked = all.filter((node) => !damage.some(({ details }) => details["node"] === node));
    const places =
      unasked.length > 0 || damage.length === 0
        ? unasked
        : yield* waitFor(leaderCall.fitMembers(group, { damage, deadline, signal }));
    let last = damage.at(-1) ?? new RingtideError("NO_LEADER", `${groupName(group)} has no replica that responds`);
    for (const [position, node] of places.entries()) {
      const beginWithinMs = position === places.length - 1 ? deadline.leftMs : deadline.leftMs / 2;
      try {
        const asked = { group, epoch, fragment, confirmWithinMs: 0, beginWithinMs };
        const fallback = indexes && { group, applied: appliedAt(node) };
        return { ...(yield* this.#begin(node, asked, options)), fallback };
      } catch (error) {
        last = asRingtideError(error);
        if (signal.aborted || !last.spec.retryable || last.code === "SLOT_NOT_OWNED") throw asClientError(last);
        leaders.learn(group, last);
        if (deadline.isOver) throw queryTimeout(deadline, last);
      }
    }
    throw last;
  }

  /** Returns when the result starts. After an error before that, another replica can be tried. */
  *#begin(node: NodeId, asked: Fragment, options: FragmentOptions): Steps<Begun> {
    const { group, epoch, fragment, confirmWithinMs } = asked;
    const { signal, query = 0 } = options;
    try {
      const opened =
        node === this.#parts.self
          ? this.#readHere({ group, epoch, fragment, confirmWithinMs, node, query }, signal)
          : this.#readAt(node, asked, options);
      const messages = yield* waitFor(opened);
      return { node, isLeader: confirmWithinMs > 0, first: yield* waitFor(poll(messages)), rest: messages };
    } catch (error) {
      throw hasCode(error, "DISK_CORRUPT") ? metAt(node, error) : error;
    }
  }

  async *#readAt(node: NodeId, asked: Fragment, options: FragmentOptions): AsyncGenerator<ReadMessage> {
    const { deadline, signal, query = 0 } = options;
    const { group, epoch, fragment, confirmWithinMs, beginWithinMs } = asked;
    const { readTimeoutMs, ports } = this.#parts.options;
    const { replicas } = this.#parts;
    const request = encodeMessage(ReadRequest, {
      group,
      epoch,
      fragment: encodedMessage(fragment),
      query,
      confirmWithinMs: wholeMs(confirmWithinMs),
      witnessedTerm: confirmedTerm(replicas.get(group)?.raft),
    });
    const reads = this.#parts.transport.remoteReads(node);
    const messages = (ended: AbortSignal) => reads.read(request, ended);
    const timeoutMs = (position: number): number =>
      Math.min(readTimeoutMs, position === 0 ? beginWithinMs : deadline.leftMs);
    const what = `node ${node} sent no further result for a read of ${groupName(group)}`;
    let isConfirmed = confirmWithinMs === 0;
    const ending = new AbortController();
    const leave = abortWith(ending, signal);
    const stopWatching = this.#watch(node, group, ending);
    try {
      for await (const message of eachWithin(messages, {
        clock: ports.clock,
        timeoutMs,
        what,
        signal: ending.signal,
      })) {
        if (isConfirmed) yield message;
        isConfirmed = true;
      }
    } finally {
      stopWatching();
      leave();
    }
  }

  /**
   * Ends a read when its node becomes unreachable or its disk hangs, if another replica can continue it. Neither fault
   * closes a connection, so the read would otherwise wait for its timeout.
   */
  #watch(node: NodeId, group: GroupNumber, read: AbortController): () => void {
    const { leaders, peers, options } = this.#parts;
    if (leaders.membersOf(group).length === 1) return () => undefined;
    const limitMs = SILENT_ELECTIONS * options.electionMaxMs;
    const abort = (why: string) =>
      read.abort(new RingtideError("NET_UNREACHABLE", `node ${node} ${why}`, { details: { isSilent: true } }));
    const check = () => {
      const leftMs = limitMs - peers.links.unreachableMs(node, "data");
      if (leftMs <= 0) abort(`has been unreachable for ${msText(limitMs)}`);
      else if (peers.hasHungDisk(node) && peers.canReplace(node, leaders.membersOf(group))) abort("has a hung disk");
      else timer = options.ports.clock.setTimer(Math.min(Math.ceil(leftMs), WATCH_INTERVAL_MS), check);
    };
    let timer = options.ports.clock.setTimer(Math.min(limitMs, WATCH_INTERVAL_MS), check);
    return () => timer.cancel();
  }

  /** Serves a read for another node; see ReadRequest. */
  async *serve(
    request: Omit<LocalFragment, "node">,
    confirmation: FollowerConfirmation,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    // A decoded message has its zero fields on the prototype, so spreading it would lose epoch 0.
    const { group, epoch, fragment, confirmWithinMs, query } = request;
    const asked = { group, epoch, fragment, confirmWithinMs, query, node: confirmation.node };
    const isConfirmed =
      asked.confirmWithinMs > 0 && isConfirmedByFollower(this.#parts.replicas.require(asked.group).raft, confirmation);
    const messages = isConfirmed ? this.#run(asked, signal) : await this.#readHere(asked, signal);
    try {
      if (asked.confirmWithinMs > 0) yield NOTHING;
      for await (const message of messages) yield encodedMessage(message);
    } finally {
      await messages.return(undefined);
    }
  }

  /** Runs a fragment on this node's replica, with a leadership confirmation if requested. */
  #readHere(asked: LocalFragment, signal: AbortSignal): Messages | Promise<Messages> {
    const { group, confirmWithinMs: timeoutMs } = asked;
    if (timeoutMs === 0) return this.#run(asked, signal);
    const { raft } = this.#parts.replicas.require(group);
    if (isConfirmedAlone(raft)) return this.#run(asked, signal);
    const { clock } = this.#parts.options.ports;
    return readConfirmed({ raft, clock, timeoutMs, signal }, (ended) => this.#run(asked, ended));
  }

  #run(asked: LocalFragment, signal: AbortSignal): Messages {
    return new DrivenStream(this.#listedRun(asked, signal));
  }

  *#listedRun({ group, epoch, fragment, node, query }: LocalFragment, signal: AbortSignal): Stream<ReadMessage> {
    const running = { node, query, bufferedBytes: () => 0 };
    this.running.add(running);
    try {
      const messages = this.#parts.options.runFragment(fragment, this.storageOf(group, epoch), signal, running);
      yield* itemsOf(messages[Symbol.asyncIterator]());
    } finally {
      this.running.delete(running);
    }
  }

  /** Returns this node's replica. Throws unless it has caught up and is in this epoch. */
  storageOf(group: GroupNumber, epoch: number): ReplicaStorage {
    const { raft, storage, isSplitting } = this.#parts.replicas.require(group);
    if (raft.stopped !== undefined) throw raft.stopped;
    if (storage === undefined) throw new RingtideError("FRAME_MALFORMED", `${groupName(group)} has no rows to read`);
    if (!raft.serves) {
      const why = raft.awaitsSnapshot ? "is waiting for a snapshot" : "has not caught up since its start";
      throw new RingtideError("NO_LEADER", `${groupName(group)} on node ${this.#parts.self} ${why}`);
    }
    this.#parts.replicaHealth.requireTrue(group);
    // After a split, the parts may already have newer rows.
    const isOver = storage.epoch > epoch || (isSplitting && storage.epoch === epoch);
    if (isOver) throw new RingtideError("SLOT_NOT_OWNED", `${groupName(group)} has split`);
    if (storage.epoch < epoch) throw new RingtideError("NO_LEADER", `${groupName(group)} has not split here yet`);
    return storage;
  }
}

/** A read whose result has started. */
interface Begun {
  readonly node: NodeId;
  readonly isLeader: boolean;
  readonly fallback?: GroupFallback | undefined;
  readonly first: IteratorResult<ReadMessage>;
  readonly rest: Messages;
}

/** Adds the node of the replica to its error, so that a resumed read can avoid it. */
function metAt(node: NodeId, error: unknown): unknown {
  if (!(error instanceof RingtideError)) return error;
  return new RingtideError(error.code, error.message, { details: { ...error.details, node }, cause: error });
}

function queryTimeout(deadline: Deadline, last: RingtideError): RingtideError {
  return new RingtideError(
    "QUERY_TIMEOUT",
    `the query took longer than ${msText(deadline.timeoutMs)}; the last replica failed: ${last.message}`,
    { cause: last },
  );
}

/** Rounds a duration to whole ms for sending. A positive duration stays positive, because 0 has its own meaning. */
function wholeMs(ms: number): number {
  return ms === 0 ? 0 : Math.max(1, Math.floor(ms));
}
