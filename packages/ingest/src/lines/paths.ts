import { MAX_PATH_LENGTH, plainNode, tagNode } from "@ringtide/common";
import { pathTooLong, type Reason } from "../rows/device-values.ts";

/* The mapping from InfluxDB's names to paths. Paths are stored, so it must never change. */

export interface Tag {
  readonly name: string;
  readonly value: string;
  /** Its `tagNode`, if that is known already. */
  readonly node?: string;
}

export function malformed(message: string): Reason {
  return { code: "REQUEST_INVALID", message };
}

/** Returns the device for a series key such as `cpu,host=web1`. A backslash escapes only the delimiters. */
export function deviceOf(database: string, key: string): string | Reason {
  // Most keys have no backslash, and need no regular expression.
  const hasEscapes = key.includes("\\");
  const pairs = key.split(hasEscapes ? /(?<!\\),/ : ",");
  const measurement = pairs.shift() as string;
  if (measurement === "") return malformed("missing measurement");
  const tags: Tag[] = [];
  for (const pair of pairs) {
    const equals = hasEscapes ? pair.search(/(?<!\\)=/) : pair.indexOf("=");
    if (pair === "" || equals === 0) return malformed("missing tag key");
    const value = pair.slice(equals + 1);
    if (equals < 0 || value === "") return malformed("missing tag value");
    if (value.includes("=") && /[^\\]=/.test(value))
      return malformed("invalid tag format: write = in a tag value as \\=");
    tags.push({ name: unescapedTag(pair.slice(0, equals)), value: unescapedTag(value) });
  }
  if (sortTags(tags) !== undefined) return malformed("duplicate tags");
  if (tags.some(({ name }) => name === "time")) return malformed('invalid tag key: a tag cannot be called "time"');
  return taggedDevice(database, hasEscapes ? measurement.replaceAll(/\\([, ])/g, "$1") : measurement, tags);
}

/** Puts tags into the order that they have in a path. Returns one whose name is repeated, if there is any. */
export function sortTags(tags: Tag[]): Tag | undefined {
  // Most senders have sorted them.
  if (tags.every(({ name }, i) => i === 0 || (tags[i - 1] as Tag).name < name)) return undefined;
  tags.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  return tags.find(({ name }, i) => i > 0 && name === tags[i - 1]?.name);
}

/** Returns the device for a measurement and its sorted tags. */
export function taggedDevice(database: string, measurement: string, tags: readonly Tag[]): string | Reason {
  const nodes = [database, plainNode(measurement)];
  for (const { name, value, node } of tags) nodes.push(node ?? tagNode(name, value));
  // Unlike concatenation, `join` makes a flat string.
  const device = nodes.join(".");
  return device.length + 2 > MAX_PATH_LENGTH ? pathTooLong(device) : device;
}

function unescapedTag(text: string): string {
  return text.includes("\\") ? text.replaceAll(/\\([, =])/g, "$1") : text;
}

/** Returns the node for a field key. */
export function measurementOf(key: string): string | Reason {
  // Log entries would store the name without it.
  if (key.startsWith("\uFEFF")) return malformed("a field key cannot begin with a byte order mark");
  return plainNode(key.replaceAll(/\\([, ="])/g, "$1"));
}
