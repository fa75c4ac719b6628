import { SqlScanner } from "@ringtide/common";

const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r" };

/** Returns the statement on one line, without comments. Line breaks inside strings become escapes. */
export function oneLine(statement: string): string {
  let line = "";
  let end = 0;
  for (const scanner = new SqlScanner(statement, { isScript: true }); scanner.next(); end = scanner.end) {
    if (line !== "" && scanner.start > end) line += " ";
    line += scanner.text.replaceAll(/[\r\n]/g, (found) => ESCAPES[found] ?? found);
  }
  return line;
}
