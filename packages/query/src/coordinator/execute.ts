import { drive, type GroupNumber, type Steps, waitFor } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { MIN_TIME } from "@ringtide/tsfile";
import { joinsRows } from "../expressions/operands.ts";
import { isMeter } from "../held-model.ts";
import type { ResultInput, ResultsMerge, Rows, RowsPlan, Source, Step, Streaming } from "../model.ts";
import { distinctNotes } from "../note.ts";
import { aggregateRows, windowsOfRows } from "../operators/aggregate.ts";
import {
  arrangeColumns,
  chooseColumns,
  hideColumns,
  noBatches,
  nullablePlaces,
  rowsWithoutNull,
  sortKeys,
} from "../operators/columns.ts";
import { computeColumns } from "../operators/compute.ts";
import type { StepContext } from "../operators/context.ts";
import { withEmptyWindows } from "../operators/empty-windows.ts";
import { zeroCounts } from "../operators/fill.ts";
import { filterRows } from "../operators/filter.ts";
import { holdValues } from "../operators/held/hold.ts";
import { convertToSeconds } from "../operators/held/seconds.ts";
import { lastRows } from "../operators/last-rows.ts";
import { mergeLevels } from "../operators/level.ts";
import { limitCountedPartitions, limitEachPartition, limitPartitions, limitRows } from "../operators/limit.ts";
import { alignMeasurements } from "../operators/measurements.ts";
import { addKeyColumns, withRowTimes } from "../operators/partition-columns.ts";
import { pickRows } from "../operators/picks.ts";
import { readResults } from "../operators/results.ts";
import { reverseRows } from "../operators/reverse.ts";
import { watchStepInput } from "../operators/rounded-inputs.ts";
import { sortRows } from "../operators/sort.ts";
import { regroupRows } from "../operators/subqueries.ts";
import { rowsOfTags } from "../operators/tag-rows.ts";
import { addWindowEnds } from "../operators/window-ends.ts";
import { checkFlat } from "../plan/devices.ts";
import { coveredRange } from "../plan/held.ts";
import { maxSeriesPerGroup } from "../plan/streaming.ts";
import { ALL_TIMES, isEmptyRange } from "../ranges.ts";
import { checkFound, findSeries } from "../series.ts";
import { operationFor } from "../wire/fragment.ts";
import type { WatchedSteps } from "./explain.ts";
import { fillResult } from "./fill.ts";
import { ListedGroups } from "./listed-groups.ts";
import { foundBy, mergeDevices, mergeRuns } from "./merge-devices.ts";
import { LastMerge } from "./merge-last.ts";
import { mergePaths } from "./merge-paths.ts";
import { readSets, setsOperationFor } from "./merge-sets.ts";
import { mergeTimes } from "./merge-times.ts";
import { checkTestedNames } from "./missing-paths.ts";
import type { PlanRows, StepObserver } from "./observer.ts";
import { addReferences, laterPointsReader } from "./references.ts";
import { type FragmentRequest, type GroupReply, plainFragment, type QueryRun } from "./reply.ts";
import { streamLevels } from "./streamed-levels.ts";
import { readTagGroups } from "./tag-groups.ts";

/** True if the plan yields the tag sets that it reads, neither sorted nor through an outer query of SQL. */
export function hasTagSets({ select, plan: { merge, partitionKey } }: ResultInput): boolean {
  return (
    select.shape === "sets" && (merge.by !== "results" || merge.names.of === "fields") && partitionKey !== undefined
  );
}

/** True if a column may have the values of several series, whose types can differ. */
export function sharesColumns({ merge, steps }: RowsPlan): boolean {
  if (merge.by === "device" || merge.by === "tag set" || merge.by === "results") return true;
  return steps.some((step) => step.kind === "level" || (step.kind === "aggregate" && "levels" in step));
}

interface PlanRun extends StepContext {
  readonly query: QueryRun;
  readonly steps: readonly Step[];
  readonly readsSubquery: boolean;
  readonly observer: StepObserver;
}

type Operator<S extends Step = Step> = (rows: Rows, step: S, run: PlanRun) => Rows | Promise<Rows>;

