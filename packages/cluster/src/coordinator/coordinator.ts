import {
  asRingtideError,
  assert,
  ByteWriter,
  Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  knows,
  META_GROUP,
  type NodeId,
  type RequestId,
  RingtideError,
  randomId,
  requireKnownNames,
  sleep,
} from "@ringtide/common";
import type { FeedNews } from "@ringtide/engine";
import { decodeMessage, encodeMessage, JsonText, MembersRequest } from "@ringtide/proto";
import type { ClusterOptions } from "../base/options.ts";
import { type Applied, COMPARE_INTERVAL_MS, type GroupRequest, RequestKind } from "../base/request.ts";
import { encodeFeedQuestion, type RangeState, stateIn } from "../data/feed-question.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import { committedMembers } from "../group/read-barrier.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Fitness } from "../health/fitness.ts";
import type { Peers } from "../health/peers.ts";
import { encodeMetaCommand, isOfCopies, type MetaCommand } from "../meta/command.ts";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import { AppliedIndexes } from "./applied-indexes.ts";
import { type Consistency, GroupReader, type OnServed, type Served } from "./group-reader.ts";
import { LeaderCall } from "./leader-call.ts";
import { Leaders } from "./leaders.ts";
import { MetaReader } from "./meta-reader.ts";

/** What the coordinator needs from the running node. */
export interface CoordinatorParts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly metaState: MetaState;
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly fitness: Fitness;
  readonly transport: Transport;
}

export interface WriteOptions {
  readonly kind?: RequestKind;
  /** Default: after the write time-out. */
  readonly deadline?: Deadline;
  /** True when a repeat has no effect, also without a request. */
  readonly isOnce?: boolean;
  /** Waits where there is no room for the moment, in place of saying so. Default: as the request says. */
  readonly waitsForRoom?: boolean;
  /** See GroupRequest. */
  readonly aliasesCount?: boolean | undefined;
}

/** What a program asks that copies a group's rows elsewhere. */
export interface NextRange extends FeedNews {
  readonly group: GroupNumber;
  /** It asks this often when there is nothing to copy. */
  readonly everyMs: number;
}

const RETRY_PAUSE_MS = 40;
/** Where there is no room, pauses double up to this one. */
const LONGEST_PAUSE_MS = 640;
/** The most bytes of writes that wait for room. With more, the node would run out of memory instead of the group. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
const TABLE_PAUSE_MS = 10;
/** A backup asks again, and goes on with other groups meanwhile. */
const FLUSH_IF_CHANGED_MS = 10_000;
/** After a change of the meta state, the caller waits this long for its own node to apply the change. */
const META_LAG_LIMIT_MS = 2000;
/** A write waits this long at most for this node to catch up with the meta state. */
const META_CATCH_UP_MS = 1000;

/** Sends writes and reads to the replicas that serve them. Every node has a coordinator. */
export class Coordinator {
  readonly reader: GroupReader;
  readonly #parts: CoordinatorParts;
  readonly #leaders: Leaders;
  readonly #leaderCall: LeaderCall;
  readonly #metaReader: MetaReader;
  readonly #metaRaft: RaftGroup;
  /** Writes that wait for room. */
  #waitingBytes = 0;

  constructor(parts: CoordinatorParts) {
    this.#parts = parts;
    const { options } = parts;
    const { clock, logger, metrics } = options.ports;
    const leaders = new Leaders(parts);
    const leaderCall = new LeaderCall(leaders, clock, options.electionMaxMs);
    this.#leaders = leaders;
    this.#leaderCall = leaderCall;
    const appliedIndexes = new AppliedIndexes({ ...parts, clock, logger, leaders });
    const fallbacks = metrics.counter({
      name: "ringtide_read_fallbacks_total",
      help: "Reads of a group at mid that no leader confirmed, so that a replica answered which may be behind",
    });
    const reading = { ...parts, clock, leaders, leaderCall, appliedIndexes, fallbacks };
    this.reader = new GroupReader(reading);
    this.#metaRaft = parts.replicas.require(META_GROUP).raft;
    this.#metaReader = new MetaReader({ ...reading, metaRaft: this.#metaRaft });
  }

