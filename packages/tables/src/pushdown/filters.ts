/*
 * Derives the time range and the devices that each scan needs. Every derived condition rejects NULL, so it also holds
 * below an outer join: the rows that the join adds for pruned ones are rejected as well.
 */

import type { DeviceFilter, Scan, TimeRange } from "../base/tables.ts";
import { argumentsOf, type Expression, type TableRef } from "../syntax/tree.ts";
import { type Comparison, type Constants, castType, comparisonsOf, functionName } from "./expressions.ts";
import { isAsofJoin, isPlainJoin, type Origin, type Scope } from "./scope.ts";
import { DAY_US, rangeOf, UNITS_US } from "./times.ts";

type Pruning = Pick<Scan, "range" | "filters">;

/** Holds for each of `origins`, which are columns with equal values. */
type Test = { kind: "test"; origins: Origin[]; range: TimeRange; values?: string[] };
type Condition = Test | { kind: "and" | "or"; operands: Condition[] };
type Equality = readonly [Origin | undefined, Origin | undefined];

export const NO_PRUNING: Pruning = { range: {}, filters: [] };
const ALWAYS: Condition = { kind: "and", operands: [] };

/** More than a conversion to a date or to another time zone can move a time and the constant beside it. */
const CONVERSION_MARGIN_US = 3n * DAY_US;

export class FilterAnalysis {
  readonly #scope: Scope;
  readonly #constants: Constants;
  readonly #found = new Map<TableRef, Pruning>();

  constructor(scope: Scope, constants: Constants) {
    this.#scope = scope;
    this.#constants = constants;
  }

  async run(): Promise<ReadonlyMap<TableRef, Pruning>> {
    for (const { where_clause: where, from_table: from, sample } of this.#scope.blocks) {
      if (sample) continue;
      await this.#push(extend(await this.#condition(where, from), this.#equalities(where, from, from)), from);
    }
    return this.#found;
  }

