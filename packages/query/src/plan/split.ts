/* Plans a query whose operands several inner queries read. See `bind/split.ts`. */

import { firstWhere } from "@ringtide/common";
import { MIN_TIME } from "@ringtide/tsfile";
import { type BoundSelect, keyNamesOf, type Split } from "../bound-select.ts";
import type { Plan, ResultInput, Source, Step } from "../model.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { outerPlan } from "./outer-query.ts";
import { rangeOf } from "./range.ts";
import { type PlanContext, semantic } from "./select.ts";

/** Of more windows, only a sample is checked. A clock change displaces all windows for at least a day. */
const MAX_CHECKED_WINDOWS = 10_000;

/** `parts` has the plans of the parts. */
export function splitPlan(
  select: BoundSelect,
  split: Split,
  parts: readonly ResultInput[],
  context: PlanContext,
): Plan {
  const { outer, operands, valueKeys } = split;
  const inputs = parts.map((input) => ({ ...input, plan: withMissingColumns(input.plan) }));
  const first = inputs[0] as ResultInput;
  for (const input of inputs) checkWindows(first, input);
  const read = {
    inputs,
    keys: [...keyNamesOf(select), ...valueKeys],
    names: { of: "operands", operands } as const,
    needsTimeOrder: valueKeys.length > 0,
    perSeriesPart: undefined,
  };
  const plan = outerPlan(outer, read, context, select);
  const source = { ...plan.source, windows: first.plan.source.windows, range: rangeOf(select, context.options.now) };
  return {
    ...plan,
    source,
    steps: [...completingSteps(split, source), ...plan.steps],
    answer: { ...plan.answer, operation: first.plan.answer.operation },
  };
}

/** Adds the rows and counts that the parts omit where they have no points. */
function completingSteps({ valueKeys, followsGroups, isSparse }: Split, { items, windows }: Source): readonly Step[] {
  const steps: Step[] = [];
  if (windows !== undefined && followsGroups) {
    const keyItems = items.flatMap(({ text }, item) => (valueKeys.includes(text) ? [item] : []));
    steps.push({
      kind: "emptyWindows",
      windows,
      keyItems,
      from: MIN_TIME,
      startsAtFirstPoint: false,
      descending: false,
      maxRows: undefined,
    });
  }
  return isSparse ? [...steps, { kind: "zeroCounts" }] : steps;
}

/** Keeps the columns of a query that finds no device, because the other queries may find some. */
function withMissingColumns(plan: Plan): Plan {
  const { source } = plan;
  if (source.keepsMissing !== true) return plan;
  return { ...plan, source: { ...source, rules: { ...source.rules, keepsColumns: true } } };
}

/** Throws unless the shift moves each window onto a window of the unshifted query. */
function checkWindows(unshifted: ResultInput, { plan, select, shift }: ResultInput): void {
  const { windows } = unshifted.plan.source;
  if (shift === undefined || windows === undefined || plan.source.windows === undefined) return;
  const targets = windowGrid(windows);
  const sources = windowGrid(plan.source.windows);
  // A query without rows has a placeholder for its windows.
  if (select.limit === 0 || unshifted.select.limit === 0 || targets.count === 0) return;
  const stride = Math.ceil(sources.count / MAX_CHECKED_WINDOWS);
  for (let window = 0; window < sources.count; window += stride) {
    const label = shift.forward(sources.label(window));
    if (label === undefined) continue;
    const target = firstWhere(0, targets.count, (at) => targets.label(at) >= label);
    if (target === targets.count || targets.label(target) !== label)
      throw semantic(
        `time_shift by ${shift.text} does not move the windows onto each other: use GROUP BY time() and a multiple of its interval, such as 1d for days or 52w for weeks`,
      );
  }
}
