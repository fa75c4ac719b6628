import {
  asRingtideError,
  assert,
  Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  META_GROUP,
  type NodeId,
  type RequestId,
  RingtideError,
  randomId,
  sleep,
  supports,
} from "@ringtide/common";
import type { FeedNews, SharedInserts } from "@ringtide/engine";
import { decodeMessage, encodeMessage, JsonText, MembersRequest } from "@ringtide/proto";
import type { GroupPort } from "../base/group-port.ts";
import type { ClusterOptions } from "../base/options.ts";
import { type Applied, COMPARE_INTERVAL_MS, type GroupRequest, MERGE_WAIT_MS, RequestKind } from "../base/request.ts";
import { encodeFeedRequest, type RangeState, stateIn } from "../data/feed-request.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import { committedMembers } from "../group/read-barrier.ts";
import type { Replicas } from "../group/replicas.ts";
import type { Peers } from "../health/peers.ts";
import type { ReplicaHealth } from "../health/replica-health.ts";
import { encodeMetaCommand, type MetaCommand } from "../meta/command.ts";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import type { Transport } from "../transport/transport.ts";
import { AppliedIndexes } from "./applied-indexes.ts";
import { asClientError } from "./client-error.ts";
import { type Consistency, GroupReader, type OnServed, type Served } from "./group-reader.ts";
import { LeaderCall } from "./leader-call.ts";
import { LeaderReads } from "./leader-reads.ts";
import { Leaders } from "./leaders.ts";
import { MetaReader } from "./meta-reader.ts";
import { ClusterUsage } from "./usage.ts";

export interface CoordinatorParts {
  readonly self: NodeId;
  readonly options: ClusterOptions;
  readonly metaState: MetaState;
  readonly replicas: Replicas;
  readonly peers: Peers;
  readonly replicaHealth: ReplicaHealth;
  readonly transport: Transport;
}

export interface WriteOptions {
  /** The time for one attempt, if the leader may need longer than the deadline allows for finding it. */
  readonly attemptMs?: number;
  readonly kind?: RequestKind;
  /** Defaults to the write timeout. */
  readonly deadline?: Deadline;
  /** True if the write is idempotent even without a request id. */
  readonly isOnce?: boolean;
  /** Retries after OVERLOADED instead of failing. Defaults to the request's setting. */
  readonly waitsForRoom?: boolean;
  /** See GroupRequest. */
  readonly aliasesCount?: boolean | undefined;
}

/** A request for a group's next change range, from a sync client or an export. */
export interface NextRange extends FeedNews {
  readonly group: GroupNumber;
  /** The caller's polling interval while there are no changes. */
  readonly everyMs: number;
}

const NO_PAYLOAD = new Uint8Array(0);
const RETRY_PAUSE_MS = 40;
/** After OVERLOADED, the retry delay doubles up to this limit. */
const LONGEST_PAUSE_MS = 640;
/**
 * Limits the bytes of writes that wait after OVERLOADED, so that this node does not run out of memory instead. It does
 * not shrink with the memory budget: IoTDB clients do not retry, so a refusal loses their rows.
 */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
const TABLE_PAUSE_MS = 10;
/** After this timeout, a backup continues with other groups and retries later. */
const FLUSH_IF_CHANGED_MS = 10_000;
/** After a change of the meta state, the caller waits at most this long for its own node to apply it. */
const META_LAG_LIMIT_MS = 2000;
/** A write waits at most this long for this node to catch up with the meta state. */
const META_CATCH_UP_MS = 1000;

