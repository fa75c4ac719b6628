/*
 * Translates CREATE ALERT into a SELECT, which computes the comparisons and their aggregates. AND, OR and NOT stay
 * outside of it, because they must tell a measurement that a device lacks from one that has no points.
 */
import { columnOfConstant } from "@ringtide/query";
import {
  aggregatesLocf,
  type Call,
  type CreateAlertStatement,
  callOf,
  callsIn,
  type Expression,
  entryOf,
  isAggregate,
  NOWHERE,
  type PathText,
  PLAIN_SELECT,
  type SelectStatement,
  seriesIn,
  silentMeasurement,
} from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";

export interface Aggregate {
  /** As the statement spells it. */
  readonly name: string;
  readonly expression: Call;
  readonly column: number;
  readonly isCount: boolean;
}

export interface Comparison {
  readonly kind: "comparison";
  readonly isNegated: boolean;
  /** Undefined for SILENT(*). */
  readonly column: number | undefined;
  readonly aggregates: readonly Aggregate[];
  /** True if it has the constant NaN, and so decides for itself what such a value means. */
  readonly namesNaN: boolean;
  /** A bit for each of the rule's `measurements` that it reads. */
  readonly measurementMask: number;
}

/** A test of the time of the run, such as `hour(now()) < 6`. It is the same for all instances. */
export interface TimeTest {
  readonly kind: "time";
  readonly isNegated: boolean;
  readonly expression: Expression;
}

export function holdsAt({ expression, isNegated }: TimeTest, now: bigint): boolean {
  return valueAt(columnOfConstant(expression, now), 0) === !isNegated;
}

/** NOT is pushed down to the comparisons. */
export type Condition =
  | Comparison
  | TimeTest
  | { readonly kind: "and" | "or"; readonly operands: readonly Condition[] };

export class Rule {
  readonly statement: CreateAlertStatement;
  /** The paths of ON, and the reference series. */
  readonly readPaths: readonly string[];
  /** The paths of ON that were added to follow default retention policies. */
  readonly followedPaths: readonly string[];
  /** Includes `*` if the rule has SILENT(*). */
  readonly measurements: readonly string[];
  /** A device or tag set is an instance if it has one of these measurements. */
  readonly whenMask: number;
  readonly when: Condition;
  readonly until: Condition | undefined;
  /** True if WHEN cannot hold without a SILENT. */
  readonly isOnlySilence: boolean;
  readonly aggregates: Aggregate[] = [];
  readonly comparisons: Comparison[] = [];
  readonly timeTests: TimeTest[] = [];
  /** The columns of the SELECT. SILENT(*) has none, but a query of its own. */
  readonly columns: Expression[] = [];
  /** For each measurement, a column that is null if a device lacks it. Undefined where no device can lack it. */
  readonly countColumns: readonly (number | undefined)[];
  readonly #sql: string;
  readonly #valueNames: Readonly<Record<string, string>>;

  /** `sql` is the text that the statement was parsed from. `valueNames` renames aggregates. */
  constructor(
    statement: CreateAlertStatement,
    sql: string,
    valueNames: Readonly<Record<string, string>> = {},
    followedPaths: readonly string[] = [],
  ) {
    const { when, until, tagKeys } = statement;
    this.statement = statement;
    this.followedPaths = followedPaths;
    this.#sql = sql;
    this.#valueNames = valueNames;
    const series = [when, until].flatMap(seriesIn);
    this.readPaths = [...statement.paths, ...series.filter(({ isReference }) => isReference)].map(({ text }) => text);
    this.measurements = [...new Set(series.filter(({ isReference }) => !isReference).map(({ text }) => text))];
    this.whenMask = this.#maskOf(when);
    this.when = this.#addCondition(when, false);
    this.until = until && this.#addCondition(until, false);
    this.isOnlySilence = needsSilence(when);
    const needsCounts = tagKeys === undefined && this.measurements.filter((name) => name !== "*").length > 1;
    this.countColumns = this.measurements.map((name) =>
      needsCounts && name !== "*" ? this.#addColumn(callOf("count", [seriesNamed(name)])) : undefined,
    );
    // With `duration`, no other aggregate of the rule can restrict those of `locf` to the rows with points.
    const [held] = this.columns.flatMap(callsIn).filter(aggregatesLocf).flatMap(seriesIn);
    if (held !== undefined) this.#addColumn(callOf("duration", [seriesNamed(held.text)]));
  }

