/* What INTO needs to know about integer fields, so that it rounds no value unnoticed. */

import type { Measurement } from "../context.ts";
import { innermost, operandsOf } from "../select/calls.ts";
import type { Query } from "../select/query.ts";
import { typeIn, typesIn } from "../select/values.ts";

/** The functions that return stored integers unchanged. */
const EXACT = ["first", "last", "min", "max", "top", "bottom", "sample", "distinct"];

function sourcesOf({ measurements, subqueries }: Query, name: string): readonly Measurement[] {
  return [...(measurements.get(name) ?? []), ...subqueries.flatMap((one) => sourcesOf(one, name))];
}

/** Returns the path nodes of the fields of a measurement that have integers and no floats. */
export function integerSources(query: Query, name: string): readonly string[] {
  const integers = new Set<string>();
  const floats = new Set<string>();
  for (const source of sourcesOf(query, name))
    for (const [field, { node }] of source.fields) {
      const type = typeIn(source, field);
      if (type === "integer") integers.add(node);
      if (type === "float") floats.add(node);
    }
  return Array.from(integers.difference(floats));
}

/** True if a column may be computed from integers by way of doubles, which have only 53 bits. */
export function mayRound(query: Query, name: string, column: number): boolean {
  const { fields, subqueries, select } = query;
  const { expression, type } = fields[column] as Query["fields"][number];
  // The columns of a subquery are not traced back to their fields.
  if (subqueries.length > 0) return true;
  if (type === "integer") {
    const isCopy = expression.kind === "name" || (expression.kind === "call" && EXACT.includes(expression.name));
    return !isCopy || (select.fill !== "none" && select.fill !== "previous");
  }
  return operandsOf(expression).some((operand) => {
    const field = operand.kind === "call" ? innermost(operand).inputs[0] : operand;
    return (
      field?.kind === "name" && sourcesOf(query, name).some((one) => typesIn(one, field.name)?.includes("integer"))
    );
  });
}
