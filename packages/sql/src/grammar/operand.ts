import { PathPattern, RingtideError, splitPath, splitSeries } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Call, Literal, ParseOptions, PathText, Place, TimeExpression, TimeLiteral } from "../ast/ast.ts";
import type { TypeName } from "../catalogue/data-types.ts";
import { parseInt64, parseTimestamp, ticksOf } from "../time/times.ts";
import { adviceOnDecimal, checkNumericTime } from "../time/typed-times.ts";
import { INTERVAL } from "./time-tokens.ts";
import {
  BACKQUOTED,
  Bytes,
  DateTime,
  Decimal,
  DoubleQuoted,
  Fault,
  Identifier,
  Integer,
  K,
  lengthOf,
  locate,
  NAMES_SERIES,
  quote,
  RootPath,
  SingleQuoted,
  Star,
  shorten,
} from "./tokens.ts";

export function placeOf(token: IToken): Place {
  return { offset: token.startOffset, length: lengthOf(token) };
}

/** Returns the range from the start of one token to the end of another. */
export function placeBetween(first: IToken, last: IToken): Place {
  return { offset: first.startOffset, length: last.startOffset + lengthOf(last) - first.startOffset };
}

/** Returns the range from the start of one operand to the end of another. */
export function placeOver({ place: { offset } }: Operand, { place: end }: Operand): Place {
  return { offset, length: end.offset + end.length - offset };
}

/** A path from root, wildcards allowed. `ROOT` becomes `root` in the tree. */
export function patternOf(token: IToken): PathText {
  const place = placeOf(token);
  const text = withRoot(token);
  locate(place, () => new PathPattern(text));
  return { text, place };
}

/** A relative path of at least one node, wildcards allowed. */
function suffixOf(token: IToken): PathText {
  // The scanner has already validated a short single name, unless it has braces or an escape.
  const isName = token.tokenType === Identifier || token.tokenType === Star;
  if (isName && token.image.length < 100 && !/[{}\\]/.test(token.image))
    return { text: token.image, place: placeOf(token) };
  return suffixAt(placeOf(token), token.image);
}

export function suffixAt(place: Place, text: string): PathText {
  locate(place, () => new PathPattern(`root.${text}`));
  return { text, place };
}

/** A path without wildcards: `root` and at least one more node. */
export function exactPathOf(token: IToken, what: string): string {
  const text = withRoot(token);
  const nodes = locate(placeOf(token), () => splitPath(text));
  if (nodes.length < 2) {
    throw new Fault("PATH_INVALID", placeOf(token), `'root' alone is not a ${what}: it needs at least one more node`);
  }
  return text;
}

/** The path of one series: a device and a measurement. */
export function seriesPathOf(token: IToken): string {
  const text = withRoot(token);
  locate(placeOf(token), () => splitSeries(text));
  return text;
}

/** One measurement below a device: a single node, no wildcard. */
export function measurementOf(token: IToken): string {
  const nodes = locate(placeOf(token), () => splitPath(`root.${token.image}`));
  if (nodes.length !== 2) {
    throw new Fault(
      "SQL_SEMANTIC",
      placeOf(token),
      `${quote(token.image)} is not a measurement: expected a single name`,
    );
  }
  return token.image;
}

/** True for a suffix of one node, or `*`. Only those can be columns of ALIGN BY DEVICE. */
export function isSingleNode(suffix: string): boolean {
  return suffix !== "**" && new PathPattern(`root.${suffix}`).nodes.length === 2;
}

function withRoot(token: IToken): string {
  return token.image.startsWith("root") ? token.image : `root${token.image.slice(4)}`;
}

/** An operand or a value in a row, before its context determines whether it is a time, a literal or a series. */
export type Operand =
  | { readonly kind: "word" | "string"; readonly token: IToken; readonly place: Place }
  /** `text` includes the sign, if there is one. */
  | { readonly kind: "integer" | "decimal"; readonly text: string; readonly place: Place }
  /** A date without quotes. It may also be the name of a series. */
  | { readonly kind: "date"; readonly token: IToken; readonly place: Place }
  | {
      readonly kind: "time";
      readonly time: TimeExpression;
      /** The number or date that the time was calculated from. */
      readonly literal?: TimeLiteral | undefined;
      readonly place: Place;
    }
  | {
      readonly kind: "series";
      readonly path: PathText;
      readonly isTime: boolean;
      readonly place: Place;
      /** Set for a duration that was written with INTERVAL. */
      readonly isInterval?: true;
    }
  /** A computed value. `type` is set if it does not depend on the types of series. */
  | {
      readonly kind: "call";
      readonly call: Call;
      readonly type: TypeName | undefined;
      /** The nesting depth of calls. */
      readonly depth: number;
      readonly place: Place;
    };

