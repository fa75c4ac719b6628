import { type Disk, type DiskFile, type Logger, RingtideError, utf8Text } from "@ringtide/common";
import { isFiller } from "./filler.ts";
import {
  checksumHolds,
  HEADER_BYTES,
  isKnown,
  RecordKind,
  readFields,
  readKind,
  recordLength,
  unknownFormat,
} from "./record.ts";
import type { Replay } from "./replay.ts";
import { Segment, segmentName } from "./segment.ts";
import type { Truncations } from "./truncation-file.ts";

/** A DISK_CORRUPT error that names file and offset. */
export function damage(file: string, offset: number, problem: string, cause?: unknown): RingtideError {
  return new RingtideError("DISK_CORRUPT", `${file}: at byte ${offset}: ${problem}`, {
    details: { file, offset },
    cause,
  });
}

/** The maximum size of a segment's first record, including the identity. */
const FIRST_RECORD_BYTES = 4096;

/** A segment file that was found at startup. */
interface SegmentFile {
  readonly sequence: number;
  readonly path: string;
  readonly file: DiskFile;
  readonly sizeBytes: number;
  /** The position of its first byte, from its first record. Undefined if that record is damaged or incomplete. */
  readonly base: number | undefined;
}

/** Opens the segments and reads their first records. Throws DATA_DIR_FOREIGN if one belongs to another node. */
export async function openSegmentFiles(
  disk: Disk,
  directory: string,
  truncations: Truncations,
  sequences: readonly number[],
): Promise<SegmentFile[]> {
  const opened: SegmentFile[] = [];
  try {
    for (const sequence of sequences) {
      const path = `${directory}/${segmentName(sequence)}`;
      const file = await disk.open(path, "readWrite");
      opened.push({ sequence, path, file, sizeBytes: 0, base: undefined });
      const sizeBytes = await file.sizeBytes();
      const base = await readBase(file, Math.min(sizeBytes, FIRST_RECORD_BYTES), path, sequence, truncations.identity);
      opened.splice(-1, 1, { sequence, path, file, sizeBytes, base });
    }
    return opened;
  } catch (error) {
    for (const { file } of opened) await file.close();
    throw error;
  }
}

async function readBase(
  file: DiskFile,
  bytesToRead: number,
  path: string,
  sequence: number,
  identity: string,
): Promise<number | undefined> {
  const bytes = new Uint8Array(bytesToRead);
  const count = await file.read(bytes, 0);
  const view = new DataView(bytes.buffer);
  const length = count < HEADER_BYTES ? 0 : recordLength(view, 0);
  if (length === 0 || length > count || !checksumHolds(bytes, view, 0, length)) return undefined;
  if (!isKnown(view, 0)) throw unknownFormat(view, 0, `${path} at byte 0`);
  const fields = readFields(view, 0);
  if (fields.kind !== RecordKind.SEGMENT || fields.sequence !== sequence) return undefined;
  const owner = utf8Text(bytes.subarray(HEADER_BYTES, length));
  if (owner !== identity)
    throw new RingtideError("DATA_DIR_FOREIGN", `${path} belongs to node '${owner}', not '${identity}'`);
  return fields.index;
}

/**
 * Returns the base position of each segment, or undefined where it cannot be determined. If a first record is damaged,
 * the position is derived from `cuts` or the neighboring segments, and marks in the segment confirm it.
 */
function expectedBases(
  found: readonly SegmentFile[],
  { firstSegment, firstBase }: Truncations,
): (number | undefined)[] {
  const bases: (number | undefined)[] = [];
  for (const [i, { sequence, base, sizeBytes }] of found.entries()) {
    const before = found[i - 1];
    const baseBefore = bases[i - 1];
    const next = found[i + 1];
    if (base !== undefined) bases.push(base);
    else if (sequence === firstSegment && firstBase !== undefined) bases.push(firstBase);
    else if (baseBefore !== undefined && before?.sequence === sequence - 1) bases.push(baseBefore + before.sizeBytes);
    else if (next?.base !== undefined && next.sequence === sequence + 1) bases.push(Math.max(0, next.base - sizeBytes));
    else bases.push(sequence === 1 ? 0 : undefined);
  }
  return bases;
}

const WINDOW_BYTES = 2 * 1024 * 1024;

/** Reads a file sequentially through a buffer. */
class Window {
  readonly #file: DiskFile;
  readonly #sizeBytes: number;
  bytes: Uint8Array;
  view: DataView;
  /** bytes[at, filled) have been read but not yet processed. */
  at = 0;
  filled = 0;
  #nextOffset: number;

