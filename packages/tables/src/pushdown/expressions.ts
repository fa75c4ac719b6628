/* Classifies expressions, and evaluates the constant ones. */

import { call, cast, type Expression, walk } from "../syntax/tree.ts";

/** Evaluates expressions of type VARCHAR in the statement's transaction, so that `now()` is the same. */
export type Evaluate = (expressions: Expression[]) => Promise<readonly (string | null)[]>;

/** The tree does not tell these from aggregates or volatile functions, so any other function prevents pushdown. */
const STABLE_FUNCTIONS = new Set(
  `now transaction_timestamp statement_timestamp get_current_timestamp today current_date timezone date_trunc date_part
  date_bin time_bucket date date_add epoch epoch_ms epoch_us to_timestamp to_date to_char strftime strptime make_date
  make_timestamp make_timestamptz make_interval to_years to_months to_weeks to_days to_hours to_minutes to_seconds
  to_milliseconds abs floor ceil ceiling round trunc mod power greatest least nullif lower upper initcap length concat
  concat_ws left right substr substring trim ltrim rtrim btrim lpad rpad replace split_part position strpos starts_with
  contains like_escape ilike_escape not_like_escape not_ilike_escape regexp_matches regexp_full_match regexp_replace
  regexp_extract list_value row printf round_even _to_char _format_number _match _float_text _numeric_text _elapsed`.split(
    /\s+/,
  ),
);
const FUNCTION_SCHEMAS = new Set(["main", "pg", "pg_catalog"]);
const ROW_CLASSES = new Set(["COLLATE", "LAMBDA", "PARAMETER", "POSITIONAL_REFERENCE", "STAR", "SUBQUERY", "WINDOW"]);
const TIME_TYPES = new Set(["TIMESTAMP WITH TIME ZONE", "TIMESTAMP", "DATE", "VARCHAR"]);

/** DuckDB parses these as columns. */
export const CLOCK_KEYWORD = /^(current_timestamp|current_date|localtimestamp)$/i;

/** Empty for `x.f()`, which passes the column `x` without a node for it. */
export function functionName(expression: Expression): string {
  if (expression.class !== "FUNCTION") return "";
  const isPlain = expression.qualified_name.path.slice(0, -1).every((name) => FUNCTION_SCHEMAS.has(name));
  return isPlain ? expression.function_name.toLowerCase() : "";
}

export function castType(expression: Expression<"CAST">): string {
  // A precision, as in timestamp(0), rounds the value.
  if (expression.type_expr.children.length > 0) return "";
  return expression.type_expr.type_name.toLowerCase().replace(" with time zone", "tz");
}

export function isStable(expression: Expression<"FUNCTION">): boolean {
  return /^\W/.test(expression.function_name) || STABLE_FUNCTIONS.has(functionName(expression));
}

function isConstant(root: Expression): boolean {
  return allExpressions(root).every((expression) => {
    if (expression.class === "COLUMN_REF") return CLOCK_KEYWORD.test(expression.column_names.join("."));
    return expression.class === "FUNCTION" ? isStable(expression) : !ROW_CLASSES.has(expression.class);
  });
}

/** Whether the expressions have one value for each row, regardless of the other rows. */
export function isPerRow(root: unknown): boolean {
  return allExpressions(root).every((part) => (part.class === "FUNCTION" ? isStable(part) : part.class !== "WINDOW"));
}

export function allExpressions(root: unknown): Expression[] {
  const found: Expression[] = [];
  walk(root, { expression: (expression) => void found.push(expression) });
  return found;
}

/** The outermost expressions below a node. */
export function childrenOf(node: object): Expression[] {
  return Object.values(node).flatMap((value: unknown) => {
    if (typeof value !== "object" || value === null) return [];
    return "class" in value ? [value as Expression] : childrenOf(value);
  });
}

export interface Comparison {
  readonly subject: Expression;
  readonly operator: "<" | "<=" | "=" | ">=" | ">";
  readonly value: Expression;
}

/** Each operator, and its mirror image. */
const OPERATORS: Record<string, [Comparison["operator"], Comparison["operator"]]> = {
  COMPARE_LESSTHAN: ["<", ">"],
  COMPARE_LESSTHANOREQUALTO: ["<=", ">="],
  COMPARE_EQUAL: ["=", "="],
  COMPARE_GREATERTHANOREQUALTO: [">=", "<="],
  COMPARE_GREATERTHAN: [">", "<"],
};

/** The comparisons with constants whose conjunction the expression is, or none. */
export function comparisonsOf(expression: Expression): Comparison[] {
  if (expression.class === "BETWEEN" && isConstant(expression.lower) && isConstant(expression.upper)) {
    return [
      { subject: expression.input, operator: ">=", value: expression.lower },
      { subject: expression.input, operator: "<=", value: expression.upper },
    ];
  }
  const operators = OPERATORS[expression.type];
  if (expression.class !== "COMPARISON" || !operators) return [];
  const { left, right } = expression;
  if (isConstant(right)) return [{ subject: left, operator: operators[0], value: right }];
  return isConstant(left) ? [{ subject: right, operator: operators[1], value: left }] : [];
}

/** Each method returns undefined for NULL, for another type, and for an expression that is not constant. */
export class Constants {
  readonly #evaluate: Evaluate;
  readonly #times = new Map<Expression, bigint | undefined>();

  constructor(evaluate: Evaluate) {
    this.#evaluate = evaluate;
  }

  async text(expression: Expression): Promise<string | undefined> {
    const isTextCast = expression.class === "CAST" && ["varchar", "text"].includes(castType(expression));
    const inner = isTextCast ? expression.child : expression;
    if (inner.class === "CONSTANT" && inner.literal.kind === "STRING") return inner.literal.text;
    const [type, value] = await this.#typeAndValue(expression, expression);
    return type === "VARCHAR" ? (value ?? undefined) : undefined;
  }

  async integer(expression: Expression): Promise<bigint | undefined> {
    const [type, value] = await this.#typeAndValue(expression, expression);
    return type !== "FLOAT" && /^\d{1,12}(\.0*)?$/.test(value ?? "") ? BigInt(Number(value)) : undefined;
  }

  async timeUs(expression: Expression): Promise<bigint | undefined> {
    if (!this.#times.has(expression)) this.#times.set(expression, await this.microseconds(expression, "TIMESTAMPTZ"));
    return this.#times.get(expression);
  }

  async microseconds(
    expression: Expression,
    as: "TIMESTAMPTZ" | "TIMESTAMP" | "INTERVAL",
  ): Promise<bigint | undefined> {
    const converted = call("epoch_us", { ...cast(expression, as), try_cast: true });
    const [type, value] = await this.#typeAndValue(expression, converted);
    return value && (type === as || TIME_TYPES.has(type ?? "")) ? BigInt(value) : undefined;
  }

  async #typeAndValue(expression: Expression, value: Expression): ReturnType<Evaluate> {
    return isConstant(expression) ? this.#evaluate([call("typeof", expression), cast(value, "VARCHAR")]) : [];
  }
}
