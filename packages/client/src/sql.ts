import { hasSeparator, hexText, isNode, quotedNode, RingtideError, SqlScanner, ticksLiteral } from "@ringtide/common";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { isDate, type Precision, type TimeInput, type TimeUnit, ticksOf } from "./time.ts";

/** Matches the start of a name that can appear alone. Other starts could parse as a number, date or operator. */
const PLAIN_BEGIN = /^(?:[A-Za-z_@#$%:\u0080-\uffff]|\d\w*_)/u;
/** Keywords that have another meaning where a series name is allowed. */
const WORDS = new Set(
  "select from where and or not in is as between like regexp into values null true false nan time timestamp root".split(
    " ",
  ),
);

/** One or more path nodes, as SQL text. Create it with `sql.identifier` or `sql.path`. */
class SqlPath {
  readonly text: string;
  readonly #nodes: readonly string[];

  private constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
    this.text = nodes.join(".");
  }

  static ofName(name: string): SqlPath {
    return new SqlPath([nodeOf(name)]);
  }

  static ofPath(path: string): SqlPath {
    const nodes = String(path).match(/"(?:[^"]|"")*"|[^."]+|\./g) ?? [];
    const names = nodes.filter((_, i) => i % 2 === 0);
    const isPath =
      nodes.join("") === path && nodes.length % 2 === 1 && nodes.every((node, i) => (node === ".") === (i % 2 === 1));
    if (!isPath || !names.every(isNode)) throw noPath(path, "expected names joined by dots, without wildcards");
    return new SqlPath(names.map(nodeOf));
  }

  /** True if the text alone parses as a path, not as a keyword, number or date. */
  get standsAlone(): boolean {
    const [first = ""] = this.#nodes;
    if (first.startsWith('"') || first.startsWith("`")) return true;
    if (this.#nodes.length > 1) return PLAIN_BEGIN.test(first) && (first === "root" || first.toLowerCase() !== "root");
    return PLAIN_BEGIN.test(first) && !WORDS.has(first.toLowerCase());
  }
}

/** Returns the name as a path node, quoted if necessary. */
function nodeOf(name: string): string {
  if (typeof name !== "string" || name === "") throw noPath(name, "expected a non-empty string");
  if (!isNode(name)) return quotedNode(name);
  // Backquotes are not part of the name. Without them, it could be read as a calculation, or a node of 0.6.0 could end it early.
  const isPlain = name.startsWith('"') || !(hasSeparator(name) || /[-+/%]/.test(name));
  return isPlain ? name : `\`${name}\``;
}

function noPath(given: unknown, why: string): RingtideError {
  return new RingtideError(
    "PATH_INVALID",
    `${JSON.stringify(String(given).slice(0, 80))} is not a valid name in a statement: ${why}`,
  );
}

/** A time in a given unit. Create it with `sql.time`. */
class SqlTime {
  readonly time: TimeInput;
  readonly unit: TimeUnit;

  constructor(time: TimeInput, unit: TimeUnit) {
    this.time = time;
    this.unit = unit;
  }
}

/** One value or path. */
type SqlPart = string | number | bigint | boolean | null | Date | Uint8Array | SqlTime | SqlPath;

/**
 * A statement parameter: a value, a `Date`, the result of `sql.time`, `sql.identifier` or `sql.path`, or an array of
 * these for `IN (?)`.
 */
export type SqlParameter = SqlPart | readonly SqlPart[];

/** A statement with its parameters. Create it with the `sql` template tag. */
export class SqlStatement {
  readonly texts: readonly string[];
  readonly parameters: readonly SqlParameter[];

  constructor(texts: readonly string[], parameters: readonly SqlParameter[]) {
    this.texts = texts;
    this.parameters = parameters;
  }
}

function tag(texts: TemplateStringsArray, ...parameters: readonly SqlParameter[]): SqlStatement {
  // A template part with an invalid escape, such as `\u` without digits, is undefined. Without this check, the
  // statement would silently lose that part.
  if (texts.some((text: string | undefined) => text === undefined))
    throw new RingtideError(
      "SQL_SYNTAX",
      "the sql template contains an invalid JavaScript escape sequence; double its backslash",
    );
  return new SqlStatement(texts, parameters);
}

/**
 * Template tag for a statement with parameters. Whatever is between `${` and `}` is never interpreted as SQL.
 *
 * ```ts
 * const since = new Date("2026-01-01");
 * const result = await session.execute(
 *   sql`SELECT * FROM root.home.${sql.identifier(room)} WHERE time >= ${since} AND door = ${state}`,
 * );
 * ```
 */
export const sql: typeof tag & {
  /** One path node from an untrusted name. It is double-quoted if necessary, and the quotes become part of the name. */
  readonly identifier: (name: string) => SqlPath;
  /** An untrusted path without wildcards, such as `root.home.kitchen` or `kitchen.temperature`. */
  readonly path: (path: string) => SqlPath;
  /** A time in a given unit: `sql.time(1767254400, "s")`. */
  readonly time: (time: TimeInput, unit: TimeUnit) => SqlTime;
} = Object.assign(tag, {
  identifier: (name: string) => SqlPath.ofName(name),
  path: (path: string) => SqlPath.ofPath(path),
  time: (time: TimeInput, unit: TimeUnit) => new SqlTime(time, unit),
});

/*
 * The client converts parameters to SQL text itself, so that nodes of every release understand them. Each parameter
 * must be delimited by spaces, commas, parentheses or comparison operators. It is then a separate token, and the parser
 * reads back the same value.
 */

