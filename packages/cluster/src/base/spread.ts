import type { NodeRecord } from "./members.ts";

/** Site, rack and machine. */
const PLACE_PARTS = 3;

/** The failure domain of a node. Without a `location`, each host counts as a site of its own. */
export function placeOf({ location, addresses }: NodeRecord): string {
  return location ?? addresses.host;
}

/** `a/b/c` → `a`, `a/b`, `a/b/c`. A location with fewer parts repeats its last level. */
export function placesIn(place: string): readonly string[] {
  const parts = place.split("/");
  return Array.from({ length: PLACE_PARTS }, (_, i) => parts.slice(0, i + 1).join("/"));
}

/** Counts the locations in each site (level 0), rack (1) or machine (2). */
function countsAt(places: readonly string[], level: number): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const place of places) {
    const domain = placesIn(place)[level] as string;
    counts.set(domain, (counts.get(domain) ?? 0) + 1);
  }
  return counts;
}

/**
 * Compares two equally long lists of locations. The result is negative if `some` is spread better, and 0 if neither
 * is. The largest count per site decides, then the second largest and so on, then racks and machines in the same way.
 *
 * Failure domains are nested, so a greedy search is exact: adding the best location one at a time yields a best list,
 * and a list that no single exchange improves is a best one.
 */
export function compareSpread(some: readonly string[], others: readonly string[]): number {
  for (let level = 0; level < PLACE_PARTS; level++) {
    const descending = (places: readonly string[]): number[] =>
      [...countsAt(places, level).values()].sort((a, b) => b - a);
    const otherCounts = descending(others);
    for (const [i, count] of descending(some).entries()) {
      const difference = count - (otherCounts[i] ?? 0);
      if (difference !== 0) return difference;
    }
  }
  return 0;
}

/** Whether exchanging one of `places` for one of `others` spreads them better. */
export function canImproveSpread(places: readonly string[], others: readonly string[]): boolean {
  if (countsAt(places, 0).size === places.length) return false;
  // Locations that branch off at the same domain are equally good, so a large cluster needs only a few comparisons.
  const used = Array.from({ length: PLACE_PARTS }, (_, level) => countsAt(places, level));
  const sharedBy = (other: string): string =>
    placesIn(other)
      .filter((domain, level) => used[level]?.has(domain))
      .join();
  const kinds = new Map(others.map((other) => [sharedBy(other), other]));
  return [...kinds.values()].some((other) => places.some((_, i) => compareSpread(places.with(i, other), places) < 0));
}

/** The sites whose loss would leave the voters at these locations without a majority. */
export function criticalSites(places: readonly string[]): readonly string[] {
  return [...countsAt(places, 0)].flatMap(([site, count]) => (count * 2 >= places.length ? [site] : []));
}
