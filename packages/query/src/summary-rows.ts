import { isNode, nameOfNode, nameOfPlainNode, plainNode, quotedNode } from "@ringtide/common";
import type { TypeName } from "@ringtide/sql";

/*
 * The rows of a summary. The first column is a key of several parts, by which the rows are sorted:
 *
 * | of | key | second column |
 * |---|---|---|
 * | databases | node | the TTL in ms, or null |
 * | names | measurement, its path | a sorted list of `ShapeEntry`, as JSON. Each data group sends its own row |
 * | tag values | measurement, tag, value | |
 * | series | measurement, then each tag and its value | |
 */

/**
 * What the devices of a measurement have. With `device`, a query may name the measurement's path as a device: it is one,
 * or the user could read it if it became one.
 */
export type ShapeEntry = "device" | `tag ${string}` | `field ${TypeName} ${string}`;

/** Characters that would not sort like their UTF-8 bytes, or not after the separator. */
const UNSORTED = /[\0\cA\uD7FF\uE000-\uFFFF]/;
const ALL_UNSORTED = new RegExp(UNSORTED, "g");

/** Joins texts to a key. Keys sort like the lists of their parts, each in the order of its UTF-8 bytes. */
export function keyOfParts(parts: readonly string[]): string {
  return parts.map((part) => (UNSORTED.test(part) ? part.replace(ALL_UNSORTED, escaped) : part)).join("\0");
}

function escaped(char: string): string {
  return char === "\0" ? "\x01a" : char === "\x01" ? "\x01b" : `\uD7FF${char}`;
}

export function partsOfKey(key: string): string[] {
  const parts = key.split("\0");
  if (!key.includes("\x01") && !key.includes("\uD7FF")) return parts;
  const original = (pair: string) => (pair === "\x01a" ? "\0" : pair === "\x01b" ? "\x01" : pair.charAt(1));
  return parts.map((part) => part.replace(/[\cA\uD7FF]./gs, original));
}

/** The name under which a node is listed. A node that `plainNode` would not write, such as `50%`, is not unescaped. */
export function listedName(node: string): string {
  const text = nameOfNode(node);
  if (!text.includes("%")) return text;
  const name = nameOfPlainNode(node);
  return nameOfNode(plainNode(name)) === text ? name : text;
}

/** All nodes that are listed under a name. Line protocol writes the first; SQL can also write `"a"` for `a`. */
export function nodesListedAs(name: string): readonly string[] {
  const plain = plainNode(name);
  const nodes = new Set([plain, quotedNode(nameOfNode(plain)), name, quotedNode(name)]);
  return Array.from(nodes).filter((node) => isNode(node) && listedName(node) === name);
}
