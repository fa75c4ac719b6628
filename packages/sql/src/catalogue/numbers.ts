import { NUMBERS, WHOLE_NUMBERS } from "./data-types.ts";
import type { FunctionEntries, ResultRule } from "./entry.ts";

const ofNumber = { kind: "row", takes: [NUMBERS], result: "DOUBLE" } as const;
const ofTwo = { ...ofNumber, takes: [NUMBERS, NUMBERS] } as const;
const ofBits = { kind: "row", takes: [WHOLE_NUMBERS, WHOLE_NUMBERS], result: "INT64" } as const;
const integerOrDouble: ResultRule = (types, parameters) =>
  parameters.get("operator") === "%" && types.every((type) => WHOLE_NUMBERS.types.includes(type)) ? "INT64" : "DOUBLE";

export const NUMBER_FUNCTIONS = {
  abs: { ...ofNumber, number: 6, result: "input", about: "absolute value", example: "abs(s)" },
  sign: { ...ofNumber, number: 7, about: "−1, 0 or 1", example: "sign(s)" },
  ceil: { ...ofNumber, number: 8, about: "rounds up to an integer", example: "ceil(s)" },
  floor: { ...ofNumber, number: 9, about: "rounds down to an integer", example: "floor(s)" },
  round: {
    ...ofNumber,
    number: 10,
    takes: [NUMBERS, WHOLE_NUMBERS],
    optional: 1,
    about: "rounds to an integer, or to the given number of decimals; ties round to even",
    example: "round(s, 2)",
  },
  exp: { ...ofNumber, number: 11, about: "e raised to the given power", example: "exp(s)" },
  ln: { ...ofNumber, number: 12, about: "natural logarithm", example: "ln(s)" },
  log10: { ...ofNumber, number: 13, about: "base-10 logarithm", example: "log10(s)" },
  sqrt: { ...ofNumber, number: 14, about: "square root", example: "sqrt(s)" },
  sin: { ...ofNumber, number: 15, about: "sine of an angle in radians", example: "sin(s)" },
  cos: { ...ofNumber, number: 16, about: "cosine of an angle in radians", example: "cos(s)" },
  tan: { ...ofNumber, number: 17, about: "tangent of an angle in radians", example: "tan(s)" },
  asin: { ...ofNumber, number: 18, about: "inverse sine, in radians", example: "asin(s)" },
  acos: { ...ofNumber, number: 19, about: "inverse cosine, in radians", example: "acos(s)" },
  atan: { ...ofNumber, number: 20, about: "inverse tangent, in radians", example: "atan(s)" },
  sinh: { ...ofNumber, number: 21, about: "hyperbolic sine", example: "sinh(s)" },
  cosh: { ...ofNumber, number: 22, about: "hyperbolic cosine", example: "cosh(s)" },
  tanh: { ...ofNumber, number: 23, about: "hyperbolic tangent", example: "tanh(s)" },
  degrees: { ...ofNumber, number: 24, about: "converts radians to degrees", example: "degrees(s)" },
  radians: { ...ofNumber, number: 25, about: "converts degrees to radians", example: "radians(s)" },
  pow: { ...ofTwo, number: 45, about: "the first number raised to the power of the second", example: "pow(s, 2)" },
  atan2: {
    ...ofTwo,
    number: 46,
    about: "angle of the point (x, y) in radians, with y as the first argument",
    example: "atan2(s, 2)",
  },
  log2: { ...ofNumber, number: 47, about: "base-2 logarithm", example: "log2(s)" },
  bitwise_and: {
    ...ofBits,
    number: 56,
    about: "the bits that are set in both integers",
    example: "bitwise_and(cast(s AS INT64), 4)",
  },
  bitwise_or: {
    ...ofBits,
    number: 57,
    about: "the bits that are set in either integer",
    example: "bitwise_or(cast(s AS INT64), 4)",
  },
  bitwise_xor: {
    ...ofBits,
    number: 58,
    about: "the bits in which two integers differ",
    example: "bitwise_xor(cast(s AS INT64), 4)",
  },
  /** Like the operator, but integers are not rounded first, and `x % 0` is 0. Not for conditions on replicas. */
  integer_arithmetic: {
    kind: "row",
    number: 59,
    isInternal: true,
    takes: [NUMBERS, NUMBERS],
    parameters: { operator: { kind: "text", oneOf: ["+", "-", "%"] } },
    result: integerOrDouble,
  },
} as const satisfies FunctionEntries;
