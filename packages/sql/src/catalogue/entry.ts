import type { TypeName, TypeSet } from "./data-types.ts";

/** A named parameter of a function: `top_k(s, 'k'='2')`. Its value is always written as a string. */
export interface ParameterEntry {
  readonly kind: "whole number" | "number" | "text" | "boolean" | "data type";
  /** A parameter without a default is required. */
  readonly default?: string;
  readonly least?: number;
  readonly most?: number;
  /** The allowed values, if they are an enumeration. */
  readonly oneOf?: readonly string[];
  /** The parameter may be repeated with suffixes: `target1`, `target2`. */
  readonly repeats?: true;
  /** The value is a number of ticks, which may be fractional. As a positional argument, it may be a duration. */
  readonly isDuration?: true;
}

/** The unit of time of a rate or an area. The minimum is a nanosecond at the coarsest precision. */
export const UNIT = { kind: "number", isDuration: true, least: 0.000001, most: 1e19 } as const;

/** The signature of a function. Its implementation is in the `query` package. */
export interface FunctionEntry {
  /**
   * `condition`: a keyword operator, such as AND, IN or CASE. `row`: a scalar function, which needs only one row.
   * `neighbours`: also needs preceding rows. `choice`: selects points from the whole series. `held`: `locf`.
   * `shift`: `time_shift`. `over`: an aggregate with OVER.
   */
  readonly kind: "comparison" | "condition" | "row" | "neighbours" | "choice" | "held" | "shift" | "over" | "aggregate";
  /** For an aggregate of held values: whether it reads the intervals in which they hold, or the steps of a counter. */
  readonly reads?: "intervals" | "steps";
  /** Orders the functions of one kind in lists, and identifies them in messages between nodes. Never change it. */
  readonly number: number;
  readonly takes: readonly TypeSet[];
  /** The number of trailing inputs that are optional. Default: 0. */
  readonly optional?: number;
  /** The last input, or the last pair of inputs, may be repeated. */
  readonly more?: true | "pairs";
  /** The inputs are compared with each other, so their types must be comparable (see `sortOf`). */
  readonly compares?: true;
  readonly parameters?: Readonly<Record<string, ParameterEntry>>;
  /** The parameter that may also be written as the last argument, without its name: `percentile(s, 95)`. */
  readonly positional?: string;
  /** SQL has no syntax for the function. Front ends use it in the items of ALIGN BY TAGS, which the coordinator computes. */
  readonly isInternal?: true;
  /** `input`: the type of the first input. */
  readonly result: TypeName | "input" | ResultRule;
  /** A short description for docs/functions.md. Operators have none. */
  readonly about?: string;
  /** An example call, with the series `s` (numeric), `t` (text) and `b` (boolean). */
  readonly example?: string;
}

/** Computes a result type that depends on more than the first input. */
export type ResultRule = (inputs: readonly TypeName[], parameters: ReadonlyMap<string, string>) => TypeName;

export type FunctionEntries = Readonly<Record<string, FunctionEntry>>;
