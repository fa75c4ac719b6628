import { AGGREGATE_FUNCTIONS } from "./aggregates.ts";
import { CHOICE_FUNCTIONS } from "./choices.ts";
import type { FunctionEntry } from "./entry.ts";
import { HELD_FUNCTIONS } from "./held.ts";
import { NEIGHBOUR_FUNCTIONS } from "./neighbours.ts";
import { OPERATORS } from "./operators.ts";
import { ROW_FUNCTIONS } from "./rows.ts";

const CATALOGUE = {
  ...OPERATORS,
  ...ROW_FUNCTIONS,
  ...NEIGHBOUR_FUNCTIONS,
  ...CHOICE_FUNCTIONS,
  ...AGGREGATE_FUNCTIONS,
  ...HELD_FUNCTIONS,
};

type Catalogue = typeof CATALOGUE;
export type FunctionName = keyof Catalogue;
type NamesOf<Kind> = { [Name in FunctionName]: Catalogue[Name]["kind"] extends Kind ? Name : never }[FunctionName];
export type Comparison = NamesOf<"comparison">;
/** Scalar functions and arithmetic operators. */
/** Functions that use several rows. */
export type ChoiceFunctionName = NamesOf<"neighbours" | "choice" | "over">;
export type AggregateName = NamesOf<"aggregate">;

export function entryOf(name: FunctionName): FunctionEntry {
  return CATALOGUE[name];
}

/** The equivalent comparison when the operands are swapped. */
export const FLIPPED: Readonly<Record<Comparison, Comparison>> = {
  "<": ">",
  "<=": ">=",
  ">": "<",
  ">=": "<=",
  "=": "=",
  "!=": "!=",
};

export function isComparison(name: FunctionName): name is Comparison {
  return CATALOGUE[name].kind === "comparison";
}

export function isChoice(name: FunctionName): name is ChoiceFunctionName {
  const { kind } = CATALOGUE[name];
  return kind === "neighbours" || kind === "choice" || kind === "over";
}

export function isAggregate(name: FunctionName): name is AggregateName {
  return CATALOGUE[name].kind === "aggregate";
}

const NAMES = (Object.keys(CATALOGUE) as FunctionName[]).toSorted((a, b) => CATALOGUE[a].number - CATALOGUE[b].number);
/** These lists are ordered by `FunctionEntry.number`. */
export const COMPARISONS: readonly Comparison[] = NAMES.filter(isComparison);
export const AGGREGATES: readonly AggregateName[] = NAMES.filter(isAggregate);

/** The functions and operators that need only the values of a row. */
export const OF_ROWS: readonly FunctionName[] = NAMES.filter(
  (name) => ["comparison", "condition", "row"].includes(entryOf(name).kind) && entryOf(name).isInternal !== true,
);

/** The functions that are called by name, which excludes operators. */
export const CALLED: readonly FunctionName[] = NAMES.filter((name) => entryOf(name).example !== undefined);

const SYNONYMS: ReadonlyMap<string, FunctionName> = new Map([
  ["min", "min_value"],
  ["max", "max_value"],
  ["mean", "avg"],
  ["first", "first_value"],
  ["last", "last_value"],
]);

const CALLED_NAMES: ReadonlyMap<string, FunctionName> = new Map([
  ...CALLED.map((name) => [name, name] as const),
  ...SYNONYMS,
]);

/** Returns the lower-case name by which a function was called: its own, a synonym such as `max`, or that of the function it replaces. */
export function calledName(name: FunctionName, typed: string): string {
  const lowerCase = typed.toLowerCase();
  return CALLED_NAMES.has(lowerCase) ? lowerCase : name;
}

/** Looks up a function by its case-insensitive name. */
export function functionCalled(name: string): FunctionName | undefined {
  return CALLED_NAMES.get(name) ?? CALLED_NAMES.get(name.toLowerCase());
}
