/* Runs the preliminary queries for the times that a statement leaves open. */

import { supports } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { callOf, type Expression, formatTimestamp, seriesIn } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME, valueAt } from "@ringtide/tsfile";
import { OWN_RULES, type QueryOptions } from "../api.ts";
import {
  type BoundSelect,
  narrowedTo,
  overRange,
  subqueryOf,
  withoutRowClauses,
  withParameters,
} from "../bound-select.ts";
import type { QueryPacer } from "../budget.ts";
import type { RunPlan } from "../coordinator/fill.ts";
import { QueryRun } from "../coordinator/reply.ts";
import type { Plan, Rows } from "../model.ts";
import { spansOf } from "../operators/held/rate-spans.ts";
import { withoutWindowEnds } from "../operators/window-ends.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { partitioned } from "../partitions.ts";
import { maxRowsOf } from "../plan/clauses.ts";
import { clockRange, endOfEarlierWindow, minTimeItems } from "../plan/clock.ts";
import { usesHeldValues } from "../plan/held.ts";
import { aggregatesOf, callsOf, rangeOfResult } from "../plan/outer-query.ts";
import { planOf } from "../plan/plan.ts";
import { rangeOf } from "../plan/range.ts";
import { setClockRange, setRows, setWindowsOf } from "../plan/sets.ts";
import { earlier, hullOf, isEmptyRange, NO_TIMES } from "../ranges.ts";
import { measurementsIn } from "./names.ts";

export interface BindContext {
  readonly run: QueryRun;
  readonly runPlan: RunPlan;
  /** True if GROUP BY time() without an upper bound has too many windows until now. It then ends with the data. */
  readonly endsAtLastPoint: boolean;
  /** The query whose rows are the result, if its end is known. No other query depends on its range. */
  readonly outermost?: BoundSelect;
}

/** With a larger LIMIT, the search for the first point is a small part of the statement. */
const MAX_LATEST_WINDOWS = 1000;

type Complete = (select: BoundSelect, context: BindContext) => Promise<BoundSelect>;

/** True if the query or one of its subqueries has windows that `endsAtLastPoint` would change. */
export function mayEndEarly(select: BoundSelect, options: QueryOptions): boolean {
  const inner = subqueryOf(select);
  return hasOpenWindows(select, options) || (inner !== undefined && mayEndEarly(inner, options));
}

/** InfluxQL states the range of its windows, and a caller without notes would not learn of a change. */
function hasOpenWindows(select: BoundSelect, { rules = OWN_RULES, now }: QueryOptions): boolean {
  const isOwnRange = select.timeWindows?.kind === "clock" && select.setRules.windowRange === undefined;
  return isOwnRange && rules.hasNotes && rangeOf(select, now).to === MAX_TIME;
}

export class DataTimes {
  readonly #context: BindContext;
  readonly #complete: Complete;
  readonly #now: bigint;

  /** `complete` is applied to the preliminary queries, which may have subqueries themselves. */
  constructor(context: BindContext, complete: Complete) {
    this.#context = context;
    this.#complete = complete;
    this.#now = context.run.options.now;
  }

