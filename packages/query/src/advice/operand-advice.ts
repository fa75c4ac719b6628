/*
 * The advice for an expression whose series have points at different times. It depends on the aggregate: a held value
 * appears in several rows, which a maximum tolerates, but a sum or a mean does not.
 */

import {
  type Call,
  callsIn,
  type Expression,
  expressionsOf,
  isAggregate,
  levelsOf,
  type SelectStatement,
} from "@ringtide/sql";
import { measurementsIn, namesOf } from "../bind/names.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { joinsRows } from "../expressions/operands.ts";
import { type CheckedSelect, type Edit, suggest, textAt, withLocf } from "./hint-probes.ts";

/** The aggregates whose result does not change if a row is repeated at a later time. */
const TOLERATES_REPEATS = ["min_value", "max_value", "extreme", "first_value", "last_value", "max_by", "min_by"];

export const DIFFERENT_TIMES = "have points at different times";
export const HOLD_ONE_OPERAND =
  "Put locf around a series whose value holds until the next one, but not around the one whose points should count, as in sum(amount * locf(price))";
const IF_HELD = "If each value holds until the next one, and is not an amount per interval";

/** Returns the aggregates of an item that combine several series row by row, or the item if it does so without one. */
export function combinationsIn(item: Expression): readonly Expression[] {
  const aggregates = callsIn(item).filter((call) => isAggregate(call.function));
  return (aggregates.length > 0 ? aggregates : [item]).filter((part) => namesOf(measurementsIn(part)).length > 1);
}

/** `edits` are what the statement's condition needs. */
export async function adviceOnOperands(
  { run, select, probes }: CheckedSelect,
  edits: readonly Edit[],
): Promise<string> {
  const parts = combinationsOf(select);
  const suggestWith = (own: readonly Edit[]): Promise<string | undefined> =>
    probes.suggestValid(select, [...edits, ...own]);
  if (parts.every(isTotal)) return adviceOnZeros(await suggestWith(withZeros(run, parts)));
  if (parts.some((part) => aggregateOf(part) === "integral"))
    return `${IF_HELD}, put locf around each series of integral`;
  const held = parts.map((part): readonly Edit[] | undefined => {
    if (joinsRows(part)) return undefined;
    const name = aggregateOf(part);
    if (name === undefined || TOLERATES_REPEATS.includes(name)) return measurementsIn(part).map(withLocf);
    const { place, typed } = part as Call;
    return name === "avg" && place
      ? [{ place: { ...place, length: typed.length }, text: "time_weighted_avg" }]
      : undefined;
  });
  const text = held.every((one) => one !== undefined) ? await suggestWith(held.flat()) : undefined;
  if (text !== undefined) return `${IF_HELD}, write: ${text}`;
  return HOLD_ONE_OPERAND;
}

/** The advice for all totals of a statement and its subqueries. */
export function adviceOnSums(run: QueryRun, select: SelectStatement): string {
  const totals = levelsOf(select).flatMap(combinationsOf).filter(isTotal);
  return adviceOnZeros(suggest(run, select, withZeros(run, totals))?.text);
}

function adviceOnZeros(statement: string | undefined): string {
  return statement === undefined ? "Sum each series separately" : `To count a missing point as 0, write: ${statement}`;
}

function withZeros(run: QueryRun, totals: readonly Expression[]): readonly Edit[] {
  return totals.flatMap(measurementsIn).map(({ place }) => ({ place, text: `coalesce(${textAt(run, place)}, 0)` }));
}

function isTotal(part: Expression): boolean {
  return aggregateOf(part) === "sum" && isAdditive(part);
}

function combinationsOf(select: SelectStatement): readonly Expression[] {
  return expressionsOf({ ...select, where: undefined }).flatMap(combinationsIn);
}

function aggregateOf(part: Expression): string | undefined {
  return part.kind === "call" && isAggregate(part.function) ? part.function : undefined;
}

/** True if the series are only added, subtracted and scaled. A constant term would count once in every row. */
export function isAdditive(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  const { function: name, inputs } = expression;
  if (name === "sum" || name === "+" || name === "-") return inputs.every(isAdditive);
  const [left, right] = inputs as [Expression, Expression];
  if (name === "*" && left.kind === "constant") return isAdditive(right);
  return (name === "*" || name === "/") && right.kind === "constant" && isAdditive(left);
}
