/*
 * Readers compare strings by their UTF-8 bytes, which is code point order. JavaScript, and therefore release 0.3.0,
 * compares UTF-16 code units. The two orders differ only among characters from U+D800 up.
 */

const FIRST_SURROGATE = 0xd800;
const FROM_HIGH_CHARACTER = /[\ud800-\uffff].*/s;

/** The order of devices in files. */
export function byCodePoints(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

/**
 * Given the first and last device in either order, returns bounds that hold in both. The files of release 0.3.0 are
 * in the other order, and a changed row would be duplicated if its device seemed to be outside the bounds.
 */
export function boundsOf(first: string, last: string): readonly [lower: string, upper: string] {
  const [lower, prefix] = [first.replace(FROM_HIGH_CHARACTER, ""), last.replace(FROM_HIGH_CHARACTER, "")];
  if (prefix === last) return [lower, last];
  // Paths start with `root`, so there is always a character that can be incremented.
  let at = prefix.length - 1;
  while (prefix.charCodeAt(at) + 1 === FIRST_SURROGATE) at--;
  return [lower, prefix.slice(0, at) + String.fromCharCode(prefix.charCodeAt(at) + 1)];
}
