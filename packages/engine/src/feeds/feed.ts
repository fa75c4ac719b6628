import { ByteReader, ByteWriter } from "@ringtide/common";

/**
 * A feed position: a FLUSH in the group's log that ends a change range. It has a random name, because log indexes
 * repeat after a forced quorum or in a copied data directory.
 */
export interface FeedPosition {
  readonly index: number;
  /** A random number above 0. */
  readonly name: number;
}

/** A feed position with the details that the group records for it. */
export interface KnownPosition extends FeedPosition {
  /** The id of the next new series at that point. Later series and later alterations have ids from this one up. */
  readonly nextSeriesId: number;
  /** The leader's wall clock time, in milliseconds since 1970. */
  readonly flushedMs: number;
}

/** Both ends are inclusive. */
export interface LostTimes {
  readonly from: bigint;
  readonly to: bigint;
}

/** A change feed: the group's record of how far one consumer (a sync target or an export) has received its data. */
export interface Feed {
  /** A random number above 0, the same in all groups. */
  readonly id: number;
  /** The consumer has everything up to this position. Undefined if it has nothing yet. */
  readonly done: KnownPosition | undefined;
  /** The end of the change range in transfer, which starts after `done`. Undefined if there is none. */
  readonly end: KnownPosition | undefined;
  /** Deletions up to this log index were dropped before the consumer received them. 0 if there were none. */
  readonly missedDeletions: number;
  /** Points in this time range expired before the consumer received them. */
  readonly lost: LostTimes | undefined;
  /** Opaque state of the sync client or exporter. The engine only stores it. */
  readonly note: Uint8Array;
}

/** The update that a FLUSH carries for one feed. */
export interface FeedNews {
  readonly id: number;
  /** The newest position that the consumer has reached. Undefined if there is none or it has not changed. */
  readonly has: FeedPosition | undefined;
  /** The feed's new note, or undefined to leave it unchanged. */
  readonly note: Uint8Array | undefined;
  /** Clears `missedDeletions` and `lost`, because an operator has acknowledged them. */
  readonly acknowledgesLosses?: boolean;
  /** Adds to `lost`. Requires the feature `deletionOwners`. */
  readonly lost?: LostTimes;
}

/** The feed updates that a FLUSH carries. */
export interface FeedUpdate {
  /** The name of the feed position that this FLUSH creates, or 0 if it creates none. */
  readonly feedPosition: number;
  /** See KnownPosition. */
  readonly flushedMs: number;
  readonly news: readonly FeedNews[];
  /** The removed feeds: this cluster's own, or those of other clusters that send rows here. */
  readonly gone: readonly number[];
}

const VERSION = 1;
/** A note must fit in one value of the key-value store. */
const MAX_NOTE_BYTES = 64 * 1024;
const HAS_NOTE = 1;
const ACKNOWLEDGES_LOSSES = 2;
const REPORTS_LOSS = 4;
const HAS_LOST = 1;

export function encodeFeedUpdate({ feedPosition, flushedMs, news, gone }: FeedUpdate): Uint8Array {
  const writer = new ByteWriter(64 + news.length * 64);
  writer.u8(VERSION).u53(feedPosition).u53(flushedMs).u32(news.length);
  for (const { id, has, note, lost, acknowledgesLosses = false } of news) {
    writePosition(writer.u53(id), has).u8(
      (note === undefined ? 0 : HAS_NOTE) |
        (acknowledgesLosses ? ACKNOWLEDGES_LOSSES : 0) |
        (lost === undefined ? 0 : REPORTS_LOSS),
    );
    if (note !== undefined) writer.bytes(note);
    if (lost !== undefined) writer.i64(lost.from).i64(lost.to);
  }
  writer.u32(gone.length);
  for (const id of gone) writer.u53(id);
  return writer.finish();
}

/** Throws FRAME_MALFORMED if the bytes are not a feed update. */
export function decodeFeedUpdate(bytes: Uint8Array): FeedUpdate {
  const reader = open(bytes, "feed update");
  const [feedPosition, flushedMs] = [reader.u53(), reader.u53()];
  const news = Array.from({ length: reader.count(25) }, (): FeedNews => {
    const [id, has] = [reader.u53(), readPosition(reader)];
    const flags = reader.u8();
    const note = (flags & HAS_NOTE) > 0 ? reader.bytes().slice() : undefined;
    if (note !== undefined && note.length > MAX_NOTE_BYTES) reader.fail(`a note of ${note.length} bytes is too large`);
    const loss = (flags & REPORTS_LOSS) > 0 && { lost: { from: reader.i64(), to: reader.i64() } };
    return { id, has, note, ...loss, ...((flags & ACKNOWLEDGES_LOSSES) > 0 && { acknowledgesLosses: true }) };
  });
  const gone = Array.from({ length: reader.count(8) }, () => reader.u53());
  reader.end();
  return { feedPosition, flushedMs, news, gone };
}

/** Encodes a feed's record for the key-value store. Its id is in the key. */
export function encodeFeed({ done, end, missedDeletions, lost, note }: Feed): Uint8Array {
  const writer = new ByteWriter(64 + note.length).u8(VERSION);
  for (const feedPosition of [done, end])
    writePosition(writer, feedPosition)
      .u53(feedPosition?.nextSeriesId ?? 0)
      .u53(feedPosition?.flushedMs ?? 0);
  writer.u53(missedDeletions).u8(lost === undefined ? 0 : HAS_LOST);
  if (lost !== undefined) writer.i64(lost.from).i64(lost.to);
  return writer.bytes(note).finish();
}

export function decodeFeed(id: number, bytes: Uint8Array): Feed {
  const reader = open(bytes, `feed ${id}`);
  const [done, end] = [readKnownPosition(reader), readKnownPosition(reader)];
  const missedDeletions = reader.u53();
  const lost = reader.u8() === HAS_LOST ? { from: reader.i64(), to: reader.i64() } : undefined;
  const feed = { id, done, end, missedDeletions, lost, note: reader.bytes().slice() };
  reader.end();
  return feed;
}

function open(bytes: Uint8Array, what: string): ByteReader {
  const reader = new ByteReader(bytes, what);
  const version = reader.u8();
  if (version !== VERSION) reader.fail(`unknown version ${version}`);
  return reader;
}

/** An undefined position is written as two zeros. */
function writePosition(writer: ByteWriter, feedPosition: FeedPosition | undefined): ByteWriter {
  return writer.u53(feedPosition?.index ?? 0).u53(feedPosition?.name ?? 0);
}

function readPosition(reader: ByteReader): FeedPosition | undefined {
  const [index, name] = [reader.u53(), reader.u53()];
  return name === 0 ? undefined : { index, name };
}

function readKnownPosition(reader: ByteReader): KnownPosition | undefined {
  const feedPosition = readPosition(reader);
  const [nextSeriesId, flushedMs] = [reader.u53(), reader.u53()];
  return feedPosition === undefined ? undefined : { ...feedPosition, nextSeriesId, flushedMs };
}

export function isSamePosition(a: FeedPosition | undefined, b: FeedPosition | undefined): boolean {
  return a?.index === b?.index && a?.name === b?.name;
}
