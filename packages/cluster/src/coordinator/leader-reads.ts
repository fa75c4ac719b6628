import {
  abortWith,
  assert,
  type Clock,
  type Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  type NodeId,
  RingtideError,
  supports,
  type Timer,
  upgradeRequired,
} from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import type { StoredGroup } from "../base/members.ts";
import type { RaftGroup } from "../group/raft-group.ts";
import { confirmHere } from "../group/read-barrier.ts";
import type { Replicas } from "../group/replicas.ts";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { GroupReader } from "./group-reader.ts";
import type { LeaderCall } from "./leader-call.ts";
import type { Leaders } from "./leaders.ts";

export interface LeaderReadOptions {
  readonly deadline: Deadline;
  readonly signal: AbortSignal;
}

interface LeaderRequest {
  readonly name: string;
  readonly group: GroupNumber;
  readonly epoch: number;
  readonly confirmWithinMs: number;
  readonly request: unknown;
}

export const LEADER_READ_CALL = new JsonCall<LeaderRequest, { readonly response: unknown }>("LeaderRead");

type Answer<Request, Response> = (
  replica: { readonly storage: ReplicaStorage; readonly raft: RaftGroup },
  request: Request,
  signal: AbortSignal,
) => Promise<Response>;

/** Throws SLOT_NOT_OWNED if the group has split. */
export type LeaderRead<Request, Response> = (
  group: StoredGroup,
  request: Request,
  how: LeaderReadOptions,
) => Promise<Response>;

interface LeaderReadsParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly metaState: MetaState;
  readonly replicas: Replicas;
  readonly leaders: Leaders;
  readonly leaderCall: LeaderCall;
  readonly reader: Pick<GroupReader, "storageOf">;
  readonly transport: Transport;
  /** See `Coordinator.otherTable`. */
  readonly otherTable: (known: PartitionTable, deadline: Deadline, signal: AbortSignal) => Promise<void>;
}

const ANSWER_TIMEOUT_MS = 20_000;
const WATCH_MS = 250;

/** Asks the confirmed leaders of data groups about their changes. Requires the feature `changesSince`. */
export class LeaderReads {
  readonly #parts: LeaderReadsParts;
  readonly #answers = new Map<string, Answer<never, unknown>>();

  constructor(parts: LeaderReadsParts) {
    this.#parts = parts;
  }

  /**
   * Defines a read whose request and response are JSON. Every node must do so before it serves. `answer` runs on the
   * leader once its history has a name, and may take up to 20 s.
   */
  define<Request, Response>(name: string, answer: Answer<Request, Response>): LeaderRead<Request, Response> {
    assert(!this.#answers.has(name), `the read ${name} is defined once`);
    this.#answers.set(name, answer);
    return async ({ group, epoch = 0 }, request, how) => {
      const { metaState, leaderCall } = this.#parts;
      if (!supports(metaState, "changesSince")) throw upgradeRequired("changesSince", "changes can be read");
      const found = await leaderCall.ask(group, { ...how, consistency: "strong" }, (node, confirmWithinMs) =>
        this.#askAt(node, { name, group, epoch, confirmWithinMs, request }, how),
      );
      assert(found !== undefined, "a strong read either finds a leader or throws");
      return found.response as Response;
    };
  }

  /** Calls `ask` for every group, and again for the parts of one that has split. */
  inEveryGroup<T>(how: LeaderReadOptions, ask: (group: StoredGroup) => Promise<T>): Promise<readonly T[]> {
    const { metaState, otherTable } = this.#parts;
    const askAll = async (table: PartitionTable, groups: readonly StoredGroup[]): Promise<T[]> => {
      const askOne = async (group: StoredGroup): Promise<T[]> => {
        try {
          return [await ask(group)];
        } catch (error) {
          if (!hasCode(error, "SLOT_NOT_OWNED") || how.deadline.isOver) throw error;
          await otherTable(table, how.deadline, how.signal);
          const heirs = metaState.table.heirsOf(group.group, table);
          const parts = metaState.table.store().filter((one) => heirs.includes(one.group));
          return askAll(metaState.table, parts);
        }
      };
      return (await Promise.all(groups.map(askOne))).flat();
    };
    return askAll(metaState.table, metaState.table.store());
  }

  /** An answer may take long, so the wait ends early only if the node stops sending heartbeats or loses the leadership. */
  async #askAt(node: NodeId, request: LeaderRequest, { deadline, signal }: LeaderReadOptions) {
    const { self, clock, leaders, transport } = this.#parts;
    const timeoutMs = Math.min(deadline.leftMs, request.confirmWithinMs + ANSWER_TIMEOUT_MS);
    const attempt = deadline.part(timeoutMs);
    const ended = new AbortController();
    const givenUp = new Promise<never>((_, reject) => {
      ended.signal.addEventListener("abort", () => reject(ended.signal.reason), { once: true });
    });
    const leave = abortWith(ended, signal);
    const watch = (): void => {
      const isReplaced = ![0, node].includes(leaders.liveLeaderOf(request.group));
      if (!attempt.isOver && leaders.isAlive(node) && !isReplaced) timer = clock.setTimer(WATCH_MS, watch);
      else ended.abort(new RingtideError("NET_TIMEOUT", `node ${node} did not answer for ${groupName(request.group)}`));
    };
    let timer: Timer = clock.setTimer(Math.min(request.confirmWithinMs, timeoutMs), watch);
    try {
      const answer =
        node === self
          ? this.answer(request, ended.signal)
          : LEADER_READ_CALL.send(transport.readConnection(node), request, Math.max(1, Math.ceil(timeoutMs)));
      return await Promise.race([answer, givenUp]);
    } finally {
      timer.cancel();
      leave();
    }
  }

  /** Serves a read on this node's replica. */
  async answer(
    { name, group, epoch, confirmWithinMs, request }: LeaderRequest,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<{ readonly response: unknown }> {
    const { clock, replicas, reader } = this.#parts;
    const answer = this.#answers.get(name);
    if (answer === undefined) throw new RingtideError("NO_LEADER", `this node does not serve the read ${name} yet`);
    const replica = replicas.require(group);
    const { raft } = replica;
    await confirmHere(raft, clock, confirmWithinMs, signal);
    reader.storageOf(group, epoch);
    await replica.prepareChanges?.();
    const storage = reader.storageOf(group, epoch);
    if (storage.changes.history === 0)
      throw new RingtideError("NO_LEADER", `${groupName(group)} has not begun to track its changes yet`);
    return { response: await answer({ storage, raft }, request as never, signal) };
  }
}
