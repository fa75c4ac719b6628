import type { Pairs } from "../api.ts";

/** Returns a key that is the same for equal sorted pairs. */
export function keyOf(pairs: Pairs): string {
  return JSON.stringify(Array.from(pairs).flat());
}

/** The pairs in the order of their keys. Undefined when there are none. */
export function sorted(pairs: Pairs | undefined): Pairs | undefined {
  if (pairs === undefined || pairs.size === 0) return undefined;
  let last = "";
  for (const key of pairs.keys()) {
    if (key < last) return new Map(Array.from(pairs).sort(([a], [b]) => (a < b ? -1 : 1)));
    last = key;
  }
  return pairs;
}

/** The pool is cleared at this size, because unique pairs would make it grow without bound. */
const MAX_SHARED = 16_384;
const MAX_KEY_LENGTH = 1024;

/** Interns key-value maps, so that equal ones are stored once. */
export class SharedPairs {
  readonly #pairs = new Map<string, Pairs>();

  share(given: Pairs | undefined): Pairs | undefined {
    const pairs = sorted(given);
    if (pairs === undefined) return undefined;
    const key = keyOf(pairs);
    const known = this.#pairs.get(key);
    if (known !== undefined || key.length > MAX_KEY_LENGTH) return known ?? pairs;
    if (this.#pairs.size === MAX_SHARED) this.#pairs.clear();
    this.#pairs.set(key, pairs);
    return pairs;
  }
}
