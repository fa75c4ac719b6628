/* The driver of a query: it binds and plans the statement, runs the plan, and adds advice. */

import { asRingtideError } from "@ringtide/common";
import type { ExplainStatement } from "@ringtide/sql";
import { type ColumnBatch, typedAs } from "@ringtide/tsfile";
import { runWithHints } from "./advice/hints.ts";
import { notedBatches } from "./advice/notes.ts";
import { NOTES_OBSERVER, runWithNotes } from "./advice/observer.ts";
import { notesOnFindings } from "./advice/warnings.ts";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement, ResultSet } from "./api.ts";
import { Binder } from "./bind/binder.ts";
import { hasNeedlessQuotes, resolveQuotes } from "./bind/quoted-names.ts";
import { throwIfAborted } from "./budget.ts";
import { hasTagSets, runPlan, sharesColumns } from "./coordinator/execute.ts";
import { explain, WatchedSteps } from "./coordinator/explain.ts";
import { closingBatches, QueryRun } from "./coordinator/reply.ts";
import { show } from "./coordinator/show.ts";
import { sourcesOf } from "./coordinator/sources.ts";
import type { Plan } from "./model.ts";
import { METER_REVISION } from "./operators/meters/reports.ts";
import { addKeyColumns } from "./operators/partition-columns.ts";
import { watchResult } from "./operators/rounded-inputs.ts";
import { addWindowEnds } from "./operators/window-ends.ts";
import { mapBatches } from "./partitions.ts";
import { planQuery, preparedQuery } from "./prepared-queries.ts";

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
  return hasNeedlessQuotes(statement, options)
    ? resolveQuotes(statement, cluster, options).then((resolved) => execute(resolved, cluster, options))
    : execute(statement, cluster, options);
}

/** The only place where a query starts again. The binder learns each fact once, so the loop ends. */
async function execute(statement: QueryStatement, cluster: QueryCluster, options: QueryOptions): Promise<QueryResult> {
  const traces = options.traces === true;
  if (statement.kind !== "select" && statement.kind !== "explain") {
    const run = new QueryRun(cluster, options, traces);
    return await inRun(run, () => show(run, statement));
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
      result = await inRun(run, (steps) => runSelect(run, binder, explained, steps));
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
async function inRun(run: QueryRun, open: (steps: WatchedSteps) => Promise<OpenResult>): Promise<QueryResult> {
  const { deadline, signal } = run.options;
  const steps = new WatchedSteps(deadline.clock);
  try {
    throwIfAborted(signal);
    return {
      ...(await open(steps)),
      notes: run.notes,
      revisedFrom: () => run.findings.all.flatMap(({ kind, time }) => (kind === METER_REVISION ? time : [])),
      bufferedBytes: () => run.budget.usedBytes,
      received: () => run.received,
      steps: () => steps.figures,
    };
  } catch (error) {
    await run.close();
    throwIfAborted(signal);
    throw asRingtideError(error);
  }
}

async function runSelect(
  run: QueryRun,
  binder: Binder,
  explained: ExplainStatement | undefined,
  steps: WatchedSteps,
): Promise<OpenResult> {
  const { traces, takesSets, takesDevices, listsDevices, mixesDevices } = run.options;
  const { select, plan, needsHints } = preparedQuery(binder, run) ?? (await planQuery(binder, run));
  const planned = await (explained !== undefined || traces === true
    ? runPlan(run, plan, NOTES_OBSERVER, steps)
    : needsHints
      ? runWithHints(run, binder, plan)
      : runWithNotes(run, plan));
  if (explained !== undefined) return await explain(run, explained, steps, plan, planned);
  const { partitionKey, answer } = plan;
  const hasSets = hasTagSets({ select, plan });
  const returnsPartitions =
    partitionKey === "device" ? takesDevices === true : takesSets === true && partitionKey !== undefined;
  const context = { source: plan.source, findings: run.findings };
  const checked = sharesColumns(plan) ? watchResult(planned, select, context) : planned;
  let rows = addWindowEnds(checked, select, plan.source);
  // Front ends that take sets have resolved the names themselves. SELECT INTO, which also lists devices, has not.
  if (hasSets && run.rules.hasNotes && (!returnsPartitions || listsDevices === true))
    rows = { ...rows, batches: await notedBatches(run, select, rows) };
  if (partitionKey !== undefined && !returnsPartitions && rows.foundNothing !== true)
    rows = addKeyColumns(rows, partitionKey, answer.timesOrdered && mixesDevices !== true, run.pacer);
  const { columns, batches, foundNothing, last } = rows;
  return {
    ...(foundNothing === true ? answerOfNothing(plan) : answer),
    columns: columns.map(({ name, type }) => ({ name, ...typedAs(type) })),
    ...(last !== undefined && { lastNames: last.names }),
    batches: closingBatches(run, answer.hasTime || returnsPartitions ? batches : mapBatches(batches, withoutTimes)),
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
