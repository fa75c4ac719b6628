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
