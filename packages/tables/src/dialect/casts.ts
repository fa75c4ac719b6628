/* Casts, and implicit conversions to text. */
import { argumentsOf, call, cast, constant, type Expression } from "../syntax/tree.ts";
import { arrayOf, readAs } from "./literals.ts";
import { type Context, macro, redirect, refuse, textOf } from "./rules.ts";
import { isNumeric, NUMERIC, typeOf } from "./types.ts";

export const CAST_MACROS: readonly string[] = [
  // PostgreSQL omits ".0", and uses an exponent from `large` on. DuckDB does so from 1e16 on.
  String.raw`_float_text(v, large) AS apply([v], lambda x:
    CASE WHEN NOT isfinite(x) THEN if(isnan(x), 'NaN', replace(x::TEXT, 'inf', 'Infinity'))
    WHEN abs(x) >= large AND abs(x) < 1e16 THEN regexp_replace(rtrim(regexp_replace(replace(x::TEXT, '.', ''),
      '\d', '\0.'), '0'), '\.$', '') || printf('e+%02d', strpos(abs(x)::TEXT, '.') - 2)
    ELSE regexp_replace(x::TEXT, '\.0$', '') END)[1]`,
  "_numeric_text(x) AS if(typeof(x) = 'DOUBLE', pg._float_text(pg._digits(x::DOUBLE), 1e16), x::TEXT)",
];

/** The parser drops the padding of char, most precisions of timestamps, and the fields of intervals. */
const REFUSED_TYPES = [
  /^(bit|bpchar|char|character(?!\s+varying))\b/i,
  /^timestamp\s*\([1245]/i,
  /^interval\s+[ymdh]/i,
];
const OVER_15_DIGITS = /[1-9](\.?\d){14,}\.?[1-9]/;
const EXACT_HINT = "Cast to a numeric with a scale, such as numeric(38, 6).";

export function rewriteType(node: Expression<"TYPE">, source: string): Expression<"TYPE"> {
  if (REFUSED_TYPES.some((pattern) => pattern.test(source))) refuse(`the type ${source}`);
  // The parser does not tell float from real.
  const isDouble = node.type_name === "FLOAT" && /^float/i.test(source) && Number(/\d+/.exec(source) ?? 53) > 24;
  return isDouble ? cast(node, "DOUBLE").type_expr : node;
}

export function rewriteCast(node: Expression<"CAST">, context: Context): Expression {
  if (isNumeric(context.type)) return castToNumeric(node);
  const [length] = node.type_expr.children;
  node.child = castOperand(node.child, context);
  return context.type === "text" && length ? call("left", node, length) : node;
}

function castOperand(operand: Expression, context: Context): Expression {
  const to = context.type;
  const text = textOf(operand);
  if (to.endsWith("[]") && text) return arrayOf(text);
  if (to === "bytea" && text?.startsWith("\\x")) refuse("a hexadecimal bytea constant", "Use unhex.");
  if (to === "text") return asText(operand, context);
  if (to === "time" && typeOf(operand) === "timestamptz") return cast(operand, "TIMESTAMP");
  if (!/^int\d$/.test(to) || !isNumeric(typeOf(operand))) return readAs(operand, to);
  const rounded = call("round", operand);
  return typeOf(operand) === NUMERIC.inexact ? redirect(rounded, "pg", "_round") : rounded;
}

/** DuckDB's default DECIMAL has three decimals, so a numeric without a scale becomes a double. */
function castToNumeric(node: Expression<"CAST">): Expression {
  const { child } = node;
  const from = typeOf(child);
  // PostgreSQL converts a float by way of its 6 or 15 leading digits.
  const digits = call("printf", constant(from === "float4" ? "%.6g" : "%.15g"), child);
  if (node.type_expr.children.length > 0) {
    if (from.startsWith("float")) return { ...node, child: digits };
    return isNumeric(from) ? { ...node, child: macro("_numeric_text", child) } : node;
  }
  if (from === "int8") return { ...node, type_expr: { ...node.type_expr, children: [constant(38), constant(0)] } };
  if (from === NUMERIC.exact) return child;
  if (OVER_15_DIGITS.test(textOf(child) ?? "")) refuse("a numeric with over 15 digits and no scale", EXACT_HINT);
  return { ...cast(from === "float4" ? digits : child, "DOUBLE"), try_cast: node.try_cast ?? false };
}

export function asText(node: Expression, { notices }: Context): Expression {
  const type = typeOf(node);
  const scale = node.class === "FUNCTION" && /^(round|trunc)$/.test(node.function_name) && argumentsOf(node)[1];
  if (scale) return call("printf", constant("%.*f"), call("greatest", scale, constant(0)), cast(node, "DOUBLE"));
  if (type.endsWith("[]")) refuse("converting an array to text", "Use array_to_string.");
  if (type === "interval") return macro("_interval_text", node);
  if (type.startsWith("float")) return macro("_float_text", node, constant(type === "float4" ? 1e6 : 1e15));
  if (type === NUMERIC.nearest || type === NUMERIC.inexact)
    notices.add(`a numeric becomes text with at most 15 digits and no trailing zeros. ${EXACT_HINT}`);
  return isNumeric(type) ? macro("_numeric_text", node) : node;
}
