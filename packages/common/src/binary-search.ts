/**
 * Binary-searches [from, to) for the first index that passes the test, and returns `to` if none does. The test must
 * also hold for all later indexes.
 */
export function firstWhere(from: number, to: number, test: (index: number) => boolean): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
