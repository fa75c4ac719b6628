import { RingtideError } from "@ringtide/common";
import { DIALECTS, type DialectName } from "@ringtide/session";
import { type Expression, type ParseOptions, parse, type Syntax } from "../src/index.ts";

export const MS: ParseOptions = { precision: "ms", zone: "Z" };

export function syntaxOf(dialect: DialectName): Syntax {
  return DIALECTS[dialect].syntax;
}

/** Settings for random tests. SQL_RUNS=n sets the number of runs. */
export function runs(count: number): { numRuns: number } {
  return { numRuns: Number(process.env["SQL_RUNS"] ?? count) };
}

/**
 * Simplifies a tree for comparison. Positions are dropped, series become their paths, constants their values, and
 * calls become arrays that begin with the function: `s > 5` is [">", "s", { kind: "integer", value: 5n }].
 */
export function tree(sql: string, options: ParseOptions = MS): Record<string, unknown> {
  return withoutPlaces(parse(sql, options)) as Record<string, unknown>;
}

function isExpression(value: object): value is Expression {
  return "kind" in value && ["series", "constant", "call"].includes(String(value.kind));
}

function withoutPlaces(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutPlaces);
  if (typeof value !== "object" || value === null) return value;
  if (isExpression(value)) {
    if (value.kind === "series") return value.path.text;
    if (value.kind === "constant") return withoutPlaces(value.value);
    if (value.kind === "call") return [value.function, ...value.inputs.map(withoutPlaces)];
  }
  const entries = Object.entries(value).filter(([key]) => key !== "place");
  // Without its position, a path is only its text.
  if (entries.length === 1 && entries[0]?.[0] === "text") return entries[0][1];
  return Object.fromEntries(entries.map(([key, each]) => [key, withoutPlaces(each)]));
}

/** The error that a step throws. Fails when the step throws none, or one of another class. */
export function errorOf(step: () => unknown): RingtideError {
  try {
    step();
  } catch (error) {
    if (error instanceof RingtideError) return error;
    throw error;
  }
  throw new Error("no error was thrown");
}
