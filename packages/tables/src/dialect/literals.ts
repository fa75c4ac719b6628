/* String constants that stand for arrays, integers, times and time zones. */
import { call, cast, constant, type Expression } from "../syntax/tree.ts";
import { refuse, textOf } from "./rules.ts";

/** A quoted element, an unquoted one, or punctuation. */
const ARRAY_TOKEN = /"(\\.|[^"\\])*"|[^\s"{},\\][^"{},\\]*|\S/gs;
const ABBREVIATION_OR_OFFSET = /^(?!UTC|GMT)[a-z]{3,4}$|^[^/]*[1-9]/i;
const ZONE_AFTER_TIME = /:[\d.]+ ?([a-z]\S*)$/i;
const SPACE_BEFORE_OFFSET = / (?=[+-][\d:]+$)/;

export function arrayOf(text: string): Expression {
  const tokens = text.match(ARRAY_TOKEN) ?? [];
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
export function isAmbiguousZone(zone = ""): boolean {
  return ABBREVIATION_OR_OFFSET.test(zone);
}

export function checkZone(zone = ""): void {
  if (isAmbiguousZone(zone)) refuse(`the time zone "${zone}"`, "Use a name such as Europe/Berlin.");
}

/** Prepares an operand that DuckDB is about to convert to `type`. Only string constants change. */
export function readAs(node: Expression, type: string): Expression {
  if (/^int\d$/.test(type) && textOf(node)?.includes(".")) refuse(`'${textOf(node)}' as an integer`);
  const text = /^(date|timestamp(tz)?)$/.test(type) && textOf(node)?.trim();
  if (!text) return node;
  if (/^\d{1,3}\D/.test(text)) refuse(`the date '${text}'`, "Write dates as YYYY-MM-DD.");
  checkZone(ZONE_AFTER_TIME.exec(text)?.[1]);
  const value = constant(text.replace(SPACE_BEFORE_OFFSET, ""));
  const roundsUp = type !== "date" && /\.\d{6}[5-9]/.test(text);
  return roundsUp ? call("+", cast(value, type), cast(constant("1 us"), "INTERVAL")) : value;
}
