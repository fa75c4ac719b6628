/* `to_char` of numbers. DuckDB has no such function, so it calls back into this file. */
import { type DuckDBConnection, DuckDBScalarFunction, VARCHAR } from "@duckdb/node-api";
import { call, cast, constant, type Expression } from "../syntax/tree.ts";
import { byName, type CallSite, macro, type Rules, refuse, textOf } from "./rules.ts";
import { isNumeric, typeOf } from "./types.ts";

export const NUMBER_FORMAT_RULES: Rules = byName({ to_char: callFormatter });

interface NumberFormat {
  /** The pattern FM, which omits padding. */
  readonly isCompact: boolean;
  readonly prefix: string;
  readonly leadingSign: string;
  /** The characters `9`, `0` and `,` before the decimal point. */
  readonly whole: string;
  /** The characters `9` and `0` after the decimal point. */
  readonly fraction: string;
  readonly trailingSign: string;
  readonly suffix: string;
}

const FORMATTER = "_format_number";
/** Quoted text, the currency symbol, or a character that is part of no pattern. */
const TEXT = String.raw`(?:"[^"\\]*"|L|[^\w.,"\\])*`;
const FORMAT = new RegExp(`^(${TEXT})(SG|S|MI)?([90][90,G]*)?(?:[.D]([90]+))?(SG|S|MI|PR)?(${TEXT})$`, "i");
const HINT = "Use FM, 9, 0, a comma or G, a point or D, and one of S, SG, MI and PR. Put other text in double quotes.";
/** PostgreSQL prints at most this many digits of a floating-point number. */
const FLOAT_DIGITS: Readonly<Record<string, number>> = { float4: 6, float8: 15 };

/** Removes FM, which may stand anywhere outside quotes. */
function withoutMode(pattern: string): string {
  return pattern.replace(/"[^"]*"|FM/gi, (part) => (part.startsWith('"') ? part : ""));
}

function isNumberFormat(pattern: string): boolean {
  const [, , , whole, fraction] = FORMAT.exec(withoutMode(pattern)) ?? [];
  return whole !== undefined || fraction !== undefined;
}

function callFormatter({ operands: [value, format] }: CallSite): Expression | undefined {
  // The types of DuckDB's own functions, such as median, are unknown here, so the format decides.
  const type = typeOf(value) || (isNumberFormat(textOf(format) ?? "") ? "float8" : "");
  if (!/^(int|float|numeric)/.test(type)) return undefined;
  const pattern = textOf(format) ?? refuse("a format that is not a constant");
  if (pattern !== "") parseFormat(pattern);
  const text = isNumeric(type) ? macro("_numeric_text", value) : cast(value, "TEXT");
  return call(FORMATTER, text, format, constant(type));
}

export function registerNumberFormatter(connection: DuckDBConnection): void {
  const formatter = DuckDBScalarFunction.create({
    name: FORMATTER,
    parameterTypes: [VARCHAR, VARCHAR, VARCHAR],
    returnType: VARCHAR,
    mainFunction(_info, input, output) {
      const [values, patterns, types] = [0, 1, 2].map((column) => input.getColumnVector(column));
      // The pattern and the type are constants.
      const pattern = patterns?.getItem(0) as string | null;
      const type = types?.getItem(0) as string;
      const format = pattern ? parseFormat(pattern) : undefined;
      for (let row = 0; row < input.rowCount; row++) {
        const value = values?.getItem(row) as string | null;
        output.setItem(row, value === null ? null : format ? formatNumber(value, type, format) : pattern);
      }
      output.flush();
    },
  });
  connection.registerScalarFunction(formatter);
  formatter.destroySync();
}

function parseFormat(pattern: string): NumberFormat {
  const bare = withoutMode(pattern);
  const [, prefix = "", leading = "", whole = "", fraction = "", trailing = "", suffix = ""] = FORMAT.exec(bare) ?? [];
  if (!(whole || fraction) || (leading && (trailing || !whole))) refuse(`the number format "${pattern}"`, HINT);
  // The currency symbol of the locale C is a space.
  const literal = (text: string): string => text.replace(/"([^"]*)"|L/gi, (_, quoted?: string) => quoted ?? " ");
  return {
    isCompact: bare !== pattern,
    prefix: literal(prefix),
    leadingSign: leading.toUpperCase(),
    whole: whole.replace(/G/gi, ","),
    fraction,
    trailingSign: trailing.toUpperCase(),
    suffix: literal(suffix),
  };
}

