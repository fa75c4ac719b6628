import { endOfQuoted, skipBlank } from "@ringtide/common";
import { endOfBackQuoted } from "./back-quotes.ts";

const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r" };

/** Returns the statement on one line, without comments. Line breaks inside strings become escapes. */
export function oneLine(statement: string): string {
  let line = "";
  for (let at = skipBlank(statement, 0); at < statement.length; ) {
    const blankEnd = skipBlank(statement, at);
    if (blankEnd > at) {
      if (blankEnd < statement.length) line += " ";
      at = blankEnd;
      continue;
    }
    const char = statement.charAt(at);
    const isQuote = char === "'" || char === '"';
    const end = isQuote ? endOfQuoted(statement, at) : char === "`" ? endOfBackQuoted(statement, at) : at + 1;
    line += statement.slice(at, end < 0 ? undefined : end).replaceAll(/[\r\n]/g, (found) => ESCAPES[found] ?? found);
    at = end < 0 ? statement.length : end;
  }
  return line;
}