  /** Returns the rule with other clauses. */
  with(clauses: Partial<CreateAlertStatement>): Rule {
    return new Rule({ ...this.statement, ...clauses }, this.#sql, this.#valueNames, this.followedPaths);
  }

  /** Returns the rule that also watches these paths in default retention policies. */
  following(followedPaths: readonly string[]): Rule {
    const paths = [...this.statement.paths, ...followedPaths.map(pathOf)];
    return new Rule({ ...this.statement, paths }, this.#sql, this.#valueNames, followedPaths);
  }

  /** Returns a query over the window of the run at this time. */
  selectAt(at: bigint, columns: readonly Expression[]): SelectStatement {
    const { paths, tagCondition, tagKeys, overTicks } = this.statement;
    return {
      ...PLAIN_SELECT,
      items: columns.map((expression) => ({ expression, alias: undefined })),
      from: paths,
      where: timeRange(at - overTicks, at),
      ...(tagCondition && { tagCondition }),
      alignByDevice: tagKeys === undefined,
      ...(tagKeys && { alignByTags: { keys: tagKeys } }),
    };
  }

  #addCondition(expression: Expression, isNegated: boolean): Condition {
    const { function: name, inputs } = expression as Call;
    if (name === "not") return this.#addCondition(inputs[0] as Expression, !isNegated);
    if (name === "and" || name === "or") {
      const kind = (name === "and") === isNegated ? "or" : "and";
      return { kind, operands: inputs.map((input) => this.#addCondition(input, isNegated)) };
    }
    if (seriesIn(expression).length === 0) {
      const test: TimeTest = { kind: "time", isNegated, expression };
      this.timeTests.push(test);
      return test;
    }
    const measurementMask = this.#maskOf(expression);
    if (silentMeasurement(expression) === "*")
      return { kind: "comparison", isNegated, column: undefined, aggregates: [], namesNaN: false, measurementMask };
    const aggregates: Aggregate[] = [];
    const value = mapAggregates(expression, (call) => {
      const aggregate = this.#addAggregate(call);
      aggregates.push(aggregate);
      return aggregate.expression;
    });
    // The comparison makes the query check that the series in `WHEN last_value(open)` is BOOLEAN.
    const test = entryOf(name).result === "BOOLEAN" ? value : callOf("=", [value, TRUE]);
    const column = this.#addColumn(test);
    const namesNaN = callsIn(test).some(({ inputs }) => inputs.some(isNaNConstant));
    const comparison: Comparison = { kind: "comparison", isNegated, column, aggregates, namesNaN, measurementMask };
    this.comparisons.push(comparison);
    return comparison;
  }

  #addAggregate(call: Call): Aggregate {
    const { place } = call;
    // Only the count of SILENT has no place in the text.
    const text = place
      ? this.#sql.slice(place.offset, place.offset + place.length)
      : `count(${seriesIn(call)[0]?.text})`;
    const name = this.#valueNames[text] ?? text;
    let aggregate = this.aggregates.find((known) => known.name === name && known.expression.function === call.function);
    if (aggregate === undefined) {
      aggregate = { name, expression: call, column: this.#addColumn(call), isCount: isCount(call) };
      this.aggregates.push(aggregate);
    }
    return aggregate;
  }

  #addColumn(expression: Expression): number {
    return this.columns.push(expression) - 1;
  }

  #maskOf(expression: Expression): number {
    return seriesIn(expression)
      .filter(({ isReference }) => !isReference)
      .reduce((mask, { text }) => mask | (1 << this.measurements.indexOf(text)), 0);
  }
}

export const COUNT_ALL: Expression = callOf("count", [seriesNamed("*")]);

const TRUE: Expression = { kind: "constant", value: { kind: "boolean", value: true } };

export function pathOf(text: string): PathText {
  return { text, place: NOWHERE };
}

export function seriesNamed(text: string): Expression {
  return { kind: "series", path: pathOf(text) };
}

export function timeBound(comparison: ">" | "<=", value: bigint): Expression {
  return callOf(comparison, [{ kind: "time" }, { kind: "constant", value: { kind: "ticks", value } }]);
}

/** Returns the condition for `(after, upTo]`. */
export function timeRange(after: bigint, upTo: bigint): Expression {
  return callOf("and", [timeBound(">", after), timeBound("<=", upTo)]);
}

function isNaNConstant(expression: Expression): boolean {
  return expression.kind === "constant" && expression.value.kind === "decimal" && Number.isNaN(expression.value.value);
}

function isCount(aggregate: Call): boolean {
  return aggregate.function.startsWith("count");
}

function needsSilence(condition: Expression): boolean {
  if (condition.kind === "call" && condition.function === "and") return condition.inputs.some(needsSilence);
  if (condition.kind === "call" && condition.function === "or") return condition.inputs.every(needsSilence);
  return silentMeasurement(condition) !== undefined;
}

export function mapAggregates(expression: Expression, map: (aggregate: Call) => Expression): Expression {
  if (expression.kind !== "call") return expression;
  if (isAggregate(expression.function)) return map(expression);
  return { ...expression, inputs: expression.inputs.map((input) => mapAggregates(input, map)) };
}

/** Replaces each aggregate with its value for an empty window. Without a row, OVER has no value. */
export function withoutPoints(expression: Expression): Expression {
  if (expression.kind !== "call") return expression;
  if (isAggregate(expression.function) || expression.function === "over")
    return { kind: "constant", value: isCount(expression) ? { kind: "integer", value: 0n } : { kind: "null" } };
  return { ...expression, inputs: expression.inputs.map(withoutPoints) };
}
