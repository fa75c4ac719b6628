import type { IToken } from "chevrotain";
import type { Expression, GroupByRows, ParseOptions, RowWindows } from "../ast/ast.ts";
import { type Comparison, isComparison } from "../catalogue/functions.ts";
import { type Operand, placeOf } from "../grammar/operand.ts";
import { Fault, K, locate } from "../grammar/tokens.ts";
import { parseDuration } from "../time/times.ts";
import { inputOf } from "./calls.ts";
import { conditionIn } from "./conditions.ts";

const EXAMPLES = {
  variation: "VARIATION(s1, 0.5)",
  condition: "CONDITION(s1 > 5, KEEP >= 3)",
  session: "SESSION(10m)",
  count: "COUNT(s1, 100)",
} as const;

/** Interprets the arguments of GROUP BY VARIATION, CONDITION, SESSION or COUNT. */
export function rowWindowsOf(word: IToken, written: readonly Operand[], options: ParseOptions): GroupByRows {
  const kind = kindOf(word);
  const nulls = written.length > 1 ? ignoresNullIn(written.at(-1)) : undefined;
  const ignoresNull = nulls ?? true;
  const [subject, detail, other] = nulls === undefined ? written : written.slice(0, -1);
  const refuse = (operand: Operand | undefined): never => {
    throw new Fault("SQL_SEMANTIC", operand?.place ?? placeOf(word), `expected GROUP BY ${EXAMPLES[kind]}`);
  };
  if (subject === undefined || other !== undefined) return refuse(other);
  switch (kind) {
    case "session":
      if (written.length > 1) refuse(written[1]);
      return { windows: { kind, gap: gapOf(subject, options) ?? refuse(subject) }, decider: undefined };
    case "count":
      return {
        windows: { kind, rows: wholeIn(detail) ?? refuse(detail), ignoresNull },
        decider: deciderOf(subject, options),
      };
    case "condition": {
      const keep = detail === undefined ? ({ comparison: ">=", rows: 1 } as const) : (keepIn(detail) ?? refuse(detail));
      return { windows: { kind, keep, ignoresNull }, decider: conditionIn(subject, options) };
    }
    case "variation": {
      const delta = detail === undefined ? 0 : (numberIn(detail) ?? refuse(detail));
      return { windows: { kind, delta, ignoresNull }, decider: deciderOf(subject, options) };
    }
  }
}

function kindOf({ tokenType }: IToken): keyof typeof EXAMPLES {
  if (tokenType === K.VARIATION) return "variation";
  if (tokenType === K.CONDITION) return "condition";
  return tokenType === K.SESSION ? "session" : "count";
}

/** The deciding expression must be a series or be computed from series. */
function deciderOf(operand: Operand, options: ParseOptions): Expression {
  const { expression, place } = inputOf(operand, options, true);
  if (expression.kind === "constant") throw new Fault("SQL_SEMANTIC", place, "a series was expected");
  return expression;
}

function numberIn(operand: Operand): number | undefined {
  const number = operand.kind === "integer" || operand.kind === "decimal" ? Number(operand.text) : Number.NaN;
  return number >= 0 && Number.isFinite(number) ? number : undefined;
}

/** Returns a row count of at least 1, or undefined for any other operand. */
function wholeIn(operand: Operand | undefined): number | undefined {
  const number = operand?.kind === "integer" ? Number(operand.text) : 0;
  return number >= 1 && Number.isSafeInteger(number) ? number : undefined;
}

/** Parses the gap in `SESSION(10m)`, which arrives as a series, because a duration is also a valid name. */
function gapOf(operand: Operand, options: ParseOptions): bigint | undefined {
  if (operand.kind !== "series" || !/^\d/.test(operand.path.text)) return undefined;
  const { months, ticks } = locate(operand.place, () => parseDuration(operand.path.text, options));
  if (months === 0) return ticks;
  throw new Fault("SQL_SEMANTIC", operand.place, "SESSION does not accept calendar months: use days");
}

interface NamedTest {
  readonly name: string;
  readonly comparison: Comparison;
  readonly value: bigint | number | boolean | string | undefined;
}

/** Reads an option such as `KEEP >= 3` or `ignoreNull = false`, which parses as a comparison of a series. */
function testIn(operand: Operand): NamedTest | undefined {
  if (operand.kind !== "call" || !isComparison(operand.call.function)) return undefined;
  const [subject, object] = operand.call.inputs;
  if (subject?.kind !== "series" || object?.kind !== "constant") return undefined;
  const value = "value" in object.value ? object.value.value : undefined;
  return { name: subject.path.text.toLowerCase(), comparison: operand.call.function, value };
}

/** The second spelling appears in IoTDB's manuals. */
const IGNORE_NULL: readonly (string | undefined)[] = ["ignorenull", "ignoringnull"];

function ignoresNullIn(operand: Operand | undefined): boolean | undefined {
  const test = operand === undefined ? undefined : testIn(operand);
  if (!IGNORE_NULL.includes(test?.name) || test?.comparison !== "=") return undefined;
  return typeof test.value === "boolean" ? test.value : undefined;
}

/** Parses `KEEP >= 3`, or a bare number, which means at least that many rows. */
export function keepIn(operand: Operand): Extract<RowWindows, { kind: "condition" }>["keep"] | undefined {
  const least = wholeIn(operand);
  if (least !== undefined) return { comparison: ">=", rows: least };
  const test = testIn(operand);
  if (test?.name !== "keep" || typeof test.value !== "bigint" || test.value < 0n) return undefined;
  return { comparison: test.comparison, rows: Number(test.value) };
}
