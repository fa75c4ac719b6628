/* Regular expressions. They run in the engine of SQL's REGEXP, within its limits. */

import { hasCode } from "@ringtide/common";
import { compileRegexp } from "@ringtide/query";
import type { Place } from "@ringtide/sql";
import type { Literal, Pattern } from "../ast.ts";
import { SAFE_LENGTH, splitPattern } from "./alternations.ts";
import { errorAt } from "./errors.ts";
import type { Parsing, Token } from "./tokens.ts";

/** Splitting repeats the text around a list, and several lists multiply. These bound the text of all attempts. */
const MAX_GROWTH = 16;
const MAX_SPLIT_CHARACTERS = 4 * 1024 * 1024;
const EXACT_LIST = /^\^\((?:\?:)?(.*)\)\$$/s;
/** An escaped punctuation mark, or a character with a meaning of its own. */
const SPECIAL = /\\[ -/:-@[-`{-~]|[\\.+*?()|[\]{}^$]/g;

/** Returns a function that tests whether the pattern matches any part of a text. */
export function matcherOf({ source }: Pick<Pattern, "source">): (text: string) => boolean {
  const compiled = compileRegexp(source);
  return (text) => compiled.test(text);
}

/** Throws unless the pattern compiles. */
export function* wholePatternOf(source: string, { offset, length }: Place): Parsing<Pattern> {
  try {
    compileRegexp(source);
  } catch (error) {
    throw hasCode(error, "SQL_SEMANTIC")
      ? errorAt({ offset }, `error parsing regexp: ${error.message}`, error.code)
      : error;
  }
  yield;
  return { kind: "pattern", source, place: { offset, length } };
}

/** Like `wholePatternOf`, but splits the alternatives of a pattern that exceeds the limits. */
export function* patternOf(source: string, { offset, length }: Place): Parsing<Pattern> {
  const place = { offset, length };
  const parts: string[] = [];
  const open = [source];
  let characters = Math.min(MAX_GROWTH * source.length, MAX_SPLIT_CHARACTERS);
  for (let part = open.pop(); part !== undefined; part = open.pop()) {
    try {
      const pattern = yield* wholePatternOf(part, place);
      if (part === source) return pattern;
      parts.push(part);
    } catch (error) {
      const smaller = hasCode(error, "SQL_SEMANTIC") ? yield* splitPattern(part) : undefined;
      if (smaller === undefined) throw error;
      for (const one of smaller) {
        characters -= one.length;
        if (characters < 0) throw error;
        open.push(one);
      }
      yield;
    }
  }
  return { kind: "pattern", source, parts, place };
}

/**
 * Returns what the pattern of a condition stands for: a text matches if it equals one of the strings or matches one of
 * the patterns. Grafana writes the values of a variable as `/^(a|b|…)$/`, which is too long for one pattern in a fleet.
 */
export function* alternativesOf(token: Omit<Token, "kind">): Parsing<readonly (Pattern | Literal)[]> {
  const [, list] = token.text.length > SAFE_LENGTH ? (EXACT_LIST.exec(token.text) ?? []) : [];
  const words = list === undefined ? undefined : yield* wordsIn(list);
  const place = { offset: token.offset, length: token.length };
  if (words === undefined) {
    const { parts = [token.text] } = yield* patternOf(token.text, place);
    return parts.map((source) => ({ kind: "pattern", source, place }));
  }
  const strings: Literal[] = [];
  for (const word of words)
    if (strings.push({ kind: "string", value: word.replaceAll(/\\(.)/g, "$1"), place }) % 1024 === 0) yield;
  return strings;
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
