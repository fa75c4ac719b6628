import {
  type BlindSpots,
  type ClusterApi,
  type ContinuousDefinition,
  type ContinuousProgress,
  type ContinuousQuery,
  MAX_CONTINUOUS_ERROR_LENGTH,
} from "@ringtide/cluster";
import { counted, FIRST_RESERVED_SESSION, type RingtideError, supports } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { RunRange, RunTimes } from "./schedule.ts";

/** A request number has the attempt in its high bits and a write counter in its low bits. 53 bits last for decades. */
const WRITES_PER_ATTEMPT = 2 ** 26;
const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 30_000;

type Cluster = Pick<ClusterApi, "progressNotes" | "metaState" | "changes" | "time">;

export interface RunOutcome {
  /** How much the run wrote. Absent if no window ends in the run's range. */
  readonly output?: { readonly points: number; readonly targets: number };
  readonly warning?: string;
  readonly omission?: ContinuousProgress["omission"];
  /** True if some targets could not be written. */
  readonly skipsTargets?: boolean;
}

/** The state of a continuous query on the node that runs it, for one attempt (one assignment by the meta group). */
export class Assignment {
  /** The query as it was when the attempt began. */
  readonly query: ContinuousQuery;
  readonly kind: "continuous query" | "alert";
  readonly session: number;
  /** Once a group has accepted one of these writes, it rejects writes from all earlier attempts. */
  readonly numbers: WriteNumbers;
  /** Aborts when the attempt is over. */
  readonly over = new AbortController();
  /** The scheduled times of the next run and the last run, parsed from `progress`. */
  next: bigint | undefined;
  last: bigint | undefined;
  isRunning = false;
  /** The earliest monotonic time for the next try, after a failure or while waiting. */
  notBeforeMs = 0;
  /** The monotonic time since which the next run has been waiting for an upstream query. */
  waitsSinceMs: number | undefined;
  /** How many ticks before its rows a run may read. Set once looking back further has exceeded the query limits. */
  lookBackLimit: bigint | undefined;
  /** The first run that began while the clocks were ahead of the trusted time. It may have been too early. */
  firstDoubtful: bigint | undefined;
  /** When `fence` was done. An earlier attempt may have written the runs until then. */
  fencedAt: bigint | undefined;
  /** A rule has already evaluated the earlier windows. */
  finalBefore: bigint | undefined;
  readonly #cluster: Cluster;
  #progress: ContinuousProgress;
  #known: { readonly list: readonly ContinuousQuery[]; readonly query: ContinuousQuery } | undefined;
  #serial: number;
  #failure: RingtideError | undefined;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(query: ContinuousQuery, cluster: Cluster) {
    const { place, attempt, progress, serial } = query;
    this.query = query;
    this.kind = query.alert === undefined ? "continuous query" : "alert";
    this.session = FIRST_RESERVED_SESSION + place;
    this.numbers = new WriteNumbers(this.session, attempt * WRITES_PER_ATTEMPT);
    this.#cluster = cluster;
    this.#progress = progress;
    this.#serial = serial;
    this.#readBorders();
  }

  /** The definition that the meta state has now. REASSIGN OWNED changes its owner during an attempt. */
  get order(): ContinuousDefinition {
    return this.#stored.order;
  }

  get #stored(): ContinuousQuery {
    const { place, attempt } = this.query;
    const { scheduledQueries } = this.#cluster.metaState;
    if (this.#known?.list !== scheduledQueries) {
      const query = scheduledQueries.find((one) => one.place === place && one.attempt === attempt) ?? this.query;
      this.#known = { list: scheduledQueries, query };
    }
    return this.#known.query;
  }

  /** True when the request numbers approach those of the next attempt. */
  get isUsedUp(): boolean {
    return this.numbers.last % WRITES_PER_ATTEMPT > WRITES_PER_ATTEMPT / 2;
  }

  /** Records a run as complete. Call it only after all its points are written. */
  done(border: bigint, schedule: RunTimes, { output, warning, omission }: RunOutcome = {}): void {
    const { trouble: _, omission: previous, ...progress } = this.#progress;
    // A run without output has not looked at the series.
    const isOver = previous !== undefined && output !== undefined && BigInt(previous.until) < border;
    const kept = isOver ? undefined : previous;
    // A remark must not replace a problem that is still to be reported.
    const reported = omission?.isRemark === true && kept?.isRemark !== true ? (kept ?? omission) : (omission ?? kept);
    this.#failure = undefined;
    this.#pauseMs = FIRST_PAUSE_MS;
    const hasWritten = output?.points !== 0 || progress.output?.emptyRuns === 0;
    const emptyRuns = hasWritten ? 0 : (progress.output?.emptyRuns ?? 0) + 1;
    this.#note({
      ...progress,
      last: String(border),
      next: String(schedule.after(border)),
      ...(output !== undefined && { output: { ...output, emptyRuns } }),
      ...(warning !== undefined && this.#errorOf(warning)),
      ...(reported !== undefined && { omission: { ...reported, text: shortened(reported.text) } }),
    });
  }

  /** Skips the runs scheduled before `border`. A `reason` is shown as the last error. */
  skipTo(border: bigint, schedule: RunTimes, reason?: string): void {
    const runs = schedule.runsBetween(this.next ?? schedule.first, border);
    if (runs <= 0) return;
    this.#note({
      ...this.#progress,
      next: String(border),
      skipped: this.#progress.skipped + runs,
      ...(reason !== undefined && this.#errorOf(`skipped ${counted(runs, "run")}, because ${reason}`)),
    });
  }

  /** Marks the runs from `border` on as not done. */
  goBackTo(border: bigint): void {
    const { last: _, ...progress } = this.#progress;
    const { finalBefore } = this;
    this.#note({
      ...progress,
      next: String(border),
      ...(finalBefore !== undefined && { finalBefore: String(earlier(finalBefore, border)) }),
    });
  }

  setFirstDoubtful(border: bigint | undefined): void {
    if (border === this.firstDoubtful) return;
    const { firstDoubtful: _, ...progress } = this.#progress;
    this.#note({ ...progress, ...(border !== undefined && { firstDoubtful: String(border) }) });
  }

  /** Changes some fields of the progress. Undefined removes a field. */
  update(changes: { readonly [Key in keyof ContinuousProgress]?: ContinuousProgress[Key] | undefined }): void {
    const entries = Object.entries({ ...this.#progress, ...changes }).filter(([, value]) => value !== undefined);
    this.#note(Object.fromEntries(entries) as ContinuousProgress);
  }

  warn(text: string): void {
    this.update(this.#errorOf(text));
  }

  /** Records results that may be wrong, for `doctor` to report until a time. */
  unrepaired(text: string, { start, end }: RunRange, until: bigint): void {
    const unrepaired = { text: shortened(text), from: String(start), to: String(end), until: String(until) };
    this.update({ unrepaired, ...this.#errorOf(text) });
  }

  repairFailed(text: string): void {
    this.update({ repairError: shortened(text) });
  }

  /** The windows that belong to runs before `next`, but are still to be computed. */
  get missed(): RunRange | undefined {
    const { missed } = this.#progress;
    return missed && { start: BigInt(missed.from), end: BigInt(missed.to) };
  }

  /** The windows in which some targets could not be written. */
  get unwritten(): RunRange | undefined {
    const { unwritten } = this.#progress;
    return unwritten && { start: BigInt(unwritten.from), end: BigInt(unwritten.to) };
  }

  get nextRefresh(): NonNullable<ContinuousQuery["refreshes"]>[number] | undefined {
    const { refreshed = 0 } = this.#progress;
    return this.#stored.refreshes?.find(({ number }) => number > refreshed);
  }

  /**
   * Makes all groups reject the writes of earlier attempts, once. Otherwise a node that has lost the query could
   * overwrite a result which this attempt has found correct, and therefore not written.
   */
  async fence(): Promise<void> {
    const { changes, metaState, time } = this.#cluster;
    if (this.fencedAt !== undefined || !supports(metaState, "repairedQueries")) return;
    await this.numbers.write((id) => changes.fence(id));
    this.fencedAt = time.nowTicks();
  }

  markFinalBefore(time: bigint): void {
    this.#note({ ...this.#progress, finalBefore: String(later(time, this.finalBefore ?? time)) });
  }

  get progress(): ContinuousProgress {
    return this.#progress;
  }

  setBlindSpots(blindSpots: BlindSpots): void {
    this.#note({ ...this.#progress, blindSpots });
  }

  ignoreSilenceBefore(time: bigint): void {
    this.#note({ ...this.#progress, silentFrom: String(time) });
  }

  /** Records why a delivery failed, or that it succeeded. Returns false if the previous one ended the same way. */
  noteDelivery(error: string | undefined): boolean {
    const { deliveryError: before, ...progress } = this.#progress;
    const deliveryError = error === undefined ? undefined : shortened(error);
    if (deliveryError === before) return false;
    this.#note({ ...progress, ...(deliveryError !== undefined && { deliveryError }) });
    return true;
  }

  /** Records a failure. If the previous run failed the same way, returns false and saves no progress note. */
  failed(error: RingtideError, nowMs: number): boolean {
    this.notBeforeMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(this.#pauseMs * 2, LONGEST_PAUSE_MS);
    const { code, message } = error;
    const trouble = isLasting(error) ? "lasting" : "passing";
    if (this.#failure?.code === code && (trouble === "passing" || this.#failure.message === message)) return false;
    this.#failure = error;
    this.#note({ ...this.#progress, ...this.#errorOf(`${code}: ${message}`), trouble });
    return true;
  }

  /** An error stays in the progress after a recovery, so it needs its time. */
  #errorOf(text: string): Pick<ContinuousProgress, "error" | "errorAt"> {
    const { metaState, time } = this.#cluster;
    const error = shortened(text);
    return supports(metaState, "repairedQueries") ? { error, errorAt: String(time.nowTicks()) } : { error };
  }

  #note(progress: ContinuousProgress): void {
    // A late progress note would replace one from the next attempt.
    if (this.over.signal.aborted) return;
    const { place, attempt } = this.query;
    this.#progress = progress;
    this.#readBorders();
    this.#cluster.progressNotes.add({ place, attempt, serial: ++this.#serial, progress });
  }

  #readBorders(): void {
    const { next, last, firstDoubtful, finalBefore } = this.#progress;
    this.next = next === undefined ? undefined : BigInt(next);
    this.last = last === undefined ? undefined : BigInt(last);
    this.firstDoubtful = firstDoubtful === undefined ? undefined : BigInt(firstDoubtful);
    this.finalBefore = finalBefore === undefined ? undefined : BigInt(finalBefore);
  }
}

export function shortened(text: string): string {
  return text.slice(0, MAX_CONTINUOUS_ERROR_LENGTH).toWellFormed();
}

/** True if the run will keep failing until someone changes privileges, series or the query. */
export function isLasting({ code, spec }: RingtideError): boolean {
  if (code === "QUERY_CANCELLED" || code === "QUERY_TIMEOUT") return false;
  return spec.judges !== undefined || code === "NO_PERMISSION";
}
