import type { Part } from "./parts.ts";

/** Results count together only if they have the same commit and seed. */
export interface Run {
  /** With uncommitted changes, a hash of them follows the commit. */
  readonly commit: string;
  readonly seed: number;
}

export interface PartResult extends Run {
  readonly part: string;
  readonly result: "passed" | "failed" | "timed out";
  readonly seconds: number;
  readonly endedAt: string;
}

export function lastResult(results: readonly PartResult[], run: Run, { name }: Part): PartResult | undefined {
  return results.findLast(({ commit, seed, part }) => commit === run.commit && seed === run.seed && part === name);
}

export function remainingParts(results: readonly PartResult[], run: Run, parts: readonly Part[]): Part[] {
  return parts.filter((part) => lastResult(results, run, part)?.result !== "passed");
}

/** Formats one line of the summary. */
export function describePart({ name, budgetMinutes }: Part, last: PartResult | undefined): string {
  const minutes = last === undefined ? "-" : (last.seconds / 60).toFixed(1);
  const overrun = last !== undefined && last.seconds > 60 * budgetMinutes ? "  OVER BUDGET" : "";
  return `${name.padEnd(20)}${(last?.result ?? "not run").padEnd(10)}${minutes.padStart(5)} of ${budgetMinutes} min${overrun}`;
}
