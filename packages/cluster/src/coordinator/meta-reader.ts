import {
  asRingtideError,
  type Clock,
  type Counter,
  Deadline,
  hasCode,
  META_GROUP,
  type NodeId,
  RingtideError,
} from "@ringtide/common";
import { decodeMessage, encodeMessage, ReadIndexRequest, ReadIndexResponse } from "@ringtide/proto";
import type { RaftGroup } from "../group/raft-group.ts";
import { appliedWithin } from "../group/read-barrier.ts";
import type { Transport } from "../transport/transport.ts";
import type { AppliedIndexes } from "./applied-indexes.ts";
import { isConfirmedAlone } from "./follower-confirmation.ts";
import type { Consistency, OnServed, Served } from "./group-reader.ts";
import { type LeaderCall, type LeaderCallOptions, MID_SHARE, STRONG_SHARE } from "./leader-call.ts";
import type { Leaders } from "./leaders.ts";

interface MetaReaderParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly metaRaft: RaftGroup;
  readonly leaders: Leaders;
  readonly leaderCall: LeaderCall;
  readonly appliedIndexes: AppliedIndexes;
  readonly fallbacks: Counter;
  readonly transport: Transport;
}

/** At `mid`, a node that takes longer than this to reach the leader's index sends the client to another node. */
const MID_APPLY_MS = 5000;

/** Brings this node's copy of the meta state up to date for reads. */
export class MetaReader {
  readonly #parts: MetaReaderParts;

  constructor(parts: MetaReaderParts) {
    this.#parts = parts;
  }

  /**
   * At `strong` and `mid`, waits until this node has applied everything that was acknowledged before the call. If no
   * majority confirms a leader, `strong` throws CONSISTENCY_UNAVAILABLE, and `mid` accepts the current state, as `weak`
   * always does.
   *
   * Only this node's copy can be read. Where a data group would use another replica, this throws NO_LEADER, and clients
   * try another node.
   */
  async catchUp(asked: Consistency, deadline: Deadline, signal: AbortSignal, onServed: OnServed): Promise<void> {
    const { leaders, metaRaft, fallbacks } = this.#parts;
    const consistency = leaders.levelFor(META_GROUP, asked);
    if (consistency !== "weak" && this.isCurrent) return onServed("leader");
    const index = consistency === "weak" ? undefined : await this.#confirmedIndex({ consistency, deadline, signal });
    if (index !== undefined) {
      if (consistency === "strong") await this.#applied(index, deadline.leftMs * STRONG_SHARE, signal);
      else if (!(await this.appliedHere(index, Math.min(MID_APPLY_MS, deadline.leftMs * MID_SHARE), signal)))
        throw this.#behind("is behind the leader");
      return onServed("leader");
    }
    if (metaRaft.awaitsSnapshot) throw this.#behind("is waiting for a snapshot");
    if (asked === "weak") return onServed("local");
    const indexes = await this.#parts.appliedIndexes.of(META_GROUP, deadline);
    const { applied } = metaRaft.status();
    for (const [node, other] of indexes)
      if (other > applied) throw this.#behind(`has no leader and is behind node ${node}`);
    fallbacks.add(1);
    onServed("local", { group: META_GROUP, applied });
  }

  /** True if this node is the only voter and has applied everything, so that there is nothing to catch up with. */
  get isCurrent(): boolean {
    return isConfirmedAlone(this.#parts.metaRaft);
  }

  /** Tries to catch up for a limited time. Returns "leader" when the state is up to date, else "local". */
  async tryCatchUp(withinMs: number): Promise<Served> {
    const deadline = new Deadline(this.#parts.clock, withinMs);
    const { signal } = new AbortController();
    const index = await this.#confirmedIndex({ consistency: "mid", deadline, signal, withinMs });
    return index !== undefined && (await this.appliedHere(index, deadline.leftMs)) ? "leader" : "local";
  }

  #confirmedIndex(options: LeaderCallOptions): Promise<number | undefined> {
    return this.#parts.leaderCall.ask(META_GROUP, options, (node, withinMs) => this.#indexAt(node, withinMs));
  }

  #behind(how: string): RingtideError {
    return new RingtideError("NO_LEADER", `the meta group on node ${this.#parts.self} ${how}: try another node`);
  }

  async #applied(index: number, withinMs: number, signal: AbortSignal): Promise<void> {
    await appliedWithin(this.#parts.metaRaft, this.#parts.clock, index, withinMs, signal);
  }

  async #indexAt(node: NodeId, withinMs: number): Promise<number> {
    if (node === this.#parts.self) return this.#parts.metaRaft.readIndex(withinMs);
    const request = encodeMessage(ReadIndexRequest, { withinMs: Math.max(1, Math.floor(withinMs)) });
    const reply = await this.#parts.transport
      .metaConnection(node)
      .unary("ReadIndex", request, { timeoutMs: Math.max(1, Math.ceil(withinMs)) });
    return decodeMessage(ReadIndexResponse, reply, "read index").index;
  }

  /** Waits until this node has applied an entry. Returns false when that takes longer than `withinMs`. */
  async appliedHere(
    index: number,
    withinMs: number,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<boolean> {
    try {
      await this.#applied(index, withinMs, signal);
      return true;
    } catch (error) {
      if (!hasCode(asRingtideError(error), "CONSISTENCY_UNAVAILABLE")) throw error;
      return false;
    }
  }
}
