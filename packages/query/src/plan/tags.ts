import { knows, RingtideError } from "@ringtide/common";
import { isAggregate, type SelectStatement, seriesIn } from "@ringtide/sql";
import { OWN_ANSWERS, type QueryCluster, type QueryOptions } from "../api.ts";
import { isCollected } from "../functions/collectors.ts";
import type { Plan } from "../model.ts";
import { limited } from "./clauses.ts";
import { semantic } from "./select.ts";

/**
 * GROUP BY TAGS is planned as GROUP BY LEVEL, where replicas name series by their tags. A last step makes rows of the
 * columns. `planOf` makes the plan by level.
 */
export function tagPlan(
  statement: SelectStatement & { readonly groupByTags: readonly string[] },
  cluster: QueryCluster,
  options: QueryOptions,
  planOf: (statement: SelectStatement, cluster: QueryCluster, options: QueryOptions) => Plan,
): Plan {
  const { items, where, groupByTags: keys, offset, limit } = statement;
  const { answers = OWN_ANSWERS } = options;
  if (!knows(cluster, "seriesProperties"))
    throw new RingtideError("UNSUPPORTED", "GROUP BY TAGS works once all nodes have this version");
  for (const { expression } of items)
    if (expression.kind === "call" && isAggregate(expression.function) && isCollected(expression.function))
      throw new RingtideError("UNSUPPORTED", `GROUP BY TAGS cannot join ${expression.function} of several series`);
  if (answers.restrictsTags && seriesIn(where).length > 0)
    throw semantic("GROUP BY TAGS takes conditions on time only from this client", { rule: "tagsWithValueFilter" });
  if (answers.restrictsTags && (limit !== undefined || offset > 0))
    throw semantic("GROUP BY TAGS cannot stand with LIMIT or OFFSET for this client", {
      rule: "tagsWithClause",
      clause: limit === undefined ? "OFFSET" : "LIMIT",
    });
  const unnamed = items.map(({ expression }) => ({ expression, alias: undefined }));
  const plan = planOf({ ...statement, items: unnamed, groupByLevels: [0], offset: 0, limit: undefined }, cluster, {
    ...options,
    answers: { ...answers, countsMeasurementsTogether: false, ordersLevelsByName: false },
  });
  return {
    ...plan,
    above: [...plan.above, { kind: "tags", keys, aliases: items.map(({ alias }) => alias) }, ...limited(offset, limit)],
    answer: { ...plan.answer, timesOrdered: false },
  };
}
