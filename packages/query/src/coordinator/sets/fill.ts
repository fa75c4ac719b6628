import { columnAt } from "@ringtide/tsfile";
import { type ColumnFill, fillColumn } from "../../operators/fill-column.ts";
import { fillRows } from "../../operators/fill-rows.ts";
import type { PartitionedBatch } from "../../partitions.ts";
import type { SetRows } from "../../set-batch.ts";
import { ofEachSet, type SetRun } from "./each-set.ts";

const NO_EDGES = { before: undefined, after: undefined };

/**
 * Fills the nulls of each set from its own rows, with one rule per column. Descending rows are filled from the rows
 * before them, not from the earlier ones.
 */
export function fillSets(rows: SetRows, rules: readonly (ColumnFill | undefined)[], run: SetRun): SetRows {
  const columns = rows.columns.map((column, at) =>
    rules[at]?.method === "value" ? { ...column, isMissing: false } : column,
  );
  const types = columns.map(({ type }) => type);
  if (rules.some((rule) => rule !== undefined && rule.method !== "value")) {
    const options = { types, rules, descending: false, byDevice: false, outside: undefined };
    const { budget, pacer } = run;
    return { columns, batches: ofEachSet(rows.batches, (own) => fillRows(own, { ...options, budget, pacer })) };
  }
  async function* withConstants(): AsyncGenerator<PartitionedBatch> {
    for await (const batch of rows.batches) {
      const filled = types.map((type, at) => {
        const rule = rules[at];
        return rule === undefined
          ? columnAt(batch, at)
          : fillColumn({ batch, descending: false }, at, type, rule, NO_EDGES);
      });
      yield { ...batch, columns: filled };
    }
  }
  return { columns, batches: withConstants() };
}
