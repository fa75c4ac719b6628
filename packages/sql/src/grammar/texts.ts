import { endOfQuoted } from "@ringtide/common";
import type { Syntax } from "../syntax.ts";

/** How quoted strings are scanned. */
export type TextSyntax = Pick<Syntax, "keepsBackslashes" | "escapesQuotes"> & {
  /** `\'` ends the string if the statement can continue there. Only used with `escapesQuotes`. */
  readonly endsAtBackslashes?: boolean;
};

/** Returns the position after a quoted string, or -1 if it is unterminated. */
export function endOfText(sql: string, from: number, { escapesQuotes, endsAtBackslashes }: TextSyntax): number {
  return endsAtBackslashes === true ? endBehindBackslash(sql, from) : endOfQuoted(sql, from, escapesQuotes);
}

/** Matches text that can follow a value. */
const AFTER_VALUE = /\s*(?:[,);&|]|$)|\s+[a-z]/iy;

function endBehindBackslash(sql: string, from: number): number {
  const mark = sql.charAt(from);
  for (let at = from + 1; at < sql.length; at++) {
    const char = sql.charAt(at);
    if (char === "\\" && sql.charAt(at + 1) === mark) {
      AFTER_VALUE.lastIndex = at + 2;
      if (AFTER_VALUE.test(sql)) return at + 2;
      at++;
    } else if (char === mark) {
      if (sql.charAt(at + 1) !== mark) return at + 1;
      at++;
    }
  }
  return -1;
}

/** Converts a quoted string to Ringtide's escaping rules. */
export function ownText(quoted: string, { keepsBackslashes, escapesQuotes }: TextSyntax): string {
  if (!keepsBackslashes || !quoted.includes("\\")) return quoted;
  if (!escapesQuotes) return quoted.replaceAll("\\", "\\\\");
  const mark = quoted.charAt(0);
  const text = quoted.slice(1, -1).replaceAll(/\\([\s\S]?)/g, (_, next: string) => {
    return next === mark ? `\\\\\\${next}` : `\\\\${next === "\\" ? "\\\\" : next}`;
  });
  return mark + text + mark;
}
