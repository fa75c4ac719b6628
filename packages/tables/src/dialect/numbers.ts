/* Arithmetic, rounding and statistics. */
import { argumentsOf, call, cast, constant, type Expression } from "../syntax/tree.ts";
import { byName, type CallSite, type Context, macro, mapArguments, type Rules, redirect } from "./rules.ts";
import { isNumeric, isWhole, NUMERIC, typeOf } from "./types.ts";

export const NUMBER_MACROS: readonly string[] = [
  // Rounding to 15 digits first removes the binary error of a value such as 1.005. Adding 0 turns -0 into 0.
  "_digits(v) AS apply([v], lambda x: if(abs(x) < 1e14, printf('%.15g', x)::DOUBLE, x))[1]",
  "_round(x, n := 0) AS round(pg._digits(x * 10 ^ n)) / 10 ^ n + 0",
  "_trunc(x, n := 0) AS trunc(pg._digits(x * 10 ^ n)) / 10 ^ n + 0",
  // DuckDB returns Infinity or NaN where PostgreSQL fails.
  "exp(x) AS if(isfinite(x::DOUBLE) AND exp(x) IN (0, 'inf'::DOUBLE), error('exp is out of range'), exp(x))",
  `power(x, y) AS if(isfinite(x::DOUBLE + y::DOUBLE) AND NOT isfinite(pow(x, y)),
    error('the power is undefined or out of range'), pow(x, y))`,
  `width_bucket(x, low, high, n) AS if(n <= 0, error('width_bucket needs a positive count'),
    if(x + low + high + n IS NULL, NULL, least(greatest(floor(n * (x::DOUBLE - low) / (high - low)), -1), n)::INT + 1))`,
  "sign(x) AS sign(x)::DOUBLE",
  "_unless_zero(x, divisor) AS if(divisor = 0, NULL, x)",
];

/** The engine sends this notice only if the result contains an infinite value. */
export const OVERFLOW_NOTICE = "Infinity in the result may come from an overflow, which is an error in PostgreSQL";

export const NUMBER_RULES: Rules = byName({
  "+ - * //": arithmetic,
  "^": ({ node }) => redirect(node, "pg", "power"),
  "floor ceil ceiling sign % mod": stepFunction,
  "round trunc": round,
  "sum avg": addSumNotices,
  "lag lead": widenToDefault,
  "corr regr_slope": nullWithoutVariance,
  quantile_cont: interpolateDoubles,
});

/** Call for an operation in which an error in the last digit can change the whole result. */
export function checkRounding(operation: string, types: string[], { notices }: Context): void {
  if (types.includes(NUMERIC.inexact))
    notices.add(`a numeric is computed as a double, whose rounding error can affect ${operation}. Round it first.`);
}

function asDouble(node: Expression): Expression {
  return /^(float4|int\d)$/.test(typeOf(node)) || isNumeric(typeOf(node)) ? cast(node, "DOUBLE") : node;
}

function widenReals({ node, type }: CallSite): Expression {
  return mapArguments(node, (item) => (type === "float8" && typeOf(item) === "float4" ? asDouble(item) : item));
}

function arithmetic(site: CallSite): Expression {
  const { node, name, type } = site;
  if (type.startsWith("float") || type === NUMERIC.inexact) site.notices.add(OVERFLOW_NOTICE);
  // The parser turns `/` into `//`, which rejects intervals and truncates a sum of bigints: a numeric in PostgreSQL.
  if (name === "//" && type === "interval") return redirect(mapArguments(node, asDouble), "/");
  return name === "//" && isNumeric(type) ? redirect(node, "/") : widenReals(site);
}

function stepFunction(site: CallSite): Expression {
  const [operand, modulus] = site.operands;
  const quotient = operand.class === "FUNCTION" && operand.function_name === "//" ? argumentsOf(operand) : [];
  // Division by a whole number, as in time buckets, does not move a value across an integer.
  const inputs = quotient[1] && isWhole(quotient[1]) ? quotient : [operand];
  checkRounding(site.name, modulus && !isWhole(modulus) ? [site.type] : inputs.map(typeOf), site);
  return widenReals(site);
}

/** PostgreSQL rounds halves of numerics away from zero, and those of doubles to even. */
function round({ node, name, type, operands: [value, scale] }: CallSite): Expression {
  const staysExact = typeOf(value) === "int8" || (typeOf(value) === NUMERIC.exact && !scale);
  if (isNumeric(type)) return staysExact ? node : redirect(node, "pg", `_${name}`);
  return name === "round" ? call("round_even", asDouble(value), constant(0)) : mapArguments(node, asDouble);
}

function addSumNotices({ name, operands: [value], notices }: CallSite): undefined {
  if (typeOf(value) === "float8") notices.add(OVERFLOW_NOTICE);
  if (name === "sum" && typeOf(value) === "float4")
    notices.add("sum of real is computed as a double; PostgreSQL keeps about 6 digits");
}

/** DuckDB converts the default to the type of the value. */
function widenToDefault({ node, type, operands: [value] }: CallSite): Expression {
  return mapArguments(node, (item) => (item === value && type !== typeOf(value) ? asDouble(item) : item));
}

function nullWithoutVariance({ node, name }: CallSite): Expression {
  const variances = name === "corr" ? ["regr_sxx", "regr_syy"] : ["regr_sxx"];
  return macro("_unless_zero", node, call("least", ...variances.map((each) => redirect(structuredClone(node), each))));
}

function interpolateDoubles({ node }: CallSite): undefined {
  if (node.class !== "FUNCTION") return;
  for (const order of node.order_bys.orders ?? []) order.expression = asDouble(order.expression);
}
