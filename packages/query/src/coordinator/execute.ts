import { asRingtideError, type GroupNumber } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import type { ExplainStatement, SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, MIN_TIME, typedAs } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement, ResultSet } from "../api.ts";
import { throwIfAborted } from "../budget.ts";
import { joinsRows } from "../expressions/operands.ts";
import { isMeter } from "../held-model.ts";
import type { Plan, ResultsMerge, Rows, RowsPlan, Source, Step } from "../model.ts";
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
import { notesOnRounding } from "../operators/common-type.ts";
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
import { METER_REVISION } from "../operators/meters/reports.ts";
import { addKeyColumns, withRowTimes } from "../operators/partition-columns.ts";
import { pickRows } from "../operators/picks.ts";
import { readResults } from "../operators/results.ts";
import { reverseRows } from "../operators/reverse.ts";
import { watchResult, watchStepInput } from "../operators/rounded-inputs.ts";
import { sortRows } from "../operators/sort.ts";
import { regroupRows } from "../operators/subqueries.ts";
import { rowsOfTags } from "../operators/tag-rows.ts";
import { addWindowEnds } from "../operators/window-ends.ts";
import { mapBatches, partitioned } from "../partitions.ts";
import { coveredRange } from "../plan/held.ts";
import { allSets } from "../plan/sets.ts";
import { maxSeriesPerGroup, type Streaming, streamingOf } from "../plan/streaming.ts";
import { ALL_TIMES, isEmptyRange } from "../ranges.ts";
import { checkFound, findSeries, type MatchedSeries } from "../series.ts";
import type { TagSet } from "../set-batch.ts";
import { operationFor } from "../wire/fragment.ts";
import { observeRuns } from "./count-if-hint.ts";
import { explain, WatchedSteps } from "./explain.ts";
import { fillResult } from "./fill.ts";
import { streamFleet } from "./fleet-aggregates.ts";
import { runWithHints } from "./hints.ts";
import { incompleteRowsObserver } from "./incomplete-rows.ts";
import { foundBy, mergeDevices, mergeRuns } from "./merge-devices.ts";
import { LastMerge } from "./merge-last.ts";
import { mergePaths } from "./merge-paths.ts";
import { readSets } from "./merge-sets.ts";
import { mergeTimes } from "./merge-times.ts";
import { notedBatches, noteGroupedKeys, noteHeldColumns, noteSelected } from "./notes.ts";
import { prepareSelect } from "./prepare.ts";
import { addReferences, laterPointsReader } from "./references.ts";
import { closingBatches, type FragmentRequest, type GroupReply, plainFragment, QueryRun } from "./reply.ts";
import { show } from "./show.ts";
import { sourcesOf } from "./sources.ts";
import { notesOnFindings } from "./warnings.ts";

/**
 * Runs a query across the cluster, and resolves when the columns are known. Rows are fetched as the batches are read;
 * the caller must read them to the end or call `return()`. Throws SQL_SEMANTIC, TYPE_MISMATCH, PATH_INVALID,
 * PATH_NOT_FOUND, TIME_OUT_OF_RANGE, UNSUPPORTED, QUERY_TOO_LARGE, the abort reason, or a cluster error.
 */
