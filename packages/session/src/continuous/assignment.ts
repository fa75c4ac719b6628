import {
  type ClusterFront,
  type ContinuousProgress,
  type ContinuousQuery,
  MAX_CONTINUOUS_ERROR_LENGTH,
} from "@ringtide/cluster";
import { FIRST_RESERVED_SESSION, type RingtideError } from "@ringtide/common";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { Schedule } from "./schedule.ts";

/** A request number has the attempt above, and the count of its writes below. Both fit into 53 bits for decades. */
const WRITES_PER_ATTEMPT = 2 ** 26;
const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 30_000;

export interface RunOutcome {
  /** Missing when no window ends in the range of the run. */
  readonly output?: { readonly points: number; readonly targets: number };
  /** It has left out windows that no earlier run has written. */
  readonly isIncomplete?: boolean;
  readonly warning?: string;
}

/** A continuous query on the node that runs it, for one attempt. */
export class Assignment {
  /** As it was when the attempt began. */
  readonly query: ContinuousQuery;
  readonly session: number;
  /** A group that has taken one of these writes refuses those of all earlier attempts. */
  readonly numbers: WriteNumbers;
  /** Aborts when the attempt is over. */
  readonly over = new AbortController();
  /** The borders of `progress`. */
  next: bigint | undefined;
  last: bigint | undefined;
  isRunning = false;
  /** After a failure, by the monotonic clock. */
  notBeforeMs = 0;
  /** Since when the next run has waited for another query, by the monotonic clock. */
  waitsSinceMs: number | undefined;
  /** How many ticks a run may read before its rows. It is set once reading further has exceeded the limits of a query. */
  lookBackLimit: bigint | undefined;
  readonly #notes: ClusterFront["progressNotes"];
  #progress: ContinuousProgress;
  #serial: number;
  #failure: RingtideError | undefined;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(query: ContinuousQuery, notes: ClusterFront["progressNotes"]) {
    const { place, attempt, progress, serial } = query;
    this.query = query;
    this.session = FIRST_RESERVED_SESSION + place;
    this.numbers = new WriteNumbers(this.session, attempt * WRITES_PER_ATTEMPT);
    this.#notes = notes;
    this.#progress = progress;
    this.#serial = serial;
    this.#readBorders();
  }

  /** True when its numbers come near those of the next attempt. */
  get isUsedUp(): boolean {
    return this.numbers.last % WRITES_PER_ATTEMPT > WRITES_PER_ATTEMPT / 2;
  }

  /** Call it when all points of the run are written. */
  done(border: bigint, schedule: Schedule, { output, isIncomplete, warning }: RunOutcome = {}): void {
    const { trouble: _, ...progress } = this.#progress;
    this.#failure = undefined;
    this.#pauseMs = FIRST_PAUSE_MS;
    const hasWritten = output?.points !== 0 || progress.output?.emptyRuns === 0;
    const emptyRuns = hasWritten ? 0 : (progress.output?.emptyRuns ?? 0) + 1;
    this.#note({
      ...progress,
      last: String(border),
      next: String(schedule.after(border)),
      skipped: progress.skipped + (isIncomplete === true ? 1 : 0),
      ...(output !== undefined && { output: { ...output, emptyRuns } }),
      ...(warning !== undefined && { error: shortened(warning) }),
    });
  }

  /** Leaves out the runs before a border. */
  skipTo(border: bigint, schedule: Schedule): void {
    const runs = schedule.runsBetween(this.next ?? schedule.first, border);
    if (runs > 0) this.#note({ ...this.#progress, next: String(border), skipped: this.#progress.skipped + runs });
  }

  /** The runs from this border on count as not done. */
  goBackTo(border: bigint): void {
    const { last: _, ...progress } = this.#progress;
    this.#note({ ...progress, next: String(border) });
  }

  /** Returns false when the run before has failed in the same way. Then the meta group is told nothing. */
  failed(error: RingtideError, nowMs: number): boolean {
    this.notBeforeMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(this.#pauseMs * 2, LONGEST_PAUSE_MS);
    const { code, message } = error;
    const trouble = isLasting(error) ? "lasting" : "passing";
    if (this.#failure?.code === code && (trouble === "passing" || this.#failure.message === message)) return false;
    this.#failure = error;
    this.#note({ ...this.#progress, error: shortened(`${code}: ${message}`), trouble });
    return true;
  }

  #note(progress: ContinuousProgress): void {
    // It would take the place of a note of the next attempt.
    if (this.over.signal.aborted) return;
    const { place, attempt } = this.query;
    this.#progress = progress;
    this.#readBorders();
    this.#notes.add({ place, attempt, serial: ++this.#serial, progress });
  }

  #readBorders(): void {
    const { next, last } = this.#progress;
    this.next = next === undefined ? undefined : BigInt(next);
    this.last = last === undefined ? undefined : BigInt(last);
  }
}

function shortened(text: string): string {
  return text.slice(0, MAX_CONTINUOUS_ERROR_LENGTH).toWellFormed();
}

/** True when the run fails again until a person changes rights, series or the query. */
export function isLasting({ code, spec }: RingtideError): boolean {
  if (code === "QUERY_CANCELLED" || code === "QUERY_TIMEOUT") return false;
  return spec.judges !== undefined || code === "NO_PERMISSION";
}
