import { assert, type GroupNumber } from "@ringtide/common";
import type { Entry, HardState } from "@ringtide/raft";
import { encodeRecord, HEADER_BYTES, RecordKind, recordBytes, writeEntryHeader, writeMark } from "./record.ts";
import type { Segment } from "./segment.ts";

/** Payloads up to this size are copied next to their header. That is cheaper than another part of a gathered write. */
const COPY_UP_TO_BYTES = 4096;
const BUFFER_BYTES = 256 * 1024;
/** The maximum number of buffers that are pooled for later batches. */
const KEPT_BUFFERS = 16;

const pool: Buffer[] = [];

interface Buffer {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** The bytes of one batch, in order. Small parts are copied together, and large payloads stay views. */
class StagedParts {
  readonly #buffers: Buffer[] = [];
  readonly #parts: Uint8Array[] = [];
  /** The bytes [sealed, used) of the last buffer are not in `#parts` yet. */
  #sealed = 0;
  #used = BUFFER_BYTES;

  /** Reserves `length` bytes at offset `at` of `bytes` and `view`. The caller must fill them immediately. */
  reserve(length: number): { readonly bytes: Uint8Array; readonly view: DataView; readonly at: number } {
    assert(length <= BUFFER_BYTES, "a reservation must fit in one buffer");
    if (this.#used + length > BUFFER_BYTES) {
      this.#seal();
      this.#buffers.push(pool.pop() ?? newBuffer());
      this.#sealed = 0;
      this.#used = 0;
    }
    const { bytes, view } = this.#buffers.at(-1) as Buffer;
    const at = this.#used;
    this.#used = at + length;
    return { bytes, view, at };
  }

  /** Adds a payload, which must not be modified afterward. */
  add(payload: Uint8Array): void {
    if (payload.length <= COPY_UP_TO_BYTES) {
      const { bytes, at } = this.reserve(payload.length);
      bytes.set(payload, at);
      return;
    }
    this.#seal();
    this.#parts.push(payload);
  }

  #seal(): void {
    const last = this.#buffers.at(-1);
    if (last !== undefined && this.#used > this.#sealed)
      this.#parts.push(last.bytes.subarray(this.#sealed, this.#used));
    this.#sealed = this.#used;
  }

  parts(): readonly Uint8Array[] {
    this.#seal();
    return this.#parts;
  }

  /** Returns the buffers to the pool. Call it only when the parts are written and no longer read. */
  release(): void {
    for (const buffer of this.#buffers) if (pool.length < KEPT_BUFFERS) pool.push(buffer);
    this.#buffers.length = 0;
    this.#parts.length = 0;
  }
}

function newBuffer(): Buffer {
  const bytes = new Uint8Array(BUFFER_BYTES);
  return { bytes, view: new DataView(bytes.buffer) };
}

const NO_BODY = new Uint8Array(0);

/**
 * The records that one durable write commits. A batch is stored in one segment and begins with a mark. A batch is
 * written only after the previous one is durable, so its mark proves to recovery that everything before it is durable.
 */
export class Batch {
  readonly segment: Segment;
  /** The log position of the batch's first byte. */
  readonly start: number;
  /** True if this is the segment's first batch, so the file must be created first. */
  readonly opensSegment: boolean;
  readonly openedMs: number;
  #end: number;
  readonly #staged = new StagedParts();
  readonly #done = Promise.withResolvers<void>();
  #carriesHardState = false;
  /** True if the batch contains the first record of a group. */
  beginsGroup = false;

  constructor(segment: Segment, identity: Uint8Array, openedMs: number) {
    this.segment = segment;
    this.start = segment.end;
    this.opensSegment = segment.end === segment.base;
    this.openedMs = openedMs;
    this.#end = segment.end;
    if (this.opensSegment) this.#add(encodeRecord(segmentHeader(segment), identity));
    const { bytes, view, at } = this.#staged.reserve(HEADER_BYTES);
    writeMark(bytes, view, at, this.#advance(HEADER_BYTES), this.start);
  }

  /** Resolves when the batch is durable. */
  get done(): Promise<void> {
    return this.#done.promise;
  }
  get carriesHardState(): boolean {
    return this.#carriesHardState;
  }
  /** The log position after the batch's last byte. */
  get end(): number {
    return this.#end;
  }
  get sizeBytes(): number {
    return this.#end - this.start;
  }
  get parts(): readonly Uint8Array[] {
    return this.#staged.parts();
  }

  /** Returns the position of the record, as `addEntry` does. */
  addHardState(group: GroupNumber, { term, vote }: HardState): number {
    this.#carriesHardState = true;
    const fields = { kind: RecordKind.HARD_STATE, group, term, index: vote, session: 0, sequence: 0 };
    return this.#add(encodeRecord(fields, NO_BODY));
  }

  addEntry(group: GroupNumber, entry: Entry): number {
    const { bytes, view, at } = this.#staged.reserve(HEADER_BYTES);
    writeEntryHeader(bytes, view, at, group, entry);
    this.#staged.add(entry.payload);
    return this.#advance(recordBytes(entry));
  }

  #add(record: Uint8Array): number {
    this.#staged.add(record);
    return this.#advance(record.length);
  }

  #advance(length: number): number {
    const position = this.#end;
    this.#end = position + length;
    this.segment.end = this.#end;
    return position;
  }

  succeed(): void {
    this.#staged.release();
    this.#done.resolve();
  }

  fail(error: Error): void {
    // A failure is reported to waiting callers and to onFailure. If no caller is waiting for this batch, its rejection
    // must not count as unhandled.
    this.#done.promise.catch(() => undefined);
    this.#done.reject(error);
  }
}

function segmentHeader({ base, sequence }: Segment) {
  return { kind: RecordKind.SEGMENT, group: 0, term: 0, index: base, session: 0, sequence };
}
