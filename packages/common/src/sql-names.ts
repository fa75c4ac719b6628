/*
 * Decides where a name without quotes ends in SQL. Two dashes, `&&` and spaces beyond ASCII belong to the name that they
 * touch, because names may contain them. Elsewhere they start a comment, mean AND or separate words. A pattern may
 * contain a slash before a star, so after a path these start a comment only if it is closed.
 */

import { isNode } from "./names.ts";

/** Includes the dots of paths, the braces of placeholders, and the backslash of escapes. */
const CHAR = String.raw`\w:@#$%*+.{}\\`;
const BEYOND_ASCII = String.raw`[^\s\0-\x7f]`;
const SPACE_BEYOND_ASCII = String.raw`[^\S\0-\x7f]`;
const SLASH = String.raw`/(?!\*)`;

/** The characters that are part of a name wherever they are. */
const PLAIN = new RegExp(`(?:[${CHAR}]+|${BEYOND_ASCII}|-(?!-)|&(?!&)|${SLASH})*`, "y");
const SPACES = new RegExp(`${SPACE_BEYOND_ASCII}*`, "y");
const COMMENT_MARK = /\/\*|\*\//g;

const KEYWORD = new RegExp(
  "^(?:from|into|where|as|and|or|not|in|is|like|regexp|between|when|then|else|group|having|fill|without|order|asc|desc|" +
    "limit|offset|slimit|soffset|align|disable|values|with|select|insert|delete|create|drop|alter|show|by|root|time|" +
    "true|false|null|nan|timeseries|password)$",
  "i",
);
/** A number, date or duration, possibly after an operator. Also a wildcard on its own. */
const NUMBER = /^[*/%]*(?:\.?\d(?:[\d.:+*/%-]|(?<=\d)(?:mo|[mun]s|[ywdhmsetz]))*)?$/i;
/** No keyword or number is longer. The limit keeps the scan linear. */
const MAX_WORD_LENGTH = 256;

/**
 * Returns the end of the unquoted characters at `from`, in a name or path that begins at `start`. It may have quoted
 * nodes before `from`.
 */
export function endOfName(text: string, start: number, from: number): number {
  for (let at = from; ; ) {
    const end = endOfMatch(PLAIN, text, at);
    at = skipInName(text, start, end);
    if (at === end) return end;
  }
}

/** Skips the characters at `at` if they could end the name that begins at `start`, but belong to it. */
export function skipInName(text: string, start: number, at: number): number {
  const char = text.charAt(at);
  if ((char !== "-" && char !== "&" && char !== "/" && char < "\x80") || "'\"`".includes(text.charAt(at - 1)))
    return at;
  const word = at - start > MAX_WORD_LENGTH ? undefined : text.slice(start, at);
  if (word !== undefined && (KEYWORD.test(word) || NUMBER.test(word))) return at;
  if (text.startsWith("/*", at)) {
    const isPath = word === undefined || word.includes(".");
    return isPath && !isClosedComment(text, at) ? at + 2 : at;
  }
  if (text.startsWith("--", at) || text.startsWith("&&", at)) return at + 2;
  // Text that was copied from a web page may have such spaces between all its words.
  const followsSpace = start > 0 && endOfMatch(SPACES, text, start - 1) >= start;
  return followsSpace ? at : endOfMatch(SPACES, text, at);
}

/** Puts the last name of a path into backquotes if it has dashes, which a node of 0.6.0 could read as a comment. */
export function withQuotedEnd(path: string): string {
  const at = path.lastIndexOf(".") + 1;
  const last = path.slice(at);
  return last.includes("--") && !last.endsWith('"') && isNode(last) ? `${path.slice(0, at)}\`${last}\`` : path;
}

/** The end of a later comment does not count. */
function isClosedComment(text: string, at: number): boolean {
  COMMENT_MARK.lastIndex = at + 2;
  return COMMENT_MARK.exec(text)?.[0] === "*/";
}

/** Returns -1 if the sticky pattern does not match. */
function endOfMatch(pattern: RegExp, text: string, at: number): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : -1;
}

/** True if the text has characters that names may contain, but that have another meaning outside names. */
export function hasSeparator(text: string): boolean {
  return SEPARATOR.test(text);
}

const SEPARATOR = new RegExp(`--|&&|${SPACE_BEYOND_ASCII}`);
