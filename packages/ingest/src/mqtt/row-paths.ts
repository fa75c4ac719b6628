/** Applies the settings of a rule that make a path from the keys of a row. Paths are stored, so this must not change. */
import { isObject, RingtideError, tagNode } from "@ringtide/common";
import type { Reading } from "./gathering.ts";
import { findMember, take } from "./json.ts";
import { countNames, nodeOf, requireShort } from "./members.ts";
import { isScalar, type JsonObject } from "./values.ts";

/** The values of the keys in `name` and `tags`, by those keys. */
export type Labels = ReadonlyMap<string, unknown>;

export const NO_LABELS: Labels = new Map();

/** Where the values of a row are stored. */
export interface RowPath {
  readonly path: string;
  /** The device and measurement for the key in `value`. */
  readonly parent: string;
  readonly lastLevel: string;
}

/** Takes the names and tags out of an object. It inherits those that it lacks. */
export function takeLabels(json: JsonObject, inherited: Labels, { state: { rule } }: Reading): Labels {
  if (rule.names.length + rule.tags.length === 0) return inherited;
  const labels = new Map(inherited);
  for (const key of [...rule.names, ...rule.tags]) {
    const member = findMember(json, key);
    if (member === undefined) continue;
    if (isScalar(member.value)) labels.set(key, take(member));
    else if (isObject(member.value) && rule.tags.includes(key)) labels.set(key, takeScalars(member.value));
  }
  return labels;
}

function takeScalars(owner: JsonObject): JsonObject {
  const scalars = Object.entries(owner).filter(([, value]) => isScalar(value));
  for (const [key, value] of scalars) take({ owner, key, value });
  return Object.fromEntries(scalars);
}

/** A path has the levels of the topic, then the names, then the tags, sorted as in line protocol. */
export function pathOf(labels: Labels, reading: Reading): RowPath {
  const { state } = reading;
  const { rule } = state;
  if (labels.size === 0) return state;
  const names = rule.names.filter((key) => labels.has(key)).map((key) => String(labels.get(key)));
  const tags = tagsOf(labels, reading);
  const nodes = names.map(nodeOf);
  const path = [state.path, ...nodes, ...tags].join(".");
  requireShort(path);
  if (!path.isWellFormed()) throw new RingtideError("PATH_INVALID", "the key of a tag is not valid Unicode");
  const parent = [state.path, ...nodes.slice(0, -1), ...tags].join(".");
  return { path, parent, lastLevel: names.at(-1) ?? lastPartOf(rule.value ?? "") };
}

function tagsOf(labels: Labels, reading: Reading): readonly string[] {
  const keys = reading.state.rule.tags;
  const tags = new Map<string, string>();
  for (const key of keys) {
    const value = labels.get(key);
    if (isObject(value)) {
      const members = Object.entries(value);
      countNames(reading, members.length);
      for (const [name, one] of members) tags.set(tags.has(name) ? `${key}.${name}` : name, String(one));
    } else if (isScalar(value)) {
      const name = lastPartOf(key);
      const isAmbiguous = keys.some((other) => other !== key && lastPartOf(other) === name);
      tags.set(isAmbiguous ? key : tags.has(name) ? `.${key}` : name, String(value));
    }
  }
  return Array.from(tags)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => tagNode(key, value));
}

function lastPartOf(key: string): string {
  return key.slice(key.lastIndexOf(".") + 1);
}