  /** The leader of a group, as far as this node knows. 0: unknown. */
  leaderOf(group: GroupNumber): NodeId {
    return this.#leaders.leaderOf(group);
  }

  /** False for a silent peer. */
  isAlive(node: NodeId): boolean {
    return this.#leaders.isAlive(node);
  }

  /**
   * Sends a write to the leader of a group, and tries again while no leader is known. `payload` is called for each
   * attempt, with true once an earlier attempt may have arrived. Rejects with the error that applying the write gave.
   * After the write time-out it rejects with the last error, whose code says whether the outcome is known. With
   * SLOT_NOT_OWNED the group has split. The caller then repeats the same request at the groups that have its slots now:
   * they know what the group has done. It is a retry if the last call of `payload` said so.
   */
  async write(
    group: GroupNumber,
    request: RequestId | undefined,
    payload: (retry: boolean) => Uint8Array,
    options: WriteOptions = {},
  ): Promise<Applied> {
    const { kind = RequestKind.WRITE, deadline = this.writeDeadline() } = options;
    const isOnce = options.isOnce === true || request !== undefined;
    const { waitsForRoom = request?.waitsForRoom === true } = options;
    const { clock } = this.#parts.options.ports;
    let retry = request?.retry ?? false;
    let pauseMs = RETRY_PAUSE_MS;
    for (let attempt = 0; ; attempt++) {
      const { leftMs } = deadline;
      const asked = {
        group,
        kind,
        session: request?.session ?? 0,
        sequence: request?.sequence ?? 0,
        payload: payload(retry),
        aliasesCount: options.aliasesCount === true && knows(this.#parts.metaState, "seriesProperties"),
      };
      try {
        return await this.#requestAt(this.#target(group, attempt), asked, leftMs);
      } catch (error) {
        const known = asRingtideError(error);
        if (known.code === "SLOT_NOT_OWNED") throw known;
        this.#leaders.learn(group, known);
        const unknown = !known.spec.outcomeKnown;
        const isFull = hasCode(known, "OVERLOADED");
        const mayRepeat = known.spec.retryable && (!isFull || waitsForRoom) && (!unknown || isOnce);
        if (!mayRepeat || leftMs <= pauseMs * 2) throw unresolved(known, retry);
        retry ||= unknown && request !== undefined;
        if (isFull) {
          await this.#waitForRoom(asked.payload.length, pauseMs, unresolved(known, retry));
          pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS);
          continue;
        }
        pauseMs = RETRY_PAUSE_MS;
      }
      await sleep(clock, pauseMs);
    }
  }

