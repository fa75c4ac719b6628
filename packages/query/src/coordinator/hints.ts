/*
 * A hint is a note on a result that is correct, but probably answers another question than the user's. The statement must
 * have a known form, and its first rows a symptom. Only then do further queries check the cause.
 */

import { hasWildcard, knows, ticksOf } from "@ringtide/common";
import {
  type Call,
  callOf,
  callsIn,
  type Expression,
  expressionsOf,
  isAggregate,
  isGroupKey,
  isTimeName,
  PATH_TAG,
  type PathText,
  type SelectStatement,
  seriesIn,
  singleTime,
} from "@ringtide/sql";
import {
  type Column,
  type ColumnBatch,
  columnAt,
  isPresent,
  MIN_TIME,
  timeAt,
  typeName,
  valueAt,
} from "@ringtide/tsfile";
import { isHeldAggregate, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { joinsRows, operandsIn } from "../expressions/operands.ts";
import { type Plan, type RowColumn, type Rows, type RowsPlan, WHOLE } from "../model.ts";
import { partitioned, startOf } from "../partitions.ts";
import { coveredRange, filtersDevices, usesHeldValues } from "../plan/held.ts";
import { withinRange } from "../plan/range.ts";
import { sourceOfColumn } from "../series.ts";
import { valuesOfSet } from "../set-batch.ts";
import { counterCallsIn, DecreaseObserver } from "./decreases.ts";
import { type Edit, Preview, Probes, type Scope, type Suggestion, sampleOf, suggest } from "./hint-probes.ts";
import type { QueryRun } from "./reply.ts";
import { checkStatement } from "./warnings.ts";

/** How many values are searched for gaps, and how many series with gaps are then probed. */
const MAX_INSPECTED_VALUES = 4096;
const MAX_PROBED_SERIES = 3;
/** If the values differ by less than this fraction, any mean of them is close enough. */
const MIN_SPREAD = 0.1;
/** Few series are sampled less often, so even regular gaps between such windows are checked: they may be nights. */
const LONG_WINDOW_MS = 3_600_000;

/** The merges of plans that read series, rather than last points or the rows of subqueries. */
const READS_SERIES: readonly Plan["merge"]["by"][] = ["time", "device", "tag set"];

/** The parts of a statement that may mislead. */
interface Suspects {
  /** The series of WHERE that must have points at the times of another series. */
  readonly filters: readonly PathText[];
  /** The series that an item combines row by row. */
  readonly operands: readonly PathText[];
  readonly filtersAllDevices: boolean;
  readonly hasCounters: boolean;
  readonly means: readonly Call[];
  readonly fillsPrevious: boolean;
  /** The names that replicas resolve for each device, without reporting those that they do not find. */
  readonly heldNames: readonly PathText[];
}

interface Inspection {
  readonly run: QueryRun;
  readonly select: SelectStatement;
  readonly suspects: Suspects;
  readonly plan: Plan;
  readonly preview: Preview;
  readonly probes: Probes;
}

/** Runs a plan, and adds the hints of `warnings.ts` to the notes, or else at most one about the first rows. */
export function runWithHints<R extends Rows>(
  run: QueryRun,
  select: SelectStatement,
  plan: Plan,
  runPlan: (run: QueryRun, plan: RowsPlan) => Promise<R>,
): Promise<R> {
  if (run.options.sql === undefined || !run.answers.hasNotes || !knows(run.cluster, "heldValues"))
    return runPlan(run, plan);
  const isFraction = select.items.some(({ expression }) => callsIn(expression).some(isPercentileOfFraction));
  if (isFraction) run.notes.push("hint: percentile takes a percentage, so the 95th percentile is percentile(x, 95)");
  const suspects = isFraction || !READS_SERIES.includes(plan.merge.by) ? undefined : suspectsOf(select);
  if (suspects?.hasCounters === true) run.decreases = new DecreaseObserver();
  return runPlan(run, plan).then(async (rows) => {
    if (rows.foundNothing === true) return rows;
    const probes = new Probes(run, runPlan);
    const hints = await checkStatement({ run, select, probes });
    for (const hint of hints) run.notes.push(`hint: ${hint}`);
    if (suspects === undefined || hints.length > 0) {
      run.decreases?.stop();
      return rows;
    }
    const preview = new Preview(rows);
    const hint = await findHint({ run, select, suspects, plan, preview, probes });
    if (hint !== undefined) run.notes.push(`hint: ${hint}`);
    return { ...rows, batches: preview.replay() };
  });
}

const NO_SUSPECTS: Suspects = {
  filters: [],
  operands: [],
  filtersAllDevices: false,
  hasCounters: false,
  means: [],
  fillsPrevious: false,
  heldNames: [],
};

function suspectsOf(select: SelectStatement): Suspects | undefined {
  const { from, fill, groupBy, groupByClock } = select;
  const items = valueItemsOf(select);
  const tested = measurementsIn(select.where);
  const hasWindows = (groupBy ?? groupByClock) !== undefined;
  const operands = items.flatMap(combinedSeries);
  const filtersAllDevices =
    tested.length > 0 && !filtersDevices(select) && (from.length > 1 || hasWildcard(from[0]?.text ?? ""));
  const filters = measurementsIn(select.where && withHeldSeries(select.where)).filter(
    ({ text, holding }) => holding === undefined && text !== measurementsIn(items[0])[0]?.text,
  );
  if (usesHeldValues(select)) {
    // With such an aggregate, the series of WHERE hold without `locf`.
    const holdsAll = items.flatMap(callsIn).some(isHeldAggregate);
    const heldNames = [...tested, ...operands];
    return heldNames.length === 0
      ? undefined
      : { ...NO_SUSPECTS, filters: holdsAll ? [] : filters, filtersAllDevices, heldNames };
  }
  const hasCounters = items.some((item) => counterCallsIn(item).length > 0);
  // With a filter, an empty window does not show that points are missing.
  const means = hasWindows && tested.length === 0 ? expressionsOf(select).flatMap(callsIn).filter(isMean) : [];
  const fillsPrevious = tested.length === 0 && fill.some(({ method }) => method === "previous");
  if (filters.length + operands.length + means.length === 0 && !filtersAllDevices && !hasCounters && !fillsPrevious)
    return undefined;
  return { filters, operands, filtersAllDevices, hasCounters, means, fillsPrevious, heldNames: [] };
}

function valueItemsOf({ items }: SelectStatement): readonly Expression[] {
  return items.map(({ expression }) => expression).filter((item) => !isTimeName(item) && !isGroupKey(item));
}

function measurementsIn(expression: Expression | undefined): readonly PathText[] {
  return seriesIn(expression).filter(({ isTag }) => isTag !== true);
}

function combinedSeries(item: Expression): readonly PathText[] {
  const aggregates = callsIn(item).filter((call) => isAggregate(call.function));
  return (aggregates.length > 0 ? aggregates : [item])
    .map(measurementsIn)
    .flatMap((paths) => (paths.some(({ text }) => text !== paths[0]?.text) ? paths : []));
}

/** Other databases write 0.95 for the 95th percentile. */
function isPercentileOfFraction({ function: name, parameters }: Call): boolean {
  const percent = name === "percentile" ? Number(parameters?.get("percent")) : 0;
  return percent >= 0.5 && percent < 1;
}

function isMean(call: Call): boolean {
  return call.function === "avg" && call.inputs[0]?.kind === "series";
}

async function findHint(inspection: Inspection): Promise<string | undefined> {
  const { run, suspects, preview } = inspection;
  const { filters, operands, heldNames, filtersAllDevices, hasCounters } = suspects;
  // A filter empties all items, but an expression only its own.
  const needsAllEmpty = operands.length + heldNames.length === 0;
  const mayBeEmpty = !needsAllEmpty || filters.length > 0 || filtersAllDevices;
  const empty = new Set(mayBeEmpty ? preview.columns.filter(isValueColumn).map(({ item }) => item) : []);
  await preview.read((batch) => {
    // Reading the columns of raw rows would decode blocks that can reach the client as they are.
    if (needsAllEmpty && inspection.plan.answer.operation === "QUERY") empty.clear();
    const filled = itemsWithValues(inspection, empty, batch, preview.columns);
    for (const item of needsAllEmpty && filled.size > 0 ? empty : filled) empty.delete(item);
    return hasCounters || empty.size > 0;
  });
  run.decreases?.stop();
  if (preview.failure !== undefined) return undefined;
  let hint = empty.size > 0 ? await hintOnEmptyItems(inspection, empty) : undefined;
  if (hasCounters) hint ??= (await hintOnMixedCounters(inspection)) ?? hintOnReset(inspection);
  if (suspects.fillsPrevious) hint ??= await hintOnFill(inspection);
  if (suspects.means.length > 0) hint ??= await hintOnMean(inspection);
  return hint;
}

function isValueColumn(column: RowColumn): boolean {
  return column.item !== WHOLE && sourceOfColumn(column) !== undefined;
}

/** Returns those of the items that have a value in the batch. A count or duration of 0 is no value. */
function itemsWithValues(
  { plan, suspects }: Inspection,
  items: ReadonlySet<number>,
  batch: ColumnBatch,
  columns: readonly RowColumn[],
): ReadonlySet<number> {
  const isRaw = plan.answer.operation === "QUERY";
  const found = new Set<number>();
  for (const [at, { item, aggregate }] of columns.entries()) {
    const ignoresZero = aggregate === "sum" || suspects.heldNames.length > 0;
    for (let row = 0; row < batch.rows && items.has(item) && !found.has(item); row++) {
      const value = valueAt(columnAt(batch, at), row);
      if (value !== null && (isRaw || !(value === 0n || (value === 0 && ignoresZero)))) found.add(item);
    }
  }
  return found;
}

/** Suggests ALIGN BY DEVICE, `locf` or both, if the statement then has the values that it lacks now. */
async function hintOnEmptyItems(inspection: Inspection, empty: ReadonlySet<number>): Promise<string | undefined> {
  const { run, select, suspects, preview, probes } = inspection;
  const { filters, operands, filtersAllDevices, heldNames } = suspects;
  // ALIGN BY DEVICE reports only the selected names that no device has. With ALL AS, missing series are expected.
  const checksFilters = select.alignByDevice && inspection.plan.source.pathTags?.rowMarker === undefined;
  const unreported = checksFilters ? [...heldNames, ...filters] : heldNames;
  const unsure = run.notes.length > 0 ? [] : namesOf(unreported).filter((name) => !name.startsWith("root."));
  if (unsure.length > 0 && (await probes.noteUnknown(namesOf(select.from), unsure))) return undefined;
  if (select.offset > 0) return undefined;
  const hasValues = (suggestion: Suggestion): Promise<boolean> =>
    probes.some(suggestion.select, (batch, columns) => itemsWithValues(inspection, empty, batch, columns).size > 0);
  const clause = filtersAllDevices ? "ALIGN BY DEVICE" : "";
  const aligned = preview.isComplete ? suggest(run, select, [], clause) : undefined;
  if (aligned !== undefined && (await hasValues(aligned)))
    return `WHERE must be true for all devices at the same time. To test each device separately, write: ${aligned.text}`;
  const held = suggest(run, select, [...filters, ...operands].map(withLocf), clause);
  if (held === undefined) return undefined;
  // The suggestion may read the whole range, so a sample first rules out series that are written together.
  const names = namesOf([
    ...(operands.length > 0 ? operands : valueItemsOf(select).flatMap(measurementsIn)),
    ...filters,
  ]);
  const sample = sampleOf(
    { ...select, alignByDevice: filtersDevices(held.select) },
    names.map(seriesNamed),
    timeConditionOf(inspection),
  );
  const hasNulls = await probes.some(sample, ({ rows, columns }) =>
    columns.some((column) => presentRows(column, 0, rows).length < rows),
  );
  if (!hasNulls || !(await hasValues(held))) return undefined;
  return `${names.join(" and ")} have points at different times. To use the latest value at each time, write: ${held.text}`;
}

async function hintOnMixedCounters(inspection: Inspection): Promise<string | undefined> {
  const { run, select, probes } = inspection;
  const call = run.decreases?.changes.find((one) => one.decreases > 0 && one.call.inputs[0]?.kind === "series")?.call;
  if (call === undefined || select.alignByTags === undefined) return undefined;
  const counts = sampleOf(select, [callOf("count", call.inputs)], timeConditionOf(inspection));
  const alignByTags = { keys: [...select.alignByTags.keys, PATH_TAG] };
  let previous: string | undefined;
  const sharesSet = (partition: string): boolean => {
    const set = JSON.stringify(valuesOfSet(partition).slice(0, -1));
    if (set === previous) return true;
    previous = set;
    return false;
  };
  if (!(await probes.some({ ...counts, alignByTags }, ({ partitions }) => partitions.some(sharesSet))))
    return undefined;
  return `${call.function} subtracts points of different devices that share a tag set. ${adviceOnCounter(inspection, call)}`;
}

function hintOnReset(inspection: Inspection): string | undefined {
  for (const { call, column, increases, decreases, resets, firstReset } of inspection.run.decreases?.changes ?? []) {
    // A signal that falls gradually, or as often as it rises, is no counter.
    if (firstReset === undefined || decreases > resets || increases <= resets + 1) continue;
    if (call.parameters?.get("ignoreDecreases") !== undefined) continue;
    const { partition, from, to } = firstReset;
    const series = `${inspection.select.alignByDevice ? `${partition}.` : ""}${sourceOfColumn(column)}`;
    return `${series} falls from ${rounded(from)} to ${rounded(to)}, which ${call.function} counts as growth. ${adviceOnCounter(inspection, call)}`;
  }
  return undefined;
}

function adviceOnCounter({ run, select }: Inspection, suspect: Call): string {
  const edits = expressionsOf(select)
    .flatMap(callsIn)
    .flatMap((call) => {
      const [inner] = call.inputs;
      if (inner?.kind !== "call" || inner.inputs[0]?.kind !== "series") return [];
      const isTotal = call.function === "sum" && inner.function === "non_negative_difference";
      const isPerWindow =
        call.function === "non_negative_difference" && ["last_value", "max_value"].includes(inner.function);
      return isTotal || isPerWindow ? replaced(call, "increase") : [];
    });
  const text = suggest(run, select, edits)?.text;
  if (text !== undefined) return `For the growth of a counter, write: ${text}`;
  const name = seriesIn(suspect)[0]?.text;
  return `For the growth of a counter, use increase(${name}) or rate(${name}) with GROUP BY time()`;
}

async function hintOnFill(inspection: Inspection): Promise<string | undefined> {
  const { run, select, suspects, plan, probes } = inspection;
  const { from } = plan.source.range;
  if (
    from === MIN_TIME ||
    singleTime(select.where) !== undefined ||
    select.items.some(({ expression }) => joinsRows(expression))
  )
    return undefined;
  // Such a rule leaves nulls only before the first value.
  const isFilled = ({ type }: RowColumn): boolean => {
    const rule =
      select.fill.find((item) => item.type === typeName(type)) ?? select.fill.find((item) => item.type === "ALL");
    return rule?.method === "previous" && rule.before === undefined;
  };
  for (const { scope, name } of seriesWithNulls(inspection, isFilled)) {
    const earlier = sampleOf(
      scope,
      [callOf("locf", [seriesNamed(name)])],
      withinRange(undefined, { from: from - 1n, to: from - 1n }),
    );
    if (!(await probes.some(earlier, ({ rows }) => rows > 0))) continue;
    const operands = valueItemsOf(select).flatMap(operandsIn);
    const edits = operands.every(({ kind }) => kind === "series")
      ? operands.flatMap(measurementsIn).map(withLocf)
      : suspects.means.flatMap((call) => replaced(call, "time_weighted_avg"));
    const text = edits.length < operands.length ? undefined : suggest(run, select, edits)?.text;
    const otherwise =
      select.alignByTags === undefined
        ? "move the range from WHERE to GROUP BY ([start, end), interval)"
        : `use time_weighted_avg(${name})`;
    return `${name} has a value before the time range, which FILL does not read. To start with it, ${text === undefined ? otherwise : `write: ${text}`}`;
  }
  return undefined;
}

async function hintOnMean(inspection: Inspection): Promise<string | undefined> {
  const { run, select, suspects, probes } = inspection;
  const windowTicks = (select.groupBy ?? select.groupByClock)?.interval.ticks ?? 0n;
  const hasLongWindows = windowTicks >= ticksOf(LONG_WINDOW_MS, run.options.precision);
  for (const { scope, name } of seriesWithNulls(
    inspection,
    (_, rows) => hasGaps(rows, hasLongWindows),
    suspects.fillsPrevious,
  )) {
    const calls = suspects.means.filter((call) =>
      [name, "*"].includes(splitLastNode(seriesIn(call)[0]?.text ?? "").name),
    );
    const suggestion = suggest(
      run,
      select,
      calls.flatMap((call) => replaced(call, "time_weighted_avg")),
    );
    if (suggestion === undefined) continue;
    const times: bigint[] = [];
    const values: number[] = [];
    let device: string | undefined;
    await probes.some(sampleOf(scope, [seriesNamed(name)], timeConditionOf(inspection)), (batch) => {
      device ??= batch.partitions[0];
      for (let row = 0; batch.partitions[0] === device && row < (batch.ends[0] as number); row++) {
        times.push(timeAt(batch.times, row));
        values.push(Number(valueAt(columnAt(batch, 0), row)));
      }
      return batch.partitions.at(-1) !== device;
    });
    if (needsWeights(times, values))
      return `${device}.${name} has points at irregular times, and avg gives each the same weight. If a value holds until the next one, write: ${suggestion.text}`;
  }
  return undefined;
}

/** False for a series that starts late or ends early, and for windows that are shorter than a regular interval. */
function hasGaps(rows: readonly number[], hasLongWindows: boolean): boolean {
  const gaps = rows.slice(1).map((row, at) => row - (rows[at] as number));
  const longest = Math.max(...gaps);
  return longest > 1 && (hasLongWindows || gaps.filter((gap) => gap > 1).length < 4 || longest - Math.min(...gaps) > 1);
}

/** True if the points are irregular, not just interrupted, and their values differ enough for weights to matter. */
function needsWeights(times: readonly bigint[], values: readonly number[]): boolean {
  const intervals = times.slice(1).map((time, at) => Number(time - (times[at] as bigint)));
  const median = intervals.toSorted((a, b) => a - b)[intervals.length >>> 1] ?? 0;
  const irregular = intervals.filter((interval) => Math.abs(interval - median) > median / 4);
  const spread = Math.max(...values) - Math.min(...values);
  return irregular.length > intervals.length / 3 && spread > MIN_SPREAD * Math.max(...values.map(Math.abs));
}

interface ScopedSeries {
  readonly scope: Scope;
  readonly name: string;
}

/**
 * Returns a few series that have nulls in the first batch. `accepts` gets the rows that have a value. With
 * `skipsRepeats`, a repeated value counts as a null that FILL has replaced.
 */
function seriesWithNulls(
  { select, plan, preview }: Inspection,
  accepts: (column: RowColumn, rows: readonly number[]) => boolean,
  skipsRepeats = false,
): readonly ScopedSeries[] {
  const [first] = preview.batches;
  // These results do not show which series a value comes from.
  if (
    first === undefined ||
    (!plan.answer.timesOrdered && plan.partitionKey === undefined) ||
    (select.groupByLevels ?? select.groupByTags) !== undefined
  )
    return [];
  const batch = partitioned(first);
  const found: ScopedSeries[] = [];
  let remaining = MAX_INSPECTED_VALUES;
  for (const [position, column] of preview.columns.entries()) {
    const values = columnAt(batch, position);
    if (values.present === undefined && !skipsRepeats) continue;
    if (!isValueColumn(column) || (column.operands?.length ?? 1) > 1) continue;
    for (const [at, partition] of batch.partitions.entries()) {
      if (remaining === 0 || found.length === MAX_PROBED_SERIES) return found;
      const start = startOf(batch, at);
      const count = Math.min((batch.ends[at] as number) - start, remaining);
      const rows = presentRows(values, start, start + count).filter(
        (row) => !skipsRepeats || row === start || valueAt(values, row) !== valueAt(values, row - 1),
      );
      remaining -= count;
      if (rows.length < count && accepts(column, rows)) found.push(seriesOf(select, column, partition));
    }
  }
  return found;
}

function seriesOf(
  { from, tagCondition, alignByDevice, alignByTags }: SelectStatement,
  column: RowColumn,
  partition: string,
): ScopedSeries {
  const { parent, name } = splitLastNode(sourceOfColumn(column) ?? "");
  if (alignByTags === undefined)
    return { name, scope: { from: [pathOf(alignByDevice ? partition : parent.slice(0, -1))], alignByDevice: true } };
  let condition = tagCondition;
  for (const [at, key] of alignByTags.keys.entries()) {
    const value = { kind: "text", value: valuesOfSet(partition)[at] ?? "" } as const;
    const test = callOf("=", [
      { kind: "series", path: { ...pathOf(key), isTag: true } },
      { kind: "constant", value },
    ]);
    condition = condition === undefined ? test : callOf("and", [condition, test]);
  }
  return { name, scope: { from, alignByDevice: true, ...(condition && { tagCondition: condition }) } };
}

function timeConditionOf({ select, plan: { source } }: Inspection): Expression {
  // If no row passes WHERE, GROUP BY time() may have only a placeholder window.
  return withinRange(undefined, select.groupBy === undefined ? source.range : coveredRange(source));
}

function presentRows(column: Column, from: number, to: number): readonly number[] {
  const rows: number[] = [];
  for (let row = from; row < to; row++) if (isPresent(column, row)) rows.push(row);
  return rows;
}

function withLocf({ place }: PathText): Edit {
  return { place, name: "locf", argument: place };
}

/** Replaces a call with another function of its series. */
function replaced(call: Call, name: string): readonly Edit[] {
  const [series] = seriesIn(call);
  return call.place === undefined || series === undefined ? [] : [{ place: call.place, name, argument: series.place }];
}

function namesOf(paths: readonly PathText[]): readonly string[] {
  return [...new Set(paths.map(({ text }) => text))];
}

function pathOf(text: string): PathText {
  return { text, place: { offset: 0, length: 0 } };
}

function seriesNamed(name: string): Expression {
  return { kind: "series", path: pathOf(name) };
}

/** Hides the digits that a FLOAT gains as a double. */
function rounded(value: number): number {
  return Number.isInteger(value) ? value : Number(value.toPrecision(7));
}
