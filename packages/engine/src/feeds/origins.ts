import { ByteReader, ByteWriter } from "@ringtide/common";
import { type FeedPosition, isSamePosition } from "./feed.ts";

/** An origin is a source cluster's data group from which this group imports: its feed id and group number there. */
export interface Origin {
  readonly feed: number;
  readonly group: number;
}

/** Real groups, including the parts of splits, have smaller numbers. */
const FIRST_AHEAD = 2 ** 31;

/** The group number under which a group sends newer ranges ahead while an older one is still in transfer. */
export function aheadNumber(group: number): number {
  return FIRST_AHEAD + group;
}

export function isAheadNumber(group: number): boolean {
  return group >= FIRST_AHEAD;
}

/** A split of a group of another cluster. */
export interface KnownSplit {
  readonly group: number;
  /** The split's index in the group's log. */
  readonly epoch: number;
  /** The groups that the split created. */
  readonly parts: readonly number[];
}

/** The position of an item in a change range. Items must be applied in ascending order of position. */
export interface RangePlace {
  readonly major: number;
  readonly minor: number;
}

/**
 * The `minor` of a device's last rows item. It marks the device as complete, so a transfer that resumes with any `cut`
 * skips it. The positions before it are free for the parts of a divided last item.
 */
export const WHOLE_DEVICE = Number.MAX_SAFE_INTEGER;

/** The import progress for an origin: the group has applied the range that ends at `feedPosition`, up to `place`. */
export interface OriginNote {
  readonly feedPosition: FeedPosition;
  /** See `ImportCommand.cut`. Positions with the same `major` are comparable only if their `cut` is equal. */
  readonly cut: number;
  readonly place: RangePlace;
  /** Items that were read before this split of the origin are rejected as stale. */
  readonly epoch: number;
  /** True when the progress comes from the group that the origin split from, and the origin has sent nothing yet. */
  readonly isInherited: boolean;
}

const VERSION = 1;

export function encodeOriginNote({ feedPosition, cut, place, epoch, isInherited }: OriginNote): Uint8Array {
  const writer = new ByteWriter(56).u8(VERSION).u53(feedPosition.index).u53(feedPosition.name);
  return writer
    .u53(cut)
    .u53(place.major)
    .u53(place.minor)
    .u53(epoch)
    .u8(isInherited ? 1 : 0)
    .finish();
}

export function decodeOriginNote(bytes: Uint8Array): OriginNote {
  const reader = new ByteReader(bytes, "import progress record");
  const version = reader.u8();
  if (version !== VERSION) reader.fail(`unknown version ${version}`);
  const feedPosition = { index: reader.u53(), name: reader.u53() };
  const note = {
    ...{ feedPosition, cut: reader.u53(), place: { major: reader.u53(), minor: reader.u53() } },
    epoch: reader.u53(),
    isInherited: reader.u8() === 1,
  };
  reader.end();
  return note;
}

/** An origin with its import progress. */
export interface KnownOrigin extends Origin {
  readonly note: OriginNote;
}

/** An origin whose progress changed. `note` is undefined if the origin was removed. */
export interface ChangedOrigin extends Origin {
  readonly note: OriginNote | undefined;
}

/** The numbers stored per note: the group, and the fields of `OriginNote`. */
const NOTE_LENGTH = 8;
/** More than a cluster has data groups. */
const MAX_GROUPS = 16_384;
/** Group numbers for one-off transfers, which are never continued. No real group or `aheadNumber` uses them. */
export const PASSING_GROUPS = { first: 2 ** 31 + 2 ** 29, count: 2 ** 29 } as const;
/** The maximum number of notes kept for one-off transfers. */
const MAX_PASSING_GROUPS = 1000;
/** The progress of an origin that has sent nothing yet. */
const NOTHING: OriginNote = {
  ...{ feedPosition: { index: 0, name: 0 }, cut: 0, place: { major: 0, minor: 0 } },
  ...{ epoch: 0, isInherited: false },
};

