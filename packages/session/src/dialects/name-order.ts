import { lastNodeOf, nodesOf } from "@ringtide/common";
import type { SeriesOrder, TagValues } from "@ringtide/query";

/** A Java HashMap starts with this many buckets, and doubles when it is three quarters full. */
const FIRST_PLACES = 16;
const FULL = 0.75;

/**
 * Sorts series as IoTDB does: the children of each node in the bucket order of a Java hash table. IoTDB clients read
 * the columns of `SELECT *` by position.
 */
export const inOrderOfNames: SeriesOrder = (series) => {
  const tree = new NameTree<(typeof series)[number]>();
  // Names in the same bucket keep their creation order.
  for (const one of series.toSorted((a, b) => (a.number ?? 0) - (b.number ?? 0))) tree.add(one.path, one);
  return tree.inOrder();
};

interface NameNode<T> {
  readonly values: T[];
  children: Map<string, NameNode<T>> | undefined;
}

/** Values by path, with the children of each node in the order of their addition. */
class NameTree<T> {
  readonly #top: NameNode<T> = { values: [], children: undefined };
  /** Spares the series of a device the way from the top. */
  readonly #devices = new Map<string, NameNode<T>>();

  add(path: string, value: T): void {
    const measurement = lastNodeOf(path);
    const devicePath = path.slice(0, -measurement.length - 1);
    let device = this.#devices.get(devicePath);
    if (device === undefined) {
      device = nodesOf(devicePath).reduce(childOf, this.#top);
      this.#devices.set(devicePath, device);
    }
    childOf(device, measurement).values.push(value);
  }

  inOrder(): T[] {
    const found: T[] = [];
    const visit = ({ values, children }: NameNode<T>): void => {
      found.push(...values);
      if (children === undefined) return;
      // A node's table grows as soon as it reaches the threshold; other tables grow with the next entry.
      for (const [, child] of inTable([...children], ([name]) => hashOf(name), children.size + 1)) visit(child);
    };
    visit(this.#top);
    return found;
  }
}

function childOf<T>(parent: NameNode<T>, name: string): NameNode<T> {
  parent.children ??= new Map();
  let child = parent.children.get(name);
  if (child === undefined) {
    child = { values: [], children: undefined };
    parent.children.set(name, child);
  }
  return child;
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
function inTable<T>(entries: readonly T[], hashOfEntry: (entry: T) => number, size = entries.length): readonly T[] {
  if (entries.length < 2) return entries;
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
