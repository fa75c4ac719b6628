import { type Clock, equalBytes, groupName, type Logger, type NodeId, RingtideError } from "@ringtide/common";
import { type Border, type FeedNews, isSameBorder, knownBorder, type ReplicaStorage } from "@ringtide/engine";
import type { CopyFeed } from "@ringtide/proto";
import type { RaftStatus } from "@ringtide/raft";
import type { Applied } from "../base/request.ts";
import type { FeedStatus } from "../base/status.ts";
import { CopyTurns } from "./copy-turns.ts";
import { FeedProgress } from "./feed-progress.ts";
import { answerOf, decodeFeedQuestion } from "./feed-question.ts";
import type { FileUpkeep } from "./file-upkeep.ts";

interface FeedRangesParts {
  readonly self: NodeId;
  readonly storage: () => ReplicaStorage;
  readonly files: Pick<FileUpkeep, "flushFor">;
  /** Throws while this replica does not lead. */
  readonly requireLeader: () => Pick<RaftStatus, "leaderReady">;
  readonly agreed: {
    readonly feeds: readonly Pick<CopyFeed, "id" | "isPaused" | "settings">[];
    readonly sources: ReadonlyMap<number, unknown>;
  };
  /** The ids of all feeds, by the meta state that a majority has. Rejects when that cannot be known now. */
  readonly knownFeeds: () => Promise<readonly number[]>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly writeTimeoutMs: number;
}

/** How often a group looks for feeds that the cluster has given up. */
const FORGET_INTERVAL_MS = 60_000;

/** Answers programs that copy the group's rows elsewhere: "I have everything up to this border, what comes next?" */
export class FeedRanges {
  readonly #parts: FeedRangesParts;
  readonly #turns: CopyTurns;
  readonly #progress: FeedProgress;
  #nextForgetMs = 0;

  constructor(parts: FeedRangesParts) {
    this.#parts = parts;
    this.#turns = new CopyTurns(parts.self, parts.clock);
    this.#progress = new FeedProgress({ ...parts, silentMs: (feed) => this.#turns.silentMs(feed) });
  }

  status(): readonly FeedStatus[] {
    return this.#progress.status();
  }

  /** Called regularly while this replica leads. */
  tick(): void {
    this.#progress.tick();
    const { storage, agreed, clock, logger } = this.#parts;
    if (clock.monotonicMs() < this.#nextForgetMs) return;
    this.#nextForgetMs = clock.monotonicMs() + FORGET_INTERVAL_MS;
    const feeds = new Set(agreed.feeds.map(({ id }) => id));
    const own = storage().feeds();
    const known = [...own.map(({ id }) => id), ...storage().sources()];
    if (known.every((id) => feeds.has(id) || agreed.sources.has(id))) return;
    this.#forget(known).catch((error: unknown) => {
      logger.warn("a copy that was given up is forgotten later", { reason: String(error) });
    });
  }

  async #forget(known: readonly number[]): Promise<void> {
    const { knownFeeds, agreed, files, writeTimeoutMs } = this.#parts;
    // From here on, `agreed` is what a majority has.
    const alive = new Set([...(await knownFeeds()), ...agreed.sources.keys()]);
    this.#turns.retain(alive);
    const gone = known.filter((id) => !alive.has(id));
    if (gone.length > 0) await files.flushFor({ border: 0, flushedMs: 0, news: [], gone }, writeTimeoutMs);
  }

  /**
   * `payload` is a `FeedQuestion`, and `answerOf` makes the answer. When there is a range to copy, the feed of each replica
   * has it after the log index of the answer. Asking again gives the same range. BORDER_UNKNOWN when the copy names a place
   * that the group does not have.
   */
  async next(payload: Uint8Array, timeoutMs: number): Promise<Applied> {
    const { node, everyMs, border, news } = decodeFeedQuestion(payload);
    if (news.acknowledgesLosses === true) return this.#acknowledgeLosses(news, timeoutMs);
    const storage = this.#parts.storage();
    // A new leader first has to apply what earlier ones have logged of the feed.
    if (!this.#parts.requireLeader().leaderReady)
      throw new RingtideError("NO_LEADER", `${groupName(storage.group)} has a new leader, which is not ready yet`);
    if (everyMs === 0) return this.#look(news, storage, timeoutMs);
    const isHere = this.#turns.take(news.id, node, everyMs);
    const feeds = storage.feeds();
    const known = feeds.find(({ id }) => id === news.id);
    const { done, end } = known ?? { done: knownBorder(feeds, news.has) };
    const isDone = end !== undefined && isSameBorder(news.has, end);
    if (!isDone && news.has !== undefined && !isSameBorder(news.has, done)) {
      if (!isHere) return answerOf("elsewhere", storage.appliedIndex);
      throw unknownBorder(storage, news.has);
    }
    const isCopied = isHere && !this.#isPaused(news.id);
    const hasRange = !isDone && end !== undefined;
    const isNew = isCopied && !hasRange && storage.hasNewsAfter(isDone ? end : done);
    const state = isCopied && (isNew || hasRange) ? "range" : isHere ? "idle" : "elsewhere";
    if (state === "idle") this.#turns.rest(news.id);
    // Only the program that copies the group knows how far it is.
    const isNoted = news.note !== undefined && known !== undefined && equalBytes(news.note, known.note);
    const note = isHere && !isNoted ? news.note : undefined;
    // An idle group stays quiet: what the copy has is logged once.
    if (!isNew && !isDone && note === undefined) return answerOf(state, storage.appliedIndex);
    const flushedMs = this.#parts.clock.wallMs();
    const update = { border: isNew ? border : 0, flushedMs, news: [{ ...news, note }], gone: [] };
    const { index } = await this.#parts.files.flushFor(update, timeoutMs);
    return answerOf(state, index);
  }

  /** Takes no turn, and moves no border. A note is taken, whoever copies the group. */
  async #look({ id, note }: FeedNews, storage: ReplicaStorage, timeoutMs: number): Promise<Applied> {
    const known = storage.feeds().find((feed) => feed.id === id);
    const state = known?.end !== undefined || storage.hasNewsAfter(known?.done) ? "range" : "idle";
    if (known === undefined || note === undefined || equalBytes(note, known.note))
      return answerOf(state, storage.appliedIndex);
    const update = { border: 0, flushedMs: 0, news: [{ id, has: undefined, note }], gone: [] };
    return answerOf(state, (await this.#parts.files.flushFor(update, timeoutMs)).index);
  }

  async #acknowledgeLosses(news: FeedNews, timeoutMs: number): Promise<Applied> {
    this.#parts.requireLeader();
    const storage = this.#parts.storage();
    const feed = storage.feeds().find(({ id }) => id === news.id);
    if (feed === undefined || (feed.lost === undefined && feed.missedDeletions === 0))
      return answerOf("idle", storage.appliedIndex);
    const update = { border: 0, flushedMs: 0, news: [news], gone: [] };
    return answerOf("idle", (await this.#parts.files.flushFor(update, timeoutMs)).index);
  }

  #isPaused(id: number): boolean {
    return this.#parts.agreed.feeds.some((feed) => feed.id === id && feed.isPaused);
  }
}

function unknownBorder({ group }: ReplicaStorage, { index }: Border): RingtideError {
  return new RingtideError(
    "BORDER_UNKNOWN",
    `${groupName(group)}: the copy has everything up to entry ${index}, but this group does not know that place`,
  );
}
