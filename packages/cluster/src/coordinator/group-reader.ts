import {
  asRingtideError,
  type Counter,
  type Deadline,
  eachWithin,
  type GroupNumber,
  groupName,
  knows,
  msText,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import { encodeMessage, ReadRequest } from "@ringtide/proto";
import type { ClusterOptions } from "../base/options.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Fitness } from "../health/fitness.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import type { AppliedIndexes } from "./applied-indexes.ts";
import { confirmedTerm, type FollowerConfirmation, isConfirmedByFollower } from "./follower-confirmation.ts";
import type { LeaderCall } from "./leader-call.ts";
import type { Leaders } from "./leaders.ts";
import { readConfirmed, withTaken } from "./read-confirmed.ts";

export type Consistency = "strong" | "mid" | "weak";

/**
 * Where a read was served. "leader": at the leader, which confirmed that it leads. "local" and "replica": at this
 * node's or another replica, with the rows that it had.
 */
export type Served = "leader" | "local" | "replica";

/** A group whose read at `mid` found no leader, and the log index that the replica had applied which answered instead. */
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
   * What replicas answered to this read so far: DISK_CORRUPT, each time as `read` threw it. Another one is asked then. At
   * `strong` and `mid` that is the next leader, because a damaged one hands over.
   */
  readonly damage?: readonly RingtideError[] | undefined;
  /** The epoch of the group for which the query was planned. The read fails with SLOT_NOT_OWNED when it has split since. */
  readonly epoch: number;
}

interface GroupReaderParts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly metaState: Pick<MetaState, "clusterVersion">;
  readonly leaders: Leaders;
  readonly leaderCall: LeaderCall;
  readonly appliedIndexes: AppliedIndexes;
  readonly fallbacks: Counter;
  readonly replicas: Replicas;
  readonly fitness: Pick<Fitness, "requireTrue">;
  readonly transport: Transport;
}

interface Fragment {
  readonly group: GroupNumber;
  readonly epoch: number;
  readonly fragment: Uint8Array;
  /** 0: the replica answers with what it has. Else it has to be the leader, and to confirm that within this time. */
  readonly confirmWithinMs: number;
  /** Longest wait for the first message of the answer. */
  readonly beginWithinMs: number;
}

type LocalFragment = Omit<Fragment, "beginWithinMs">;

/** Limit for a whole read. It is long because the client may pause between messages; each message has its own limit. */
const LONGEST_READ_MS = 24 * 60 * 60 * 1000;

const NOTHING = new Uint8Array(0);

/** Runs query fragments at replicas, on this node or on others, with the consistency that the query asks for. */
export class GroupReader {
  readonly #parts: GroupReaderParts;

  constructor(parts: GroupReaderParts) {
    this.#parts = parts;
  }

  /**
   * Runs a fragment at one replica. `strong` reads at the leader once it has confirmed that it leads, or throws
   * CONSISTENCY_UNAVAILABLE. So does `mid` while a majority can confirm a leader; otherwise it reads at the replica
   * that has applied the most. `weak` reads at this node's replica, or at another one.
   */
  async *read(group: GroupNumber, fragment: Uint8Array, options: FragmentOptions): AsyncGenerator<Uint8Array> {
    const { node, isLeader, fallback, messages } =
      (await this.#readConfirmed(group, fragment, options)) ?? (await this.#readUnconfirmed(group, fragment, options));
    if (fallback !== undefined) this.#parts.fallbacks.add(1);
    options.onServed(isLeader ? "leader" : node === this.#parts.self ? "local" : "replica", fallback);
    try {
      yield* messages;
    } catch (error) {
      throw metAt(node, error);
    }
  }

  /** Undefined when the read may take any replica, and no leader has confirmed in time. */
  async #readConfirmed(group: GroupNumber, fragment: Uint8Array, options: FragmentOptions): Promise<Begun | undefined> {
    const { epoch } = options;
    const consistency = this.#parts.leaders.levelFor(group, options.consistency);
    if (consistency === "weak") return undefined;
    return this.#parts.leaderCall.ask(group, { ...options, consistency }, async (node, withinMs) => {
      const asked = { group, epoch, fragment, confirmWithinMs: withinMs, beginWithinMs: withinMs };
      return { node, isLeader: true, messages: await this.#begin(node, asked, options) };
    });
  }

