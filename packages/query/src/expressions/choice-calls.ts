import { type ChoiceFunctionName, isChoice, resultTypeOf } from "@ringtide/sql";
import { type SeriesType, seriesTypeNamed, typeName } from "@ringtide/tsfile";
import { keepsFloats } from "../functions/kernel.ts";
import type { BoundExpression, Program } from "./bound.ts";
import { programOf } from "./program.ts";

/** A call that depends on other rows. It is computed into its own column before the rest of its expression. */
export interface ChoiceCall {
  readonly function: ChoiceFunctionName;
  readonly parameters: ReadonlyMap<string, string>;
  readonly input: Program;
  /** For OVER, the expressions of PARTITION BY. */
  readonly keys: readonly Program[];
  /** The indexes of the columns that the input and the keys read. */
  readonly reads: readonly number[];
  /** The index and type of the call's own column. */
  readonly at: number;
  readonly type: SeriesType;
  /** The evaluation stage, from 0. It is higher than that of any call in the input. */
  readonly stage: number;
  /** If set, the call skips the rows in which the column at this position is not true. They are no gaps. */
  readonly flags?: number;
}

export interface WithoutChoices {
  /** The remaining expression, with a column in place of each extracted call. */
  readonly rest: BoundExpression;
  readonly calls: readonly ChoiceCall[];
}

/** Extracts the choice calls from an expression, and numbers their columns from `firstPlace`. */
export function withoutChoices(expression: BoundExpression, firstPlace: number): WithoutChoices {
  const calls: ChoiceCall[] = [];
  const takeOut = (part: BoundExpression): BoundExpression => {
    if (part.kind !== "call") return part;
    const { function: name, parameters } = part;
    const inputs = part.inputs.map(takeOut);
    const [first] = inputs;
    if (!isChoice(name) || first === undefined) return { ...part, inputs };
    const input = programOf(first);
    const type = seriesTypeNamed(
      resultTypeOf(
        name,
        [{ type: typeName(input.type), name: first.kind === "column" ? first.name : "its argument" }],
        parameters,
      ),
    );
    const reads = inputs.flatMap(columnsIn);
    const stage = Math.max(0, ...reads.map((place) => (calls[place - firstPlace]?.stage ?? -1) + 1));
    const at = firstPlace + calls.length;
    calls.push({ function: name, parameters, input, keys: inputs.slice(1).map(programOf), reads, at, type, stage });
    return { kind: "column", at, type, name, hasFloats: keepsFloats(name, input) };
  };
  return { rest: takeOut(expression), calls };
}

/** Returns the indexes of the columns that the expression reads. */
export function columnsIn(expression: BoundExpression): readonly number[] {
  if (expression.kind === "column") return [expression.at];
  return expression.kind === "call" ? expression.inputs.flatMap(columnsIn) : [];
}
