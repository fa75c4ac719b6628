/*
 * Rejected rows are corrected in a spreadsheet, which would run a text such as `=1+1` as a formula. Their file has an
 * apostrophe before each such text, and its import removes it. Both work on whole rows, whose quoting may be invalid.
 */

/** Where a cell may begin, whichever separator the spreadsheet assumes. */
const CELL_START = String.raw`(?<=[,;|\t\r\n][" ]{0,100})`;
/** A text that has apostrophes before its sign gets another one, so that it keeps them. */
const FORMULA = String.raw`(?='{0,100}[=+\-@\uff1d\uff0b\uff0d\uff20])`;
const ADDED = new RegExp(`${CELL_START}'${FORMULA}`, "g");
const UNFINISHED = /[,;|\t\r\n][" ']{0,201}$/;
/** The header of a rejected-rows file, or the reason above a row of InfluxDB's CSV. */
const REJECTED_ROWS = /^"?reason(?: \([^)]*\))*"?[,;|\t ]|\n# line \d+: /;

/** Numbers, and marks such as `-`, stay as they are. */
export function withApostrophes(rows: string, separator: string): string {
  const number = String.raw`[+-][\d.,]*(?:[eE][+-]?\d+)? *"?(?:${RegExp.escape(separator)}|[\r\n])`;
  return rows.replaceAll(new RegExp(`${CELL_START}${FORMULA}(?!${number})`, "g"), "'");
}

/** Leaves any text but that of a rejected-rows file unchanged. */
export async function* withoutApostrophes(pieces: AsyncIterable<string>): AsyncGenerator<string> {
  let hasApostrophes: boolean | undefined;
  let rest = "";
  for await (const piece of pieces) {
    hasApostrophes ??= REJECTED_ROWS.test(piece);
    if (!hasApostrophes) {
      yield piece;
      continue;
    }
    const text = rest + piece;
    rest = UNFINISHED.exec(text)?.[0] ?? "";
    yield text.slice(0, text.length - rest.length).replaceAll(ADDED, "");
  }
  if (rest !== "") yield rest;
}
