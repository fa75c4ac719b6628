import { forEachConcurrently } from "@ringtide/common";
import type { DevicesRequest } from "../scans.ts";
import type { ScannedFile } from "./scanned-file.ts";

/** One read of the file, and its position in the buffer. */
interface Span {
  readonly start: number;
  end: number;
  at: number;
}

/** Reading a gap of this size costs less than another read. */
const MAX_GAP_BYTES = 32 * 1024;
/** The total size of the gaps that are read. */
const MAX_GAPS_BYTES = 4 * 1024 * 1024;
/** The thread pool also serves the log, so a scan must not fill it. */
export const CONCURRENT_READS = 4;
/** Dashboards read the same few devices repeatedly. A larger scan would evict everything else from the cache. */
const MAX_CACHED_DEVICES = 256;

/** Memory that the reads of a scan use one after another. A new buffer for each would cost as much as the read. */
export class ReadBuffer {
  bytes = new Uint8Array(0);
}

/** Collects byte ranges of a data file, and reads them into one buffer. Nearby ranges share a read. */
export class RangeReads {
  readonly #file: ScannedFile;
  readonly #buffer: ReadBuffer;
  readonly #isCached: boolean;
  /** The size of the ranges, without the gaps between them. */
  wantedBytes = 0;
  #gapBytes = 0;
  readonly #spans: Span[] = [];
  readonly #spanOf: Span[] = [];
  readonly #starts: number[] = [];

  constructor(file: ScannedFile, { devices }: Pick<DevicesRequest, "devices">, buffer: ReadBuffer) {
    this.#file = file;
    this.#buffer = buffer;
    this.#isCached = devices.length <= MAX_CACHED_DEVICES;
  }

  get bytes(): Uint8Array {
    return this.#buffer.bytes;
  }

  /** What `load` would read, including the gaps. */
  get sizeBytes(): number {
    return this.wantedBytes + this.#gapBytes;
  }

  /** Returns the number of the range. Add ranges in ascending order, so that they can be combined. */
  add(start: number, length: number): number {
    let span = this.#spans.at(-1);
    const gap = span === undefined ? -1 : start - span.end;
    if (span !== undefined && gap >= 0 && gap <= Math.min(MAX_GAP_BYTES, MAX_GAPS_BYTES - this.#gapBytes)) {
      span.end = start + length;
      this.#gapBytes += gap;
    } else {
      span = { start, end: start + length, at: 0 };
      this.#spans.push(span);
    }
    this.wantedBytes += length;
    this.#starts.push(start);
    return this.#spanOf.push(span) - 1;
  }

  /** Reads all ranges, and overwrites those of the previous call. */
  async load(): Promise<void> {
    let sizeBytes = 0;
    for (const span of this.#spans) {
      span.at = sizeBytes;
      sizeBytes += span.end - span.start;
    }
    if (sizeBytes > this.bytes.length) this.#buffer.bytes = new Uint8Array(Math.ceil(1.25 * sizeBytes));
    await forEachConcurrently(this.#spans, CONCURRENT_READS, ({ start, end, at }) => {
      const into = this.bytes.subarray(at, at + end - start);
      return this.#isCached ? this.#file.readCached(start, into) : this.#file.readInto(start, into);
    });
  }

  /** The position of a range in `bytes`, after `load`. */
  positionOf(range: number): number {
    const { at, start } = this.#spanOf[range] as Span;
    return at + (this.#starts[range] as number) - start;
  }

  clear(): void {
    this.#spans.length = this.#spanOf.length = this.#starts.length = 0;
    this.wantedBytes = this.#gapBytes = 0;
  }
}
