import { concatBytes } from "@ringtide/common";
import {
  type Feed,
  type FeedPosition,
  type FeedUpdate,
  isSamePosition,
  type KnownPosition,
  type LostTimes,
} from "./feed.ts";

/** Limits the size of the deletions that a group retains for its feeds. Beyond it, the oldest are dropped. */
const MAX_KEPT_BYTES = 64 * 1024 * 1024;
/** A group that has positions retains this much of its newest deletions, even if no feed needs them. */
const RECENT_BYTES = 16 * 1024 * 1024;
/** Dropping continues down to this share of the limit, so that not every new deletion has to scan the list. */
const LEFT_SHARE = 15 / 16;

/** The size of the deletions retained for one log entry. Their content is in the store. */
export interface KeptSize {
  readonly index: number;
  readonly bytes: number;
}

/** Retained deletions that are not in the store yet. */
interface NewKept {
  readonly index: number;
  readonly encoded: Uint8Array;
}

/** The readers of the changes since a position, as far as they concern retained deletions. */
interface PositionReaders {
  readonly hasBegun: boolean;
  lose(what: "lostDeletion", index: number): void;
}

const NO_READERS: PositionReaders = { hasBegun: false, lose: () => {} };

/** The feed changes since the last FLUSH, to be written to the store. */
export interface FeedChanges {
  /** The changed feeds by id. The value is undefined for a removed feed. */
  readonly feeds: ReadonlyMap<number, Feed | undefined>;
  readonly kept: readonly NewKept[];
  readonly forgotten: readonly KeptSize[];
}

/**
 * Tracks a group's change feeds and the deletions retained for them. The table depends only on the log, so it is the
 * same on every replica.
 */
export class FeedTable {
  readonly #maxKeptBytes: number;
  readonly #readers: PositionReaders;
  readonly #feeds = new Map<number, Feed>();
  /** Oldest first. */
  #kept: KeptSize[] = [];
  #keptBytes = 0;
  #changedFeeds = new Map<number, Feed | undefined>();
  #newKept = new Map<number, Uint8Array[]>();
  #forgotten: KeptSize[] = [];

  constructor(feeds: readonly Feed[], kept: readonly KeptSize[], maxKeptBytes = MAX_KEPT_BYTES, readers = NO_READERS) {
    this.#readers = readers;
    this.#maxKeptBytes = maxKeptBytes;
    for (const feed of feeds) this.#feeds.set(feed.id, feed);
    this.#kept = kept.slice();
    this.#keptBytes = kept.reduce((bytes, one) => bytes + one.bytes, 0);
  }

  get list(): readonly Feed[] {
    return Array.from(this.#feeds.values());
  }

  /** The log index of the newest feed position in use, or 0. Files are never compacted across a feed position. */
  get newestPosition(): number {
    return positionsOf(this.list).at(-1) ?? 0;
  }

  /** The `nextSeriesId` of each feed position in use. */
  get seriesPositions(): readonly number[] {
    return this.list.flatMap(({ done, end }) =>
      [done, end].flatMap((feedPosition) => feedPosition?.nextSeriesId ?? []),
    );
  }

  /** Applies the feed update of the FLUSH at `index`. `nextSeriesId` is the id of the next new series. */
  flush(index: number, { feedPosition, flushedMs, news, gone }: FeedUpdate, nextSeriesId: number): void {
    for (const id of gone) if (this.#feeds.delete(id)) this.#changedFeeds.set(id, undefined);
    for (const { id, has, note, lost, acknowledgesLosses } of news) {
      const known = this.#feeds.get(id) ?? newFeed(id, knownPosition(this.list, has));
      const isThere = known.end !== undefined && isSamePosition(has, known.end);
      const place = isThere ? { done: known.end, end: undefined } : {};
      const losses = acknowledgesLosses === true ? { missedDeletions: 0, lost: undefined } : {};
      this.#put({ ...known, ...place, ...losses, note: note ?? known.note });
      if (lost !== undefined) this.lose([id], lost);
    }
    const end: KnownPosition = { index, name: feedPosition, nextSeriesId, flushedMs };
    if (feedPosition !== 0) for (const feed of this.list) if (feed.end === undefined) this.#put({ ...feed, end });
    this.#forgetUnneeded();
  }

  #forgetUnneeded(): void {
    const needed = this.#neededAfter();
    const leftBytes = this.#readers.hasBegun ? RECENT_BYTES * LEFT_SHARE : 0;
    this.#forgetWhile(({ index: at }) => at <= needed && this.#keptBytes > leftBytes);
  }

  #put(feed: Feed): void {
    this.#feeds.set(feed.id, feed);
    this.#changedFeeds.set(feed.id, feed);
  }

