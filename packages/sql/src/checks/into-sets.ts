/*
 * A series has one value per time, but a result may have a row for each tag set or value. Such keys of a row become tags
 * in the path of its target, so the targets are known only as the rows arrive.
 */

import { assert, hasWildcard, nameOfPlainNode, tagOfNode } from "@ringtide/common";
import type {
  Expression,
  Into,
  IntoDevice,
  Place,
  SelectIntoStatement,
  SelectItem,
  SelectStatement,
} from "../ast/ast.ts";
import { callsIn, expressionsOf, seriesIn } from "../ast/expressions.ts";
import { hasEpisodes, hasValueGroups, isGroupKey } from "../ast/group-keys.ts";
import { DEVICE_TAG } from "../ast/tag-sets.ts";
import { hasPlaceholder, nodesOfTarget, SAME } from "../ast/targets.ts";
import { quote, refuse } from "../grammar/tokens.ts";
import { hasLagOfPoints } from "./subqueries.ts";

/** The target of a statement for which `hasKeyedTargets` is true. */
export interface SetInto extends IntoDevice {
  /** The part of `device` that precedes the tags in every target. */
  readonly parent: readonly string[];
  /** The names of the keys, in the order of their columns. */
  readonly keys: readonly string[];
  /** The position of the key that fills the placeholders instead of becoming a tag, or -1. */
  readonly pathKey: number;
}

export const SET_FORM =
  "with tags, value groups, time_shift or a subquery, INTO takes one device, such as root.hourly.cpu(idle, user) or root.hourly.cpu(::)";

/** Returns the query and its subqueries, outermost first. */
export function levelsOf(select: SelectStatement): readonly SelectStatement[] {
  return select.subquery === undefined ? [select] : [select, ...levelsOf(select.subquery.select)];
}

export function hasTimeShift(select: SelectStatement): boolean {
  return expressionsOf(select)
    .flatMap(callsIn)
    .some((call) => call.function === "time_shift");
}

/** Returns the calls of `lag` that count rows instead of points. */
export function rowLagsOf(select: SelectStatement): readonly Expression[] {
  return expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => call.function === "lag" && call.parameters?.get("ignoreNull")?.toLowerCase() === "false");
}

/** True if the rows name the targets, because the schema does not determine them. */
export function hasKeyedTargets(select: SelectStatement): boolean {
  const { alignByTags, groupByTags, subquery } = select;
  // An outer query applies this clause, and does not list the devices.
  if (hasEpisodes(select) && select.withoutNull !== undefined) return true;
  return (alignByTags ?? groupByTags ?? subquery) !== undefined || hasValueGroups(select) || hasTimeShift(select);
}

/** True if the result has one tag set after the other, each in time order, and INTO may omit its empty windows. */
export function hasPlainSets(select: SelectStatement): boolean {
  const { alignByTags, subquery, groupByRows, orderBy = [] } = select;
  if (alignByTags === undefined || (subquery ?? groupByRows ?? select.pathKeys) !== undefined || hasValueGroups(select))
    return false;
  if (hasTimeShift(select) || rowLagsOf(select).length > 0 || hasLagOfPoints(select)) return false;
  return orderBy.every(({ expression }) => expression.kind === "time");
}

/** Returns the keys of value groups. Those of episodes are ordinary columns, because episodes differ in their time. */
export function keyItemsOf(select: SelectStatement): readonly SelectItem[] {
  return hasValueGroups(select) ? select.items.filter(({ expression }) => isGroupKey(expression)) : [];
}

/** Returns the names of the keys that tell the rows of one time apart. A computed key without an alias has the empty name. */
export function rowKeysOf(select: SelectStatement): readonly string[] {
  const keys = select.alignByTags?.keys ?? select.groupByTags ?? (select.alignByDevice ? ["Device"] : []);
  return [
    ...keys.map((key) => (key === DEVICE_TAG ? "device" : key)),
    ...keyItemsOf(select).map(({ expression, alias }) => alias ?? nameOfKey(expression)),
  ];
}

