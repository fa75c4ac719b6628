import { assert } from "@ringtide/common";
import { completeParameters, type Expression } from "@ringtide/sql";
import { DataType, type SeriesType } from "@ringtide/tsfile";
import type { BoundExpression, Program } from "./bound.ts";
import { withFittingTypes } from "./missing.ts";
import { isOperand, isTime } from "./operands.ts";
import { programOf } from "./program.ts";

/** A column of the batches that an operand stands for. */
interface OperandColumn {
  readonly at: number;
  readonly type: SeriesType;
  /** For messages. */
  readonly name: string;
  /** It has no value in any row, and another type if the expression needs that. */
  readonly isMissing?: boolean;
}

type OperandColumns = readonly (OperandColumn | undefined)[];

/**
 * The program of an expression over the columns of its operands, in the order in which they stand. An operand without a
 * column has no value in any row. All times are fixed.
 */
export function programFor(expression: Expression, columns: OperandColumns): Program {
  return compiledFor(expression, columns, programOf);
}

/** The same for a condition. One that has no value in any row, because series are missing, is a BOOLEAN. */
export function conditionFor(expression: Expression, columns: OperandColumns): Program {
  return compiledFor(expression, columns, (bound) =>
    programOf(bound.kind === "missing" ? { kind: "missing", type: DataType.BOOLEAN } : bound),
  );
}

/** The same with a compiler of one's own, which checks the types. */
export function compiledFor<T>(
  expression: Expression,
  columns: OperandColumns,
  compile: (bound: BoundExpression) => T,
): T {
  const left = columns.values();
  let isComplete = true;
  const missing: Leaves["missing"] = (type = DataType.TEXT) => {
    isComplete = false;
    return { kind: "missing", type };
  };
  const next = () => {
    const column = left.next().value;
    return column === undefined || column.isMissing === true
      ? missing(column?.type)
      : ({ kind: "column", ...column } as const);
  };
  const bound = bind(expression, { next, missing });
  return compile(isComplete ? bound : withFittingTypes(bound));
}

interface Leaves {
  /** The next operand. */
  readonly next: () => BoundExpression;
  /** What has no value in any row. */
  readonly missing: (type?: SeriesType) => BoundExpression;
}

function bind(expression: Expression, leaves: Leaves): BoundExpression {
  if (isOperand(expression)) return leaves.next();
  switch (expression.kind) {
    case "time":
      return { kind: "time" };
    case "constant":
      assert(!isTime(expression.value), "times are fixed");
      return expression.value.kind === "null" ? leaves.missing() : { kind: "constant", value: expression.value };
    case "call": {
      const { function: name, inputs } = expression;
      const parameters = completeParameters(name, expression.parameters);
      return { kind: "call", function: name, inputs: inputs.map((input) => bind(input, leaves)), parameters };
    }
  }
}
