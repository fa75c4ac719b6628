import { equalBytes } from "@ringtide/common";
import {
  bytesOf,
  type Column,
  type ColumnValues,
  type DataType,
  hasBytes,
  presenceBytes,
  setBit,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import { Input, malformed } from "../encodings/input.ts";
import { decodeTimes, decodeValues } from "../encodings/values.ts";
import { decompress } from "./compression.ts";
import { type FileType, markOf, readStatistics, readType, type Statistics } from "./statistics.ts";
import type { Window } from "./window.ts";

/** The pages of one series that were written together. Aligned series keep their timestamps in a separate chunk. */
export interface Chunk {
  /** The file offset of the chunk header. */
  readonly offset: number;
  readonly has: "points" | "times" | "values";
  readonly measurement: string;
  readonly type: FileType;
  readonly compression: number;
  readonly encoding: number;
  /** A single page has no statistics of its own; the index has those of the chunk. */
  readonly hasOnePage: boolean;
  readonly dataBytes: number;
}

const Marker = { PAGES: 1, ONE_PAGE: 5, TIMES: 0x80, VALUES: 0x40 } as const;

/** Reads a chunk header, whose first byte is `marker`. */
export function readChunkHeader(input: Input, marker: number, offset: number): Chunk {
  const has = marker & Marker.TIMES ? "times" : marker & Marker.VALUES ? "values" : "points";
  const kind = marker & ~(Marker.TIMES | Marker.VALUES);
  if (kind !== Marker.PAGES && kind !== Marker.ONE_PAGE) throw malformed(`unknown marker byte ${marker}`);
  const [measurement, dataBytes, type] = [input.text(), input.varint(), readType(input)];
  const [compression, encoding] = [input.byte(), input.byte()];
  return { offset, has, measurement, type, compression, encoding, hasOnePage: kind === Marker.ONE_PAGE, dataBytes };
}

export interface Page {
  /** The page's data. Undefined for an empty page of an aligned series. */
  readonly input: Input | undefined;
  readonly statistics: Statistics | undefined;
}

/** Yields the pages of a chunk whose header ends at `from`. `ofChunk` holds its statistics from the index. */
export async function* pagesOf(
  window: Window,
  chunk: Chunk,
  from: number,
  ofChunk: Statistics | undefined,
): AsyncGenerator<Page> {
  const end = from + chunk.dataBytes;
  for (let at = from; at < end; ) {
    const { value, end: dataAt } = await window.parse(at, (input) => {
      const sizeBytes = input.varint();
      if (sizeBytes === 0) return { sizeBytes, storedBytes: 0, statistics: undefined };
      const storedBytes = input.varint();
      return { sizeBytes, storedBytes, statistics: chunk.hasOnePage ? ofChunk : readStatistics(input, chunk.type) };
    });
    const { sizeBytes, storedBytes, statistics } = value;
    at = dataAt + storedBytes;
    if (at > end) throw malformed("a page extends past the end of its chunk");
    const stored = await window.bytes(dataAt, storedBytes);
    const input = sizeBytes === 0 ? undefined : new Input(await decompress(chunk.compression, stored, sizeBytes));
    yield { input, statistics };
  }
}

function checkCount(count: number, statistics: Statistics | undefined): void {
  if (statistics !== undefined && statistics.count !== count)
    throw malformed(`a page has ${count} points, but its statistics report ${statistics.count}`);
}

function checkEnds(times: BigInt64Array, statistics: Statistics | undefined): void {
  checkCount(times.length, statistics);
  if (
    statistics !== undefined &&
    times.length > 0 &&
    statistics.timesMark !== markOf(times[0] ?? 0n, times.at(-1) ?? 0n)
  )
    throw malformed("the first and last timestamps of a page do not match its statistics");
}

/** Decodes a page's timestamps. If they do not ascend, they are damaged or use another encoding. */
export function timesOf(input: Input, encoding: number, statistics: Statistics | undefined): BigInt64Array {
  const times = decodeTimes(input, encoding, statistics?.count);
  checkEnds(times, statistics);
  const words = new Int32Array(times.buffer, times.byteOffset, 2 * times.length);
  for (let i = 2; i < words.length; i += 2) {
    const highStep = (words[i + 1] as number) - (words[i - 1] as number);
    if (highStep < 0 || (highStep === 0 && (words[i] as number) >>> 0 < (words[i - 2] as number) >>> 0))
      throw malformed("the timestamps of a page are out of order");
  }
  return times;
}

/** Limits of the timestamp cache: pages per chunk, and bytes per page. */
const KEPT_PAGES = 32;
const KEPT_PAGE_BYTES = 256 * 1024;

/** Caches decoded timestamps, because consecutive unaligned series often have the same ones. */
export class RecentTimes {
  readonly #encoding: number;
  readonly #pages = new Map<number, { readonly bytes: Uint8Array; readonly times: BigInt64Array }>();

  constructor(encoding: number) {
    this.#encoding = encoding;
  }

  /** Like `timesOf`, for the `nth` page of a chunk. */
  of(nth: number, bytes: Uint8Array, statistics: Statistics | undefined): BigInt64Array {
    const kept = this.#pages.get(nth);
    if (kept !== undefined && equalBytes(kept.bytes, bytes)) {
      checkEnds(kept.times, statistics);
      return kept.times;
    }
    const times = timesOf(new Input(bytes), this.#encoding, statistics);
    // Copy the bytes, so that the rest of the page can be garbage-collected.
    if (nth < KEPT_PAGES && bytes.length + times.buffer.byteLength <= KEPT_PAGE_BYTES)
      this.#pages.set(nth, { bytes: new Uint8Array(bytes), times });
    return times;
  }
}

/** Decodes a page of an aligned series into one row per timestamp. Returns undefined if all values are null. */
export function alignedValues({ input, statistics }: Page, chunk: Chunk, type: DataType, rows: number) {
  if (input === undefined) return undefined;
  if (input.int32() !== rows) throw malformed("a value page and its time page have different row counts");
  const map = input.bytes((rows + 7) >>> 3);
  const filled = new Uint32Array(rows);
  let count = 0;
  // This bitmap starts with the most significant bit of each byte.
  for (let row = 0; row < rows; row++) if (((map[row >>> 3] as number) << (row & 7)) & 0x80) filled[count++] = row;
  checkCount(count, statistics);
  if (count === 0) return undefined;
  const values = decodeValues(input, type, chunk.encoding, count, statistics);
  return count === rows ? { ...values, present: undefined } : spread(values, filled.subarray(0, count), rows);
}

/** Expands dense values into a column of `rows` rows, at the row numbers in `filled`. */
function spread(dense: ColumnValues, filled: Uint32Array, rows: number): Column {
  const present = new Uint8Array(presenceBytes(rows));
  for (const row of filled) setBit(present, row);
  if (hasBytes(dense)) {
    const offsets = new Uint32Array(rows + 1);
    for (let row = 0, i = 0; row < rows; row++) {
      if (filled[i] === row) i++;
      offsets[row + 1] = dense.values.offsets[i] as number;
    }
    return { type: dense.type, values: { offsets, bytes: dense.values.bytes }, present };
  }
  const width = widthOf(dense.type);
  const [from, to] = [bytesOf(dense.values), new Uint8Array(rows * width)];
  for (let i = 0; i < filled.length; i++)
    for (let byte = 0; byte < width; byte++)
      to[(filled[i] as number) * width + byte] = from[i * width + byte] as number;
  return { ...valuesOver(dense.type, to.buffer), present };
}
