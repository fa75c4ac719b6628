import { inspect } from "node:util";
import { expectedOf, hangsOnDigits } from "@ringtide/testkit/sql-model/random-answers";
import { Unspecified } from "@ringtide/testkit/sql-model/sets/unspecified";
import type { Cell, Outcome, Query } from "./client.ts";

export interface Difference {
  readonly part: "error" | "columns" | "properties" | "notes" | "rows" | "blocks";
  readonly text: string;
}

interface Comparison {
  readonly query: Query;
  readonly expected: Outcome;
  readonly actual: Outcome;
  readonly difference: Difference;
  readonly coordinator: "released" | "mixed" | "current";
  readonly hasEqualFiles: boolean;
}

/** The bound of docs/functions.md, relative to the sum of the absolute values. */
const SUM_ERROR = 1e-12;
/** About that sum for a long series of fractions, whose values may cancel each other. */
const ABSOLUTE_SUM = 1000;
const SUMS = /\b(?:sum|avg|mean|integral|stddev\w*|var\w*)\s*\(/i;

const show = (value: unknown): string => inspect(value, { breakLength: Number.POSITIVE_INFINITY }).slice(0, 400);

function contrast(part: Difference["part"], expected: unknown, actual: unknown, where = ""): Difference {
  return { part, text: `${part}${where}: ${show(actual)}, but the release has ${show(expected)}` };
}

/** JSON has no types, so a floating-point value of InfluxQL above 2^53 arrives as an integer. */
function asDouble(cell: Cell | undefined): Cell | undefined {
  return typeof cell === "string" && cell.startsWith("bigint ") ? Number(cell.slice("bigint ".length)) : cell;
}

function isRounded(expected: Cell | undefined, actual: Cell | undefined): boolean {
  const a = asDouble(expected);
  const b = asDouble(actual);
  // Different integers with the same double are no floating-point values.
  if (typeof expected === "string" && a === b) return false;
  if (typeof a !== "number" || typeof b !== "number" || !Number.isFinite(a)) return false;
  return Math.abs(a - b) <= SUM_ERROR * Math.max(ABSOLUTE_SUM, Math.abs(a));
}

export const isAnalyzed = ({ text }: Query): boolean => text.startsWith("EXPLAIN ANALYZE");

/** If a query stops early, its counts of rows and blocks depend on how far each step has read ahead. */
const stopsEarly = ({ text }: Query): boolean => /\bLIMIT\b|SLIMIT.*ALIGN BY TAGS/.test(text);

/** Of EXPLAIN ANALYZE, keeps the plan and the counts of rows. */
function comparableRows(query: Query, { rows }: Outcome): Outcome["rows"] {
  if (!isAnalyzed(query)) return rows;
  return rows.map((row) => [...row.slice(1, 4), ...(stopsEarly(query) ? [] : row.slice(6, 7))]);
}

function blocksOf({ rows }: Outcome): { readonly read: number; readonly skipped: number } {
  const scan = rows.find(([, step]) => step === "scan");
  return { read: Number(scan?.[4] ?? 0), skipped: Number(scan?.[5] ?? 0) };
}

const allBlocks = (outcome: Outcome): number => blocksOf(outcome).read + blocksOf(outcome).skipped;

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
  if (isAnalyzed(query) && !stopsEarly(query) && show(blocksOf(expected)) !== show(blocksOf(actual)))
    return contrast("blocks", blocksOf(expected), blocksOf(actual));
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

/** Windows without an upper bound end when the query starts, and `__endTime` shows that time. */
function differsOnlyInPresent({ query, expected, actual }: Comparison): boolean {
  const withoutPresent = (outcome: Outcome): Outcome => {
    const isPresent = (cell: Cell): boolean => Math.abs(Number(cell) - Date.now()) < 60_000;
    return { ...outcome, rows: outcome.rows.map((row) => row.map((cell) => (isPresent(cell) ? "now" : cell))) };
  };
  if (!query.text.includes("__endTime")) return false;
  return firstDifference(query, withoutPresent(expected), withoutPresent(actual)) === undefined;
}

const NUMBER = "(?:INT32|INT64|FLOAT|DOUBLE)";
const MIXED_NUMBERS = new RegExp(
  `would mix ${NUMBER} and ${NUMBER} series|^ALIGN BY DEVICE: .* is ${NUMBER}, but .* is ${NUMBER}$`,
);

const isTypeError = ({ error }: Outcome): boolean => ["SQL_SEMANTIC", "TYPE_MISMATCH"].includes(error?.code ?? "");

/** Without points, a count is 0. The first cell of a row is its time. */
function hasEmptyColumn({ columns, rows }: Outcome): boolean {
  return columns.some((_, at) => rows.every((row) => row[at + 1] === null || String(row[at + 1]) === "0"));
}

/** The permitted differences. The first eight are changes that CHANGELOG.md lists. */
const EXCEPTIONS: Readonly<Record<string, (comparison: Comparison) => boolean>> = {
  "InfluxQL has sample and bit operators": ({ coordinator, expected, actual }) =>
    coordinator !== "released" &&
    /sample\(\) is not supported|the bit operator/.test(expected.error?.message ?? "") &&
    actual.error?.message.includes("INTERNAL") !== true,
  "InfluxQL's SHOW applies conditions on time": ({ coordinator, query, expected, actual }) =>
    coordinator === "current" &&
    query.dialect === "influxql" &&
    /^SHOW .*\btime\b/s.test(query.text) &&
    actual.error === undefined &&
    actual.rows.length <= expected.rows.length,
  // Only `serial` is above 2^53. Integers also have no negative zero.
  "InfluxQL adds and subtracts integers exactly": ({ coordinator, query, difference, expected, actual }) =>
    coordinator !== "released" &&
    query.dialect === "influxql" &&
    difference.part === "rows" &&
    / [-+%] |-["\w(]/.test(query.text.slice(0, query.text.lastIndexOf(" FROM "))) &&
    (query.text.includes("serial") || String(expected.rows) === String(actual.rows)),
  "GROUP BY TAGS accepts expressions of aggregates": ({ coordinator, expected, actual }) =>
    coordinator !== "released" &&
    expected.error?.message.includes("GROUP BY TAGS takes aggregates of series, not expressions") === true &&
    actual.error?.code !== "INTERNAL",
  "series of unsuitable types are skipped": ({ coordinator, expected, actual }) =>
    coordinator === "current" && isTypeError(expected) && actual.notes.some((note) => note.startsWith("skipped ")),
  "a result with an empty column notes the unknown names of its condition": ({
    coordinator,
    query,
    expected,
    actual,
  }) =>
    coordinator !== "released" &&
    / WHERE .*ALIGN BY DEVICE/s.test(query.text) &&
    hasEmptyColumn(actual) &&
    actual.notes.every((note) => note.startsWith("no series match ")) &&
    firstDifference(query, expected, { ...actual, notes: [] }) === undefined,
  "numbers of different types share a column": ({ coordinator, expected, actual }) =>
    MIXED_NUMBERS.test(expected.error?.message ?? "") && actual.error === undefined && coordinator !== "released",
  "LAST with a condition searches all series of a device, to read one state": ({
    query,
    difference,
    expected,
    actual,
  }) =>
    difference.part === "blocks" &&
    /SELECT LAST .* WHERE .*time/.test(query.text) &&
    blocksOf(actual).read > blocksOf(expected).read,
  "the block counts are of different files": ({ difference, hasEqualFiles }) =>
    difference.part === "blocks" && !hasEqualFiles,
  "the release reads a device with several eras twice": ({ query, difference, expected, actual }) =>
    difference.part === "blocks" &&
    query.spansEras === true &&
    query.text.includes("ALIGN BY DEVICE") &&
    blocksOf(actual).read < blocksOf(expected).read &&
    blocksOf(expected).read <= 2 * blocksOf(actual).read,
  // A scan of one device skips a pack member that lacks the filter's series. A scan of many decodes the whole pack.
  "another access method skips other blocks of the same total": ({ query, difference, expected, actual }) =>
    difference.part === "blocks" && /WHERE .*ALIGN BY/.test(query.text) && allBlocks(actual) === allBlocks(expected),
  "fewer blocks of the same total are decoded": ({ difference, expected, actual }) =>
    difference.part === "blocks" &&
    blocksOf(actual).read < blocksOf(expected).read &&
    allBlocks(actual) === allBlocks(expected),
  "the last window ends at the present": differsOnlyInPresent,
  "the rounding of a sum decides the result": dependsOnRounding,
};

export function exceptionFor(comparison: Comparison): string | undefined {
  return Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name]?.(comparison));
}
