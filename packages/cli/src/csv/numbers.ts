import type { DecimalSign } from "./options.ts";

/* The ways in which people write numbers. */

const PLAIN = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const WORDS = /^([+-]?)(?:(nan)|inf|infinity)$/i;
const GROUPED: Readonly<Record<DecimalSign, RegExp>> = {
  point: /^[+-]?[1-9]\d{0,2}([,'’\s])\d{3}(?:\1\d{3})*(?:\.\d+)?$/,
  comma: /^[+-]?[1-9]\d{0,2}([.'’\s])\d{3}(?:\1\d{3})*(?:,\d+)?$/,
};
const MISSING = /^(?:|null|na|#?n\/a)$/i;

/** True for what stands for no value in a column that has no texts. */
export function isMissing(text: string): boolean {
  return text.length <= 4 && MISSING.test(text);
}

/** The number as `Number` reads it. Undefined when the text is none with that decimal sign. */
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

const [ZERO, NINE, POINT, MINUS] = [48, 57, 46, 45];
/** Numbers of so many digits are exact in a double, and so are these powers. Their quotient is then rounded once. */
const POWERS_OF_TEN = Array.from({ length: 16 }, (_, digits) => Number(`1e${digits}`));

/** What `Number` makes of most fields, such as `-21.5`, several times as fast. Undefined for all others. */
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