export async function executeQuery(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<QueryResult> {
  const run = new QueryRun(
    cluster,
    withRoundingOf(statement, options),
    options.traces === true || (statement.kind === "explain" && statement.analyze),
  );
  const steps = new WatchedSteps(options.deadline.clock);
  try {
    throwIfAborted(options.signal);
    const selects = statement.kind === "select" || statement.kind === "explain";
    return {
      ...(await (selects ? runSelect(run, statement, steps) : show(run, statement))),
      notes: run.notes,
      revisedFrom: () => run.findings.all.flatMap(({ kind, time }) => (kind === METER_REVISION ? time : [])),
      heldBytes: () => run.budget.usedBytes,
      received: () => run.received,
      steps: () => steps.figures,
    };
  } catch (error) {
    await run.close();
    throwIfAborted(options.signal);
    throw asRingtideError(error);
  }
}

/** The statement decides, because the plans of levels and tags read by device too. */
function withRoundingOf(statement: QueryStatement, options: QueryOptions): QueryOptions {
  const { rules } = options;
  if (rules?.mixedNumbers !== "exactByDevice") return options;
  const isByDevice = statement.kind === "select" && statement.alignByDevice && statement.alignByTags === undefined;
  return { ...options, rules: { ...rules, mixedNumbers: isByDevice ? "exact" : "rounded" } };
}

/** The memory of an entry of `findTagSets`, excluding its characters. */
const FOUND_SET_BYTES = 64;

/**
 * Lists the tag sets of an ALIGN BY TAGS from the schema, whether or not they have points. Each has a bit for each of
 * the `measurements` (at most 31) that one of its devices has.
 */
export async function findTagSets(
  select: SelectStatement,
  measurements: readonly string[],
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<Map<TagSet, number>> {
  const run = new QueryRun(cluster, options);
  try {
    const sets = new Map<TagSet, number>();
    for (const [bit, measurement] of measurements.entries()) {
      const { batches } = await runPlan(run, allSets(select, select.alignByTags?.keys ?? [], run, measurement));
      for await (const batch of batches)
        for (const set of partitioned(batch).partitions) {
          const mask = sets.get(set) ?? 0;
          if (mask === 0) run.budget.reserve(FOUND_SET_BYTES + set.length);
          sets.set(set, mask | (1 << bit));
        }
    }
    return sets;
  } finally {
    await run.close();
  }
}

async function runSelect(
  run: QueryRun,
  query: SelectStatement | ExplainStatement,
  steps: WatchedSteps,
): Promise<ResultSet & Pick<QueryResult, "sources">> {
  const { traces, takesSets, takesDevices, listsDevices, mixesDevices } = run.options;
  const { statement, plan } = await prepareSelect(run, query.kind === "explain" ? query.select : query, runPlan);
  const planned = await (query.kind === "explain" || traces === true
    ? runPlan(run, plan, steps)
    : runWithHints(run, query, plan, runPlan));
  if (query.kind === "explain") return await explain(run, query, steps, plan, planned);
  const { partitionKey, answer } = plan;
  const hasSets = hasTagSets(statement, plan);
  const returnsPartitions = hasSets ? takesSets === true : partitionKey === "device" && takesDevices === true;
  const context = { source: plan.source, findings: run.findings };
  const checked = sharesColumns(plan) ? watchResult(planned, statement, context) : planned;
  let rows = addWindowEnds(checked, statement, plan.source);
  // Front ends that take sets have resolved the names themselves. SELECT INTO, which also lists devices, has not.
  if (hasSets && run.rules.hasNotes && (!returnsPartitions || listsDevices === true))
    rows = { ...rows, batches: await notedBatches(run, statement, rows) };
  if (partitionKey !== undefined && !returnsPartitions && rows.foundNothing !== true)
    rows = addKeyColumns(rows, partitionKey, answer.timesOrdered && mixesDevices !== true, run.pacer);
  const { columns, batches, foundNothing, last } = rows;
  return {
    ...(foundNothing === true ? answerOfNothing(plan) : answer),
    columns: columns.map(({ name, type }) => ({ name, ...typedAs(type) })),
    ...(last !== undefined && { lastNames: last.names }),
    batches: closingBatches(run, answer.hasTime || returnsPartitions ? batches : mapBatches(batches, withoutTimes)),
    finalNotes: () => notesOnFindings(run, query),
    losses: () => notesOnRounding(run.findings),
    sources: () => sourcesOf(statement, rows, planned.found),
  };
}

/** True if the plan yields the tag sets that it reads, neither sorted nor through an outer query of SQL. */
function hasTagSets({ alignByTags }: SelectStatement, { merge, partitionKey }: Plan): boolean {
  return (
    alignByTags !== undefined && (merge.by !== "results" || merge.names.of === "fields") && partitionKey !== undefined
  );
}

/** True if a column may have the values of several series, whose types can differ. */
function sharesColumns({ merge, steps }: RowsPlan): boolean {
  if (merge.by === "device" || merge.by === "tag set" || merge.by === "results") return true;
  return steps.some((step) => step.kind === "level" || (step.kind === "aggregate" && "levels" in step));
}

function withoutTimes({ rows, columns }: ColumnBatch): ColumnBatch {
  return { rows, times: undefined, columns };
}

function answerOfNothing({ answer, replicaSteps }: Plan): Plan["answer"] {
  const { hasTime, operation } = answer;
  const isUnfilled = operation === "FILL" && replicaSteps.every(({ kind }) => kind !== "fillAt");
  return { hasTime, descending: false, timesOrdered: true, operation: isUnfilled ? "QUERY" : operation };
}

interface PlanRun extends StepContext {
  readonly query: QueryRun;
  readonly steps: readonly Step[];
  readonly readsSubquery: boolean;
}

interface PlanRows extends Rows {
  readonly found: MatchedSeries;
}

type Operator<S extends Step = Step> = (rows: Rows, step: S, run: PlanRun) => Rows | Promise<Rows>;

const OPERATORS: { readonly [Kind in Step["kind"]]: Operator<Extract<Step, { kind: Kind }>> } = {
  filter: (rows, _, run) => filterRows(rows, run),
  windows: windowsOfRows,
  level: (rows, _, run) => mergeLevels(rows, run),
  notes: async (rows, _, { query, source, found }) => {
    await noteSelected(query, source, found);
    return rows;
  },
  setNotes: async (rows, { statement }, { query }) => ({
    ...rows,
    batches: await notedBatches(query, statement, rows),
  }),
  tags: async (rows, step, run) => {
    await noteGroupedKeys(run.query, run.source, run.found);
    return rowsOfTags(rows, step, run);
  },
  columns: arrangeColumns,
  measurements: (rows, step, run) => alignMeasurements(rows, step, run, run.query.options.mixesDevices === true),
  hold: async (rows, step, run) => {
    await noteHeldColumns(run.query, run.source, rows);
    const readLater = run.readsSubquery ? undefined : laterPointsReader(run.query, readGroups);
    return holdValues(await addReferences(rows, step, run.query, readGroups), step, run, readLater);
  },
  seconds: convertToSeconds,
  compute: (rows, step, run) =>
    computeColumns(
      run.query.decreases?.observe(rows, step) ?? rows,
      step,
      run,
      incompleteRowsObserver(step, run.steps, run.query),
    ),
  regroup: regroupRows,
  reverse: (rows, step, run) => ({ ...rows, batches: reverseRows(rows.batches, step, run) }),
  emptyWindows: (rows, step, { pacer }) => withEmptyWindows(rows, step, pacer),
  zeroCounts: (rows, _, run) => zeroCounts(rows, run),
  pick: pickRows,
  aggregate: (rows, step, run) => aggregateRows(observeRuns(rows, step, run.query), step, run),
  last: lastRows,
  choose: chooseColumns,
  fill: (rows, step, run) => fillResult(rows, step, run, runPlan),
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
  limitPartitions: async (rows, step, { query }) => {
    if (step.counted === undefined) return { ...rows, batches: limitPartitions(rows.batches, step) };
    const counted = await runPlan(query, step.counted);
    return { ...rows, batches: await limitCountedPartitions(rows.batches, counted.batches, step) };
  },
  rowTime: (rows, { time }) => ({ ...rows, batches: withRowTimes(rows, time) }),
  keyColumns: (rows, { key }, { pacer }) => addKeyColumns(rows, key, false, pacer),
};

/**
 * Opens the input of a plan, and chains the coordinator's steps. Resolves when the columns are known. With `watched`, the
 * steps are measured.
 */
async function runPlan(query: QueryRun, plan: RowsPlan, watched?: WatchedSteps): Promise<PlanRows> {
  const { source, merge } = plan;
  const { budget, pacer, notes, findings } = query;
  // Planning a long statement is slow, and so is encoding its fragments, so yield in between.
  if (pacer.isDue) await pacer.pace();
  const streaming = streamingOf(plan);
  const replies = streaming && (await openFewColumns(query, plan, streaming));
  const streamed =
    streaming !== undefined && replies === undefined
      ? await streamFleet(query, plan, streaming, (inner) => runPlan(query, inner, watched))
      : undefined;
  const lastStreamed = streamed && streaming?.lastStep;
  const steps = lastStreamed === undefined ? plan.steps : plan.steps.slice(plan.steps.indexOf(lastStreamed) + 1);
  const { found, ...merged } = await (merge.by === "results"
    ? runInputs(query, merge, watched)
    : (streamed ?? readGroups(query, plan, replies)));
  const inOrder: StepContext["inOrder"] = source.rules.order ?? ((series) => series);
  const readsSubquery = merge.by === "results";
  const run: PlanRun = { steps, query, readsSubquery, source, found, inOrder, budget, pacer, notes, findings };
  let rows: Rows = watched?.watch(merged, lastStreamed ?? merge) ?? merged;
  let aligned: Rows["aligned"] = [];
  const mayRound = sharesColumns(plan);
  for (const step of steps) {
    if (rows.foundNothing === true && step.kind !== "notes") continue;
    if (mayRound) rows = watchStepInput(rows, step, run);
    const output: Rows | Promise<Rows> = (OPERATORS[step.kind] as Operator)(rows, step, run);
    rows = output instanceof Promise ? await output : output;
    if (watched !== undefined) rows = watched.watch(rows, step);
    aligned = rows.aligned ?? aligned;
  }
  return { ...rows, aligned, found };
}

async function runInputs(query: QueryRun, merge: ResultsMerge, watched: WatchedSteps | undefined): Promise<PlanRows> {
  const results: Rows[] = [];
  for (const { statement, plan } of merge.inputs) {
    const rows = addWindowEnds(await runPlan(query, plan, watched), statement, plan.source);
    // InfluxQL has resolved the names itself.
    const hasNotes = merge.names.of !== "fields" && hasTagSets(statement, plan);
    results.push(hasNotes ? { ...rows, batches: await notedBatches(query, statement, rows) } : rows);
  }
  // The inputs read the same paths, and so repeat each other's notes.
  query.notes.push(...new Set(query.notes.splice(0)));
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
    return { ...plainFragment(query, source, merge.operation), predicate, descending, pathTags, ...heldPartOf(plan) };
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

function heldPartOf({ source: { held, items }, steps }: RowsPlan): Partial<FragmentRequest> | undefined {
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

/** Starts a plan that could stream, unless it has many columns. That spares a small query the request that counts them. */
async function openFewColumns(
  query: QueryRun,
  plan: RowsPlan,
  streaming: Streaming,
): Promise<readonly GroupReply[] | undefined> {
  const maxSeries = maxSeriesPerGroup(plan, streaming, query.options);
  return await query.openIfFewSeries(
    new Map(plan.source.groups.map((group) => [group, { ...fragmentFor(query, plan, group, undefined), maxSeries }])),
  );
}

/** Sends the fragments unless they are `opened` already, and merges the responses. */
async function readGroups(query: QueryRun, plan: RowsPlan, opened?: readonly GroupReply[]): Promise<PlanRows> {
  const { source } = plan;
  const last = LastMerge.of(query, plan);
  const replies =
    opened ??
    (await query.openSelect(new Map(source.groups.map((group) => [group, fragmentFor(query, plan, group, last)]))));
  if (plan.merge.by === "tag set") return { found: [], ...readSets(query, plan, plan.merge, replies) };
  if (plan.merge.by === "device") {
    const devices = await mergeDevices(query, replies);
    // Devices often lack some measurements, so report an unknown path only if no item has a match.
    if (devices.length === 0) checkFound(withOneItem(source), []);
    const runs = streamsDevices(query, plan) && { runs: mergeRuns(replies) };
    return { found: await foundBy(query, source, devices), columns: [], batches: noBatches(), devices, ...runs };
  }
  const found = findSeries(
    source,
    replies.map(({ series }) => series),
  );
  checkFound(source, found);
  if (last !== undefined) return { found, columns: [], ...(await last.merge(replies)) };
  if (plan.merge.by === "path") return { found, columns: [], batches: mergePaths(replies, query.pacer) };
  return { found, ...mergeTimes(query, plan, replies) };
}

/** Collapses all items into one that has all their patterns. */
function withOneItem(source: Source): Source {
  const patterns = source.items.flatMap((item) => item.patterns);
  return { ...source, items: [{ aggregate: undefined, called: "", text: "", alias: undefined, patterns }] };
}
