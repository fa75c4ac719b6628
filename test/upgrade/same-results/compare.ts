import { inspect } from "node:util";
import { expectedOf, hangsOnDigits } from "@ringtide/testkit/sql-model/random-answers";
import { Unspecified } from "@ringtide/testkit/sql-model/sets/unspecified";
import type { Cell, Outcome, Query } from "./client.ts";

export interface Difference {
  readonly part: "error" | "columns" | "properties" | "notes" | "rows";
  readonly text: string;
}

interface Comparison {
  readonly query: Query;
  readonly expected: Outcome;
  readonly actual: Outcome;
  readonly difference: Difference;
  readonly coordinator: "released" | "mixed" | "current";
}

/** The bound of docs/queries.md, relative to the sum of the absolute values. */
const SUM_ERROR = 1e-12;
/** About that sum for a long series of fractions, whose values may cancel each other. */
const ABSOLUTE_SUM = 1000;
const SUMS = /\b(?:sum|avg|mean|integral|stddev\w*|var\w*)\s*\(/i;

const show = (value: unknown): string => inspect(value, { breakLength: Number.POSITIVE_INFINITY }).slice(0, 400);

function contrast(part: Difference["part"], expected: unknown, actual: unknown, where = ""): Difference {
  return { part, text: `${part}${where}: ${show(actual)}, but the release has ${show(expected)}` };
}

function isRounded(a: Cell | undefined, b: Cell | undefined): boolean {
  if (typeof a !== "number" || typeof b !== "number" || !Number.isFinite(a)) return false;
  return Math.abs(a - b) <= SUM_ERROR * Math.max(ABSOLUTE_SUM, Math.abs(a));
}

/** Removes the figures of EXPLAIN ANALYZE that depend on timing, on encodings and on the size of batches. */
function comparableRows({ text }: Query, { rows }: Outcome): Outcome["rows"] {
  if (!text.startsWith("EXPLAIN ANALYZE")) return rows;
  // With LIMIT, each step may have read ahead, and the replicas may not have sent their block counts.
  const stopsEarly = /\bLIMIT\b/.test(text);
  return rows.map(([, step = null, where = null, series = null, ...figures]) => [
    step,
    where,
    series,
    ...(stopsEarly ? [] : figures.slice(0, 3)),
  ]);
}

export function firstDifference(query: Query, expected: Outcome, actual: Outcome): Difference | undefined {
  if (expected.error?.code !== actual.error?.code) return contrast("error", expected.error, actual.error);
  for (const part of ["columns", "properties", "notes"] as const)
    if (String(expected[part]) !== String(actual[part])) return contrast(part, expected[part], actual[part]);
  const hasSums = SUMS.test(query.text);
  const expectedRows = comparableRows(query, expected);
  const actualRows = comparableRows(query, actual);
  for (let row = 0; row < Math.max(expectedRows.length, actualRows.length); row++) {
    const a = expectedRows[row] ?? [];
    const b = actualRows[row] ?? [];
    const column = a.findIndex((cell, at) => !Object.is(cell, b[at]) && !(hasSums && isRounded(cell, b[at])));
    if (column < 0 && a.length === b.length) continue;
    const from = Math.max(0, column - 6);
    const where = ` (${actualRows.length} and ${expectedRows.length}), row ${row} from cell ${from}`;
    return contrast("rows", a.slice(from, from + 10), b.slice(from, from + 10), where);
  }
  return undefined;
}

function dependsOnRounding({ query: { model, text }, difference }: Comparison): boolean {
  if (model === undefined || difference.part !== "rows" || !SUMS.test(text)) return false;
  try {
    const answer = expectedOf(model);
    return typeof answer !== "string" && hangsOnDigits(answer, model);
  } catch (error) {
    if (error instanceof Unspecified) return false;
    throw error;
  }
}

const NUMBER = "(?:INT32|INT64|FLOAT|DOUBLE)";
const MIXED_NUMBERS = new RegExp(
  `would mix ${NUMBER} and ${NUMBER} series|^ALIGN BY DEVICE: .* is ${NUMBER}, but .* is ${NUMBER}$`,
);

const isTypeError = ({ error }: Outcome): boolean => ["SQL_SEMANTIC", "TYPE_MISMATCH"].includes(error?.code ?? "");

/** The permitted differences. All but the last are changes that CHANGELOG.md lists. */
const EXCEPTIONS: Readonly<Record<string, (comparison: Comparison) => boolean>> = {
  "series of unsuitable types are skipped": ({ coordinator, expected, actual }) =>
    coordinator === "current" && isTypeError(expected) && actual.notes.some((note) => note.startsWith("skipped ")),
  "numbers of different types share a column": ({ coordinator, expected, actual }) =>
    MIXED_NUMBERS.test(expected.error?.message ?? "") && actual.error === undefined && coordinator !== "released",
  "the rounding of a sum decides the result": dependsOnRounding,
};

export function exceptionFor(comparison: Comparison): string | undefined {
  return Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name]?.(comparison));
}
