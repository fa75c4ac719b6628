/*
 * Logs contain meta commands, so their validation is a stored format. `golden/commands.jsonl` has an example of each
 * command with all its properties, and `golden/results.txt` records what happens when one value is replaced.
 * After adding a command or property to the examples, run this file with `--update`. Existing lines must not change.
 */

import { readFileSync } from "node:fs";
import { asRingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { decodeMetaCommand, encodeMetaCommand, type MetaCommand, PARTS } from "../../src/meta/command.ts";

const EXAMPLES = readFileSync(`${import.meta.dirname}/golden/commands.jsonl`, "utf8")
  .trimEnd()
  .split("\n")
  .map((line) => JSON.parse(line) as MetaCommand);

const atAndAbove = (...limits: number[]): number[] => limits.flatMap((limit) => [limit, limit + 1]);

const OF_EACH_TYPE = [undefined, null, false, 1, "x", [], {}];
const NUMBERS = [-1, 0, 0.5, 2, ...atAndAbove(64, 65_535, 9e12, Number.MAX_SAFE_INTEGER)];
const LONG_TEXTS = atAndAbove(20, 40, 100, 256, 500, 1000, 2048, 4096, 8000, 40_960).map((n) => "1".repeat(n));
const TEXTS = ["", " x ", "-1", "1".repeat(19), "root", "root.a.b", ...LONG_TEXTS];
const LIST_LENGTHS = atAndAbove(5, 20, 24, 1000, 1002);
/** An example has one value of such a list, and the others are tried in its place. */
const CHOICES = [
  ["all", "below", "device"],
  ["database", "policy"],
  ["missing", "implicit", "declared"],
  ["user", "role"],
  ["sync", "export", "ahead", "table"],
  ["FULL", "INCREMENTAL_BY_TIMESTAMP", "FULL_AND_CONTINUOUS"],
  ["SUCCESS", "DELETED", "REFUSED"],
  ["passing", "lasting"],
  ["ahead", "behind", "late", "sparse"],
  ["destination", "condition", "grouping"],
  ["disk", "series"],
  ["plot", "value", "table"],
  ["auto", "lines", "steps"],
];

function replacementsOfSameType(value: unknown): readonly unknown[] {
  if (typeof value === "boolean" || value === null) return [];
  if (typeof value === "number") return NUMBERS;
  if (typeof value === "string") return CHOICES.find((choices) => choices.includes(value)) ?? TEXTS;
  if (Array.isArray(value)) return LIST_LENGTHS.map((length) => Array.from({ length }, () => value[0]));
  return [Object.fromEntries(Object.entries(value as object).reverse()), { ...(value as object), unknown: "x" }];
}

function* valuesIn(value: unknown, path: readonly string[] = []): Generator<[readonly string[], unknown]> {
  yield [path, value];
  if (value instanceof Object) for (const [key, child] of Object.entries(value)) yield* valuesIn(child, [...path, key]);
}

function replaced(value: unknown, [key, ...rest]: readonly string[], replacement: unknown): unknown {
  if (key === undefined) return replacement;
  const child = replaced(Object(value)[key], rest, replacement);
  return Array.isArray(value) ? value.with(Number(key), child) : { ...(value as object), [key]: child };
}

function decoded(input: unknown): MetaCommand {
  return decodeMetaCommand(encodeMetaCommand(undefined, (input ?? null) as MetaCommand)).command;
}

/**
 * Returns `=` if the replacement is kept, `-` if it is omitted, `<` if the output is the example again, `~` for any other
 * output, or the first letter of the error code. Comparing JSON also compares the order of properties.
 */
function resultOf(example: MetaCommand, path: readonly string[], replacement: unknown): string {
  const input = replaced(example, path, replacement);
  try {
    const output = JSON.stringify(decoded(input));
    if (output === JSON.stringify(input)) return "=";
    if (output === JSON.stringify(replaced(example, path, undefined))) return "-";
    return output === JSON.stringify(example) ? "<" : "~";
  } catch (error) {
    const { code } = asRingtideError(error);
    return code === "FORMAT_UNKNOWN" ? "U" : code.charAt(0);
  }
}

it("has an example of each kind of command, and no two commands have the same kind", () => {
  const kinds = Object.values(PARTS).flatMap((commands) => commands.options.map(({ entries }) => entries.kind.literal));
  expect(kinds.sort()).toEqual([...new Set(EXAMPLES.map(({ kind }) => kind))].sort());
});

it("keeps all properties of each example, in their order", () => {
  for (const example of EXAMPLES) expect(JSON.stringify(decoded(example))).toBe(JSON.stringify(example));
});

it("accepts, omits and rejects the recorded values", async () => {
  const lines: string[] = [];
  for (const example of EXAMPLES)
    for (const [path, value] of valuesIn(example)) {
      if (value === example.kind) continue;
      const results = [...OF_EACH_TYPE, ...replacementsOfSameType(value)].map((one) => resultOf(example, path, one));
      lines.push(`${[example.kind, ...path].join(".")} ${results.join("")}\n`);
    }
  await expect(lines.join("")).toMatchFileSnapshot("golden/results.txt");
});

it("leaves no undefined property, which would hide a stored value when objects are merged", () => {
  expect(decoded({ kind: "removeNode", node: 1, isConcurrent: false })).toStrictEqual({ kind: "removeNode", node: 1 });
});

it.each([
  [{ kind: "dropUser" }, "'user' of the meta command dropUser is missing"],
  [{ kind: "markUndone", numbers: [1, "secret"] }, /^'numbers.1' of .* is invalid: expected number$/],
  [
    { kind: "groupMoved", group: 1, members: [1, 1] },
    "'members' of the meta command groupMoved must not repeat a node",
  ],
])("names the invalid field of %j", (input, message) => {
  expect(() => decoded(input)).toThrow(message);
});
