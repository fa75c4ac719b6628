import type { TextVector } from "@ringtide/tsfile";

/**
 * Returns 1 for each text that contains `sought`, and 0 otherwise. It runs a Boyer-Moore-Horspool search over all texts
 * at once, and falls back to a linear-time search if there are many near matches.
 */
export function textsWith(sought: Uint8Array, { offsets, bytes }: TextVector): Uint8Array {
  const found = new Uint8Array(offsets.length - 1);
  const last = sought.length - 1;
  if (last < 0) return found.fill(1);
  const steps = stepsOf(sought);
  const lastByte = sought[last];
  const total = offsets.at(-1) ?? 0;
  let row = 0;
  let end = (offsets[0] ?? 0) + last;
  let comparisonsLeft = 4 * (total - (offsets[0] ?? 0));
  while (end < total) {
    const byte = bytes[end] as number;
    const start = end - last;
    if (byte === lastByte) comparisonsLeft -= sought.length;
    if (comparisonsLeft < 0) {
      const find = finderOf(sought, "first");
      return found.map((_, at) => (find(bytes, offsets[at] as number, offsets[at + 1] as number) < 0 ? 0 : 1));
    }
    if (byte === lastByte && isAt(sought, bytes, start)) {
      while ((offsets[row + 1] as number) <= start) row++;
      const next = offsets[row + 1] as number;
      // A match that spans two texts does not count.
      if (end < next) {
        found[row] = 1;
        end = next + last;
        continue;
      }
    }
    end += steps[byte] as number;
  }
  return found;
}

/** Builds the skip table: how far the search may advance, given the byte aligned with the end of `sought`. */
function stepsOf(sought: Uint8Array): Int32Array {
  const steps = new Int32Array(256).fill(sought.length);
  for (let i = 0; i < sought.length - 1; i++) steps[sought[i] as number] = sought.length - 1 - i;
  return steps;
}

/** Returns the offset of a match within bytes [from, to), or −1. */
type Finder = (bytes: Uint8Array, from: number, to: number) => number;

/** Finds the first or last occurrence of a non-empty `sought` in linear time (Knuth-Morris-Pratt). */
export function finderOf(sought: Uint8Array, which: "first" | "last"): Finder {
  const isFirst = which === "first";
  const wanted = isFirst ? sought : sought.toReversed();
  /** The failure function: how many of the matched bytes still match after a mismatch. */
  const fallback = new Int32Array(wanted.length + 1);
  for (let at = 1, matched = 0; at < wanted.length; at++) {
    while (matched > 0 && wanted[at] !== wanted[matched]) matched = fallback[matched] as number;
    if (wanted[at] === wanted[matched]) matched++;
    fallback[at + 1] = matched;
  }
  const [firstByte] = wanted;
  const step = isFirst ? 1 : -1;
  return (bytes, from, to) => {
    const end = isFirst ? to : from - 1;
    for (let at = isFirst ? from : to - 1, matched = 0; at !== end; at += step) {
      const byte = bytes[at];
      if (matched === 0 && byte !== firstByte) continue;
      while (matched > 0 && byte !== wanted[matched]) matched = fallback[matched] as number;
      if (byte === wanted[matched] && ++matched === wanted.length) return isFirst ? at + 1 - matched : at;
    }
    return -1;
  };
}

export function isAt(sought: Uint8Array, bytes: Uint8Array, at: number): boolean {
  for (let i = 0; i < sought.length; i++) if (bytes[at + i] !== sought[i]) return false;
  return true;
}

/** True for a UTF-8 continuation byte. */
function isWithinCharacter(byte: number | undefined): boolean {
  return ((byte as number) & 0xc0) === 0x80;
}

export function countCharacters(bytes: Uint8Array, from: number, to: number): number {
  let count = 0;
  for (let i = from; i < to; i++) if (!isWithinCharacter(bytes[i])) count++;
  return count;
}

/** Returns the offset of the character after the one at `at`, or `to` at the end. */
export function nextCharacter(bytes: Uint8Array, at: number, to: number): number {
  let next = at + 1;
  while (next < to && isWithinCharacter(bytes[next])) next++;
  return next;
}

export function isAscii(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if ((bytes[i] as number) >= 0x80) return false;
  return true;
}