  /** Ends open windows at the last point. Those of a subquery end first, because the outer ones follow them. */
  async withLastPoint(select: BoundSelect): Promise<BoundSelect> {
    const { options, notes } = this.#context.run;
    const inner = subqueryOf(select);
    if (!hasOpenWindows(select, options) || (inner !== undefined && mayEndEarly(inner, options))) return select;
    // Outside aggregates and WHERE, a name is an alias or a key.
    const items = [...aggregatesOf(select), select.where]
      .flatMap(measurementsIn)
      .map((path) => ({ expression: callOf("max_time", [{ kind: "series", path }]), alias: undefined }));
    const range = clockRange(rangeOf(select, this.#now), this.#now);
    const times = await this.#queryTimes({ ...overRange(firstTimesOf(select), range), items });
    if (isEmptyRange(times)) return select;
    notes.push({
      kind: "windowsEndEarly",
      level: "note",
      text: `the windows end at the last point, ${formatTimestamp(times.to, options.precision, options.zone)}, because there are too many until now: for another end, add time < … to WHERE`,
    });
    return narrowedTo(select, { from: MIN_TIME, to: times.to });
  }

  /**
   * Decides where the windows of GROUP BY time() start. If WHERE has no lower bound, this first queries the time of the
   * first point. If there is none, or the range is empty, the statement returns its columns without rows.
   */
  async withFirstPoint(select: BoundSelect, isOutermost: boolean): Promise<BoundSelect> {
    if (select.shape === "sets") return await this.#withFirstInputTime(select, isOutermost);
    const range = clockRange(rangeOf(select, this.#now), this.#now);
    if (isEmptyRange(range)) return withoutRows(select);
    if (range.from !== MIN_TIME) return select;
    const times = await this.#queryTimes(firstTimesOf(this.#withoutHeldFilter(select)));
    if (isEmptyRange(times) || times.from > range.to) return withoutRows(select);
    return withParameters(select, { firstPoint: times.from });
  }

  hasOpenRate(select: BoundSelect): boolean {
    if (select.timeWindows !== undefined || !usesHeldValues(select)) return false;
    return countersOfRates(select).length > 0 && rangeOf(select, this.#now).from === MIN_TIME;
  }

  /** Without a lower bound, a rate refers to the time from the first point of its counters to the last. */
  async withRateSpans(select: BoundSelect): Promise<BoundSelect> {
    const plain = firstTimesOf(this.#withoutHeldFilter(select));
    const counters = countersOfRates(select);
    const ofCounters = counters
      .flatMap((counter) => [callOf("min_time", [counter]), callOf("max_time", [counter])])
      .map((expression) => ({ expression, alias: undefined }));
    // The other series tell which devices a reference series is read for.
    const hasReference = counters.flatMap(seriesIn).some(({ isReference }) => isReference);
    const times = { ...plain, items: hasReference ? [...ofCounters, ...plain.items] : ofCounters, keepsMissing: true };
    const { rules, budget } = this.#context.run;
    const rateSpans = await this.#inOwnRun(async (run) =>
      spansOf(await this.#open(times, run), rules, budget, run.pacer),
    );
    return withParameters(select, { rateSpans });
  }

  /**
   * Limits windows and held values to the range of the subquery. If neither query has a lower bound, GROUP BY time() and
   * `rate` run the subquery once more, to find the times of its rows.
   */
  async withRangeOfInput(outer: BoundSelect, inner: BoundSelect): Promise<BoundSelect> {
    const hasClock = outer.timeWindows?.kind === "clock";
    if (!hasClock && outer.groupByRows === undefined && !usesHeldValues(outer)) return outer;
    const input = await planOf(inner, this.#context.run);
    // The planner refuses such a query.
    if (!input.answer.hasTime) return outer;
    const select = narrowedTo(outer, rangeOfResult(input));
    if (!hasClock) return this.hasOpenRate(select) ? await this.withRateSpans(select) : select;
    const range = clockRange(rangeOf(select, this.#now), select.parameters.lastPoint ?? this.#now);
    const times = range.from === MIN_TIME ? await this.#timesOfRows(input, range.to) : range;
    return isEmptyRange(times) ? withoutRows(select) : withParameters(select, { firstPoint: times.from });
  }

  /** The rows of InfluxQL's subqueries get their windows even if they precede the range. */
  async #withFirstInputTime(select: BoundSelect, isOutermost = false): Promise<BoundSelect> {
    if (select.timeWindows?.kind !== "clock") return select;
    if (setClockRange(select, this.#now).from !== MIN_TIME && select.input.of !== "fields") return select;
    const earlyEnough = isOutermost ? await this.#endOfEarliestRow(select) : undefined;
    return withParameters(select, { firstPoint: await this.#firstInputTime(withoutWindowEnds(select), earlyEnough) });
  }

  /**
   * If the result is the latest windows of one set, whatever their points, returns the last time of the earliest one.
   * Any point up to then gives the same rows as the first point. Of several sets, those with only older points would be lost.
   */
  async #endOfEarliestRow(select: BoundSelect): Promise<bigint | undefined> {
    const { run } = this.#context;
    const { timeWindows: clock, descending, partitionBy, input } = select;
    const count = maxRowsOf(select) ?? Number.POSITIVE_INFINITY;
    if (!descending || count > MAX_LATEST_WINDOWS || partitionBy.length > 0 || input.of !== "series") return undefined;
    // The windows of a zone in the clause depend on where they start, and open ones may have to end at the last point.
    if (clock?.kind !== "clock" || clock.zone !== undefined || hasOpenWindows(select, run.options)) return undefined;
    if (clock.interval.months > 0 || usesHeldValues(select) || !supports(run.options, "earlyEnoughTime"))
      return undefined;
    const { to } = setClockRange(select, this.#now);
    const end = endOfEarlierWindow(clock, to, count - 1, run.options);
    if (end <= MIN_TIME) return undefined;
    return showsLatestWindows(await planOf(withParameters(select, { firstPoint: end }), run)) ? end : undefined;
  }

  /** Returns a time before which the input of tag sets has no row, or undefined if it has none at all. */
  async #firstInputTime(select: BoundSelect, earlyEnough?: bigint): Promise<bigint | undefined> {
    const { input } = select;
    if (input.of !== "fields") {
      const { from } = rangeOf(select, this.#now);
      return from === MIN_TIME ? await this.#firstPointOfSets(select, earlyEnough) : from;
    }
    let first: bigint | undefined;
    for (const inner of input.selects) {
      const time = await this.#firstRow(inner);
      if (time !== undefined) first = earlier(first ?? time, time);
    }
    return first;
  }

  async #firstRow(select: BoundSelect): Promise<bigint | undefined> {
    const { windows } = setWindowsOf(await this.#withFirstInputTime(select), this.#context.run.options);
    if (windows === undefined) return await this.#firstInputTime(select);
    const grid = windowGrid(windows);
    return grid.count === 0 ? undefined : grid.label(0);
  }

  async #firstPointOfSets(select: BoundSelect, earlyEnough: bigint | undefined): Promise<bigint | undefined> {
    const { run, runPlan } = this.#context;
    const items = minTimeItems(select.items.flatMap(({ expression }) => measurementsIn(expression)));
    const read = {
      items,
      keys: [],
      // The order changes no first time. With that of the statement, a replica may select the devices once for both.
      descending: select.descending,
      windows: undefined,
      maxRows: undefined,
      reversesSets: false,
      earlyEnough,
    };
    const times = await rangeOfValues(
      await runPlan(run, setRows(this.#withoutHeldFilter(select), read, run)),
      run.pacer,
    );
    return isEmptyRange(times) ? undefined : times.from;
  }

  /** A value may hold into the time in which WHERE is true, so the first point counts whether or not it passes. */
  #withoutHeldFilter(select: BoundSelect): BoundSelect {
    return usesHeldValues(select) ? overRange(select, rangeOf(select, this.#now)) : select;
  }

  /** Returns the range of the times that a query selects. */
  #queryTimes(select: BoundSelect): Promise<TimeRange> {
    return this.#inOwnRun(async (run) => {
      const completed = await this.#complete(select, { ...this.#context, run });
      return await rangeOfValues(await this.#open(completed, run), run.pacer);
    });
  }

  /** Runs a complete query without its notes. */
  async #open(select: BoundSelect, run: QueryRun): Promise<Rows> {
    const plan = await planOf(select, run);
    return await this.#context.runPlan(run, { ...plan, steps: plan.steps.filter(({ kind }) => kind !== "notes") });
  }

  /** Returns the range of the times of a plan's rows, up to the time `last`. */
  #timesOfRows(plan: Plan, last: bigint): Promise<TimeRange> {
    return this.#inOwnRun(async (run) => rangeOfRows(await this.#context.runPlan(run, plan), last, run.pacer));
  }

  async #inOwnRun<T>(query: (run: QueryRun) => Promise<T>): Promise<T> {
    const { cluster, options, signal } = this.#context.run;
    const run = new QueryRun(cluster, { ...options, signal });
    try {
      return await query(run);
    } finally {
      await run.close();
    }
  }
}

/** True if the replicas compute the windows, and each has a row in the result until LIMIT is reached. */
function showsLatestWindows({ merge, steps }: Plan): boolean {
  const isLimited = merge.by === "tag set" && merge.operation.maxRows !== undefined;
  return isLimited && steps.some((step) => step.kind === "emptyWindows" && step.descending);
}

function withoutRows(select: BoundSelect): BoundSelect {
  return { ...select, offset: 0, limit: 0 };
}

/** Selects `min_time` of the same series. The grouping stays, because it decides which series WHERE compares. */
function firstTimesOf(select: BoundSelect): BoundSelect {
  const items = minTimeItems(select.items.flatMap(({ expression }) => seriesIn(expression)));
  return { ...withoutRowClauses(select), items, timeWindows: undefined, groupByRows: undefined };
}

function countersOfRates(select: BoundSelect): readonly Expression[] {
  return callsOf(select).flatMap((call) => (call.function === "rate" ? call.inputs : []));
}

async function rangeOfValues({ batches }: Rows, pacer: QueryPacer): Promise<TimeRange> {
  let range = NO_TIMES;
  for await (const { rows, columns } of batches) {
    for (const column of columns)
      for (let row = 0; row < rows; row++) {
        const time = valueAt(column, row);
        if (typeof time === "bigint") range = hullOf(range, { from: time, to: time });
      }
    if (pacer.isDue) await pacer.pace();
  }
  return range;
}

async function rangeOfRows({ batches }: Rows, last: bigint, pacer: QueryPacer): Promise<TimeRange> {
  let range = NO_TIMES;
  for await (const batch of batches) {
    const { base, offsets } = partitioned(batch).times;
    const end = Number(last - base);
    let least = Number.POSITIVE_INFINITY;
    let most = Number.NEGATIVE_INFINITY;
    for (const offset of offsets) {
      if (offset > end) continue;
      least = Math.min(least, offset);
      most = Math.max(most, offset);
    }
    if (least <= most) range = hullOf(range, { from: base + BigInt(least), to: base + BigInt(most) });
    if (pacer.isDue) await pacer.pace();
  }
  return range;
}
