/* The part of a batch that the leader of one group reads. */

import { type Clock, Deadline, Pacer, PathPattern, type Precision, TICKS_PER_MS } from "@ringtide/common";
import type { ReplicaStorage } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Cursor, OpenRange, Step } from "../base/subscription-progress.ts";
import { PageRows } from "./page-rows.ts";
import { deletionHead, PageText } from "./page-text.ts";

/** A page ends after this time, even if it has room, because the pages of the other groups wait for it. */
const MAX_WORK_MS = 1000;

const FIRST_ROW: Step = { kind: "rows", deviceId: 0, time: String(MIN_TIME) };
const GAPS: Step = { kind: "gaps" };

export interface PageRequest {
  readonly pattern: string;
  readonly cursor: Cursor;
  readonly maxBytes: number;
  /** The caller's time before it sent the request. */
  readonly nowMs: number;
}

export interface Page {
  /** Each is JSON. */
  readonly changes: readonly string[];
  readonly bytes: number;
  readonly hasGaps: boolean;
  readonly cursor: Cursor;
}

interface PageReaderParts {
  readonly storage: ReplicaStorage;
  readonly clock: Clock;
  readonly precision: Precision;
  readonly signal: AbortSignal;
}

/**
 * Reads one page. Rows have their current values, so they must follow all deletions of their range. They may also be
 * newer than the range, which is harmless: the next range has the later deletions, and then those rows again.
 */
export class PageReader {
  readonly #parts: PageReaderParts;
  readonly #request: PageRequest;
  readonly #pattern: PathPattern;
  readonly #text: PageText;
  readonly #pacer: Pacer;
  readonly #work: Deadline;
  readonly #after: number;
  readonly #range: OpenRange;

  constructor(parts: PageReaderParts, request: PageRequest) {
    const { changes, epoch } = parts.storage;
    const { from, range } = request.cursor;
    this.#parts = parts;
    this.#request = request;
    this.#pattern = new PathPattern(request.pattern);
    this.#text = new PageText(request.maxBytes);
    this.#pacer = new Pacer(parts.clock);
    this.#work = new Deadline(parts.clock, MAX_WORK_MS);
    this.#after = changes.indexOf(from);
    const first: Step = { kind: "deletions", index: this.#after + 1, devices: 0, epoch };
    // After a fork, the end of a range may be lost, and its device ids may have been given to others.
    this.#range =
      range?.to.history === changes.history ? range : { to: changes.now(), toMs: request.nowMs, step: first };
  }

  async read(): Promise<Page> {
    const { to, toMs } = this.#range;
    const release = this.#parts.storage.hold();
    try {
      const step = await this.#fill();
      const cursor: Cursor =
        step === undefined
          ? { from: to, fromMs: toMs, isInitial: false }
          : { ...this.#request.cursor, range: { to, toMs, step } };
      return { changes: this.#text.changes(), bytes: this.#text.bytes, hasGaps: this.#text.hasGaps, cursor };
    } finally {
      release();
    }
  }

  /** Returns where the next page begins, or undefined if the range is complete. */
  async #fill(): Promise<Step | undefined> {
    let { step } = this.#range;
    if (step.kind === "deletions") step = (await this.#addDeletions(step)) ?? FIRST_ROW;
    if (step.kind === "rows") step = (await this.#rows().read(step)) ?? GAPS;
    if (step.kind !== "gaps") return step;
    // Deletions and rows can be lost until the last of them has been read.
    return (await this.#addGaps()) ? undefined : GAPS;
  }

  async #addDeletions(start: Extract<Step, { kind: "deletions" }>): Promise<Step | undefined> {
    const { changes, epoch } = this.#parts.storage;
    const delivered = start.epoch === epoch ? start.devices : 0;
    let index = start.index;
    let devices = 0;
    for await (const deletion of changes.deletions(Math.max(0, start.index - 1), this.#range.to.index, [
      this.#pattern,
    ])) {
      if (deletion.index !== index) devices = 0;
      index = deletion.index;
      let head = "";
      let named: readonly string[] | undefined;
      for (const { path, measurements } of deletion.devices) {
        if (index !== start.index || devices >= delivered) {
          if (measurements !== named) head = deletionHead(deletion, measurements);
          named = measurements;
          if (!this.#text.add(head, JSON.stringify(path))) return { kind: "deletions", index, devices, epoch };
        }
        devices++;
      }
      if (this.#pacer.isDue) await this.#pacer.pace();
    }
    return undefined;
  }

  #rows(): PageRows {
    const { storage, precision, signal } = this.#parts;
    return new PageRows({
      storage,
      pattern: this.#pattern,
      after: this.#request.cursor.isInitial ? 0 : this.#after,
      upTo: this.#range.to.index,
      page: this.#text,
      ticksPerSecond: 1000n * TICKS_PER_MS[precision],
      pacer: this.#pacer,
      isLate: () => this.#work.isOver,
      signal,
    });
  }

  async #addGaps(): Promise<boolean> {
    const gaps = await this.#parts.storage.changes.gaps(this.#request.cursor.from, [this.#pattern]);
    // The consumer receives the deletion that has removed trimmed rows, so it misses nothing.
    return this.#text.addGaps(gaps.filter(({ cause }) => cause !== "trimmed"));
  }
}
