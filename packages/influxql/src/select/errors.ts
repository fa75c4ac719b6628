import type { Place } from "@ringtide/sql";
import type { Expression } from "../ast.ts";
import { errorAt, shown } from "../syntax/errors.ts";
import { expressionText } from "../syntax/print.ts";

const NODE_TYPES: Readonly<Record<Expression["kind"], string>> = {
  name: "VarRef",
  pattern: "RegexLiteral",
  call: "Call",
  binary: "BinaryExpr",
  wildcard: "Wildcard",
  integer: "IntegerLiteral",
  number: "NumberLiteral",
  string: "StringLiteral",
  boolean: "BooleanLiteral",
  duration: "DurationLiteral",
};

/** The Go type by which InfluxDB's messages name an expression. Programs match these messages, and users search for them. */
export function nodeTypeOf({ kind }: Expression): string {
  return `*influxql.${NODE_TYPES[kind]}`;
}

export function shownExpression(expression: Expression): string {
  return shown(expressionText(expression));
}

/** Throws for a statement that parses but has no meaning. */
export function invalid({ place }: { readonly place: Place }, message: string): never {
  throw errorAt(place, message, "SQL_SEMANTIC");
}

export function unsupported({ place }: { readonly place: Place }, message: string): never {
  throw errorAt(place, message, "UNSUPPORTED");
}