/** Sends writes and reads to the replicas that serve them. Every node has a coordinator. */
export class Coordinator {
  readonly reader: GroupReader;
  readonly usage: ClusterUsage;
  readonly leaderReads: LeaderReads;
  readonly #parts: CoordinatorParts;
  readonly #leaders: Leaders;
  readonly #leaderCall: LeaderCall;
  readonly #metaReader: MetaReader;
  readonly #metaRaft: RaftGroup;
  /** The size of the writes that are waiting to retry after OVERLOADED. */
  #waitingBytes = 0;
  #writesWithoutLeader = 0;
  /** The last failed attempt of a write that was then retried. */
  #lastRetry: { readonly group: GroupNumber; readonly error: RingtideError; readonly atMs: number } | undefined;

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
      help: "Group reads at mid that no leader confirmed and that a possibly stale replica served",
    });
    const resumptions = metrics.counter({
      name: "ringtide_read_resumptions_total",
      help: "Group reads that continued on a replica after the one that served them failed or found damage",
    });
    const reading = { ...parts, clock, leaders, leaderCall, appliedIndexes, fallbacks };
    this.reader = new GroupReader({ ...reading, resumptions });
    this.usage = new ClusterUsage({ ...reading, reader: this.reader });
    this.leaderReads = new LeaderReads({
      ...reading,
      reader: this.reader,
      otherTable: (known, deadline, signal) => this.otherTable(known, deadline, signal),
    });
    this.#metaRaft = parts.replicas.require(META_GROUP).raft;
    this.#metaReader = new MetaReader({ ...reading, metaRaft: this.#metaRaft });
  }

  /** Returns the last known leader of a group, or 0. */
  leaderOf(group: GroupNumber): NodeId {
    return this.#leaders.leaderOf(group);
  }

  /** False for a peer that has stopped sending heartbeats. */
  isAlive(node: NodeId): boolean {
    return this.#leaders.isAlive(node);
  }

  /**
   * Sends a write to the group's leader, and retries as long as that is safe. `payload` is called for each attempt,
   * with true once an earlier attempt may have arrived. Rejects with the error from applying the write or, after the
   * write timeout, with the last error, whose code tells whether the outcome is known.
   *
   * SLOT_NOT_OWNED means that the group has split. The caller then resends the request to the new owners of the slots,
   * which inherit the request table. It must mark the request as a retry if the last call of `payload` did.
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
    let seeksLeader = false;
    for (let attempt = 0; ; attempt++) {
      const asked = {
        group,
        kind,
        session: request?.session ?? 0,
        sequence: request?.sequence ?? 0,
        payload: payload(retry),
        aliasesCount: options.aliasesCount === true,
      };
      try {
        const target = this.#target(group, attempt);
        const response = this.#requestAt(target, asked, options.attemptMs ?? deadline.leftMs, isOnce);
        const applied = await (seeksLeader ? this.#withoutLeader(response) : response);
        this.#leaders.remember(group, target);
        return applied;
      } catch (error) {
        const known = asRingtideError(error);
        if (known.code === "SLOT_NOT_OWNED") throw known;
        this.#leaders.learn(group, known);
        const unknown = !known.spec.outcomeKnown;
        const isFull = hasCode(known, "OVERLOADED");
        const mayRepeat = known.spec.retryable && (!isFull || waitsForRoom) && (!unknown || isOnce);
        if (!mayRepeat || deadline.leftMs <= pauseMs * 2) throw unresolved(known, retry);
        retry ||= unknown && request !== undefined;
        this.#lastRetry = { group, error: known, atMs: clock.monotonicMs() };
        seeksLeader = !isFull;
        if (isFull) {
          await this.#waitForRoom(asked.payload.length, pauseMs, unresolved(known, retry));
          pauseMs = Math.min(pauseMs * 2, LONGEST_PAUSE_MS);
          continue;
        }
        pauseMs = RETRY_PAUSE_MS;
      }
      await this.#withoutLeader(sleep(clock, pauseMs));
    }
  }

  /** Counts a write in `writesWithoutLeader` during one of its steps. */
  #withoutLeader<T>(step: Promise<T>): Promise<T> {
    this.#writesWithoutLeader++;
    return step.finally(() => this.#writesWithoutLeader--);
  }

  /** The number of writes that are being retried for a reason other than load, such as an election. */
  get writesWithoutLeader(): number {
    return this.#writesWithoutLeader;
  }

  /** Says why this node has retried a write in the last `withinMs`. It may be any user's, so no path is named. */
  retryCause(withinMs: number): string | undefined {
    const { clock } = this.#parts.options.ports;
    if (this.#lastRetry === undefined || clock.monotonicMs() - this.#lastRetry.atMs > withinMs) return undefined;
    const { group, error } = this.#lastRetry;
    const { code, message } = error;
    if (code === "DISK_FULL" || (code === "OVERLOADED" && group !== META_GROUP)) return message;
    const hasLeader = this.#leaders.liveLeaderOf(group) !== 0 && code !== "NO_LEADER" && code !== "NOT_LEADER";
    return hasLeader ? `a write to ${groupName(group)} failed with ${code}` : `${groupName(group)} has no leader`;
  }

  /** Makes a single attempt at the known leader. */
  async writeShared(group: GroupNumber, shared: SharedInserts, deadline: Deadline): Promise<Applied> {
    const { self, transport, metaState, options } = this.#parts;
    const leader = this.#leaders.liveLeaderOf(group);
    if (leader === 0) throw new RingtideError("NO_LEADER", `${groupName(group)} has no known leader`);
    if (leader === self) {
      const request = { group, kind: RequestKind.WRITE, session: 0, sequence: 0, payload: NO_PAYLOAD, shared };
      return this.serve(request, deadline.leftMs);
    }
    const peers = Math.max(1, metaState.members.length - 1);
    const numberedBytes = supports(metaState, "numberedPaths") ? options.numberedPathsBytes / peers : undefined;
    return transport.forwarder(leader, group).sendShared(group, shared, numberedBytes, deadline.leftMs);
  }

  /** If a peer is unreachable, ends the attempts that wait for it, so that they are retried at other members. */
  rerouteWrites(peer: NodeId, port: GroupPort): void {
    const { peers, transport } = this.#parts;
    if (peers.reaches(peer, port)) return;
    transport.abandonForwards(peer, port, (group) => this.#leaders.reachableMembers(group).length > 0);
  }

  /** Throws `refusal` if too many bytes are already waiting. A single write may wait regardless of its size. */
  async #waitForRoom(bytes: number, pauseMs: number, refusal: RingtideError): Promise<void> {
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > MAX_WAITING_BYTES) throw refusal;
    this.#waitingBytes += bytes;
    try {
      await sleep(this.#parts.options.ports.clock, pauseMs);
    } finally {
      this.#waitingBytes -= bytes;
    }
  }

  /** Returns the deadline of a write that starts now. */
  writeDeadline(): Deadline {
    return new Deadline(this.#parts.options.ports.clock, this.#parts.options.writeTimeoutMs);
  }

  #target(group: GroupNumber, attempt: number): NodeId {
    const node = this.#leaders.likelyLeader(group, attempt);
    if (node !== 0) return node;
    throw new RingtideError("NO_LEADER", `${groupName(group)} is not in the partition table`);
  }

  async #requestAt(node: NodeId, request: GroupRequest, timeoutMs: number, isOnce: boolean): Promise<Applied> {
    const { self, transport } = this.#parts;
    if (node === self) return this.serve(request, timeoutMs);
    return transport.forwarder(node, request.group).send(request, timeoutMs, isOnce);
  }

  /** Serves a request on this node's replica. Rejects with NOT_LEADER if that is not the leader. */
  async serve(request: GroupRequest, timeoutMs: number): Promise<Applied> {
    return this.#parts.replicas.require(request.group).propose(request, timeoutMs);
  }

  /** Commits a command of the meta group, and waits until this node has applied it. */
  async writeMeta(
    request: RequestId | undefined,
    command: MetaCommand,
    deadline = this.writeDeadline(),
  ): Promise<Applied> {
    const payload = (retry: boolean) =>
      encodeMetaCommand(request === undefined ? undefined : { ...request, retry }, command);
    // Retry after OVERLOADED: a name that is being deleted becomes available shortly.
    const applied = await this.write(META_GROUP, request, payload, { waitsForRoom: true, deadline });
    await this.#metaReader.appliedHere(applied.index, META_LAG_LIMIT_MS);
    return applied;
  }

  /** Brings this node's meta state up to date for a read at the given consistency; see MetaReader. */
  catchUpMeta(
    consistency: Consistency,
    deadline: Deadline,
    signal: AbortSignal,
    onServed: OnServed = () => {},
  ): Promise<void> {
    return this.#metaReader.catchUp(consistency, deadline, signal, onServed);
  }

  /** True if this node's meta state is known to be up to date without asking another node. */
  get hasCurrentMeta(): boolean {
    return this.#metaReader.isCurrent;
  }

  /** Brings this node's meta state up to date. Rejects if no majority confirms it. */
  async confirmMeta(): Promise<void> {
    const { ports, readTimeoutMs } = this.#parts.options;
    await this.catchUpMeta("strong", new Deadline(ports.clock, readTimeoutMs), new AbortController().signal);
  }

  /**
   * Catches up for a write that depends on what other nodes created. If the meta leader does not respond, the result is
   * "local", and the write continues with this node's state.
   */
  catchUpMetaForWrite(withinMs = META_CATCH_UP_MS): Promise<Served> {
    return this.#metaReader.tryCatchUp(withinMs);
  }

  /**
   * Waits until this node has a partition table other than `known`, or until the deadline. Called after a group
   * rejected a request that was routed with `known`.
   */
  async otherTable(known: PartitionTable, deadline: Deadline, signal: AbortSignal): Promise<void> {
    const { metaState, options } = this.#parts;
    while (metaState.table === known && !deadline.isOver) await sleep(options.ports.clock, TABLE_PAUSE_MS, signal);
  }

  /** On the meta leader: returns the index that a linearizable read must see; see RaftGroup.readIndex. */
  metaReadIndex(withinMs: number): Promise<number> {
    return this.#metaRaft.readIndex(withinMs);
  }

  /** Returns a group's committed members. Rejects with CONSISTENCY_UNAVAILABLE if no leader confirms them. */
  async confirmedMembers(group: GroupNumber, signal: AbortSignal): Promise<readonly NodeId[]> {
    const { readTimeoutMs, ports } = this.#parts.options;
    const deadline = new Deadline(ports.clock, readTimeoutMs);
    const found = await this.#leaderCall.ask(group, { consistency: "strong", deadline, signal }, (node, withinMs) =>
      this.#membersAt(node, group, withinMs),
    );
    assert(found !== undefined, "a strong read either finds a leader or throws");
    return found;
  }

  async #membersAt(node: NodeId, group: GroupNumber, withinMs: number): Promise<readonly NodeId[]> {
    const { self, transport, replicas } = this.#parts;
    if (node === self) return committedMembers(replicas.require(group).raft, withinMs);
    const request = encodeMessage(MembersRequest, { group, withinMs: Math.max(1, Math.floor(withinMs)) });
    const reply = await transport.readConnection(node).unary("Members", request, { timeoutMs: Math.ceil(withinMs) });
    return JSON.parse(decodeMessage(JsonText, reply, "members of a group").json) as NodeId[];
  }

  async flush(group: GroupNumber): Promise<void> {
    await this.write(group, undefined, () => new Uint8Array(0), { kind: RequestKind.FLUSH, isOnce: true });
  }

  /** Flushes a group if it has new rows. Returns a log index up to which files contain all acknowledged writes. */
  async flushIfChanged(group: GroupNumber): Promise<number> {
    const deadline = new Deadline(this.#parts.options.ports.clock, FLUSH_IF_CHANGED_MS);
    const how = { kind: RequestKind.FLUSH_IF_CHANGED, isOnce: true, deadline };
    return (await this.write(group, undefined, () => new Uint8Array(0), how)).index;
  }

  /**
   * Makes all replicas of a group compute content digests at one log position, the `index` of the result. Waits if the
   * group was compared very recently.
   */
  digestContents(group: GroupNumber): Promise<Applied> {
    const { ports, writeTimeoutMs } = this.#parts.options;
    const deadline = new Deadline(ports.clock, writeTimeoutMs + COMPARE_INTERVAL_MS);
    return this.write(group, undefined, () => new Uint8Array(0), { kind: RequestKind.COMPARE, isOnce: true, deadline });
  }

  /**
   * Reports a change feed's position to the group's leader and requests the next change range, for a sync client or
   * export on this node. `has` is the end of the range that was delivered, or undefined if nothing changed. A replica's
   * feed has the new range once it has applied the entry `index`. See FeedRanges.
   */
  async nextRange({
    group,
    everyMs,
    ...news
  }: NextRange): Promise<{ readonly state: RangeState; readonly index: number }> {
    const { metaState, options, self } = this.#parts;
    if (metaState.feeds.every(({ id }) => id !== news.id))
      throw new RingtideError("BORDER_UNKNOWN", "this sync target or export is unknown to the cluster, or was removed");
    const payload = encodeFeedRequest({ node: self, everyMs, feedPosition: randomId(options.ports.random), news });
    const applied = await this.write(group, undefined, () => payload, { kind: RequestKind.NEXT_RANGE, isOnce: true });
    return { state: stateIn(applied), index: applied.index };
  }

  /** Asks the leader of a group to start compacting its data files: those that are due, or all. */
  async compactFiles(group: GroupNumber, all: boolean): Promise<void> {
    const attemptMs = MERGE_WAIT_MS + this.#parts.options.writeTimeoutMs;
    await this.write(group, undefined, () => Uint8Array.of(all ? 1 : 0), {
      kind: RequestKind.COMPACT,
      isOnce: true,
      attemptMs,
    });
  }
}

/**
 * Returns the error to report. Even if the last attempt had no effect, for example because there was no leader, an
 * earlier attempt with an unknown outcome may have had one.
 */
export function unresolved(error: RingtideError, mayHaveArrived: boolean): RingtideError {
  if (!mayHaveArrived || !error.spec.outcomeKnown || error.spec.judges !== undefined) return asClientError(error);
  return new RingtideError("WRITE_TIMEOUT", `an attempt may have taken effect; the last one failed: ${error.message}`, {
    cause: error,
  });
}