  async #push(condition: Condition, from: TableRef): Promise<void> {
    if (from.type !== "JOIN") {
      const origins = originsIn(condition).filter((origin) => origin.item === from);
      for (const mention of new Set(origins.map((origin) => origin.mention))) {
        const known = this.#found.get(mention) ?? NO_PRUNING;
        this.#found.set(mention, combine("and", [known, pruningOf(condition, mention)]));
      }
      return;
    }
    if (!isPlainJoin(from) && !isAsofJoin(from)) return;
    const equalities = this.#equalities(from.condition, from.left, from.right);
    // The last column of ASOF JOIN ... USING is an inequality.
    for (const name of isAsofJoin(from) ? from.using_columns.slice(0, -1) : from.using_columns) {
      equalities.push([this.#scope.resolve([name], from.left), this.#scope.resolve([name], from.right)]);
    }
    const on = await this.#condition(from.condition, from);
    const matched = extend({ kind: "and", operands: [condition, on] }, equalities);
    await this.#push(["INNER", "SEMI", "RIGHT"].includes(from.join_type) ? matched : condition, from.left);
    await this.#push(["INNER", "SEMI", "LEFT"].includes(from.join_type) ? matched : condition, from.right);
  }

  #equalities(expression: Expression | null, left: TableRef, right: TableRef): Equality[] {
    if (expression?.class === "CONJUNCTION" && expression.type === "CONJUNCTION_AND") {
      return expression.children.flatMap((child) => this.#equalities(child, left, right));
    }
    if (expression?.class !== "COMPARISON" || expression.type !== "COMPARE_EQUAL") return [];
    return [
      [this.#scope.originOf(expression.left, left), this.#scope.originOf(expression.right, right)],
      [this.#scope.originOf(expression.right, left), this.#scope.originOf(expression.left, right)],
    ];
  }

  /** A condition that holds whenever the expression is true. */
  async #condition(expression: Expression | null, from: TableRef): Promise<Condition> {
    if (!expression) return ALWAYS;
    const operands: Condition[] = [];
    if (expression.class === "CONJUNCTION") {
      for (const child of expression.children) operands.push(await this.#condition(child, from));
      return { kind: expression.type === "CONJUNCTION_AND" ? "and" : "or", operands };
    }
    if (expression.class === "OPERATOR" && expression.type === "COMPARE_IN") {
      const [subject, ...values] = expression.children as [Expression, ...Expression[]];
      for (const value of values) operands.push(await this.#test({ subject, operator: "=", value }, from));
      return { kind: "or", operands };
    }
    for (const comparison of comparisonsOf(expression)) operands.push(await this.#test(comparison, from));
    return { kind: "and", operands };
  }

  async #test({ subject, operator, value }: Comparison, from: TableRef): Promise<Condition> {
    const direct = this.#scope.originOf(subject, from);
    if (direct?.column.type === "text" && operator === "=") {
      const text = await this.#constants.text(value);
      return text === undefined ? ALWAYS : { kind: "test", origins: [direct], range: {}, values: [text] };
    }
    const [inner, marginUs] = await this.#withoutRounding(subject);
    const origin = this.#scope.originOf(inner, from);
    const timeUs = origin?.column.type === "timestamptz" ? await this.#constants.timeUs(value) : undefined;
    if (!origin || timeUs === undefined) return ALWAYS;
    return { kind: "test", origins: [origin], range: rangeOf(operator, timeUs, marginUs) };
  }

  /** Removes conversions and truncations of a time, and returns how far they can move it. */
  async #withoutRounding(expression: Expression, marginUs = 0n): Promise<[Expression, bigint]> {
    const widerUs = marginUs + CONVERSION_MARGIN_US;
    if (expression.class === "CAST" && ["date", "timestamp", "timestamptz"].includes(castType(expression))) {
      return this.#withoutRounding(expression.child, widerUs);
    }
    const [first, second] = expression.class === "FUNCTION" ? argumentsOf(expression) : [];
    const name = functionName(expression);
    if (first && name === "date") return this.#withoutRounding(first, widerUs);
    if (second && name === "timezone") return this.#withoutRounding(second, widerUs);
    const unit = first && name === "date_trunc" ? await this.#constants.text(first) : undefined;
    const unitUs = UNITS_US.get(unit?.toLowerCase() ?? "");
    return second && unitUs ? this.#withoutRounding(second, widerUs + unitUs) : [expression, marginUs];
  }
}

function originsIn(condition: Condition): Origin[] {
  return condition.kind === "test" ? condition.origins : condition.operands.flatMap(originsIn);
}

/** Applies each test also to the columns that equal its own. */
function extend(condition: Condition, equalities: readonly Equality[]): Condition {
  if (condition.kind !== "test") {
    return { kind: condition.kind, operands: condition.operands.map((operand) => extend(operand, equalities)) };
  }
  const origins = [...condition.origins];
  const has = (origin: Origin): boolean =>
    origins.some((o) => o.mention === origin.mention && o.index === origin.index);
  for (const [a, b] of equalities) {
    if (a && b && a.column.type === b.column.type && has(a) !== has(b)) origins.push(has(a) ? b : a);
  }
  return { ...condition, origins };
}

function pruningOf(condition: Condition, mention: TableRef): Pruning {
  if (condition.kind !== "test") {
    const parts = condition.operands.map((operand) => pruningOf(operand, mention));
    return combine(condition.kind, parts);
  }
  const { origins, range, values } = condition;
  const origin = origins.find((other) => other.mention === mention && other.column.role !== "field");
  return origin ? { range, filters: values ? [{ column: origin.index, values }] : [] } : NO_PRUNING;
}

function combine(kind: "and" | "or", parts: readonly Pruning[]): Pruning {
  // One unrestricted alternative makes a disjunction unrestricted.
  const known = <T>(all: (T | undefined)[]): T[] =>
    kind === "or" && all.includes(undefined) ? [] : all.filter((one) => one !== undefined);
  const ascending = (a: bigint, b: bigint): number => Number(a - b);
  const starts = known(parts.map((part) => part.range.fromUs)).sort(ascending);
  const ends = known(parts.map((part) => part.range.toUs)).sort(ascending);
  const range = { fromUs: starts.at(kind === "and" ? -1 : 0), toUs: ends.at(kind === "and" ? 0 : -1) };
  const filters = parts.flatMap((part) => part.filters);
  if (kind === "and") return { range, filters };
  const unions = Array.from(new Set(filters.map(({ column }) => column)), (column): DeviceFilter => {
    const lists = known(parts.map((part) => part.filters.find((filter) => filter.column === column)?.values));
    return { column, values: lists.flat() };
  });
  return { range, filters: unions.filter(({ values }) => values.length > 0) };
}
