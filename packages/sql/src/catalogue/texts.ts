import { TEXTS, WHOLE_NUMBERS } from "./data-types.ts";
import type { FunctionEntries } from "./entry.ts";

const ofText = { kind: "row", takes: [TEXTS] } as const;
const text = { kind: "text" } as const;

/** String functions. They count characters, not bytes. */
export const TEXT_FUNCTIONS = {
  string_contains: {
    ...ofText,
    number: 32,
    result: "BOOLEAN",
    parameters: { s: text },
    about: "whether the string contains `s`",
    example: "string_contains(t, 's'='pump')",
  },
  string_matches: {
    ...ofText,
    number: 33,
    result: "BOOLEAN",
    parameters: { regex: text },
    about: "whether the regular expression matches the entire string",
    example: "string_matches(t, 'regex'='pump.*')",
  },
  length: { ...ofText, number: 34, result: "INT32", about: "number of characters", example: "length(t)" },
  locate: {
    ...ofText,
    number: 35,
    result: "INT32",
    parameters: { target: text, reverse: { kind: "boolean", default: "false" } },
    about: "zero-based position of the first `target`, or of the last if `reverse`; −1 if not found",
    example: "locate(t, 'target'='u')",
  },
  startswith: {
    ...ofText,
    number: 36,
    result: "BOOLEAN",
    parameters: { target: text },
    about: "whether the string starts with `target`",
    example: "startswith(t, 'target'='pu')",
  },
  endswith: {
    ...ofText,
    number: 37,
    result: "BOOLEAN",
    parameters: { target: text },
    about: "whether the string ends with `target`",
    example: "endswith(t, 'target'='mp')",
  },
  concat: {
    ...ofText,
    number: 38,
    more: true,
    result: "TEXT",
    parameters: {
      target: { kind: "text", default: "", repeats: true },
      series_behind: { kind: "boolean", default: "false" },
    },
    about: "concatenation of the non-null arguments; `target`s come last, or first if `series_behind`",
    example: "concat(t, ' is on')",
  },
  substring: {
    ...ofText,
    number: 39,
    takes: [TEXTS, WHOLE_NUMBERS, WHOLE_NUMBERS],
    optional: 1,
    result: "TEXT",
    about: "the substring with the given start position and length",
    example: "substring(t, 1, 2)",
  },
  replace: {
    ...ofText,
    number: 40,
    takes: [TEXTS, TEXTS, TEXTS],
    result: "TEXT",
    about: "replaces all occurrences of the second argument with the third",
    example: "replace(t, 'u', 'a')",
  },
  upper: { ...ofText, number: 41, result: "TEXT", about: "converts to upper case", example: "upper(t)" },
  lower: { ...ofText, number: 42, result: "TEXT", about: "converts to lower case", example: "lower(t)" },
  trim: { ...ofText, number: 43, result: "TEXT", about: "strips outer whitespace", example: "trim(t)" },
  strcmp: {
    ...ofText,
    number: 44,
    takes: [TEXTS, TEXTS],
    result: "INT32",
    about: "−1 if the first string is less, 0 if they are equal, 1 if it is greater",
    example: "strcmp(t, 'pump')",
  },
} as const satisfies FunctionEntries;
