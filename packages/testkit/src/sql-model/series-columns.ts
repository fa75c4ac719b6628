import { type Expression, NOWHERE, resultTypeOf } from "@ringtide/sql";
import { type Cell, type Row, valueIn } from "./expressions.ts";
import { type Point, SERIES_RULES } from "./series-functions.ts";

/** True if the expression contains a multi-point function, that is, one that uses more than the current point. */
export function looksAround(expression: Expression): boolean {
  if (expression.kind !== "call") return false;
  return expression.function in SERIES_RULES || expression.inputs.some(looksAround);
}

/**
 * Computes the multi-point functions, innermost first. Each becomes a column of the rows, and its name replaces the
 * call.
 */
export function withSeriesColumns(
  expressions: readonly Expression[],
  rows: readonly Row[],
): { readonly expressions: readonly Expression[]; readonly rows: readonly Row[] } {
  let left = rows;
  let count = 0;
  const replaced = (part: Expression): Expression => {
    if (part.kind !== "call") return part;
    const call = { ...part, inputs: part.inputs.map(replaced) };
    const rule = SERIES_RULES[call.function];
    const [input] = call.inputs;
    if (rule === undefined || input === undefined) return call;
    const cells = left.map((row) => valueIn(input, row));
    const inputType = (cells.find(({ value }) => value !== null) ?? cells[0])?.type;
    const type =
      inputType === undefined
        ? "TEXT"
        : resultTypeOf(call.function, [{ type: inputType, name: "the input" }], call.parameters);
    const seesNulls = call.parameters?.get("ignoreNull")?.toLowerCase() === "false";
    const points = left.flatMap(({ time }, at): Point[] => {
      const value = cells[at]?.value ?? null;
      return value === null ? [] : [[time, value]];
    });
    const results = new Map<bigint, Cell["value"]>(
      rule(points, Object.fromEntries(call.parameters ?? []), inputType ?? "TEXT"),
    );
    if (seesNulls && call.function === "lag") {
      const rows = Number(call.parameters?.get("rows") ?? 1);
      for (const [at, { time }] of left.entries()) results.set(time, cells[at - rows]?.value ?? null);
    } else if (seesNulls)
      for (const [at, { time }] of left.entries()) if (cells[at - 1]?.value === null) results.delete(time);
    const name = `#${count++} ${call.function}`;
    left = left.map(({ time, series }) => {
      const cell = { type, value: results.get(time) ?? null };
      return { time, series: { get: (one) => (one === name ? cell : series.get(one)) } };
    });
    return { kind: "series", path: { text: name, place: NOWHERE } };
  };
  return { expressions: expressions.map(replaced), rows: left };
}
