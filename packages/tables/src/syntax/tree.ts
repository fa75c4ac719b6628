/* DuckDB's syntax tree, as `json_serialize_sql` returns it. Only the properties that the gateway uses are declared. */

interface Located {
  alias: string;
  /** An offset in bytes into the parsed text. */
  query_location?: number;
  query_location_length?: number;
}

/** DuckDB reads this path, rather than the separate names beside it. */
type Qualified = { qualified_name: { path: string[] } };
type Call = Qualified & { function_name: string; arguments: { name: string; expression: Expression }[] };
type Order = { expression: Expression; type: string; null_order: string };

interface Expressions {
  BETWEEN: { input: Expression; lower: Expression; upper: Expression };
  CASE: { case_checks: { when_expr: Expression; then_expr: Expression }[]; else_expr: Expression };
  CAST: { child: Expression; type_expr: Expression<"TYPE">; try_cast?: boolean };
  COLLATE: { child: Expression; collation: string };
  COLUMN_REF: { column_names: string[] };
  COMPARISON: { left: Expression; right: Expression };
  CONJUNCTION: { children: Expression[] };
  CONSTANT: { literal: { kind: "STRING" | "INTEGER" | "NUMERIC" | "BOOLEAN" | "NULL_LITERAL"; text: string } };
  FUNCTION: Call & {
    is_operator?: boolean;
    distinct?: boolean;
    export_state?: boolean;
    filter?: Expression | null;
    order_bys: Modifier;
  };
  LAMBDA: { syntax_type: string };
  OPERATOR: { children: Expression[] };
  PARAMETER: { identifier: string };
  POSITIONAL_REFERENCE: object;
  STAR: { relation_name: string };
  SUBQUERY: { subquery_type: string; subquery: Select; child: Expression | null; comparison_type: string };
  TYPE: Qualified & { type_name: string; children: Expression[] };
  WINDOW: Call & { partitions: Expression[]; orders: Order[] };
}

export type Expression<Class extends keyof Expressions = keyof Expressions> = {
  [C in Class]: Located & { class: C; type: string } & Expressions[C];
}[Class];

interface TableRefs {
  BASE_TABLE: Qualified & { catalog_name: string; schema_name: string; table_name: string };
  EMPTY: object;
  EXPRESSION_LIST: { values: Expression[][] };
  JOIN: { left: TableRef; right: TableRef; join_type: string; ref_type: string } & JoinCondition;
  PIVOT: { source: TableRef };
  SHOW_REF: object;
  SUBQUERY: { subquery: Select };
  TABLE_FUNCTION: { function: Expression<"FUNCTION"> };
}
type JoinCondition = { condition: Expression | null; using_columns: string[] };

export type TableRef<Type extends keyof TableRefs = keyof TableRefs> = {
  [T in Type]: Located & { type: T; sample: object | null; column_name_alias?: string[] } & TableRefs[T];
}[Type];

type Limit = { limit?: Expression | null; offset?: Expression | null; limit_type?: string };
type Modifier = Limit & { type: string; orders?: Order[]; distinct_on_targets?: Expression[] };
type Cte = { key: string; value: { query_node: QueryNode; aliases: string[] } };
type QueryBase = { modifiers: Modifier[]; cte_map: { map: Cte[] } };

export interface SelectNode extends QueryBase {
  type: "SELECT_NODE";
  select_list: Expression[];
  from_table: TableRef;
  where_clause: Expression | null;
  group_expressions: Expression[];
  group_sets: number[][];
  aggregate_handling: string;
  having: Expression | null;
  qualify: Expression | null;
  sample: object | null;
}

export type QueryNode =
  | SelectNode
  | (QueryBase & { type: "SET_OPERATION_NODE"; children: QueryNode[] })
  | (QueryBase & { type: "RECURSIVE_CTE_NODE"; cte_name: string; left: QueryNode; right: QueryNode });

export type Select = { node: QueryNode };

/** A callback may change its node, or return a replacement. A new expression gets the alias of the old one. */
interface Visitor {
  expression?: ((expression: Expression) => Expression | undefined) | ((expression: Expression) => void);
  table?: ((table: TableRef) => TableRef | undefined) | ((table: TableRef) => void);
  query?(query: QueryNode): void;
  skipsSubqueries?: boolean;
}

/** Visits all nodes, children first, and rewrites the tree in place. Returns the root or its replacement. */
export function walk<T>(root: T, visitor: Visitor): T {
  if (typeof root !== "object" || root === null || (visitor.skipsSubqueries && "cte_map" in root)) return root;
  for (const key in root) root[key] = walk(root[key], visitor);
  const node: unknown = root;
  if ("class" in root) {
    const replacement = visitor.expression?.(node as Expression);
    return replacement ? ({ ...replacement, alias: (node as Expression).alias } as T) : root;
  }
  if ("cte_map" in root) visitor.query?.(node as QueryNode);
  else if ("sample" in root) return (visitor.table?.(node as TableRef) ?? root) as T;
  return root;
}

export function argumentsOf(call: Call): Expression[] {
  return call.arguments.map((argument) => argument.expression);
}

export function constant(value: string | number | bigint): Expression {
  const kind = typeof value === "string" ? "STRING" : Number.isInteger(Number(value)) ? "INTEGER" : "NUMERIC";
  return { class: "CONSTANT", type: "VALUE_CONSTANT", alias: "", literal: { kind, text: String(value) } };
}

export const NULL = { ...constant(""), literal: { kind: "NULL_LITERAL", text: "" } } as Expression;

export function column(...names: string[]): Expression {
  return { class: "COLUMN_REF", type: "COLUMN_REF", alias: "", column_names: names };
}

/** Calls a function, or an operator such as `+`. */
export function call(name: string, ...operands: Expression[]): Expression<"FUNCTION"> {
  return {
    class: "FUNCTION",
    type: "FUNCTION",
    alias: "",
    function_name: name,
    qualified_name: { path: [name] },
    is_operator: !/^\w/.test(name),
    order_bys: { type: "ORDER_MODIFIER", orders: [] },
    arguments: operands.map((operand) => ({ name: "", expression: { ...operand, alias: "" } })),
  };
}

export function cast(operand: Expression, typeName: string): Expression<"CAST"> {
  const name = { type_name: typeName, qualified_name: { path: [typeName] } };
  const type: Expression<"TYPE"> = { class: "TYPE", type: "TYPE", alias: "", children: [], ...name };
  return { class: "CAST", type: "OPERATOR_CAST", alias: "", child: { ...operand, alias: "" }, type_expr: type };
}
