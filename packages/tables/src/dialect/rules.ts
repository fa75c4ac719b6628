/* What the rules for rewriting expressions have in common. */

import { SqlError, SqlState } from "../base/errors.ts";
import { call, constant, type Expression } from "../syntax/tree.ts";

type Call = Expression<"FUNCTION" | "WINDOW">;
export type Operands = [Expression, Expression, ...Expression[]];

/** `type` is the expression's type in PostgreSQL, and `notices` go to the client. */
export type Context = { readonly type: string; readonly notices: Set<string> };
export type CallSite = Context & { readonly node: Call; readonly name: string; readonly operands: Operands };

/** The rules for functions and operators, by name. A rule returns undefined if it does not apply. */
export type Rules = ReadonlyMap<string, (site: CallSite) => Expression | undefined>;

/** Each key lists names, separated by spaces. */
export function byName<T>(table: Record<string, T>): ReadonlyMap<string, T> {
  return new Map(Object.entries(table).flatMap(([names, value]) => names.split(" ").map((name) => [name, value])));
}

export function refuse(feature: string, hint?: string): never {
  throw new SqlError(SqlState.featureNotSupported, `${feature} is not supported`, { hint });
}

/** The value of a string constant or of a parameter. It is "" for NULL, and while a statement is described. */
export function textOf(node: Expression | undefined): string | undefined {
  if (node?.class === "CAST" && /^(text|varchar)$/i.test(node.type_expr.type_name)) return textOf(node.child);
  if (node?.class === "CONSTANT" && /STRING|NULL/.test(node.literal.kind)) return node.literal.text;
  return node?.class === "PARAMETER" ? "" : undefined;
}

export function translate(node: Expression, subject: string, convert: (text: string) => string): Expression {
  const text = textOf(node) ?? refuse(`${subject} that is not a constant`);
  return text === "" ? node : constant(convert(text));
}

export function macro(name: string, ...operands: Expression[]): Expression {
  return redirect(call(name, ...operands), "pg", name);
}

/** Calls another function, but keeps `function_name`, by which pushdown recognizes time buckets. */
export function redirect(node: Call, ...path: string[]): Call {
  return { ...node, qualified_name: { path }, ...(node.class === "FUNCTION" && { is_operator: false }) };
}

export function mapArguments(node: Call, convert: (operand: Expression, index: number) => Expression): Call {
  for (const [index, argument] of node.arguments.entries()) argument.expression = convert(argument.expression, index);
  return node;
}
