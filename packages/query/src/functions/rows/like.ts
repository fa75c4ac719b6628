import { RingtideError, utf8Bytes } from "@ringtide/common";
import { DataType, type TextVector } from "@ringtide/tsfile";
import { nextCharacter } from "../bytes.ts";
import { type Preparation, withPauses } from "../kernel.ts";
import { containing, textsIn } from "./texts.ts";

/** Longer patterns would take long for each text. */
export const MAX_PATTERN_CHARACTERS = 1_000;

/** In a pattern, among bytes. */
const ANY_TEXT = 0x100;
const ANY_CHARACTER = 0x101;

/** `%` stands for any text, also the empty one and line breaks, and `_` for one character. */
export const like: Preparation = (_, parameters) => {
  const pattern = parameters.get("pattern") ?? "";
  if (pattern.length > MAX_PATTERN_CHARACTERS)
    throw new RingtideError("SQL_SEMANTIC", `LIKE takes patterns of at most ${MAX_PATTERN_CHARACTERS} characters`);
  const parts = partsOf(utf8Bytes(pattern));
  const plain = parts.slice(1, -1);
  if (parts.length > 1 && parts[0] === ANY_TEXT && parts.at(-1) === ANY_TEXT && plain.every((part) => part < ANY_TEXT))
    return containing(Uint8Array.from(plain));
  return withPauses(function* ([column]) {
    const { offsets, bytes } = textsIn(column);
    const values = new Uint8Array(offsets.length - 1);
    const progress: Progress = { row: 0, at: offsets[0] as number, afterAny: -1 };
    while (!matchRows(parts, { offsets, bytes }, values, progress)) yield;
    return { type: DataType.BOOLEAN, values, present: column?.present };
  });
};

/** The bytes of the pattern, with ANY_TEXT and ANY_CHARACTER. A backslash makes `%`, `_` and `\` plain. */
function partsOf(pattern: Uint8Array): Uint16Array {
  const parts: number[] = [];
  for (let at = 0; at < pattern.length; at++) {
    const byte = pattern[at] as number;
    const next = pattern[at + 1];
    if (byte === BACKSLASH && (next === PERCENT || next === UNDERSCORE || next === BACKSLASH)) {
      parts.push(next);
      at++;
    } else parts.push(byte === PERCENT ? ANY_TEXT : byte === UNDERSCORE ? ANY_CHARACTER : byte);
  }
  return Uint16Array.from(parts);
}

const PERCENT = 0x25;
const UNDERSCORE = 0x5f;
const BACKSLASH = 0x5c;

/** A text takes up to its length times that of the pattern. There is a pause after so many comparisons that failed. */
const STRETCH_COMPARISONS = 1 << 15;

/** Where matching goes on after a pause. */
interface Progress {
  row: number;
  /** The next byte to compare. */
  at: number;
  /** The part of the pattern behind the last `%` that was reached. −1: none. */
  afterAny: number;
}

/**
 * Writes 1 for the texts that match. False: it has paused. Never goes back beyond the last `%`: what fits before it also
 * fits when it begins later.
 */
function matchRows(parts: Uint16Array, { offsets, bytes }: TextVector, out: Uint8Array, progress: Progress): boolean {
  let { row, at, afterAny } = progress;
  let comparisons = 0;
  for (; row < out.length; row++) {
    const to = offsets[row + 1] as number;
    let part = Math.max(0, afterAny);
    let restart = at;
    while (at < to) {
      const wanted = parts[part];
      if (wanted === ANY_TEXT) {
        afterAny = ++part;
        restart = at;
        if (part === parts.length) at = to;
      } else if (wanted === ANY_CHARACTER) {
        part++;
        at = nextCharacter(bytes, at, to);
      } else if (wanted === bytes[at]) {
        part++;
        at++;
      } else if (afterAny >= 0) {
        comparisons += at - restart + 1;
        part = afterAny;
        restart = nextCharacter(bytes, restart, to);
        at = restart;
        if (comparisons < STRETCH_COMPARISONS) continue;
        Object.assign(progress, { row, at, afterAny });
        return false;
      } else break;
    }
    while (parts[part] === ANY_TEXT) part++;
    out[row] = at === to && part === parts.length ? 1 : 0;
    at = to;
    afterAny = -1;
  }
  return true;
}
