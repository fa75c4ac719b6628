import type { Clock } from "@ringtide/common";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { StepFigures } from "../api.ts";
import type { Rows, RowsPlan, Step } from "../model.ts";
import { describeStep } from "../plan/describe.ts";

/** Measures the rows and time of the coordinator's steps, for EXPLAIN ANALYZE and tracing. */
export class WatchedSteps {
  readonly #clock: Clock;
  readonly #steps: WatchedStep[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Wraps the output of a step, or of the merge if `step` is undefined. Programs read the name `merge by …`. */
  watch({ merge }: RowsPlan, rows: Rows, step: Step | undefined): Rows {
    const merges = rows.devices === undefined ? `merge by ${merge}` : undefined;
    return { ...rows, batches: this.count(step === undefined ? merges : describeStep(step), rows.batches) };
  }

  /** Wraps the output of a step. One without a name is measured but not listed. */
  count<Batch extends ColumnBatch>(name: string | undefined, batches: AsyncGenerator<Batch>): AsyncGenerator<Batch> {
    const one = new WatchedStep(name, this.#clock, this.#steps.at(-1));
    this.#steps.push(one);
    return one.count(batches);
  }

  /** The statistics of all steps, except those that only arrange columns. */
  get figures(): readonly StepFigures[] {
    return this.#steps.flatMap(({ name, rows, ownMs }) => (name === undefined ? [] : [{ name, rows, ms: ownMs }]));
  }
}

class WatchedStep {
  readonly name: string | undefined;
  rows = 0;
  /** Includes the time of earlier steps. */
  totalMs = 0;
  readonly #clock: Clock;
  readonly #before: WatchedStep | undefined;

  constructor(name: string | undefined, clock: Clock, before: WatchedStep | undefined) {
    this.name = name;
    this.#clock = clock;
    this.#before = before;
  }

  /** Rounded to microseconds. */
  get ownMs(): number {
    return Math.round(Math.max(0, this.totalMs - (this.#before?.totalMs ?? 0)) * 1000) / 1000;
  }

  async *count<Batch extends ColumnBatch>(batches: AsyncGenerator<Batch>): AsyncGenerator<Batch> {
    try {
      for (;;) {
        const beganMs = this.#clock.monotonicMs();
        const next = await batches.next();
        this.totalMs += this.#clock.monotonicMs() - beganMs;
        if (next.done === true) return;
        this.rows += next.value.rows;
        yield next.value;
      }
    } finally {
      await batches.return(undefined);
    }
  }
}
