import { editDistance } from "@ringtide/common";
import { isQuoted, type Piece, piecesOf } from "./pieces.ts";
import { OWN_SYNTAX, type Syntax } from "./syntax.ts";
import { Fault } from "./tokens.ts";

/*
 * Passwords stand at the end of their statements. So all from the password on is hidden, and a mistake in or behind the
 * password cannot reveal a part of it.
 */

const MASK = "***";
const HIDDEN = `'${MASK}'`;

/** Beginnings of statements that have no password. */
const WITHOUT_PASSWORD =
  /^(?:SELECT|INSERT|DELETE|DROP|SHOW|COUNT|FLUSH|FULL|MERGE|CLEAR|KILL|UNSET|GRANT|REVOKE|LIST|ALTER (?:STORAGE|DATABASE)|(?:CREATE|SET) (?:STORAGE|DATABASE|CONTINUOUS|CQ|TIMESERIES|ALIGNED|ROLE|TTL)) /;

/**
 * The statement with `'***'` in place of its password and of all behind it, for logs and lists of statements. Statements
 * without a password stay as they are. A text that does not parse loses what may be a password. Never throws.
 */
export function withoutPasswords(sql: string, syntax: Syntax = OWN_SYNTAX): string {
  const password = findPassword(sql, syntax.escapesQuotes);
  return password === undefined ? sql : sql.slice(0, password.offset) + HIDDEN;
}

/** The text and its fault, as an error may show them: without passwords. */
export function withoutPasswordsIn(text: string, fault: Fault, { escapesQuotes }: Syntax): [string, Fault] {
  const password = findPassword(text, escapesQuotes);
  if (password === undefined) return [text, fault];
  const shown = text.slice(0, password.offset) + HIDDEN;
  const { offset, length } = fault.place;
  if (offset + length <= password.offset) return [shown, fault];
  const start = Math.min(offset, password.offset);
  const isBehind = length > 0 && offset >= password.offset + password.text.length;
  // Messages have all that they quote of the statement between apostrophes.
  const message = (isBehind ? "behind the password: " : "") + fault.message.replace(/'.*'/s, HIDDEN);
  const broken = fault.broken && "quoted" in fault.broken ? { ...fault.broken, quoted: MASK } : fault.broken;
  return [
    shown,
    new Fault(fault.code, { offset: start, length: shown.length - start }, message, fault.expected, broken),
  ];
}

/** The first password in a text of one or more statements. */
function findPassword(text: string, escapes: boolean): Piece | undefined {
  const pieces = piecesOf(text, escapes);
  let start = 0;
  for (let end = 0; end <= pieces.length; end++) {
    if (end < pieces.length && pieces[end]?.text !== ";") continue;
    const password = passwordOf(pieces.slice(start, end));
    if (password !== undefined) return password;
    start = end + 1;
  }
  return undefined;
}

function passwordOf(statement: readonly Piece[]): Piece | undefined {
  const [first, second] = statement;
  const beginning = `${upper(first)} ${upper(second)} `;
  if (WITHOUT_PASSWORD.test(beginning)) return undefined;
  if (beginning === "CREATE USER " || beginning === "ALTER USER ") return behindName(statement.slice(2));
  // Perhaps a mistyped statement about a user: `CRAETE USER jo 'password'`.
  for (const [at, piece] of statement.entries()) {
    if (isQuoted(piece)) return piece;
    if (isNearly("USER", piece) || isNearly("PASSWORD", piece)) return statement[at + 1];
  }
  return undefined;
}

function behindName([name, ...rest]: readonly Piece[]): Piece | undefined {
  let at = upper(rest[0]) === "SET" ? 1 : 0;
  // The only text in quotes may be the password of a statement whose name was forgotten.
  if (at === 0 && isQuoted(name) && !rest.some(isQuoted)) return name;
  const isKeyword = upper(rest[at]) === "PASSWORD" || (isNearly("PASSWORD", rest[at]) && isQuoted(rest[at + 1]));
  if (isKeyword) at++;
  return rest[at];
}

/** True for the word, also with a typing mistake. */
function isNearly(word: "USER" | "PASSWORD", piece: Piece | undefined): boolean {
  const typed = upper(piece);
  return Math.abs(typed.length - word.length) <= 2 && editDistance(typed, word) <= word.length / 4;
}

/** The word in upper case. No keyword is longer than 20 characters. */
function upper(piece: Piece | undefined): string {
  return piece === undefined || piece.text.length > 20 ? "" : piece.text.toUpperCase();
}
