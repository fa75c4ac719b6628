import type { DecimalSign } from "../options.ts";

/* Parses numbers in regional formats and with units. */

const PLAIN = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const WORDS = /^([+-]?)(?:(nan)|inf|infinity)$/i;
const GROUPED: Readonly<Record<DecimalSign, RegExp>> = {
  point: /^[+-]?[1-9]\d{0,2}([,'’\s])\d{3}(?:\1\d{3})*(?:\.\d+)?$/,
  comma: /^[+-]?[1-9]\d{0,2}([.'’\s])\d{3}(?:\1\d{3})*(?:,\d+)?$/,
};
/** A number whose point could be a thousands separator. */
export const LIKE_THOUSANDS = /^-?[1-9]\d{0,2}\.\d{3}$/;
const MISSING = /^(?:|null|na|#?n\/a)$/i;

/** Whether the text means null in a non-text column. */
export function isMissing(text: string): boolean {
  return text.length <= 4 && MISSING.test(text);
}

/** Normalizes a number for `Number`. Returns undefined if it is invalid with this decimal separator. */
export function plainNumber(given: string, sign: DecimalSign): string | undefined {
  if (sign === "point" && PLAIN.test(given)) return given;
  const text = given.replace("\u2212", "-");
  const group = GROUPED[sign].exec(text)?.[1];
  const digits = group === undefined ? text : text.replaceAll(group, "");
  if (sign === "comma" && digits.includes(".")) return undefined;
  const plain = sign === "comma" ? digits.replace(",", ".") : digits;
  if (PLAIN.test(plain)) return plain;
  const word = WORDS.exec(text);
  if (word === null) return undefined;
  return word[2] === undefined ? `${word[1]}Infinity` : "NaN";
}

const SI_UNIT =
  "[pnuµμmcdhkMG]?(?:m|g|s|l|L|A|V|W|Wh|VA|VAh|[vV][aA][rR]h?|Ah|Hz|Pa|bar|J|N|Nm|Ω|Ohm|S|Sv|mol|B|bit|t)";
const OTHER_UNIT =
  "[°º]\\s?[CFK]?|℃|℉|[Dd]eg\\s?[CF]?|[CFK]|%\\s?(?:RH|rH|rF)?|‰|pp[mbt]|psi[ag]?|mb|mmHg|inHg|atm|in|ft|mi|mph|kph|kmh|kn|kts?|rpm|RPM|dB[Am]?|lx|lux|Lux|pH|NTU|min|sec|h|d|gal|gpm|cfm|lbs?|kwh|KWh|KW|[Vv]olts?|[Aa]mps?|[€$£]";
const UNIT_PART = String.raw`(?:${SI_UNIT}|${OTHER_UNIT})(?:\^?[23]|[²³])?`;
const UNIT = new RegExp(String.raw`^${UNIT_PART}(?:\s?[/·*]\s?${UNIT_PART}){0,2}$`, "u");
const NUMBER_AND_REST = /^([+\u2212-]?[\d.,'’]*\d)(\s?)([^\d\s.,:+-].{0,15})$/u;

/** True for the symbol of a common unit, such as `kWh`, `°C` or `µg/m³`. */
export function isUnit(text: string): boolean {
  return text.length <= 16 && UNIT.test(text);
}

/** Splits `21.5 °C` into number and unit. Returns undefined for other text, and for labels such as `4A`. */
export function splitUnit(text: string): readonly [number: string, unit: string] | undefined {
  const [, number = "", space, unit = ""] = (text.length <= 48 && NUMBER_AND_REST.exec(text)) || [];
  const mayBeLabel = space === "" && /^[ABCFJKLNSd]$/.test(unit) && /^\d+$/.test(number);
  return !mayBeLabel && isUnit(unit) ? [number, unit] : undefined;
}

const [ZERO, NINE, POINT, MINUS] = [48, 57, 46, 45];
/** Up to 15 digits and these powers are exact in a double, so their quotient is rounded only once. */
const POWERS_OF_TEN = Array.from({ length: 16 }, (_, digits) => Number(`1e${digits}`));

/** Parses simple decimals such as `-21.5` several times faster than `Number`. Returns undefined for other fields. */
export function shortDecimal(field: string): number | undefined {
  const first = field.charCodeAt(0) === MINUS ? 1 : 0;
  if (field.length === first || field.length - first >= POWERS_OF_TEN.length) return undefined;
  let digits = 0;
  let decimals = 0;
  for (let at = first; at < field.length; at++) {
    const code = field.charCodeAt(at);
    if (code >= ZERO && code <= NINE) digits = digits * 10 + (code - ZERO);
    else if (code === POINT && decimals === 0 && at + 1 < field.length) decimals = field.length - at - 1;
    else return undefined;
  }
  return (first === 1 ? -digits : digits) / (POWERS_OF_TEN[decimals] as number);
}