  constructor(file: DiskFile, fromOffset: number, sizeBytes: number) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
    this.#nextOffset = fromOffset;
    this.bytes = new Uint8Array(Math.max(0, Math.min(WINDOW_BYTES, sizeBytes - fromOffset)));
    this.view = new DataView(this.bytes.buffer);
  }

  /** The file offset of bytes[at]. */
  get offset(): number {
    return this.#nextOffset - (this.filled - this.at);
  }
  /** The number of bytes in the file from bytes[at] on. */
  get left(): number {
    return this.#sizeBytes - this.offset;
  }
  has(length: number): boolean {
    return this.filled - this.at >= length;
  }

  /** Reads until at least `length` bytes are buffered or the file ends. */
  async fill(length: number): Promise<void> {
    const old = this.bytes;
    if (length > old.length) {
      this.bytes = new Uint8Array(length);
      this.view = new DataView(this.bytes.buffer);
    }
    this.bytes.set(old.subarray(this.at, this.filled));
    this.filled -= this.at;
    this.at = 0;
    const wanted = Math.min(this.bytes.length - this.filled, this.#sizeBytes - this.#nextOffset);
    const count = await this.#file.read(this.bytes.subarray(this.filled, this.filled + wanted), this.#nextOffset);
    this.filled += count;
    this.#nextOffset += count;
  }
}

/**
 * Called for each record, in order. The record is at `at` in the view, and at `offset` in the file. Returns false if
 * the record is not valid at that offset despite a correct checksum.
 */
type Visit = (view: DataView, at: number, offset: number, length: number) => boolean;

/**
 * Checks the records in [from, to) of a file, in order. Returns the offset of the first damaged or incomplete record,
 * or `to` if there is none.
 */
export async function scanRecords(file: DiskFile, from: number, to: number, visit: Visit): Promise<number> {
  const window = new Window(file, from, to);
  while (window.left >= HEADER_BYTES) {
    if (!window.has(HEADER_BYTES)) await window.fill(HEADER_BYTES);
    if (!window.has(HEADER_BYTES)) break;
    const length = recordLength(window.view, window.at);
    if (length === 0 || length > window.left) break;
    if (!window.has(length)) await window.fill(length);
    if (!window.has(length) || !checksumHolds(window.bytes, window.view, window.at, length)) break;
    if (!visit(window.view, window.at, window.offset, length)) break;
    window.at += length;
  }
  return window.offset;
}

/**
 * Returns the offset of the first intact mark in [from, to) that shows that the log was durable beyond `durableBeyond`,
 * if any. `base` is the position of the file's first byte. A mark contains its own position, so payload bytes that look
 * like a mark are not mistaken for one.
 */
export async function findMark(
  file: DiskFile,
  from: number,
  to: number,
  base: number,
  durableBeyond: number,
): Promise<number | undefined> {
  const window = new Window(file, from, to);
  while (window.left >= HEADER_BYTES) {
    await window.fill(HEADER_BYTES);
    if (!window.has(HEADER_BYTES)) return undefined;
    for (; window.has(HEADER_BYTES); window.at++) {
      const { view, bytes, at } = window;
      if (readKind(view, at) !== RecordKind.MARK || recordLength(view, at) !== HEADER_BYTES) continue;
      if (!checksumHolds(bytes, view, at, HEADER_BYTES)) continue;
      const { index: position, term: durableUpTo } = readFields(view, at);
      if (position === base + window.offset && durableUpTo > durableBeyond) return window.offset;
    }
  }
  return undefined;
}

/** A range of the log whose records are lost. */
export interface Gap {
  /** The file that is damaged or missing. */
  readonly path: string;
  readonly offset: number;
  readonly from: number;
  /** Infinity for a gap at the end of the log, whose extent is unknown. */
  readonly to: number;
}

export interface Walked {
  readonly segments: readonly Segment[];
  readonly gaps: readonly Gap[];
  /** The position where the log continues. */
  readonly end: number;
  /** True if the last segment is intact and ends at `end`, so it can be appended to. */
  readonly canContinueLast: boolean;
}

export interface WalkOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
  readonly truncations: Truncations;
  readonly replay: Replay;
  /** True if nothing was acknowledged yet, so the first segment may be torn. */
  readonly isNew: boolean;
}

/**
 * Replays the segments in order. Where records are damaged or missing, it reports the gap to the replay and continues
 * at the next mark or segment. Damage after everything that is known to be durable is a torn tail, which is truncated
 * with a warning. Trailing filler is truncated silently.
 */
export class SegmentWalk {
  readonly #options: WalkOptions;
  readonly #found: readonly SegmentFile[];
  readonly #bases: readonly (number | undefined)[];
  readonly #segments: Segment[] = [];
  readonly #gaps: Gap[] = [];
  /** The position after the last replayed record. */
  #reached: number;
  /** The file and offset of the gap that begins at #reached and has no end yet. */
  #openGap: { readonly path: string; readonly offset: number } | undefined;

  constructor(options: WalkOptions, found: readonly SegmentFile[]) {
    this.#options = options;
    this.#found = found;
    this.#bases = expectedBases(found, options.truncations);
    this.#reached = options.truncations.firstBase ?? 0;
  }

  async run(): Promise<Walked> {
    const { truncations, directory } = this.#options;
    const pathOf = (sequence: number) => `${directory}/${segmentName(sequence)}`;
    let expected = truncations.firstSegment;
    for (const [i, file] of this.#found.entries()) {
      if (file.sequence !== expected) this.#openGap ??= { path: pathOf(expected), offset: 0 };
      else if (i === 0) this.#reached = this.#bases[0] ?? 0;
      expected = file.sequence + 1;
      await this.#segment(i, file);
    }
    if (truncations.lastSegment >= expected) this.#openGap ??= { path: pathOf(expected), offset: 0 };
    return this.#finish();
  }

