/* Binds and plans a statement, or takes the plan of its previous run. */

import { preparedKeyOf } from "@ringtide/sql";
import { mayNeedHints } from "./advice/hints.ts";
import { runWithNotes } from "./advice/observer.ts";
import type { QueryStatement } from "./api.ts";
import type { Binder } from "./bind/binder.ts";
import type { BoundSelect } from "./bound-select.ts";
import type { QueryRun } from "./coordinator/reply.ts";
import type { Plan } from "./model.ts";
import { planOf } from "./plan/plan.ts";
import { PreparedPlan } from "./plan/prepared.ts";

interface PlannedQuery {
  readonly select: BoundSelect;
  readonly plan: Plan;
  readonly needsHints: boolean;
}

/** The caches of statements bound its size. */
const PREPARED = new WeakMap<object, { readonly plan: PreparedPlan; readonly needsHints: boolean }>();

/** True if an earlier run of the statement has left a plan. Its paths then have no quotes to resolve. */
export function isPrepared(statement: QueryStatement): boolean {
  const key = preparedKeyOf(statement);
  return key !== undefined && PREPARED.has(key);
}

/** Returns undefined if the statement must be planned. */
export function preparedQuery(binder: Binder, run: QueryRun): PlannedQuery | undefined {
  const key = preparedKeyOf(binder.statement);
  const prepared = key && PREPARED.get(key);
  const select = binder.withoutFacts;
  if (prepared === undefined || select === undefined) return undefined;
  const plan = prepared.plan.planFor(select, run);
  return plan && { select, plan, needsHints: prepared.needsHints };
}

export async function planQuery(binder: Binder, run: QueryRun): Promise<PlannedQuery> {
  const { statement, withoutFacts } = binder;
  const select = await binder.bind(run, runWithNotes);
  const plan = await planOf(select, run);
  const key = preparedKeyOf(statement);
  const prepared = key && select === withoutFacts && PreparedPlan.of(select, plan, run.options);
  if (prepared) PREPARED.set(key, { plan: prepared, needsHints: mayNeedHints(statement) });
  return { select, plan, needsHints: true };
}
