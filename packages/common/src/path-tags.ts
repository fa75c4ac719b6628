import { isNode, nameOfNode, quotedNode } from "./names.ts";

/*
 * Tags in paths. A node `key:value` of a device's path is a tag, and its first colon ends the key. So in keys, and in
 * names that are not tags, `:` is written `%3A` and `%` is written `%25`. Values are not escaped.
 *
 * These spellings are stored in paths, so they must never change.
 */

/** A node cannot be empty. Escaping never leaves a `%` on its own, so this stands for no other text. */
const EMPTY = "%";

/** The node for a tag, such as `host:web1` or `"instance:10.0.0.7:9100"`. */
export function tagNode(key: string, value: string): string {
  return nodeFor(`${escaped(key)}:${value}`);
}

/** The node for any text that must not be read as a tag, such as a database, a field or a level of a topic. */
export function plainNode(name: string): string {
  return nodeFor(escaped(name));
}

/** The reverse of `tagNode`. Returns undefined for a node that is not a tag. */
export function tagOfNode(node: string): readonly [key: string, value: string] | undefined {
  if (!node.includes(":")) return undefined;
  const name = nameOfNode(node);
  const colon = name.indexOf(":");
  return colon === 0 ? undefined : [unescaped(name.slice(0, colon)), name.slice(colon + 1)];
}

/** The reverse of `plainNode`. */
export function nameOfPlainNode(node: string): string {
  return unescaped(nameOfNode(node));
}

/** The name under which a node is listed. A node that `plainNode` would not write, such as `50%`, is not unescaped. */
export function listedName(node: string): string {
  const text = nameOfNode(node);
  if (!text.includes("%")) return text;
  const name = nameOfPlainNode(node);
  return nameOfNode(plainNode(name)) === text ? name : text;
}

/** Quotes only where necessary, so that a name has one spelling. */
export function nodeFor(name: string): string {
  return isNode(name) && !name.startsWith('"') ? name : quotedNode(name);
}

function escaped(name: string): string {
  if (name === "") return EMPTY;
  return /[%:]/.test(name) ? name.replaceAll("%", "%25").replaceAll(":", "%3A") : name;
}

function unescaped(text: string): string {
  if (!text.includes("%")) return text;
  return text === EMPTY ? "" : text.replaceAll("%3A", ":").replaceAll("%25", "%");
}
