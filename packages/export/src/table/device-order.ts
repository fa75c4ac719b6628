/*
 * Readers compare texts by their UTF-8 bytes, which is the order of code points. JavaScript, and with it release 0.3.0,
 * compares UTF-16 code units. The two orders differ only between characters from U+D800 on.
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
 * Takes the first and last device by either order, and returns bounds that hold in both. A SyncTool of 0.3.0 may still
 * take over, and it would add a changed row a second time if the device seemed to be outside of the bounds.
 */
export function boundsOf(first: string, last: string): readonly [lower: string, upper: string] {
  const [lower, prefix] = [first.replace(FROM_HIGH_CHARACTER, ""), last.replace(FROM_HIGH_CHARACTER, "")];
  if (prefix === last) return [lower, last];
  // Paths begin with `root`, so there is a character that can be raised.
  let at = prefix.length - 1;
  while (prefix.charCodeAt(at) + 1 === FIRST_SURROGATE) at--;
  return [lower, prefix.slice(0, at) + String.fromCharCode(prefix.charCodeAt(at) + 1)];
}
