import { later } from "@ringtide/query";
import { type Call, type Expression, entryOf, isAggregate, type SelectStatement, seriesIn } from "@ringtide/sql";
import type { Dialect } from "../dialects/dialect.ts";

/** Columns whose last value before a row decides what the query gives for that row. */
export interface Dependence {
  /** The query that gives these columns, without a range. */
  readonly select: SelectStatement;
  /** Only for FILL(previous), which needs the value even if the column has none in the rows of the run. */
  readonly fill?: {
    /** How many ticks earlier the value may be. Undefined: any number. */
    readonly reach: bigint | undefined;
    /** The query finds the value by itself, in the windows before its range. */
    readonly isBuiltIn: boolean;
  };
}

/**
 * What a query needs from before its range, the last step of the query first: each column of the list is right once those
 * after it have their earlier value. Empty for a query that is not computed row after row.
 */
export function dependencesOf(query: SelectStatement, dialect: Dialect): readonly Dependence[] {
  const { having, withoutNull: _, orderBy: __, ...rest } = query;
  const items = query.items.map(({ expression }) => expression);
  const calls = [...items, ...(having === undefined ? [] : [having])].flatMap(callsIn);
  const isWhole = calls.some((call) => entryOf(call.function).kind === "choice") || query.groupByRows !== undefined;
  if (isWhole || hasNoTime(query) || query.limit !== undefined || query.offset > 0) return [];
  const plain = { ...rest, fill: [], descending: false };
  const judged = { ...plain, ...(having !== undefined && { having }) };
  const ofRows = { ...plain, groupBy: undefined, groupByLevels: undefined };
  const levels = (select: SelectStatement, expressions: readonly Expression[]) =>
    inputsByDepth(expressions).map((inputs) => ({ select: selecting(select, inputs) }));
  const aggregates = calls.filter((call) => isAggregate(call.function));
  const conditions = having === undefined ? [] : [having];
  // A HAVING that looks at other rows chooses the rows last. Any other does so before the items are computed.
  const judgesLast = conditions.flatMap(callsIn).some(looksBack);
  const neighbours = [
    ...(judgesLast ? levels(plain, [...items, ...conditions]) : levels(judged, items)),
    ...levels(
      ofRows,
      aggregates.flatMap(({ inputs }) => inputs),
    ),
  ];
  const reaches = query.fill.filter(({ method }) => method === "previous").map(({ before }) => before?.ticks);
  if (reaches.length === 0) return neighbours;
  const reach = reaches.every((one) => one !== undefined) ? reaches.reduce(later) : undefined;
  const looksOutside = query.groupBy !== undefined && dialect.answers.fillsFromOutside === "always";
  const fill = { reach, isBuiltIn: looksOutside && neighbours.length === 0 };
  return [{ select: selecting(judged, items), fill }, ...neighbours];
}

/** True for aggregates without windows, whose one row has the time 0. */
export function hasNoTime({ items, groupBy, groupByRows }: SelectStatement): boolean {
  const isAggregated = items.some(({ expression }) => callsIn(expression).some((call) => isAggregate(call.function)));
  return isAggregated && groupBy === undefined && groupByRows === undefined;
}

/** All calls in an expression, the outer ones first. */
export function callsIn(expression: Expression): readonly Call[] {
  return expression.kind === "call" ? [expression, ...expression.inputs.flatMap(callsIn)] : [];
}

export function selecting(select: SelectStatement, expressions: readonly Expression[]): SelectStatement {
  return { ...select, items: expressions.map((expression) => ({ expression, alias: undefined })) };
}

function looksBack(call: Call): boolean {
  return entryOf(call.function).kind === "neighbours";
}

/** The inputs of the outermost functions that look back, then those of the functions in these, and so on. */
function inputsByDepth(expressions: readonly Expression[]): readonly (readonly Expression[])[] {
  const inputsIn = (expression: Expression): readonly Expression[] => {
    if (expression.kind !== "call" || isAggregate(expression.function)) return [];
    return looksBack(expression) ? expression.inputs : expression.inputs.flatMap(inputsIn);
  };
  const inputs = expressions.flatMap(inputsIn).filter((input) => seriesIn(input).length > 0);
  return inputs.length === 0 ? [] : [inputs, ...inputsByDepth(inputs)];
}
