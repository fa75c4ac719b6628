import { QUOTED_CHAR } from "@ringtide/common";
import type { Syntax } from "../syntax.ts";
import { IN_SINGLE_QUOTES, ownPath, withOwnQuotes } from "./back-quotes.ts";

/*
 * The scanner's regular expressions. A path is a single token, so that its nodes can be keywords, dates or numbers
 * (`root.last.count`, `d1.2020-01-01`). The patterns also match invalid paths (`root..a`, `d*`), which are rejected
 * later with a clear message instead of one about a stray dot.
 */

/** The escapes with which `printable` shows characters beyond ASCII, so that a path from the shell can be typed back. */
const SHOWN_BEYOND_ASCII = String.raw`\\u(?:00[89][\da-f]|202[89a-e]|206[6-9])`;
const SHOWN_CHAR = String.raw`${SHOWN_BEYOND_ASCII}|\\u00(?!0a)(?:[01][\da-f]|7f)|\\[tr]`;
const BEYOND_ASCII = String.raw`(?:(?!\s)[\u0080-\uffff]|${SHOWN_BEYOND_ASCII})`;
/** The first character of a node. It excludes `&`, `-` and `+`, which start operators there: `&&`, `-5`, `+ 1d`. */
const NODE_START = String.raw`(?:[A-Za-z0-9_:@#$%*]|${BEYOND_ASCII}|\/(?!\*))`;
/** The other characters of a node. At `--`, `&&` and the start of a comment, `skipInName` decides. */
const NODE_CHAR = String.raw`(?:[A-Za-z0-9_:@#$%*+]|${BEYOND_ASCII}|-(?!-)|&(?!&)|\/(?!\*))`;
/** A character of a double-quoted name in which a backslash escapes any character. */
const ESCAPED_CHAR = String.raw`(?:[^"\\\n]|""|\\.)`;
/** A name that ends at any operator character. */
const NAME = `(?:[A-Za-z0-9_:@#$]|${BEYOND_ASCII})+`;
/** Keywords that can follow an operand, and so are not the second operand of a multiplication. */
const NEXT_WORDS =
  "from|as|into|and|or|not|in|is|like|regexp|between|then|else|end|when|" +
  "group|having|fill|without|order|limit|offset|slimit|soffset|align|disable|asc|desc";
/** A star after a name is a wildcard unless a value follows: `SELECT a* FROM`, but not `SELECT a*b FROM`. */
const STAR_BEHIND = String.raw`(?:\*(?=\.|\s*(?:[,);<>=!&|]|$)|\s+(?:${NEXT_WORDS})\b))?`;
const NODE_WITHOUT_SIGNS = String.raw`(?:\*{1,2}(?:${NAME}${STAR_BEHIND})?|${NAME}${STAR_BEHIND})`;

const DATE = String.raw`\d{4}([-/.])\d{1,2}\2\d{1,2}`;
const CLOCK = String.raw`\d{1,2}:\d{2}(?::\d{2}(?:\.\d+)?)?`;
/**
 * The offset after a time of day. After a bare date, only the long form is an offset, because `2020-01-31-02` more
 * likely ends with an hour.
 */
const OFFSET = String.raw`(?:[Zz]|[+\u2212-]\d{2}(?::?\d{2}(?::?\d{2})?)?)`;
const DATE_OFFSET = String.raw`(?:[Zz]|[+\u2212-]\d{2}:\d{2}(?::\d{2})?)`;
/**
 * If one of these follows a number, the number is part of a name: `5x`, `1-phase`. The third pattern applies only to
 * integers: `0-10v`, `5-6.x`.
 */
const GOES_ON = `[A-Za-z0-9_@#$.:]|${BEYOND_ASCII}`;
const GOES_ON_BEHIND_SIGN = `%|[-+/][A-Za-z_]`;
const INTEGER_GOES_ON = String.raw`[-+/](?:\d{1,20}[-+/]){0,4}\d{0,20}\.?[A-Za-z_]`;

/** Matches a token that starts like a number. Captures: 1 date, 2 its separator, 3 duration, 4 decimal, 5 integer. */
function numericPattern(signsEndNames: boolean): RegExp {
  const integerEnd = signsEndNames ? "" : `(?!${INTEGER_GOES_ON})`;
  return new RegExp(
    String.raw`(?:(${DATE}(?:(?:[Tt]|[ \t]+)${CLOCK}(?:[ \t]?${OFFSET})?|(?:[ \t]?${DATE_OFFSET})?))` +
      String.raw`|((?:\d+(?:[Mm][OoSs]|[UuNn][Ss]|[YyWwDdHhMmSs]))+)` +
      String.raw`|((?:\d+\.\d*|\.\d+)(?:[Ee][+-]?\d+)?|\d+[Ee][+-]?\d+)|(\d+)${integerEnd})` +
      `(?!${GOES_ON}${signsEndNames ? "" : `|${GOES_ON_BEHIND_SIGN}`})`,
    "y",
  );
}

