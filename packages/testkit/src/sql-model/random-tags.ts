import { nameOfNode, splitPath } from "@ringtide/common";
import { type Call, callOf, type Expression, NOWHERE } from "@ringtide/sql";
import type { Dice } from "./dice.ts";
import { textOf } from "./expression-text.ts";
import { valueIn } from "./expressions.ts";
import { TAG_KEYS, TAG_VALUES } from "./random-properties.ts";

interface Tagged {
  readonly device: string;
  readonly tags?: ReadonlyMap<string, string> | undefined;
}

/** The tags in the device's path, overridden by the stored ones. Random keys need no escapes. */
export function allTags({ device, tags = new Map() }: Tagged): ReadonlyMap<string, string> {
  const pairs = splitPath(device).flatMap((node) => {
    const [key = "", ...value] = nameOfNode(node).split(":");
    return value.length === 0 ? [] : [[key, value.join(":")] as const];
  });
  return new Map([...pairs, ...tags]);
}

/** True if there is no condition, or if the series' tags satisfy it. */
export function isChosen(condition: Expression | undefined, series: Tagged): boolean {
  if (condition === undefined) return true;
  const tags = allTags(series);
  const get = (key: string) => ({ type: "TEXT", value: tags.get(key) ?? "" }) as const;
  return valueIn(condition, { time: 0n, series: { get } }).value === true;
}

export function randomTagCondition(dice: Dice, depth = dice.pick([0, 0, 1, 2])): Call {
  const name = depth === 0 ? undefined : dice.pick(["and", "or", "or", "not"] as const);
  if (name !== undefined)
    return callOf(
      name,
      Array.from({ length: name === "not" ? 1 : 2 }, () => randomTagCondition(dice, dice.below(depth))),
    );
  const path = { text: dice.pick(TAG_KEYS), place: NOWHERE, isTag: true } as const;
  const test = dice.pick(["=", "=", "!=", "in", "not in", "like", "regexp"] as const);
  if (test === "like" || test === "regexp") {
    const pattern = dice.pick(test === "like" ? ["c%", "_", "%", "%b%", ""] : ["^c", "^$", "[C7]", "b|m$"]);
    return { ...callOf(test, [{ kind: "series", path }]), parameters: new Map([["pattern", pattern]]) };
  }
  const values = dice.shuffled(["", ...TAG_VALUES]).slice(0, test.endsWith("in") ? 3 : 1);
  const constants = values.map((value): Expression => ({ kind: "constant", value: { kind: "text", value } }));
  return callOf(test, [{ kind: "series", path }, ...constants]);
}

/** Adds a condition to the text of a WHERE clause, which may be empty. */
export function whereWith(clause: string, condition: Expression | undefined): string {
  return condition === undefined ? clause : `${clause === "" ? " WHERE" : `${clause} AND`} ${textOf(condition)}`;
}
