import { inspect } from "node:util";
import { expectedOf, hangsOnDigits } from "@ringtide/testkit/sql-model/random-answers";
import { Unspecified } from "@ringtide/testkit/sql-model/sets/unspecified";
import type { Cell, Outcome, Query } from "./client.ts";
import { correctionOf } from "./corrections.ts";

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

/**
 * In the release, a text constant made `nullif` of a missing series TEXT, which numeric aggregates then refused.
 * It is now DOUBLE, or has the type of its cast.
 */
function differsOnlyInNullifType({ query, coordinator, expected, actual, upgraded }: Comparison): boolean {
  const wasRefused = /needs numbers: nullif\(.* is TEXT$/.test(expected.error?.message ?? "");
  if (wasRefused) return coordinator !== "released" && firstDifference(query, upgraded, actual) === undefined;
  const columns = expected.columns.map((column, at) => {
    const type = actual.columns[at]?.split(" ").at(-1);
    const isOfMissing = type === "DOUBLE" || new RegExp(`\\bcast\\(.*\\b${type}\\b`, "i").test(query.text);
    return isOfMissing ? column.replace(/(?<=nullif\(.*) TEXT$/, ` ${type}`) : column;
  });
  return coordinator !== "released" && firstDifference(query, { ...expected, columns }, actual) === undefined;
}

/** A scan may skip blocks that the release decoded. The caller also compares the results. */
function decodesFewerBlocks({ difference, expected, actual }: Comparison): boolean {
  const [before, now] = [blocksOf(expected), blocksOf(actual)];
  return difference.part === "blocks" && now.read > 0 && now.read < before.read && now.skipped >= before.skipped;
}

/** The codes of a statement that is not accepted, unlike those of a missing series or a timeout. */
const REFUSALS = ["SQL_SYNTAX", "SQL_SEMANTIC", "UNSUPPORTED"];

/**
 * A mixed cluster may refuse it with another code, because it checks versions before it plans. After the upgrade, it must
 * work or have the release's code again.
 */
function isNewlyAccepted({ query, coordinator, expected, actual, upgraded }: Comparison): boolean {
  const isRefused = REFUSALS.includes(expected.error?.code ?? "");
  if (coordinator === "released" || !isRefused) return false;
  if (upgraded.error !== undefined && upgraded.error.code !== expected.error?.code) return false;
  if (actual.error === undefined) return firstDifference(query, upgraded, actual) === undefined;
  return actual.error.code === "UNSUPPORTED" && actual.error.message.includes("all nodes have");
}

export const groupsByTags = (sql: string): boolean => /GROUP BY (?:.*, )?TAGS\(/.test(sql);

function explainsTagGroups({ query: { dialect, text }, coordinator, difference }: Comparison): boolean {
  const isExplained = dialect === "ringtide" && text.startsWith("EXPLAIN") && groupsByTags(text);
  return isExplained && coordinator !== "released" && ["rows", "blocks"].includes(difference.part);
}

/** A node of the release must give its old answer, and a current one the same answer in both clusters. */
function correctionFor({ query, coordinator, actual, upgraded }: Comparison): string | undefined {
  const code = actual.error?.code;
  if (coordinator === "released" || (code !== undefined && code !== "SQL_SEMANTIC")) return undefined;
  const isSame = [undefined, "blocks"].includes(firstDifference(query, upgraded, actual)?.part);
  return isSame ? correctionOf(query, code !== undefined) : undefined;
}

/** The permitted differences, apart from the deliberate changes of results in `corrections.ts`. */
const EXCEPTIONS: Readonly<Record<string, (comparison: Comparison) => boolean>> = {
  "the release refuses the statement": isNewlyAccepted,
  "the block counts are of different files": ({ difference, hasEqualFiles }) =>
    difference.part === "blocks" && !hasEqualFiles,
  "a scan decodes fewer blocks for the same rows": decodesFewerBlocks,
  "EXPLAIN shows the new plan of GROUP BY TAGS": explainsTagGroups,
  "the last window ends at the present": differsOnlyInPresent,
  "nullif of a missing series has the type of its argument": differsOnlyInNullifType,
  "the rounding of a sum decides the result": dependsOnRounding,
};

export function exceptionFor(comparison: Comparison): string | undefined {
  return Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name]?.(comparison)) ?? correctionFor(comparison);
}
