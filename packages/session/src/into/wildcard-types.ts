import { hasWildcard } from "@ringtide/common";
import type { DialectRules, SeriesOptions } from "@ringtide/query";
import { DATA_TYPES, entryOf, isAggregate, nodesOfTarget, SAME, type SelectIntoStatement } from "@ringtide/sql";

/**
 * Makes `SELECT avg(*) INTO …(::)` skip the series whose type the aggregate does not accept. Otherwise one new text series
 * would stop the continuous query of a whole database. Other forms of INTO map columns to targets by position, so they
 * cannot skip any.
 */
export function skippingOtherTypes(
  statement: SelectIntoStatement,
  { ranksAnyType }: DialectRules,
): { readonly wildcardTypes: SeriesOptions["wildcardTypes"]; readonly notes: readonly string[] } {
  const { select, into } = statement;
  const unchanged = { wildcardTypes: undefined, notes: [] };
  const copiesNames = into.form === "devices" && into.devices.every(({ measurements }) => measurements[0] === SAME);
  const [item, second] = select.items;
  if (!copiesNames || second !== undefined || (select.having ?? select.subquery) !== undefined) return unchanged;
  if (item?.expression.kind !== "call" || ranksAnyType) return unchanged;
  const { function: name, typed, inputs } = item.expression;
  const [input, other] = inputs;
  const accepted = entryOf(name).takes[0];
  const isWildcard = input?.kind === "series" && hasWildcard(nodesOfTarget(input.path.text).at(-1) ?? "");
  if (!isAggregate(name) || !isWildcard || other !== undefined || accepted === undefined) return unchanged;
  const skipped = DATA_TYPES.filter((type) => !accepted.types.includes(type));
  if (skipped.length === 0) return unchanged;
  return {
    wildcardTypes: accepted.types,
    notes: [`${typed}(${input.path.text}) skips any series of these types: ${skipped.join(", ")}`],
  };
}