  /** The log index of the newest retained deletion, or 0. */
  get newestKept(): number {
    return this.#kept.at(-1)?.index ?? 0;
  }

  /** The log indexes of the retained deletions in (after, upTo], ascending. */
  keptBetween(after: number, upTo: number): readonly number[] {
    const first = this.#kept.findLastIndex(({ index }) => index <= after) + 1;
    return this.#kept.slice(first).flatMap(({ index }) => (index <= upTo ? index : []));
  }

  /** The retained deletions of an entry since the last FLUSH. */
  unflushed(index: number): Uint8Array | undefined {
    const parts = this.#newKept.get(index);
    return parts && concatBytes(parts);
  }

  /** True when a feed needs a deletion that is applied now. */
  get keepsDeletions(): boolean {
    return this.#neededAfter() < Number.POSITIVE_INFINITY;
  }

  /** Returns the log index after which at least one feed needs the deletions. */
  #neededAfter(): number {
    return Math.min(...this.list.map(keptAfter));
  }

  /** Retains a deletion. One log entry may contain several. */
  keep(index: number, encoded: Uint8Array): void {
    const last = this.#newKept.get(index);
    if (last === undefined) {
      this.#newKept.set(index, [encoded]);
      this.#kept.push({ index, bytes: encoded.length });
    } else {
      last.push(encoded);
      this.#kept.push({ index, bytes: (this.#kept.pop()?.bytes ?? 0) + encoded.length });
    }
    this.#keptBytes += encoded.length;
    if (this.#keptBytes > RECENT_BYTES) this.#forgetUnneeded();
    if (this.#keptBytes <= this.#maxKeptBytes) return;
    this.#forgetWhile(({ index: at }) => {
      if (this.#keptBytes <= this.#maxKeptBytes * LEFT_SHARE) return false;
      for (const feed of this.list) if (keptAfter(feed) < at) this.#put({ ...feed, missedDeletions: at });
      return true;
    });
  }

  /** Records that points expired before these feeds delivered them, even if a feed has not requested a range yet. */
  lose(ids: readonly number[], { from, to }: LostTimes): void {
    for (const id of ids) {
      const feed = this.#feeds.get(id) ?? newFeed(id, undefined);
      const { lost } = feed;
      const isWithin = lost !== undefined && lost.from <= from && lost.to >= to;
      if (isWithin) continue;
      const first = lost !== undefined && lost.from < from ? lost.from : from;
      this.#put({ ...feed, lost: { from: first, to: lost !== undefined && lost.to > to ? lost.to : to } });
    }
  }

  #forgetWhile(isOver: (oldest: KeptSize) => boolean): void {
    let count = 0;
    for (const one of this.#kept) {
      if (!isOver(one)) break;
      count++;
      this.#keptBytes -= one.bytes;
      this.#readers.lose("lostDeletion", one.index);
      if (!this.#newKept.delete(one.index)) this.#forgotten.push(one);
    }
    if (count > 0) this.#kept = this.#kept.slice(count);
  }

  /** Returns and resets the changes since the last call. */
  capture(): FeedChanges {
    const kept = Array.from(this.#newKept, ([index, parts]) => ({ index, encoded: concatBytes(parts) }));
    const changes = { feeds: this.#changedFeeds, kept, forgotten: this.#forgotten };
    this.#changedFeeds = new Map();
    this.#newKept = new Map();
    this.#forgotten = [];
    return changes;
  }
}

/** Returns the log indexes of all feed positions in use, ascending. */
export function positionsOf(feeds: readonly Feed[]): readonly number[] {
  const all = feeds.flatMap(({ done, end }) => [done?.index ?? 0, end?.index ?? 0]).filter((index) => index > 0);
  return Array.from(new Set(all)).sort((a, b) => a - b);
}

/** Looks up a feed position among the feeds. Returns undefined if none of them uses it. */
export function knownPosition(
  feeds: readonly Feed[],
  feedPosition: FeedPosition | undefined,
): KnownPosition | undefined {
  if (feedPosition === undefined) return undefined;
  return feeds.flatMap(({ done, end }) => [done, end]).find((known) => isSamePosition(known, feedPosition));
}

/**
 * Returns the log index after which the feed needs the deletions. Its first range contains the rows as of the range's
 * end, so only later deletions matter.
 */
function keptAfter({ done, end }: Feed): number {
  return (done ?? end)?.index ?? Number.POSITIVE_INFINITY;
}

/** A new feed may start at a position of another feed (`done`), if its consumer has the same data. */
function newFeed(id: number, done: KnownPosition | undefined): Feed {
  return { id, done, end: undefined, missedDeletions: 0, lost: undefined, note: new Uint8Array(0) };
}
