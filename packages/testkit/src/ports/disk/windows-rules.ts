/* The file operations that Windows refuses although Linux permits them. Each function returns the reason, if any. */

import type { DiskTree } from "./disk-tree.ts";
import { type Entry, SimDirectory } from "./sim-directory.ts";

const FORBIDDEN_NAME = /[<>:"\\|?*\p{Cc}]|[. ]$|^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/iu;

/** Checks the names that creating this path would add. */
export function refusalOfName(tree: DiskTree, path: string): string | undefined {
  let at: Entry | undefined = tree.root;
  for (const name of path.split("/").filter((one) => one !== "" && one !== ".")) {
    const names: ReadonlyMap<string, Entry> | undefined = at instanceof SimDirectory ? at.names : undefined;
    at = names?.get(name);
    if (at !== undefined) continue;
    if (FORBIDDEN_NAME.test(name)) return `the name ${JSON.stringify(name)} is forbidden`;
    const lowerCase = name.toLowerCase();
    const twin = names?.keys().find((other) => other.length === name.length && other.toLowerCase() === lowerCase);
    if (twin !== undefined) return `${name} and ${twin} differ only in case`;
  }
  return undefined;
}

export function refusalOfRename(tree: DiskTree, from: string, to: string): string | undefined {
  const source = tree.find(from);
  const target = tree.find(to);
  if (source === undefined) return undefined;
  if (target instanceof SimDirectory) return "the target is a directory";
  if (target !== undefined && isOpen(target)) return "the target is open";
  const open = source instanceof SimDirectory ? firstPath(tree, from, isOpen) : undefined;
  return open === undefined ? refusalOfName(tree, to) : `${open} is open`;
}

/** Node.js opens files so that they can be removed, but LevelDB does not. */
export function refusalOfRemoval(tree: DiskTree, path: string): string | undefined {
  const store = firstPath(tree, path, (entry) => entry instanceof SimDirectory && isOpen(entry));
  return store === undefined ? undefined : `the key-value store ${store} is open`;
}

/** A directory counts as open while a process uses its key-value store. */
function isOpen(entry: Entry): boolean {
  if (entry instanceof SimDirectory) return entry.kv?.holder?.isAlive === true;
  return entry.holders.some((owner) => owner.isAlive);
}

/** Searches a directory and everything below it. */
function firstPath(tree: DiskTree, directory: string, matches: (entry: Entry) => boolean): string | undefined {
  const top = tree.find(directory);
  if (!(top instanceof SimDirectory)) return undefined;
  return matches(top) ? directory : tree.walk(top, directory).find(([, entry]) => matches(entry))?.[0];
}
