import { RingtideError } from "@ringtide/common";
import { type Call, entryOf, type FunctionName, type SelectStatement, seriesIn } from "@ringtide/sql";
import { OWN_RULES, type QueryCluster, type QueryOptions } from "../api.ts";
import type { Plan } from "../model.ts";
import { limited } from "./clauses.ts";
import { semantic } from "./select.ts";

/** The aggregates of conditions or of several columns. */
const UNGROUPED: readonly FunctionName[] = ["count_if", "count_time", "max_by", "min_by", "corr"];

/** True if an aggregate of GROUP BY TAGS must be read by tag set, because it needs the rows of each device. */
export function needsTagSets({ function: name, typed, inputs }: Call): boolean {
  if (typed === "__endTime" || entryOf(name).reads !== undefined) return false;
  return UNGROUPED.includes(name) || inputs.some(({ kind }) => kind !== "series");
}

/**
 * Plans GROUP BY TAGS as a GROUP BY LEVEL (made by `planOf`) in which replicas name series by their tag values. A final
 * step pivots the columns into rows.
 */
export function tagPlan(
  statement: SelectStatement & { readonly groupByTags: readonly string[] },
  cluster: QueryCluster,
  options: QueryOptions,
  planOf: (statement: SelectStatement, cluster: QueryCluster, options: QueryOptions) => Plan,
): Plan {
  const { items, where, groupByTags: keys, offset, limit } = statement;
  const { rules = OWN_RULES } = options;
  for (const { expression } of items)
    if (expression.kind === "call" && UNGROUPED.includes(expression.function))
      throw new RingtideError(
        "UNSUPPORTED",
        `GROUP BY TAGS does not support ${expression.function} across several series`,
      );
  if (rules.restrictsTags && seriesIn(where).length > 0)
    throw semantic("GROUP BY TAGS supports only time conditions for this client", { rule: "tagsWithValueFilter" });
  if (rules.restrictsTags && (limit !== undefined || offset > 0))
    throw semantic("GROUP BY TAGS cannot be combined with LIMIT or OFFSET for this client", {
      rule: "tagsWithClause",
      clause: limit === undefined ? "OFFSET" : "LIMIT",
    });
  const unnamed = items.map(({ expression }) => ({ expression, alias: undefined }));
  const plan = planOf({ ...statement, items: unnamed, groupByLevels: [0], offset: 0, limit: undefined }, cluster, {
    ...options,
    rules: { ...rules, countsMeasurementsTogether: false, ordersLevelsByName: false },
  });
  return {
    ...plan,
    steps: [...plan.steps, { kind: "tags", keys, aliases: items.map(({ alias }) => alias) }, ...limited(offset, limit)],
    answer: { ...plan.answer, timesOrdered: false },
  };
}
