import { RingtideError } from "@ringtide/common";
import type { FunctionName, Literal } from "@ringtide/sql";

/** Builds calls and constants in a program. Inputs and results are slot indexes. */
export interface Composer {
  readonly call: (name: FunctionName, ...inputs: readonly number[]) => number;
  readonly constant: (value: Literal) => number;
}

type Expansion = (inputs: readonly number[], composer: Composer, parameters: ReadonlyMap<string, string>) => number;

/** The functions that are defined in terms of other functions. */
export const EXPANSIONS = {
  between: ([value = 0, low = 0, high = 0], { call }) => call("and", call(">=", value, low), call("<=", value, high)),
  on_off: ([value = 0], { call, constant }, parameters) =>
    call(">=", value, constant(numberIn(parameters, "threshold"))),
  in_range: ([value = 0], { call, constant }, parameters) => {
    const [lower, upper] = [numberIn(parameters, "lower"), numberIn(parameters, "upper")];
    if (upper.value < lower.value)
      throw new RingtideError("SQL_SEMANTIC", `in_range: upper (${upper.value}) is less than lower (${lower.value})`);
    return call("and", call(">=", value, constant(lower)), call("<=", value, constant(upper)));
  },
  "case of": ([subject = 0, ...others], { call }) => {
    const isPair = (at: number) => at < others.length - (others.length % 2);
    return call("case", ...others.map((other, at) => (at % 2 === 0 && isPair(at) ? call("=", subject, other) : other)));
  },
} satisfies Partial<Record<FunctionName, Expansion>>;

function numberIn(parameters: ReadonlyMap<string, string>, name: string): { readonly kind: "decimal"; value: number } {
  const text = parameters.get(name) ?? "";
  const value = Number(text);
  if (text.trim() !== "" && !Number.isNaN(value)) return { kind: "decimal", value };
  throw new RingtideError("SQL_SEMANTIC", `${name} must be a number, not '${text}'`);
}