/** Converts a token to an unsigned constant or a series. */
export function operandAt(token: IToken): Operand {
  const place = placeOf(token);
  switch (token.tokenType) {
    case Integer:
      return { kind: "integer", text: token.image, place };
    case Decimal:
      return { kind: "decimal", text: token.image, place };
    case SingleQuoted:
    case DoubleQuoted:
      return { kind: "string", token, place };
    case DateTime:
      return { kind: "date", token, place };
    case Bytes:
    case K.TRUE:
    case K.FALSE:
    case K.NULL:
    case K.NAN:
      return { kind: "word", token, place };
    default: {
      const path = token.tokenType === RootPath ? patternOf(token) : suffixOf(token);
      const isTime = token.tokenType === K.TIME || token.tokenType === K.TIMESTAMP;
      if (token.payload === INTERVAL) return { kind: "series", path, isTime, place, isInterval: true };
      return { kind: "series", path, isTime, place };
    }
  }
}

/** Converts an operand to a literal. An unquoted date becomes its ticks. Throws for now(), series and calls. */
export function literalOf(operand: Operand, options: ParseOptions): Literal {
  switch (operand.kind) {
    case "word":
      return wordLiteral(operand.token);
    case "string":
      if (operand.token.payload === NAMES_SERIES) throw ambiguousText(operand.token);
      options.onText?.(operand.place.offset);
      return textLiteral(unquote(operand.token), options);
    case "integer":
    case "decimal":
      return numberOf(operand);
    case "date":
      return { kind: "integer", value: ticksOf(timeAt(operand.token, options)), text: operand.token.image };
    case "time":
      if (operand.time.kind === "ticks") return { kind: "integer", value: operand.time.value };
      throw new Fault("SQL_SEMANTIC", operand.place, "now() is not allowed here: use a fixed time");
    case "series":
      throw new Fault("SQL_SEMANTIC", operand.place, `${quote(operand.path.text)} is a series; a value was expected`);
    case "call":
      throw new Fault("SQL_SEMANTIC", operand.place, "a value was expected, not an expression");
  }
}

function ambiguousText(token: IToken): Fault {
  const name = shorten(unquote(token));
  const text = `'${name.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
  const series = `\`${name.replaceAll("`", "``")}\``;
  const message = `${shorten(token.image)} is ambiguous, because a series or column has that name: write ${text} for the text, or ${series} for the series`;
  return new Fault("SQL_SEMANTIC", placeOf(token), message.replaceAll("\n", "\\n"));
}

/** Like `literalOf`, but keeps the source text if it differs from the value. A TEXT series stores that text. */
export function typedLiteralOf(operand: Operand, options: ParseOptions): Literal {
  const literal = literalOf(operand, options);
  if (literal.kind === "null" || literal.kind === "text") return literal;
  const text = operand.kind === "word" ? operand.token.image : "text" in operand ? operand.text : undefined;
  return text === undefined || text === String(literal.value) ? literal : { ...literal, text };
}

/** Builds a string literal. If it is a valid timestamp, its ticks are added now, while the time zone is known. */
export function textLiteral(value: string, options: ParseOptions): Literal {
  if (!/^\d{4}[-/.]\d\d?[-/.]\d/.test(value)) return { kind: "text", value };
  try {
    return { kind: "text", value, ticks: parseTimestamp(value, options) };
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return { kind: "text", value };
  }
}

/** Parses `X'CAFE'`, which may have spaces between its digits. Returns undefined if it is malformed. */
function blobLiteral(text: string): Literal | undefined {
  const digits = /^[Xx]'([\dA-Fa-f\s]*)'$/.exec(text)?.[1]?.replaceAll(/\s/g, "");
  return digits === undefined || digits.length % 2 !== 0
    ? undefined
    : { kind: "blob", value: `0x${digits.toLowerCase()}` };
}

function numberOf({ kind, text, place }: Extract<Operand, { text: string }>): Literal {
  const integer = kind === "integer" ? parseInt64(text) : undefined;
  if (integer !== undefined) return { kind: "integer", value: integer };
  const value = Number(text);
  if (Number.isFinite(value) || text.endsWith("Infinity")) return { kind: "decimal", value };
  throw new Fault("VALUE_OUT_OF_RANGE", place, `${shorten(text)} does not fit in a DOUBLE`);
}

/** Converts an operand to a time. It must be an integer, a date (quoted or not) or now(). */
export function timeOf(operand: Operand, options: ParseOptions): TimeExpression {
  switch (operand.kind) {
    case "date":
      return timeAt(operand.token, options);
    case "time":
      return operand.time;
    case "integer": {
      checkNumericTime(operand.text, operand.place, options);
      const value = parseInt64(operand.text);
      if (value !== undefined) return { kind: "ticks", value };
      throw new Fault(
        "TIME_OUT_OF_RANGE",
        operand.place,
        `time ${shorten(operand.text)} does not fit in signed 64 bits`,
      );
    }
    case "string": {
      const text = unquote(operand.token);
      checkNumericTime(text.trim(), operand.place, options, true);
      return locate(operand.place, () => ({ kind: "ticks", value: parseTimestamp(text, options) }));
    }
    case "word":
    case "decimal":
    case "series":
    case "call": {
      const advice = operand.kind === "decimal" ? adviceOnDecimal(operand.text, options) : undefined;
      const message = "a time must be an integer, a date, or now()";
      throw new Fault("SQL_SEMANTIC", operand.place, advice === undefined ? message : `${message}: ${advice}`);
    }
  }
}

