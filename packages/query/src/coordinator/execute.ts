import { asRingtideError, type GroupNumber, knows } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { typedAs } from "@ringtide/tsfile";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement, ResultSet } from "../api.ts";
import { throwIfAborted } from "../budget.ts";
import { joinsRows } from "../expressions/operands.ts";
import type { Plan, Rows, RowsPlan, Source, Step } from "../model.ts";
import { windowsOfRows } from "../operators/aggregate.ts";
import { aggregateComputed } from "../operators/aggregate-computed.ts";
import type { AskedRun } from "../operators/asked-run.ts";
import { chooseColumns } from "../operators/choose-columns.ts";
import { arrangeColumns, hideColumns, noBatches } from "../operators/columns.ts";
import { computeColumns } from "../operators/compute.ts";
import { withoutDeviceStarts } from "../operators/devices.ts";
import { filterRows } from "../operators/filter-rows.ts";
import { lastRows } from "../operators/last-rows.ts";
import { foldLevels } from "../operators/level.ts";
import { limitRows } from "../operators/limit.ts";
import { alignMeasurements, type DeviceBatches } from "../operators/measurements.ts";
import { nullablePlaces, sortKeys } from "../operators/named-columns.ts";
import { sortRows } from "../operators/sort-rows.ts";
import { rowsOfTags } from "../operators/tag-rows.ts";
import { turnRows } from "../operators/turn.ts";
import { addWindowEnds } from "../operators/window-ends.ts";
import { windowGrid } from "../operators/window-grid.ts";
import { rowsWithoutNull } from "../operators/without-null.ts";
import { planOf } from "../plan/plan.ts";
import { intersectRanges } from "../ranges.ts";
import { checkFound, type Found, findSeries } from "../series.ts";
import { operationFor } from "../wire/fragment.ts";
import { withChosenSeries } from "./chosen-series.ts";
import { withFirstPoint } from "./clock.ts";
import { explain } from "./explain.ts";
import { fillResult } from "./fill.ts";
import { foundBy, mergeDevices } from "./merge-devices.ts";
import { LastMerge } from "./merge-last.ts";
import { mergePaths } from "./merge-paths.ts";
import { mergeRuns } from "./merge-runs.ts";
import { mergeTimes } from "./merge-times.ts";
import { noteGroupedKeys, noteSelected } from "./notes.ts";
import { type Asked, closingBatches, type GroupReply, QueryRun } from "./reply.ts";
import { executeSets } from "./sets/execute.ts";
import { show } from "./show.ts";
import { sourcesOf } from "./sources.ts";
import { WatchedSteps } from "./watched-steps.ts";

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
    options,
    options.traces === true || (statement.kind === "explain" && statement.analyze),
  );
  const steps = new WatchedSteps(options.deadline.clock);
  try {
    throwIfAborted(options.signal);
    return {
      ...(await start(run, statement, steps)),
      notes: run.notes,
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

async function start(
  run: QueryRun,
  statement: QueryStatement,
  steps: WatchedSteps,
): Promise<ResultSet & Pick<QueryResult, "sources">> {
  const { cluster, options } = run;
  if (statement.kind === "explain") return await explain(run, statement, steps, runPlan);
  if (statement.kind !== "select") return await show(run, statement);
  if (statement.alignByTags !== undefined)
    return await executeSets(run, statement, options.traces === true ? steps : undefined);
  const chosen = await withFirstPoint(run, await withChosenSeries(run, statement), runPlan);
  const plan = planOf(chosen, cluster, options);
  const watch = options.traces === true ? (rows: Rows, step?: Step) => steps.watch(plan, rows, step) : undefined;
  const planned = await runPlan(run, plan, watch);
  const rows = addWindowEnds(planned, chosen, plan.source);
  const { columns, batches, foundNothing, last } = rows;
  return {
    ...(foundNothing === true ? answerOfNothing(plan) : plan.answer),
    columns: columns.map(({ name, type }) => ({ name, ...typedAs(type) })),
    ...(last !== undefined && { lastNames: last.names }),
    batches: closingBatches(run, batches),
    sources: () => sourcesOf(chosen, rows, planned.found),
  };
}

function answerOfNothing({ answer, below }: Plan): Plan["answer"] {
  const { hasTime, operation } = answer;
  const isUnfilled = operation === "FILL" && below.every(({ kind }) => kind !== "fillAt");
  return { hasTime, descending: false, timesOrdered: true, operation: isUnfilled ? "QUERY" : operation };
}

interface PlanRun extends AskedRun {
  readonly query: QueryRun;
  readonly deviceBatches: DeviceBatches;
}

/** With ALIGN BY DEVICE, these steps process each device separately, including those without rows. */
const PER_DEVICE: ReadonlySet<Step["kind"]> = new Set(["compute", "turn", "aggregate"]);

type Operator<S extends Step = Step> = (rows: Rows, step: S, run: PlanRun) => Rows | Promise<Rows>;

const OPERATORS: { readonly [Kind in Step["kind"]]: Operator<Extract<Step, { kind: Kind }>> } = {
  filter: (rows, _, run) => filterRows(rows, run),
  windows: windowsOfRows,
  level: (rows, _, run) => foldLevels(rows, run),
  notes: async (rows, _, { query, source, found }) => {
    await noteSelected(query, source, found);
    return rows;
  },
  tags: async (rows, step, run) => {
    await noteGroupedKeys(run.query, run.source, run.found);
    return rowsOfTags(rows, step, run);
  },
  columns: arrangeColumns,
  measurements: (rows, step, run) => alignMeasurements(rows, step, run, run.deviceBatches),
  compute: computeColumns,
  turn: turnRows,
  aggregate: aggregateComputed,
  last: lastRows,
  choose: chooseColumns,
  fill: (rows, step, run) => fillResult(rows, step, run, runPlan),
  withoutNull: (rows, { quantifier, items }) => ({
    ...rows,
    batches: rowsWithoutNull(rows.batches, nullablePlaces(rows.columns, items), quantifier),
  }),
  sort: (rows, { keys, mostRows }, { budget, pacer }) => ({
    ...rows,
    batches: sortRows(rows.batches, { keys: sortKeys(rows.columns, keys), mostRows, budget, pacer }),
  }),
  hide: hideColumns,
  limit: (rows, { offset, limit }) => ({ ...rows, batches: limitRows(rows.batches, offset, limit) }),
};

/**
 * Sends the fragments, merges the responses, and applies the coordinator's steps. Resolves when the columns are known.
 * `watch` can wrap the output of each step.
 */
async function runPlan(
  query: QueryRun,
  plan: RowsPlan,
  watch: (rows: Rows, step: Step | undefined) => Rows = (rows) => rows,
): Promise<Rows & { readonly found: Found }> {
  const { source } = plan;
  // Planning a long statement is slow, and so is encoding its fragments, so yield in between.
  if (query.pacer.isDue) await query.pacer.pace();
  const last = LastMerge.of(query, plan);
  const replies = await query.openSelect(
    new Map(source.groups.map((group) => [group, fragmentFor(query, plan, group, last)])),
  );
  const { found, ...merged } = await merge(query, plan, replies, last);
  const { budget, pacer, notes } = query;
  const inOrder: AskedRun["inOrder"] = source.answers.order ?? ((series) => series);
  const lastPerDevice = source.byDevice ? plan.above.findLast(({ kind }) => PER_DEVICE.has(kind)) : undefined;
  const mixes = query.options.mixesDevices === true && plan.above.every(({ kind }) => kind !== "fill");
  const deviceBatches = lastPerDevice !== undefined ? "marked" : mixes && "answer" in plan ? "mixed" : "separate";
  const run: PlanRun = { query, source, found, inOrder, budget, pacer, notes, deviceBatches };
  let rows = watch(merged, undefined);
  let aligned: Rows["aligned"] = [];
  for (const step of plan.above) {
    if (rows.foundNothing === true && step.kind !== "notes") continue;
    const operator = OPERATORS[step.kind] as Operator;
    const made = await operator(rows, step, run);
    rows = watch(step === lastPerDevice ? { ...made, batches: withoutDeviceStarts(made.batches) } : made, step);
    aligned = rows.aligned ?? aligned;
  }
  return { ...rows, aligned, found };
}

/** Replicas stream their devices in path order, so a query that needs another order, or the list of devices, cannot. */
function streamsDevices({ cluster, options }: QueryRun, { source, merge, below }: RowsPlan): boolean {
  const isPossible = merge === "device" && !source.ordersByFrom && below.every(({ kind }) => kind !== "fillAt");
  return isPossible && options.listsDevices !== true && knows(cluster, "streamedDevices");
}

function fragmentFor(query: QueryRun, plan: RowsPlan, group: GroupNumber, last: LastMerge | undefined): Asked {
  const { source, merge, descending } = plan;
  const isLast = plan.above.some(({ kind }) => kind === "last");
  return {
    patterns: source.patterns,
    range: rangeToRead(plan),
    byDevice: merge === "device",
    descending,
    maxMemoryBytes: query.options.maxMemoryBytes,
    streamsDevices: streamsDevices(query, plan) || (isLast && knows(query.cluster, "streamedDevices")),
    tagKeys: source.tagKeys,
    pathTags: source.pathTags,
    takesPoints: last?.takesPoints(group),
    ...operationFor(plan, group),
  };
}

/** Narrows the range to the GROUP BY windows, unless a function depends on preceding or following rows. */
function rangeToRead({ source: { range, windows }, above }: RowsPlan): TimeRange {
  const joins = above.some((step) => step.kind === "compute" && step.items.some((item) => joinsRows(item.expression)));
  if (windows === undefined || joins) return range;
  const grid = windowGrid(windows);
  return intersectRanges(range, { from: grid.first(0), to: grid.last(grid.count - 1) });
}

async function merge(
  query: QueryRun,
  plan: RowsPlan,
  replies: readonly GroupReply[],
  last: LastMerge | undefined,
): Promise<Rows & { readonly found: Found }> {
  const { source } = plan;
  if (plan.merge === "device") {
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
  if (plan.merge === "path") return { found, columns: [], batches: mergePaths(replies, query.pacer) };
  return { found, ...mergeTimes(query, plan, replies) };
}

/** Collapses all items into one that has all their patterns. */
function withOneItem(source: Source): Source {
  const patterns = source.items.flatMap((item) => item.patterns);
  return { ...source, items: [{ aggregate: undefined, called: "", text: "", alias: undefined, patterns }] };
}
