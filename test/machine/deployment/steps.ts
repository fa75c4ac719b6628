/* The output of a program that follows a guide. */

const began = performance.now();

export function say(what: string): void {
  console.log(`${((performance.now() - began) / 1000).toFixed(1).padStart(5)} s  ${what}`);
}

export function check(what: string, actual: unknown, expected: unknown): void {
  const [is, should] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (is !== should) throw new Error(`${what}: ${is} instead of ${should}`);
  say(`${what}: ${is}`);
}

/** Throws unless the text matches, and prints the match. */
export function shows(what: string, text: string, pattern: RegExp): void {
  const [match] = pattern.exec(text) ?? [];
  if (match === undefined) throw new Error(`${what}: no ${pattern} in:\n${text}`);
  say(`${what}: ${match.replace(/\s+/g, " ").slice(0, 200)}`);
}