/**
 * Tracks how far a group has imported each origin's change ranges. The log entry that carries the rows also carries
 * their position, so they take effect exactly once however often they are sent.
 */
export class Origins {
  /**
   * The notes of each feed's groups, packed into one array per feed. With a thousand feeds a node holds more than a
   * million notes, too many for objects.
   */
  readonly #notes = new Map<number, Float64Array>();
  #changed = new Map<number, Set<number>>();

  constructor(known: readonly KnownOrigin[]) {
    for (const [feed, some] of Map.groupBy(known, (one) => one.feed))
      this.#notes.set(feed, Float64Array.from(some.flatMap(({ group, note }) => numbersOf(group, note))));
  }

  /** The ids of the feeds that have notes. */
  get feeds(): readonly number[] {
    return Array.from(this.#notes.keys());
  }

  /**
   * Returns a predicate for the positions of a range that are still missing. Returns "mismatch" if a different range is
   * recorded at or after this index of the origin's log, which means that the origin was cloned or rolled back.
   * `splits` are the splits known to the range: a part resumes at its parent's position.
   */
  missing(
    origin: Origin,
    {
      feedPosition,
      cut,
      splits,
    }: { readonly feedPosition: FeedPosition; readonly cut: number; readonly splits: readonly KnownSplit[] },
  ): ((place: RangePlace) => boolean) | "mismatch" {
    const noted = this.#newsOf(origin.feed, splits).get(origin.group) ?? this.#noteOf(origin);
    if (noted === undefined) return this.#countOf(origin.feed) < MAX_GROUPS ? () => true : "mismatch";
    if (noted.feedPosition.index < feedPosition.index) return () => true;
    if (!isSamePosition(noted.feedPosition, feedPosition)) return "mismatch";
    const { major, minor } = noted.place;
    // With a different `cut`, a partly imported device starts from scratch.
    const isHalf = minor < WHOLE_DEVICE && cut !== noted.cut;
    return (place) => place.major > major || (place.major === major && (isHalf || place.minor > minor));
  }

  /** Returns the end of the last range received, or undefined if there is none. */
  lastRange(origin: Origin): FeedPosition | undefined {
    const { feedPosition, isInherited } = this.#noteOf(origin) ?? NOTHING;
    return feedPosition.index === 0 || isInherited ? undefined : feedPosition;
  }

  /** True when the origin has split since `epoch` and its parts have already sent data. */
  isTooOld(origin: Origin, epoch: number): boolean {
    return (this.#noteOf(origin)?.epoch ?? 0) > epoch;
  }

  /**
   * Records splits, so that items read before them are rejected from now on. Call it before `note`: the parts resume at
   * their parent's current position.
   */
  noteSplits(feed: number, splits: readonly KnownSplit[]): void {
    for (const [group, note] of this.#newsOf(feed, splits)) this.#put({ feed, group }, note);
  }

  /** Returns the notes, by source group, that change because of splits not recorded yet. */
  #newsOf(feed: number, splits: readonly KnownSplit[]): ReadonlyMap<number, OriginNote> {
    const news = new Map<number, OriginNote>();
    const noteOf = (group: number) => news.get(group) ?? this.#noteOf({ feed, group });
    let count = this.#countOf(feed);
    const set = (group: number, note: OriginNote) => {
      // A feed with too many groups is rejected anyway; see `missing`.
      if (noteOf(group) === undefined && ++count > MAX_GROUPS) return;
      news.set(group, note);
    };
    for (const { group, epoch, parts } of splits.toSorted((a, b) => a.epoch - b.epoch)) {
      // A split may be listed twice, with and without its parts.
      if (epoch <= (this.#noteOf({ feed, group })?.epoch ?? 0)) continue;
      const note = noteOf(group) ?? NOTHING;
      for (const part of parts) {
        const known = noteOf(part) ?? NOTHING;
        if (known.feedPosition.index === 0 && note.feedPosition.index > 0)
          set(part, { ...note, epoch: known.epoch, isInherited: true });
      }
      set(group, { ...note, epoch });
    }
    return news;
  }

  #countOf(feed: number): number {
    return (this.#notes.get(feed)?.length ?? 0) / NOTE_LENGTH;
  }

  #noteOf({ feed, group }: Origin): OriginNote | undefined {
    const notes = this.#notes.get(feed);
    const at = notes === undefined ? -1 : positionOf(notes, group);
    return notes === undefined || at < 0 ? undefined : noteFrom(notes.subarray(at + 1, at + NOTE_LENGTH));
  }

  note(origin: Origin, note: Omit<OriginNote, "epoch" | "isInherited">): void {
    this.#put(origin, { ...note, epoch: this.#noteOf(origin)?.epoch ?? 0, isInherited: false });
  }

  #put({ feed, group }: Origin, note: OriginNote): void {
    const notes = this.#notes.get(feed) ?? new Float64Array(0);
    const numbers = numbersOf(group, note);
    const at = positionOf(notes, group);
    if (at < 0) {
      if (isPassing(group)) this.#forgetPassing(feed);
      const notes = this.#notes.get(feed) ?? new Float64Array(0);
      const longer = new Float64Array(notes.length + NOTE_LENGTH);
      longer.set(notes);
      longer.set(numbers, notes.length);
      this.#notes.set(feed, longer);
    } else notes.set(numbers, at);
    this.#change(feed, [group]);
  }

  /** Evicts the note of a one-off transfer if their limit is reached. */
  #forgetPassing(feed: number): void {
    const notes = this.#notes.get(feed) ?? new Float64Array(0);
    const passing = notes.filter((group, i) => i % NOTE_LENGTH === 0 && isPassing(group));
    if (passing.length < MAX_PASSING_GROUPS) return;
    // Evict by number, because the order of notes differs between replicas. Numbers are random, so the lowest is
    // unlikely to be in use.
    const lowest = Math.min(...passing);
    const at = positionOf(notes, lowest);
    this.#notes.set(
      feed,
      notes.filter((_, i) => i < at || i >= at + NOTE_LENGTH),
    );
    this.#change(feed, [lowest]);
  }