function formatNumber(text: string, type: string, format: NumberFormat): string {
  const { isCompact, prefix, suffix } = format;
  const [whole, fraction] = roundedDigits(text, type, format.fraction.length);
  const fits = whole.length <= format.whole.replaceAll(",", "").length;
  const overflow = `${format.whole}${format.fraction && "."}${format.fraction.slice(0, fraction.length)}`;
  const digits = fits ? fillDigits(whole, /\d/.test(whole) ? fraction : "", format) : overflow.replace(/\d/g, "#");
  // A numeric has no negative zero, but a floating-point number that rounds to zero keeps its sign.
  const isNegative = /^-(?!nan)/.test(text) && (type in FLOAT_DIGITS || /[1-9]/.test(`${whole}${fraction}`));
  const padding = isCompact ? "" : " ".repeat(digits.length - digits.trimStart().length);
  return prefix + withSign(padding, digits.trimStart(), isNegative, format) + suffix;
}

/** The digits before and after the point. Halves of numerics round away from zero, and those of floats to even. */
function roundedDigits(text: string, type: string, maxDecimals: number): [whole: string, fraction: string] {
  const precision = FLOAT_DIGITS[type];
  if (precision === undefined && !/\d/.test(text)) return [text.replace("-", ""), "0".repeat(maxDecimals)];
  let exact = text;
  let decimals = maxDecimals;
  if (precision !== undefined) {
    const value = Number(text.replace("inf", "Infinity"));
    const size = Math.abs(type === "float4" ? Math.fround(value) : value);
    exact = Number.isInteger(size) ? BigInt(size).toString() : size.toFixed(100);
    decimals = Math.max(0, Math.min(maxDecimals, precision - size.toFixed(0).length));
    if (!Number.isFinite(size)) return [String(size), "0".repeat(decimals)];
  }
  const [, whole = "", fraction = "", exponent = "0"] = /(\d*)\.?(\d*)(?:e(.+))?$/.exec(exact) ?? [];
  const shift = Number(exponent) - fraction.length + decimals;
  const scaled = BigInt(whole + fraction) * 10n ** BigInt(Math.max(shift, 0));
  const divisor = 10n ** BigInt(Math.max(-shift, 0));
  const quotient = scaled / divisor;
  const excess = 2n * (scaled % divisor) - divisor;
  const roundsUp = excess > 0n || (excess === 0n && (precision === undefined || quotient % 2n === 1n));
  const digits = String(roundsUp ? quotient + 1n : quotient).padStart(decimals + 1, "0");
  return [digits.slice(0, digits.length - decimals), digits.slice(digits.length - decimals)];
}

/** Positions before the first digit and before the first `0` of the format become spaces. */
function fillDigits(whole: string, allDecimals: string, format: NumberFormat): string {
  const positions = format.whole.replaceAll(",", "");
  const keptDecimals = Math.max(allDecimals.search(/0*$/), format.fraction.lastIndexOf("0") + 1);
  const decimals = format.isCompact ? allDecimals.slice(0, keptDecimals) : allDecimals;
  const zeros = positions.includes("0") ? positions.length - positions.indexOf("0") : 0;
  const shown = whole === "0" && decimals !== "" ? "" : whole;
  const digits = Array.from(shown.padStart(zeros, "0").padStart(positions.length));
  let previous = " ";
  const filled = format.whole.replace(/./g, (position) => {
    if (position === ",") return previous === " " ? " " : ",";
    previous = digits.shift() as string;
    return previous;
  });
  return allDecimals === "" ? filled : `${filled}.${decimals}`;
}

function withSign(padding: string, digits: string, isNegative: boolean, format: NumberFormat): string {
  const { isCompact, leadingSign, trailingSign } = format;
  const pattern = leadingSign || trailingSign;
  const positive = pattern.startsWith("S") ? "+" : isCompact ? "" : " ";
  const sign = isNegative ? "-" : positive;
  if (pattern === "PR") return padding + (isNegative ? `<${digits}>` : positive + digits + positive);
  if (trailingSign !== "") return padding + digits + sign;
  return pattern === "MI" || pattern === "SG" ? sign + padding + digits : padding + sign + digits;
}