const OPERATORS: { readonly [Kind in Step["kind"]]: Operator<Extract<Step, { kind: Kind }>> } = {
  filter: (rows, _, run) => filterRows(rows, run),
  windows: windowsOfRows,
  level: (rows, _, run) => mergeLevels(rows, run),
  notes: (rows, _, { query, source }) =>
    source.unreportedNames === undefined ? rows : checkTestedNames(query, source).then(() => rows),
  setNotes: (rows) => rows,
  tags: rowsOfTags,
  columns: arrangeColumns,
  measurements: (rows, step, run) => alignMeasurements(rows, step, run, run.query.options.mixesDevices === true),
  hold: async (rows, step, run) => {
    const readLater = run.readsSubquery ? undefined : laterPointsReader(run.query, readGroups);
    return holdValues(await addReferences(rows, step, run.query, readGroups), step, run, readLater);
  },
  seconds: convertToSeconds,
  compute: (rows, step, run) => computeColumns(rows, step, run, run.observer.operandsOf(step, run.steps, run.query)),
  regroup: regroupRows,
  reverse: (rows, step, run) => ({ ...rows, batches: reverseRows(rows.batches, step, run) }),
  emptyWindows: (rows, step, { pacer }) => withEmptyWindows(rows, step, pacer),
  zeroCounts: (rows, _, run) => zeroCounts(rows, run),
  pick: pickRows,
  aggregate: aggregateRows,
  last: (rows, step, run) => lastRows(rows, step, { ...run, cache: run.query.options.lastNames }),
  choose: chooseColumns,
  fill: (rows, step, run) => fillResult(rows, step, run, (query, plan) => runPlan(query, plan, run.observer)),
  withoutNull: (rows, step) => ({
    ...rows,
    batches: rowsWithoutNull(rows.batches, nullablePlaces(rows.columns, step), step.quantifier),
  }),
  sort: (rows, { keys, maxRows }, { budget, pacer }) => ({
    ...rows,
    batches: sortRows(rows.batches, { keys: sortKeys(rows.columns, keys), maxRows, budget, pacer }),
  }),
  hide: hideColumns,
  limit: (rows, { offset, limit }) => ({ ...rows, batches: limitRows(rows.batches, offset, limit) }),
  limitEach: (rows, { offset, limit, isSingle }) => ({
    ...rows,
    batches: (isSingle ? limitRows : limitEachPartition)(rows.batches, offset, limit),
  }),
  limitPartitions: async (rows, step, { query, observer }) => {
    if (step.counted === undefined) return { ...rows, batches: limitPartitions(rows.batches, step) };
    const counted = await runPlan(query, step.counted, observer);
    return { ...rows, batches: await limitCountedPartitions(rows.batches, counted.batches, step) };
  },
  rowTime: (rows, { time }) => ({ ...rows, batches: withRowTimes(rows, time) }),
  keyColumns: (rows, { key }, { pacer }) => addKeyColumns(rows, key, false, pacer),
};

/**
 * Opens the input of a plan, and chains the coordinator's steps. Resolves when the columns are known. With `watched`, the
 * steps are measured. `input` replaces the merged rows.
 */
export async function runPlan(
  query: QueryRun,
  plan: RowsPlan,
  observer: StepObserver,
  watched?: WatchedSteps,
  input?: PlanRows,
): Promise<PlanRows> {
  return await drive(runPlanInSteps(query, plan, observer, watched, input), query.pacer);
}