function nameOfKey(key: Expression | undefined): string {
  if (key?.kind === "call") return isGroupKey(key) || key.function === "locf" ? nameOfKey(key.inputs[0]) : "";
  const node = key?.kind === "series" ? (nodesOfTarget(key.path.text).at(-1) ?? "") : "";
  return hasWildcard(node) ? "" : nameOfPlainNode(node);
}

/**
 * Checks the target, and returns the query with its keys as the first columns. Plain tag sets lose their empty windows
 * unless they have FILL. A continuous query could not write those reliably, because a run does not see the tag sets that
 * have no point in its range.
 */
export function setsToWrite(select: SelectStatement, into: Into, place: Place): SelectStatement {
  if (into.form !== "devices" || into.devices.length !== 1) refuse(place, SET_FORM);
  const keys = keyItemsOf(select);
  const values = select.items.filter((item) => !keys.includes(item));
  if (values.length === 0)
    refuse(place, "INTO turns the keys into tags, and has no value to store: write SELECT count(x) … GROUP BY x");
  const target = setIntoOf({ select, into });
  checkKeys(target, keys.length, place);
  const { device, measurements, pathKey } = target;
  if (device.length < 2 && device[0] !== SAME) refuse(place, SET_FORM);
  const needsPath = device.some(hasPlaceholder) || measurements.some((name) => name !== SAME && hasPlaceholder(name));
  if (needsPath && pathKey < 0 && (select.alignByTags ?? select.groupByTags) !== undefined)
    refuse(place, `${SET_FORM}. A tag set has no path from which to fill other placeholders`);
  const tag = values.map(({ expression }) => seriesIn(expression)[0]).find((first) => first?.isTag);
  if (tag !== undefined && measurements[0] === SAME)
    refuse(
      tag.place,
      `${SAME} copies the names of measurements, but ${quote(tag.text)} is a tag: name each target in INTO`,
    );
  if (select.alignByTags === undefined || !hasPlainSets(select)) return { ...select, items: [...keys, ...values] };
  return select.fill.length > 0 ? select : { ...select, alignByTags: { ...select.alignByTags, emptyWindows: "none" } };
}

function checkKeys({ device, keys }: SetInto, valueKeys: number, place: Place): void {
  if (keys.includes("", keys.length - valueKeys))
    refuse(
      place,
      "INTO turns each key of GROUP BY into a tag, so a computed key needs a name: select it with AS, as in floor(x / 10) AS band",
    );
  const repeated = keys.find((key, at) => keys.indexOf(key) < at);
  if (repeated !== undefined)
    refuse(place, `INTO would turn two keys into the tag ${quote(repeated)}: rename one of them with AS`);
  const twice = device.slice(1).find((node) => keys.some((key) => key === tagOfNode(node)?.[0]));
  if (twice !== undefined)
    refuse(place, `INTO has the tag ${quote(twice)}, but the query adds a tag with that key: remove one of them`);
}

export function setIntoOf({ select, into, asLines }: Omit<SelectIntoStatement, "kind">): SetInto {
  const [target] = into.form === "devices" ? into.devices : [];
  assert(target !== undefined, "the statement has passed setsToWrite");
  const { device } = target;
  const keys = [...rowKeysOf(select), ...(asLines?.tagColumns ?? [])];
  const takesPath = select.alignByDevice || (asLines === undefined && device.some(hasPlaceholder));
  const pathKey = takesPath ? keys.indexOf(keys.includes("Device") ? "Device" : "Level") : -1;
  return { ...target, parent: keys.length === 0 ? device : withoutLastTags(device), keys, pathKey };
}

/** Removes the tags at the end of a device, which are sorted in among the keys. The database stays in its place. */
export function withoutLastTags(device: readonly string[]): readonly string[] {
  return device.slice(0, device.findLastIndex((node, at) => at < 2 || tagOfNode(node) === undefined) + 1);
}
