import { editDistance, withoutTokens } from "@ringtide/common";
import { isQuoted, type Piece, piecesOf } from "./grammar/pieces.ts";
import { Fault } from "./grammar/tokens.ts";
import { OWN_SYNTAX, type Syntax } from "./syntax.ts";

/*
 * Masks passwords in logs and errors. A password is the last part of its statement, so everything from the password on
 * is masked. A mistake in or after the password then cannot reveal part of it.
 */

const MASK = "***";
const HIDDEN = `'${MASK}'`;

/** Matches the first keywords of statements that never contain a password. */
const WITHOUT_PASSWORD =
  /^(?:SELECT|(?:EXPLAIN|EXPLAIN ANALYZE|TRACING) SELECT|INSERT|(?:EXPLAIN )?(?:DELETE|DROP)|SHOW|COUNT|FLUSH|FULL|MERGE|CLEAR|KILL|UNSET|GRANT|REVOKE|REASSIGN|REFRESH|LIST|(?:CREATE|CREATE OR REPLACE|TEST|PAUSE|RESUME) ALERT|ALTER (?:STORAGE|DATABASE|RETENTION|CONTINUOUS|CQ)|(?:CREATE|SET) (?:STORAGE|DATABASE|RETENTION|CONTINUOUS|CQ|TIMESERIES|ALIGNED|ROLE|TOKEN|TTL)) /;

/**
 * Replaces the password, and everything after it, with `'***'`, for logs and query lists. Tokens are masked too. Other
 * statements are unchanged. In text that does not parse, anything that may be a password is masked. Never throws.
 */
export function withoutPasswords(sql: string, syntax: Syntax = OWN_SYNTAX): string {
  const password = findPassword(sql, syntax.escapesQuotes);
  return withoutTokens(password === undefined ? sql : sql.slice(0, password.offset) + HIDDEN);
}

/** Masks passwords in a statement and its fault, so that an error can show both. */
export function withoutPasswordsIn(sql: string, fault: Fault, { escapesQuotes }: Syntax): [string, Fault] {
  const password = findPassword(sql, escapesQuotes);
  const text = withoutTokens(sql);
  if (password === undefined) return [text, fault];
  const shown = text.slice(0, password.offset) + HIDDEN;
  const { offset, length } = fault.place;
  if (offset + length <= password.offset) return [shown, fault];
  const start = Math.min(offset, password.offset);
  const isBehind = length > 0 && offset >= password.offset + password.text.length;
  // This relies on messages quoting statement text only in '…' and containing no other apostrophe (see `Fault`).
  const message = (isBehind ? "after the password: " : "") + fault.message.replace(/'.*'/s, HIDDEN);
  const broken = fault.broken && "quoted" in fault.broken ? { ...fault.broken, quoted: MASK } : fault.broken;
  return [
    shown,
    new Fault(fault.code, { offset: start, length: shown.length - start }, message, fault.expected, broken),
  ];
}

/** Finds the first password in one or more statements. */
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
  const [first, second, third] = statement;
  const beginning = `${upper(first)} ${upper(second)} `;
  if (WITHOUT_PASSWORD.test(`${beginning}${upper(third)} `)) return undefined;
  if (beginning === "CREATE USER " || beginning === "ALTER USER ") return behindName(statement.slice(2));
  // This may be a mistyped user statement: `CRAETE USER jo 'password'`.
  for (const [at, piece] of statement.entries()) {
    if (isQuoted(piece)) return piece;
    if (isNearly("USER", piece) || isNearly("PASSWORD", piece)) return statement[at + 1];
  }
  return undefined;
}

function behindName([name, ...rest]: readonly Piece[]): Piece | undefined {
  let at = upper(rest[0]) === "SET" ? 1 : 0;
  // Treat a lone quoted string as the password, because the user name may be missing.
  if (at === 0 && isQuoted(name) && !rest.some(isQuoted)) return name;
  const isKeyword = upper(rest[at]) === "PASSWORD" || (isNearly("PASSWORD", rest[at]) && isQuoted(rest[at + 1]));
  if (isKeyword) at++;
  return rest[at];
}

/** True if the piece is `word`, allowing for typos. */
function isNearly(word: "USER" | "PASSWORD", piece: Piece | undefined): boolean {
  const typed = upper(piece);
  return Math.abs(typed.length - word.length) <= 2 && editDistance(typed, word) <= word.length / 4;
}

/** Returns the piece in upper case, or "" if it is longer than any keyword. */
function upper(piece: Piece | undefined): string {
  return piece === undefined || piece.text.length > 20 ? "" : piece.text.trimEnd().toUpperCase();
}
