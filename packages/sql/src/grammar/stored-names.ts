/*
 * Where names end in the stored texts of continuous queries and alerts. These are the rules of the releases that stored
 * them, so nothing here may change. A new text is stored only if these rules agree with `skipInName` about it.
 */

/**
 * - `short`: two dashes, `&&` and spaces beyond ASCII always end a name, as they did up to release 0.4.0.
 * - `usual`: they belong to the name where ending it would leave a valid statement about another path.
 * - `long`: `&&` and spaces beyond ASCII also join two words.
 */
export type StoredReading = "short" | "usual" | "long";

/** Includes the dots of paths, the braces of placeholders, and the backslash of escapes. */
const CHAR = String.raw`\w:@#$%*+.{}\\`;
const BEYOND_ASCII = String.raw`[^\s\0-\x7f]`;
const SPACE_BEYOND_ASCII = String.raw`[^\S\0-\x7f]`;
const SLASH = String.raw`/(?!\*)`;

const REST = new RegExp(String.raw`(?:[${CHAR}&\-\x80-\uffff]+|${SLASH})*`, "y");
const REST_BEFORE_SPACE = new RegExp(`(?:[${CHAR}&-]+|${BEYOND_ASCII}|${SLASH})*`, "y");
const SPACES = new RegExp(`${SPACE_BEYOND_ASCII}*`, "y");
const COMMENT_MARK = /\/\*|\*\//g;

const CLAUSE_WORDS =
  "from|into|where|as|and|or|not|in|is|like|regexp|between|when|then|else|group|having|fill|without|order|asc|desc|" +
  "limit|offset|slimit|soffset|align|disable|values|with";
const KEYWORD = new RegExp(
  `^(?:${CLAUSE_WORDS}|select|insert|delete|create|drop|alter|show|by|root|time|true|false|null|nan|timeseries|password)$`,
  "i",
);
/** A number, date or duration, possibly after an operator. Also a wildcard on its own. */
const NUMBER = /^[*/%]*(?:\.?\d(?:[\d.:+*/%-]|(?<=\d)(?:mo|[mun]s|[ywdhmsetz]))*)?$/i;
/** What a statement can have after a name. The words of a comment rarely begin like this. */
const AFTER_NAME = new RegExp(
  String.raw`[^\S\n]*(?:$|[\n,;()<>=!+*/%&|-])|\s+(?:[\d?]|(?:${CLAUSE_WORDS}|end|nulls|level|details|aligned|tags|` +
    String.raw`attributes|add|set|drop|rename|upsert|to|on|inf|boolean|int32|int64|float|double|text|string|blob|date|timestamp)\b)`,
  "iy",
);
/** What a statement can have after a path. Unlike AFTER_NAME, it lacks common words such as `to` and `in`. */
const AFTER_PATH = new RegExp(
  String.raw`[^\S\n]*(?:$|[\n,;]|--|/\*)|\s+(?:\(\s*time|(?:\d\w*|inf|\?)\s*(?:;|$)|` +
    String.raw`(?:where|s?limit|s?offset|fill|having|without|disable|(?:group|order|align)\s+by)\b)`,
  "iy",
);
const AFTER_TRAILING_SPACE = /$|[\s,;().]/y;

/** No decision looks further back than this, which keeps the scan linear. */
const LOOK_BACK = 256;

/** Skips the characters at `at` if they could end the name that begins at `start`, but belong to it. */
export function skipInStoredName(text: string, start: number, at: number, reading: StoredReading): number {
  const char = text.charAt(at);
  if (reading === "short" || (char !== "-" && char !== "&" && char !== "/" && char < "\x80")) return at;
  const before = text.slice(Math.max(start, at - LOOK_BACK), at);
  if ("'\"`".includes(before.slice(-1)) || KEYWORD.test(before) || NUMBER.test(before)) return at;
  const node = before.slice(before.lastIndexOf(".") + 1);
  // Text that was copied from a web page may have such spaces between all its words.
  const spacesSeparate = start > 0 && endOfMatch(SPACES, text, start - 1) >= start;
  const rest = spacesSeparate ? REST_BEFORE_SPACE : REST;
  if (text.startsWith("/*", at)) {
    const isPath = node.length < at - start;
    return isPath && !isClosedComment(text, at) ? at + 2 : at;
  }
  if (text.startsWith("--", at)) return skipDashes(text, at, node, rest, reading) ?? at;
  if (text.startsWith("&&", at)) {
    if (node.includes(":")) return endOfMatch(rest, text, at);
    return reading === "long" ? at + 2 : at;
  }
  if (spacesSeparate) return at;
  const end = endOfMatch(SPACES, text, at);
  if (text.startsWith("--", end)) return skipDashes(text, end, node, rest, reading) ?? at;
  return reading === "long" || endOfMatch(AFTER_TRAILING_SPACE, text, end) >= 0 ? end : at;
}

/** Returns the end of the name if the dashes at `at` continue its `node`, and undefined if they start a comment. */
function skipDashes(text: string, at: number, node: string, rest: RegExp, reading: StoredReading): number | undefined {
  const end = endOfMatch(rest, text, at);
  const attached = text.slice(at, end);
  const [isTag, hasOnlyDashes] = [node.includes(":"), !/[^-]/.test(attached)];
  if (node === "" || attached.includes(".") || (isTag && !hasOnlyDashes)) return end;
  if (node === "*" || node === "**") return undefined;
  const next = text.charAt(end);
  // Dashes before a space start a comment. Tags are an exception, because senders write `--` for a missing value.
  if (hasOnlyDashes && /\s/.test(next)) return isTag && mayFollowPath(text, end) ? end : undefined;
  // `a--, b` is a common way to comment out the rest of a list.
  if (hasOnlyDashes && next === "," && !isTag && reading === "usual") return undefined;
  return endOfMatch(AFTER_NAME, text, end) >= 0 ? end : undefined;
}

/** True if the text at `at` looks like the rest of a statement after a path, rather than the words of a comment. */
function mayFollowPath(text: string, at: number): boolean {
  return endOfMatch(AFTER_PATH, text, at) >= 0;
}

const ATTACHED_DASHES = /[^\S\0-\x7f]*(--[^\n]*)/y;

/** True if a reading was rejected because the comment after the unquoted path that ends at `end` could be a part of it. */
export function isCutShort(text: string, path: string, end: number): boolean {
  ATTACHED_DASHES.lastIndex = end;
  const comment = ATTACHED_DASHES.exec(text)?.[1];
  if (comment === undefined || /^-+[ \t\r]/.test(comment) || path.endsWith("*")) return false;
  return /[<>=]|\broot\.|\b(?:where|limit)\b|^\S*\.\S/i.test(comment) || /:[^.]*$/.test(path);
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
