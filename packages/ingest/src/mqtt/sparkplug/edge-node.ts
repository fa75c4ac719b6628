import { bytesText, RingtideError } from "@ringtide/common";
import type { Uint64 } from "@ringtide/proto/sparkplug";
import { Source } from "./source.ts";
import { devicePathOf, OWN, type SparkplugTopic } from "./topic.ts";

/** The records of an edge node are read together, and held in memory together. */
const MAX_DEVICES = 10_000;
const MAX_EDGE_BYTES = 48 * 1024 * 1024;
const EDGE_BYTES = 1024;
const SEQUENCE_NUMBERS = 256;

export function seqOf(seq: Uint64 | null): number | undefined {
  return seq === null ? undefined : Number(seq) % SEQUENCE_NUMBERS;
}

export function seqAfter(seq: number | undefined): number | undefined {
  return seq === undefined ? undefined : (seq + 1) % SEQUENCE_NUMBERS;
}

/** What a node knows about an edge node and its devices. */
export class EdgeNode {
  readonly path: string;
  readonly recordPath: string;
  /** By device id. */
  readonly sources = new Map<string, Source>();
  /** By record: the checksum of its text when it was last read or written. */
  readonly storedChecksums = new Map<string, number>();
  /** The ids of the sources whose births are not stored yet. */
  readonly changedBirths = new Set<string>();
  hasChangedState = false;
  /** The ids of the sources whose birth was rejected since the last numbered message. */
  readonly unreadBirths = new Set<string>();
  /** Counts the breaks in its messages. In a break, another node may have received a birth. */
  run = 0;
  /** The connection, sequence number and latest time of its messages so far. */
  connection: number | undefined;
  lastSeq: number | undefined;
  heardMs = 0;
  /** When its records should be read again, and when its data last waited for a birth. Both are monotonic. */
  recheckMs = Number.POSITIVE_INFINITY;
  waitedMs = Number.NEGATIVE_INFINITY;
  /** An estimate of its memory. */
  sizeBytes = 0;

  constructor({ edgePath, recordPath }: SparkplugTopic) {
    this.path = edgePath;
    this.recordPath = recordPath;
    this.measure();
  }

  measure(): void {
    this.sizeBytes = EDGE_BYTES + 4 * this.path.length;
    for (const source of this.sources.values()) this.sizeBytes += source.sizeBytes;
  }

  /** Returns the source with this id, and adds it if it is new. */
  sourceOf(deviceId: string): Source {
    const source = this.sources.get(deviceId) ?? new Source(devicePathOf(this.path, deviceId));
    this.sources.set(deviceId, source);
    return source;
  }

  /** Like `sourceOf`, within the limits. */
  admit(deviceId: string): Source {
    const known = this.sources.get(deviceId);
    if (known !== undefined) return known;
    if (this.sources.size > MAX_DEVICES) throw this.#tooLarge(`${MAX_DEVICES} devices`);
    this.reserve(new Source(devicePathOf(this.path, deviceId)).sizeBytes);
    return this.sourceOf(deviceId);
  }

  /** Throws if the edge node cannot take this much more memory. */
  reserve(bytes: number): void {
    if (bytes > 0 && this.sizeBytes + bytes > MAX_EDGE_BYTES)
      throw this.#tooLarge(`${bytesText(MAX_EDGE_BYTES)} of births`);
    this.sizeBytes += bytes;
  }

  #tooLarge(limit: string): RingtideError {
    const advice = `use several edge nodes, or drop the series below ${this.recordPath} and request a rebirth`;
    return new RingtideError("TABLET_TOO_LARGE", `an edge node may have ${limit}: ${advice}`);
  }

  /** Notes a numbered message, and returns how many are missing before it. A repeated message has missed none. */
  follow(seq: number | undefined, ms: number, isResent: boolean): number {
    const expected = seqAfter(this.lastSeq);
    const isRepeat = isResent || ms < this.heardMs || seq === this.lastSeq;
    this.lastSeq = seq;
    const isNext = seq !== undefined && seq === expected;
    if (this.unreadBirths.size > 0) this.#settleUnreadBirths(isNext);
    this.heardMs = Math.max(this.heardMs, ms);
    if (isNext) return 0;
    this.run++;
    if (seq === undefined || expected === undefined || isRepeat) return 0;
    return (seq - expected + SEQUENCE_NUMBERS) % SEQUENCE_NUMBERS;
  }

  /** A birth that has taken its place in the sequence may have reassigned aliases. Any other was not from the edge node. */
  #settleUnreadBirths(isUnbroken: boolean): void {
    if (!isUnbroken) {
      for (const [id, source] of this.sources)
        if (this.unreadBirths.has(id) || this.unreadBirths.has(OWN))
          source.endBirth(Math.max(this.heardMs, source.birth?.bornMs ?? 0));
      this.hasChangedState = true;
    }
    this.unreadBirths.clear();
  }
}
