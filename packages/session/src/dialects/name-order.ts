import { splitPath } from "@ringtide/common";
import type { SeriesOrder, TagValues } from "@ringtide/query";

/** A Java HashMap starts with this many buckets, and doubles when it is three quarters full. */
const FIRST_PLACES = 16;
const FULL = 0.75;

/**
 * Sorts series as IoTDB does: the children of each node in the bucket order of a Java hash table. IoTDB clients read
 * the columns of `SELECT *` by position.
 */
export const inOrderOfNames: SeriesOrder = (series) => {
  // Names in the same bucket keep their creation order.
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
  // A node's table grows as soon as it reaches the threshold; other tables grow with the next entry.
  for (const [, below] of inTable([...children], ([name]) => hashOf(name), children.size + 1))
    found.push(...ordered(below, depth + 1));
  return found;
}

/** Sorts tags and similar pairs in the order in which IoTDB shows them. */
export function inOrderOfKeys(pairs: readonly (readonly [string, string])[]): readonly (readonly [string, string])[] {
  return inTable(pairs, ([key]) => hashOf(key));
}

/** Sorts the rows of GROUP BY TAGS as IoTDB does. Within a bucket, the later row comes first. */
export function inOrderOfTags<Group extends { readonly values: TagValues }>(
  groups: readonly Group[],
): readonly Group[] {
  return inTable(groups.toReversed(), ({ values }) =>
    values.reduce((hash, value) => next(hash, hashOf(value ?? "")), 1),
  );
}

/** Sorts entries by their bucket in a Java HashMap that is sized for `size` entries. */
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
