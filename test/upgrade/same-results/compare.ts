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
  /** The outcome in the current cluster. */
  readonly upgraded: Outcome;
  /** The release's outcome for `shortenAges` of the query. */
  readonly withShorterAges: Outcome;
  readonly difference: Difference;
  readonly coordinator: "released" | "mixed" | "current";
  readonly hasEqualFiles: boolean;
}

/** The bound of docs/functions.md, relative to the sum of the absolute values. */
const SUM_ERROR = 1e-12;
/** About that sum for a long series of fractions, whose values may cancel each other. */
const ABSOLUTE_SUM = 1000;
const SUMS = /\b(?:sum|avg|mean|time_weighted_avg|rate|integral|stddev\w*|var\w*)\s*\(/i;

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

/** True for a maximum or an integral whose series are all inside `locf`. */
function isOverTime(column = ""): boolean {
  return /^(?:max_value|integral)\([^a-z]*\) [A-Z]/.test(column.replaceAll(/locf\([^)]*\)/g, ""));
}

/**
 * The release counts a value at the moment of its expiry, if another series has a point there. With a maximum age that is
 * one tick shorter, it does not. An age of 0 is refused, and the ages in WHERE have kept their meaning.
 */
export function shortenAges(text: string): string {
  return text.replaceAll(/(?<=locf\(\w+, )\d+(?=.* FROM )/g, (ticks) =>
    ticks === "1" ? ticks : `${BigInt(ticks) - 1n}`,
  );
}

/**
 * The other columns of such a query must be equal. A maximum cannot fall below the release's result with shorter ages.
 * The first cell of a row is its time.
 */
function differsOnlyInLocfOverTime({ query, expected, actual, withShorterAges, coordinator }: Comparison): boolean {
  const columns = ["", ...expected.columns];
  if (coordinator === "released" || !columns.some(isOverTime)) return false;
  const otherCells = (row: readonly Cell[]): readonly Cell[] => row.filter((_, at) => !isOverTime(columns[at]));
  // A tag set whose points all precede the range now has rows, in which the other columns are empty.
  const keyCount = query.text.endsWith("TAGS()") ? 0 : 1;
  const setOf = (row: readonly Cell[]): string => row.slice(1, 1 + keyCount).join();
  const sets = new Set(expected.rows.map(setOf));
  const isEmpty = (cell: Cell, at: number): boolean =>
    at <= keyCount || isOverTime(columns[at]) || columns[at]?.startsWith("__endTime") === true || Number(cell) === 0;
  const rows = actual.rows.filter(
    (row) => !query.text.includes("ALIGN BY TAGS") || sets.has(setOf(row)) || !row.every(isEmpty),
  );
  const lowersMaximumOf = (outcome: Outcome): boolean =>
    outcome.error !== undefined ||
    outcome.rows.some((cells, row) =>
      cells.some(
        (cell, at) =>
          cell !== null && columns[at]?.startsWith("max_value") && Number(rows[row]?.[at] ?? -Infinity) < Number(cell),
      ),
    );
  if (lowersMaximumOf(expected) && lowersMaximumOf(withShorterAges)) return false;
  const reference = { ...expected, rows: expected.rows.map(otherCells) };
  return firstDifference(query, reference, { ...actual, rows: rows.map(otherCells) }) === undefined;
}

/** The release omits this note if the result has a hint. */
function addsNoteBesideHint({ query, expected, actual, coordinator }: Comparison): boolean {
  if (coordinator === "released" || expected.hasHint !== true) return false;
  const notes = actual.notes.filter((note) => !note.includes("has no tags in its path"));
  return firstDifference(query, expected, { ...actual, notes }) === undefined;
}

const ROUNDING = "rounded integers beyond ±2^53";

/** The release rounds silently. */
function reportsRounding({ query, expected, actual, coordinator }: Comparison): boolean {
  if (coordinator === "released") return false;
  // The release refuses all mixed numbers to IoTDB clients. They are now refused only if they would be rounded.
  if (expected.error !== undefined)
    return MIXED_NUMBERS.test(expected.error.message) && actual.error?.message.includes(ROUNDING) === true;
  const notes = actual.notes.filter((note) => !note.startsWith(ROUNDING));
  return notes.length < actual.notes.length && firstDifference(query, expected, { ...actual, notes }) === undefined;
}

/** The codes of a statement that is not accepted, unlike those of a missing series or a timeout. */
const REFUSALS = ["SQL_SYNTAX", "SQL_SEMANTIC", "UNSUPPORTED"];

/** The release refuses this only to IoTDB clients, whose errors have other codes. */
const MIXED_NUMBERS = /ALIGN BY DEVICE: .* is (?:INT32|INT64|FLOAT|DOUBLE), but .* is (?:INT32|INT64|FLOAT|DOUBLE)$/s;

/**
 * A mixed cluster may refuse it with another code, because it checks versions before it plans. After the upgrade, it must
 * work or have the release's code again.
 */
function isNewlyAccepted({ query, coordinator, expected, actual, upgraded }: Comparison): boolean {
  const isRefused = REFUSALS.includes(expected.error?.code ?? "") || MIXED_NUMBERS.test(expected.error?.message ?? "");
  if (coordinator === "released" || !isRefused) return false;
  if (upgraded.error !== undefined && upgraded.error.code !== expected.error?.code) return false;
  if (actual.error === undefined) return firstDifference(query, upgraded, actual) === undefined;
  return actual.error.code === "UNSUPPORTED" && actual.error.message.includes("all nodes have");
}

/** Reads now skip some blocks that late rows overlap, and cache other statistics than the release. */
function decodesOtherBlocks({ expected, actual, difference }: Comparison): boolean {
  const [before, now] = [blocksOf(expected), blocksOf(actual)];
  return difference.part === "blocks" && before.read + before.skipped === now.read + now.skipped;
}

/** A large fleet is now read by tag set or by device, which needs no merge by time. The release did so only if memory ran out. */
function explainsStreamedFleet({ query, expected, actual, coordinator }: Comparison): boolean {
  const merges = ({ rows }: Outcome): boolean => rows.some(([, step]) => step === "merge by time");
  if (coordinator === "released" || !/^EXPLAIN .*\b(?:TAGS\(|LEVEL\b)/s.test(query.text)) return false;
  return merges(expected) && !merges(actual);
}

/** The release counts a group once for each request to it. */
function countsGroupsOnce({ query, expected, actual, coordinator }: Comparison): boolean {
  const placeOf = ({ rows }: Outcome): Cell => rows.find(([, step]) => step === "scan")?.[2] ?? null;
  const groupsOf = (outcome: Outcome): number => Number(/\d+/.exec(String(placeOf(outcome)))?.[0]);
  if (coordinator === "released" || !query.text.startsWith("EXPLAIN") || groupsOf(actual) >= groupsOf(expected))
    return false;
  const rows = expected.rows.map((row) => row.map((cell) => (cell === placeOf(expected) ? placeOf(actual) : cell)));
  const rest = firstDifference(query, { ...expected, rows }, actual);
  return rest === undefined || rest.part === "blocks";
}

/** The permitted differences. The first four are changes that CHANGELOG.md lists. */
const EXCEPTIONS: Readonly<Record<string, (comparison: Comparison) => boolean>> = {
  "the release refuses the statement": isNewlyAccepted,
  "a hint no longer hides a note": addsNoteBesideHint,
  "a rounded integer is reported": reportsRounding,
  "extremes and integrals of locf cover the whole window": differsOnlyInLocfOverTime,
  "the block counts are of different files": ({ difference, hasEqualFiles }) =>
    difference.part === "blocks" && !hasEqualFiles,
  "other blocks of the same range are decoded": decodesOtherBlocks,
  "EXPLAIN counts each group once": countsGroupsOnce,
  "the plan streams a fleet": explainsStreamedFleet,
  "the last window ends at the present": differsOnlyInPresent,
  "the rounding of a sum decides the result": dependsOnRounding,
};

export function exceptionFor(comparison: Comparison): string | undefined {
  return Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name]?.(comparison));
}