/** Like `runPlan`. A small query on a local replica never waits. */
export function* runPlanInSteps(
  query: QueryRun,
  plan: RowsPlan,
  observer: StepObserver,
  watched?: WatchedSteps,
  input?: PlanRows,
): Steps<PlanRows> {
  const { source, merge, streaming } = plan;
  const { budget, pacer, notes, findings } = query;
  // Planning a long statement is slow, and so is encoding its fragments, so yield in between.
  yield;
  const replies = streaming && (yield* waitFor(openFewColumns(query, plan, streaming)));
  const streamed =
    streaming !== undefined && replies === undefined
      ? yield* waitFor(streamFleet(query, plan, streaming, observer, watched))
      : undefined;
  const lastStreamed = streamed && streaming?.lastStep;
  const steps = lastStreamed === undefined ? plan.steps : plan.steps.slice(plan.steps.indexOf(lastStreamed) + 1);
  const { found, ...merged } =
    merge.by === "results"
      ? yield* waitFor(runInputs(query, merge, observer, watched))
      : (input ?? streamed ?? (yield* mergeGroups(query, plan, replies)));
  if (source.assumesFlat === true) checkFlat(source, found);
  const inOrder: StepContext["inOrder"] = source.rules.order ?? ((series) => series);
  const readsSubquery = merge.by === "results";
  const run: PlanRun = {
    steps,
    query,
    observer,
    readsSubquery,
    source,
    found,
    inOrder,
    budget,
    pacer,
    notes,
    findings,
  };
  let rows: Rows = watched?.watch(merged, lastStreamed ?? merge) ?? merged;
  let aligned: Rows["aligned"] = [];
  const mayRound = sharesColumns(plan);
  for (const step of steps) {
    if (rows.foundNothing === true && step.kind !== "notes") continue;
    if (mayRound) rows = watchStepInput(rows, step, run);
    const observed = observer.beforeStep(rows, step, run);
    rows = observed instanceof Promise ? yield* waitFor(observed) : observed;
    const output: Rows | Promise<Rows> = (OPERATORS[step.kind] as Operator)(rows, step, run);
    rows = output instanceof Promise ? yield* waitFor(output) : output;
    if (watched !== undefined) rows = watched.watch(rows, step);
    aligned = rows.aligned ?? aligned;
  }
  return { ...rows, aligned, found };
}

/** Returns undefined if the plan should use its columns. */
function streamFleet(
  query: QueryRun,
  plan: RowsPlan,
  streaming: Streaming,
  observer: StepObserver,
  watched: WatchedSteps | undefined,
): Promise<PlanRows | undefined> {
  if (streaming.of === "devices")
    return streamLevels(query, plan, streaming, observer, (inner) => runPlan(query, inner, observer, watched));
  // Only EXPLAIN without ANALYZE watches the steps and counts no blocks.
  const needsRows = watched === undefined || query.countsBlocks;
  return readTagGroups(query, plan, streaming, observer, needsRows);
}

async function runInputs(
  query: QueryRun,
  merge: ResultsMerge,
  observer: StepObserver,
  watched: WatchedSteps | undefined,
): Promise<PlanRows> {
  const results: Rows[] = [];
  const groups = ListedGroups.of(query, merge);
  for (const input of merge.inputs) {
    const { select, plan } = input;
    const merged =
      input === groups?.reading ? await groups.read((own) => query.openSelect(fragmentsOf(query, own))) : undefined;
    const listed = input === groups?.listing ? groups.rows() : undefined;
    const rows = listed ?? addWindowEnds(await runPlan(query, plan, observer, watched, merged), select, plan.source);
    // InfluxQL has resolved the names itself.
    const hasNotes = merge.names.of !== "fields" && hasTagSets({ select, plan });
    const context = { query, source: plan.source, found: [] };
    results.push(hasNotes ? await observer.beforeStep(rows, { kind: "setNotes", select }, context) : rows);
  }
  // The inputs read the same paths, and so repeat each other's notes.
  query.notes.push(...distinctNotes(query.notes.splice(0)));
  return { found: [], ...readResults(results, merge, query) };
}

/** Replicas stream their devices in path order, so a query that needs another order, or the list of devices, cannot. */
function streamsDevices({ options }: QueryRun, { source, merge, replicaSteps }: RowsPlan): boolean {
  const isPossible =
    merge.by === "device" && !source.ordersByFrom && replicaSteps.every(({ kind }) => kind !== "fillAt");
  return isPossible && (merge.alwaysStreams ?? options.listsDevices !== true);
}

function fragmentFor(
  query: QueryRun,
  plan: RowsPlan,
  group: GroupNumber,
  last: LastMerge | undefined,
): FragmentRequest {
  const { source, merge, descending } = plan;
  if (merge.by === "tag set") {
    const { predicate, pathTags } = source;
    const operation = setsOperationFor(query, source, merge.operation, group);
    return { ...plainFragment(query, source, operation), predicate, descending, pathTags, ...heldPartOf(plan) };
  }
  const isLast = plan.steps.some(({ kind }) => kind === "last");
  return {
    patterns: source.patterns,
    range: rangeToRead(plan),
    byDevice: merge.by === "device",
    descending,
    maxMemoryBytes: query.options.maxMemoryBytes,
    streamsDevices: streamsDevices(query, plan) || isLast,
    tagKeys: source.tagKeys,
    pathTags: source.pathTags,
    takesPoints: last?.takesPoints(group),
    ...operationFor(plan, group),
    ...heldPartOf(plan),
  };
}

