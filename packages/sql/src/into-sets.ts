import { assert, tagOfNode } from "@ringtide/common";
import type { Into, Place, SelectIntoStatement, SelectStatement } from "./ast.ts";
import { seriesIn } from "./expressions.ts";
import { DEVICE_TAG } from "./tag-sets.ts";
import { hasPlaceholder, SAME } from "./targets.ts";
import { quote, refuse } from "./tokens.ts";

/** The target of ALIGN BY TAGS. A tag set is written to `parent`, followed by those of `tags` that have a value. */
export interface SetInto {
  readonly parent: readonly string[];
  /** Sorted by key, as line protocol does. INTO gives the `value`, or the tag set has it at `index`. */
  readonly tags: readonly ({ readonly key: string } & ({ readonly value: string } | { readonly index: number }))[];
  /** One name for each column, or only `::`. */
  readonly measurements: readonly string[];
  readonly isAligned: boolean;
}

export const SET_FORM =
  "INTO with ALIGN BY TAGS takes one device, such as root.hourly.cpu(idle, user) or root.hourly.cpu(::)";

/**
 * Checks the target, and returns the query without its empty windows unless it has FILL. A continuous query could not
 * write them reliably, because a run does not see the tag sets that have no point in its range.
 */
export function setsToWrite(select: SelectStatement, into: Into, place: Place): SelectStatement {
  const { keys = [] } = select.alignByTags ?? {};
  const [target, second] = into.form === "devices" ? into.devices : [];
  if (target === undefined || second !== undefined || target.device.length < 2) refuse(place, SET_FORM);
  const { device, measurements } = target;
  if (device.some(hasPlaceholder) || measurements.some((name) => name !== SAME && hasPlaceholder(name)))
    refuse(place, `${SET_FORM}. A tag set has no path from which to fill other placeholders`);
  const tag = select.items.map(({ expression }) => seriesIn(expression)[0]).find((first) => first?.isTag);
  if (tag !== undefined && measurements[0] === SAME)
    refuse(
      tag.place,
      `${SAME} copies the names of measurements, but ${quote(tag.text)} is a tag: name each target in INTO`,
    );
  const twice = device.slice(1).find((node) => keys.some((key) => key === tagOfNode(node)?.[0]));
  if (twice !== undefined)
    refuse(place, `INTO has the tag ${quote(twice)}, but ALIGN BY TAGS adds a tag with that key: remove one of them`);
  return select.fill.length > 0 ? select : { ...select, alignByTags: { keys, emptyWindows: "none" } };
}

export function setIntoOf({ select, into, asLines }: Omit<SelectIntoStatement, "kind">): SetInto {
  const [target] = into.form === "devices" ? into.devices : [];
  assert(target !== undefined && select.alignByTags !== undefined, "the statement has passed setsToWrite");
  const { device, measurements, isAligned } = target;
  const keys = [
    ...select.alignByTags.keys.map((key) => (key === DEVICE_TAG ? "device" : key)),
    ...(asLines?.tagColumns ?? []),
  ];
  // Tags at the end of the device are sorted in among the keys. The storage group stays in its place.
  const depth = keys.length === 0 ? device.length : device.findLastIndex((node, at) => at < 2 || !tagOfNode(node)) + 1;
  const given = device.slice(depth).map((node) => {
    const [key = "", value = ""] = tagOfNode(node) ?? [];
    return { key, value };
  });
  const tags = [...given, ...keys.map((key, index) => ({ key, index }))];
  tags.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return { parent: device.slice(0, depth), tags, measurements, isAligned };
}
