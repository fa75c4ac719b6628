interface Prepared {
  readonly key: object;
  readonly original: object | undefined;
}

const PREPARED = new WeakMap<object, Prepared>();

/**
 * Returns a key that all runs of a repeated statement share, and that lives as long as the statement is cached. Later stages
 * may keep their work under it in a WeakMap. It does not promise that two trees are equal.
 */
export function preparedKeyOf(tree: object): object | undefined {
  return PREPARED.get(tree)?.key;
}

/** Returns the cached tree that differs from this one only in its parameters and places, or else the tree itself. */
export function originalOf<Tree extends object>(tree: Tree): Tree {
  return (PREPARED.get(tree)?.original as Tree | undefined) ?? tree;
}

export function setPreparedKey<Tree extends object>(tree: Tree, key: object, original?: Tree): void {
  PREPARED.set(tree, { key, original });
}
