import type { Comparison, Expression, Literal } from "@ringtide/sql";

/**
 * A WHERE clause in executable form: `not` is pushed into the leaves, and time expressions are resolved. Series are
 * full paths, or measurements with ALIGN BY DEVICE. A comparison is false where its series is null. If a leaf matches
 * several series, the comparison must hold for `every` one, or for `some` if a `not` has inverted the leaf.
 */
export type Predicate =
  | { readonly kind: "and" | "or"; readonly operands: readonly Predicate[] }
  | { readonly kind: "time"; readonly comparison: Comparison; readonly time: bigint }
  | { readonly kind: "timeIn"; readonly times: readonly bigint[]; readonly negated: boolean }
  | {
      readonly kind: "value";
      readonly series: readonly string[];
      readonly quantifier: Quantifier;
      readonly comparison: Comparison;
      readonly literal: Literal;
    }
  | {
      readonly kind: "valueIn";
      readonly series: readonly string[];
      readonly quantifier: Quantifier;
      readonly literals: readonly Literal[];
      readonly negated: boolean;
    }
  | ExpressionLeaf;

/** A leaf that holds where the expression is true for `every` (or `some`) combination of its operands' series. */
export interface ExpressionLeaf {
  readonly kind: "expression";
  readonly expression: Expression;
  /** The series of each operand, in order of appearance. */
  readonly operands: readonly (readonly string[])[];
  readonly quantifier: Quantifier;
}

type Quantifier = "every" | "some";
