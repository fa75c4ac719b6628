import { assert } from "@ringtide/common";
import type { RE2JS } from "re2js";
import type { Work } from "../../work.ts";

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
export function* matchInSteps(pattern: RE2JS, text: string, wanted: "part" | "all", stretch: number): Work<boolean> {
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
