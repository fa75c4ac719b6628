import { type Expression, entryOf, type FunctionName } from "@ringtide/sql";
import type { Ingredients } from "./random-expressions.ts";
import { seriesTexts } from "./selects.ts";

/** The schema that random queries run on. Series with the same name have the same type in each device. */
export interface Subject {
  readonly devices: readonly string[];
  /** Paths that match up to three devices. */
  readonly wildcards: readonly string[];
  /** Paths that match more devices, or nested ones. */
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

/** True if the expression can be a select item, which must refer to a series. */
export function isSelectable(expression: Expression): boolean {
  return seriesTexts(expression).length > 0 && isWritable(expression);
}

/**
 * False for expressions that the language rejects: constant conditions, comparisons between constants, and comparisons
 * of times with fractions.
 */
function isWritable(expression: Expression): boolean {
  if (expression.kind !== "call") return true;
  const { function: name, inputs } = expression;
  const constants = inputs.flatMap((input) => (input.kind === "constant" ? [input.value] : []));
  if (["and", "or", "not"].includes(name) && constants.length > 0) return false;
  // As the first input of a function, `time` would parse as a series.
  if (entryOf(name).example !== undefined && inputs[0]?.kind === "time") return false;
  if (inputs.some(({ kind }) => kind === "time") && constants.some(({ kind }) => kind !== "integer")) return false;
  return constants.length < inputs.length && inputs.every(isWritable);
}
