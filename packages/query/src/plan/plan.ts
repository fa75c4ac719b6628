/* The planner decides which steps of a bound query run on the replicas, and which on the coordinator. It makes no request. */

import { assert, type Pacer } from "@ringtide/common";
import type { BoundSelect, SplitPart } from "../bound-select.ts";
import type { Plan, ResultInput } from "../model.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { subqueryPlan } from "./outer-query.ts";
import type { PlanContext } from "./select.ts";
import { lastPlan, seriesPlan } from "./series.ts";
import { setsPlan } from "./sets.ts";
import { splitPlan } from "./split.ts";

/** Pauses between inner queries, because planning a wide statement takes long, and it may have many. */
export async function planOf(select: BoundSelect, context: PlanContext & { readonly pacer: Pacer }): Promise<Plan> {
  const inputs: ResultInput[] = [];
  for (const inner of innerQueriesOf(select)) {
    inputs.push({ ...inner, plan: await planOf(inner.select, context) });
    if (context.pacer.isDue) await context.pacer.pace();
  }
  return planOver(withoutWindowEnds(select), inputs, context);
}

function innerQueriesOf({ split, input }: BoundSelect): readonly SplitPart[] {
  if (split !== undefined) return split.parts;
  if (input.of === "subquery") return [{ select: input.select }];
  return input.of === "fields" ? input.selects.map((select) => ({ select })) : [];
}

function planOver(select: BoundSelect, inputs: readonly ResultInput[], context: PlanContext): Plan {
  if (select.split !== undefined) return splitPlan(select, select.split, inputs, context);
  if (select.input.of === "subquery") {
    assert(inputs[0] !== undefined, "a subquery has a plan");
    return subqueryPlan(select, inputs[0], context);
  }
  if (select.shape === "sets") return setsPlan(select, inputs, context);
  return select.last ? lastPlan(select, context) : seriesPlan(select, context);
}
