/* Rewrites aggregates of rows as aggregates of partial results, with the same result types. */

import { type PartialAggregate, partialType, type Table, type TableColumn } from "../base/tables.ts";
import { call, cast, column, constant, type Expression, type SelectNode, walk } from "../syntax/tree.ts";
import type { AggregateCalls } from "./aggregates.ts";
import { functionName } from "./expressions.ts";

type Partials = { columns: TableColumn[]; partials: PartialAggregate[] };

/** Longer than any column's name, which has at most 63 bytes. */
const NAME_LENGTH = 64;

export function rewriteAggregates(block: SelectNode, table: Table, calls: AggregateCalls): Partials {
  const columns = [...table.columns];
  const partials: PartialAggregate[] = [];

  function merge(aggregate: Expression<"FUNCTION">, kind: PartialAggregate["function"]): Expression {
    const origin = calls.get(aggregate);
    const type = origin ? partialType(kind, origin.column) : "int8";
    const name = `partial ${kind}(${origin?.column.name ?? ""})`.padEnd(NAME_LENGTH, "_");
    if (!columns.some((other) => other.name === name)) {
      columns.push({ name, type, role: "field", key: name });
      partials.push({ function: kind, column: origin?.index ?? 0 });
    }
    return { ...call(kind === "min" || kind === "max" ? kind : "sum", column(name)), filter: aggregate.filter ?? null };
  }

  function rewrite(aggregate: Expression): Expression | undefined {
    if (aggregate.class !== "FUNCTION" || !calls.has(aggregate)) return undefined;
    const name = functionName(aggregate);
    const type = calls.get(aggregate)?.column.type;
    if (!type || name === "count") {
      const children = [merge(aggregate, type ? "count" : "rows"), constant(0)];
      return cast({ class: "OPERATOR", type: "OPERATOR_COALESCE", alias: "", children }, "BIGINT");
    }
    if (name === "min" || name === "max") return merge(aggregate, name);
    const sum = merge(aggregate, "sum");
    // The sum is NULL if the count is zero.
    return name === "sum" ? sum : call("/", cast(sum, "DOUBLE"), cast(merge(aggregate, "count"), "DOUBLE"));
  }

  walk(block, { expression: rewrite });
  return { columns, partials };
}
