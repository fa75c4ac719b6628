import { type FillStep, type Rows, WHOLE } from "../model.ts";
import type { AskedRun } from "../operators/asked-run.ts";
import { fillRows, ruleFor, withConstantsDefined } from "../operators/fill-rows.ts";
import { fillRules } from "../plan/fill-rules.ts";
import { lastValueFill } from "./last-value-fill.ts";
import { type RunRows, valuesOutside } from "./outside.ts";
import type { QueryRun } from "./reply.ts";

/** Applies FILL to the result rows. With GROUP BY, values may also come from windows outside the range. */
export function fillResult(
  { columns, batches }: Rows,
  { items, unfilled, descending, above, definesMissing }: FillStep,
  { query, source, budget, pacer }: AskedRun & { readonly query: QueryRun },
  runRows: RunRows,
): Rows {
  const all = fillRules(items, query.cluster, query.options);
  const rules = columns.map(({ type, item }) =>
    item === WHOLE || unfilled.includes(item) ? undefined : ruleFor(all, type),
  );
  const filled = { columns, rules, above };
  const how = lastValueFill(query, source, filled, runRows) ?? {
    rules,
    outside: valuesOutside(query, source, filled, runRows),
  };
  const types = columns.map(({ type }) => type);
  return {
    columns: definesMissing ? withConstantsDefined(columns, rules) : columns,
    batches: fillRows(batches, { ...how, types, descending, budget, pacer }),
  };
}
