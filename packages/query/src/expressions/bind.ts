import { assert } from "@ringtide/common";
import { completeParameters, type Expression } from "@ringtide/sql";
import { DataType, type SeriesType, type Value, valueAt } from "@ringtide/tsfile";
import type { Input } from "../functions/kernel.ts";
import { atOnce } from "../work.ts";
import type { BoundExpression, Program, WindowEnds } from "./bound.ts";
import { withFittingTypes } from "./missing.ts";
import { isOperand, isTime } from "./operands.ts";
import { ONE_ROW, programOf } from "./program.ts";

/** The batch column that an operand refers to. */
interface OperandColumn extends Omit<Input, "constant"> {
  readonly at: number;
  /** True if the column is all null, in which case its type adapts to the expression. */
  readonly isMissing?: boolean;
}

type OperandColumns = readonly (OperandColumn | undefined)[];

/**
 * Compiles an expression over the columns of its operands, given in order of appearance. An operand without a column is
 * always null. Time expressions must already be resolved.
 */
export function programFor(expression: Expression, columns: OperandColumns): Program {
  return compiledFor(expression, columns, programOf);
}

/** Like `programFor`, but a condition that is always null because of missing series gets the type BOOLEAN. */
export function conditionFor(expression: Expression, columns: OperandColumns): Program {
  return compiledFor(expression, columns, (bound) =>
    programOf(bound.kind === "missing" ? { kind: "missing", type: DataType.BOOLEAN } : bound),
  );
}

/** Evaluates an expression that reads neither a series nor the time. Time expressions must already be resolved. */
export function constantOf(expression: Expression): Value | null {
  return valueAt(atOnce(programFor(expression, []).begin()(ONE_ROW)), 0);
}

/** Like `programFor`, but with a custom compiler, which must check the types. */
export function compiledFor<T>(
  expression: Expression,
  columns: OperandColumns,
  compile: (bound: BoundExpression) => T,
  windowEnds?: WindowEnds,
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
  const bound = bind(expression, { next, missing, windowEnds });
  return compile(isComplete ? bound : withFittingTypes(bound));
}

interface Leaves {
  /** Binds the next operand. */
  readonly next: () => BoundExpression;
  /** Creates a leaf that is always null. */
  readonly missing: (type?: SeriesType) => BoundExpression;
  readonly windowEnds: WindowEnds | undefined;
}

function bind(expression: Expression, leaves: Leaves): BoundExpression {
  if (isOperand(expression)) return leaves.next();
  switch (expression.kind) {
    case "time":
      if (expression.isWindowEnd !== true) return { kind: "time" };
      assert(leaves.windowEnds !== undefined, "the rows are time windows");
      return { kind: "time", windowEnds: leaves.windowEnds };
    case "constant":
      assert(!isTime(expression.value), "time expressions are resolved");
      return expression.value.kind === "null" ? leaves.missing() : { kind: "constant", value: expression.value };
    case "call": {
      const { function: name, inputs } = expression;
      const parameters = completeParameters(name, expression.parameters);
      return { kind: "call", function: name, inputs: inputs.map((input) => bind(input, leaves)), parameters };
    }
  }
}
