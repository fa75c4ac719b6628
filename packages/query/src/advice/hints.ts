/*
 * A hint is a note on a result that is correct, but probably answers another question than the user's. The statement must
 * have a known form, and its first rows a symptom. Only then do further queries check the cause.
 */

import { ticksOf } from "@ringtide/common";
import {
  type Call,
  callOf,
  callsIn,
  type Expression,
  expressionsOf,
  isGroupKey,
  isTimeName,
  mapSeries,
  NOWHERE,
  type PathText,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import { type Column, type ColumnBatch, columnAt, isPresent, timeAt, valueAt } from "@ringtide/tsfile";
import type { Binder } from "../bind/binder.ts";
import { holdsValues, outlineOf } from "../bind/clauses.ts";
import { measurementsIn, namesOf } from "../bind/names.ts";
import { runPlan } from "../coordinator/execute.ts";
import type { PlanRows } from "../coordinator/observer.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { isHeldAggregate, LATEST_VALUE, splitLastNode, withHeldSeries } from "../expressions/held.ts";
import { TAKES_NULL } from "../expressions/nulls.ts";
import { type Plan, type RowColumn, WHOLE } from "../model.ts";
import { hintNote, type Note } from "../note.ts";
import { partitioned, startOf } from "../partitions.ts";
import { isMeasurementName } from "../plan/devices.ts";
import { coveredRange, filtersDevices } from "../plan/held.ts";
import { withinRange } from "../plan/range.ts";
import { isExact, sourceOfColumn } from "../series.ts";
import { valuesOfSet } from "../set-batch.ts";
import { counterCallsIn, DecreaseObserver } from "./decreases.ts";
import { type CheckedSelect, type Edit, Preview, Probes, type Scope, sampleOf, withLocf } from "./hint-probes.ts";
import { NOTES_OBSERVER, runWithNotes } from "./observer.ts";
import { adviceOnOperands, combinationsIn, DIFFERENT_TIMES } from "./operand-advice.ts";
import { hintOnStateFilter } from "./state-filter-hint.ts";
import { checkStatement, hasStatementChecks } from "./warnings.ts";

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
  readonly decreases: DecreaseObserver | undefined;
  /** True if the plan has run `withoutLookups`. */
  readonly owesLookups: boolean;
}

/** False if `runWithHints` has nothing to check for a statement, whatever its times and tag values. */
export function mayNeedHints(select: SelectStatement): boolean {
  return suspectsOf(select) !== undefined || hasStatementChecks(select);
}

/** Runs a plan, and adds the hints of `warnings.ts` to the notes, or else at most one about the first rows. */
export function runWithHints(run: QueryRun, binder: Binder, plan: Plan): Promise<PlanRows> {
  if (run.options.sql === undefined || !run.rules.hasNotes) return runPlan(run, plan, NOTES_OBSERVER);
  const select = binder.statement;
  const suspects = READS_SERIES.includes(plan.merge.by) ? suspectsOf(select) : undefined;
  const decreases = suspects?.hasCounters === true ? new DecreaseObserver(run) : undefined;
  const lazy = suspects && withoutLookups(plan, select);
  return runPlan(run, lazy ?? plan, decreases ?? NOTES_OBSERVER).then(async (rows) => {
    const hints: Note[] = [];
    let { batches } = rows;
    if (rows.foundNothing !== true || run.options.isStored === true) {
      const checked = { run, select, probes: new Probes(run, binder, runWithNotes), plan };
      hints.push(...(await checkStatement(checked)).map(hintNote));
      if (suspects !== undefined && rows.foundNothing !== true) {
        const inspection = {
          ...checked,
          suspects,
          preview: new Preview(rows),
          decreases,
          owesLookups: lazy !== undefined,
        };
        const empty = await findEmptyItems(inspection, new Probes(run, binder, runWithNotes));
        const hint = hints.length === 0 ? await findHint(inspection, empty) : undefined;
        if (hint !== undefined) hints.push(hint);
        batches = inspection.preview.replay();
      }
    }
    decreases?.stop();
    // Hints come last, because some notes are added only if there is no other.
    run.notes.push(...hints);
    return { ...rows, batches };
  });
}

/**
 * Returns the plan without the requests for the names of WHERE, if one that no device has would leave the result empty.
 * `findEmptyItems` then looks them up only for such a result. A missing exact path is an error, so it cannot wait.
 */
function withoutLookups(plan: Plan, select: SelectStatement): Plan | undefined {
  const { unreportedNames = [] } = plan.source;
  if (unreportedNames.length === 0 || unreportedNames.some((paths) => paths.every(isExact))) return undefined;
  const calls = expressionsOf(select).flatMap(callsIn);
  const hidesNulls = calls.some((call) => call.function !== "and" && TAKES_NULL.includes(call.function));
  if (hidesNulls || select.fill.length > 0) return undefined;
  return { ...plan, source: { ...plan.source, unreportedNames: undefined } };
}

const NO_SUSPECTS: Suspects = {
  filters: [],
  operands: [],
  hasCounters: false,
  means: [],
  fillsPrevious: false,
  heldNames: [],
};

