import {
  bindParameters,
  countValues,
  doubtOnBound,
  fieldValue,
  hexText,
  jsonOfParameters,
  MAX_PARAMETER_VALUES,
  mapParameters,
  parameterName,
  questionMarksIn,
  RingtideError,
  SqlValue,
  ticksLiteral,
} from "@ringtide/common";
import { isDate, type Precision, type TimeInput, type TimeUnit, ticksOf } from "./time.ts";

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
type SqlPart = string | number | bigint | boolean | null | Date | Uint8Array | SqlTime | SqlValue;

/**
 * A statement parameter: a value, a `Date`, the result of `sql.time`, `sql.duration`, `sql.identifier`, `sql.field` or
 * `sql.path`, or an array of these for `IN (?)`.
 */
export type SqlParameter = SqlPart | readonly SqlPart[];

/** An array with a value for each `?`, or an object with one for each `$name`. */
export type SqlParameters = readonly SqlParameter[] | { readonly [name: string]: SqlParameter };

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
  readonly identifier: (name: string) => SqlValue;
  /** The node under which line protocol stores a field. Unlike `identifier`, it escapes `%` and `:`. */
  readonly field: (name: string) => SqlValue;
  /** An untrusted path without wildcards, such as `root.home.kitchen` or `kitchen.temperature`. */
  readonly path: (path: string) => SqlValue;
  /** A time in a given unit: `sql.time(1767254400, "s")`. */
  readonly time: (time: TimeInput, unit: TimeUnit) => SqlTime;
  /** A duration: `sql.duration("1h30m")`. */
  readonly duration: (duration: string) => SqlValue;
} = Object.assign(tag, {
  identifier: (name: string) => new SqlValue("identifier", name),
  field: fieldValue,
  path: (path: string) => new SqlValue("path", path),
  time: (time: TimeInput, unit: TimeUnit) => new SqlTime(time, unit),
  duration: (duration: string) => new SqlValue("duration", duration),
});

/** A statement in the forms in which it is sent. */
export interface PreparedSql {
  /** The text with the values of its parameters spelled out, for a node of 0.6.0. */
  readonly text: string;
  /** The text with its placeholders, and their values in JSON. */
  readonly unbound?: { readonly sql: string; readonly params: string };
}

/** Throws the errors of binding, so that they are the same with nodes of every release. */
export function prepareSql(
  statement: string | SqlStatement,
  given: SqlParameters | undefined,
  precision: Precision,
): PreparedSql {
  if (statement instanceof SqlStatement)
    return prepareSql(withPlaceholders(statement), statement.parameters, precision);
  if (given === undefined) return { text: statement };
  const parameters = mapParameters<SqlPart>(given, (part) => sqlValueOf(part, precision));
  const text = bindParameters(statement, parameters).sql;
  // Only the length of the text limits the number of its literals.
  if (countValues(given) > MAX_PARAMETER_VALUES) return { text };
  return { text, unbound: { sql: statement, params: jsonOfParameters(parameters) } };
}

function withPlaceholders({ texts, parameters }: SqlStatement): string {
  const text = texts.join("?");
  const places = new Set(questionMarksIn(text));
  let place = -1;
  for (const at of parameters.keys()) {
    place += (texts[at]?.length ?? 0) + 1;
    if (places.has(place)) continue;
    const why = "it is inside quotes or a comment; parameters need no quotes";
    throw new RingtideError("SQL_SYNTAX", `${parameterName(at)} of the statement: ${why}`);
  }
  if (places.size === parameters.length) return text;
  throw new RingtideError("SQL_SYNTAX", "the sql template contains a ? placeholder; interpolate the value instead");
}

function sqlValueOf(part: SqlPart, precision: Precision): SqlValue {
  switch (typeof part) {
    case "string":
      return new SqlValue("string", part);
    case "number":
      return numberOf(part);
    case "bigint":
      return new SqlValue("integer", String(part));
    case "boolean":
      return new SqlValue("boolean", String(part));
    default:
      if (part === null) return new SqlValue("null", "NULL");
      if (part instanceof SqlValue) return part;
      if (part instanceof Uint8Array) return new SqlValue("blob", hexText(part));
      if (part instanceof SqlTime) return timeOf(part.time, part.unit, precision);
      if (isDate(part)) return timeOf(part, undefined, precision);
      throw new RingtideError("TYPE_MISMATCH", `unsupported type ${part === undefined ? "undefined" : typeof part}`);
  }
}

function timeOf(time: TimeInput, unit: TimeUnit | undefined, precision: Precision): SqlValue {
  const ticks = BigInt(ticksOf(time, unit, precision));
  // This time has a unit, so a deletion must not take it for a mistyped number.
  const signed = `+${ticks}`;
  const isDoubted = doubtOnBound(`${ticks}`, ticks, precision, signed) !== undefined;
  return new SqlValue("integer", isDoubted ? signed : ticksLiteral(ticks, precision));
}

function numberOf(value: number): SqlValue {
  if (Math.abs(value) === Number.POSITIVE_INFINITY)
    throw new RingtideError("VALUE_OUT_OF_RANGE", `SQL cannot express ${value}; use a tablet`);
  if (Object.is(value, -0)) return new SqlValue("float", "-0.0");
  return new SqlValue(Number.isSafeInteger(value) ? "integer" : "float", String(value));
}
