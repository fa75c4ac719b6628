import type { AggregateName, ChoiceFunctionName, FunctionName } from "@ringtide/sql";
import { caseWhen } from "./case.ts";
import { and, comparison, isNull, membership, not, or } from "./conditions.ts";
import type { EXPANSIONS } from "./expansions.ts";
import type { Preparation } from "./kernel.ts";
import * as arithmetic from "./rows/arithmetic.ts";
import { cast } from "./rows/casts.ts";
import { constantOf, e, pi } from "./rows/constants.ts";
import { like } from "./rows/like.ts";
import { concat, lower, replace, substring, trim, upper } from "./rows/new-texts.ts";
import * as numbers from "./rows/numbers.ts";
import { regexp, stringMatches } from "./rows/regexp.ts";
import { contains, endsWith, length, locate, startsWith, strcmp } from "./rows/texts.ts";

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
  "+": arithmetic.plus,
  "-": arithmetic.minus,
  "*": arithmetic.times,
  "/": arithmetic.over,
  "%": arithmetic.remainder,
  negate: arithmetic.negate,
  abs: arithmetic.abs,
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
} satisfies Record<Exclude<FunctionName, AggregateName | ChoiceFunctionName | keyof typeof EXPANSIONS>, Preparation>;
