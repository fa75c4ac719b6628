import { endOfQuoted, skipBlank } from "@ringtide/common";

/** A word, a quoted string or a semicolon, with its offset in the statement. */
export interface Piece {
  readonly text: string;
  readonly offset: number;
}

const QUOTES: ReadonlySet<string> = new Set(["'", '"', "`"]);

/** Matches a run of characters up to whitespace, a quote, a semicolon or a comment. */
const WORD = /(?:[^\s'"`;/-]+|\/(?!\*)|-(?!-))+/y;

/**
 * Splits text into at most `limit` pieces. Unlike the scanner, this accepts any text, even with an unterminated string.
 * With `escapes`, a backslash escapes a quote inside a string.
 */
export function piecesOf(text: string, escapes: boolean, limit = Number.POSITIVE_INFINITY): Piece[] {
  const pieces: Piece[] = [];
  for (let at = skipBlank(text, 0); at < text.length && pieces.length < limit; ) {
    const end = endOfPiece(text, at, escapes);
    pieces.push({ text: text.slice(at, end), offset: at });
    at = skipBlank(text, end);
  }
  return pieces;
}

function endOfPiece(text: string, at: number, escapes: boolean): number {
  const char = text.charAt(at);
  if (char === ";") return at + 1;
  if (QUOTES.has(char)) {
    const end = endOfQuoted(text, at, escapes && char !== "`");
    return end < 0 ? text.length : end;
  }
  WORD.lastIndex = at;
  // Only an unterminated comment fails to match. It extends to the end of the text.
  return WORD.test(text) ? WORD.lastIndex : text.length;
}

/** True for a piece in any kind of quotes, terminated or not. */
export function isQuoted(piece: Piece | undefined): boolean {
  return piece !== undefined && QUOTES.has(piece.text.charAt(0));
}
