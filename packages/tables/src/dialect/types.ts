/* PostgreSQL's types of expressions, as far as rules depend on them. An unknown type is "". */
import { argumentsOf, type Expression } from "../syntax/tree.ts";
import { byName, textOf } from "./rules.ts";

/** A symbol survives the copying of a node, and is not sent to DuckDB. */
export const TYPE: unique symbol = Symbol("type");
export type Typed = Expression & { [TYPE]?: string };

/**
 * DuckDB holds a numeric as an exact DECIMAL or as a double. The double is a whole number, or the nearest one to
 * PostgreSQL's value, or may have accumulated rounding errors. Notices depend on this.
 */
export const NUMERIC = {
  exact: "numeric",
  whole: "numeric whole",
  nearest: "numeric nearest",
  inexact: "numeric inexact",
} as const;

const NUMBERS = ["int2", "int4", "int8", ...Object.values(NUMERIC), "float4", "float8"];
/** Operands of different types have the last one in common. */
const PRECEDENCE = ["text", "bool", ...NUMBERS, "interval", "date", "timestamp", "timestamptz"];
const FIELD_WITH_FRACTION = /^(epoch|julian|s|ms|millis)/i;

const TYPE_NAMES = new Map([
  ["smallint", "int2"],
  ["integer", "int4"],
  ["bigint", "int8"],
  ["decimal", "numeric"],
  ["float", "float4"],
  ["double", "float8"],
  ["boolean", "bool"],
  ["timestamp with time zone", "timestamptz"],
]);

/** The result type of each function, or how it follows from the operands. */
const RESULTS = byName<string | ((types: [string, ...string[]], operands: Expression[]) => string)>({
  "count count_star regr_count row_number rank dense_rank": "int8",
  "length char_length character_length bit_length array_length strpos position ntile width_bucket": "int4",
  "sin cos tan cot asin acos atan atan2 sinh cosh tanh asinh acosh atanh cbrt pi degrees radians random": "float8",
  "corr covar_pop covar_samp regr_slope regr_intercept regr_r2 regr_avgx regr_avgy": "float8",
  "regr_sxx regr_sxy regr_syy date_part percent_rank cume_dist": "float8",
  "now make_timestamptz to_timestamp transaction_timestamp": "timestamptz",
  "to_date make_date": "date",
  make_timestamp: "timestamp",
  "age make_interval to_years to_months to_weeks to_days to_hours to_minutes to_seconds to_milliseconds": "interval",
  "to_microseconds to_quarters to_decades to_centuries to_millennia": "interval",
  "~~ !~~ ~~* !~~* bool_and bool_or every regexp_matches starts_with": "bool",
  "string_to_array regexp_split_to_array array_append array_prepend array_cat": "[]",
  "min max abs @ nullif mode quantile_disc first last arg_min arg_max": ([type]) => type,
  "first_value last_value nth_value any_value": ([type]) => type,
  "greatest least": commonType,
  "lag lead": (types) => commonType(types.toSpliced(1, 1)),
  "+ * % mod": arithmeticType,
  "-": differenceType,
  "//": quotientType,
  sum: ([type]) => SUMS.get(type) ?? type.replace(NUMERIC.nearest, NUMERIC.inexact),
  "avg stddev stddev_pop stddev_samp variance var_pop var_samp": averageType,
  "round trunc floor ceil ceiling sign": roundedType,
  "sqrt exp ln log10 pow power ^": (types) => (isNumeric(commonType(types)) ? NUMERIC.inexact : "float8"),
  log: (types) => (types.length === 2 || isNumeric(types[0]) ? NUMERIC.inexact : "float8"),
  quantile_cont: ([type]) => (type === "interval" ? type : "float8"),
  "date_trunc date_bin time_bucket generate_series": (types) => commonType(types).replace("date", "timestamptz"),
  timezone: ([, type]) => (type === "timestamp" ? "timestamptz" : "timestamp"),
  "array_agg list_value": ([type]) => `${type}[]`,
  unnest: ([type]) => type.replace("[]", ""),
});
const SUMS = byName({ "int2 int4": "int8", int8: NUMERIC.exact, float4: "float8" });

export function typeOf(expression: Typed | undefined): string {
  return expression?.[TYPE] ?? "";
}

export function commonType(types: readonly string[]): string {
  return PRECEDENCE.findLast((type) => types.includes(type)) ?? types.find(Boolean) ?? "";
}

