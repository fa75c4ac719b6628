/* Decides whether a query block gives the same result if one table's rows are merged for each device and window. */

import { argumentsOf, type Expression, type SelectNode, type TableRef, walk } from "../syntax/tree.ts";
import { allExpressions, castType, childrenOf, functionName, isPerRow, isStable } from "./expressions.ts";
import { clausesOf, isPlainJoin, itemName, itemsOf, joinsOf, type Origin, type Scope, sameName } from "./scope.ts";
import type { WindowChoice } from "./windows.ts";

const AGGREGATES = new Set(["count_star", "count", "sum", "avg", "min", "max"]);
const NUMBER_TYPES = new Set(["int4", "int8", "float4", "float8"]);

/** Its message says why the aggregates of a block are not pushed down. */
export class NotPushed extends Error {}

/** The calls to replace, each with the field that it reads. A count of rows has none. */
export type AggregateCalls = Map<Expression, Origin | undefined>;

/** What a block needs of a table. */
export interface Needs {
  /** Undefined if the latest rows are enough. */
  readonly calls: AggregateCalls | undefined;
  readonly isLatest: boolean;
}

export function mergesRows(block: SelectNode): boolean {
  return isGrouped(block) || block.modifiers.some((modifier) => modifier.distinct_on_targets?.length === 0);
}

function isGrouped(block: SelectNode): boolean {
  return block.group_expressions.length > 0 || childrenOf(clausesOf(block)).some(hasAggregate);
}

function hasAggregate(expression: Expression): boolean {
  if (expression.class === "SUBQUERY") return false;
  return isAggregate(expression) || childrenOf(expression).some(hasAggregate);
}

function isAggregate(expression: Expression): boolean {
  const isLast =
    expression.class === "FUNCTION" && functionName(expression) === "last" && expression.arguments.length === 2;
  return isLast || AGGREGATES.has(functionName(expression));
}

export class AggregateAnalysis {
  readonly #scope: Scope;
  readonly #block: SelectNode;
  readonly #mention: TableRef;
  readonly #window: WindowChoice;
  readonly #calls: AggregateCalls = new Map();
  /** The aggregates that choose by the table's time: `min(time)`, `max(time)` and `last(value, time)`. */
  readonly #byTime = new Set<string>();

  constructor(scope: Scope, block: SelectNode, mention: TableRef, window: WindowChoice) {
    this.#scope = scope;
    this.#block = block;
    this.#mention = mention;
    this.#window = window;
  }

