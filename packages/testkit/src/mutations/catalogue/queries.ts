import type { Mutation } from "../mutation.ts";

const QUERY = "packages/query/src";

/** Query bugs that the random query tests must find. */
export const QUERY_MUTATIONS: readonly Mutation[] = [
  {
    name: "missing-operand-is-zero",
    file: `${QUERY}/functions/kernel.ts`,
    pattern: "inBoth(left?.present, right?.present)",
    replacement: "left?.present",
    what: "arithmetic treats a missing right operand as 0",
  },
  {
    name: "state-lost-between-batches",
    file: `${QUERY}/functions/neighbours/neighbours.ts`,
    pattern: "const joined = last === undefined ? points : concatBatches([last, points]);",
    replacement: "const joined = points;",
    what: "functions that use the previous row lose it at each batch boundary",
  },
  {
    name: "column-limit-counts-items",
    file: `${QUERY}/operators/columns.ts`,
    pattern: "new Set(values.slice(offset, limit === undefined ? undefined : offset + limit))",
    replacement:
      "new Set(values.filter((at) => { const item = columns[at]?.item ?? 0; return item >= offset && item < offset + (limit ?? Infinity); }))",
    what: "SLIMIT counts select items instead of the columns that they expand to",
  },
  {
    name: "windows-take-the-wrong-end",
    file: `${QUERY}/plan/windows.ts`,
    pattern: 'const shift = groupBy.bounds === "(]" ? 1n : 0n;',
    replacement: 'const shift = groupBy.bounds === "(]" ? 0n : 0n;',
    what: "(start, end] windows contain the points of [start, end)",
  },
  {
    name: "limit-before-what-drops-rows",
    file: `${QUERY}/plan/series.ts`,
    pattern: "return (withoutNull ?? columnLimit",
    replacement: "return (columnLimit",
    what: "LIMIT is pushed down to replicas, although WITHOUT NULL drops rows afterward",
  },
  {
    name: "having-before-windows-are-complete",
    file: `${QUERY}/plan/items.ts`,
    pattern: "const computes = where !== undefined || having !== undefined",
    replacement: "const computes = where !== undefined",
    what: "HAVING is ignored when aggregation is pushed down to replicas",
  },
  {
    name: "not-wants-all-series",
    file: `${QUERY}/plan/range.ts`,
    pattern: 'quantifier: negated ? "some" : "every" } as const',
    replacement: 'quantifier: "every" } as const',
    what: "NOT requires its condition to be false for every matching series instead of for one",
  },
  {
    name: "low-word-read-as-signed",
    file: `${QUERY}/functions/numbers.ts`,
    pattern: "* 2 ** 32 + ((halves[row * 2] as number) >>> 0);",
    replacement: "* 2 ** 32 + (halves[row * 2] as number);",
    what: "aggregates read the low 32 bits of an INT64 value as a signed number",
  },
];
