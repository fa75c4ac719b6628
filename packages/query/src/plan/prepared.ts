/*
 * Reuses the plan of a repeated statement for other parameters. Only a query that the binder completes without any lookup is
 * prepared, and its groups are checked each time, so a prepared plan has nothing that a change of the cluster could outdate.
 */

import type { PathPattern } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import type { QueryOptions } from "../api.ts";
import type { BoundSelect } from "../bound-select.ts";
import type { Plan, ReplicaStep, Source, Step } from "../model.ts";
import { ALL_TIMES, intersectRanges, isEmptyRange } from "../ranges.ts";
import type { WindowSpec } from "../window-spec.ts";
import { clockRange } from "./clock.ts";
import { coveredRange, usesHeldValues } from "./held.ts";
import { devicePatternsOf, type PlanContext, timesOf } from "./select.ts";
import { setWindowsOf } from "./sets.ts";

type Settings = Pick<QueryOptions, "rules" | "zone" | "precision" | "computesHere">;

/** The steps that `withWindows` can adapt, or that depend on no parameter. */
const REUSABLE_STEPS: ReadonlySet<Step["kind"]> = new Set([
  "windows",
  "emptyWindows",
  "notes",
  "level",
  "columns",
  "measurements",
  "zeroCounts",
  "compute",
  "fill",
  "withoutNull",
  "reverse",
  "rowTime",
  "limit",
  "limitEach",
  "hide",
]);

export class PreparedPlan {
  readonly #select: BoundSelect;
  readonly #plan: Plan;
  readonly #settings: Settings;
  readonly #devices: readonly PathPattern[];

  /** `select` must be the query before the binder completes it, and after. Returns undefined if the plan is not reusable. */
  static of(select: BoundSelect, plan: Plan, options: QueryOptions): PreparedPlan | undefined {
    return isReusable(select, plan) && needsNoLookup(select, options.now)
      ? new PreparedPlan(select, plan, options)
      : undefined;
  }

  private constructor(select: BoundSelect, plan: Plan, { rules, zone, precision, computesHere }: QueryOptions) {
    this.#select = select;
    this.#plan = plan;
    this.#settings = { rules, zone, precision, computesHere } as Settings;
    this.#devices = devicePatternsOf([...plan.source.patterns, ...plan.source.filterPatterns]);
  }

  /** Returns what the planner would, or undefined if the query differs in more than its parameters. */
  planFor(select: BoundSelect, { cluster, options }: PlanContext): Plan | undefined {
    const plan = this.#plan;
    if (!this.#hasSettings(options) || !hasSameForm(select, this.#select) || !needsNoLookup(select, options.now))
      return undefined;
    // The groups decide where a filter runs.
    if (!areEqual(cluster.groupsOf(this.#devices), plan.source.groups)) return undefined;
    const { range = ALL_TIMES, tagCondition } = select.parameters;
    const { merge, source } = plan;
    const pathTags = source.pathTags && { ...source.pathTags, condition: tagCondition };
    if (merge.by !== "tag set")
      return withSource(plan, { ...source, pathTags, ...timesOf(select, range, options) }, range);
    const { windows, range: asked } = setWindowsOf(select, options);
    const read = windows === undefined ? range : coveredRange({ range: intersectRanges(range, asked), windows });
    return {
      ...withSource(plan, { ...source, pathTags, range: read, windows }, asked),
      merge: { ...merge, operation: { ...merge.operation, windows } },
    };
  }

  #hasSettings({ rules, zone, precision, computesHere }: QueryOptions): boolean {
    const own = this.#settings;
    return rules === own.rules && zone === own.zone && precision === own.precision && computesHere === own.computesHere;
  }
}

/** `asked` is the range that the windows were asked for. */
function withSource(plan: Plan, source: Source, asked: TimeRange): Plan {
  return {
    ...plan,
    source,
    replicaSteps: plan.replicaSteps.map((step) => withWindows(step, source.windows, asked)),
    steps: plan.steps.map((step) => withWindows(step, source.windows, asked)),
  };
}

function withWindows<S extends Step | ReplicaStep>(step: S, windows: WindowSpec | undefined, asked: TimeRange): S {
  if (step.kind === "windows") return { ...step, windows };
  return step.kind === "emptyWindows" ? { ...step, windows, from: asked.from } : step;
}

function isReusable(select: BoundSelect, { source, steps, replicaSteps, streaming }: Plan): boolean {
  const { input, where, fill, columnLimit, columnOffset } = select;
  if (input.of !== "series" || select.last || (columnLimit ?? columnOffset) !== undefined) return false;
  if (streaming !== undefined || replicaSteps.some(({ kind }) => kind === "fillAt")) return false;
  if (!steps.every(({ kind }) => REUSABLE_STEPS.has(kind))) return false;
  const fillsWithinRange = select.fillsWithinRange === true && select.shape === "sets";
  if (!fillsWithinRange && fill.some(({ method }) => method !== "value")) return false;
  // The group of a filter with other groups beside it may change, although all together do not.
  if (source.compared.length > 0 && source.groups.length > 1) return false;
  // The planner evaluates `now()`, and narrows the range by the conditions on time that are no parameters.
  return !usesHeldValues(select) && !hasKind(select, "now") && !hasKind(where, "time");
}

/** The binder looks up where GROUP BY time() starts if its range does not say, and gives an empty range no rows. */
function needsNoLookup({ timeWindows, setRules, parameters }: BoundSelect, now: bigint): boolean {
  if (timeWindows?.kind !== "clock") return true;
  const range = clockRange(setRules.windowRange ?? parameters.range ?? ALL_TIMES, now);
  return range.from !== MIN_TIME && !isEmptyRange(range);
}

function hasSameForm(a: BoundSelect, b: BoundSelect): boolean {
  const hasSameParameters =
    (a.parameters.range === undefined) === (b.parameters.range === undefined) &&
    (a.parameters.tagCondition === undefined) === (b.parameters.tagCondition === undefined);
  return hasSameParameters && areEqual(a, b);
}

/** Compares trees, apart from the `parameters` of a query and the range of its windows. */
function areEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (!isObject(a) || !isObject(b)) return false;
  if (a instanceof Set || a instanceof Map) return b instanceof a.constructor && areEqual([...a], [...(b as typeof a)]);
  const keys = Object.keys(a);
  if (keys.length !== Object.keys(b).length) return false;
  for (const key of keys) {
    const isParameter = key === "windowRange" || (key === "parameters" && "setRules" in a);
    if (isParameter ? !(key in b) : !areEqual(a[key], b[key])) return false;
  }
  return true;
}

function hasKind(part: unknown, kind: string): boolean {
  return isObject(part) && (part["kind"] === kind || Object.values(part).some((child) => hasKind(child, kind)));
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}
