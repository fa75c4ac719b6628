/* Protects CSV output from spreadsheets that would run a text as a formula. */

export const FORMULA_NOTE =
  "note: a spreadsheet would run some of these texts as formulas. --for-spreadsheets prevents that; --exact says that no spreadsheet reads them";

/** With these characters a spreadsheet begins a formula, also in their wide forms. */
const SIGNS = String.raw`[=+\-@\uff1d\uff0b\uff0d\uff20]`;
const FORMULA = new RegExp(String.raw`^(?:[\t\r]|["\s]*${SIGNS})`);
const SIGN = new RegExp(SIGNS);
/**
 * Where lists are separated by semicolons or tabs, a spreadsheet ends a cell at these, and the quotes of the field do
 * not count.
 */
const GAP = /[;\t\r\n]["\s]*/g;
/** SELECT LAST has numbers in a column of texts. */
const NUMBER = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?|Infinity)$/;

/** Puts an apostrophe before a text that would be a formula, and before each part of it that could become one. */
export function withoutFormulas(text: string): string {
  if (NUMBER.test(text)) return text;
  const parts = text.replaceAll(GAP, (gap, at: number) => (SIGN.test(text.charAt(at + gap.length)) ? `${gap}'` : gap));
  return FORMULA.test(text) ? `'${parts}` : parts;
}
