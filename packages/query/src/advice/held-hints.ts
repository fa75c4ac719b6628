/* Hints on statements in which values hold for longer than the user probably expects, or do not hold at all. */

import { ticksOf } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import {
  aggregatesLocf,
  aggregatesLocfOverTime,
  type Call,
  callOf,
  callsIn,
  type Expression,
  entryOf,
  expressionsOf,
  fixTime,
  formatTimestamp,
  hasEpisodes,
  isGroupKey,
  PATH_TAG,
  type PathText,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { columnAt, isPresent, MAX_TIME, MIN_TIME, rowNumbers, valueAt } from "@ringtide/tsfile";
import { bindClauses, holdsValues, outlineOf } from "../bind/clauses.ts";
import { pointFiltersOf } from "../bind/locf-aggregates.ts";
import { measurementsIn, namesOf } from "../bind/names.ts";
import { isHeldAggregate, isSingleName, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { usesGaps } from "../expressions/operands.ts";
import { startOf } from "../partitions.ts";
import { coveredRange, isOneDevice } from "../plan/held.ts";
import { aggregatesOf, columnNamed } from "../plan/outer-query.ts";
import { timeRangeOf, withinRange } from "../plan/range.ts";
import { ALL_TIMES, earlier, intersectRanges, later } from "../ranges.ts";
import { valuesOfSet } from "../set-batch.ts";
import { type CheckedSelect, sampleOf, withLocf } from "./hint-probes.ts";
import { isComparedAsState } from "./state-filter-hint.ts";

/** A device has stopped if it has been silent for a week. */
const MIN_SILENCE_MS = 7 * 86_400_000;
const MAX_PROBED_DEVICES = 16;

/** For an aggregate such as `max(locf(x))` that sees only the points of a series in WHERE, which may be sent on change. */
export function hintOnLocfAtPoints({ run, select, probes }: CheckedSelect): Promise<string> | string | undefined {
  const aggregates = aggregatesOf(select).filter((call) => !isGroupKey(call));
  if (!aggregates.some(aggregatesLocf) || select.groupByRows !== undefined) return undefined;
  // With only integrals, the series of WHERE hold without `locf`.
  if (aggregates.every((call) => call.function === "integral" && aggregatesLocf(call))) return undefined;
  const filters = pointFiltersOf(bindClauses(select, run.options));
  const name = filters[0]?.text;
  // A mean at the points of a measurement is close to the mean over time, but one at the changes of a state is not.
  const testsState = filters.some((path) => isComparedAsState(select, path));
  const needsTime = (call: Call): boolean =>
    aggregatesLocfOverTime(call) || (testsState && call.function === "avg" && aggregatesLocf(call));
  const overTime = aggregates.find(needsTime);
  if (name === undefined || overTime === undefined) return undefined;
  const cause = `${overTime.typed} of locf sees only the times at which ${name} has a point. To include the time between them`;
  // A condition that holds would let the other aggregates count more points.
  if (!aggregates.every(needsTime)) return `${cause}, compute it in a query of its own, with locf(${name}) in WHERE`;
  return probes
    .suggestValid(select, filters.map(withLocf))
    .then((text) => `${cause}, ${text === undefined ? `write locf(${name}) in WHERE` : `write: ${text}`}`);
}

function pointSeriesIn(expression: Expression | undefined): readonly PathText[] {
  return seriesIn(expression && withHeldSeries(expression)).filter(
    ({ holding, isTag }) => holding === undefined && isTag !== true,
  );
}

/** The time range that a statement and its subqueries cover. */
function rangeOf({ where, groupBy, subquery }: SelectStatement, now: bigint): TimeRange {
  const windows =
    groupBy === undefined ? ALL_TIMES : { from: fixTime(groupBy.start, now), to: fixTime(groupBy.end, now) };
  const input = subquery === undefined ? ALL_TIMES : rangeOf(subquery.select, now);
  return intersectRanges(intersectRanges(timeRangeOf(where, now), windows), input);
}

/** Builds a query for some expressions over the input of a statement. */
function probeOf(
  select: SelectStatement,
  expressions: readonly Expression[],
  where: Expression | undefined,
): SelectStatement {
  const { subquery } = select;
  const alignByDevice =
    subquery?.select.alignByDevice ??
    [...expressions, where]
      .flatMap(seriesIn)
      .every(({ text, isReference }) => isReference ?? splitLastNode(text).parent === "");
  return {
    ...sampleOf({ ...select, alignByDevice }, expressions, where),
    ...(subquery && { subquery }),
  };
}

/** For values that hold until the end of the statement, although their device has sent nothing for a long time. */
export function hintOnStoppedDevice(checked: CheckedSelect): Promise<string | undefined> | undefined {
  const { run, select, plan } = checked;
  const { now, precision, isStored } = run.options;
  // A stored statement does not choose its range.
  if (isStored === true || select.subquery !== undefined || !holdsValues(select)) return undefined;
  const { from, to } = rangeOf(select, now);
  const silence = ticksOf(MIN_SILENCE_MS, precision);
  // Without any range, values hold until the last point of all devices. A plan of several queries does not show it.
  const timeline = plan.source.held ?? plan.steps.find((step) => step.kind === "hold")?.timeline;
  const isOpen = from === MIN_TIME && to === MAX_TIME;
  const end = isOpen ? timeline?.now : now;
  if (end === undefined || (isOpen && isOneDevice(outlineOf(select)))) return undefined;
  // Windows without a lower bound start at the first point, which the plan already knows.
  const start = later(from, coveredRange(plan.source).from);
  // A range that ends with `today()` counts nearly all of the silence.
  if (to < end - silence || earlier(end, to) - start <= silence) return undefined;
  const calls = growingAggregatesOf(select, from);
  return calls.length === 0 ? undefined : probeStoppedDevices(checked, calls, { from: end - silence, to: end - 1n });
}

/** Returns the aggregates whose result changes for as long as the last value holds. */
function growingAggregatesOf(select: SelectStatement, start: bigint): readonly Call[] {
  const { groupByRows } = select;
  if (groupByRows?.windows.kind === "episode")
    return [callOf(groupByRows.windows.isCondition ? "duration_if" : "duration", (groupByRows.decider as Call).inputs)];
  return aggregatesOf(select).filter((call) => {
    if (call.function === "rate") return start !== MIN_TIME;
    if (groupByRows !== undefined || call.parameters?.has("maxAge") === true) return false;
    const isWeighted = ["integral", "avg"].includes(call.function) && aggregatesLocf(call);
    return isWeighted || entryOf(call.function).reads === "intervals";
  });
}

/** The silence affects no result if the machine was off, or if its value has expired. */
async function probeStoppedDevices(
  checked: CheckedSelect,
  calls: readonly Call[],
  silence: TimeRange,
): Promise<string | undefined> {
  const { run, select, probes } = checked;
  const stopped = await findStoppedDevices(checked, silence.from);
  if (stopped.size === 0) return undefined;
  const from = Array.from(stopped.keys(), columnNamed).flatMap(seriesIn);
  const probe = sampleOf({ ...select, from, alignByDevice: true }, calls, withinRange(select.where, silence));
  let device: string | undefined;
  await probes.some(probe, (batch, columns) => {
    const countsSilence = (row: number): boolean =>
      columns.some(({ aggregate = "" }, at) => {
        const value = valueAt(columnAt(batch, at), row);
        return typeof value === "number" && (value !== 0 || ["time_weighted_avg", "rate"].includes(aggregate));
      });
    device = batch.partitions.find((_, at) => countsSilence(startOf(batch, at)));
    return device !== undefined;
  });
  const last = device === undefined ? undefined : stopped.get(device);
  if (last === undefined) return undefined;
  const time = formatTimestamp(last, run.options.precision, run.options.zone);
  return `the last point of ${device} is at ${time}, but its values still hold. If the device has stopped, set a maximum age longer than the time between its points, as in locf(x, 1h), or add to WHERE: time < ${time}`;
}

/** Returns the first few devices none of whose series has a point from this time on, with the time of their last. */
async function findStoppedDevices({ select, probes }: CheckedSelect, since: bigint): Promise<Map<string, bigint>> {
  const lastTimes = sampleOf({ ...select, alignByDevice: true }, [callOf("max_time", [columnNamed("*")])], undefined);
  const stopped = new Map<string, bigint>();
  await probes.some({ ...lastTimes, alignByTags: { keys: [PATH_TAG] } }, (batch) => {
    for (const [at, partition] of batch.partitions.entries()) {
      const times = batch.columns.map((column) => valueAt(column, startOf(batch, at)));
      const last = times.filter((time) => typeof time === "bigint").reduce(later, MIN_TIME);
      if (last < since) stopped.set(valuesOfSet(partition)[0] ?? "", last);
      if (stopped.size === MAX_PROBED_DEVICES) return true;
    }
    return false;
  });
  return stopped;
}

/** For an outer query that expects the series of its subquery to hold. */
export function hintOnSubqueryColumns(checked: CheckedSelect): Promise<string | undefined> | undefined {
  const inner = checked.select.subquery?.select;
  if (inner === undefined || inner.last || inner.fill.length > 0 || aggregatesOf(inner).length > 0) return undefined;
  return hintOnNullColumn(checked).then((hint) => hint ?? hintOnCutLookBack(checked, inner));
}

/** For a key or a condition that is null in rows where an item has a value, although it had one earlier. */
async function hintOnNullColumn({ select, probes }: CheckedSelect): Promise<string | undefined> {
  const aggregates = aggregatesOf(select);
  if (hasEpisodes(select) || aggregates.some(isHeldAggregate)) return undefined;
  const keys = aggregates.filter((call) => isGroupKey(call) && call.typed === "GROUP BY");
  const values = select.items.map(({ expression }) => expression).filter((item) => !isGroupKey(item));
  const isIntegral =
    aggregates.length > 0 && aggregates.every((call) => call.function === "integral" && aggregatesLocf(call));
  const filter = select.where === undefined || isIntegral || usesGaps(select.where) ? [] : [select.where];
  const tested = [...keys, ...filter].flatMap(pointSeriesIn).filter(isSingleName);
  const subjects = namesOf(values.flatMap(seriesIn).filter(isSingleName));
  const subject = subjects.find((name) => !tested.some(({ text }) => text === name)) ?? subjects[0];
  if (subject === undefined) return undefined;
  for (const name of namesOf(tested).filter((one) => one !== subject)) {
    const column = columnNamed(name);
    const sample = probeOf(select, [columnNamed(subject), column, callOf("locf", [column])], undefined);
    const lacksValue = await probes.some(sample, (batch, columns) => {
      const has = (item: number, row: number): boolean =>
        columns.some((one, at) => one.item === item && isPresent(columnAt(batch, at), row));
      return rowNumbers(0, batch.rows).some((row) => has(0, row) && !has(1, row) && has(2, row));
    });
    if (lacksValue)
      return `a subquery's columns do not hold, so ${name} is null in rows of ${subject}. If it is a state, select it with locf in the subquery, as in: locf(${sourceOf(select, name) ?? "x"}) AS ${splitLastNode(name).name}`;
  }
  return undefined;
}

/** Returns the series that a column of the subquery shows, or undefined if the column is computed. */
function sourceOf({ subquery }: SelectStatement, name: string): string | undefined {
  for (const { expression, alias } of subquery?.select.items ?? []) {
    const input = expression.kind === "call" && expression.function === "locf" ? expression.inputs[0] : expression;
    if (input?.kind !== "series") continue;
    if ((alias ?? input.path.text) === name) return input.path.text;
    if (input.path.text === "*") return name;
  }
  return undefined;
}

/** For held values that start as null, because the subquery's range hides the point before it. */
async function hintOnCutLookBack(
  { run, select, probes }: CheckedSelect,
  inner: SelectStatement,
): Promise<string | undefined> {
  const { now, precision, zone } = run.options;
  const { from } = timeRangeOf(inner.where, now);
  if (run.options.isStored === true) return undefined;
  if (from === MIN_TIME || !holdsValues(select)) return undefined;
  const start = rangeOf(select, now).from;
  const holding = expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => call.function === "locf" || isHeldAggregate(call) || (isGroupKey(call) && hasEpisodes(select)));
  for (const name of namesOf(holding.flatMap(measurementsIn))) {
    const source = sourceOf(select, name);
    if (source === undefined) continue;
    const series = columnNamed(source);
    // A step that ends at the start of the range counts, so a counter needs an earlier point.
    const isCounter = holding.some(
      (call) => (call.function === "increase" || call.function === "rate") && namesOf(seriesIn(call)).includes(name),
    );
    const time = isCounter ? start - 1n : start;
    const latest = callOf("locf", [series]);
    const visible = { ...latest, parameters: new Map([["maxAge", String(time - from + 1n)]]) };
    const hasValue = callOf("not", [callOf("is null", [latest])]);
    const isHidden = time < from ? hasValue : callOf("and", [hasValue, callOf("is null", [visible])]);
    const probe = probeOf(inner, [latest], withinRange(isHidden, { from: time, to: time }));
    if (await probes.some(probe, ({ rows }) => rows > 0))
      return `${name} has no value until its first row in the subquery, whose range hides the point before it. Start the subquery earlier, and add to the outer WHERE: time >= ${formatTimestamp(start, precision, zone)}`;
  }
  return undefined;
}
