/* `sum(a + b)` skips the rows that have only one of its series. If others have both, the result does not show that. */

import { callsIn, seriesIn } from "@ringtide/sql";
import { type ColumnBatch, columnAt, isPresent, timeAt } from "@ringtide/tsfile";
import type { QueryRun } from "../coordinator/reply.ts";
import { splitLastNode } from "../expressions/held.ts";
import type { Findings } from "../findings.ts";
import type { ComputedItem, ComputeStep, Step } from "../model.ts";
import { hintNote, type Note } from "../note.ts";
import type { InputObserver } from "../operators/compute.ts";
import type { ComputedColumn } from "../operators/computed-columns.ts";
import { partitioned } from "../partitions.ts";
import type { FindingSummary } from "./hint-probes.ts";
import { adviceOnSums, DIFFERENT_TIMES, HOLD_ONE_OPERAND, isAdditive } from "./operand-advice.ts";

/** A total lacks an amount as soon as one row is incomplete. */
export const SKIPPED_AMOUNT = "skipped amount";
/** Other aggregates tolerate occasional gaps, so most of their rows must be incomplete. */
export const SKIPPED_ROWS = "skipped rows";

const AGGREGATES: readonly string[] = ["sum", "avg", "min_value", "max_value", "integral"];
const ARITHMETIC: readonly string[] = ["+", "-", "*", "/"];
const MAX_OBSERVED_COLUMNS = 64;

/** Returns undefined unless `step`, which is one of `steps`, computes the arguments of aggregates. */
export function incompleteRowsObserver(
  step: ComputeStep,
  steps: readonly Step[],
  { options, findings }: QueryRun,
): InputObserver | undefined {
  const next = steps.slice(steps.indexOf(step) + 1).find(({ kind }) => kind !== "regroup");
  if (options.sql === undefined || next?.kind !== "aggregate") return undefined;
  const aggregates = Map.groupBy(
    next.items.filter(({ name }) => AGGREGATES.includes(name)),
    ({ inputs }) => inputs[0],
  );
  return (batches, columns) => {
    const counters: RowCounter[] = [];
    for (const computed of columns) {
      const item = step.items[computed.column.item] as ComputedItem;
      const own = aggregates.get(computed.column.item);
      if (own === undefined || !combinesPoints(item, computed)) continue;
      counters.push(new RowCounter(computed, own.some(({ name }) => name === "sum") && isAdditive(item.expression)));
      if (counters.length === MAX_OBSERVED_COLUMNS) break;
    }
    return counters.length === 0 ? batches : countRows(batches, counters, findings);
  };
}

/** True for arithmetic on the points of several series, except for the pairs of devices that different wildcards form. */
function combinesPoints({ expression }: ComputedItem, { column: { operands = [] } }: ComputedColumn): boolean {
  if (operands.length < 2 || operands.some(({ isMissing }) => isMissing)) return false;
  const paths = seriesIn(expression);
  const countParents = (names: readonly string[]): number =>
    new Set(names.map((name) => splitLastNode(name).parent)).size;
  return (
    callsIn(expression).every((call) => ARITHMETIC.includes(call.function)) &&
    paths.every(({ holding }) => holding === undefined) &&
    countParents(operands.map(({ key }) => key).filter((key) => key.startsWith("root."))) <=
      countParents(paths.map(({ text }) => text))
  );
}

async function* countRows(
  batches: AsyncIterable<ColumnBatch>,
  counters: readonly RowCounter[],
  findings: Findings,
): AsyncGenerator<ColumnBatch> {
  try {
    for await (const batch of batches) {
      if (batch.rows > 0) for (const counter of counters) counter.update(batch);
      yield batch;
    }
  } finally {
    // LIMIT may end the reading early.
    for (const counter of counters) counter.report(findings);
  }
}

class RowCounter {
  readonly #computed: ComputedColumn;
  readonly #isTotal: boolean;
  #complete = 0;
  #incomplete = 0;
  #firstIncomplete: bigint | undefined;

  constructor(computed: ComputedColumn, isTotal: boolean) {
    this.#computed = computed;
    this.#isTotal = isTotal;
  }

  update(batch: ColumnBatch): void {
    const columns = this.#computed.operandPlaces.map((at) => columnAt(batch, at));
    if (columns.every(({ present }) => present === undefined)) {
      this.#complete += batch.rows;
      return;
    }
    for (let row = 0; row < batch.rows; row++) {
      let values = 0;
      for (const column of columns) if (isPresent(column, row)) values++;
      if (values === columns.length) this.#complete++;
      else if (values > 0) {
        this.#incomplete++;
        this.#firstIncomplete ??= timeAt(partitioned(batch).times, row);
      }
    }
  }

  report(findings: Findings): void {
    if (this.#firstIncomplete === undefined || (!this.#isTotal && this.#incomplete <= this.#complete)) return;
    findings.add({
      kind: this.#isTotal ? SKIPPED_AMOUNT : SKIPPED_ROWS,
      device: "",
      measurement: this.#computed.column.key,
      time: this.#firstIncomplete,
      values: [this.#incomplete, this.#incomplete + this.#complete],
    });
  }
}

export function hintOnIncompleteRows({ run, select, example }: FindingSummary): Note | undefined {
  // An empty result has got its hint before the rows.
  if (run.notes.some(({ kind }) => kind === "differentTimes")) return undefined;
  const [incomplete, all] = example.values;
  const advice =
    example.kind === SKIPPED_AMOUNT
      ? adviceOnSums(run, select)
      : `${HOLD_ONE_OPERAND}. For a mean over time, use time_weighted_avg`;
  return hintNote(
    `${example.measurement} is null in ${incomplete} of ${all} rows, because its series ${DIFFERENT_TIMES}. ${advice}`,
  );
}
