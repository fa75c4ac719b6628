/*
 * Binds parameters to the placeholders of a statement. Each value becomes one token of its kind, whatever it contains: the
 * scanner gets the places of the values, and does not look into them. The text with the values spelled out is what errors,
 * logs and lists show, what continuous queries and alerts store, and what a node of 0.6.0 gets.
 */

import { RingtideError } from "./errors.ts";
import { SqlScanner } from "./sql-text.ts";
import {
  type ParameterValue,
  type ParameterValues,
  parameterName,
  requireLength,
  SqlValue,
  type SqlValueKind,
} from "./sql-values.ts";

/** The place of one value in the text of a `BoundSql`. */
export interface BoundValue {
  readonly kind: SqlValueKind;
  readonly offset: number;
  readonly length: number;
}

export interface BoundSql {
  readonly sql: string;
  /** In the order of the text. */
  readonly bound: readonly BoundValue[];
}

interface Placeholder {
  /** The index of a `?`, or the name after a `$`. */
  readonly key: number | string;
  readonly start: number;
  readonly end: number;
}

/** The characters allowed before and after a value. "" is the start or end of the statement. */
const BEFORE_VALUE = /^[-+*/%\s([,=<>]?$/;
const AFTER_VALUE = /^[-+*/%\s)\],;=<>!]?$/;
/** Names may contain these operators, so a value is separated from them by a space. */
const OPERATOR = /[-+*/%]/;
/** The characters allowed before and after a name. They include dots, because it may be part of a longer path. */
const BEFORE_NAME = /^[\s([,=<>.]?$/;
const AFTER_NAME = /^[\s()\],;=<>!.]?$/;

/** Matches the start of a name that can begin a path. Other starts could parse as a number, date or operator. */
const PLAIN_BEGIN = /^(?:["`A-Za-z_@#$%:\u0080-\uffff]|\d\w*_)/u;
/** Keywords that have another meaning where a series name is allowed. */
const KEYWORD =
  /^(?:select|from|where|and|or|not|in|is|as|between|like|regexp|into|values|null|true|false|nan|time|timestamp)$/i;

/** Throws if a placeholder has no value, or is in a place where its value could not be a token of its own. */
export function bindParameters(statement: string, parameters: ParameterValues): BoundSql {
  requireLength(statement.length);
  const mayHideComment = /\S(?:--|\/\*)/.test(statement);
  const bound: BoundValue[] = [];
  let sql = "";
  let from = 0;
  for (const [{ key, start, end }, parameter] of placeholdersWithValues(statement, parameters)) {
    const values = parameter instanceof SqlValue ? [parameter] : parameter;
    const before = statement.charAt(start - 1);
    const after = statement.charAt(end);
    checkPlace(values, key, before, after);
    sql += statement.slice(from, start) + (OPERATOR.test(before) ? " " : "");
    for (const [at, value] of values.entries()) {
      const spelled = value.isName && before !== "." ? asFirstName(value) : value.text;
      const text = mayHideComment ? withoutCommentEnds(spelled, key) : spelled;
      if (at > 0) sql += ", ";
      bound.push({ kind: value.kind, offset: sql.length, length: text.length });
      sql += text;
      requireLength(sql.length);
    }
    if (OPERATOR.test(after)) sql += " ";
    from = end;
  }
  return { sql: sql + statement.slice(from), bound };
}

/** Returns the offset of each `?` outside strings, quoted names and comments. SQL has no other use for `?` there. */
export function questionMarksIn(statement: string): number[] {
  const offsets: number[] = [];
  for (const scanner = new SqlScanner(statement); scanner.next(); )
    if (statement.charAt(scanner.start) === "?") offsets.push(scanner.start);
  return offsets;
}

function* placeholdersWithValues(
  statement: string,
  parameters: ParameterValues,
): Generator<readonly [Placeholder, ParameterValue]> {
  if (!("get" in parameters)) {
    const offsets = questionMarksIn(statement);
    if (offsets.length !== parameters.length)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `the number of ? placeholders (${offsets.length}) differs from the number of parameters (${parameters.length})`,
      );
    for (const [key, start] of offsets.entries())
      yield [{ key, start, end: start + 1 }, parameters[key] as ParameterValue];
    return;
  }
  for (const placeholder of namedPlaceholdersIn(statement, parameters)) {
    const value = parameters.get(placeholder.key);
    if (value !== undefined) yield [placeholder, value];
    else throw refused(placeholder.key, "it has no value; if it is part of a name, put that in backquotes");
  }
}

function* namedPlaceholdersIn(
  statement: string,
  parameters: ReadonlyMap<string, ParameterValue>,
): Generator<Placeholder & { readonly key: string }> {
  for (const scanner = new SqlScanner(statement); scanner.next(); ) {
    const { kind, start, text } = scanner;
    if (text.startsWith("?"))
      throw new RingtideError("SQL_SYNTAX", "a ? placeholder needs its parameters as an array; by name, write $name");
    // As a text, it would silently match nothing.
    if (/^['"]\$/.test(text) && parameters.has(text.slice(2, -1)))
      throw refused(text.slice(2, -1), "it is inside quotes; parameters need no quotes");
    if (kind !== "word") continue;
    for (const { 0: name, index } of text.matchAll(/\$[\p{L}\p{N}_]+/gu))
      yield { key: name.slice(1), start: start + index, end: start + index + name.length };
  }
}

function checkPlace(values: readonly SqlValue[], key: Placeholder["key"], before: string, after: string): void {
  if (values.length === 0) throw refused(key, "it is an empty list");
  if (values.length > 1 && (before === "." || after === ".")) throw refused(key, "a list cannot be part of a path");
  for (const { isName } of values) {
    if ((isName ? BEFORE_NAME : BEFORE_VALUE).test(before) && (isName ? AFTER_NAME : AFTER_VALUE).test(after)) continue;
    const hint = isName ? "" : "; for part of a path, pass an identifier or a path";
    throw refused(key, `it must be separated by a space from the text around it (${before}?${after})${hint}`);
  }
}

/** Puts the first name into backquotes if it would be read as a keyword, number or date. */
function asFirstName({ kind, text }: SqlValue): string {
  const [first = ""] = text.split(".", 1);
  const isRoot = first.toLowerCase() === "root" && !(kind === "path" && first === "root");
  const isPlain = PLAIN_BEGIN.test(first) && !isRoot && !KEYWORD.test(text);
  return isPlain ? text : `\`${first}\`${text.slice(first.length)}`;
}

/** A node of 0.6.0 may read a name before the parameter as the start of a comment, which the parameter must not end. */
function withoutCommentEnds(text: string, key: Placeholder["key"]): string {
  if (text.startsWith("'")) return text.replaceAll("\n", "\\n").replaceAll("*/", "*\\u002f");
  if (text.includes("*/")) throw refused(key, "its */ could end a comment that the path before it begins");
  return text;
}

function refused(key: Placeholder["key"], why: string): RingtideError {
  return new RingtideError("SQL_SYNTAX", `${parameterName(key)} of the statement: ${why}`);
}
