/* Protects CSV output from spreadsheets that would evaluate text as a formula. */

export const FORMULA_NOTE =
  "note: a spreadsheet would run some of these values as formulas. --for-spreadsheets prevents that; --exact suppresses this note";

/** The characters that start a formula, including their full-width forms. */
const SIGNS = String.raw`[=+\-@\uff1d\uff0b\uff0d\uff20]`;
const FORMULA = new RegExp(String.raw`^(?:[\t\r]|["\s]*${SIGNS})`);
const SIGN = new RegExp(SIGNS);
/** A spreadsheet that splits at semicolons or tabs starts a new cell here, ignoring the field's quotes. */
const GAP = /[;\t\r\n]["\s]*/g;
/** SELECT LAST returns numbers in a text column. */
const NUMBER = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?|Infinity)$/;

/** Inserts an apostrophe before text that would be a formula, and before each part that could become one. */
export function withoutFormulas(text: string): string {
  if (NUMBER.test(text)) return text;
  const parts = text.replaceAll(GAP, (gap, at: number) => (SIGN.test(text.charAt(at + gap.length)) ? `${gap}'` : gap));
  return FORMULA.test(text) ? `'${parts}` : parts;
}
