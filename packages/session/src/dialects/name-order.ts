import { splitPath } from "@ringtide/common";
import type { SeriesOrder, TagValues } from "@ringtide/query";

/** A hash table of Java begins with this many places, and doubles when three quarters of them are taken. */
const FIRST_PLACES = 16;
const FULL = 0.75;

/**
 * Puts series in the order in which IoTDB answers: below each node by the places that names have in a hash
 * table. Programs that were written for it read the columns of `SELECT *` by position.
 */
export const inOrderOfNames: SeriesOrder = (series) => {
  // Names with the same place are in the order in which they were created.
  const created = series.toSorted((a, b) => (a.number ?? 0) - (b.number ?? 0));
  return ordered(
    created.map((one) => ({ one, nodes: splitPath(one.path) })),
    0,
  );
};

function ordered<T>(entries: readonly { readonly one: T; readonly nodes: readonly string[] }[], depth: number): T[] {
  if (entries.length < 2) return entries.map(({ one }) => one);
  const children = new Map<string, (typeof entries)[number][]>();
  const found: T[] = [];
  for (const entry of entries) {
    const node = entry.nodes[depth];
    const siblings = node === undefined ? undefined : children.get(node);
    if (node === undefined) found.push(entry.one);
    else if (siblings === undefined) children.set(node, [entry]);
    else siblings.push(entry);
  }
  // The table of a node grows as soon as it is that full, others with the next entry.
  for (const [, below] of inTable([...children], ([name]) => hashOf(name), children.size + 1))
    found.push(...ordered(below, depth + 1));
  return found;
}

/** Puts tags and the like in the order in which IoTDB shows them. */
export function inOrderOfKeys(pairs: readonly (readonly [string, string])[]): readonly (readonly [string, string])[] {
  return inTable(pairs, ([key]) => hashOf(key));
}

/** The same for the rows of GROUP BY TAGS. Of those with the same place, the later one comes first. */
export function inOrderOfTags<Group extends { readonly values: TagValues }>(
  groups: readonly Group[],
): readonly Group[] {
  return inTable(groups.toReversed(), ({ values }) =>
    values.reduce((hash, value) => next(hash, hashOf(value ?? "")), 1),
  );
}

/** Entries by their places in a table for so many. A place is the hash, with the upper half mixed in. */
function inTable<T>(entries: readonly T[], hashOfEntry: (entry: T) => number, size = entries.length): T[] {
  let places = FIRST_PLACES;
  while (size > places * FULL) places *= 2;
  const placed = entries.map((entry) => {
    const hash = hashOfEntry(entry);
    return { entry, place: (hash ^ (hash >>> 16)) & (places - 1) };
  });
  return placed.sort((a, b) => a.place - b.place).map(({ entry }) => entry);
}

function hashOf(name: string): number {
  let hash = 0;
  for (let i = 0; i < name.length; i++) hash = next(hash, name.charCodeAt(i));
  return hash;
}

function next(hash: number, part: number): number {
  return (Math.imul(hash, 31) + part) | 0;
}
