import { type Rows, type Step, WHOLE } from "../model.ts";
import type { AskedRun } from "../operators/asked-run.ts";
import { fillRows, ruleFor } from "../operators/fill-rows.ts";
import { fillRules } from "../plan/fill-rules.ts";
import { lastValueFill } from "./last-value-fill.ts";
import { type RunRows, valuesOutside } from "./outside.ts";
import type { QueryRun } from "./reply.ts";

/** Applies FILL to the result rows. With GROUP BY, values may also come from windows outside the range. */
export function fillResult(
  { columns, batches, ...rows }: Rows,
  { items, counts, descending, above }: Extract<Step, { kind: "fill" }>,
  { query, source, budget, pacer }: AskedRun & { readonly query: QueryRun },
  runRows: RunRows,
): Rows {
  const { byDevice } = source;
  const all = fillRules(items, query.cluster, query.options);
  const rules = columns.map(({ type, item }) =>
    item === WHOLE || counts.includes(item) ? undefined : ruleFor(all, type),
  );
  const filled = { columns, rules, above };
  const how = lastValueFill(query, source, filled, runRows) ?? {
    rules,
    outside: valuesOutside(query, source, filled, runRows),
  };
  const types = columns.map(({ type }) => type);
  return {
    ...rows,
    columns,
    batches: fillRows(batches, { ...how, types, descending, byDevice, budget, pacer }),
  };
}
