import type { ParseOptions, Place } from "../ast/ast.ts";
import type { Operand } from "../grammar/operand.ts";
import { K } from "../grammar/tokens.ts";
import { callWith, type Input, inputOf } from "./calls.ts";
import { checkCompared } from "./compared-times.ts";

interface CaseParts {
  /** `CASE x WHEN …` */
  readonly subject: Operand | undefined;
  /** The operands after WHEN and THEN, alternating. */
  readonly pairs: readonly Operand[];
  /** The operand after ELSE. NULL is equivalent to no ELSE. */
  readonly other: Operand | undefined;
  readonly place: Place;
}

export function caseOf({ subject, pairs, other, place }: CaseParts, options: ParseOptions): Operand {
  const inputs = pairs.map((operand, at) =>
    at % 2 === 1 && isNull(operand) ? nullAt(operand) : inputOf(operand, options),
  );
  if (subject !== undefined) {
    const compared = pairs.filter((_, at) => at % 2 === 0);
    checkCompared(subject, compared, options);
    inputs.unshift(inputOf(subject, options));
  }
  if (other !== undefined && !isNull(other)) inputs.push(inputOf(other, options));
  return callWith(subject === undefined ? "case" : "case of", inputs, place);
}

function isNull(operand: Operand): boolean {
  return operand.kind === "word" && operand.token.tokenType === K.NULL;
}

/** NULL has no type, so it is compatible with any other branch. */
function nullAt({ place }: Operand): Input {
  return { expression: { kind: "constant", value: { kind: "null" } }, type: undefined, depth: 0, place };
}