/** The token patterns for one part of a statement. */
export interface Patterns {
  /** A path that begins with a word. */
  readonly word: RegExp;
  /** A path that begins with a name in double quotes. */
  readonly quoted: RegExp;
  readonly numeric: RegExp;
  /** A target path of INTO, which may contain `${1}`. */
  readonly target: RegExp;
  /** The rest of a path, from the middle of an unquoted node. Undefined where operators end names. */
  readonly restOfWord: RegExp | undefined;
  readonly restOfTarget: RegExp;
  /** Converts a path to Ringtide's form. */
  readonly own: (written: string, quotesKeywords?: boolean) => string;
}

function patternsOf({ hasBackQuotes, keepsBackslashes, namesKeepQuotes }: Syntax, signsEndNames: boolean): Patterns {
  const backQuoted = hasBackQuotes ? "`(?:[^`]|``)+`|" : "";
  const quotedChar = keepsBackslashes
    ? `(?:[^"\\n]|"")`
    : namesKeepQuotes
      ? ESCAPED_CHAR
      : `(?:${QUOTED_CHAR}|${SHOWN_CHAR})`;
  const singleQuoted = namesKeepQuotes ? `${IN_SINGLE_QUOTES}|` : "";
  const respelled = keepsBackslashes ? escaped : namesKeepQuotes ? withOwnQuotes : withShownChars;
  const start = signsEndNames ? NODE_WITHOUT_SIGNS : `${NODE_START}${NODE_CHAR}*`;
  const node = signsEndNames ? `(?:"${quotedChar}*"|${NODE_WITHOUT_SIGNS})?` : `(?:"${quotedChar}*"|${NODE_CHAR})*`;
  const moreNodes = String.raw`(?:\.(?:${backQuoted}${singleQuoted}${node}))`;
  const flags = signsEndNames ? "iuy" : "uy";
  const target = `(?:${backQuoted}"${quotedChar}*"|(?:${NODE_CHAR}|[{}])+)`;
  const quotedNode = `(?:${backQuoted}${singleQuoted}"${quotedChar}*")`;
  return {
    target: new RegExp(String.raw`${target}(?:\.${target}?)*`, "uy"),
    word: new RegExp(`(?:${backQuoted}${start})${moreNodes}*`, flags),
    quoted: new RegExp(`"${quotedChar}+"${moreNodes}+`, flags),
    restOfWord: signsEndNames ? undefined : new RegExp(`${NODE_CHAR}*(?:(?<=\\.)${quotedNode})?${moreNodes}*`, flags),
    restOfTarget: new RegExp(String.raw`${target}?(?:\.${target}?)*`, "uy"),
    numeric: numericPattern(signsEndNames),
    own: (written, quotesKeywords) => ownPath(respelled(written), quotesKeywords),
  };
}

const ESCAPES = new RegExp(String.raw`\\\\|(${SHOWN_CHAR})`, "g");

/** Replaces the escapes of `printable` with their characters, except in backquotes. */
export function withShownChars(path: string): string {
  if (!path.includes("\\")) return path;
  return path.replaceAll(/`[^`]*`|"[^"]*"|[^`"]+/g, (part) => {
    if (part.startsWith("`")) return part;
    return part.replaceAll(ESCAPES, (found, shown: string | undefined) => {
      return shown === undefined ? found : (JSON.parse(`"${shown}"`) as string);
    });
  });
}

/** Doubles the backslashes of names in double quotes. */
function escaped(path: string): string {
  if (!path.includes("\\")) return path;
  return path.replaceAll(/`(?:[^`]|``)+`|"(?:[^"]|"")*"/g, (node) => {
    return node.startsWith("`") ? node : node.replaceAll("\\", "\\\\");
  });
}

interface StatementPatterns {
  readonly paths: Patterns;
  /** Used where expressions are allowed. */
  readonly expressions: Patterns;
}

const BY_SYNTAX = new WeakMap<Syntax, StatementPatterns>();

/** Returns the patterns of a syntax, which are built once and cached. */
export function patternsFor(syntax: Syntax): StatementPatterns {
  const known = BY_SYNTAX.get(syntax);
  if (known !== undefined) return known;
  const paths = patternsOf(syntax, false);
  const patterns = { paths, expressions: syntax.signsEndNames ? patternsOf(syntax, true) : paths };
  BY_SYNTAX.set(syntax, patterns);
  return patterns;
}
