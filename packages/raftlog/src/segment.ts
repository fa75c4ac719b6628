import { assert, type Clock, type Disk, type DiskFile, failedAssertion, type Logger, sleep } from "@ringtide/common";

const STEP_BYTES = 1024 * 1024;
const PAUSE_MS = 10;

export interface ReclaimerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Frees the disk space of unlinked files in small steps, one file at a time. If a file system frees and discards a
 * gigabyte at once, syncs of other files can stall for seconds. For 1 MiB they stall for 2 ms.
 */
export class Reclaimer {
  readonly #options: ReclaimerOptions;
  #last: Promise<void> = Promise.resolve();
  #isClosing = false;

  constructor(options: ReclaimerOptions) {
    this.#options = options;
  }

  /** Takes ownership of an open file, and closes it when its space is freed. */
  take(file: DiskFile): void {
    this.#last = this.#last.then(() => this.#reclaim(file));
  }

  /** Frees the remaining space immediately. Resolves when all files are closed. */
  close(): Promise<void> {
    this.#isClosing = true;
    return this.#last;
  }

  /** Never rejects: the file is unlinked, and only its disk space matters. */
  async #reclaim(file: DiskFile): Promise<void> {
    try {
      await this.#shorten(file).finally(() => file.close());
    } catch (error) {
      // Some file systems fail here when the disk is full. Closing the file has freed the rest.
      this.#options.logger.warn("cannot shrink an unlinked log segment; freed it in one step", {
        reason: String(error),
      });
    }
  }

  async #shorten(file: DiskFile): Promise<void> {
    for (let left = (await file.sizeBytes()) - STEP_BYTES; left > 0 && !this.#isClosing; left -= STEP_BYTES) {
      await file.truncate(left);
      await sleep(this.#options.clock, PAUSE_MS);
    }
  }
}

const NAME = /^segment-(\d{10})\.log$/;

export function segmentName(sequence: number): string {
  return `segment-${String(sequence).padStart(10, "0")}.log`;
}

/** Returns the sequence number in a segment's file name, or undefined for any other name. */
export function segmentSequence(name: string): number | undefined {
  const match = NAME.exec(name);
  return match === null ? undefined : Number(match[1]);
}

/**
 * One file of the log. A position is a byte offset from the beginning of the entire log. The segment's first byte is at
 * position `base`, where the previous segment ended.
 */
export class Segment {
  readonly sequence: number;
  readonly path: string;
  readonly base: number;
  /** The position where its last batch ends, durable or not. */
  end: number;
  #file: DiskFile | undefined;
  #uses = 0;
  #dropped = false;
  /** Set when the file is unlinked. */
  #reclaimer: Reclaimer | undefined;

  constructor(directory: string, sequence: number, base: number) {
    this.sequence = sequence;
    this.path = `${directory}/${segmentName(sequence)}`;
    this.base = base;
    this.end = base;
  }

  async create(disk: Disk): Promise<void> {
    this.#file = await disk.open(this.path, "create");
  }

  /** Uses the file that recovery opened. */
  adopt(file: DiskFile): void {
    this.#file = file;
  }

  get file(): DiskFile {
    if (this.#file === undefined) throw failedAssertion(`${this.path} is not open`);
    return this.#file;
  }

  /** Keeps the file open until `release`, even if the segment is dropped meanwhile. */
  retain(): void {
    this.#uses++;
  }

  async release(): Promise<void> {
    this.#uses--;
    if (this.#dropped && this.#uses === 0) await this.#close();
  }

  /** Closes the file once it is no longer in use. */
  async drop(): Promise<void> {
    this.#dropped = true;
    if (this.#uses === 0) await this.#close();
  }

  /** Called after the file is unlinked. `reclaimer` frees its space once it is no longer in use. */
  discard(reclaimer: Reclaimer): Promise<void> {
    this.#reclaimer = reclaimer;
    return this.drop();
  }

  async #close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    if (this.#reclaimer === undefined) await file?.close();
    else if (file !== undefined) this.#reclaimer.take(file);
  }
}

/** The segments that exist or are about to be created, in order. Never empty while the log is open. */
export class SegmentList {
  readonly #segments: Segment[];

  constructor(segments: readonly Segment[]) {
    this.#segments = [...segments];
  }

  get first(): Segment {
    return this.#segments[0] as Segment;
  }
  get last(): Segment {
    return this.#segments.at(-1) as Segment;
  }
  [Symbol.iterator](): IterableIterator<Segment> {
    return this.#segments.values();
  }

  add(segment: Segment): void {
    this.#segments.push(segment);
  }

  /** The segment that holds the byte at `position`. */
  holding(position: number): Segment {
    const found = this.#segments.findLast((segment) => segment.base <= position);
    assert(found !== undefined, `position ${position} is before the start of the log at ${this.first.base}`);
    return found;
  }

  /** Removes the segments before `segment` from the list and returns them. */
  takeBefore(segment: Segment): Segment[] {
    return this.#segments.splice(0, this.#segments.indexOf(segment));
  }
}
