/* The driver of a query: it binds and plans the statement, runs the plan, and adds advice. */

import { asRingtideError } from "@ringtide/common";
import type { ExplainStatement, SelectStatement } from "@ringtide/sql";
import { type ColumnBatch, typedAs } from "@ringtide/tsfile";
import { runWithHints } from "./advice/hints.ts";
import { notedBatches } from "./advice/notes.ts";
import { NOTES_OBSERVER, runWithNotes } from "./advice/observer.ts";
import { notesOnFindings } from "./advice/warnings.ts";
import type { QueryCluster, QueryOptions, QueryResult, QueryStatement, ResultSet } from "./api.ts";
import { executeWithFallbacks } from "./bind/fallbacks.ts";
import { prepareSelect } from "./bind/prepare.ts";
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
import { mapBatches, partitioned } from "./partitions.ts";
import { allSets } from "./plan/sets.ts";
import type { TagSet } from "./set-batch.ts";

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
  return executeWithFallbacks(statement, cluster, options, executeOnce);
}

async function executeOnce(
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
      const { batches } = await runWithNotes(run, allSets(select, select.alignByTags?.keys ?? [], run, measurement));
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
  const { statement, plan } = await prepareSelect(run, query.kind === "explain" ? query.select : query, runWithNotes);
  const planned = await (query.kind === "explain" || traces === true
    ? runPlan(run, plan, NOTES_OBSERVER, steps)
    : runWithHints(run, query, plan));
  if (query.kind === "explain") return await explain(run, query, steps, plan, planned);
  const { partitionKey, answer } = plan;
  const hasSets = hasTagSets({ statement, plan });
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
    sources: () => sourcesOf(statement, rows, planned.found),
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