  /** True when a read would first be tried on this node. Its rows then need no encoding. */
  readsHere(group: GroupNumber, consistency: Consistency): boolean {
    const { self, leaders } = this.#parts;
    const leader = consistency === "weak" ? 0 : leaders.liveLeaderOf(group);
    return leader === 0 ? leaders.isHere(group) : leader === self;
  }

  /**
   * Reads at the first replica that answers: at `mid` those that have applied the most come first, and among equals this
   * node's. Each replica but the last gets half of the remaining time to begin its answer.
   */
  async #readUnconfirmed(group: GroupNumber, fragment: Uint8Array, options: FragmentOptions): Promise<Begun> {
    const { self, leaders, leaderCall, appliedIndexes } = this.#parts;
    const { deadline, signal, epoch, damage = [] } = options;
    const others = leaders.membersOf(group).filter((member) => member !== self);
    const indexes = options.consistency === "mid" ? await appliedIndexes.of(group, deadline) : undefined;
    const appliedAt = (node: NodeId) => indexes?.get(node) ?? 0;
    const all = leaders
      .bestFirst(group, leaders.isHere(group) ? [self, ...others] : others)
      .toSorted((a, b) => appliedAt(b) - appliedAt(a));
    const unasked = all.filter((node) => !damage.some(({ details }) => details["node"] === node));
    const places =
      unasked.length > 0 || damage.length === 0
        ? unasked
        : await leaderCall.fitMembers(group, { damage, deadline, signal });
    let last = damage.at(-1) ?? new RingtideError("NO_LEADER", `${groupName(group)} has no replica that answers`);
    for (const [position, node] of places.entries()) {
      const beginWithinMs = position === places.length - 1 ? deadline.leftMs : deadline.leftMs / 2;
      try {
        const asked = { group, epoch, fragment, confirmWithinMs: 0, beginWithinMs };
        const fallback = indexes && { group, applied: appliedAt(node) };
        return { node, isLeader: false, fallback, messages: await this.#begin(node, asked, options) };
      } catch (error) {
        last = asRingtideError(error);
        if (signal.aborted || !last.spec.retryable || last.code === "SLOT_NOT_OWNED") throw last;
        leaders.learn(group, last);
        if (deadline.isOver) throw queryTimeout(deadline, last);
      }
    }
    throw last;
  }

  /** Resolves when the answer begins. An error before that allows trying another replica. */
  async #begin(node: NodeId, asked: Fragment, options: FragmentOptions): Promise<AsyncIterable<Uint8Array>> {
    try {
      if (node !== this.#parts.self) return await afterFirstMessage(this.#readAt(node, asked, options));
      return await afterFirstMessage(await this.#readHere(asked, options.signal));
    } catch (error) {
      throw metAt(node, error);
    }
  }

  async *#readAt(node: NodeId, asked: Fragment, { deadline, signal }: FragmentOptions): AsyncGenerator<Uint8Array> {
    const { group, epoch, fragment, confirmWithinMs, beginWithinMs } = asked;
    const { readTimeoutMs, ports } = this.#parts.options;
    const { metaState, replicas } = this.#parts;
    const request = encodeMessage(ReadRequest, {
      ...{ group, epoch, fragment, confirmWithinMs: wholeMs(confirmWithinMs) },
      confirmedTerm: knows(metaState, "followerConfirmedReads") ? confirmedTerm(replicas.get(group)?.raft) : 0,
    });
    const connection = this.#parts.transport.readConnection(node);
    const messages = (ended: AbortSignal) =>
      connection.serverStream("Read", request, { timeoutMs: LONGEST_READ_MS, signal: ended });
    const timeoutMs = (position: number): number =>
      Math.min(readTimeoutMs, position === 0 ? beginWithinMs : deadline.leftMs);
    const what = `node ${node} did not go on with a read of ${groupName(group)}`;
    let isConfirmed = confirmWithinMs === 0;
    for await (const message of eachWithin(messages, { clock: ports.clock, timeoutMs, what, signal })) {
      if (isConfirmed) yield message;
      isConfirmed = true;
    }
  }

