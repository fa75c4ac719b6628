/* Rewrites one expression whose result would differ from PostgreSQL's, or refuses it. */
import { argumentsOf, call, cast, constant, type Expression } from "../syntax/tree.ts";
import * as literals from "./literals.ts";
import { readAs, refuse, textOf, translate } from "./literals.ts";
import { MACROS } from "./macros.ts";
import { typeOf } from "./types.ts";

type Call = Expression<"FUNCTION" | "WINDOW">;
type Operands = [Expression, Expression, ...Expression[]];

const MACRO_NAMES = new Set(MACROS.map((macro) => macro.split("(")[0]));
const SYNONYMS = new Map(Object.entries({ substr: "substring", btrim: "trim", every: "bool_and" }));
const SHORTER_FIRST = /(?:^|[(:|])([^(|)]+)\|(?:[^()]*\|)?\1/;
const REFUSED = /^(format|sha256|(\w+_)?to_json|json_object|@>|<@|pg_typeof|pg_size_pretty|inet_\w+)$/;

/** The operands of `node` are already rewritten. `type` is its type in PostgreSQL. */
export function rewrite(node: Expression, type: string, source: string): Expression {
  if (node.class === "CAST") return rewriteCast(node, type);
  if (node.class === "FUNCTION" || node.class === "WINDOW") {
    const name = SYNONYMS.get(node.function_name) ?? node.function_name;
    // The parser also turns the operator ~ into regexp_matches.
    if (REFUSED.test(name) || /^regexp_matches\s*\(/i.test(source)) refuse(`the function ${name}`);
    if (name === "regexp_full_match") refuse("SIMILAR TO", "Use LIKE or ~.");
    if (node.qualified_name.path.length === 1) node.qualified_name.path = MACRO_NAMES.has(name) ? ["pg", name] : [name];
    if (node.arguments.length === 0) return node;
    return rewriteTime(node, name, type) ?? rewriteNumber(node, name, type) ?? rewriteText(node, name) ?? node;
  }
  if (node.class === "COMPARISON")
    return { ...node, left: compared(node.left, node.right), right: compared(node.right, node.left) };
  if (node.class === "BETWEEN")
    return { ...node, lower: compared(node.lower, node.input), upper: compared(node.upper, node.input) };
  if (node.class === "OPERATOR") {
    const [first, ...rest] = node.children as Operands;
    const listed = (item: Expression) => (rest.length > 1 ? readAs(item, typeOf(first)) : compared(item, first));
    if (/_IN$|_NULL$/.test(node.type)) node.children = [compared(first, first), ...rest.map(listed)];
    if (/^ARRAY_(EXTRACT|SLICE)/.test(node.type))
      node.children = [first, ...rest.map((index) => (/^int/.test(typeOf(index)) ? macro("_index", index) : index))];
  }
  if (node.class === "CONSTANT" && /HEX|BIT/.test(node.literal.kind)) refuse("a bit string");
  return node.class === "SUBQUERY" ? rewriteAny(node) : node;
}

function macro(name: string, ...operands: Expression[]): Expression {
  return redirect(call(name, ...operands), "pg", name);
}

/** Calls another function, but keeps `function_name`, by which pushdown recognizes time buckets. */
function redirect(node: Call, ...path: string[]): Call {
  return { ...node, qualified_name: { path }, ...(node.class === "FUNCTION" && { is_operator: false }) };
}

function mapArguments(node: Call, convert: (operand: Expression, index: number) => Expression): Call {
  for (const [index, argument] of node.arguments.entries()) argument.expression = convert(argument.expression, index);
  return node;
}

function compared(node: Expression, other: Expression): Expression {
  // DuckDB treats NULL in a row as an ordinary value.
  if (node.class === "FUNCTION" && node.function_name === "row") refuse("comparing rows", "Compare each column.");
  if (typeOf(other) === "float4" && /int|numeric/.test(typeOf(node))) return cast(node, "DOUBLE");
  return readAs(node, typeOf(other));
}

/** The parser turns `= ANY(array)` into a subquery. With IN, strings take the operand's type, and scans are pruned. */
function rewriteAny(node: Expression<"SUBQUERY">): Expression {
  const query = node.subquery.node;
  const [item] = query.type === "SELECT_NODE" && node.comparison_type === "COMPARE_EQUAL" ? query.select_list : [];
  if (!node.child || item?.class !== "FUNCTION" || item.function_name !== "unnest" || item.query_location) return node;
  const [operand] = argumentsOf(item) as Operands;
  const array = operand.class === "CAST" && typeOf(operand) === "text[]" ? operand.child : operand;
  const listed = array.class === "FUNCTION" && array.function_name === "list_value" ? argumentsOf(array) : [];
  const items = array.class === "OPERATOR" && array.type === "ARRAY_CONSTRUCTOR" ? array.children : listed;
  if (operand.class === "CAST" && operand.child.class === "CONSTANT") items.push(operand.child);
  return items[0] ? { class: "OPERATOR", type: "COMPARE_IN", alias: "", children: [node.child, ...items] } : node;
}

function rewriteCast(node: Expression<"CAST">, to: string): Expression {
  const { child } = node;
  const from = typeOf(child);
  const [size] = node.type_expr.children;
  const text = textOf(child);
  const castOf = (operand: Expression): Expression => ({ ...node, child: operand });
  if (to.endsWith("[]") && text) return castOf(literals.arrayOf(text));
  if (to === "bytea" && text?.startsWith("\\x")) return call("unhex", constant(text.slice(2)));
  if (to === "text") return size ? call("left", castOf(asText(child)), size) : castOf(asText(child));
  if (to === "time" && from === "timestamptz") return castOf(cast(child, "TIMESTAMP"));
  if (/^int\d$/.test(to) && from === "numeric") return castOf(call("round", child));
  if (to !== "numeric") return castOf(readAs(child, to));
  // PostgreSQL converts a float by way of its 6 or 15 leading digits. DuckDB's default DECIMAL has three decimals.
  const digits = call("printf", constant(from === "float4" ? "%.6g" : "%.15g"), child);
  if (size) return castOf(from.startsWith("float") ? digits : from === "numeric" ? asText(child) : child);
  if (from === "int8") return { ...node, type_expr: { ...node.type_expr, children: [constant(38), constant(0)] } };
  return { ...cast(from === "float4" ? digits : child, "DOUBLE"), try_cast: node.try_cast ?? false };
}

function asText(node: Expression): Expression {
  const type = typeOf(node);
  const scale = node.class === "FUNCTION" && /^(round|trunc)$/.test(node.function_name) && argumentsOf(node)[1];
  if (scale) return call("printf", constant("%.*f"), call("greatest", scale, constant(0)), cast(node, "DOUBLE"));
  if (type.endsWith("[]")) refuse("converting an array to text", "Use array_to_string.");
  if (type === "interval") return macro("_interval_text", node);
  if (type === "numeric") return macro("_numeric_text", node);
  return type.startsWith("float") ? macro("_float_text", node, constant(type === "float4" ? 1e6 : 1e15)) : node;
}

function rewriteTime(node: Call, name: string, type: string): Expression | undefined {
  const [first, second, third] = argumentsOf(node) as Operands;
  const unit = (): string => textOf(first) ?? refuse(`${name} with a unit that is not a constant`);
  const coerced = (item: Expression, to = type) => (typeOf(item) === to ? item : cast(readAs(item, to), to));
  if (name === "sum" && type === "interval") return macro("_sum_intervals", redirect(node, "list"));
  if (!second) return undefined;
  // DuckDB subtracts calendar days, which may have 23 or 25 hours.
  if (name === "-" && type === "interval" && [first, second].map(typeOf).includes("timestamptz"))
    return macro("_elapsed", first, second);
  // DuckDB applies the parts of an interval in another order, and resolves repeated local times otherwise.
  const shifts = /^[-+]$/.test(name) && typeOf(first) === "timestamptz" && typeOf(second) === "interval";
  if (shifts) return redirect(node, "pg", name === "+" ? "_add" : "_subtract");
  if (name === "date_part" && /^(s|ms|millis)/i.test(unit())) return redirect(node, "pg", "_seconds");
  if (name === "date_bin") return mapArguments(node, (item, i) => (i > 0 && /^time/.test(type) ? coerced(item) : item));
  if (name === "generate_series") {
    if (type === "timestamptz") mapArguments(node, (item, index) => coerced(item, index < 2 ? type : "interval"));
    // A call in FROM has no location. Elsewhere, DuckDB returns an array instead of rows.
    return node.query_location ? call("unnest", node) : node;
  }
  if (name === "timezone" || name === "date_trunc") {
    literals.checkZone(textOf(name === "timezone" ? first : third));
    if (third || typeOf(second) === "date")
      mapArguments(node, (item) => (item === second ? coerced(item, "timestamptz") : item));
    if (name === "timezone") return node;
    if (/^(c|mil(?!lis))/i.test(unit())) refuse(`date_trunc to a ${unit()}`);
    // DuckDB merges the two hours that have the same local time when daylight saving time ends.
    if (/^h/i.test(unit()) && type === "timestamptz") return redirect(node, "pg", "_trunc_clock");
    return third && redirect(node, "pg", /^(h|s|mi|ms|us)/i.test(unit()) ? "_trunc_clock" : "_trunc_in_zone");
  }
  if (name === "to_timestamp" || name === "to_date")
    return cast(call("strptime", first, translate(second, "a format", literals.inputFormat)), type);
  if (name !== "to_char") return undefined;
  if (/^(int|float|numeric|time$)/.test(typeOf(first))) refuse(`to_char of the type ${typeOf(first)}`);
  return macro("_to_char", cast(first, "TIMESTAMP"), translate(second, "a format", literals.outputFormat));
}

function rewriteNumber(node: Call, name: string, type: string): Expression | undefined {
  const [first, , third] = argumentsOf(node) as Operands;
  const double = (item: Expression) => (/^(float4|int\d|numeric)$/.test(typeOf(item)) ? cast(item, "DOUBLE") : item);
  // The parser turns `/` into `//`, which rejects intervals and truncates a sum of bigints: a numeric in PostgreSQL.
  if (name === "//" && /^(numeric|interval)$/.test(type)) return redirect(node, "/");
  if (name === "nullif") return mapArguments(node, (item) => compared(item, first));
  if (/^([-+*]|\/\/|floor|ceil(ing)?)$/.test(name) && type === "float8")
    return mapArguments(node, (item) => (typeOf(item) === "float4" ? double(item) : item));
  if (/^(round|trunc)$/.test(name) && type === "numeric")
    return typeOf(first) === "int8" ? node : redirect(node, "pg", `_${name}`);
  if (name === "round") return call("round_even", double(first), constant(0));
  if (name === "trunc" || (/^(lag|lead)$/.test(name) && third && type !== typeOf(first)))
    return mapArguments(node, (item) => (item === first ? double(item) : item));
  if (name === "corr" || name === "regr_slope") {
    const copy = (aggregate: string): Expression => redirect(structuredClone(node), aggregate);
    return macro("_unless_zero", node, call("least", copy("regr_sxx"), ...(name === "corr" ? [copy("regr_syy")] : [])));
  }
  const orders = (node.class === "FUNCTION" && node.order_bys.orders) || [];
  if (name === "quantile_cont") for (const order of orders) order.expression = double(order.expression);
  if (/^(array|string)_agg$/.test(name) && "distinct" in node && node.distinct && orders.length === 0) {
    orders.push({ type: "ASCENDING", null_order: "ORDER_DEFAULT", expression: structuredClone(first) });
  }
  return undefined;
}

function rewriteText(node: Call, name: string): Expression | undefined {
  const [first, second, third, fourth] = argumentsOf(node) as Operands;
  const pattern = (): Expression => translate(second, "a regular expression", literals.regularExpression);
  if (name === "unnest" && textOf(first)) return mapArguments(node, (item) => literals.arrayOf(textOf(item) ?? ""));
  const output = (item: Expression) => (typeOf(item) === "bool" ? macro("_bool_text", item) : asText(item));
  if (/^concat(_ws)?$/.test(name)) return mapArguments(node, output);
  if (!second) return undefined;
  if (name === "||")
    return typeOf(first).endsWith("[]") ? call("list_concat", first, second) : mapArguments(node, asText);
  if (name === "array_to_string" && /^(float|bool)/.test(typeOf(first))) refuse(`${name} of ${typeOf(first)}`);
  if (/^!?~~\*?$/.test(name) && (textOf(second)?.includes("\\") ?? true)) {
    const like = `${name.includes("!") ? "not_" : ""}${name.includes("*") ? "i" : ""}like_escape`;
    return call(like, first, second, constant("\\"));
  }
  // PostgreSQL takes the longest alternative that matches, and DuckDB the first.
  const shorter = /^(substring|regexp_(replace|split))/.test(name) && SHORTER_FIRST.exec(textOf(second) ?? "")?.[1];
  if (shorter) refuse(`the alternative "${shorter}" before one that starts with it`, "Put the longer one first.");
  if (node.function_name === "substring" && !third && (typeOf(second) === "text" || second.class === "PARAMETER")) {
    const hasGroup = /\((?!\?)/.test(textOf(second)?.replace(/\\.|\[[^\]]*\]?/g, "") ?? "");
    return macro("_match", first, pattern(), constant(Number(hasGroup)));
  }
  if (!/^regexp_(matches|replace|split_\w+)$/.test(name)) return undefined;
  const flags = name === "regexp_replace" ? fourth : third;
  if (flags && /[^gic]/.test(textOf(flags) ?? "?")) refuse("a regular expression flag other than g, i or c");
  return mapArguments(node, (item) => (item === second ? pattern() : item));
}
