import { type Clock, groupName } from "@ringtide/common";
import type { CopyBorder, ExportGroup, SubtaskProgress, SubtaskState } from "@ringtide/proto";

const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 60_000;

/** The part of a task for one data group. It is only in memory: tables and feeds say how far everything is. */
export class Subtask {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #intervalMs: number;
  group: ExportGroup;
  state: SubtaskState = "INIT";
  /** When the group is asked next. */
  dueMs = 0;
  /** The tables have the range that ends here, and the group is told so with the next question. */
  finished: { readonly border: CopyBorder; readonly note: string } | undefined;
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

  /** True once a range is known to have ended when it was asked for. Before, one may be left from another SyncTool. */
  get hasCaughtUp(): boolean {
    return this.#completeMs !== undefined;
  }

  /** The collector to ask: the same while it answers, then the next one. */
  chooseCollector(): ExportGroup["collectors"][number] | undefined {
    const { collectors } = this.group;
    const chosen = collectors[this.#sourceFailures % collectors.length];
    this.#collector = chosen?.endpoint;
    return chosen;
  }

  /** The tables have a range. `completeMs`: they have all that was written before this time. Undefined: there may be more. */
  succeeded(completeMs: number | undefined, nextMs: number, state: SubtaskState): void {
    this.state = state;
    this.underWay = undefined;
    this.#trouble = undefined;
    this.#completeMs = completeMs ?? this.#completeMs;
    this.dueMs = completeMs === undefined ? 0 : nextMs;
  }

  /** Rows arrive. */
  runs(): void {
    this.state = "RUNNING";
  }

  /** Something of the range is in the tables, which have now got `rows` from the group. */
  advanced(rows: number): void {
    this.rows = rows;
    this.#trouble = undefined;
  }

  /** Another collector is asked soon. */
  reassign(reason: string): void {
    this.#sourceFailures++;
    if (this.state !== "INIT") this.state = "REASSIGNING";
    this.wait(reason);
  }

  /** It is tried again, later each time. */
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
