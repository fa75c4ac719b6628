import { isNode, listedName, nameOfNode, nameOfPlainNode, plainNode, quotedNode } from "@ringtide/common";
import type { TypeName } from "@ringtide/sql";

/*
 * The rows of a summary. The first column is a key of several parts, by which the rows are sorted. A key may repeat.
 *
 * | of | key | second column |
 * |---|---|---|
 * | databases | name, in the order of creation | a `PolicyDatabase`, as JSON |
 * | names | measurement, its path | a sorted list of `ShapeEntry`, as JSON. Each data group sends its own row |
 * | tag values | measurement, tag | the next values, as a JSON list of keys |
 * | series | measurement | the next series, as a JSON list of keys whose parts are each tag and its value |
 * | columns | database, policy, measurement (absent for all devices) | a list of `ColumnEntry`, as JSON |
 *
 * Lists are packed into rows because a fleet has as many values as devices, and a row for each costs three times as much.
 */

/**
 * What the devices of a measurement have. With `device`, a query may name the measurement's path as a device: it is one,
 * or the user could read it if it became one.
 */
export type ShapeEntry = "device" | `tag ${string}` | `field ${TypeName} ${string}`;

/** Here `tag` is a tag in a path, and `devices` a pattern for FROM. `more` says that entries were omitted. */
export type ColumnEntry = `${"devices" | "tag" | "stored tag" | `field ${TypeName}`} ${string}` | "more";

export interface FieldSeries {
  /** The last node of the series' path. */
  readonly node: string;
  /** The types that the field has in the devices. Usually there is one. */
  readonly types: readonly TypeName[];
}

/** Returns the fields among the entries, by name. */
export function fieldsIn(entries: ReadonlySet<ShapeEntry | ColumnEntry>): ReadonlyMap<string, FieldSeries> {
  const types = new Map<string, TypeName[]>();
  for (const entry of entries) {
    const [, type, node] = /^field (\w+) (.*)$/s.exec(entry) ?? [];
    if (node !== undefined) types.set(node, [...(types.get(node) ?? []), type as TypeName].sort());
  }
  // Nodes such as `a` and `"a"` have the same name. The one that line protocol writes keeps it.
  const isPlain = (node: string) => plainNode(nameOfPlainNode(node)) === node;
  const nodes = Array.from(types.keys()).sort();
  const fields = new Map<string, FieldSeries>();
  for (const node of [...nodes.filter(isPlain), ...nodes.filter((node) => !isPlain(node))]) {
    let name = listedName(node);
    for (let number = 1; fields.has(name); number++) name = `${listedName(node)}_${number}`;
    fields.set(name, { node, types: types.get(node) ?? [] });
  }
  return fields;
}

/** Characters that would not sort like their UTF-8 bytes, or not after the separator. */
const UNSORTED = /[\0\cA\uD7FF\uE000-\uFFFF]/;
const ALL_UNSORTED = new RegExp(UNSORTED, "g");

/** Joins texts to a key. Keys sort like the lists of their parts, each in the order of its UTF-8 bytes. */
export function keyOfParts(parts: readonly string[]): string {
  return parts.map(keyOfText).join("\0");
}

/** A key of one part. */
export function keyOfText(text: string): string {
  return UNSORTED.test(text) ? text.replace(ALL_UNSORTED, escaped) : text;
}

function escaped(char: string): string {
  return char === "\0" ? "\x01a" : char === "\x01" ? "\x01b" : `\uD7FF${char}`;
}

export function partsOfKey(key: string): string[] {
  return key.split("\0").map(textOfKey);
}

const ESCAPED = /[\cA\uD7FF]./s;
const ALL_ESCAPED = new RegExp(ESCAPED, "gs");

export function textOfKey(key: string): string {
  if (!ESCAPED.test(key)) return key;
  return key.replace(ALL_ESCAPED, (pair) => (pair === "\x01a" ? "\0" : pair === "\x01b" ? "\x01" : pair.charAt(1)));
}

/** A row, or a message of rows, ends after about this many characters. */
export const ROW_CHARACTERS = 1 << 16;

/** Packs a list into the second column of rows. */
export function* packed(keys: readonly string[]): Generator<string> {
  for (let from = 0, to = 0; from < keys.length; from = to) {
    for (let size = 0; to < keys.length && size < ROW_CHARACTERS; to++) size += 3 + (keys[to] as string).length;
    yield JSON.stringify(keys.slice(from, to));
  }
}

/** All nodes that are listed under a name. Line protocol writes the first; SQL can also write `"a"` for `a`. */
export function nodesListedAs(name: string): readonly string[] {
  const plain = plainNode(name);
  const nodes = new Set([plain, quotedNode(nameOfNode(plain)), name, quotedNode(name)]);
  return Array.from(nodes).filter((node) => isNode(node) && listedName(node) === name);
}