function suspectsOf(select: SelectStatement): Suspects | undefined {
  const { fill, groupBy, groupByClock } = select;
  const items = valueItemsOf(select);
  const tested = measurementsIn(select.where);
  const hasWindows = (groupBy ?? groupByClock) !== undefined;
  const operands = items.flatMap(combinationsIn).flatMap(measurementsIn);
  const filters = measurementsIn(select.where && withHeldSeries(select.where)).filter(
    ({ text, holding }) => holding === undefined && text !== measurementsIn(items[0])[0]?.text,
  );
  if (holdsValues(select)) {
    // With such an aggregate, the series of WHERE hold without `locf`.
    const holdsAll = items.flatMap(callsIn).some(isHeldAggregate);
    const heldNames = [...tested, ...operands];
    return heldNames.length === 0 ? undefined : { ...NO_SUSPECTS, filters: holdsAll ? [] : filters, heldNames };
  }
  const hasCounters = items.some((item) => counterCallsIn(item).length > 0);
  // With a filter, an empty window does not show that points are missing.
  const means = hasWindows && tested.length === 0 ? expressionsOf(select).flatMap(callsIn).filter(isMean) : [];
  const fillsPrevious = fill.some(({ method }) => method === "previous");
  if (filters.length + operands.length + means.length === 0 && !hasCounters) return undefined;
  return { filters, operands, hasCounters, means, fillsPrevious, heldNames: [] };
}

function valueItemsOf({ items }: SelectStatement): readonly Expression[] {
  return items.map(({ expression }) => expression).filter((item) => !isTimeName(item) && !isGroupKey(item));
}

function isMean(call: Call): boolean {
  return call.function === "avg" && call.inputs[0]?.kind === "series";
}

/**
 * Reads the first rows, and returns the items without values, unless a note on an unknown name explains them. That note
 * has its own `probes`, so that the checks for hints cannot use up its time.
 */
async function findEmptyItems(inspection: Inspection, probes: Probes): Promise<ReadonlySet<number>> {
  const { run, select, suspects, preview } = inspection;
  const { filters, operands, heldNames, hasCounters } = suspects;
  // A filter empties all items, but an expression only its own.
  const needsAllEmpty = operands.length + heldNames.length === 0;
  const mayBeEmpty = !needsAllEmpty || filters.length > 0;
  const empty = new Set(mayBeEmpty ? preview.columns.filter(isValueColumn).map(({ item }) => item) : []);
  await preview.read((batch) => {
    // Reading the columns of raw rows would decode blocks that can reach the client as they are.
    if (needsAllEmpty && inspection.plan.answer.operation === "QUERY") empty.clear();
    const filled = itemsWithValues(inspection, empty, batch, preview.columns);
    for (const item of needsAllEmpty && filled.size > 0 ? empty : filled) empty.delete(item);
    return hasCounters || empty.size > 0;
  });
  inspection.decreases?.stop();
  if (preview.failure !== undefined || empty.size === 0) return empty;
  // ALIGN BY DEVICE reports only the selected names that no device has. With ALL AS, missing series are expected.
  const checksFilters = select.alignByDevice && inspection.plan.source.pathTags?.rowMarker === undefined;
  const unreported = checksFilters || inspection.owesLookups ? [...heldNames, ...filters] : heldNames;
  const unsure = run.notes.length > 0 ? [] : namesOf(unreported).filter((name) => !name.startsWith("root."));
  if (unsure.length > 0 && (await probes.noteUnknown(namesOf(select.from), unsure))) empty.clear();
  return empty;
}

function optionalHint(text: string | undefined): Note | undefined {
  return text === undefined ? undefined : hintNote(text);
}

