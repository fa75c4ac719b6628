import { isPrefixPath, RingtideError, splitPath } from "@ringtide/common";
import {
  beginRange,
  type FeedPosition,
  guardedSeriesOf,
  type ImportItem,
  itemBytes,
  type KnownSplit,
  MAX_GUARDED_SERIES,
  type Origin,
  type RangePlace,
} from "@ringtide/engine";
import type { SyncBorder, SyncRange } from "@ringtide/proto";
import { openBlock } from "@ringtide/tsfile";
import { MAX_DECODED_BYTES } from "./limits.ts";
import { RejectedColumns } from "./rejected-columns.ts";

/** Counts the splits of a group and of its ancestors, plus their parts. */
const MAX_SPLITS = 1000;

/** Items of one type that are written to the log together. */
export interface Piece {
  readonly range: IncomingRange;
  readonly items: readonly ImportItem[];
  readonly sizeBytes: number;
  readonly decodedBytes: number;
}

/** A change range of a source cluster, as received from one sync client. */
export class IncomingRange {
  readonly origin: Origin;
  readonly feedPosition: FeedPosition;
  readonly cut: number;
  readonly splits: readonly KnownSplit[];
  /** All items must be below this path. */
  readonly targetPath: string;
  readonly rejectedColumns = new RejectedColumns();
  /**
   * The error of the first part that failed. Later parts are then rejected too, because recording their position would
   * make the failed part look applied.
   */
  failure: RingtideError | undefined;
  readonly #done: FeedPosition | undefined;
  #last: RangePlace = { major: -1, minor: 0 };

  constructor({ feed, group, done, end, cut, targetPath, splits }: SyncRange) {
    const feedPosition = positionOf(end);
    this.#done = positionOf(done);
    if (feed === 0 || feedPosition === undefined || feedPosition.index <= (this.#done?.index ?? 0))
      throw malformed(`feed ${feed}, from log index ${this.#done?.index ?? 0} to ${feedPosition?.index ?? 0}`);
    const splitCount = splits.reduce((count, { parts }) => count + 1 + parts.length, 0);
    if (splitCount > MAX_SPLITS) throw malformed(`${splitCount} group splits and parts`);
    splitPath(targetPath);
    this.origin = { feed, group };
    this.feedPosition = feedPosition;
    this.cut = cut;
    this.splits = splits.map(({ group: of, epoch, parts }) => ({ group: of, epoch, parts }));
    this.targetPath = targetPath;
  }

  /** The piece that announces the range. It must be applied before any other. */
  get beginning(): Piece {
    return { range: this, items: [beginRange(this.origin, this.#done)], sizeBytes: 0, decodedBytes: 0 };
  }

  /** An empty piece, which stands in for a part that is skipped. */
  get nothing(): Piece {
    return { range: this, items: [], sizeBytes: 0, decodedBytes: 0 };
  }

  /**
   * Validates the items of a chunk, and divides them into pieces that fit in one log entry, both encoded and decoded.
   * The leader of each group validates the contents of the blocks.
   */
  piecesOf(items: readonly ImportItem[], maxBytes: number): readonly Piece[] {
    const kind = items[0]?.kind;
    if (kind === undefined) throw malformed("a chunk without items");
    const pieces: Piece[] = [];
    let from = 0;
    let sizeBytes = 0;
    let decodedBytes = 0;
    let guarded = 0;
    items.forEach((item, i) => {
      if (item.kind !== kind) throw malformed(`a chunk that mixes ${kind} and ${item.kind} items`);
      this.#checkPlace(item);
      const newBytes = itemBytes(item);
      const itemDecodedBytes = item.kind === "rows" ? decodedBytesOf(item) : 0;
      const isFull = sizeBytes + newBytes > maxBytes || decodedBytes + itemDecodedBytes > MAX_DECODED_BYTES;
      const newGuarded = guardedSeriesOf(item);
      // A guarded deletion is checked after the deletions before it were applied, so they do not share an entry.
      const isApart = guarded > 0 !== newGuarded > 0 || guarded + newGuarded > MAX_GUARDED_SERIES;
      if (i > from && (isFull || isApart)) {
        pieces.push({ range: this, items: items.slice(from, i), sizeBytes, decodedBytes });
        from = i;
        sizeBytes = decodedBytes = guarded = 0;
      }
      guarded += newGuarded;
      decodedBytes += itemDecodedBytes;
      sizeBytes += newBytes;
    });
    return [...pieces, { range: this, items: items.slice(from), sizeBytes, decodedBytes }];
  }

  #checkPlace({ place, device }: ImportItem): void {
    const { major, minor } = this.#last;
    if (place.major < major || (place.major === major && place.minor <= minor))
      throw malformed(`item position ${place.major}.${place.minor} after ${major}.${minor}`);
    this.#last = place;
    if (!isPrefixPath(this.targetPath, device))
      throw new RingtideError("PATH_INVALID", `${device} is not below ${this.targetPath}`);
  }
}

function decodedBytesOf({ device, measurements, block }: Extract<ImportItem, { kind: "rows" }>): number {
  const view = openBlock(block);
  if (view.columnCount === measurements.length) return view.decodedBytes;
  throw malformed(`${measurements.length} measurements of ${device} with ${view.columnCount} columns`);
}

function positionOf(feedPosition: SyncBorder | null): FeedPosition | undefined {
  return feedPosition === null || feedPosition.index === 0
    ? undefined
    : { index: feedPosition.index, name: feedPosition.name };
}

function malformed(what: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `malformed change range from a sync client: ${what}`);
}
