import { ByteReader, ByteWriter } from "@ringtide/common";

/**
 * A place of the group's log at which a memtable was closed. After a forced quorum or in a copied directory, log indexes
 * come again. Random names do not.
 */
export interface Border {
  readonly index: number;
  /** A random number above 0. */
  readonly name: number;
}

/** A border as the group remembers it. */
export interface KnownBorder extends Border {
  /** The id that the next new series got. So later series are known by their ids, and so are later changes of series. */
  readonly nextSeriesId: number;
  /** What the leader's wall clock showed, in milliseconds since 1970. */
  readonly flushedMs: number;
}

/** Both ends are inclusive. */
export interface LostTimes {
  readonly from: bigint;
  readonly to: bigint;
}

/** What a group knows of one copy of its rows outside of the cluster. */
export interface Feed {
  /** A random number above 0, the same in all groups. */
  readonly id: number;
  /** The copy has everything up to this border. Undefined: it has nothing yet. */
  readonly done: KnownBorder | undefined;
  /** Where the range ends that the copy is getting. It begins behind `done`. Undefined: there is no such range. */
  readonly end: KnownBorder | undefined;
  /** Deletions up to this log index were forgotten before the copy had them. 0: none. */
  readonly missedDeletions: number;
  /** Points of these times expired before the copy had them. Undefined: none. */
  readonly lost: LostTimes | undefined;
  /** Only the program that makes the copy reads it. */
  readonly note: Uint8Array;
}

/** What a FLUSH says of one feed. */
export interface FeedNews {
  readonly id: number;
  /** The newest border that the copy has. Undefined: none, or it has not changed. */
  readonly has: Border | undefined;
  /** Undefined: the note stays. */
  readonly note: Uint8Array | undefined;
  /** An operator knows what the copy will never get: it is not told any more. */
  readonly acknowledgesLosses?: boolean;
}

/** What a FLUSH brings for feeds. */
export interface FeedUpdate {
  /** The name of the border that this FLUSH is. 0: it is none. */
  readonly border: number;
  /** See KnownBorder. */
  readonly flushedMs: number;
  readonly news: readonly FeedNews[];
  /** Feeds that are given up: copies of these rows, or of those that another cluster sends here. */
  readonly gone: readonly number[];
}

const VERSION = 1;
/** A note is one value of the store. */
const MAX_NOTE_BYTES = 64 * 1024;
const HAS_NOTE = 1;
const ACKNOWLEDGES_LOSSES = 2;
const HAS_LOST = 1;

export function encodeFeedUpdate({ border, flushedMs, news, gone }: FeedUpdate): Uint8Array {
  const writer = new ByteWriter(64 + news.length * 64);
  writer.u8(VERSION).u53(border).u53(flushedMs).u32(news.length);
  for (const { id, has, note, acknowledgesLosses = false } of news) {
    writeBorder(writer.u53(id), has).u8(
      (note === undefined ? 0 : HAS_NOTE) | (acknowledgesLosses ? ACKNOWLEDGES_LOSSES : 0),
    );
    if (note !== undefined) writer.bytes(note);
  }
  writer.u32(gone.length);
  for (const id of gone) writer.u53(id);
  return writer.finish();
}

/** FRAME_MALFORMED when the bytes are no update of feeds. */
export function decodeFeedUpdate(bytes: Uint8Array): FeedUpdate {
  const reader = open(bytes, "news of feeds");
  const [border, flushedMs] = [reader.u53(), reader.u53()];
  const news = Array.from({ length: reader.count(25) }, (): FeedNews => {
    const [id, has] = [reader.u53(), readBorder(reader)];
    const flags = reader.u8();
    const note = (flags & HAS_NOTE) > 0 ? reader.bytes().slice() : undefined;
    if (note !== undefined && note.length > MAX_NOTE_BYTES) reader.fail(`a note of ${note.length} bytes`);
    return { id, has, note, ...((flags & ACKNOWLEDGES_LOSSES) > 0 && { acknowledgesLosses: true }) };
  });
  const gone = Array.from({ length: reader.count(8) }, () => reader.u53());
  reader.end();
  return { border, flushedMs, news, gone };
}

/** The record of a feed in the key-value store. Its id is in the key. */
export function encodeFeed({ done, end, missedDeletions, lost, note }: Feed): Uint8Array {
  const writer = new ByteWriter(64 + note.length).u8(VERSION);
  for (const border of [done, end])
    writeBorder(writer, border)
      .u53(border?.nextSeriesId ?? 0)
      .u53(border?.flushedMs ?? 0);
  writer.u53(missedDeletions).u8(lost === undefined ? 0 : HAS_LOST);
  if (lost !== undefined) writer.i64(lost.from).i64(lost.to);
  return writer.bytes(note).finish();
}

export function decodeFeed(id: number, bytes: Uint8Array): Feed {
  const reader = open(bytes, `feed ${id}`);
  const [done, end] = [readKnownBorder(reader), readKnownBorder(reader)];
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

/** Two zeros stand for no border. */
function writeBorder(writer: ByteWriter, border: Border | undefined): ByteWriter {
  return writer.u53(border?.index ?? 0).u53(border?.name ?? 0);
}

function readBorder(reader: ByteReader): Border | undefined {
  const [index, name] = [reader.u53(), reader.u53()];
  return name === 0 ? undefined : { index, name };
}

function readKnownBorder(reader: ByteReader): KnownBorder | undefined {
  const border = readBorder(reader);
  const [nextSeriesId, flushedMs] = [reader.u53(), reader.u53()];
  return border === undefined ? undefined : { ...border, nextSeriesId, flushedMs };
}

export function isSameBorder(a: Border | undefined, b: Border | undefined): boolean {
  return a?.index === b?.index && a?.name === b?.name;
}
