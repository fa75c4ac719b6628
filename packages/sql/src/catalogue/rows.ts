import { RingtideError } from "@ringtide/common";
import { ANYTHING, DATA_TYPES, NUMBERS, TEXTS, WHOLE_NUMBERS } from "./data-types.ts";
import type { FunctionEntries, ResultRule } from "./entry.ts";
import { NUMBER_FUNCTIONS } from "./numbers.ts";
import { TEXT_FUNCTIONS } from "./texts.ts";
import { TIME_FUNCTIONS } from "./times.ts";

const typeParameter: ResultRule = (_, parameters) => {
  const name = parameters.get("type")?.toUpperCase();
  return DATA_TYPES.find((type) => type === name) ?? "TEXT";
};

/** Unlike CASE, coalesce keeps integers exact. */
const typeOfCoalesce: ResultRule = (types) => {
  const [first = "DOUBLE"] = types;
  if (types.every((type) => type === first)) return first;
  if (types.every((type) => WHOLE_NUMBERS.types.includes(type))) return "INT64";
  if (types.every((type) => NUMBERS.types.includes(type))) return "DOUBLE";
  if (types.every((type) => TEXTS.types.includes(type))) return "TEXT";
  throw new RingtideError(
    "SQL_SEMANTIC",
    `coalesce cannot mix ${[...new Set(types)].join(" and ")}: convert its arguments to one type with cast`,
  );
};

/** Arithmetic operators and scalar functions, which need only the values of one row. */
export const ROW_FUNCTIONS = {
  "+": { kind: "row", number: 0, takes: [NUMBERS, NUMBERS], result: "DOUBLE" },
  "-": { kind: "row", number: 1, takes: [NUMBERS, NUMBERS], result: "DOUBLE" },
  "*": { kind: "row", number: 2, takes: [NUMBERS, NUMBERS], result: "DOUBLE" },
  "/": { kind: "row", number: 3, takes: [NUMBERS, NUMBERS], result: "DOUBLE" },
  "%": { kind: "row", number: 4, takes: [NUMBERS, NUMBERS], result: "DOUBLE" },
  negate: { kind: "row", number: 5, takes: [NUMBERS], result: "input" },
  ...NUMBER_FUNCTIONS,
  cast: {
    kind: "row",
    number: 26,
    takes: [ANYTHING],
    parameters: { type: { kind: "data type" } },
    result: typeParameter,
    about: "converts the value to `type`; null if that is not possible",
    example: "cast(s, 'type'='INT32')",
  },
  const: {
    kind: "row",
    number: 27,
    takes: [ANYTHING],
    more: true,
    parameters: { value: { kind: "text" }, type: { kind: "data type" } },
    result: typeParameter,
    about: "the constant `value`, in every row that has an input",
    example: "const(s, 'value'='5', 'type'='INT32')",
  },
  e: { kind: "row", number: 28, takes: [ANYTHING], more: true, result: "DOUBLE", about: "2.718…", example: "e(s)" },
  pi: { kind: "row", number: 29, takes: [ANYTHING], more: true, result: "DOUBLE", about: "3.141…", example: "pi(s)" },
  in_range: {
    kind: "row",
    number: 30,
    takes: [NUMBERS],
    parameters: { lower: { kind: "number" }, upper: { kind: "number" } },
    result: "BOOLEAN",
    about: "whether the value is between `lower` and `upper`, inclusive",
    example: "in_range(s, 'lower'='1', 'upper'='5')",
  },
  on_off: {
    kind: "row",
    number: 31,
    takes: [NUMBERS],
    parameters: { threshold: { kind: "number" } },
    result: "BOOLEAN",
    about: "whether the value is at least `threshold`",
    example: "on_off(s, 'threshold'='5')",
  },
  coalesce: {
    kind: "row",
    number: 60,
    takes: [ANYTHING],
    more: true,
    result: typeOfCoalesce,
    about: "first argument that is not null",
    example: "coalesce(s, 0)",
  },
  nullif: {
    kind: "row",
    number: 61,
    takes: [ANYTHING, ANYTHING],
    compares: true,
    result: "input",
    about: "null where the value equals the constant, which may be NaN",
    example: "nullif(s, 0)",
  },
  ...TEXT_FUNCTIONS,
  ...TIME_FUNCTIONS,
} as const satisfies FunctionEntries;
