/* Converts the arguments after the statement in `ringtide('…', …)` to its `params`, in the JSON that /sql takes. */
import { hexText, MAX_STATEMENT_LENGTH } from "@ringtide/common";
import { fail, SqlState } from "../base/errors.ts";
import { argumentsOf, call, cast, type Expression, walk } from "../syntax/tree.ts";

/** An argument has the name of its placeholder, or "" for `?`. */
type QueryArgument = Expression<"FUNCTION">["arguments"][number];

type Evaluate = (expressions: Expression[]) => Promise<(string | null)[]>;

/** The types whose JSON is a string that does not mean a text. */
const TYPED: readonly (readonly [type: RegExp, convert: (text: string) => object])[] = [
  [/^TIMESTAMP/, (time) => ({ time })],
  [/^INTERVAL/, (text) => ({ duration: durationOf(text) })],
  [/^BLOB/, (text) => ({ blob: hexOf(text) })],
];

/** Throws for what cannot be evaluated before the statement runs. Returns true if an argument needs a value of Bind. */
export function checkArguments(given: readonly QueryArgument[]): boolean {
  const named = given.filter(({ name }) => name !== "").length;
  if (named > 0 && named < given.length)
    fail(SqlState.syntaxError, "give all values of ringtide() in the order of the ?, or all as name => value");
  let hasParameters = false;
  walk(given, {
    expression(node) {
      if (node.class === "SUBQUERY") fail(SqlState.featureNotSupported, "a value of ringtide() cannot be a subquery");
      hasParameters ||= node.class === "PARAMETER";
    },
  });
  return hasParameters;
}

export function refuseUnbound(): never {
  const message =
    "the columns of ringtide() depend on its parameters, but the driver asks for them before it binds these";
  const hint =
    "Run SELECT set_config('my.value', $1, false) first, and pass current_setting('my.value') to ringtide(). " +
    "Or use the parameter outside ringtide(), or a driver such as psycopg.";
  return fail(SqlState.indeterminateDatatype, message, { hint });
}

/** `identifier(…)`, `field(…)` and `path(…)` are no functions of DuckDB. They only say that a text is a name. */
function nameKindOf({ expression }: QueryArgument): string | undefined {
  const name = expression.class === "FUNCTION" && expression.arguments.length === 1 ? expression.function_name : "";
  return /^(?:identifier|field|path)$/i.test(name) ? name.toLowerCase() : undefined;
}

/** Returns what DuckDB must evaluate for an argument. */
export function expressionOf(argument: QueryArgument): Expression {
  const { expression } = argument;
  const isName = expression.class === "FUNCTION" && nameKindOf(argument) !== undefined;
  return isName ? (argumentsOf(expression)[0] as Expression) : expression;
}

/** `values` come from `expressionOf`, and have no parameters left. */
export async function paramsOf(
  given: readonly QueryArgument[],
  values: readonly Expression[],
  evaluate: Evaluate,
): Promise<string> {
  const row = await evaluate(
    values.flatMap((value) => [call("typeof", value), cast(call("to_json", value), "VARCHAR")]),
  );
  if (row.reduce((sum, text) => sum + (text?.length ?? 0), 0) > MAX_STATEMENT_LENGTH)
    fail(SqlState.limitExceeded, `the values of ringtide() have more than ${MAX_STATEMENT_LENGTH} characters`);
  const texts = given.map((argument, at) => jsonOf(nameKindOf(argument), row[2 * at] ?? "", row[2 * at + 1] ?? "null"));
  if (given[0]?.name === "") return `[${texts.join()}]`;
  return `{${given.map(({ name }, at) => `${JSON.stringify(name)}:${texts[at]}`).join()}}`;
}

/** Numbers keep their text, and so all their digits. */
function jsonOf(nameKind: string | undefined, type: string, json: string): string {
  if (json === "NaN") return '{"float":"NaN"}';
  if (/^(?:DOUBLE|FLOAT)/.test(type) && /NaN|Infinity/.test(json))
    fail(SqlState.featureNotSupported, "a value of ringtide() cannot be infinite, or a list with NaN");
  const convert =
    nameKind === undefined
      ? TYPED.find(([pattern]) => pattern.test(type))?.[1]
      : (name: string) => ({ [nameKind]: name });
  if (nameKind !== undefined && !type.startsWith("VARCHAR"))
    fail(SqlState.featureNotSupported, `${nameKind}() takes a text`);
  if (convert === undefined) return json;
  return JSON.stringify(JSON.parse(json, (_, value: unknown) => (typeof value === "string" ? convert(value) : value)));
}

/** DuckDB writes `1 year 2 months 3 days 04:05:06.7`, with a sign on each negative part. */
function durationOf(interval: string): string {
  const signs = new Set(Array.from(interval.matchAll(/(?:^| )(-?)\d/g), ([, sign]) => sign));
  if (signs.size > 1) fail(SqlState.featureNotSupported, "an interval of ringtide() cannot have parts of both signs");
  const countOf = (unit: string): number => Number(new RegExp(`(\\d+) ${unit}`).exec(interval)?.[1] ?? 0);
  const [, hours = 0, minutes = 0, seconds = 0, fraction = ""] = /(\d+):(\d+):(\d+)(?:\.(\d+))?/.exec(interval) ?? [];
  const counts = {
    y: countOf("year"),
    mo: countOf("month"),
    d: countOf("day"),
    h: Number(hours),
    m: Number(minutes),
    s: Number(seconds),
    us: Number(fraction.padEnd(6, "0")),
  };
  const parts = Object.entries(counts).map(([unit, count]) => (count === 0 ? "" : `${count}${unit}`));
  return (signs.has("-") ? "-" : "") + (parts.join("") || "0s");
}

/** DuckDB writes each byte as its ASCII character, or as `\xCA`. */
function hexOf(blob: string): string {
  return blob.replaceAll(
    /\\x(..)|./gs,
    (char, hex: string | undefined) => hex ?? hexText(Uint8Array.of(char.charCodeAt(0))),
  );
}