  /** Fails with `NotPushed`. */
  async run(): Promise<Needs> {
    const block = this.#block;
    await this.#checkFrom();
    // In ORDER BY, the name of an output column hides that of a table's column.
    const isOutput = (key: Expression): boolean =>
      key.class === "COLUMN_REF" &&
      key.column_names.length === 1 &&
      block.select_list.some((output) => sameName(output.alias, key.column_names.join()));
    const outputKeys = childrenOf(block.modifiers).filter(isOutput);
    for (const expression of childrenOf(clausesOf(block))) {
      if (!outputKeys.includes(expression)) await this.#check(expression);
    }
    const isLatest = this.#byTime.has("max") || this.#byTime.has("last");
    const needsPartials = !isLatest || this.#calls.size > 0 || this.#byTime.has("min");
    if (needsPartials && this.#byTime.has("last")) throw new NotPushed("last is combined with other aggregates");
    if (isLatest) this.#requireOneWindow();
    return { calls: needsPartials ? this.#calls : undefined, isLatest };
  }

  /** Checks that FROM and these expressions treat all rows of a device in the scan's range alike. Fails with `NotPushed`. */
  async checkPerDevice(expressions: readonly Expression[]): Promise<Needs> {
    await this.#checkFrom();
    for (const expression of expressions) await this.#check(expression);
    this.#requireOneWindow();
    return { calls: undefined, isLatest: true };
  }

  #requireOneWindow(): void {
    if (this.#window.result.windowUs !== 0n) throw new NotPushed("last values cannot be read for several time windows");
  }

  async #checkFrom(): Promise<void> {
    const block = this.#block;
    if (block.sample || this.#mention.sample || this.#mention.column_name_alias?.length) {
      throw new NotPushed("the table is sampled, or its columns are renamed");
    }
    for (const join of joinsOf(block.from_table)) await this.#checkJoin(join);
    for (const item of itemsOf(block.from_table)) this.#checkSubquery(item);
  }

  async #checkJoin(join: TableRef<"JOIN">): Promise<void> {
    if (join.condition) await this.#check(join.condition);
    if (!itemsOf(join).includes(this.#mention)) return;
    const allowed = itemsOf(join.left).includes(this.#mention) ? ["INNER", "LEFT", "SEMI", "ANTI"] : ["INNER", "RIGHT"];
    if (!isPlainJoin(join) || !allowed.includes(join.join_type)) {
      throw new NotPushed("this kind of join needs the table's rows");
    }
    for (const name of join.using_columns) this.#checkColumn([name]);
  }

  /** Checks the references that a subquery or a lateral item of FROM may have to the table. */
  #checkSubquery(root: object): void {
    const outer = new Set(allExpressions(root));
    const bind = (clauses: unknown, from: TableRef): void => {
      for (const part of allExpressions(clauses)) {
        if (part.class === "STAR" ? !part.relation_name : this.#scope.originOf(part, from)) outer.delete(part);
      }
    };
    walk(root, {
      query: (query) => (query.type === "SELECT_NODE" ? bind(clausesOf(query), query.from_table) : undefined),
      table: (table) => (table.type === "JOIN" ? bind(table.condition, table) : undefined),
    });
    for (const part of outer) {
      if (part.class === "COLUMN_REF") this.#checkColumn(part.column_names);
      if (part.class === "STAR") this.#checkColumn([part.relation_name]);
      if (part.class === "FUNCTION" && !functionName(part)) this.#checkColumn(part.qualified_name.path.slice(0, -1));
    }
  }

  #checkColumn(names: readonly string[]): void {
    const role = this.#scope.resolve(names.slice(-2), this.#mention)?.column.role;
    const name = names.at(-1) ?? "";
    if (role === "tag" || role === "device") return;
    if (role === "time") throw new NotPushed(`"${name}" is used outside constant bounds and buckets of whole seconds`);
    if (role || sameName(name, itemName(this.#mention))) {
      throw new NotPushed(`"${name}" is used other than as the argument of count, sum, avg, min or max`);
    }
  }

  /** Checks that the expression has one value for all rows of a device and window, apart from its aggregates. */
  async #check(expression: Expression): Promise<void> {
    if (await this.#window.fit(expression)) return;
    if (expression.class === "COLUMN_REF") return this.#checkColumn(expression.column_names);
    if (expression.class === "SUBQUERY") {
      // Elsewhere, an aggregate inside the subquery could belong to this block.
      if (!allExpressions(this.#block.where_clause).includes(expression))
        throw new NotPushed("a subquery is outside WHERE");
      this.#checkSubquery(expression.subquery);
      return expression.child ? this.#check(expression.child) : undefined;
    }
    const isRowWindow = expression.class === "WINDOW" && !isGrouped(this.#block);
    if (isRowWindow || ["STAR", "POSITIONAL_REFERENCE", "LAMBDA"].includes(expression.class)) {
      throw new NotPushed("an expression needs the table's rows");
    }
    if (expression.class === "FUNCTION") {
      const name = functionName(expression);
      if (isAggregate(expression)) return this.#checkAggregate(expression, name);
      // Aggregates cannot be nested, so a function around one runs after grouping.
      if (!isStable(expression) && !(name && hasAggregate(expression))) {
        throw new NotPushed(`the function ${expression.function_name} may need the table's rows`);
      }
    }
    for (const child of childrenOf(expression)) await this.#check(child);
  }

  async #checkAggregate(aggregate: Expression<"FUNCTION">, name: string): Promise<void> {
    const [operand, second] = argumentsOf(aggregate);
    if ((second && name !== "last") || aggregate.order_bys.orders?.length || aggregate.export_state) {
      throw new NotPushed(`${name} has more than a plain argument`);
    }
    if (aggregate.filter) await this.#check(aggregate.filter);
    const origin = operand && this.#originOfOperand(operand);
    const isField = origin?.column.role === "field";
    const isExtreme = name === "min" || name === "max";
    if (name === "last" || (isExtreme && origin?.column.role === "time")) return this.#checkByTime(aggregate, name);
    // These do not depend on how often a value occurs.
    if (operand && (aggregate.distinct || (isExtreme && !isField))) return this.#check(operand);
    const isLiteral = operand?.class === "CONSTANT" && operand.literal.kind !== "NULL_LITERAL";
    const countsRows = name === "count_star" || (name === "count" && (isLiteral || origin?.column.role === "time"));
    const readsField = isField && (isExtreme || name === "count" || NUMBER_TYPES.has(origin.column.type));
    if (!countsRows && !readsField) throw new NotPushed(`the argument of ${name} is not a field of this table`);
    this.#calls.set(aggregate, countsRows ? undefined : origin);
  }

  #checkByTime(aggregate: Expression<"FUNCTION">, name: string): void {
    const operands = argumentsOf(aggregate);
    const isByTime = this.#originOfOperand(operands.at(-1) as Expression)?.column.role === "time";
    if (!isByTime || !isPerRow(operands))
      throw new NotPushed("last takes other arguments than a value and this table's time");
    this.#byTime.add(name);
  }

  /** BI tools cast fields to the type that they already have. */
  #originOfOperand(operand: Expression): Origin | undefined {
    const inner = operand.class === "CAST" && castType(operand) === "double" ? operand.child : operand;
    const origin = this.#scope.originOf(inner, this.#mention);
    const isOurs = this.#scope.originOf(inner, this.#block.from_table)?.mention === this.#mention;
    return isOurs && (inner === operand || origin?.column.type === "float8") ? origin : undefined;
  }
}