export function typeName(type: Expression<"TYPE">): string {
  const name = type.type_name.toLowerCase();
  return name === "list" ? `${typeName(type.children[0] as Expression<"TYPE">)}[]` : (TYPE_NAMES.get(name) ?? name);
}

export function isNumeric(type: string): boolean {
  return Object.values<string>(NUMERIC).includes(type);
}

export function isWhole(node: Expression): boolean {
  if (node.class === "CONSTANT") return Number.isInteger(Number(node.literal.text));
  if (node.class === "FUNCTION" && /^([-+*]|sum)$/.test(node.function_name)) return argumentsOf(node).every(isWhole);
  return /^int\d$/.test(typeOf(node)) || typeOf(node) === NUMERIC.whole;
}

/** The operands must already have their types. */
export function inferType(node: Expression, source: string): string {
  if (node.class === "CAST") return castType(node);
  if (node.class === "CONSTANT") {
    if (node.literal.kind === "INTEGER") return Math.abs(Number(node.literal.text)) < 2 ** 31 ? "int4" : "int8";
    return { STRING: "text", NUMERIC: "numeric", BOOLEAN: "bool", NULL_LITERAL: "" }[node.literal.kind];
  }
  if (node.class === "CASE") {
    return commonType([node.else_expr, ...node.case_checks.map((check) => check.then_expr)].map(typeOf));
  }
  if (node.class === "FUNCTION" || node.class === "WINDOW") return resultType(node, source);
  if (/^(COMPARE|CONJUNCTION|OPERATOR_(NOT|IS))/.test(node.type)) return "bool";
  if (node.class !== "OPERATOR") return "";
  if (node.type === "ARRAY_EXTRACT") return typeOf(node.children[0]).replace("[]", "");
  return commonType(node.children.map(typeOf)) + (node.type === "ARRAY_CONSTRUCTOR" ? "[]" : "");
}

function castType({ child, type_expr: target }: Expression<"CAST">): string {
  const type = typeName(target).replace("varchar", "text");
  if (type !== "numeric" || target.children.length > 0 || typeOf(child) === "int8") return type;
  if (isNumeric(typeOf(child))) return typeOf(child);
  return isWhole(child) ? NUMERIC.whole : NUMERIC.inexact;
}

function resultType(node: Expression<"FUNCTION" | "WINDOW">, source: string): string {
  const name = node.function_name;
  const withinGroup = "order_bys" in node && /^(quantile|mode)/.test(name) && node.order_bys.orders?.[0];
  const operands = withinGroup ? [withinGroup.expression] : argumentsOf(node);
  if (name === "date_part" && /^extract/i.test(source))
    return FIELD_WITH_FRACTION.test(textOf(operands[0]) ?? "") ? NUMERIC.nearest : NUMERIC.whole;
  const result = RESULTS.get(name) ?? "";
  const [first = "", ...rest] = operands.map(typeOf);
  return typeof result === "string" ? result : result([first, ...rest], operands);
}

function arithmeticType(types: string[], operands: Expression[]): string {
  const common = commonType(types);
  if (common === "float4" && types.some((type) => /int|numeric/.test(type))) return "float8";
  if (isNumeric(common) && common !== NUMERIC.exact && !operands.every(isWhole)) return NUMERIC.inexact;
  // The result of `whole * 1.0` has a trailing zero.
  if (common === NUMERIC.whole && types.includes(NUMERIC.exact)) return NUMERIC.nearest;
  return common === "date" && types.includes("interval") ? "timestamp" : common;
}

function differenceType(types: string[], operands: Expression[]): string {
  const type = arithmeticType(types, operands);
  const subtractsTimes = /^(date|time)/.test(type) && /^(date|time|text)/.test(types[1] ?? "");
  if (!subtractsTimes) return type;
  return type === "date" ? "int4" : "interval";
}

function quotientType(types: string[], operands: Expression[]): string {
  if (!isNumeric(commonType(types))) return arithmeticType(types, operands);
  return operands.every(isWhole) ? NUMERIC.nearest : NUMERIC.inexact;
}

function averageType([type = ""]: string[], operands: Expression[]): string {
  if (operands.every(isWhole)) return NUMERIC.nearest;
  return isNumeric(type) ? NUMERIC.inexact : type.replace("float4", "float8");
}

function roundedType([type = "", scale]: string[]): string {
  if (scale !== undefined) return NUMERIC.nearest;
  return isNumeric(type) ? NUMERIC.whole : "float8";
}
