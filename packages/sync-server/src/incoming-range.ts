import { isPrefixPath, RingtideError, splitPath } from "@ringtide/common";
import {
  type Border,
  beginRange,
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

/** Those of a group, and of the groups from which it has split off, with their parts. */
const MAX_SPLITS = 1000;

/** Items of one kind that enter the log together. */
export interface Piece {
  readonly range: IncomingRange;
  readonly items: readonly ImportItem[];
  readonly sizeBytes: number;
  /** What the blocks take when decoded. */
  readonly decodedBytes: number;
}

/** A range of another cluster as one sender sends it. */
export class IncomingRange {
  readonly origin: Origin;
  readonly border: Border;
  readonly cut: number;
  readonly splits: readonly KnownSplit[];
  /** Below this path all of it lies. */
  readonly targetPath: string;
  /** False for a sender of release 0.3.0. */
  readonly limitsDeletions: boolean;
  readonly rejectedColumns = new RejectedColumns();
  /** Why a part could not be taken. Nothing that follows it is taken then: it would pass for what the cluster has. */
  failure: RingtideError | undefined;
  readonly #done: Border | undefined;
  #last: RangePlace = { major: -1, minor: 0 };

  constructor({ feed, group, done, end, cut, targetPath, splits, protocol }: SyncRange) {
    const border = borderOf(end);
    this.#done = borderOf(done);
    if (feed === 0 || border === undefined || border.index <= (this.#done?.index ?? 0))
      throw malformed(`feed ${feed}, from entry ${this.#done?.index ?? 0} to ${border?.index ?? 0}`);
    const splitCount = splits.reduce((count, { parts }) => count + 1 + parts.length, 0);
    if (splitCount > MAX_SPLITS) throw malformed(`${splitCount} splits and parts of groups`);
    splitPath(targetPath);
    this.origin = { feed, group };
    this.border = border;
    this.cut = cut;
    this.splits = splits.map(({ group: of, epoch, parts }) => ({ group: of, epoch, parts }));
    this.targetPath = targetPath;
    this.limitsDeletions = protocol >= 2;
  }

  /** What the cluster has to know before anything else of the range. */
  get beginning(): Piece {
    return { range: this, items: [beginRange(this.origin, this.#done)], sizeBytes: 0, decodedBytes: 0 };
  }

  /** For a part of which nothing can be taken. */
  get nothing(): Piece {
    return { range: this, items: [], sizeBytes: 0, decodedBytes: 0 };
  }

  /**
   * Checks the items of a chunk, and cuts them where they get too large for one entry, as they are or decoded. The leader
   * of each group checks what is inside the blocks.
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
      if (item.kind !== kind) throw malformed(`a chunk with items of the kinds ${kind} and ${item.kind}`);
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
      throw malformed(`place ${place.major}.${place.minor} behind ${major}.${minor}`);
    this.#last = place;
    if (!isPrefixPath(this.targetPath, device))
      throw new RingtideError("PATH_INVALID", `${device} does not lie below ${this.targetPath}`);
  }
}

function decodedBytesOf({ device, measurements, block }: Extract<ImportItem, { kind: "rows" }>): number {
  const view = openBlock(block);
  if (view.columnCount === measurements.length) return view.decodedBytes;
  throw malformed(`${measurements.length} measurements of ${device} with ${view.columnCount} columns`);
}

function borderOf(border: SyncBorder | null): Border | undefined {
  return border === null || border.index === 0 ? undefined : { index: border.index, name: border.name };
}

function malformed(what: string): RingtideError {
  return new RingtideError("FRAME_MALFORMED", `a range of another cluster has ${what}`);
}