/** The characters allowed before and after a value. "" is the start or end of the statement. */
const BEFORE_VALUE = /^[\s([,=<>]?$/;
const AFTER_VALUE = /^[\s)\],;=<>!]?$/;
/** The characters allowed before and after a path. They include dots, because it may be part of a longer path. */
const BEFORE_PATH = /^[\s([,=<>.]?$/;
const AFTER_PATH = /^[\s()\],;=<>!.]?$/;

/** Replaces each `?` outside strings and comments with its parameter. Throws SQL_SEMANTIC if the counts differ. */
export function bindText(text: string, parameters: readonly SqlParameter[], precision: Precision): string {
  const places = placesIn(text);
  if (places.length === parameters.length) return bind(text, places, parameters, precision);
  throw new RingtideError(
    "SQL_SEMANTIC",
    `the number of ? placeholders (${places.length}) differs from the number of parameters (${parameters.length})`,
  );
}

/** Returns the text of a statement that was created with the `sql` tag. */
export function bindStatement({ texts, parameters }: SqlStatement, precision: Precision): string {
  const text = texts.join("?");
  const places = placesIn(text);
  let place = -1;
  parameters.forEach((_, i) => {
    place += (texts[i]?.length ?? 0) + 1;
    if (!places.includes(place)) throw refused(i, "it is inside quotes or a comment; parameters need no quotes");
  });
  if (places.length === parameters.length) return bind(text, places, parameters, precision);
  throw new RingtideError("SQL_SYNTAX", "the sql template contains a ? placeholder; interpolate the value instead");
}

/** Returns the offset of each `?` outside strings, quoted names and comments. SQL has no other use for `?` there. */
function placesIn(text: string): number[] {
  const places: number[] = [];
  for (const scanner = new SqlScanner(text); scanner.next(); )
    if (text.charAt(scanner.start) === "?") places.push(scanner.start);
  return places;
}

function bind(
  text: string,
  places: readonly number[],
  parameters: readonly SqlParameter[],
  precision: Precision,
): string {
  const isAmbiguous = /\S(?:--|\/\*)/.test(text);
  let bound = "";
  let from = 0;
  places.forEach((place, i) => {
    const parameter = parameters[i] as SqlParameter;
    const parts: readonly SqlPart[] = Array.isArray(parameter) ? parameter : [parameter as SqlPart];
    if (parts.length === 0) throw refused(i, "it is an empty list");
    const [before, after] = [text.charAt(place - 1), text.charAt(place + 1)];
    for (const part of parts) checkPlace(part, i, before, after);
    if (parts.length > 1 && (before === "." || after === ".")) throw refused(i, "a list cannot be part of a path");
    const values = parts.map((part) => textOf(part, i, precision));
    bound +=
      text.slice(from, place) + (isAmbiguous ? values.map((value) => withoutCommentEnds(value, i)) : values).join(", ");
    from = place + 1;
  });
  return bound + text.slice(from);
}

/** A node may read a name before the parameter as the start of a comment. The parameter must not be able to end that. */
function withoutCommentEnds(value: string, i: number): string {
  if (value.startsWith("'")) return value.replaceAll("\n", "\\n").replaceAll("*/", "*\\u002f");
  if (value.includes("*/")) throw refused(i, "its */ could end a comment that the path before it begins");
  return value;
}

function checkPlace(part: SqlPart, i: number, before: string, after: string): void {
  const isPath = part instanceof SqlPath;
  const fits = (isPath ? BEFORE_PATH : BEFORE_VALUE).test(before) && (isPath ? AFTER_PATH : AFTER_VALUE).test(after);
  if (!fits) {
    const hint = isPath ? "" : "; for part of a path, use sql.identifier or sql.path";
    throw refused(i, `it must be separated by a space from the text around it (${before}?${after})${hint}`);
  }
  if (isPath && before !== "." && !part.standsAlone)
    throw refused(
      i,
      `${part.text} alone would not be parsed as a name; prefix it with its device, as in d1.${part.text}`,
    );
}

function textOf(part: SqlPart, i: number, precision: Precision): string {
  switch (typeof part) {
    case "string":
      return `'${part.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
    case "number":
      return numberText(part, i);
    case "bigint":
      if (part < MIN_TIME || part > MAX_TIME)
        throw refused(i, `${part} is out of range for INT64`, "VALUE_OUT_OF_RANGE");
      return String(part);
    case "boolean":
      return String(part);
    default:
      if (part === null) return "NULL";
      if (part instanceof SqlPath) return part.text;
      if (part instanceof Uint8Array) return `X'${hexText(part)}'`;
      if (part instanceof SqlTime) return ticksLiteral(ticksOf(part.time, part.unit, precision), precision);
      if (isDate(part)) return ticksLiteral(ticksOf(part, undefined, precision), precision);
      throw refused(i, `unsupported type ${part === undefined ? "undefined" : typeof part}`, "TYPE_MISMATCH");
  }
}

/** An integer beyond the safe range is written with an exponent, because an integer literal could change its value. */
function numberText(value: number, i: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) throw refused(i, `SQL cannot express ${value}; use a tablet`, "VALUE_OUT_OF_RANGE");
  if (Object.is(value, -0)) return "-0.0";
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? value.toExponential() : String(value);
}

function refused(
  i: number,
  why: string,
  code: "SQL_SYNTAX" | "VALUE_OUT_OF_RANGE" | "TYPE_MISMATCH" = "SQL_SYNTAX",
): RingtideError {
  return new RingtideError(code, `parameter ${i + 1} of the statement: ${why}`);
}
