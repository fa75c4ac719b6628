import { jointMatch, type Matched, MatchIndex } from "./matches.ts";

/** Returns the size of the Cartesian product of the lists. */
export function countCombinations(lists: readonly { readonly length: number }[]): number {
  return lists.reduce((count, { length }) => count * length, 1);
}

/** Yields the Cartesian product of the lists. The last list varies fastest. */
export function* combinationsOf<T>(lists: readonly (readonly T[])[]): Generator<readonly T[]> {
  const count = countCombinations(lists);
  for (let number = 0; number < count; number++) {
    const combination: T[] = [];
    let rest = number;
    for (const list of lists.toReversed()) {
      combination.push(list[rest % list.length] as T);
      rest = Math.floor(rest / list.length);
    }
    yield combination.reverse();
  }
}

/** Like `combinationsOf`, but only those whose members agree in their matches. The others are never built. */
export function* agreeingCombinations<T extends Matched>(lists: readonly (readonly T[])[]): Generator<readonly T[]> {
  if (lists.some(({ length }) => length === 0)) return;
  const indexes = lists.map((list) => new MatchIndex(list));
  const chosen: T[] = [];
  // An expression may have thousands of operands, so this does not recurse.
  const open: { readonly match: Matched["match"]; readonly candidates: Iterator<T, undefined> }[] = [];
  let match: Matched["match"];
  for (;;) {
    const index = indexes[open.length];
    if (index === undefined) yield [...chosen];
    else open.push({ match, candidates: index.agreeingWith(match).values() });
    let next = open.at(-1)?.candidates.next().value;
    while (next === undefined) {
      open.pop();
      if (open.length === 0) return;
      next = open.at(-1)?.candidates.next().value;
    }
    chosen[open.length - 1] = next;
    match = jointMatch([open.at(-1) ?? {}, next]);
  }
}
