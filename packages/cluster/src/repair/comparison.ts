import {
  asRingtideError,
  type Clock,
  type Connection,
  Deadline,
  type GroupNumber,
  groupName,
  hasCode,
  isNodeAway,
  type Logger,
  type NodeId,
  sleep,
} from "@ringtide/common";
import type { Content } from "@ringtide/engine";
import { type ContentStanding, type Contents, contentStanding } from "../base/content-difference.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { MetaState } from "../meta/state.ts";
import { JsonCall, retryOnReset } from "../transport/json-call.ts";

/** The result of comparing the replicas of a group at one log position. */
interface ComparedGroup {
  /** 0 if the group has no leader to choose a position. */
  readonly index: number;
  readonly replicas: ReadonlyMap<NodeId, ContentStanding>;
}

/** A request for the content digests of a replica at a log position. */
interface ContentRequest {
  readonly group: GroupNumber;
  readonly index: number;
  readonly withinMs: number;
}

export interface ContentResponse {
  /** The content digests, if the node has them. */
  readonly content?: Content;
  /** True if it never will, because its replica was replaced, split, moved or reopened. */
  readonly isPast?: boolean;
}

export const CONTENT_CALL = new JsonCall<ContentRequest, ContentResponse>("Content");

interface ComparisonParts {
  readonly self: NodeId;
  readonly transport: { bulkConnection(node: NodeId): Pick<Connection, "unary"> };
  readonly replicas: { get(group: GroupNumber): Pick<GroupReplica, "storage" | "raft"> | undefined };
  readonly metaState: Pick<MetaState, "table" | "membersOf">;
  readonly coordinator: Pick<Coordinator, "digestContents" | "isAlive">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A replica may have to finish compactions first. */
const ANSWER_MS = 60_000;
const LOOK_MS = 100;
const CALL_ROOM_MS = 2000;
/** The comparison is retried if the group splits or moves during it. */
const ATTEMPTS = 4;
const PAUSE_MS = 500;
/** Each comparison causes a flush on all replicas of a group. */
const GROUPS_AT_ONCE = 4;

/** Compares the full content of a group's replicas at one log position, while writes continue. */
export class Comparison {
  readonly #parts: ComparisonParts;
  /** The last log position at which this node's replica agreed with the others, by group. */
  readonly #agreed = new Map<GroupNumber, number>();

  constructor(parts: ComparisonParts) {
    this.#parts = parts;
  }

  /** Compares the wanted groups, including those that a split creates meanwhile, all within `timeoutMs`. */
  async all(
    isWanted: (group: GroupNumber) => boolean,
    timeoutMs: number,
  ): Promise<ReadonlyMap<GroupNumber, ComparedGroup>> {
    const deadline = new Deadline(this.#parts.clock, timeoutMs);
    const compared = new Map<GroupNumber, ComparedGroup>();
    const next = () =>
      this.#parts.metaState.table.groups.find(({ group }) => !compared.has(group) && isWanted(group))?.group;
    const work = async () => {
      for (let group = next(); group !== undefined; group = next()) {
        compared.set(group, this.#nothing(group));
        compared.set(group, await this.#compare(group, deadline));
      }
    };
    await Promise.all(Array.from({ length: GROUPS_AT_ONCE }, work));
    return compared;
  }

  async #compare(group: GroupNumber, deadline: Deadline): Promise<ComparedGroup> {
    const { metaState, coordinator, clock, logger } = this.#parts;
    let found = this.#nothing(group);
    for (let attempt = 0; attempt < ATTEMPTS && !deadline.isOver; attempt++) {
      if (attempt > 0) await sleep(clock, Math.min(PAUSE_MS, deadline.leftMs));
      const members = metaState.membersOf(group);
      // Without a majority, no leader will be elected within the time limit of this call.
      if (members.filter((node) => coordinator.isAlive(node)).length <= members.length / 2) return found;
      try {
        const { index } = await coordinator.digestContents(group);
        const withinMs = Math.min(ANSWER_MS, deadline.leftMs);
        const answers = await this.#askAll(members, { group, index, withinMs });
        const contents = contentsOf(answers);
        found = { index, replicas: new Map(members.map((node) => [node, contentStanding(node, contents)])) };
        const isSame = metaState.membersOf(group).join() === members.join();
        if (isSame && Array.from(answers.values()).every(({ isPast }) => isPast !== true)) return found;
      } catch (error) {
        const { code, message } = asRingtideError(error);
        logger.warn("failed to compare the replicas of a group", { group: groupName(group), code, reason: message });
        if (!hasCode(error, "NO_LEADER", "NOT_LEADER", "WRITE_TIMEOUT", "OVERLOADED")) return found;
      }
    }
    return found;
  }

  #nothing(group: GroupNumber): ComparedGroup {
    const members = this.#parts.metaState.membersOf(group);
    return { index: 0, replicas: new Map(members.map((node) => [node, { is: "unknown", in: [], from: [] }])) };
  }

  async #askAll(nodes: readonly NodeId[], request: ContentRequest): Promise<ReadonlyMap<NodeId, ContentResponse>> {
    return new Map(await Promise.all(nodes.map(async (node) => [node, await this.#ask(node, request)] as const)));
  }

  async #ask(node: NodeId, request: ContentRequest): Promise<ContentResponse> {
    if (node === this.#parts.self) return this.own(request);
    try {
      const timeoutMs = request.withinMs + CALL_ROOM_MS;
      return await retryOnReset(() =>
        CONTENT_CALL.send(this.#parts.transport.bulkConnection(node), request, timeoutMs),
      );
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (!isNodeAway(error))
        this.#parts.logger.warn("failed to get the content digests of a member", { node, code, reason: message });
      return {};
    }
  }

  /**
   * Returns how this node's replica compares with those on `nodes` at the last compared position, as far as they have
   * digests for it. Returns undefined if it has not been compared since it was opened, or already agreed at that
   * position.
   */
  async last(group: GroupNumber, nodes: readonly NodeId[]): Promise<ContentStanding | undefined> {
    const { contentDigests = [] } = this.#parts.replicas.get(group)?.storage ?? {};
    const last = contentDigests.findLast(({ content }) => content !== undefined);
    if (last === undefined || this.#agreed.get(group) === last.index) return undefined;
    const request = { group, index: last.index, withinMs: 0 };
    const standing = contentStanding(this.#parts.self, contentsOf(await this.#askAll(nodes, request)));
    if (standing.is === "agrees") this.#agreed.set(request.group, request.index);
    return standing;
  }

  /** Waits for the content digests of this node's replica at a log position. */
  async own({ group, index, withinMs }: ContentRequest): Promise<ContentResponse> {
    const { clock } = this.#parts;
    const deadline = new Deadline(clock, Math.min(withinMs, ANSWER_MS));
    for (;;) {
      const { storage, raft } = this.#parts.replicas.get(group) ?? {};
      if (storage === undefined || raft?.stopped !== undefined) return { isPast: true };
      const found = storage.contentDigests.find((one) => one.index === index);
      if (found?.content !== undefined) return { content: found.content };
      if (found === undefined && storage.checkpointIndex >= index) return { isPast: true };
      if (deadline.leftMs < LOOK_MS) return {};
      await sleep(clock, LOOK_MS);
    }
  }
}

function contentsOf(answers: ReadonlyMap<NodeId, ContentResponse>): Contents {
  return new Map(Array.from(answers, ([node, { content }]) => [node, content]));
}
