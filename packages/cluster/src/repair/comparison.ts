import {
  asRingtideError,
  type Clock,
  type Connection,
  Deadline,
  type ErrorCode,
  type GroupNumber,
  groupName,
  hasCode,
  knows,
  type Logger,
  type NodeId,
  sleep,
} from "@ringtide/common";
import type { Content } from "@ringtide/engine";
import { type ContentStanding, type Contents, contentStanding } from "../base/content-difference.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { MetaState } from "../meta/state.ts";
import { askJson } from "../transport/json-call.ts";

/** How the replicas of a group compare at one log position. */
interface ComparedGroup {
  /** 0: the group has no leader that could choose one, or some nodes are too old. */
  readonly index: number;
  readonly replicas: ReadonlyMap<NodeId, ContentStanding>;
}

/** Asks a node what its replica has at a log position. */
export interface ContentQuestion {
  readonly group: GroupNumber;
  readonly index: number;
  readonly withinMs: number;
}

export interface ContentAnswer {
  /** Missing: the node does not know it. */
  readonly content?: Content;
  /** It never will: its replica was replaced, divided, moved or opened again. */
  readonly isPast?: boolean;
}

interface ComparisonParts {
  readonly self: NodeId;
  readonly transport: { bulkConnection(node: NodeId): Pick<Connection, "unary"> };
  readonly replicas: { get(group: GroupNumber): Pick<GroupReplica, "storage" | "raft"> | undefined };
  readonly metaState: Pick<MetaState, "clusterVersion" | "table" | "membersOf">;
  readonly coordinator: Pick<Coordinator, "digestContents" | "isAlive">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A node that is down, or starts, is nothing to write of. */
const AWAY: readonly ErrorCode[] = ["NET_UNREACHABLE", "NET_TIMEOUT", "NET_CLOSED", "NOT_FORMED", "SHUTTING_DOWN"];
/** A replica may have files to merge first. */
const ANSWER_MS = 60_000;
const LOOK_MS = 100;
const CALL_ROOM_MS = 2000;
/** A group that splits or moves is compared again so often. */
const ATTEMPTS = 4;
const PAUSE_MS = 500;
/** Each comparison closes a file on all replicas of a group. */
const GROUPS_AT_ONCE = 4;

/** Compares all that the replicas of a group have, at one position of their log, while writes go on. */
export class Comparison {
  readonly #parts: ComparisonParts;
  /** The log position at which this node's replica of a group was last found to agree. */
  readonly #agreed = new Map<GroupNumber, number>();

  constructor(parts: ComparisonParts) {
    this.#parts = parts;
  }

  /** Groups that appear meanwhile, because another one splits, are compared too. `timeoutMs` is for all together. */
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
    for (let attempt = 0; attempt < ATTEMPTS && !deadline.isOver && knows(metaState, "contentDigests"); attempt++) {
      if (attempt > 0) await sleep(clock, Math.min(PAUSE_MS, deadline.leftMs));
      const members = metaState.membersOf(group);
      // Without a majority there is no leader, and none will come within the time of this call.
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
        logger.warn("a group is not compared", { group: groupName(group), code, reason: message });
        if (!hasCode(error, "NO_LEADER", "NOT_LEADER", "WRITE_TIMEOUT", "OVERLOADED")) return found;
      }
    }
    return found;
  }

  #nothing(group: GroupNumber): ComparedGroup {
    const members = this.#parts.metaState.membersOf(group);
    return { index: 0, replicas: new Map(members.map((node) => [node, { is: "unknown", in: [], from: [] }])) };
  }

  async #askAll(nodes: readonly NodeId[], question: ContentQuestion): Promise<ReadonlyMap<NodeId, ContentAnswer>> {
    return new Map(await Promise.all(nodes.map(async (node) => [node, await this.#ask(node, question)] as const)));
  }

  async #ask(node: NodeId, question: ContentQuestion): Promise<ContentAnswer> {
    if (node === this.#parts.self) return this.own(question);
    try {
      const timeoutMs = question.withinMs + CALL_ROOM_MS;
      return await askJson<ContentAnswer>(this.#parts.transport.bulkConnection(node), "Content", question, timeoutMs);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      if (!AWAY.includes(code))
        this.#parts.logger.warn("a member does not say what it has", { node, code, reason: message });
      return {};
    }
  }

  /**
   * How this node's replica compared with those of these nodes last, as far as they know it by now. Undefined when it has not
   * been compared since it was opened, or was found to agree before.
   */
  async last(group: GroupNumber, nodes: readonly NodeId[]): Promise<ContentStanding | undefined> {
    const { contentDigests = [] } = this.#parts.replicas.get(group)?.storage ?? {};
    const last = contentDigests.findLast(({ content }) => content !== undefined);
    if (last === undefined || this.#agreed.get(group) === last.index) return undefined;
    return this.#standing(nodes, { group, index: last.index, withinMs: 0 });
  }

  /** The same at a new log position. Undefined while some nodes are too old to compare that. */
  async now(group: GroupNumber, nodes: readonly NodeId[], withinMs: number): Promise<ContentStanding | undefined> {
    if (!knows(this.#parts.metaState, "contentDigests")) return undefined;
    const { index } = await this.#parts.coordinator.digestContents(group);
    return this.#standing(nodes, { group, index, withinMs });
  }

  async #standing(nodes: readonly NodeId[], question: ContentQuestion): Promise<ContentStanding> {
    const standing = contentStanding(this.#parts.self, contentsOf(await this.#askAll(nodes, question)));
    if (standing.is === "agrees") this.#agreed.set(question.group, question.index);
    return standing;
  }

  /** What this node's replica has at a log position. Waits for it. */
  async own({ group, index, withinMs }: ContentQuestion): Promise<ContentAnswer> {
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

function contentsOf(answers: ReadonlyMap<NodeId, ContentAnswer>): Contents {
  return new Map(Array.from(answers, ([node, { content }]) => [node, content]));
}
