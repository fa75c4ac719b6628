import { RingtideError } from "@ringtide/common";
import { ANYTHING, CONDITIONS, ORDERED, sortOf, TEXTS } from "./data-types.ts";
import type { FunctionEntries, ResultRule } from "./entry.ts";

const comparison = { kind: "comparison", compares: true, result: "BOOLEAN" } as const;
const condition = { kind: "condition", result: "BOOLEAN" } as const;

/** Comparison and keyword operators. */
export const OPERATORS = {
  "<": { ...comparison, number: 0, takes: [ANYTHING, ANYTHING] },
  "<=": { ...comparison, number: 1, takes: [ANYTHING, ANYTHING] },
  ">": { ...comparison, number: 2, takes: [ANYTHING, ANYTHING] },
  ">=": { ...comparison, number: 3, takes: [ANYTHING, ANYTHING] },
  "=": { ...comparison, number: 4, takes: [ANYTHING, ANYTHING] },
  "!=": { ...comparison, number: 5, takes: [ANYTHING, ANYTHING] },
  and: { ...condition, number: 0, takes: [CONDITIONS], more: true },
  or: { ...condition, number: 1, takes: [CONDITIONS], more: true },
  not: { ...condition, number: 2, takes: [CONDITIONS] },
  /** True if the first input equals one of the others. */
  in: { ...condition, number: 3, takes: [ANYTHING], more: true, compares: true },
  "not in": { ...condition, number: 4, takes: [ANYTHING], more: true, compares: true },
  /** True if the first input is between the other two, inclusive. */
  between: { ...condition, number: 5, takes: [ORDERED, ORDERED, ORDERED], compares: true },
  "is null": { ...condition, number: 6, takes: [ANYTHING] },
  like: { ...condition, number: 7, takes: [TEXTS], parameters: { pattern: { kind: "text" } } },
  regexp: { ...condition, number: 8, takes: [TEXTS], parameters: { pattern: { kind: "text" } } },
  /** `CASE WHEN a THEN b … ELSE c END`. Inputs: pairs of condition and value, then the optional ELSE value. */
  case: { kind: "condition", number: 9, takes: [CONDITIONS, ANYTHING], more: "pairs", result: valueOfCase(0) },
  /** `CASE x WHEN a THEN b … ELSE c END`. Inputs: x, pairs of comparand and value, then the optional ELSE value. */
  "case of": {
    kind: "condition",
    number: 10,
    takes: [ANYTHING, ANYTHING, ANYTHING],
    more: "pairs",
    result: valueOfCase(1),
  },
} as const satisfies FunctionEntries;

/** The branches of CASE must all be numbers (giving DOUBLE), all be strings, or all have one other type. */
function valueOfCase(firstPair: 0 | 1): ResultRule {
  return (types) => {
    const isValue = (at: number) => at > firstPair && ((at - firstPair) % 2 === 1 || at === types.length - 1);
    const values = types.filter((_, at) => isValue(at));
    const sorts = new Set(values.map((type) => (type === "TIMESTAMP" ? type : sortOf(type))));
    const [sort = "DOUBLE"] = sorts;
    if (sorts.size < 2) return sort;
    throw new RingtideError("SQL_SEMANTIC", `CASE returns ${[...sorts].join(" and ")}: its branches need one type`);
  };
}
