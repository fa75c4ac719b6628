/* The driver of a query: it binds and plans the statement, runs the plan, and adds advice. */

import { asRingtideError, drive, type Steps, waitFor } from "@ringtide/common";
import type { ExplainStatement } from "@ringtide/sql";
import { type ColumnBatch, typedAs } from "@ringtide/tsfile";
import { runWithHints } from "./advice/hints.ts";
import { notedBatches } from "./advice/notes.ts";
import { NOTES_OBSERVER } from "./advice/observer.ts";
import { notesOnFindings } from "./advice/warnings.ts";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement, ResultSet } from "./api.ts";
import { Binder } from "./bind/binder.ts";
import { hasNeedlessQuotes, resolveQuotes } from "./bind/quoted-names.ts";
import { throwIfAborted } from "./budget.ts";
import { hasTagSets, runPlanInSteps, sharesColumns } from "./coordinator/execute.ts";
import { explain, WatchedSteps } from "./coordinator/explain.ts";
import { ClosingBatches, QueryRun } from "./coordinator/reply.ts";
import { show } from "./coordinator/show.ts";
import { sourcesOf } from "./coordinator/sources.ts";
import type { Plan } from "./model.ts";
import { METER_REVISION } from "./operators/meters/reports.ts";
import { addKeyColumns } from "./operators/partition-columns.ts";
import { watchResult } from "./operators/rounded-inputs.ts";
import { addWindowEnds } from "./operators/window-ends.ts";
import { mapBatches } from "./partitions.ts";
import { isPrepared, planQuery, preparedQuery } from "./prepared-queries.ts";

/**
 * Runs a query across the cluster, and resolves when the columns are known. Rows are fetched as the batches are read;
 * the caller must read them to the end or call `return()`. Throws SQL_SEMANTIC, TYPE_MISMATCH, PATH_INVALID,
 * PATH_NOT_FOUND, TIME_OUT_OF_RANGE, UNSUPPORTED, QUERY_TOO_LARGE, the abort reason, or a cluster error.
 */
export function executeQuery(
  statement: QueryStatement,
  cluster: QueryCluster,
  options: QueryOptions,
): Promise<QueryResult> {
  return !isPrepared(statement) && hasNeedlessQuotes(statement, options)
    ? resolveQuotes(statement, cluster, options).then((resolved) => execute(resolved, cluster, options))
    : execute(statement, cluster, options);
}

/** The only place where a query starts again. The binder learns each fact once, so the loop ends. */
async function execute(statement: QueryStatement, cluster: QueryCluster, options: QueryOptions): Promise<QueryResult> {
  const traces = options.traces === true;
  if (statement.kind !== "select" && statement.kind !== "explain") {
    const run = new QueryRun(cluster, options, traces);
    return await inRun(run, () => waitFor(show(run, statement)));
  }
  const explained = statement.kind === "explain" ? statement : undefined;
  const binder = new Binder(
    statement.kind === "explain" ? statement.select : statement,
    cluster,
    options,
    explained !== undefined,
  );
  for (;;) {
    const run = new QueryRun(cluster, binder.options, traces || explained?.analyze === true);
    let result: QueryResult;
    try {
      const opening = inRun(run, (steps) => runSelect(run, binder, explained, steps));
      result = opening instanceof Promise ? await opening : opening;
    } catch (error) {
      await binder.learnFrom(error);
      continue;
    }
    if (!binder.checksColumns || (await keepIfComplete(result, binder))) return binder.annotate(result);
  }
}

/** Closes the result, unless it has all series. */
async function keepIfComplete(result: QueryResult, binder: Binder): Promise<boolean> {
  let isComplete = false;
  try {
    isComplete = !(await binder.learnFromColumns(result));
    return isComplete;
  } finally {
    if (!isComplete) await result.batches[Symbol.asyncIterator]().return?.();
  }
}

type OpenResult = ResultSet & Pick<QueryResult, "sources">;

/** Closes the run if it fails before it has a result. */
function inRun(run: QueryRun, open: (steps: WatchedSteps) => Steps<OpenResult>): QueryResult | Promise<QueryResult> {
  return drive(openOrClose(run, open), run.pacer);
}

function* openOrClose(run: QueryRun, open: (steps: WatchedSteps) => Steps<OpenResult>): Steps<QueryResult> {
  const { deadline, signal } = run.options;
  const steps = new WatchedSteps(deadline.clock);
  try {
    throwIfAborted(signal);
    return {
      ...(yield* open(steps)),
      notes: run.notes,
      revisedFrom: () => run.findings.all.flatMap(({ kind, time }) => (kind === METER_REVISION ? time : [])),
      namedSeries: () => run.namedSeries,
      bufferedBytes: () => run.budget.usedBytes,
      received: () => run.received,
      steps: () => steps.figures,
    };
  } catch (error) {
    yield run.close();
    throwIfAborted(signal);
    throw asRingtideError(error);
  }
}

function* runSelect(
  run: QueryRun,
  binder: Binder,
  explained: ExplainStatement | undefined,
  steps: WatchedSteps,
): Steps<OpenResult> {
  const { traces, takesSets, takesDevices, listsDevices, mixesDevices } = run.options;
  const { select, plan, needsHints } = preparedQuery(binder, run) ?? (yield* waitFor(planQuery(binder, run)));
  const watched = explained !== undefined || traces === true ? steps : undefined;
  const planned = yield* needsHints && watched === undefined
    ? waitFor(runWithHints(run, binder, plan))
    : runPlanInSteps(run, plan, NOTES_OBSERVER, watched);
  if (explained !== undefined) return yield* waitFor(explain(run, explained, steps, plan, planned));
  const { partitionKey, answer } = plan;
  const hasSets = hasTagSets({ select, plan });
  const returnsPartitions =
    partitionKey === "device" ? takesDevices === true : takesSets === true && partitionKey !== undefined;
  const context = { source: plan.source, findings: run.findings };
  const checked = sharesColumns(plan) ? watchResult(planned, select, context) : planned;
  let rows = addWindowEnds(checked, select, plan.source);
  // Front ends that take sets have resolved the names themselves. SELECT INTO, which also lists devices, has not.
  if (hasSets && run.rules.hasNotes && (!returnsPartitions || listsDevices === true))
    rows = { ...rows, batches: yield* notedBatches(run, select, rows) };
  if (partitionKey !== undefined && !returnsPartitions && rows.foundNothing !== true)
    rows = addKeyColumns(rows, partitionKey, answer.timesOrdered && mixesDevices !== true, run.pacer);
  const { columns, batches, foundNothing, last } = rows;
  return {
    ...(foundNothing === true ? answerOfNothing(plan) : answer),
    columns: columns.map(({ name, type }) => ({ name, ...typedAs(type) })),
    ...(last !== undefined && { lastNames: last.names }),
    batches: new ClosingBatches(run, answer.hasTime || returnsPartitions ? batches : mapBatches(batches, withoutTimes)),
    finalNotes: () => notesOnFindings(run, binder.statement),
    sources: () => sourcesOf(select, rows, planned.found),
  };
}

function withoutTimes({ rows, columns }: ColumnBatch): ColumnBatch {
  return { rows, times: undefined, columns };
}

function answerOfNothing({ answer, replicaSteps }: Plan): Plan["answer"] {
  const { hasTime, operation } = answer;
  const isUnfilled = operation === "FILL" && replicaSteps.every(({ kind }) => kind !== "fillAt");
  return { hasTime, descending: false, timesOrdered: true, operation: isUnfilled ? "QUERY" : operation };
}
