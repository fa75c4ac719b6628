import type { ColumnBatch } from "@ringtide/tsfile";
import type { QueryPacer } from "../budget.ts";
import type { Predicate } from "../model.ts";
import { expressionMask } from "./expression-filter.ts";
import { compilePredicate } from "./filter.ts";
import { Parts } from "./parts.ts";
import { type FilterColumn, mergeMask } from "./row-mask.ts";

/** Returns one byte per row: 1 where the condition holds. It yields to the event loop if evaluation is slow. */
export type Judge = (batch: ColumnBatch) => Uint8Array | Promise<Uint8Array>;

/** Up to this many comparisons are fast enough to run on a whole batch without yielding. */
const TESTS_AT_ONCE = 64;

/** Like `compilePredicate`, but can yield, so it suits conditions of any length. */
export function judgeOf(
  predicate: Predicate,
  find: (series: string) => readonly FilterColumn[],
  pacer: QueryPacer,
): Judge {
  if (predicate.kind !== "and" && predicate.kind !== "or") {
    if (predicate.kind !== "expression") return compilePredicate(predicate, find);
    const judge = expressionMask(predicate, find);
    const parts = new Parts(pacer);
    return (batch) => parts.mask(batch, judge);
  }
  const { kind, operands } = predicate;
  if (isSimple(predicate)) return compilePredicate(predicate, find);
  const judges = operands.map((operand) => judgeOf(operand, find, pacer));
  return async (batch) => {
    const out = new Uint8Array(batch.rows).fill(kind === "and" ? 1 : 0);
    for (const judge of judges) {
      if (pacer.isDue) await pacer.pace();
      const mask = judge(batch);
      mergeMask(kind, out, mask instanceof Uint8Array ? mask : await mask);
    }
    return out;
  };
}

/** True for a few comparisons. They are cheap, cannot fail, and do not depend on the order of the rows. */
export function isSimple(predicate: Predicate): boolean {
  return !hasExpression(predicate) && countTests(predicate) <= TESTS_AT_ONCE;
}

function hasExpression(predicate: Predicate): boolean {
  if (predicate.kind === "and" || predicate.kind === "or") return predicate.operands.some(hasExpression);
  return predicate.kind === "expression";
}

function countTests(predicate: Predicate): number {
  if (predicate.kind !== "and" && predicate.kind !== "or") return 1;
  return predicate.operands.reduce((sum, operand) => sum + countTests(operand), 0);
}
