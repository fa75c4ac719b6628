import { SqlScanner } from "@ringtide/common";

/** A word, a quoted string or a semicolon, with its offset in the statement. */
export interface Piece {
  readonly text: string;
  readonly offset: number;
}

const QUOTES: ReadonlySet<string> = new Set(["'", '"', "`"]);

/**
 * Splits text into at most `limit` pieces. Unlike the parser, this accepts any text, even with an unterminated string.
 * With `escapes`, a backslash escapes a quote inside a string.
 */
export function piecesOf(text: string, escapes: boolean, limit = Number.POSITIVE_INFINITY): Piece[] {
  const pieces: Piece[] = [];
  /** The end of the last piece, if that is a word. Symbols other than the semicolon are parts of words here. */
  let wordEnd = -1;
  for (const scanner = new SqlScanner(text, { escapes }); scanner.next(); ) {
    const isWord = scanner.kind === "word" || (scanner.kind === "symbol" && scanner.text !== ";");
    const begun = isWord && scanner.start === wordEnd ? pieces.pop() : undefined;
    if (pieces.length >= limit) break;
    const offset = begun?.offset ?? scanner.start;
    pieces.push({ text: text.slice(offset, scanner.end), offset });
    wordEnd = isWord ? scanner.end : -1;
  }
  return pieces;
}

/** True for a piece in any kind of quotes, terminated or not. */
export function isQuoted(piece: Piece | undefined): boolean {
  return piece !== undefined && QUOTES.has(piece.text.charAt(0));
}