  /** Serves a read for another node; see ReadRequest. */
  async *serve(
    asked: LocalFragment,
    confirmation: FollowerConfirmation,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const isConfirmed =
      asked.confirmWithinMs > 0 && isConfirmedByFollower(this.#parts.replicas.require(asked.group).raft, confirmation);
    const messages = isConfirmed ? this.#run(asked, signal) : await this.#readHere(asked, signal);
    try {
      if (asked.confirmWithinMs > 0) yield NOTHING;
      yield* messages;
    } finally {
      await messages.return(undefined);
    }
  }

  /** Runs a fragment at this node's replica, which confirms that it leads if that is asked for. */
  async #readHere(asked: LocalFragment, signal: AbortSignal): Promise<AsyncGenerator<Uint8Array>> {
    const { group, confirmWithinMs: timeoutMs } = asked;
    if (timeoutMs === 0) return this.#run(asked, signal);
    const { raft } = this.#parts.replicas.require(group);
    const { clock } = this.#parts.options.ports;
    return await readConfirmed({ raft, clock, timeoutMs, signal }, (ended) => this.#run(asked, ended));
  }

  async *#run({ group, epoch, fragment }: LocalFragment, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { raft, storage, isSplitting } = this.#parts.replicas.require(group);
    if (raft.stopped !== undefined) throw raft.stopped;
    if (storage === undefined) throw new RingtideError("FRAME_MALFORMED", `${groupName(group)} has no rows to read`);
    if (!raft.serves) {
      const why = raft.awaitsSnapshot ? "waits for a snapshot" : "has not caught up since its start";
      throw new RingtideError("NO_LEADER", `${groupName(group)} on node ${this.#parts.self} ${why}`);
    }
    this.#parts.fitness.requireTrue(group);
    // Its parts may have newer rows already.
    const isOver = storage.epoch > epoch || (isSplitting && storage.epoch === epoch);
    if (isOver) throw new RingtideError("SLOT_NOT_OWNED", `${groupName(group)} has split`);
    if (storage.epoch < epoch) throw new RingtideError("NO_LEADER", `${groupName(group)} has not split here yet`);
    yield* this.#parts.options.runFragment(fragment, storage, signal);
  }
}

/** A read whose answer has begun. */
interface Begun {
  readonly node: NodeId;
  readonly isLeader: boolean;
  readonly fallback?: GroupFallback | undefined;
  readonly messages: AsyncIterable<Uint8Array>;
}

/** Damage names the node that met it. */
function metAt(node: NodeId, error: unknown): unknown {
  if (!(error instanceof RingtideError) || error.code !== "DISK_CORRUPT") return error;
  return new RingtideError(error.code, error.message, { details: { ...error.details, node }, cause: error });
}

/** Waits for the first message, then passes on all of them. */
async function afterFirstMessage(messages: AsyncGenerator<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
  const first = messages.next();
  await first;
  return withTaken([first], messages);
}

function queryTimeout(deadline: Deadline, last: RingtideError): RingtideError {
  return new RingtideError(
    "QUERY_TIMEOUT",
    `the query took longer than ${msText(deadline.timeoutMs)}; the last replica failed: ${last.message}`,
    { cause: last },
  );
}

/** A time as it is sent to another node, in whole ms. What is left of a time is at least 1, and 0 stays 0. */
function wholeMs(ms: number): number {
  return ms === 0 ? 0 : Math.max(1, Math.floor(ms));
}
