import { type Clock, groupName } from "@ringtide/common";
import type { ChangeFeedPosition, ExportGroup, SubtaskProgress, SubtaskState } from "@ringtide/proto";

const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 60_000;

/** The part of a task for one data group. It exists only in memory: the tables and the feed record the progress. */
export class Subtask {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #intervalMs: number;
  group: ExportGroup;
  state: SubtaskState = "INIT";
  /** When the group is next polled. */
  dueMs = 0;
  /** The end of a range that the tables have. The next request confirms it to the group. */
  finished: { readonly feedPosition: ChangeFeedPosition; readonly note: string } | undefined;
  rows = 0;
  underWay: { readonly doneBytes: number; readonly totalBytes: number } | undefined;
  #collector: string | undefined;
  #completeMs: number | undefined;
  #trouble: { readonly reason: string; readonly sinceMs: number; readonly count: number } | undefined;
  #sourceFailures = 0;

  constructor(group: ExportGroup, clock: Pick<Clock, "monotonicMs">, intervalMs: number) {
    this.group = group;
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  get isDue(): boolean {
    return this.state !== "SUCCESS" && this.dueMs <= this.#clock.monotonicMs();
  }

  /** True once a range is known to be fresh. The first one may be left over from another SyncTool. */
  get hasCaughtUp(): boolean {
    return this.#completeMs !== undefined;
  }

  /** Returns why the subtask is failing, if it has been failing for at least this long. */
  reasonAfter(timeoutMs: number): string | undefined {
    const trouble = this.#trouble;
    return trouble && this.#clock.monotonicMs() - trouble.sinceMs >= timeoutMs ? trouble.reason : undefined;
  }

  /** Returns the same collector as long as it works, and the next one after a failure. */
  chooseCollector(): ExportGroup["collectors"][number] | undefined {
    const { collectors } = this.group;
    const chosen = collectors[this.#sourceFailures % collectors.length];
    this.#collector = chosen?.endpoint;
    return chosen;
  }

  /** Records a completed range. The tables have all writes from before `completeMs`; if undefined, more may be due. */
  succeeded(completeMs: number | undefined, nextMs: number, state: SubtaskState): void {
    this.state = state;
    this.underWay = undefined;
    this.#trouble = undefined;
    this.#completeMs = completeMs ?? this.#completeMs;
    this.dueMs = completeMs === undefined ? 0 : nextMs;
  }

  runs(): void {
    this.state = "RUNNING";
  }

  /** Records a commit. `rows` is the total exported from the group. */
  advanced(rows: number): void {
    this.rows = rows;
    this.#trouble = undefined;
  }

  /** Schedules a retry with another collector. */
  reassign(reason: string): void {
    this.#sourceFailures++;
    if (this.state !== "INIT") this.state = "REASSIGNING";
    this.wait(reason);
  }

  /** Schedules a retry with exponential backoff. */
  wait(reason: string): void {
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs = nowMs, count = 0 } = this.#trouble ?? {};
    this.#trouble = { reason, sinceMs, count: count + 1 };
    this.dueMs = nowMs + Math.min(FIRST_PAUSE_MS * 2 ** count, LONGEST_PAUSE_MS, this.#intervalMs);
  }

  get progress(): SubtaskProgress {
    const secondsSince = (ms: number) => Math.round((this.#clock.monotonicMs() - ms) / 1000);
    const [collector, completeMs, trouble] = [this.#collector, this.#completeMs, this.#trouble];
    return {
      ...{ group: groupName(this.group.group), state: this.state, rows: this.rows, ...this.underWay },
      ...(collector !== undefined && { collector }),
      ...(completeMs !== undefined && { lagSeconds: secondsSince(completeMs) }),
      ...(trouble !== undefined && { reason: trouble.reason, waitingSeconds: secondsSince(trouble.sinceMs) }),
    };
  }
}
