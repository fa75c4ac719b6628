import { type Expression, entryOf, type FunctionName } from "@ringtide/sql";
import type { Ingredients } from "./random-expressions.ts";
import { seriesTexts } from "./selects.ts";

/** What random questions are about. Series with the same name have the same type in each device. */
export interface Subject {
  readonly devices: readonly string[];
  /** Paths that stand for up to three devices. */
  readonly wildcards: readonly string[];
  /** Paths that stand for more, or for devices below devices. */
  readonly wide: readonly string[];
  readonly measurements: Ingredients["series"];
  readonly functions: readonly FunctionName[];
  /** Times at which there are points. */
  readonly times: readonly bigint[];
  /** Ticks between two points. */
  readonly unit: bigint;
}

export function until<T>(make: () => T, fits: (one: T) => boolean): T {
  for (;;) {
    const one = make();
    if (fits(one)) return one;
  }
}

export function ingredients({ measurements, functions }: Subject): Ingredients {
  return { series: measurements, functions };
}

export function isCondition(expression: Expression): boolean {
  return expression.kind === "call" && entryOf(expression.function).result === "BOOLEAN" && isWritable(expression);
}

/** Columns are about series. */
export function isSelectable(expression: Expression): boolean {
  return seriesTexts(expression).length > 0 && isWritable(expression);
}

/**
 * False for what the language refuses: conditions that are constants, constants that are compared with each other, and
 * times that are compared with fractions.
 */
function isWritable(expression: Expression): boolean {
  if (expression.kind !== "call") return true;
  const { function: name, inputs } = expression;
  const constants = inputs.flatMap((input) => (input.kind === "constant" ? [input.value] : []));
  if (["and", "or", "not"].includes(name) && constants.length > 0) return false;
  // A function reads a series with that name.
  if (entryOf(name).example !== undefined && inputs[0]?.kind === "time") return false;
  if (inputs.some(({ kind }) => kind === "time") && constants.some(({ kind }) => kind !== "integer")) return false;
  return constants.length < inputs.length && inputs.every(isWritable);
}