/** Returns the number or date from which an operand has its `time`, or undefined if it comes from now(). */
export function timeLiteralOf(operand: Operand, time: TimeExpression): TimeLiteral | undefined {
  if (operand.kind === "time") return operand.literal;
  if (time.kind !== "ticks") return undefined;
  if (operand.kind === "integer") return { text: operand.text, ticks: time.value };
  if (operand.kind === "string") return { text: unquote(operand.token).trim(), ticks: time.value };
  return operand.kind === "date" ? { text: operand.token.image, ticks: time.value } : undefined;
}

/** Converts an unquoted date or the keyword NOW to a time. */
export function timeAt(token: IToken, options: ParseOptions): TimeExpression {
  if (token.tokenType !== DateTime) return { kind: "now", offset: 0n };
  return locate(placeOf(token), () => ({ kind: "ticks", value: parseTimestamp(token.image, options) }));
}

/**
 * Ranks how likely the operand is the series in a comparison, with 0 for impossible. A double-quoted string (`"a.b" >
 * 5`) or a number with an exponent (`12e4 > 5`) is the series if the other side does not rank higher.
 */
export function fitnessAsSeries(operand: Operand): number {
  if (operand.kind === "series") return 3;
  if (operand.kind === "string") return operand.token.tokenType === DoubleQuoted ? 2 : 0;
  return operand.kind === "decimal" && /^\d+e\d+$/i.test(operand.text) ? 1 : 0;
}

export function isBackquoted(operand: Operand): boolean {
  return operand.kind === "string" && operand.token.payload === BACKQUOTED;
}

/** Reads an operand where only a series is allowed: `SELECT 5`, `count(2020-01-01)`. Undefined if it is not a name. */
export function pathOf(operand: Operand): PathText | undefined {
  switch (operand.kind) {
    case "series":
      return operand.isInterval ? undefined : operand.path;
    case "integer":
    case "decimal":
      return /^[+-]/.test(operand.text) ? undefined : suffixAt(operand.place, operand.text);
    case "date":
      return suffixOf(operand.token);
    case "string":
      return operand.token.tokenType === DoubleQuoted ? suffixOf(operand.token) : undefined;
    default:
      return undefined;
  }
}

export function seriesOf(operand: Operand): PathText {
  if (operand.kind === "series" && !operand.isInterval) return operand.path;
  if (fitnessAsSeries(operand) > 0) {
    if (operand.kind === "string") return suffixOf(operand.token);
    if (operand.kind === "decimal") return suffixAt(operand.place, operand.text);
  }
  const isNumber = operand.kind === "integer" || operand.kind === "decimal";
  const hint = isNumber ? "; use the full path for a series whose name is a number" : "";
  throw new Fault("SQL_SEMANTIC", operand.place, `a condition needs time or a series on one side${hint}`);
}

/** `\%` and `\_` are escapes of LIKE, so they stay unchanged. */
const ESCAPES: Readonly<Record<string, string>> = {
  n: "\n",
  r: "\r",
  t: "\t",
  "\\": "\\",
  "'": "'",
  '"': '"',
  "%": "\\%",
  _: "\\_",
};

/**
 * Returns the text between the quotes, with doubled quotes and escapes (`
 *  \r \t \\ \' \" \uXXXX`) resolved. In a regular expression, other escapes such as `\d` stay unchanged.
 */
export function unquote(token: IToken, isRegularExpression = false): string {
  const inner = token.image.slice(1, -1);
  const quoteMark = token.image.charAt(0);
  if (!inner.includes("\\") && !inner.includes(quoteMark)) return inner;
  return inner.replaceAll(
    /\\u([0-9A-Fa-f]{4})|\\([\s\S])|''|""/g,
    (match, hex: string | undefined, char, at: number) => {
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
      if (char === undefined) return match.startsWith(quoteMark) ? quoteMark : match;
      const escaped = ESCAPES[String(char)];
      if (escaped !== undefined) return escaped;
      if (isRegularExpression) return match;
      const place = { offset: token.startOffset + 1 + at, length: match.length };
      throw new Fault("SQL_SYNTAX", place, `unknown escape ${quote(match)}: write a literal backslash as \\\\`);
    },
  );
}

function wordLiteral(token: IToken): Literal {
  if (token.tokenType === Bytes) {
    const blob = blobLiteral(token.image);
    if (blob !== undefined) return blob;
    throw new Fault("SQL_SEMANTIC", placeOf(token), "a BLOB needs two hexadecimal digits per byte, as in X'CAFE'");
  }
  if (token.tokenType === K.NULL) return { kind: "null" };
  if (token.tokenType === K.NAN) return { kind: "decimal", value: Number.NaN };
  return { kind: "boolean", value: token.tokenType === K.TRUE };
}
