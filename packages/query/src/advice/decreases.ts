/* Observes the input of `non_negative_difference` and similar functions, so that a reset is found without a request. */
import { type Call, callsIn, type Expression } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent } from "@ringtide/tsfile";
import type { ObservedPlan, StepObserver } from "../coordinator/observer.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { operandsIn } from "../expressions/operands.ts";
import { doublesOf } from "../functions/numbers.ts";
import type { ComputeStep, RowColumn, Rows, Step } from "../model.ts";
import { partitioned, startOf } from "../partitions.ts";
import { NOTES_OBSERVER } from "./observer.ts";

/** Returns the calls that are commonly applied to counters. */
export function counterCallsIn(expression: Expression): readonly Call[] {
  return callsIn(expression).filter(
    (call) => call.function === "non_negative_difference" || call.function === "non_negative_derivative",
  );
}

/** How the values of one column have changed so far. */
export interface Changes {
  readonly call: Call;
  readonly column: RowColumn;
  increases: number;
  decreases: number;
  /** The decreases to less than half of a positive value. */
  resets: number;
  firstReset?: { readonly partition: string; readonly from: number; readonly to: number };
  partition?: string;
  previous: number;
}

/** Adds to `NOTES_OBSERVER`. It ignores the further queries that a step such as FILL runs. */
export class DecreaseObserver implements StepObserver {
  readonly changes: Changes[] = [];
  readonly operandsOf: StepObserver["operandsOf"] = NOTES_OBSERVER.operandsOf;
  readonly #run: QueryRun;
  #isActive = true;

  constructor(run: QueryRun) {
    this.#run = run;
  }

  beforeStep(rows: Rows, step: Step, plan: ObservedPlan): Rows | Promise<Rows> {
    const input = step.kind === "compute" && plan.query === this.#run ? this.#observe(rows, step) : rows;
    return NOTES_OBSERVER.beforeStep(input, step, plan);
  }

  #observe(rows: Rows, { items, descending = false }: ComputeStep): Rows {
    const calls = new Map<number | undefined, Call>();
    for (const { expression, operands } of items) {
      const inputs: readonly Expression[] = operandsIn(expression);
      for (const call of counterCallsIn(expression))
        calls.set(operands[inputs.indexOf(call.inputs[0] as Expression)], call);
    }
    const observed = new Map<number, Changes>();
    for (const [at, column] of rows.columns.entries()) {
      const call = calls.get(column.item);
      if (call === undefined || column.isMissing === true) continue;
      const changes: Changes = { call, column, increases: 0, decreases: 0, resets: 0, previous: Number.NaN };
      observed.set(at, changes);
      this.changes.push(changes);
    }
    return observed.size === 0 ? rows : { ...rows, batches: this.#batches(rows, observed, descending) };
  }

  /** Notes precede the rows, so there is no use in observing the rest of a result. */
  stop(): void {
    this.#isActive = false;
  }

  async *#batches(
    rows: Rows,
    observed: ReadonlyMap<number, Changes>,
    descending: boolean,
  ): AsyncGenerator<ColumnBatch> {
    for await (const batch of rows.batches) {
      if (this.#isActive && batch.rows > 0)
        for (const [at, changes] of observed) update(changes, batch, at, descending);
      yield batch;
    }
  }
}

function update(changes: Changes, input: ColumnBatch, position: number, descending: boolean): void {
  // A small decrease shows that the column is not a single counter, and later rows cannot change that.
  if (changes.decreases > changes.resets) return;
  const batch = partitioned(input);
  const column = columnAt(batch, position);
  const values = doublesOf(column);
  for (const [at, partition] of batch.partitions.entries()) {
    let previous = partition === changes.partition ? changes.previous : Number.NaN;
    for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
      if (!isPresent(column, row)) continue;
      const value = values[row] as number;
      const from = descending ? value : previous;
      const to = descending ? previous : value;
      previous = value;
      if (to > from) changes.increases++;
      if (!(to < from)) continue;
      changes.decreases++;
      if (to < 0 || to >= from / 2) continue;
      changes.resets++;
      changes.firstReset ??= { partition, from, to };
    }
    changes.partition = partition;
    changes.previous = previous;
  }
}
