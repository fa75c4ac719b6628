/* Writes trees as InfluxDB does. The text of a continuous query is stored, so it must parse to the same meaning. */

import type { Expression, MeasurementSource, Select, StatementOf, Target } from "../ast.ts";
import { NANOSECONDS, PARENTHESES, PRECEDENCE } from "./expressions.ts";
import { KEYWORDS } from "./tokens.ts";

export function identifier(name: string): string {
  return /^[a-z_]\w*$/i.test(name) && !KEYWORDS.has(name.toUpperCase()) ? name : quoted(name, '"');
}

function quoted(text: string, quote: string): string {
  return quote + text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll(quote, `\\${quote}`) + quote;
}

export function durationLiteral(nanos: bigint): string {
  const [unit, size] = Object.entries(NANOSECONDS).findLast(([name, size]) => name !== "µ" && nanos % size === 0n) ?? [
    "ns",
    1n,
  ];
  return nanos === 0n ? "0s" : `${nanos / size}${unit}`;
}

/** InfluxDB rounds to three decimals, which changes the query. This adds the digits that the number needs. */
function numberText(value: number, decimals: number): string {
  const [whole, fraction = ""] = value
    .toLocaleString("en-US", { useGrouping: false, maximumSignificantDigits: 21 })
    .split(".");
  return `${whole}.${fraction.padEnd(decimals, "0")}`;
}

/** An operator with a precedence below `lowest` gets parentheses even if none were written. */
export function expressionText(expression: Expression, lowest = 0): string {
  const needsParentheses = expression.kind === "binary" && precedenceOf(expression.operator) < lowest;
  const count = PARENTHESES.get(expression) ?? Number(needsParentheses);
  return "(".repeat(count) + bareText(expression) + ")".repeat(count);
}

function precedenceOf(operator: string): number {
  return PRECEDENCE.get(operator.toUpperCase()) ?? 0;
}

function bareText(expression: Expression): string {
  switch (expression.kind) {
    case "name":
    case "wildcard":
      return (
        (expression.kind === "name" ? identifier(expression.name) : "*") +
        (expression.cast ? `::${expression.cast}` : "")
      );
    case "pattern":
      // A bound pattern may have a line break.
      return `/${expression.source.replaceAll("/", "\\/").replaceAll("\n", "\\n").replaceAll("\r", "\\r")}/`;
    case "call": {
      const { name, inputs } = expression;
      return `${name === "distinct" ? name : identifier(name)}(${inputs.map((input) => expressionText(input)).join(", ")})`;
    }
    case "binary": {
      const { operator, left, right } = expression;
      const own = precedenceOf(operator);
      const isAssociative = operator === "and" || operator === "or";
      return `${expressionText(left, own)} ${operator.toUpperCase()} ${expressionText(right, isAssociative ? own : own + 1)}`;
    }
    case "string":
      return quoted(expression.value, "'");
    case "duration":
      return durationLiteral(expression.value);
    case "number":
      return numberText(expression.value, 3);
    default:
      return String(expression.value);
  }
}

function qualifiedName({ database = "", policy = "", name }: MeasurementSource | Target): string {
  const last = typeof name === "string" ? identifier(name) : name === undefined ? ":MEASUREMENT" : bareText(name);
  return `${identifier(database)}.${identifier(policy)}.${last}`;
}

function selectText(select: Select, target?: Target): string {
  const { where, dimensions, fill, descending, limit, offset, seriesLimit, seriesOffset, zone } = select;
  const fields = select.fields.map(
    ({ expression, alias }) => expressionText(expression) + (alias ? ` AS ${identifier(alias)}` : ""),
  );
  const sources = select.sources.map((source) =>
    source.kind === "select" ? `(${selectText(source)})` : qualifiedName(source),
  );
  const filler = typeof fill === "string" ? fill : fill.kind === "number" ? numberText(fill.value, 1) : fill.value;
  return clauses(
    `SELECT ${fields.join(", ")}`,
    target !== undefined && `INTO ${qualifiedName(target)}`,
    `FROM ${sources.join(", ")}`,
    where !== undefined && `WHERE ${expressionText(where)}`,
    dimensions.length > 0 && `GROUP BY ${dimensions.map((one) => expressionText(one)).join(", ")}`,
    fill !== "null" && `fill(${filler})`,
    descending !== undefined && `ORDER BY time ${descending ? "DESC" : "ASC"}`,
    limit > 0 && `LIMIT ${limit}`,
    offset > 0 && `OFFSET ${offset}`,
    seriesLimit > 0 && `SLIMIT ${seriesLimit}`,
    seriesOffset > 0 && `SOFFSET ${seriesOffset}`,
    zone !== undefined && `TZ(${quoted(zone, "'")})`,
  );
}

/** The sources and the target must have their database and policy. */
export function continuousQueryText({
  name,
  database,
  resampleEvery,
  resampleFor,
  body,
}: StatementOf<"createContinuousQuery">): string {
  return clauses(
    `CREATE CONTINUOUS QUERY ${identifier(name)} ON ${identifier(database)}`,
    resampleEvery + resampleFor > 0n && "RESAMPLE",
    resampleEvery > 0n && `EVERY ${durationLiteral(resampleEvery)}`,
    resampleFor > 0n && `FOR ${durationLiteral(resampleFor)}`,
    `BEGIN ${selectText(body.select, body.target)} END`,
  );
}

function clauses(...texts: readonly (string | false)[]): string {
  return texts.filter((text) => text !== false).join(" ");
}
