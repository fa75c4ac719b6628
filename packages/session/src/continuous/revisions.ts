/*
 * A reading of a meter changes the `consumption` of earlier windows: its step began at the previous reading, and it may
 * show that others were wrong. A run therefore computes those windows again, and so do the queries that read them.
 */

import { hasCode, ticksOf } from "@ringtide/common";
import { earlier, later } from "@ringtide/query";
import {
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

/** Rewrites the windows before a run that its readings affect. Returns a warning if some are too far back. */
export async function reviseEarlierWindows(
  options: SessionServiceOptions,
  parts: RevisionParts,
  run: Run,
): Promise<string | undefined> {
  const { assignment, definition, range } = run;
  const { schedule, timing, inexactness } = definition;
  if (inexactness !== undefined) return undefined;
  const revised = await revisedFrom(options, parts, run);
  if (revised === undefined) return undefined;
  const wanted = later(revised, schedule.rangeOf(schedule.first).start);
  const every = roughTicks(timing.every, options.precision);
  const first = later(wanted, range.start - MAX_RUNS * every);
  for (let start = first, length = RUNS_PER_STATEMENT * every; start < range.start; ) {
    const end = earlier(start + length, range.start);
    try {
      await computeRun(options, parts, { ...run, range: { start, end } });
      start = end;
    } catch (error) {
      if (length === every || !hasCode(error, "QUERY_TOO_LARGE", "QUERY_TIMEOUT")) throw error;
      length = every;
    }
  }
  if (first === wanted) return undefined;
  const [from, to] = [wanted, first].map((time) =>
    formatTimestamp(time, options.precision, assignment.query.order.zone),
  );
  return `the windows from ${from} to ${to} lack the consumption of a meter that was silent for more than ${MAX_RUNS} runs: compute them again with SELECT INTO`;
}

/** Returns undefined unless the query or an upstream query reads meters. */
async function revisedFrom(
  options: SessionServiceOptions,
  parts: RevisionParts,
  run: Run,
): Promise<bigint | undefined> {
  const { assignment, definition, border, range } = run;
  const upstream = parts.chains.allUpstreamOf(definition);
  const rows = definition.grid.rowsOf(range);
  if (rows.start >= rows.end) return undefined;
  let from: bigint | undefined;
  for (const [source, query] of [[definition, assignment.query] as const, ...upstream]) {
    if (source.translated !== undefined) continue;
    const delay = earlier(ticksOf(MAX_DELAY_MS, options.precision), roughTicks(source.timing.every, options.precision));
    const start = rows.start - delay;
    const select = selectOfMeters(source, { start, end: rows.readEnd });
    if (select === undefined) continue;
    // The creator of a downstream query need not be allowed to read the meters.
    const { session, over, kind } = assignment;
    const { ask } = await actAsCreator(options, parts, { query, session, over, kind }, source, border);
    await ask(select, async (working, asked) => {
      const result = await working.open(asked, { mixesDevices: true });
      for await (const _ of result.batches);
      from = (result.revisedFrom?.() ?? []).reduce(earlier, earlier(start, from ?? start));
    });
  }
  if (from === undefined) return undefined;
  // An upstream query writes each window at its start.
  return upstream.reduceRight((time: bigint, [{ grid }]) => grid.rowsOf({ start: time, end: time }).start, from);
}

/** Returns a query that replicas compute, for all meters of a continuous query. */
function selectOfMeters({ statement }: SqlDefinition, { start, end }: RunRange): SelectStatement | undefined {
  const select = levelsOf(statement.body.select).at(-1) as SelectStatement;
  const calls = expressionsOf(select)
    .flatMap(callsIn)
    .filter((call) => call.function === "consumption" || call.function === "meter_defect");
  if (calls.length === 0) return undefined;
  return {
    kind: "select",
    last: false,
    items: calls.map((call) => ({ expression: { ...call, function: "consumption" }, alias: undefined })),
    from: select.from,
    where: callOf("and", [timeIs(">=", start), timeIs("<", end)]),
    ...(select.tagCondition && { tagCondition: select.tagCondition }),
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    alignByDevice: calls.flatMap(seriesIn).every(({ text }) => text !== "**" && nodesOfTarget(text).length === 1),
    descending: false,
    offset: 0,
    limit: undefined,
  };
}
