/* `count_if` counts runs of rows, as in IoTDB. In most other databases, it counts rows. */

import { type Call, callsIn, expressionsOf, type SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, columnAt, DataType, isPresent, timeAt } from "@ringtide/tsfile";
import type { QueryRun } from "../coordinator/reply.ts";
import type { Findings } from "../findings.ts";
import type { AggregateStep, Rows } from "../model.ts";
import { mapKeepingEmpty, partitioned, startOf } from "../partitions.ts";
import { type CheckedSelect, type Edit, suggest, textAt } from "./hint-probes.ts";

/** The finding for the second row of a run. Without one, both ways to count agree. */
export const LONG_RUN = "long run";

/** Returns the same rows. A call with a parameter is not observed, because its author knows about runs. */
export function observeRuns(rows: Rows, { items }: AggregateStep, { options, findings }: QueryRun): Rows {
  if (options.sql === undefined || options.isStored === true) return rows;
  const inputs = items.flatMap(({ name, parameters, inputs }) =>
    name === "count_if" && parameters.size === 0 ? inputs : [],
  );
  if (inputs.length === 0) return rows;
  const finders = rows.columns.flatMap(({ item, key }, at) => (inputs.includes(item) ? new RunFinder(at, key) : []));
  let isFound = false;
  const batches = mapKeepingEmpty(rows.batches, (batch) => {
    if (!isFound) isFound = finders.some((finder) => finder.search(batch, findings));
    return batch;
  });
  return { ...rows, batches };
}

class RunFinder {
  readonly #position: number;
  readonly #name: string;
  /** The partition of the previous value, if that was true. */
  #openPartition: string | undefined;

  constructor(position: number, name: string) {
    this.#position = position;
    this.#name = name;
  }

  /** Reports the first true value that follows another, and returns whether there is one. */
  search(input: ColumnBatch, findings: Findings): boolean {
    const batch = partitioned(input);
    const column = columnAt(batch, this.#position);
    if (column.type !== DataType.BOOLEAN) return false;
    for (const [at, partition] of batch.partitions.entries())
      for (let row = startOf(batch, at); row < (batch.ends[at] as number); row++) {
        if (!isPresent(column, row)) continue;
        const isTrue = column.values[row] === 1;
        if (isTrue && this.#openPartition === partition) {
          findings.add({
            kind: LONG_RUN,
            device: "",
            measurement: this.#name,
            time: timeAt(batch.times, row),
            values: [],
          });
          return true;
        }
        this.#openPartition = isTrue ? partition : undefined;
      }
    return false;
  }
}

/** The points of an alert or a continuous query are yet to come, so its text decides. */
export function checkStoredCountIf(checked: CheckedSelect): string | undefined {
  return checked.run.options.isStored === true && plainCallsIn(checked.select).length > 0
    ? hintOnRuns(checked)
    : undefined;
}

export function hintOnRuns({ run, select }: Pick<CheckedSelect, "run" | "select">): string {
  const edits = plainCallsIn(select).flatMap(({ place }): readonly Edit[] => {
    if (place === undefined) return [];
    const call = textAt(run, place);
    return [{ place, text: `count(CASE WHEN ${call.slice(call.indexOf("(") + 1, -1)} THEN 1 END)` }];
  });
  const text = suggest(run, select, edits)?.text;
  const advice = text === undefined ? "use count(CASE WHEN condition THEN 1 END)" : `write: ${text}`;
  return `count_if counts consecutive true rows as one. If you mean that, use count_if(condition, 1). To count every row, ${advice}`;
}

function plainCallsIn(select: SelectStatement): readonly Call[] {
  const own = expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => call.function === "count_if" && call.parameters === undefined);
  return select.subquery === undefined ? own : [...own, ...plainCallsIn(select.subquery.select)];
}
