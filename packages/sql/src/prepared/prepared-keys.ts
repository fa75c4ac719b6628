const KEYS = new WeakMap<object, object>();

/**
 * Returns a key that all runs of a repeated statement share, and that lives as long as the statement is cached. Later stages
 * may keep their work under it in a WeakMap. It does not promise that two trees are equal.
 */
export function preparedKeyOf(tree: object): object | undefined {
  return KEYS.get(tree);
}

export function setPreparedKey(tree: object, key: object): void {
  KEYS.set(tree, key);
}
