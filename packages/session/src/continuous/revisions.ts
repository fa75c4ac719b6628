/*
 * A reading of a meter changes the `consumption` of earlier windows: its step began at the previous reading, and it may
 * show that others were wrong. A run therefore computes those windows again, and so do the queries that read them.
 */

import { hasCode, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import {
  type Call,
  callOf,
  expressionsOf,
  formatTimestamp,
  levelsOf,
  nodesOfTarget,
  roughTicks,
  type SelectStatement,
  seriesIn,
} from "@ringtide/sql";
import type { SessionServiceOptions } from "../options.ts";
import type { Chains } from "./chains.ts";
import type { SqlDefinition } from "./definition.ts";
import { callsIn } from "./dependences.ts";
import { timeIs } from "./row-grid.ts";
import { actAsCreator, computeRun, type Run, type RunParts } from "./run.ts";
import type { RunRange } from "./schedule.ts";

/** A reading from just before a run may arrive just after it. */
const MAX_DELAY_MS = 60_000;
/** How far back a run may go, and how much one statement covers, in multiples of EVERY. */
const MAX_RUNS = 10_000n;
const RUNS_PER_STATEMENT = 64n;

type RevisionParts = RunParts & { readonly chains: Chains };

interface Revision {
  /** Says which windows could not be rewritten. */
  readonly omitted?: string | undefined;
  /** The first warning about the rewritten windows, such as a spike that has only now been recognized. */
  readonly warning?: string | undefined;
}

/** The effect of the readings in a range. */
interface ReadingsEffect {
  /** The earliest time whose consumption they may change. */
  readonly from: bigint;
  /** The note about a meter whose earlier readings may have expired. */
  readonly missing: string | undefined;
}

/** Rewrites the windows before a run that its readings affect. */
export async function reviseEarlierWindows(
  options: SessionServiceOptions,
  parts: RevisionParts,
  run: Run,
): Promise<Revision> {
  if (run.definition.inexactness !== undefined) return {};
  const discarded = firstDiscardedRange(options, run);
  const resumed = discarded && (await reviseBefore(options, parts, { ...run, range: discarded }));
  const own = await reviseBefore(options, parts, run);
  return { omitted: resumed?.omitted ?? own.omitted, warning: resumed?.warning ?? own.warning };
}

/** DISCARD also drops a run that has failed during its rewrite. The saved progress may be slightly behind that run. */
function firstDiscardedRange({ precision }: SessionServiceOptions, run: Run): RunRange | undefined {
  const { schedule, timing } = run.definition;
  const { last } = run.assignment;
  if (!timing.discards || last === undefined) return undefined;
  const start = schedule.rangeOf(last).end;
  const end = earlier(run.range.start, schedule.rangeOf(schedule.after(last)).end + ticksOf(MAX_DELAY_MS, precision));
  return start < end ? { start, end } : undefined;
}

async function reviseBefore(options: SessionServiceOptions, parts: RevisionParts, run: Run): Promise<Revision> {
  const { assignment, definition, range } = run;
  const { schedule, timing } = definition;
  const effect = await effectOfReadings(options, parts, run);
  if (effect === undefined) return {};
  const wanted = later(effect.from, schedule.rangeOf(schedule.first).start);
  const every = roughTicks(timing.every, options.precision);
  const first = later(wanted, range.start - MAX_RUNS * every);
  let warning: string | undefined;
  let keptBefore: bigint | undefined;
  for (let start = first, length = RUNS_PER_STATEMENT * every; start < range.start; ) {
    const end = earlier(start + length, range.start);
    try {
      const outcome = await computeRun(options, parts, { ...run, range: { start, end } });
      warning ??= outcome.warning;
      keptBefore = outcome.keptBefore ?? keptBefore;
      start = end;
    } catch (error) {
      if (length === every || !hasCode(error, "QUERY_TOO_LARGE", "QUERY_TIMEOUT")) throw error;
      length = every;
    }
  }
  const shown = (time: bigint): string => formatTimestamp(time, options.precision, assignment.query.order.zone);
  const recent = keptBefore === undefined ? undefined : await effectOfNewReadings(options, parts, run, effect);
  warning = recent?.missing ?? warning;
  if (keptBefore !== undefined && recent !== undefined && definition.grid.floor(recent.from) < keptBefore) {
    const omitted = `the windows from ${shown(wanted)} to ${shown(keptBefore)} may lack consumption, because they are older than half the TTL of their source: raise the TTL, and use SELECT INTO for those whose readings still exist`;
    return { omitted, warning };
  }
  if (first === wanted) return { warning };
  const omitted = `the windows from ${shown(wanted)} to ${shown(first)} may lack the consumption of a meter that was silent for more than ${MAX_RUNS} runs: compute them again with SELECT INTO`;
  return { omitted, warning };
}

/** A long FOR reaches windows that are too old to rewrite, but earlier runs have usually completed them. */
async function effectOfNewReadings(
  options: SessionServiceOptions,
  parts: RevisionParts,
  run: Run,
  ofAll: ReadingsEffect,
): Promise<ReadingsEffect | undefined> {
  const { assignment, definition, range } = run;
  const start = assignment.last === undefined ? range.start : definition.schedule.rangeOf(assignment.last).end;
  if (start <= range.start) return ofAll;
  return await effectOfReadings(options, parts, { ...run, range: { ...range, start } });
}

/** Returns undefined unless the query or an upstream query reads meters. */
async function effectOfReadings(
  options: SessionServiceOptions,
  parts: RevisionParts,
  run: Run,
): Promise<ReadingsEffect | undefined> {
  const { assignment, definition, border, range } = run;
  const upstream = parts.chains.allUpstreamOf(definition);
  const rows = definition.grid.rowsOf(range);
  if (rows.start >= rows.end) return undefined;
  let from: bigint | undefined;
  let missing: string | undefined;
  for (const [source, query] of [[definition, assignment.query] as const, ...upstream]) {
    if (source.translated !== undefined) continue;
    const delay = earlier(ticksOf(MAX_DELAY_MS, options.precision), roughTicks(source.timing.every, options.precision));
    const start = rows.start - delay;
    const select = selectOfMeters(source, { start, end: rows.readEnd });
    if (select === undefined) continue;
    // The creator of a downstream query need not be allowed to read the meters.
    const { session, over, kind } = assignment;
    const { ask } = await actAsCreator(options, parts, { order: query.order, session, over, kind }, source, border);
    await ask(select, async (working, asked) => {
      const result = await working.open(asked, { mixesDevices: true });
      for await (const _ of result.batches);
      from = (result.revisedFrom?.() ?? []).reduce(earlier, earlier(start, from ?? start));
      if (source === definition && start >= BigInt(query.order.created))
        missing = result.finalNotes?.().find(({ kind }) => kind === "missingConsumption")?.text;
    });
  }
  if (from === undefined) return undefined;
  // An upstream query writes each window at its start.
  from = upstream.reduceRight((time: bigint, [{ grid }]) => grid.rowsOf({ start: time, end: time }).start, from);
  return { from, missing };
}

/** Returns a query without windows for all meters of a continuous query. */
function selectOfMeters({ statement }: SqlDefinition, { start, end }: RunRange): SelectStatement | undefined {
  const select = levelsOf(statement.body.select).at(-1) as SelectStatement;
  const calls = expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => call.function === "consumption" || call.function === "meter_defect");
  if (calls.length === 0) return undefined;
  const meters = calls.flatMap(seriesIn);
  const hasReferences = meters.some(({ isReference }) => isReference);
  // A reference series can only be read together with a measurement of the devices.
  const companions = meters.every(({ isReference }) => isReference)
    ? select.items
        .flatMap(({ expression }) => seriesIn(expression))
        .filter(({ isReference, isTag }) => !isReference && !isTag)
    : [];
  const expressions = [
    ...calls.map((call): Call => ({ ...call, function: "consumption" })),
    ...companions.map((path) => callOf("count", [{ kind: "series", path }])),
  ];
  return {
    kind: "select",
    last: false,
    items: expressions.map((expression) => ({ expression, alias: undefined })),
    from: select.from,
    where: callOf("and", [timeIs(">=", start), timeIs("<", end)]),
    ...(select.tagCondition && { tagCondition: select.tagCondition }),
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    alignByDevice: hasReferences || meters.every(({ text }) => text !== "**" && nodesOfTarget(text).length === 1),
    descending: false,
    offset: 0,
    limit: undefined,
  };
}
