/*
 * Points have no arrival time, so late ones are found by comparing two checks. The watermark of a series is its newest
 * timestamp at the previous check. A point after it has arrived since then, and is late if its last window had already
 * been evaluated. A dead or slow sensor has no such point.
 */
import type { Precision } from "@ringtide/common";
import { earlier } from "@ringtide/query";
import type { SelectStatement } from "@ringtide/sql";
import type { WorkingQuery } from "../queries.ts";
import { forEachNewest } from "./newest-points.ts";
import { StalledSeries } from "./stalled-series.ts";

const MAX_GAP_QUERIES = 4;

export interface LatePoints {
  readonly device: string;
  /** The exclusive start of their time range, or `newest` if even that point is late. */
  readonly time: bigint;
  /** The device's newest timestamp. */
  readonly newest: bigint;
  /** The previous watermark. Undefined for a new series, and for points that arrived out of order. */
  readonly after: bigint | undefined;
}

export interface WatermarkCheck {
  readonly now: bigint;
  /** At the previous check, no further window included this time. Undefined for the first check. */
  readonly closedUpTo: bigint | undefined;
  /**
   * `last_value` skips the earlier points of a batch even within the window. They are late if they are at or before
   * `upTo`, and the watermark has advanced by more than `minTicks`, unlike that of a sender with a constant delay.
   */
  readonly batches: { readonly upTo: bigint; readonly minTicks: bigint } | undefined;
  /** Older points of a new series are imported history. */
  readonly historyUpTo: bigint;
  /** How long a gap is checked for backfill, and how long ago a series may have stalled to be watched. */
  readonly backfillTicks: bigint;
  /** Reserves memory for one more series, or returns false. */
  readonly reserve: () => boolean;
  readonly onNewest: (device: string, time: bigint) => void;
  readonly onLate: (points: LatePoints) => void;
  /** Called for an overdue device that has written points before its newest one. */
  readonly onStepBack: (device: string) => void;
}

interface OverdueDevice {
  readonly device: string;
  readonly time: bigint;
}

interface Watermark {
  time: bigint;
  /** The number of the last check that found the series. */
  check: number;
  /** True if its last advance left a gap. Gaps are normal for such a sender, so they are checked only once. */
  isSparse: boolean;
  /** The value of `time` with which it was last passed to `StalledSeries`. */
  stalledAt: bigint | undefined;
}

/** Time ranges that were empty when their devices resumed sending. A gateway may upload its backlog afterward. */
interface Gaps {
  /** The exclusive start of each device's range. */
  readonly starts: Map<string, bigint>;
  readonly end: bigint;
  readonly foundAt: bigint;
  dueAt: bigint;
}

function mayBeBatch(before: bigint, newest: bigint, { batches }: WatermarkCheck): boolean {
  return batches !== undefined && before < batches.upTo && newest > batches.upTo && newest - before > batches.minTicks;
}

/** The watermarks of one measurement of a rule, by device. */
export class Watermarks {
  readonly #select: SelectStatement;
  readonly #marks = new Map<string, Watermark>();
  readonly #stalled: StalledSeries;
  /** Oldest first. */
  #gaps: Gaps[] = [];
  #checks = 0;

  constructor(select: SelectStatement, precision: Precision) {
    this.#select = select;
    this.#stalled = new StalledSeries(select, precision);
  }

  get size(): number {
    return this.#marks.size;
  }

  newestOf(device: string): bigint | undefined {
    return this.#marks.get(device)?.time;
  }

  /** Takes over a watermark from the rule's previous runner. */
  restore(device: string, time: bigint): void {
    this.#marks.set(device, { time, check: this.#checks, isSparse: false, stalledAt: undefined });
  }

  /** Returns the devices whose next point may be late. The newest come first, because the oldest are probably dead. */
  overdue(closedUpTo: bigint, limit: number): readonly OverdueDevice[] {
    const newest: OverdueDevice[] = [];
    for (const [device, { time }] of this.#marks) {
      if (time >= closedUpTo) continue;
      const position = newest.findLastIndex((other) => other.time >= time) + 1;
      if (position < limit) newest.splice(position, 0, { device, time });
      if (newest.length > limit) newest.pop();
    }
    return newest;
  }

