/* Decides which series a SELECT skips when the series of a path differ in type. */

import { hasCode } from "@ringtide/common";
import {
  type Expression,
  type Literal,
  resultTypeIfKnown,
  seriesIn,
  type TypedInput,
  type TypeName,
} from "@ringtide/sql";
import { commonType, DataType, SeriesType, typeName } from "@ringtide/tsfile";
import type { BoundSelect } from "../bound-select.ts";
import type { ResolvedSeries } from "../model.ts";
import { ignoresValues } from "../operators/common-type.ts";

/** A path as the statement writes it, and the expressions that contain it. */
export interface PathUse {
  readonly text: string;
  readonly expressions: Set<Expression>;
  isFiltered: boolean;
  /** True if a clause other than WHERE uses the path. */
  isSelected: boolean;
  /** True if the values of several devices go into one column. */
  sharesColumn: boolean;
}

/**
 * How to choose among types that each suit the expressions. A rule is tried if the query fails under the one before.
 *
 * - `columns`: where devices share a column, the kind of type with the most series wins. All numbers are one kind.
 * - `paths`: the same for all paths, as a comparison of two paths needs it.
 * - `numbers`: numbers win even as a minority, because an outer query may compute with them.
 * - `exact`: numeric types compete with each other too, as `percentile` by level needs it.
 */
export const TYPE_RULES = ["columns", "paths", "numbers", "exact"] as const;
export type TypeRule = (typeof TYPE_RULES)[number];

export function pathUsesOf(select: BoundSelect): readonly PathUse[] {
  const { items, where, having, groupByRows, orderBy = [], shape, partitionBy } = select;
  const combinesDevices = shape !== "columns" || partitionBy.length > 0;
  const uses = new Map<string, PathUse>();
  const usesIn = (expression: Expression): PathUse[] =>
    seriesIn(expression).flatMap(({ text, isTag }) => {
      if (isTag === true) return [];
      const use = uses.get(text) ?? {
        text,
        expressions: new Set(),
        isFiltered: false,
        isSelected: false,
        sharesColumn: false,
      };
      uses.set(text, use);
      use.expressions.add(expression);
      return use;
    });
  for (const use of conditionsIn(where).flatMap(usesIn)) use.isFiltered = true;
  const selected = [...items, ...orderBy].map(({ expression }) => expression);
  for (const expression of [...selected, ...conditionsIn(having), ...conditionsIn(groupByRows?.decider)])
    for (const use of usesIn(expression)) {
      use.isSelected = true;
      use.sharesColumn ||= combinesDevices && readsValues(expression);
    }
  return Array.from(uses.values());
}

function conditionsIn(condition: Expression | undefined): readonly Expression[] {
  if (condition === undefined) return [];
  const isJoined = condition.kind === "call" && (condition.function === "and" || condition.function === "or");
  return isJoined ? condition.inputs.flatMap(conditionsIn) : [condition];
}

function readsValues(expression: Expression): boolean {
  if (expression.kind !== "call") return expression.kind === "series";
  const { function: name, inputs } = expression;
  return !(ignoresValues(name) && inputs[0]?.kind === "series") && inputs.some(readsValues);
}

/** True if the expression can be computed when the path `text` has this type, as far as that alone decides it. */
export function suits(expression: Expression, text: string, type: SeriesType): boolean {
  const name = typeName(type);
  if (seriesIn(expression).some((path) => path.text === text && path.types?.includes(name) === false)) return false;
  try {
    typeOf(expression, text, name);
    return true;
  } catch (error) {
    if (!isTypeError(error)) throw error;
    return false;
  }
}

/** Type errors have no code of their own, so this is also true for some other errors. */
export function isTypeError(error: unknown): boolean {
  return hasCode(error, "SQL_SEMANTIC", "TYPE_MISMATCH");
}

const CONSTANT_TYPES: Readonly<Record<Literal["kind"] | "ticks" | "now", TypeName | undefined>> = {
  boolean: "BOOLEAN",
  integer: "INT64",
  decimal: "DOUBLE",
  text: "TEXT",
  blob: "BLOB",
  null: undefined,
  ticks: "INT64",
  now: "INT64",
};

function typeOf(expression: Expression, text: string, type: TypeName): TypeName | undefined {
  switch (expression.kind) {
    case "time":
      return "INT64";
    case "constant": {
      const { value } = expression;
      // An INT64 series can be compared with a date in quotes.
      const isTime = value.kind === "text" && value.ticks !== undefined && type === "INT64";
      return isTime ? undefined : CONSTANT_TYPES[value.kind];
    }
    case "series":
      if (expression.path.isTag === true) return "TEXT";
      return expression.path.text === text ? type : undefined;
    case "call": {
      const inputs = expression.inputs.map((input): TypedInput<TypeName | undefined> => {
        return { type: typeOf(input, text, type), name: text, isConstant: input.kind === "constant" };
      });
      return resultTypeIfKnown(expression.function, inputs, expression.parameters);
    }
  }
}

/** Breaks a tie between kinds with equally many series. Other types follow in the order of their codes. */
const PRECEDENCE: readonly SeriesType[] = [DataType.DOUBLE, DataType.TEXT, SeriesType.STRING];

/**
 * Returns the series of one measurement that give way to those of another type. Series for which `isUnwanted` holds do
 * not count.
 */
export function minorityOf(
  series: readonly ResolvedSeries[],
  rule: TypeRule,
  isUnwanted: (series: ResolvedSeries) => boolean,
): readonly ResolvedSeries[] {
  const kinds = Map.groupBy(series, ({ type }) =>
    rule === "exact" ? type : (commonType(type, DataType.DOUBLE) ?? type),
  );
  const ranked = Array.from(kinds, ([type, members]) => ({
    members,
    count: rule === "numbers" ? 0 : countOf(members.filter((one) => !isUnwanted(one))),
    rank: PRECEDENCE.includes(type) ? PRECEDENCE.indexOf(type) : PRECEDENCE.length + type,
  }));
  ranked.sort((a, b) => b.count - a.count || a.rank - b.rank);
  return ranked.slice(1).flatMap(({ members }) => members);
}

/** Returns how many series the entries of `countTypes` stand for. */
export function countOf(series: readonly ResolvedSeries[]): number {
  return series.reduce((sum, { number = 1 }) => sum + number, 0);
}
