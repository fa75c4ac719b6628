import { type ChoiceFunctionName, isChoice, resultTypeOf } from "@ringtide/sql";
import { type SeriesType, seriesTypeNamed, typeName } from "@ringtide/tsfile";
import type { BoundExpression, Program } from "./bound.ts";
import { programOf } from "./program.ts";

/** A call whose values need later rows. It gets a column of its own, before the rest of its expression is computed. */
export interface ChoiceCall {
  readonly function: ChoiceFunctionName;
  readonly parameters: ReadonlyMap<string, string>;
  readonly input: Program;
  /** The places of the columns that the input reads. */
  readonly reads: readonly number[];
  /** The place and the type of its own column. */
  readonly at: number;
  readonly type: SeriesType;
  /** 0, or more than that of the calls in its input: those come first. */
  readonly stage: number;
}

export interface WithoutChoices {
  /** What is left, with a column in place of each such call. */
  readonly rest: BoundExpression;
  readonly calls: readonly ChoiceCall[];
}

/** Takes such calls out of an expression. `firstPlace` is that of the first column that they may have. */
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
        [{ type: typeName(input.type), name: first.kind === "column" ? first.name : "what it takes" }],
        parameters,
      ),
    );
    const reads = columnsIn(first);
    const stage = Math.max(0, ...reads.map((place) => (calls[place - firstPlace]?.stage ?? -1) + 1));
    const at = firstPlace + calls.length;
    calls.push({ function: name, parameters, input, reads, at, type, stage });
    return { kind: "column", at, type, name };
  };
  return { rest: takeOut(expression), calls };
}

/** The places of the columns that the expression reads. */
export function columnsIn(expression: BoundExpression): readonly number[] {
  if (expression.kind === "column") return [expression.at];
  return expression.kind === "call" ? expression.inputs.flatMap(columnsIn) : [];
}
