import { assert } from "@ringtide/common";
import type { RE2JS } from "re2js";
import type { Work } from "../../work.ts";

/*
 * re2js matches a text in one call, which cannot be interrupted. So long texts are fed to its automaton here, one
 * character at a time. The automaton is declared in the library's types, but not documented: long-texts.test.ts compares
 * the answers with those of the library, and has to pass with each new version.
 */

type Automaton = ReturnType<RE2JS["re2"]>["dfa"];

interface State {
  /** The pattern matches up to the character before the one that led here. */
  readonly isMatch: boolean;
  /** The instructions that can still lead to a match. */
  readonly nfaStates: readonly number[];
}

/** Constants of re2js: its flags for the beginning of a line and of the text, its anchors, and what follows the text. */
const AT_BEGINNING = 1 | 4;
const ANCHORS = { part: 0, all: 2 } as const;
const END_OF_TEXT = -1;

/** Whether the pattern matches a part of the text, or all of it. Pauses after each `stretch` characters. */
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
  // The automaton gives null when its cache of states is full.
  const made: State | null =
    dfa.step(state, kind, character, anchor) ?? dfa.step(dfa.resetCache(state), kind, character, anchor);
  assert(made !== null, "an empty cache has room for two states");
  return made;
}
