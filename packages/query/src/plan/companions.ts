/*
 * To hold values itself, the coordinator selects all series that a statement names. Stored tags must still choose and
 * group only the series that the results are about, as they do when replicas evaluate the condition.
 */

import { hasWildcard } from "@ringtide/common";
import {
  type Expression,
  expressionsOf,
  isGroupKey,
  type SelectClauses,
  type SelectItem,
  seriesIn,
} from "@ringtide/sql";
import { isHeldAggregate, splitLastNode } from "../expressions/held.ts";
import type { Source } from "../model.ts";

/** Sets `PathTags.companions`. `select` has no WHERE, and `read` has the source's items. */
export function withCompanions(source: Source, select: SelectClauses, read: readonly SelectItem[]): Source {
  if (source.pathTags === undefined) return source;
  const subjects = new Set(expressionsOf(select).flatMap(subjectsOf));
  const names = new Set(read.flatMap(({ expression }) => measurementsIn(expression)));
  const companions = Array.from(names).filter((name) => !subjects.has(name) && !hasWildcard(name));
  if (subjects.size === 0 || companions.length === 0) return source;
  return { ...source, pathTags: { ...source.pathTags, companions } };
}

function subjectsOf(expression: Expression): readonly string[] {
  if (expression.kind !== "call") return measurementsIn(expression);
  if (isGroupKey(expression)) return [];
  return isHeldAggregate(expression) ? measurementsIn(expression).slice(0, 1) : expression.inputs.flatMap(subjectsOf);
}

function measurementsIn(expression: Expression): readonly string[] {
  return seriesIn(expression).flatMap(({ text, isTag, isReference }) =>
    isTag || isReference ? [] : [splitLastNode(text).name],
  );
}