async function findHint(inspection: Inspection, empty: ReadonlySet<number>): Promise<Note | undefined> {
  const { suspects, preview } = inspection;
  if (preview.failure !== undefined) return undefined;
  const text = empty.size > 0 ? await hintOnEmptyItems(inspection, empty) : undefined;
  if (text !== undefined) return { kind: "differentTimes", level: "hint", text };
  let hint =
    empty.size === 0 ? await hintOnStateFilter(inspection, suspects.filters, timeConditionOf(inspection)) : undefined;
  if (suspects.hasCounters) hint ??= await hintOnReset(inspection);
  if (suspects.means.length > 0) hint ??= await hintOnMean(inspection);
  return optionalHint(hint);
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

/** Gives advice if the statement would have the values that it lacks now, were its series to hold. */
async function hintOnEmptyItems(inspection: Inspection, empty: ReadonlySet<number>): Promise<string | undefined> {
  const { select, suspects, probes } = inspection;
  const { filters, operands } = suspects;
  if (select.offset > 0 || filters.length + operands.length === 0) return undefined;
  const hasValuesIfHeld = (paths: readonly PathText[]): Promise<boolean> =>
    probes.some(
      withHeld(select, paths),
      (batch, columns) => itemsWithValues(inspection, empty, batch, columns).size > 0,
    );
  // A probe may read the whole range, so a sample first rules out series that are written together.
  const names = namesOf([
    ...(operands.length > 0 ? operands : valueItemsOf(select).flatMap(measurementsIn)),
    ...filters,
  ]);
  const sample = sampleOf(
    { ...select, alignByDevice: filtersDevices(outlineOf(select)) || names.every(isMeasurementName) },
    names.map(seriesNamed),
    timeConditionOf(inspection),
  );
  const hasNulls = await probes.some(sample, ({ rows, columns }) =>
    columns.some((column) => presentRows(column, 0, rows).length < rows),
  );
  if (!hasNulls) return undefined;
  const reason = `${names.join(" and ")} ${DIFFERENT_TIMES}`;
  const edits = filters.map(withLocf);
  // Operands that share their times must not hold, or they would count again at each point of the filter.
  if (filters.length > 0 && (await hasValuesIfHeld(filters))) {
    const text = await probes.suggestValid(select, edits);
    return `${reason}. To test the latest value at each time, ${text === undefined ? "use locf in WHERE" : `write: ${text}`}`;
  }
  if (operands.length === 0 || !(await hasValuesIfHeld([...filters, ...operands]))) return undefined;
  return `${reason}. ${await adviceOnOperands(inspection, edits)}`;
}

/** Changes the tree instead of the text, which lacks the time range of a dashboard, an alert or a continuous query. */
function withHeld(select: SelectStatement, paths: readonly PathText[]): SelectStatement {
  const offsets = new Set(paths.map(({ place }) => place.offset));
  const hold = (expression: Expression): Expression =>
    mapSeries(expression, (path) => (offsets.has(path.place.offset) ? { ...path, holding: LATEST_VALUE } : path));
  const { items, where, having } = select;
  return {
    ...select,
    items: items.map((item) => ({ ...item, expression: hold(item.expression) })),
    where: where && hold(where),
    ...(having && { having: hold(having) }),
  };
}

async function hintOnReset(inspection: Inspection): Promise<string | undefined> {
  for (const { call, column, increases, decreases, resets, firstReset } of inspection.decreases?.changes ?? []) {
    // A signal that falls gradually, or as often as it rises, is no counter.
    if (firstReset === undefined || decreases > resets || increases <= resets + 1) continue;
    if (call.parameters?.get("ignoreDecreases") !== undefined) continue;
    const { partition, from, to } = firstReset;
    const series = `${inspection.select.alignByDevice ? `${partition}.` : ""}${sourceOfColumn(column)}`;
    return `${series} falls from ${rounded(from)} to ${rounded(to)}, which ${call.function} counts as growth. ${await adviceOnCounter(inspection, call)}`;
  }
  return undefined;
}

/** `increase` takes every decrease for a reset, so one wrong reading of a meter would add its whole total. */
async function adviceOnCounter({ select, probes }: Inspection, suspect: Call): Promise<string> {
  const name = seriesIn(suspect)[0]?.text;
  const calls = expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => isGrowth(call) && seriesIn(call)[0]?.text === name);
  const text = await probes.suggestValid(
    select,
    calls.flatMap((call) => replaced(call, "consumption")),
  );
  const advice = text === undefined ? `use consumption(${name}) with GROUP BY time()` : `write: ${text}`;
  return `For a counter that falls only when it restarts from 0, use increase(${name}) or rate(${name}). For a meter, ${advice}`;
}

/** True for the usual ways to compute a counter's growth from its differences. */
function isGrowth({ function: name, inputs: [inner] }: Call): boolean {
  if (inner?.kind !== "call" || inner.inputs[0]?.kind !== "series") return false;
  if (name === "sum") return inner.function === "non_negative_difference";
  return name === "non_negative_difference" && ["last_value", "max_value"].includes(inner.function);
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
    const suggestion = await probes.suggestValid(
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
      return `${device}.${name} has points at irregular times, and avg gives each the same weight. If a value holds until the next one, write: ${suggestion}`;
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

function timeConditionOf({ select, plan: { source } }: CheckedSelect): Expression {
  // If no row passes WHERE, GROUP BY time() may have only a placeholder window.
  return withinRange(undefined, select.groupBy === undefined ? source.range : coveredRange(source));
}

function presentRows(column: Column, from: number, to: number): readonly number[] {
  const rows: number[] = [];
  for (let row = from; row < to; row++) if (isPresent(column, row)) rows.push(row);
  return rows;
}

/** Replaces a call with another function of its series. */
function replaced(call: Call, name: string): readonly Edit[] {
  const [series] = seriesIn(call);
  return call.place === undefined || series === undefined ? [] : [{ place: call.place, name, argument: series.place }];
}

function pathOf(text: string): PathText {
  return { text, place: NOWHERE };
}

function seriesNamed(name: string): Expression {
  return { kind: "series", path: pathOf(name) };
}

/** Hides the digits that a FLOAT gains as a double. */
function rounded(value: number): number {
  return Number.isInteger(value) ? value : Number(value.toPrecision(7));
}
