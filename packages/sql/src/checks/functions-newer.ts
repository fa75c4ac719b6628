import { FEATURES, type Feature } from "@ringtide/common";
import type { Call, SelectStatement } from "../ast/ast.ts";
import { callsIn, expressionsOf } from "../ast/expressions.ts";
import { GROUP_RATE, hasEpisodes } from "../ast/group-keys.ts";
import { calledName, entryOf } from "../catalogue/functions.ts";
import { hasLagOfPoints } from "./subqueries.ts";

/** A part of a statement, such as "the function median", and the feature without which nodes cannot parse or run it. */
export type NewerPart = readonly [string, Feature];

/** Returns the function, synonym or parameter of a SELECT that needs the highest cluster version. */
export function newerFunctionOf(select: SelectStatement): NewerPart | undefined {
  const combination = newerCombinationOf(select);
  if (combination !== undefined) return [combination, "composedClauses"];
  const syntax = select.subquery === undefined ? select.newerSyntax : "a subquery";
  let newest: NewerPart | undefined = syntax === undefined ? undefined : [syntax, "heldValues"];
  for (const call of allCallsIn(select)) {
    const part = newerPartOfCall(call);
    if (part !== undefined && (newest === undefined || FEATURES[part[1]] > FEATURES[newest[1]])) newest = part;
  }
  return newest;
}

/**
 * Names a combination that replicas before cluster version 6 cannot read, or that their nodes would refuse in a stored
 * continuous query. Other new combinations need only the coordinator, and INTO has its own check for them.
 */
function newerCombinationOf(select: SelectStatement): string | undefined {
  const { pathKeys, subquery, alignByTags, withoutNull, groupBy, groupByClock } = select;
  if (pathKeys?.levels !== undefined) return "LEVEL with other groups or with a subquery";
  if (pathKeys?.hasDevice === true) return "TAGS with the groups of each device";
  if (alignByTags !== undefined && withoutNull !== undefined) return "ALIGN BY TAGS with WITHOUT NULL";
  if (alignByTags !== undefined && subquery === undefined && hasLagOfPoints(select))
    return "ALIGN BY TAGS with lag of a series";
  if (hasEpisodes(select)) {
    if (withoutNull !== undefined) return "EPISODE with WITHOUT NULL";
    if ((groupBy ?? groupByClock) !== undefined) return "EPISODE with time windows";
    if (allCallsIn(select).some(({ typed }) => typed === GROUP_RATE)) return "EPISODE with rate";
  }
  return subquery && newerCombinationOf(subquery.select);
}

function allCallsIn(select: SelectStatement): readonly Call[] {
  const inner =
    select.subquery === undefined ? (select.alignByTags?.subqueries?.selects ?? []) : [select.subquery.select];
  return [...expressionsOf(select).flatMap(callsIn), ...inner.flatMap(allCallsIn)];
}

function newerPartOfCall({ function: name, typed, parameters, inputs }: Call): NewerPart | undefined {
  // A reference series is always in a call, if only in locf.
  if (inputs.some((input) => input.kind === "series" && input.path.isReference))
    return ["a reference series", "fleetComparisons"];
  const entry = entryOf(name);
  const called = calledName(name, typed);
  if (name === "over") return ["OVER", "fleetComparisons"];
  if (name === "moving_average" && parameters?.has("duration"))
    return ["moving_average with a duration", "fleetComparisons"];
  if (called === "first" || called === "last") return [`the function ${called}`, "heldValues"];
  if (entry.since !== undefined || called !== name) return [`the function ${called}`, entry.since ?? "tagSets"];
  for (const key of parameters?.keys() ?? []) {
    const since = entry.parameters?.[key]?.since;
    if (since !== undefined) return [`the parameter ${key} of ${name}`, since];
  }
  return undefined;
}