  /** Makes one attempt with a payload that has its own requests, at the leader that this node knows. */
  writeOnce(group: GroupNumber, payload: Uint8Array, deadline: Deadline): Promise<Applied> {
    const leader = this.leaderOf(group);
    if (leader === 0) return Promise.reject(new RingtideError("NO_LEADER", `${groupName(group)} has no known leader`));
    return this.#requestAt(
      leader,
      { group, kind: RequestKind.WRITE, session: 0, sequence: 0, payload },
      deadline.leftMs,
    );
  }

  /** Throws `refusal` when too much waits already. A write of any size may wait alone. */
  async #waitForRoom(bytes: number, pauseMs: number, refusal: RingtideError): Promise<void> {
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > MAX_WAITING_BYTES) throw refusal;
    this.#waitingBytes += bytes;
    try {
      await sleep(this.#parts.options.ports.clock, pauseMs);
    } finally {
      this.#waitingBytes -= bytes;
    }
  }

  /** When a write that begins now has to be done. */
  writeDeadline(): Deadline {
    return new Deadline(this.#parts.options.ports.clock, this.#parts.options.writeTimeoutMs);
  }

  #target(group: GroupNumber, attempt: number): NodeId {
    const leader = this.leaderOf(group);
    if (leader !== 0 && attempt % 4 !== 3) return leader;
    const members = this.#leaders.membersOf(group);
    const next = members[attempt % members.length];
    if (next !== undefined) return next;
    throw new RingtideError("NO_LEADER", `${groupName(group)} is not in the partition table`);
  }

  async #requestAt(node: NodeId, request: GroupRequest, timeoutMs: number): Promise<Applied> {
    const { self, transport } = this.#parts;
    if (node === self) return this.serve(request, timeoutMs);
    return transport.forwarder(node, request.group).send(request, timeoutMs);
  }

  /** Serves a request at this node's replica. NOT_LEADER when that does not lead. */
  async serve(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    return this.#parts.replicas.require(request.group).propose(request, timeoutMs);
  }

  /** Commits a command of the meta group, and waits until this node has applied it. */
  async writeMeta(request: RequestId | undefined, command: MetaCommand): Promise<Applied> {
    // A leader of an earlier version would not know them.
    if (isOfCopies(command)) this.#requireFeeds();
    const paths = "path" in command ? [command.path] : "paths" in command ? command.paths : [];
    requireKnownNames(this.#parts.metaState.clusterVersion, () => paths);
    const payload = (retry: boolean) =>
      encodeMetaCommand(request === undefined ? undefined : { ...request, retry }, command);
    // A name that is being deleted is free again in a moment.
    const applied = await this.write(META_GROUP, request, payload, { waitsForRoom: true });
    await this.#metaReader.appliedHere(applied.index, META_LAG_LIMIT_MS);
    return applied;
  }

  #requireFeeds(): void {
    if (knows(this.#parts.metaState, "feeds")) return;
    throw new RingtideError("UNSUPPORTED", "rows can be copied to other clusters once all nodes have this version");
  }

  /** Brings this node's meta state up to date, as a read at that consistency needs it; see MetaReader. */
  catchUpMeta(
    consistency: Consistency,
    deadline: Deadline,
    signal: AbortSignal,
    onServed: OnServed = () => {},
  ): Promise<void> {
    return this.#metaReader.catchUp(consistency, deadline, signal, onServed);
  }

  /** Brings this node's meta state up to what a majority has. Rejects when that cannot be known now. */
  async confirmMeta(): Promise<void> {
    const { ports, readTimeoutMs } = this.#parts.options;
    await this.catchUpMeta("strong", new Deadline(ports.clock, readTimeoutMs), new AbortController().signal);
  }

  /**
   * For writes that need to know what other nodes created. When the meta leader does not answer, the write continues
   * with the state that this node has, and the result is "local".
   */
  catchUpMetaForWrite(withinMs = META_CATCH_UP_MS): Promise<Served> {
    return this.#metaReader.tryCatchUp(withinMs);
  }

  /**
   * Waits until this node knows another partition table than `known`, after a group refused what was meant for that one.
   * Returns when the deadline is over at the latest.
   */
  async otherTable(known: PartitionTable, deadline: Deadline, signal: AbortSignal): Promise<void> {
    const { metaState, options } = this.#parts;
    while (metaState.table === known && !deadline.isOver) await sleep(options.ports.clock, TABLE_PAUSE_MS, signal);
  }

  /** At the meta leader: the index that a linearizable read of the meta state has to see; see RaftGroup.readIndex. */
  metaReadIndex(withinMs: number): Promise<number> {
    return this.#metaRaft.readIndex(withinMs);
  }

  /** The members of a group, as its leader has them committed. CONSISTENCY_UNAVAILABLE when no leader confirms them. */
  async confirmedMembers(group: GroupNumber, signal: AbortSignal): Promise<readonly NodeId[]> {
    const { readTimeoutMs, ports } = this.#parts.options;
    const deadline = new Deadline(ports.clock, readTimeoutMs);
    const found = await this.#leaderCall.ask(group, { consistency: "strong", deadline, signal }, (node, withinMs) =>
      this.#membersAt(node, group, withinMs),
    );
    assert(found !== undefined, "a leader was found, or an error was thrown");
    return found;
  }

  async #membersAt(node: NodeId, group: GroupNumber, withinMs: number): Promise<readonly NodeId[]> {
    const { self, transport, replicas } = this.#parts;
    if (node === self) return committedMembers(replicas.require(group).raft, withinMs);
    const request = encodeMessage(MembersRequest, { group, withinMs: Math.max(1, Math.floor(withinMs)) });
    const reply = await transport.readConnection(node).unary("Members", request, { timeoutMs: Math.ceil(withinMs) });
    return JSON.parse(decodeMessage(JsonText, reply, "members of a group").json) as NodeId[];
  }

  /** Asks the leader of a group to close its memtable into a file. */
  async flush(group: GroupNumber): Promise<void> {
    await this.write(group, undefined, () => new ByteWriter(0).finish(), { kind: RequestKind.FLUSH });
  }

  /** Has a group close its newest rows into a file. Returns the log index up to which files have all that was acknowledged. */
  async flushIfChanged(group: GroupNumber): Promise<number> {
    const deadline = new Deadline(this.#parts.options.ports.clock, FLUSH_IF_CHANGED_MS);
    const how = { kind: RequestKind.FLUSH_IF_CHANGED, isOnce: true, deadline };
    return (await this.write(group, undefined, () => new Uint8Array(0), how)).index;
  }

  /**
   * Has all replicas of a group digest what they have at one position of its log: `index` of the answer. Waits while the group
   * was compared a moment ago.
   */
  digestContents(group: GroupNumber): Promise<Applied> {
    const { ports, writeTimeoutMs } = this.#parts.options;
    const deadline = new Deadline(ports.clock, writeTimeoutMs + COMPARE_INTERVAL_MS);
    return this.write(group, undefined, () => new Uint8Array(0), { kind: RequestKind.COMPARE, isOnce: true, deadline });
  }

  /**
   * Tells the leader of a group what a copy outside has, and asks what comes next, for a program beside this node. `has` is
   * the end of a range that the copy has got. Undefined: nothing new. Once a replica has applied the entry `index`, its feed
   * has the range. See FeedRanges.
   */
  async nextRange({
    group,
    everyMs,
    ...news
  }: NextRange): Promise<{ readonly state: RangeState; readonly index: number }> {
    const { metaState, options, self } = this.#parts;
    this.#requireFeeds();
    if (metaState.feeds.every(({ id }) => id !== news.id))
      throw new RingtideError("BORDER_UNKNOWN", "the cluster does not know this copy, or has given it up");
    const payload = encodeFeedQuestion({ node: self, everyMs, border: randomId(options.ports.random), news });
    const applied = await this.write(group, undefined, () => payload, { kind: RequestKind.NEXT_RANGE, isOnce: true });
    return { state: stateIn(applied), index: applied.index };
  }

  /** Asks the leader of a group to start compacting its data files: those that are due, or all. */
  async compactFiles(group: GroupNumber, all: boolean): Promise<void> {
    await this.write(group, undefined, () => Uint8Array.of(all ? 1 : 0), { kind: RequestKind.COMPACT });
  }
}

/**
 * The error for the caller. The last attempt may have failed without effect, for example because there was no leader.
 * That says nothing about an earlier attempt with an unknown outcome.
 */
export function unresolved(error: RingtideError, mayHaveArrived: boolean): RingtideError {
  if (!mayHaveArrived || !error.spec.outcomeKnown || error.spec.judges !== undefined) return error;
  return new RingtideError("WRITE_TIMEOUT", `an attempt may have taken effect; the last one failed: ${error.message}`, {
    cause: error,
  });
}