  #finish(): Walked {
    const { truncations } = this.#options;
    const last = this.#segments.at(-1);
    if (last !== undefined && this.#reached < truncations.durable)
      this.#openGap ??= { path: last.path, offset: this.#reached - last.base };
    const isSound = this.#openGap === undefined && !this.#gaps.some((gap) => gap.path === last?.path);
    const end = isSound ? this.#reached : Math.max(this.#reached, truncations.durable, last?.end ?? 0);
    if (this.#openGap !== undefined) this.#closeGap(Number.POSITIVE_INFINITY);
    return { segments: this.#segments, gaps: this.#gaps, end, canContinueLast: isSound };
  }

  /** If the next record follows immediately, nothing is lost. That happens when a segment number was skipped. */
  #closeGap(to: number): void {
    if (this.#openGap !== undefined && to > this.#reached) {
      this.#options.replay.gap(this.#reached, to);
      this.#gaps.push({ ...this.#openGap, from: this.#reached, to });
    }
    this.#openGap = undefined;
    this.#reached = to;
  }

  async #segment(i: number, found: SegmentFile): Promise<void> {
    const { path, file, sizeBytes } = found;
    if (found.base !== undefined) {
      if (found.base < this.#reached)
        throw damage(
          path,
          0,
          `segment begins at position ${found.base}, but the previous one ends at ${this.#reached}`,
        );
      const before = this.#segments.at(-1);
      if (found.base > this.#reached && before !== undefined)
        this.#openGap ??= { path: before.path, offset: this.#reached - before.base };
      this.#closeGap(found.base);
    }
    const isLast = i === this.#found.length - 1;
    const segment = new Segment(this.#options.directory, found.sequence, this.#bases[i] ?? this.#reached);
    const limit = Math.min(sizeBytes, this.#nextBase(i) - segment.base);
    const soundEnd = await this.#records(segment, found, Math.max(0, limit), isLast);
    // After a gap the file is kept, because it proves that the previous segment was durable to its end.
    if (soundEnd === 0 && isLast && this.#openGap === undefined) {
      await this.#removeTorn(found);
      return;
    }
    segment.adopt(file);
    segment.end = segment.base + soundEnd;
    this.#segments.push(segment);
  }

  #nextBase(i: number): number {
    const next = this.#found.slice(i + 1).find(({ base }) => base !== undefined);
    return next?.base ?? Number.MAX_SAFE_INTEGER;
  }

  /** Replays the records in the file's first `limit` bytes. Returns the segment's end, excluding a torn tail. */
  async #records(segment: Segment, found: SegmentFile, limit: number, isLast: boolean): Promise<number> {
    const { replay } = this.#options;
    const { file, path, base: ownBase } = found;
    const { base } = segment;
    for (let from = 0; ; ) {
      const offset =
        from === 0 && ownBase === undefined
          ? 0
          : await scanRecords(file, from, limit, (view, at, place, length) =>
              replay.record(segment, view, at, place, length),
            );
      if (offset > 0) this.#reached = base + offset;
      if (offset === limit && offset > 0) return limit;
      if (isLast && (await this.#isTorn(found, segment, offset, limit))) {
        if (offset > 0 && !(await isFiller(file, offset, limit))) this.#warnOfTail(path, offset, found.sizeBytes);
        return offset;
      }
      this.#openGap ??= { path, offset };
      const resumed = await findMark(file, offset + 1, limit, base, -1);
      if (resumed === undefined || base + resumed < this.#reached) return limit;
      this.#closeGap(base + resumed);
      from = resumed;
    }
  }

  /** True if a crash may have torn the last segment here: nothing proves that the log was durable beyond `offset`. */
  async #isTorn(found: SegmentFile, { base }: Segment, offset: number, limit: number): Promise<boolean> {
    const { truncations, isNew } = this.#options;
    if (base + offset < truncations.durable) return false;
    if (offset === 0 && found.sequence <= Math.max(truncations.lastSegment, isNew ? 0 : truncations.firstSegment))
      return false;
    return (await findMark(found.file, offset, limit, base, base + offset)) === undefined;
  }

  #warnOfTail(file: string, offset: number, sizeBytes: number): void {
    this.#options.logger.warn("torn tail of the log truncated", {
      code: "DISK_CORRUPT",
      file,
      offset,
      bytes: sizeBytes - offset,
    });
  }

  /** Removes a last segment whose first record is incomplete: the crash came before its first batch was durable. */
  async #removeTorn({ file, path, sizeBytes }: SegmentFile): Promise<void> {
    const { disk, directory, logger } = this.#options;
    await file.close();
    logger.warn("torn segment removed", { code: "DISK_CORRUPT", file: path, offset: 0, bytes: sizeBytes });
    await disk.unlink(path);
    await disk.syncDir(directory);
  }
}
