/* PostgreSQL's types of expressions, as far as rewrites depend on them. An unknown type is "". */
import { argumentsOf, type Expression } from "../syntax/tree.ts";

/** A symbol survives the copying of a node, and is not sent to DuckDB. */
export const TYPE: unique symbol = Symbol("type");
export type Typed = Expression & { [TYPE]?: string };

/** Operands of different types have the last one in common. */
const PRECEDENCE = "text bool int2 int4 int8 numeric float4 float8 interval date timestamp timestamptz".split(" ");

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

const RESULTS: readonly [RegExp, string][] = [
  [/^(count|count_star|regr_count|row_number|rank|dense_rank)$/, "int8"],
  [/^(\w*length|strpos|position|ntile|width_bucket)$/, "int4"],
  [/^(a?(sin|cos|tan)[h2]?|cot|cbrt|pi|degrees|radians|random|date_part|percent_rank|cume_dist)$/, "float8"],
  [/^(corr$|covar_|regr_)/, "float8"],
  [/^(now|\w+_timestamptz|(to|transaction)_timestamp)$/, "timestamptz"],
  [/^(to|make)_date$/, "date"],
  [/^make_timestamp$/, "timestamp"],
  [/^(age|make_interval|to_\w+s)$/, "interval"],
  [/~~|^(bool_\w+|every|regexp_matches|starts_with)$/, "bool"],
  [/_to_array$|^array_(append|prepend|cat)$/, "[]"],
];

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

/** The operands must already have their types. */
export function inferType(node: Expression, source: string): string {
  if (node.class === "CAST") return typeName(node.type_expr).replace("varchar", "text");
  if (node.class === "CONSTANT") {
    if (node.literal.kind === "INTEGER") return Math.abs(Number(node.literal.text)) < 2 ** 31 ? "int4" : "int8";
    return { STRING: "text", NUMERIC: "numeric", BOOLEAN: "bool", NULL_LITERAL: "" }[node.literal.kind];
  }
  if (node.class === "CASE") {
    return commonType([node.else_expr, ...node.case_checks.map((check) => check.then_expr)].map(typeOf));
  }
  if (node.class === "FUNCTION" || node.class === "WINDOW") {
    if (node.function_name === "date_part" && /^extract/i.test(source)) return "numeric";
    const order = "order_bys" in node && /^(quantile|mode)/.test(node.function_name) && node.order_bys.orders?.[0];
    return resultType(node.function_name, (order ? [order.expression] : argumentsOf(node)).map(typeOf));
  }
  if (/^(COMPARE|CONJUNCTION|OPERATOR_(NOT|IS))/.test(node.type)) return "bool";
  if (node.class !== "OPERATOR") return "";
  if (node.type === "ARRAY_SLICE") return typeOf(node.children[0]);
  if (node.type === "ARRAY_EXTRACT") return typeOf(node.children[0]).replace("[]", "");
  return commonType(node.children.map(typeOf)) + (node.type === "ARRAY_CONSTRUCTOR" ? "[]" : "");
}

function resultType(name: string, types: readonly string[]): string {
  const [first = "", second = ""] = types;
  const common = commonType(types);
  if (name === "-" && /^(date|time)/.test(common) && /^(date|time|text)/.test(second))
    return common === "date" ? "int4" : "interval";
  if (/^([-+*%]|\/\/)$/.test(name)) {
    if (common === "float4" && types.some((type) => /int|numeric/.test(type))) return "float8";
    return common === "date" && types.includes("interval") ? "timestamp" : common;
  }
  if (/^(min|max|abs|@|nullif|mode|quantile_disc|first|last|arg_m..|(?!list)\w+_value)$/.test(name)) return first;
  if (/^(greatest|least|mod)$/.test(name)) return common;
  if (/^(lag|lead)$/.test(name)) return commonType(types.toSpliced(1, 1));
  if (name === "sum" && /int[24]/.test(first)) return "int8";
  if (/^(sum|avg|stddev\w*|var(iance|_\w+))$/.test(name)) return first.replace(/int\d/, "numeric").replace("4", "8");
  if (/^(round|trunc|log)$/.test(name) && types.length === 2) return "numeric";
  if (/^(round|trunc|floor|ceil(ing)?|sign|sqrt|exp|ln|log(10)?|pow(er)?|\^)$/.test(name))
    return common === "numeric" ? common : "float8";
  if (name === "quantile_cont") return first === "interval" ? first : "float8";
  if (/^(date_trunc|date_bin|time_bucket|generate_series)$/.test(name)) return common.replace("date", "timestamptz");
  if (name === "timezone") return second === "timestamp" ? "timestamptz" : "timestamp";
  if (name === "array_agg" || name === "list_value") return `${first}[]`;
  if (name === "unnest") return first.replace("[]", "");
  return RESULTS.find(([pattern]) => pattern.test(name))?.[1] ?? "";
}
