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