  /** Removes all notes of a feed. */
  forget(feed: number): void {
    const notes = this.#notes.get(feed);
    if (notes === undefined) return;
    this.#notes.delete(feed);
    this.#change(
      feed,
      notes.filter((_, i) => i % NOTE_LENGTH === 0),
    );
  }

  #change(feed: number, groups: Iterable<number>): void {
    const changed = this.#changed.get(feed) ?? new Set();
    this.#changed.set(feed, changed);
    for (const group of groups) changed.add(group);
  }

  /** Returns and resets the changes since the last call. */
  capture(): readonly ChangedOrigin[] {
    const changed = Array.from(this.#changed, ([feed, groups]) =>
      Array.from(groups, (group) => ({ feed, group, note: this.#noteOf({ feed, group }) })),
    );
    this.#changed = new Map();
    return changed.flat();
  }
}

function isPassing(group: number): boolean {
  return group >= PASSING_GROUPS.first && group < PASSING_GROUPS.first + PASSING_GROUPS.count;
}

function numbersOf(group: number, { feedPosition, cut, place, epoch, isInherited }: OriginNote): readonly number[] {
  return [group, feedPosition.index, feedPosition.name, cut, place.major, place.minor, epoch, isInherited ? 1 : 0];
}

function noteFrom(numbers: Iterable<number>): OriginNote {
  const [index = 0, name = 0, cut = 0, major = 0, minor = 0, epoch = 0, inherited = 0] = numbers;
  return { feedPosition: { index, name }, cut, place: { major, minor }, epoch, isInherited: inherited === 1 };
}

/** Returns the offset of a group's note, or -1 if there is none. */
function positionOf(notes: Float64Array, group: number): number {
  for (let at = 0; at < notes.length; at += NOTE_LENGTH) if (notes[at] === group) return at;
  return -1;
}
