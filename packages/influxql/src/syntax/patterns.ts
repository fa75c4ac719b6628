/* Regular expressions. They run in the engine of SQL's REGEXP, within its limits. */

import { hasCode } from "@ringtide/common";
import { compileRegexp } from "@ringtide/query";
import type { Place } from "@ringtide/sql";
import type { Literal, Pattern } from "../ast.ts";
import { errorAt } from "./errors.ts";
import type { Parsing, Token } from "./tokens.ts";

/** A pattern of this length without repetitions is within both limits of REGEXP, on characters and on instructions. */
const SAFE_LENGTH = 900;
/** One group of alternatives, with nothing around it that could repeat it or offer another alternative. */
const LIST = /^((?:\(\?i\))?[^()|[\\]{0,100})\((?:\?:)?(.*)\)((?![*+?{])[^()|[]{0,100})$/s;
/** An escaped punctuation mark, or a character with a meaning of its own. */
const SPECIAL = /\\[ -/:-@[-`{-~]|[\\.+*?()|[\]{}^$]/g;

/** Returns a function that tests whether the pattern matches any part of a text. */
export function matcherOf({ source }: Pick<Pattern, "source">): (text: string) => boolean {
  const compiled = compileRegexp(source);
  return (text) => compiled.test(text);
}

/** Throws unless the pattern compiles. */
export function* patternOf(source: string, { offset, length }: Place): Parsing<Pattern> {
  try {
    compileRegexp(source);
  } catch (error) {
    throw hasCode(error, "SQL_SEMANTIC") ? errorAt({ offset }, error.message, error.code) : error;
  }
  yield;
  return { kind: "pattern", source, place: { offset, length } };
}

/**
 * Returns what the pattern of a condition stands for: a text matches if it equals one of the strings or matches one of
 * the patterns. Grafana writes the values of a variable as `/^(a|b|…)$/`, which is too long for one pattern in a fleet.
 */
export function* alternativesOf(token: Token): Parsing<readonly (Pattern | Literal)[]> {
  const [, before = "", list, after = ""] = token.text.length > SAFE_LENGTH ? (LIST.exec(token.text) ?? []) : [];
  const words = list === undefined ? undefined : yield* wordsIn(list);
  if (words === undefined) return [yield* patternOf(token.text, token)];
  const place = { offset: token.offset, length: token.length };
  if (before === "^" && after === "$") {
    const strings: Literal[] = [];
    for (const word of words)
      if (strings.push({ kind: "string", value: word.replaceAll(/\\(.)/g, "$1"), place }) % 1024 === 0) yield;
    return strings;
  }
  const patterns: Pattern[] = [];
  let part: string[] = [];
  let length = before.length + after.length;
  for (const [at, word] of words.entries()) {
    part.push(word);
    length += word.length + 2;
    if (at + 1 < words.length && length + (words[at + 1]?.length ?? 0) <= SAFE_LENGTH) continue;
    patterns.push(yield* patternOf(`${before}(?:${part.join("|")})${after}`, place));
    part = [];
    length = before.length + after.length;
  }
  return patterns;
}

/** Splits alternatives, which keep their escapes. Returns undefined unless all of them are plain text. */
function* wordsIn(list: string): Parsing<readonly string[] | undefined> {
  const words: string[] = [];
  let start = 0;
  let steps = 0;
  for (const { 0: special, index } of list.matchAll(SPECIAL)) {
    if (++steps % 1024 === 0) yield;
    if (special.length === 2) continue;
    if (special !== "|") return undefined;
    words.push(list.slice(start, index));
    start = index + 1;
  }
  words.push(list.slice(start));
  return words;
}