  async check(query: WorkingQuery, check: WatermarkCheck): Promise<void> {
    const { now, closedUpTo, onLate } = check;
    // Counting comes first, so that a device that resumes meanwhile also has a new watermark.
    const grown = await this.#stalled.findGrown(query, now, (device) => this.newestOf(device));
    const jumps = await this.#advance(query, check);
    if (closedUpTo === undefined) return;
    const starts = new Map<string, bigint>();
    const batchStarts = new Map<string, bigint>();
    for (const [device, newest] of jumps) {
      const after = this.newestOf(device);
      if (newest <= closedUpTo) onLate({ device, time: newest, newest, after });
      else if (after === undefined || after < closedUpTo) starts.set(device, after ?? check.historyUpTo);
      if (after !== undefined && mayBeBatch(after, newest, check)) batchStarts.set(device, after);
    }
    const report = (device: string, time: bigint): void => {
      batchStarts.delete(device);
      onLate({ device, time, newest: jumps.get(device) as bigint, after: this.newestOf(device) });
    };
    await this.#removeFilled(query, starts, closedUpTo, report);
    if (check.batches !== undefined) await this.#removeFilled(query, batchStarts, check.batches.upTo, report);
    // These watermarks advance last, so that the next check finds the same points if a query above fails.
    for (const [device, time] of jumps) {
      const isSparse = (this.newestOf(device) ?? closedUpTo) < closedUpTo;
      if (this.#marks.get(device)?.isSparse !== false) starts.delete(device);
      this.#marks.set(device, { time, check: this.#checks, isSparse, stalledAt: undefined });
    }
    if (starts.size > 0) this.#gaps.push({ starts, end: closedUpTo, foundAt: now, dueAt: now });
    await this.#checkGaps(query, check);
    for (const [device, newest] of grown) if (this.newestOf(device) === newest) check.onStepBack(device);
    await this.#stalled.add(query, this.#takeStalled(closedUpTo, check.backfillTicks), now);
  }

  /** Returns the watermarks of regular senders that have recently become overdue, each of them once. */
  #takeStalled(closedUpTo: bigint, maxAgeTicks: bigint): ReadonlyMap<string, bigint> {
    const { room } = this.#stalled;
    const oldest = closedUpTo - maxAgeTicks;
    const stalled = new Map<string, bigint>();
    for (const [device, mark] of this.#marks) {
      if (stalled.size === room) break;
      if (mark.time >= closedUpTo || mark.time < oldest || mark.isSparse || mark.stalledAt === mark.time) continue;
      mark.stalledAt = mark.time;
      stalled.set(device, mark.time);
    }
    return stalled;
  }

  /** Advances the watermarks that cannot have passed a late point. Returns the newest times of the other devices. */
  async #advance(query: WorkingQuery, check: WatermarkCheck): Promise<ReadonlyMap<string, bigint>> {
    const { closedUpTo, historyUpTo } = check;
    const number = ++this.#checks;
    const jumps = new Map<string, bigint>();
    await forEachNewest(query, this.#select, {}, (device, time) => {
      check.onNewest(device, time);
      const mark = this.#marks.get(device);
      if (mark === undefined && !check.reserve()) return;
      if (mark !== undefined) mark.check = number;
      const before = mark?.time ?? historyUpTo;
      if (closedUpTo !== undefined && before < closedUpTo && time > before) jumps.set(device, time);
      else if (mark === undefined)
        this.#marks.set(device, { time, check: number, isSparse: false, stalledAt: undefined });
      else if (mayBeBatch(before, time, check)) jumps.set(device, time);
      else if (time !== mark.time) {
        mark.time = time;
        mark.isSparse = false;
      }
    });
    for (const [device, mark] of this.#marks) if (mark.check !== number) this.#marks.delete(device);
    return jumps;
  }

  /** Checks each gap whenever its age has doubled. */
  async #checkGaps(query: WorkingQuery, { now, backfillTicks, onLate }: WatermarkCheck): Promise<void> {
    for (const gaps of this.#gaps.filter(({ dueAt }) => dueAt < now).slice(0, MAX_GAP_QUERIES)) {
      await this.#removeFilled(query, gaps.starts, gaps.end, (device, time) =>
        onLate({ device, time, newest: this.newestOf(device) ?? time, after: undefined }),
      );
      const age = now - gaps.foundAt;
      gaps.dueAt = now + age;
      if (age >= backfillTicks) gaps.starts.clear();
    }
    // Keep the newest gaps, at most two per series on average.
    let count = this.#gaps.reduce((sum, { starts }) => sum + starts.size, 0);
    while (count > 2 * this.size) count -= (this.#gaps.shift() as Gaps).starts.size;
    this.#gaps = this.#gaps.filter(({ starts }) => starts.size > 0);
  }

  /** Visits and removes the devices that have a point between their start and `upTo`. */
  async #removeFilled(
    query: WorkingQuery,
    starts: Map<string, bigint>,
    upTo: bigint,
    visit: (device: string, start: bigint) => void,
  ): Promise<void> {
    if (starts.size === 0) return;
    const filter = { after: starts.values().reduce(earlier), upTo, devices: [...starts.keys()] };
    await forEachNewest(query, this.#select, filter, (device, time) => {
      const start = starts.get(device);
      if (start === undefined || time <= start) return;
      starts.delete(device);
      visit(device, start);
    });
  }
}
