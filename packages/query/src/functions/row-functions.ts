import { RingtideError } from "@ringtide/common";
import type { AggregateName, ChoiceFunctionName, FunctionName, Literal } from "@ringtide/sql";
import { and, caseWhen, coalesce, comparison, isNull, membership, not, nullIf, or } from "./conditions.ts";
import type { Preparation } from "./kernel.ts";
import { cast } from "./rows/casts.ts";
import { constantOf, e, pi } from "./rows/constants.ts";
import * as integers from "./rows/integers.ts";
import { like } from "./rows/like.ts";
import * as numbers from "./rows/numbers.ts";
import { regexp, stringMatches } from "./rows/regexp.ts";
import {
  concat,
  contains,
  endsWith,
  length,
  locate,
  lower,
  replace,
  startsWith,
  strcmp,
  substring,
  trim,
  upper,
} from "./rows/texts.ts";
import * as times from "./rows/times.ts";

/** The scalar functions and operators. Their names and types are in the catalog of the `sql` package. */
export const ROW_FUNCTIONS = {
  "<": comparison("<"),
  "<=": comparison("<="),
  ">": comparison(">"),
  ">=": comparison(">="),
  "=": comparison("="),
  "!=": comparison("!="),
  and,
  or,
  not,
  in: membership(false),
  "not in": membership(true),
  "is null": isNull,
  like,
  regexp,
  case: caseWhen,
  coalesce,
  nullif: nullIf,
  "+": numbers.plus,
  "-": numbers.minus,
  "*": numbers.times,
  "/": numbers.over,
  "%": numbers.remainder,
  negate: numbers.negate,
  abs: numbers.abs,
  sign: numbers.sign,
  ceil: numbers.ceil,
  floor: numbers.floor,
  round: numbers.round,
  exp: numbers.exp,
  ln: numbers.ln,
  log10: numbers.log10,
  sqrt: numbers.sqrt,
  sin: numbers.sin,
  cos: numbers.cos,
  tan: numbers.tan,
  asin: numbers.asin,
  acos: numbers.acos,
  atan: numbers.atan,
  sinh: numbers.sinh,
  cosh: numbers.cosh,
  tanh: numbers.tanh,
  degrees: numbers.degrees,
  radians: numbers.radians,
  pow: numbers.pow,
  atan2: numbers.atan2,
  log2: numbers.log2,
  bitwise_and: integers.bitwiseAnd,
  bitwise_or: integers.bitwiseOr,
  bitwise_xor: integers.bitwiseXor,
  integer_arithmetic: integers.integerArithmetic,
  cast,
  const: constantOf,
  e,
  pi,
  string_contains: contains,
  string_matches: stringMatches,
  length,
  locate,
  startswith: startsWith,
  endswith: endsWith,
  concat,
  substring,
  replace,
  upper,
  lower,
  trim,
  strcmp,
  minute: times.minute,
  hour: times.hour,
  day_of_week: times.dayOfWeek,
  day: times.day,
  month: times.month,
  year: times.year,
  date_trunc: times.dateTrunc,
  to_timestamp: (inputs) => cast(inputs, new Map([["type", "TIMESTAMP"]])),
} satisfies Record<
  Exclude<
    FunctionName,
    AggregateName | ChoiceFunctionName | "locf" | "meter_defect" | "time_shift" | keyof typeof EXPANSIONS
  >,
  Preparation
>;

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
