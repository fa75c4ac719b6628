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
  type PathText,
  type SelectStatement,
  seriesIn,
  singleTime,
} from "@ringtide/sql";
import { columnAt, isPresent, MAX_TIME, MIN_TIME, rowNumbers, valueAt } from "@ringtide/tsfile";
import { bindClauses, holdsValues } from "../bind/clauses.ts";
import { measurementsIn, namesOf } from "../bind/names.ts";
import { isHeldAggregate, isSingleName, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { usesGaps } from "../expressions/operands.ts";
import { coveredRange, HeldPlanner } from "../plan/held.ts";
import { aggregatesOf, callsOf, columnNamed } from "../plan/outer-query.ts";
import { timeRangeOf, withinRange } from "../plan/range.ts";
import { ALL_TIMES, earlier, hullOf, intersectRanges, later, NO_TIMES } from "../ranges.ts";
import { type CheckedSelect, type Edit, sampleOf, withLocf } from "./hint-probes.ts";

const DAY_MS = 86_400_000;
/** A device has stopped if it has been silent this long, and for longer than its history or this many mean intervals. */
const MIN_SILENCE_MS = 7 * DAY_MS;
const SILENT_INTERVALS = 20n;
/** Empty windows are harmless in the ranges of dashboards, so those are spared the further query. */
const MIN_WINDOWED_RANGE_MS = 400 * DAY_MS;
const MAX_PROBED_DEVICES = 3;

/** For an aggregate of `locf` whose result depends on the rows that the query happens to have. */
export function hintOnLocfOfRows(checked: CheckedSelect): Promise<string | undefined> | undefined {
  const { select } = checked;
  const calls = aggregatesOf(select)
    .filter(aggregatesLocf)
    .filter((call) => call.function !== "count_if");
  if (calls.length === 0 || singleTime(select.where) !== undefined) return undefined;
  return adviceOnLocf(checked, calls);
}

async function adviceOnLocf(
  { run, select, probes }: CheckedSelect,
  calls: readonly Call[],
): Promise<string | undefined> {
  // The keys of value groups hold in WHERE too, unless they are columns of a subquery.
  const keys = select.subquery === undefined ? namesOf(aggregatesOf(select).filter(isGroupKey).flatMap(seriesIn)) : [];
  const tested = pointSeriesIn(select.where).find(({ text }) => !keys.includes(text));
  const ofRows = calls.find((call) => !aggregatesLocfOverTime(call));
  // A condition on points chooses the rows itself.
  if (ofRows !== undefined && tested === undefined) {
    const cause = `${ofRows.typed} of locf counts a value once for each row, so it changes with the other series that the statement reads`;
    if (select.groupByRows !== undefined && !hasEpisodes(select))
      return `${cause}. To use only its own points, omit locf`;
    if (ofRows.function !== "avg")
      return `${cause}. Omit locf to use only its own points, or weight by time with time_weighted_avg, integral or duration`;
    const edits = calls
      .filter((call) => call.function === "avg")
      .flatMap((call) => weightedMean(call, run.options.sql));
    const text = await probes.suggestValid(select, edits);
    return `${cause}. For the mean over time, ${text === undefined ? "use time_weighted_avg" : `write: ${text}`}`;
  }
  const overTime = calls.find(aggregatesLocfOverTime);
  // The planner of held values gets neither of these clauses as they are written, and might refuse them.
  const { groupByTags: _, ...ungrouped } = select;
  const hasShift = callsOf(select).some((call) => call.function === "time_shift");
  if (overTime === undefined || select.groupByRows !== undefined || hasShift) return undefined;
  if (HeldPlanner.of(bindClauses(ungrouped, run.options), run.options)?.rules.hasIntervals === true) return undefined;
  if (tested === undefined)
    return `${overTime.typed} of locf misses the value from before a window, because another part of the statement needs rows with points: compute it in a query of its own`;
  const cause = `${overTime.typed} of locf sees only the times at which ${tested.text} has a point. To include the time between them`;
  // A condition that holds would let the other aggregates count more points.
  if (aggregatesOf(select).some((call) => !isGroupKey(call) && !aggregatesLocfOverTime(call)))
    return `${cause}, compute it in a query of its own, with locf(${tested.text}) in WHERE`;
  const text = await probes.suggestValid(select, pointSeriesIn(select.where).map(withLocf));
  return `${cause}, ${text === undefined ? `write locf(${tested.text}) in WHERE` : `write: ${text}`}`;
}

function weightedMean({ place }: Call, sql = ""): readonly Edit[] {
  if (place === undefined) return [];
  const offset = sql.indexOf("(", place.offset) + 1;
  return [{ place, name: "time_weighted_avg", argument: { offset, length: place.offset + place.length - 1 - offset } }];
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

/** For durations and windows that continue until now, although their series ended long ago. */
export function hintOnEndedHistory(checked: CheckedSelect): Promise<string | undefined> | undefined {
  const { run, select } = checked;
  if (select.groupByClock === undefined && !holdsValues(select)) return undefined;
  const { now, precision } = run.options;
  // A stored statement does not choose its range.
  if (run.options.isStored === true) return undefined;
  const range = rangeOf(select, now);
  // A range that ends with `today()` counts nearly as much of the silence.
  if (range.to < now - ticksOf(MIN_SILENCE_MS, precision) || run.notes.some(({ kind }) => kind === "windowsEndEarly"))
    return undefined;
  const calls = growingAggregatesOf(select, range);
  const hasOpenWindows =
    select.groupByClock !== undefined &&
    range.to === MAX_TIME &&
    (select.limit === undefined || select.descending) &&
    select.subquery?.select.groupByClock === undefined;
  if (calls.length === 0 && !hasOpenWindows) return undefined;
  // Windows without a lower bound start at the first point, which the plan already knows.
  const from = later(range.from, coveredRange(checked.plan.source).from);
  if (earlier(now, range.to) - from <= ticksOf(calls.length > 0 ? MIN_SILENCE_MS : MIN_WINDOWED_RANGE_MS, precision))
    return undefined;
  return probeEndedHistory(checked, range, calls, hasOpenWindows);
}

/** Returns the aggregates whose result changes for as long as the last value holds. */
function growingAggregatesOf(select: SelectStatement, range: TimeRange): readonly Call[] {
  const { groupByRows } = select;
  if (groupByRows?.windows.kind === "episode")
    return [callOf(groupByRows.windows.isCondition ? "duration_if" : "duration", (groupByRows.decider as Call).inputs)];
  return aggregatesOf(select).filter((call) => {
    if (call.function === "rate") return range.from !== MIN_TIME;
    if (groupByRows !== undefined || call.parameters?.has("maxAge") === true) return false;
    return entryOf(call.function).reads === "intervals" || (call.function === "integral" && aggregatesLocf(call));
  });
}

async function probeEndedHistory(
  checked: CheckedSelect,
  range: TimeRange,
  calls: readonly Call[],
  hasOpenWindows: boolean,
): Promise<string | undefined> {
  const { now, precision, zone } = checked.run.options;
  const { stopped, absent, lastOfAll } = await findStoppedDevices(checked, { ...range, to: later(range.to, now) });
  const bound =
    lastOfAll === undefined ? undefined : `add to WHERE: time <= ${formatTimestamp(lastOfAll, precision, zone)}`;
  for (const one of calls.length === 0 ? [] : [...stopped, ...(await findStoppedBefore(checked, absent, range))]) {
    if (!(await countsSilence(checked, calls, one))) continue;
    const cause = `the last point${one.device === undefined ? "" : ` of ${one.device}`} is at ${formatTimestamp(one.last, precision, zone)}, but its value holds until now`;
    return bound === undefined || (lastOfAll ?? 0n) - one.last > ticksOf(MIN_SILENCE_MS, precision)
      ? `${cause}. If the sensor has stopped, set a maximum age longer than the time between its points, as in locf(x, 1h)`
      : `${cause}. To end with the data, ${bound}`;
  }
  if (!hasOpenWindows || bound === undefined) return undefined;
  return `the windows continue until now, long after the last point. To end with the data, ${bound}`;
}

interface StoppedDevice {
  /** Undefined if the series of all devices were examined together. */
  readonly device: string | undefined;
  readonly last: bigint;
  readonly points: bigint;
}

interface StoppedDevices {
  /** Those that stopped first. */
  readonly stopped: readonly StoppedDevice[];
  /** The first devices without a point in the range. */
  readonly absent: readonly string[];
  /** Undefined unless all devices have stopped. */
  readonly lastOfAll: bigint | undefined;
}

/** Examines the history of devices without points in the range. A few old points are a setting, which is meant to hold. */
async function findStoppedBefore(
  checked: CheckedSelect,
  devices: readonly string[],
  range: TimeRange,
): Promise<readonly StoppedDevice[]> {
  if (devices.length === 0 || range.from === MIN_TIME) return [];
  const select = { ...checked.select, from: devices.map(columnNamed).flatMap(seriesIn) };
  const { stopped } = await findStoppedDevices({ ...checked, select }, { from: MIN_TIME, to: range.from });
  return stopped.filter(({ points }) => points > SILENT_INTERVALS);
}

async function findStoppedDevices({ run, select, probes }: CheckedSelect, range: TimeRange): Promise<StoppedDevices> {
  const { now, precision } = run.options;
  // Other clauses may name aliases. A full path belongs to another device, which may still be running.
  const paths = [...aggregatesOf(select), select.where].flatMap(measurementsIn);
  const items = namesOf(paths)
    .filter((name) => !name.startsWith("root."))
    .flatMap((name) =>
      (["min_time", "max_time", "count"] as const).map((aggregate) => callOf(aggregate, [columnNamed(name)])),
    );
  const probe = { ...probeOf(select, items, withinRange(undefined, range)), limit: undefined };
  let stopped: readonly StoppedDevice[] = [];
  const absent: string[] = [];
  let last = MIN_TIME;
  let hasLiveDevice = false;
  const isComplete = await probes.forEach(probe, (batch, columns) => {
    const deviceAt = (row: number): string | undefined =>
      probe.alignByDevice && select.subquery === undefined
        ? batch.partitions[batch.ends.findIndex((end) => end > row)]
        : undefined;
    for (let row = 0; row < batch.rows; row++) {
      let times = NO_TIMES;
      let count = 0n;
      for (const [at, { item }] of columns.entries()) {
        const value = valueAt(columnAt(batch, at), row);
        if (typeof value !== "bigint") continue;
        if (items[item]?.function === "count") count = later(count, value);
        else times = hullOf(times, { from: value, to: value });
      }
      if (count === 0n) {
        const device = absent.length < MAX_PROBED_DEVICES ? deviceAt(row) : undefined;
        if (device !== undefined) absent.push(device);
        continue;
      }
      const history = times.to - times.from;
      const usualSilence = earlier(history, (SILENT_INTERVALS * history) / count);
      last = later(last, times.to);
      if (now - times.to <= later(usualSilence, ticksOf(MIN_SILENCE_MS, precision))) {
        hasLiveDevice = true;
        continue;
      }
      stopped = [...stopped, { device: deviceAt(row), last: times.to, points: count }]
        .sort((a, b) => Number(a.last - b.last))
        .slice(0, MAX_PROBED_DEVICES);
    }
  });
  return { stopped, absent, lastOfAll: isComplete && !hasLiveDevice && stopped.length > 0 ? last : undefined };
}

/** True if the later half of the silence affects a result. It does not if the machine was off, or its value has expired. */
function countsSilence(
  { run, select, probes }: CheckedSelect,
  calls: readonly Call[],
  { device, last }: StoppedDevice,
): Promise<boolean> {
  const { now } = run.options;
  const from = device === undefined ? select.from : seriesIn(columnNamed(device));
  const probe = probeOf({ ...select, from }, calls, withinRange(select.where, { from: (last + now) / 2n, to: now }));
  return probes.some(probe, (batch, columns) =>
    columns.some(({ item }, at) => {
      const isMean = calls[item]?.function === "time_weighted_avg" || calls[item]?.function === "rate";
      return rowNumbers(0, batch.rows).some((row) => {
        const value = valueAt(columnAt(batch, at), row);
        return typeof value === "number" && (isMean || value !== 0);
      });
    }),
  );
}

/** For an outer query that expects the series of its subquery to hold. */
export function hintOnSubqueryColumns(checked: CheckedSelect): Promise<string | undefined> | undefined {
  const inner = checked.select.subquery?.select;
  if (inner === undefined || inner.last || inner.fill.length > 0 || aggregatesOf(inner).length > 0) return undefined;
  return hintOnNullColumn(checked).then(
    (hint) => hint ?? hintOnLocfColumn(checked, inner) ?? hintOnCutLookBack(checked, inner),
  );
}

/** For an aggregate of a column that the subquery selects with `locf`. Unlike an aggregate of `locf`, it sees only rows. */
function hintOnLocfColumn({ run, select }: CheckedSelect, inner: SelectStatement): string | undefined {
  // These statements are about certain rows.
  if (pointSeriesIn(inner.where).length + pointSeriesIn(select.where).length > 0) return undefined;
  if (select.groupByRows !== undefined || singleTime(inner.where) !== undefined) return undefined;
  const hasStart = select.groupByClock !== undefined || rangeOf(select, run.options.now).from !== MIN_TIME;
  const held = inner.items.filter(({ expression }) => expression.kind === "call" && expression.function === "locf");
  for (const { function: name, typed, inputs } of aggregatesOf(select)) {
    const column = inputs[0]?.kind === "series" ? inputs[0].path.text : undefined;
    if (column === undefined || !held.some(({ alias }) => alias === column)) continue;
    const cause = `a subquery's columns do not hold, so ${typed} sees ${column} only in its rows. To include the time between them, use`;
    if (name === "avg") return `${cause} time_weighted_avg(${column})`;
    if (name === "integral" || (hasStart && (name === "min_value" || name === "max_value")))
      return `${cause} ${typed}(locf(${column}))`;
  }
  return undefined;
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
