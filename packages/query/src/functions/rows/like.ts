import { RingtideError, utf8Bytes } from "@ringtide/common";
import { DataType, type TextVector } from "@ringtide/tsfile";
import { nextCharacter } from "../bytes.ts";
import { type Preparation, withPauses } from "../kernel.ts";
import { containing, textsIn } from "./texts.ts";

/** Bounds the matching time per text. */
export const MAX_PATTERN_CHARACTERS = 1_000;

/** The wildcard codes, chosen outside the byte range. */
const ANY_TEXT = 0x100;
const ANY_CHARACTER = 0x101;

/** Implements LIKE. `%` matches any text, including empty text and line breaks, and `_` matches one character. */
export const like: Preparation = (_, parameters) => {
  const pattern = parameters.get("pattern") ?? "";
  if (pattern.length > MAX_PATTERN_CHARACTERS)
    throw new RingtideError("SQL_SEMANTIC", `a LIKE pattern may have at most ${MAX_PATTERN_CHARACTERS} characters`);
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

/** Parses a pattern into bytes, ANY_TEXT and ANY_CHARACTER. A backslash escapes `%`, `_` and `\`. */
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

/** Matching takes O(text length × pattern length), so it pauses after this many failed comparisons. */
const STRETCH_COMPARISONS = 1 << 15;

/** The position at which matching resumes after a pause. */
interface Progress {
  row: number;
  /** The next byte to compare. */
  at: number;
  /** The pattern index after the last `%` reached, or −1 if none was. */
  afterAny: number;
}

/**
 * Writes 1 for each matching text, and returns false if it paused. It never backtracks beyond the last `%`, because the
 * part before it still matches if the rest starts later.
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
