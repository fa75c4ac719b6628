import type { TextVector } from "@ringtide/tsfile";

/**
 * 1 for the texts that contain `sought`, else 0. Looks at every so many bytes of all texts together: a byte that is not in
 * `sought` rules out all places around it. Where many places nearly fit, it changes to a search in linear time.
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
      // What begins in one text and ends in the next is in neither.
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

/** For each byte that stands where the last one of `sought` should: how far the search may go on. */
function stepsOf(sought: Uint8Array): Int32Array {
  const steps = new Int32Array(256).fill(sought.length);
  for (let i = 0; i < sought.length - 1; i++) steps[sought[i] as number] = sought.length - 1 - i;
  return steps;
}

/** Where something stands in bytes [from, to). −1: nowhere. */
type Finder = (bytes: Uint8Array, from: number, to: number) => number;

/** Finds the first or the last place of `sought`, which is not empty, in linear time (Knuth, Morris and Pratt). */
export function finderOf(sought: Uint8Array, which: "first" | "last"): Finder {
  const isFirst = which === "first";
  const wanted = isFirst ? sought : sought.toReversed();
  /** For each number of matched bytes: how many of them still match when the next one does not. */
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

/** True for the bytes of a character but the first. */
function isWithinCharacter(byte: number | undefined): boolean {
  return ((byte as number) & 0xc0) === 0x80;
}

/** Number of characters in bytes [from, to). */
export function countCharacters(bytes: Uint8Array, from: number, to: number): number {
  let count = 0;
  for (let i = from; i < to; i++) if (!isWithinCharacter(bytes[i])) count++;
  return count;
}

/** Where the character after that at `at` begins. At most `to`. */
export function nextCharacter(bytes: Uint8Array, at: number, to: number): number {
  let next = at + 1;
  while (next < to && isWithinCharacter(bytes[next])) next++;
  return next;
}

export function isAscii(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if ((bytes[i] as number) >= 0x80) return false;
  return true;
}
