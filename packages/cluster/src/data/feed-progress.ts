import { type Clock, utf8Text } from "@ringtide/common";
import type { Feed, ReplicaStorage } from "@ringtide/engine";
import type { ChangeFeed, ChangeFeedPosition, CopyNote, CopySettings } from "@ringtide/proto";
import type { FeedStatus } from "../base/status.ts";

interface FeedProgressParts {
  readonly storage: () => ReplicaStorage;
  readonly metaState: { readonly feeds: readonly Pick<ChangeFeed, "id" | "settings">[] };
  /** Returns the time since the last request for a feed, or undefined if this leader has received none. */
  readonly silentMs: (feed: number) => number | undefined;
  readonly clock: Pick<Clock, "monotonicMs" | "wallMs">;
}

/** The part of a sync client's note that the status shows. */
type Noted = Pick<FeedStatus, "refused" | "conflicts" | "heldBack">;

const LOOK_INTERVAL_MS = 10_000;
/** A new leader gives consumers this long to send a request before it reports them as silent. */
const GRACE_PERIOD_MS = 3_600_000;
/** A note may list thousands of rejected series. */
const SHOWN_REFUSALS = 3;

/** Reports the progress of a group's change feeds. Runs on the group's leader. */
export class FeedProgress {
  readonly #parts: FeedProgressParts;
  /** By feed: the wall clock time at which it was last seen up to date. */
  readonly #completeMs = new Map<number, number>();
  readonly #noted = new WeakMap<Uint8Array, Noted>();
  #nextLookMs = 0;
  #lastTickMs = Number.NEGATIVE_INFINITY;
  #leadsSinceMs = 0;

  constructor(parts: FeedProgressParts) {
    this.#parts = parts;
  }

  /** Records which feeds are up to date, so that a new row in a long-idle group does not show as a long lag. */
  tick(): void {
    const { storage, clock, metaState } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastTickMs > LOOK_INTERVAL_MS) this.#leadsSinceMs = nowMs;
    this.#lastTickMs = nowMs;
    if (metaState.feeds.length === 0 || nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + LOOK_INTERVAL_MS;
    this.#completeMs.forEach((_, id, all) => {
      if (metaState.feeds.every((feed) => feed.id !== id)) all.delete(id);
    });
    for (const feed of storage().feeds()) if (this.#isComplete(feed)) this.#completeMs.set(feed.id, clock.wallMs());
  }

  #isComplete({ done, end }: Pick<Feed, "done" | "end">): boolean {
    return end === undefined && !this.#parts.storage().hasNewsAfter(done);
  }

  status(): readonly FeedStatus[] {
    const { storage, metaState } = this.#parts;
    if (metaState.feeds.length === 0) return [];
    const known = new Map(
      storage()
        .feeds()
        .map((feed) => [feed.id, feed]),
    );
    return metaState.feeds.map((feed) => this.#statusOf(feed, known.get(feed.id)));
  }

  #statusOf({ id, settings }: Pick<ChangeFeed, "id" | "settings">, feed: Feed | undefined): FeedStatus {
    const { done, end, lost, note } = feed ?? {};
    const isComplete = this.#isComplete({ done, end });
    const completeMs = Math.max(done?.flushedMs ?? 0, this.#completeMs.get(id) ?? 0);
    const silentMs = this.#parts.silentMs(id);
    const waitingMs = isComplete ? undefined : this.#waitingMs(completeMs || end?.flushedMs, settings, silentMs);
    const noted = note === undefined || note.length === 0 ? undefined : this.#notedIn(note);
    return {
      feed: id,
      ...(done !== undefined && { done: plain(done) }),
      ...(end !== undefined && { end: plain(end) }),
      bytesBehind: isComplete ? 0 : this.#bytesAfter(done?.index ?? 0),
      ...((isComplete || done !== undefined) && {
        secondsBehind: isComplete ? 0 : secondsOf(this.#since(completeMs)),
      }),
      ...(silentMs !== undefined && { secondsSilent: secondsOf(silentMs) }),
      ...(waitingMs !== undefined && { secondsWaiting: secondsOf(waitingMs) }),
      ...((feed?.missedDeletions ?? 0) > 0 && { missesDeletions: true }),
      ...(lost !== undefined && { lost: { from: String(lost.from), to: String(lost.to) } }),
      ...noted,
    };
  }

  #bytesAfter(index: number): number {
    const storage = this.#parts.storage();
    const files = storage.files().filter(({ order }) => order > index);
    return files.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, storage.memtableBytes);
  }

  /** `sinceMs` is the time since which the consumer has been missing rows, if the feed knows it. */
  #waitingMs(
    sinceMs: number | undefined,
    { since = "" }: Pick<CopySettings, "since">,
    silentMs: number | undefined,
  ): number | undefined {
    const isNew = this.#parts.clock.monotonicMs() - this.#leadsSinceMs < GRACE_PERIOD_MS;
    if (silentMs === undefined && isNew) return undefined;
    // Without it, no range of this group was ever requested, perhaps because no consumer runs on its nodes.
    const fromMs = sinceMs ?? Date.parse(since);
    return Number.isNaN(fromMs) ? silentMs : Math.min(this.#since(fromMs), silentMs ?? Number.POSITIVE_INFINITY);
  }

  #since(wallMs: number): number {
    return Math.max(0, this.#parts.clock.wallMs() - wallMs);
  }

  /** Caches parsed notes, because they are large and the status is requested often. */
  #notedIn(note: Uint8Array): Noted | undefined {
    if (!this.#noted.has(note)) this.#noted.set(note, readNote(note));
    return this.#noted.get(note);
  }
}

function secondsOf(ms: number): number {
  return Math.round(ms / 1000);
}

function plain({ index, name }: ChangeFeedPosition): ChangeFeedPosition {
  return { index, name };
}

/** A note is opaque, and need not be a `CopyNote`. */
export function copyNoteIn(note: Uint8Array): CopyNote {
  try {
    return (JSON.parse(utf8Text(note)) as CopyNote | null) ?? {};
  } catch {
    return {};
  }
}

function readNote(note: Uint8Array): Noted {
  const { refused, moreRefused, conflicts, heldBack } = copyNoteIn(note);
  const notices = { ...(conflicts?.latest && { conflicts }), ...(heldBack?.latest && { heldBack }) };
  if (!Array.isArray(refused) || refused.length === 0) return notices;
  const count = refused.length + (Number(moreRefused) || 0);
  return { ...notices, refused: { count, newest: refused.slice(-SHOWN_REFUSALS).reverse() } };
}
