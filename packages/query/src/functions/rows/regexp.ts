import { assert, RingtideError, utf8Bytes } from "@ringtide/common";
import { DataType, hasBit, textAt, valuesIn } from "@ringtide/tsfile";
import { RE2JS, RE2JSException } from "re2js";
import type { Work } from "../../work.ts";
import { textsWith } from "../bytes.ts";
import { type Computation, type Preparation, withPauses } from "../kernel.ts";
import { MAX_PATTERN_CHARACTERS } from "./like.ts";
import { textsIn } from "./texts.ts";

/*
 * re2js matches a text in one uninterruptible call, so this file feeds long texts to its automaton one character at a
 * time. The automaton is in the library's type declarations but is undocumented. long-texts.long.test.ts compares the
 * results with the library's own, and must pass after every upgrade of re2js.
 */

type Automaton = ReturnType<RE2JS["re2"]>["dfa"];

interface State {
  /** True if the pattern matches up to, but excluding, the character that led to this state. */
  readonly isMatch: boolean;
  /** The instructions that can still lead to a match. */
  readonly nfaStates: readonly number[];
}

/** Constants of re2js: the flags for start of line and start of text, the anchors, and the end-of-text marker. */
const AT_BEGINNING = 1 | 4;
const ANCHORS = { part: 0, all: 2 } as const;
const END_OF_TEXT = -1;

/** Tests whether the pattern matches part or all of the text. Pauses every `stretch` characters. */
function* matchInSteps(pattern: RE2JS, text: string, wanted: "part" | "all", stretch: number): Work<boolean> {
  const { dfa, prog } = pattern.re2();
  const anchor = ANCHORS[wanted];
  const begin = (): State | null => dfa.makeState([prog.start], AT_BEGINNING, []);
  let state = begin();
  if (state === null) {
    dfa.clearCache();
    state = begin() as State;
  }
  for (let at = 0, pauseAt = stretch; at < text.length; ) {
    const character = text.codePointAt(at) as number;
    at += character > 0xffff ? 2 : 1;
    state = next(dfa, state, character, anchor);
    if (wanted === "part" ? state.isMatch : state.nfaStates.length === 0) return wanted === "part";
    if (at < pauseAt) continue;
    pauseAt = at + stretch;
    yield;
  }
  return next(dfa, state, END_OF_TEXT, anchor).isMatch;
}

function next(dfa: Automaton, state: State, character: number, anchor: number): State {
  const kind = character === END_OF_TEXT ? dfa.numClasses : dfa.runeClass(character);
  // The automaton returns null if its state cache is full.
  const made: State | null =
    dfa.step(state, kind, character, anchor) ?? dfa.step(dfa.resetCache(state), kind, character, anchor);
  assert(made !== null, "an empty cache can hold two states");
  return made;
}

/** Matches any part of the text. */
export const regexp: Preparation = (_, parameters) => matching(parameters.get("pattern") ?? "", "part");

/** Matches the whole text. */
export const stringMatches: Preparation = (_, parameters) => matching(parameters.get("regex") ?? "", "all");

/** Matching takes O(text length × instructions) steps, so it pauses after this many. */
const STRETCH_STEPS = 1 << 15;

function matching(text: string, wanted: "part" | "all"): Computation {
  const pattern = compileRegexp(text);
  const word = utf8Bytes(wordIn(pattern.re2().prefilter));
  const stretch = Math.ceil(STRETCH_STEPS / pattern.programSize());
  return withPauses(function* ([column]) {
    const texts = textsIn(column);
    const values = textsWith(word, texts);
    // Decoding all texts at once is much faster than one by one.
    const all = column !== undefined && word.length === 0 ? valuesIn(column) : undefined;
    let characters = 0;
    for (let i = 0; i < values.length; i++) {
      if (values[i] === 0 || !hasBit(column?.present, i)) continue;
      const candidate = all === undefined ? textAt(texts, i) : String(all[i]);
      if (candidate.length > stretch) values[i] = (yield* matchInSteps(pattern, candidate, wanted, stretch)) ? 1 : 0;
      else values[i] = (wanted === "all" ? pattern.testExact(candidate) : pattern.test(candidate)) ? 1 : 0;
      characters += candidate.length;
      if (characters <= stretch) continue;
      characters = 0;
      yield;
    }
    return { type: DataType.BOOLEAN, values, present: column?.present };
  });
}

/** Bounds the matching time, because each character may take one step per instruction. */
const MAX_INSTRUCTIONS = 1_000;

/** Throws SQL_SEMANTIC if the pattern is invalid or exceeds a limit. */
export function compileRegexp(text: string): RE2JS {
  if (text.length > MAX_PATTERN_CHARACTERS) throw refusal(text, `has more than ${MAX_PATTERN_CHARACTERS} characters`);
  let pattern: RE2JS;
  try {
    pattern = RE2JS.compile(text);
  } catch (error) {
    if (error instanceof RE2JSException) throw refusal(text, problemIn(error.message));
    throw error;
  }
  if (pattern.programSize() > MAX_INSTRUCTIONS) throw refusal(text, "has too many repetitions");
  return pattern;
}

function refusal(pattern: string, problem: string): RingtideError {
  const shown = pattern.length > 40 ? `${pattern.slice(0, 37)}...` : pattern;
  return new RingtideError("SQL_SEMANTIC", `the regular expression '${shown}' ${problem}`);
}

/** Rephrases an re2js error, such as "error parsing regexp: invalid escape sequence: `\1`". */
function problemIn(message: string): string {
  const [, reason = message, part = ""] = /^error parsing regexp: (.*?): `(.*)`$/s.exec(message) ?? [];
  const [lookAround] = /^\(\?<?[=!]/.exec(part) ?? [];
  if (lookAround !== undefined) return `has look-around ${lookAround}…), which is not supported`;
  if (/^\\[1-9k]/.test(part)) return `has a back reference (${part}), which is not supported`;
  return `is not valid: ${reason} at '${part}'`;
}

/** The fields of an re2js prefilter that this file uses. */
interface Filter {
  readonly type: number;
  readonly str: string;
  readonly subs: readonly Filter[];
}

/** Prefilter types: the text must contain `str`, or must pass all of `subs`. */
const EXACT = 1;
const ALL = 2;

/** Returns a substring that every match contains, or "" if there is none. */
function wordIn(filter: Filter | null): string {
  if (filter?.type === EXACT) return filter.str;
  if (filter?.type !== ALL) return "";
  return filter.subs.map(wordIn).reduce((longest, word) => (word.length > longest.length ? word : longest), "");
}
