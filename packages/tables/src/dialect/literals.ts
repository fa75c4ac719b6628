/* Translates the notations inside string constants: time formats, regular expressions, arrays and times. */
import { SqlError, SqlState } from "../base/errors.ts";
import { call, cast, constant, type Expression } from "../syntax/tree.ts";
import { typeName } from "./types.ts";

export function refuse(feature: string, hint?: string): never {
  throw new SqlError(SqlState.featureNotSupported, `${feature} is not supported`, { hint });
}

/** The value of a string constant or of a parameter. It is "" for NULL, and while a statement is described. */
export function textOf(node: Expression | undefined): string | undefined {
  if (node?.class === "CAST" && /^(text|varchar)$/.test(typeName(node.type_expr))) return textOf(node.child);
  if (node?.class === "CONSTANT" && /STRING|NULL/.test(node.literal.kind)) return node.literal.text;
  return node?.class === "PARAMETER" ? "" : undefined;
}

export function translate(node: Expression, subject: string, convert: (text: string) => string): Expression {
  const text = textOf(node) ?? refuse(`${subject} that is not a constant`);
  return text === "" ? node : constant(convert(text));
}

/** PostgreSQL's patterns, with the codes of `strftime`. A number in braces is an argument in the macro `_to_char`. */
const CODES = new Map(
  `YYYY=%Y YY=%y IYYY=%G IW=%V ID=%u MM=%m DDD=%j DD=%d HH24=%H HH12=%I HH=%I MI=%M SS=%S MS=%g US=%f AM=%p PM=%p
  Q={0} D={1} WW={2:02} W={3} am={4} pm={4} Month={5:9} MONTH={6:9} month={7:9} Mon=%b MON={6:.3} mon={7:.3}
  Day={8:9} DAY={9:9} day={10:9} Dy=%a DY={9:.3} dy={10:.3}`
    .split(/\s+/)
    .map((entry) => entry.split("=") as [string, string]),
);
const PATTERNS = [...CODES.keys()].sort((a, b) => b.length - a.length).join("|");
const FORMAT_PART = new RegExp(`"([^"]*)"|(FM)?(SSSS|IDDD|${PATTERNS}|[a-z\\\\]+)|[%{}]`, "gi");

export function outputFormat(format: string): string {
  return format.replace(FORMAT_PART, (part, quoted?: string, unpadded?: string, pattern?: string) => {
    if (!pattern) return (quoted ?? part).replace(/[%{}]/g, "$&$&");
    const code = CODES.get(pattern) ?? CODES.get(pattern.toUpperCase()) ?? refuse(`the time format "${pattern}"`);
    return unpadded ? code.replace(/%(?=[ymjdHIMSV])/, "%-").replace(/:\d+/, "") : code;
  });
}

export function inputFormat(format: string): string {
  const codes = outputFormat(format.replace(/mon(?!th)/gi, "Mon")).replace(/\{[567](:9)?\}/, "%B");
  // The defaults for a missing year, century or half of the day differ.
  const complete = codes.includes("%Y") && /%-?I/.test(codes) === codes.includes("%p");
  return complete && !codes.includes("{") ? codes : refuse(`the input format "${format}"`, "Use YYYY and HH24.");
}

const CLASSES: Record<string, string> = {
  w: "\\pL\\pN_",
  alnum: "\\pL\\pN",
  alpha: "\\pL",
  upper: "\\p{Lu}",
  lower: "\\p{Ll}",
};

/** In DuckDB, character classes are limited to ASCII, `.` does not match a newline, and `\b` is a word boundary. */
export function regularExpression(pattern: string): string {
  const translated = pattern.replace(/\\.|\[\^?\]?(\[:\w+:\]|\\.|[^\]])*\]?/g, (part) => {
    if (/^\\b$/i.test(part)) refuse(`${part} in a regular expression`);
    const set = part.replace(/^\\w$/, "[\\w]").replace(/^\\W$/, "[^\\w]");
    return set.replace(/\\(.)|\[:([a-z]{5}):\]/g, (item, letter, name) => CLASSES[letter ?? name] ?? item);
  });
  return `(?s)${translated}`;
}

export function arrayOf(text: string): Expression {
  const tokens = text.match(/"(\\.|[^"\\])*"|[^\s"{},\\][^"{},\\]*|\S/gs) ?? [];
  const shape = tokens.map((token) => (/^["{},\\]$/.test(token) ? token : "x")).join("");
  if (!/^\{(x(,x)*)?\}$/.test(shape)) refuse(`the array constant '${text}'`, "Use ARRAY[…].");
  const items = tokens.filter((_, index) => shape[index] === "x").map((token) => token.trim());
  const children = items.map((item) => {
    const value = constant(item.replace(/^"|"$|\\(.)/gs, "$1"));
    return /^null$/i.test(item) ? call("nullif", value, value) : value;
  });
  return call("list_value", ...children);
}

/** PostgreSQL reads an abbreviation as a fixed offset, and counts offsets westward. DuckDB does neither. */
export function checkZone(zone = ""): void {
  if (/^(?!UTC|GMT)[a-z]{3,4}$|^[^/]*[1-9]/i.test(zone))
    refuse(`the time zone "${zone}"`, "Use a name such as Europe/Berlin.");
}

/** Prepares an operand that DuckDB is about to convert to `type`. Only string constants change. */
export function readAs(node: Expression, type: string): Expression {
  if (/^int\d$/.test(type) && textOf(node)?.includes(".")) refuse(`'${textOf(node)}' as an integer`);
  const text = /^(date|timestamp(tz)?)$/.test(type) && textOf(node)?.trim();
  if (!text) return node;
  if (/^\d{1,3}\D/.test(text)) refuse(`the date '${text}'`, "Write dates as YYYY-MM-DD.");
  checkZone(/:[\d.]+ ?([a-z]\S*)$/i.exec(text)?.[1]);
  const value = constant(text.replace(/ (?=[+-][\d:]+$)/, ""));
  const roundsUp = type !== "date" && /\.\d{6}[5-9]/.test(text);
  return roundsUp ? call("+", cast(value, type), cast(constant("1 us"), "INTERVAL")) : value;
}
