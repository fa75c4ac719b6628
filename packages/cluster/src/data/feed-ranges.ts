import { equalBytes, groupName, type NodeId, RingtideError } from "@ringtide/common";
import { type FeedNews, type FeedPosition, isSamePosition, knownPosition, type ReplicaStorage } from "@ringtide/engine";
import type { ChangeFeed } from "@ringtide/proto";
import type { RaftStatus } from "@ringtide/raft";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { Applied } from "../base/request.ts";
import type { FeedStatus } from "../base/status.ts";
import { FeedLeases } from "./feed-leases.ts";
import { FeedProgress } from "./feed-progress.ts";
import { answerOf, decodeFeedRequest } from "./feed-request.ts";
import type { FileMaintenance } from "./file-maintenance.ts";

interface FeedRangesParts extends TaskPorts {
  readonly self: NodeId;
  readonly storage: () => ReplicaStorage;
  readonly files: Pick<FileMaintenance, "flushFor">;
  /** Throws if this replica is not the leader. */
  readonly requireLeader: () => Pick<RaftStatus, "leaderReady">;
  readonly metaState: {
    readonly feeds: readonly Pick<ChangeFeed, "id" | "isPaused" | "settings">[];
    readonly sources: ReadonlyMap<number, unknown>;
  };
  /** Returns the ids of all feeds from a meta state that a majority has confirmed, or rejects. */
  readonly knownFeeds: () => Promise<readonly number[]>;
  readonly writeTimeoutMs: number;
}

/** How often a group checks for feeds that the cluster has removed. */
const FORGET_INTERVAL_MS = 60_000;

/** Serves the change feed requests of sync clients and exports, on the group's leader. */
export class FeedRanges {
  readonly #parts: FeedRangesParts;
  readonly #forgetTask: PeriodicTask;
  readonly #leases: FeedLeases;
  readonly #progress: FeedProgress;

  constructor(parts: FeedRangesParts) {
    this.#parts = parts;
    this.#leases = new FeedLeases(parts.self, parts.clock);
    this.#progress = new FeedProgress({ ...parts, silentMs: (feed) => this.#leases.silentMs(feed) });
    this.#forgetTask = new PeriodicTask(parts, {
      name: "forget_feeds",
      failureMessage: "cleaning up a removed change feed failed; retrying later",
      intervalMs: FORGET_INTERVAL_MS,
      run: () => this.#forgetRemoved(),
    });
  }

  status(): readonly FeedStatus[] {
    return this.#progress.status();
  }

  /** Called periodically while this replica leads. */
  tick(): void {
    this.#progress.tick();
    this.#forgetTask.tick();
  }

  async #forgetRemoved(): Promise<void> {
    const { storage, knownFeeds, metaState, files, writeTimeoutMs } = this.#parts;
    const feeds = new Set(metaState.feeds.map(({ id }) => id));
    const own = storage().feeds();
    const known = [...own.map(({ id }) => id), ...storage().sources()];
    if (known.every((id) => feeds.has(id) || metaState.sources.has(id))) return;
    // After `knownFeeds`, `metaState` is up to date.
    const alive = new Set([...(await knownFeeds()), ...metaState.sources.keys()]);
    this.#leases.retain(alive);
    const gone = known.filter((id) => !alive.has(id));
    if (gone.length > 0) await files.flushFor({ feedPosition: 0, flushedMs: 0, news: [], gone }, writeTimeoutMs);
  }

  /**
   * Handles a `FeedRequest`; `answerOf` encodes the result. If there is a range to copy, each replica's feed has it
   * from the result's log index on. A repeated request returns the same range. Throws BORDER_UNKNOWN if the consumer
   * names a feed position that the group does not have.
   */
  async next(payload: Uint8Array, timeoutMs: number): Promise<Applied> {
    const { node, everyMs, feedPosition, news } = decodeFeedRequest(payload);
    if (news.acknowledgesLosses === true || news.lost !== undefined) return this.#changeLosses(news, timeoutMs);
    const storage = this.#parts.storage();
    // A new leader must first apply the feed updates of earlier leaders.
    if (!this.#parts.requireLeader().leaderReady)
      throw new RingtideError("NO_LEADER", `${groupName(storage.group)} has a new leader, which is not ready yet`);
    if (everyMs === 0) return this.#look(news, storage, timeoutMs);
    const isHere = this.#leases.take(news.id, node, everyMs);
    const feeds = storage.feeds();
    const known = feeds.find(({ id }) => id === news.id);
    const { done, end } = known ?? { done: knownPosition(feeds, news.has) };
    const isDone = end !== undefined && isSamePosition(news.has, end);
    if (!isDone && news.has !== undefined && !isSamePosition(news.has, done)) {
      if (!isHere) return answerOf("elsewhere", storage.appliedIndex);
      throw unknownPosition(storage, news.has);
    }
    const isCopied = isHere && !this.#isPaused(news.id);
    const hasRange = !isDone && end !== undefined;
    const isNew = isCopied && !hasRange && storage.hasNewsAfter(isDone ? end : done);
    const state = isCopied && (isNew || hasRange) ? "range" : isHere ? "idle" : "elsewhere";
    if (state === "idle") this.#leases.rest(news.id);
    // Only the consumer that is copying the group has a current note.
    const isNoted = news.note !== undefined && known !== undefined && equalBytes(news.note, known.note);
    const note = isHere && !isNoted ? news.note : undefined;
    // Log nothing unless something changed, so that an idle group stays quiescent.
    if (!isNew && !isDone && note === undefined) return answerOf(state, storage.appliedIndex);
    const flushedMs = this.#parts.clock.wallMs();
    const update = { feedPosition: isNew ? feedPosition : 0, flushedMs, news: [{ ...news, note }], gone: [] };
    const { index } = await this.#parts.files.flushFor(update, timeoutMs);
    return answerOf(state, index);
  }

  /** Reports the state without claiming the group or moving the feed. A note is stored regardless of who sent it. */
  async #look({ id, note }: FeedNews, storage: ReplicaStorage, timeoutMs: number): Promise<Applied> {
    const known = storage.feeds().find((feed) => feed.id === id);
    const state = known?.end !== undefined || storage.hasNewsAfter(known?.done) ? "range" : "idle";
    if (known === undefined || note === undefined || equalBytes(note, known.note))
      return answerOf(state, storage.appliedIndex);
    const update = { feedPosition: 0, flushedMs: 0, news: [{ id, has: undefined, note }], gone: [] };
    return answerOf(state, (await this.#parts.files.flushFor(update, timeoutMs)).index);
  }

  async #changeLosses(news: FeedNews, timeoutMs: number): Promise<Applied> {
    this.#parts.requireLeader();
    const storage = this.#parts.storage();
    const feed = storage.feeds().find(({ id }) => id === news.id);
    if (feed === undefined || (news.lost === undefined && feed.lost === undefined && feed.missedDeletions === 0))
      return answerOf("idle", storage.appliedIndex);
    const update = { feedPosition: 0, flushedMs: 0, news: [news], gone: [] };
    return answerOf("idle", (await this.#parts.files.flushFor(update, timeoutMs)).index);
  }

  #isPaused(id: number): boolean {
    return this.#parts.metaState.feeds.some((feed) => feed.id === id && feed.isPaused);
  }
}

function unknownPosition({ group }: ReplicaStorage, { index }: FeedPosition): RingtideError {
  return new RingtideError(
    "BORDER_UNKNOWN",
    `${groupName(group)}: a sync target or export refers to log position ${index}, which is unknown to this group`,
  );
}