function heldPartOf({
  source: { held, items, onlyLastBefore },
  steps,
}: RowsPlan): Partial<FragmentRequest> | undefined {
  if (onlyLastBefore !== undefined) return { onlyLastBefore };
  const hold = steps.find((step) => step.kind === "hold");
  if (hold === undefined) return held && { held };
  const { range, now } = hold.timeline;
  if (isEmptyRange(range)) return { range };
  const patterns = items.flatMap((item, at) => (isMeter(hold.holdings[at]) ? item.patterns : []));
  if (patterns.length > 0) return { range: ALL_TIMES, meters: { range, now, patterns } };
  return { range: { from: MIN_TIME, to: range.to }, onlyLastBefore: range.from };
}

/** Narrows the range to the GROUP BY windows, unless a function depends on preceding or following rows. */
function rangeToRead({ source, steps }: RowsPlan): TimeRange {
  const joins = steps.some((step) => step.kind === "compute" && step.items.some((item) => joinsRows(item.expression)));
  return joins ? source.range : coveredRange(source);
}

/** Starts a plan that could stream, unless it has many columns. Returns undefined if it should try to stream. */
async function openFewColumns(
  query: QueryRun,
  plan: RowsPlan,
  streaming: Streaming,
): Promise<readonly GroupReply[] | undefined> {
  const maxSeries = maxSeriesPerGroup(plan, streaming, query.options);
  if (maxSeries === 0 && streaming.of === "tag sets") return undefined;
  const fragments = new Map(
    plan.source.groups.map((group) => [group, { ...fragmentFor(query, plan, group, undefined), maxSeries }]),
  );
  return (await query.openIfFits(fragments))?.replies;
}

function fragmentsOf(query: QueryRun, plan: RowsPlan, last?: LastMerge): ReadonlyMap<GroupNumber, FragmentRequest> {
  return new Map(plan.source.groups.map((group) => [group, fragmentFor(query, plan, group, last)]));
}

async function readGroups(query: QueryRun, plan: RowsPlan): Promise<PlanRows> {
  return await drive(mergeGroups(query, plan, undefined), query.pacer);
}

/** Sends the fragments unless they are `opened` already, and merges the responses. */
function* mergeGroups(query: QueryRun, plan: RowsPlan, opened: readonly GroupReply[] | undefined): Steps<PlanRows> {
  const { source } = plan;
  const last = LastMerge.of(query, plan);
  const replies = opened ?? (yield* query.openSelectInSteps(fragmentsOf(query, plan, last)));
  if (plan.merge.by === "tag set") return { found: [], ...readSets(query, plan, plan.merge, replies) };
  if (plan.merge.by === "device") {
    const devices = yield* waitFor(mergeDevices(query, replies));
    // Devices often lack some measurements, so report an unknown path only if no item has a match.
    if (devices.length === 0) checkFound(withOneItem(source), []);
    const runs = streamsDevices(query, plan) && { runs: mergeRuns(replies) };
    return {
      found: yield* waitFor(foundBy(query, source, devices)),
      columns: [],
      batches: noBatches(),
      devices,
      ...runs,
    };
  }
  const found = findSeries(
    source,
    replies.map(({ series }) => series),
  );
  checkFound(source, found);
  if (last !== undefined) return { found, columns: [], ...(yield* waitFor(last.merge(replies))) };
  if (plan.merge.by === "path") return { found, columns: [], batches: mergePaths(replies, query.pacer) };
  return { found, ...mergeTimes(query, plan, replies) };
}

/** Collapses all items into one that has all their patterns. */
function withOneItem(source: Source): Source {
  const patterns = source.items.flatMap((item) => item.patterns);
  return { ...source, items: [{ aggregate: undefined, called: "", text: "", alias: undefined, patterns }] };
}
