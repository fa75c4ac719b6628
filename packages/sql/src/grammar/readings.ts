import { mayFollowPath } from "@ringtide/common";
import type { IToken } from "chevrotain";
import { placeOf } from "./operand.ts";
import { Fault, K, keywordOf, lengthOf, quote, RootPath } from "./tokens.ts";

/*
 * Checks the statements in which the end of a name is ambiguous; see `NameReading`. A statement that removes something
 * is rejected if a wrong guess could remove more. The others get a note.
 */

const ADVICE = "put a space before a comment, or put the name in backquotes";

/** A comment that touches the token before it. */
const ATTACHED_COMMENT = /[^\S\0-\x7f]*(--[^\n]*|\/\*.*?\*\/)/sy;
const END_OF_LINE = /[ \t\r;]*(?:\n|$)/y;
/** A comment with a comparison or a path may be the rest of a mistyped statement. */
const LIKE_SQL = /[<>=]|\broot\.|\b(?:where|limit)\b/i;

/** True for a statement that can remove data or properties, or change who has access to them. */
export function removes(tokens: readonly IToken[]): boolean {
  // A preview must read its paths as the deletion does.
  const [first, second] = tokens
    .slice(0, 4)
    .filter(({ tokenType }) => tokenType !== K.EXPLAIN && tokenType !== K.VERBOSE);
  return (
    /^(?:delete|drop|deactivate|unset|revoke|alter|grant)$/i.test(first?.image ?? "") || second?.tokenType === K.TTL
  );
}

function endOf(token: IToken): number {
  return token.startOffset + lengthOf(token);
}

function ambiguous(token: IToken): Fault {
  return new Fault("SQL_SYNTAX", placeOf(token), `it is unclear where the name ${quote(token.image)} ends: ${ADVICE}`);
}

/** Examines the comments that touch a name. Throws if one may be a part of it that matters, or else returns a note. */
export function checkComments(sql: string, tokens: readonly IToken[]): string | undefined {
  let note: string | undefined;
  for (const token of tokens) {
    ATTACHED_COMMENT.lastIndex = endOf(token);
    const comment = ATTACHED_COMMENT.exec(sql)?.[1];
    if (comment === undefined || !isUnquotedName(sql, token)) continue;
    const hasSpace = /^(?:-+|\/\*+)[ \t\r\n]/.test(comment);
    const mayBeSql =
      LIKE_SQL.test(comment) || (comment.startsWith("--") && mayFollowPath(comment.replace(/^-+/, ""), 0));
    if (removes(tokens) && (!hasSpace || mayBeSql)) throw ambiguous(token);
    if ((hasSpace && !mayBeSql) || comment.startsWith("/*") || token.image.endsWith("*")) continue;
    const mayBePath = LIKE_SQL.test(comment) || /^\S*\.\S/.test(comment) || endsInTag(token.image);
    if (token.tokenType === RootPath && !hasSpace && mayBePath) throw ambiguous(token);
    note ??= commentNote(token.image);
  }
  return note;
}

/**
 * For a statement that `checkComments` rejects: returns the names with the first word of their comments, such as `root.a--old`
 * for `root.a--old rows`. Returns undefined if a comment could be the rest of a mistyped statement.
 */
export function namesWithComments(sql: string, tokens: readonly IToken[]): readonly string[] | undefined {
  const names: string[] = [];
  for (const token of tokens) {
    ATTACHED_COMMENT.lastIndex = endOf(token);
    const comment = ATTACHED_COMMENT.exec(sql)?.[1];
    if (comment === undefined || !isUnquotedName(sql, token)) continue;
    const word = /^--[\p{L}\w-]+(?=[,.:;!]?(?:\s|$))/u.exec(comment)?.[0];
    if (word === undefined || LIKE_SQL.test(comment) || endsInTag(token.image)) return undefined;
    names.push(token.image + word);
  }
  return names;
}

/** Dashes are common in tag values, which come and go. */
export function endsInTag(path: string): boolean {
  return /:[^.]*$/.test(path);
}

export function commentNote(name: string): string {
  return `the -- after ${quote(name)} was read as a comment: ${ADVICE}`;
}

/** True if the end of a name could be a comment of one word: it has no dot, and nothing follows it on its line. */
export function mayEndInComment(sql: string, token: IToken): boolean {
  const dashes = token.image.indexOf("--");
  END_OF_LINE.lastIndex = endOf(token);
  return dashes > token.image.lastIndexOf(".") && END_OF_LINE.test(sql);
}

function isUnquotedName(sql: string, token: IToken): boolean {
  const isName = /Path$|^Identifier$/.test(token.tokenType.name) && keywordOf(token.image) === undefined;
  return isName && !"'\"`".includes(sql.charAt(endOf(token) - 1));
}

/** Examines the names that took in what could be a comment or a space. Throws, or returns a note, in the same way. */
export function checkJoined(sql: string, tokens: readonly IToken[], joined: readonly IToken[]): string | undefined {
  let note: string | undefined;
  for (const token of joined) {
    const node = token.image.slice(token.image.lastIndexOf(".") + 1);
    const after = sql.slice(endOf(token), endOf(token) + 100);
    // The paths after the comma may have been commented out.
    if (node.endsWith("--") && /^[ \t]*,/.test(after) && removes(tokens)) throw ambiguous(token);
    if (node !== node.trimEnd())
      note ??= `the name ${quote(node)} ends with a space beyond ASCII: remove it, or put the name in backquotes`;
    else if (node.endsWith("--") || (node.includes("--") && /^[ \t\r]*\n/.test(after)))
      note ??= `${quote(node)} was read as one name: ${ADVICE}`;
  }
  return note;
}

/** Explains why a statement with this name may have found nothing. */
export function hintOn({ image }: IToken): string {
  return `${quote(image)} was read as one path: put an ordinary space before a comment or an operator`;
}
