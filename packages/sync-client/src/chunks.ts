import { type Compression, crc32c } from "@ringtide/common";
import {
  divideItem,
  encodeItems,
  guardedSeriesOf,
  type ImportItem,
  itemBytes,
  MAX_GUARDED_SERIES,
  type RangePlace,
} from "@ringtide/engine";
import { MAX_INSERT_DECODED_BYTES, openBlock } from "@ringtide/tsfile";

/** A batch of a range's items, encoded for sending. */
export interface Chunk {
  readonly items: Uint8Array;
  /** 0 if the items are not compressed. */
  readonly decompressedBytes: number;
  readonly checksum: number;
  readonly hasRows: boolean;
  /** The position of the last item. */
  readonly place: RangePlace;
}

export interface ChunkOptions {
  readonly compression: Compression;
  /** A chunk ends with the item that makes it reach this size. Called for each chunk. */
  readonly wantedBytes: () => number;
  /** The target's limit. Larger items are divided. */
  readonly maxBytes: number;
  /** Called for an item that is too large and cannot be divided. */
  readonly leaveOut: (item: ImportItem) => void;
}

/** Blocks of constant values expand 1,000x when decoded, and the target decodes an entire chunk at a time. */
const MAX_DECODED_BYTES = 64 * 1024 * 1024;
/** Compression must save 10% to be worth the target's work of decompressing. */
const WORTH_SHARE = 0.9;
/** Encoded columns rarely compress. After a chunk that did not, this many are sent without trying. */
const CHUNKS_BETWEEN_TRIES = 7;

/** Batches items into chunks. A chunk has items of one type, like an entry in the target's log. */
export async function* chunksOf(
  items: AsyncIterable<ImportItem> | Iterable<ImportItem>,
  options: ChunkOptions,
): AsyncGenerator<Chunk> {
  const { wantedBytes, maxBytes } = options;
  const pack = packer(options.compression);
  let joined: ImportItem[] = [];
  let bytes = 0;
  let decodedBytes = 0;
  let guarded = 0;
  const take = () => {
    const taken = joined;
    [joined, bytes, decodedBytes, guarded] = [[], 0, 0, 0];
    return pack(taken);
  };
  for await (const item of divided(items, options)) {
    const newBytes = itemBytes(item);
    const itemDecodedBytes = item.kind === "rows" ? openBlock(item.block).decodedBytes : 0;
    const isFull = bytes + newBytes > maxBytes || decodedBytes + itemDecodedBytes > MAX_DECODED_BYTES;
    if (joined.length > 0 && (isFull || joined[0]?.kind !== item.kind)) yield await take();
    joined.push(item);
    bytes += newBytes;
    decodedBytes += itemDecodedBytes;
    guarded += guardedSeriesOf(item);
    if (bytes >= wantedBytes() || guarded >= MAX_GUARDED_SERIES) yield await take();
  }
  if (joined.length > 0) yield await take();
}

async function* divided(
  items: AsyncIterable<ImportItem> | Iterable<ImportItem>,
  options: ChunkOptions,
): AsyncGenerator<ImportItem> {
  for await (const item of items) yield* partsOf(item, options);
}

function* partsOf(
  item: ImportItem,
  { maxBytes, leaveOut }: Pick<ChunkOptions, "maxBytes" | "leaveOut">,
): Generator<ImportItem> {
  if (itemBytes(item) <= maxBytes && !isWide(item)) yield item;
  else {
    const parts = divideItem(item);
    if (parts === undefined) leaveOut(item);
    else for (const part of parts) yield* partsOf(part, { maxBytes, leaveOut });
  }
}

/** Early versions wrote blocks whose decoded size exceeds today's limit. */
function isWide(item: ImportItem): boolean {
  if (item.kind !== "rows") return false;
  const { rows, decodedBytes } = openBlock(item.block);
  return rows > 1 && decodedBytes > MAX_INSERT_DECODED_BYTES;
}

function packer(compression: Compression): (items: readonly ImportItem[]) => Promise<Chunk> {
  let skipped = CHUNKS_BETWEEN_TRIES;
  return async (items) => {
    const encoded = encodeItems(items);
    const place = items.at(-1)?.place ?? { major: 0, minor: 0 };
    const hasRows = items[0]?.kind === "rows";
    const isTried = !hasRows || skipped >= CHUNKS_BETWEEN_TRIES;
    if (isTried) {
      const compressed = await compression.compress(encoded);
      if (compressed.length <= encoded.length * WORTH_SHARE)
        return { items: compressed, decompressedBytes: encoded.length, checksum: crc32c(compressed), hasRows, place };
      skipped = 0;
    } else skipped++;
    return { items: encoded, decompressedBytes: 0, checksum: crc32c(encoded), hasRows, place };
  };
}
