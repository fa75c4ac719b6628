/* Loads everything that the explorer draws, and keeps it current. */

import { useEffect, useRef } from "preact/hooks";
import { asCallError, type CallError, UNREACHABLE } from "../api/calls.ts";
import { type Polled, usePoll } from "../api/poll.ts";
import { type Cell, querySql, type SqlResult } from "../api/sql.ts";
import { calendarRange, isCalendarRange } from "../plot/calendar.ts";
import { type Curve, isNumeric, kindOf, type Style } from "../plot/curve.ts";
import { type Clock, type Range, roundSteps, ticksOf, validRange } from "../plot/time.ts";
import { readUnits } from "../plot/units.ts";
import { useConsole } from "../ui/context.ts";
import { type Aggregation, aggregateCurves, planAggregation, readAggregate, readEnds } from "./aggregates.ts";
import { curveOf, readSamples, type Samples, sqlOf } from "./samples.ts";
import { extentSql, selectionSql } from "./statements.ts";
import { type Period, queryOf, RECENT, type View } from "./view.ts";
import { readXy, type XyDrawing } from "./xy.ts";

/** What is known about one chosen series. */
export interface Trace {
  readonly path: string;
  error?: CallError;
  type?: string;
  unit?: string | undefined;
  /** Absent if the series has no points. */
  extent?: { readonly first: bigint; readonly last: bigint; readonly lastValue: Cell };
  drawn?: { readonly samples: Samples; readonly curve: Curve; readonly sql: string };
  /** Replaces `drawn` for numbers if the user has chosen an aggregate. There is no curve if no window has a value. */
  aggregated?: {
    readonly result: SqlResult;
    readonly curve: Curve | undefined;
    /** The number of NaN and infinite results. */
    readonly skipped: number;
    /** The last reading of a meter, if there are windows after it. */
    readonly silentSince: bigint | undefined;
    readonly sql: string;
  };
  readonly notes: Set<string>;
}

export interface Drawing {
  readonly period: Period;
  /** The times of the period. */
  readonly asked: Range;
  /** What is drawn. An aggregate extends `asked` to whole windows. */
  readonly range: Range;
  readonly step: bigint;
  readonly style: Style;
  readonly aggregation: Aggregation | undefined;
  /** True if the user has chosen an aggregate, but the range has no dates. */
  readonly isBeyondCalendar: boolean;
  readonly traces: readonly Trace[];
  readonly xy?: XyDrawing;
  /** When the whole range was last read. */
  readonly completeMs: number;
}

const LIVE_MS = 2000;
/** Many series are followed less often, which limits the rate of queries. */
const LIVE_MS_PER_SERIES = 200;
/** After this time the whole range is read again, which finds late rows and deletions. */
const REUSE_MS = 60_000;
const NEVER_MS = 2 ** 31 - 1;
/** Browsers open six connections to a host, and the tree and the session need some too. */
const PARALLEL_QUERIES = 3;

/** Records the error of a series in its trace. Only the loss of the node or of the login fails them all. */
async function forEachTrace(
  traces: readonly Trace[],
  signal: AbortSignal,
  work: (trace: Trace) => Promise<void>,
): Promise<void> {
  const waiting = traces.filter(({ error }) => error === undefined).values();
  const worker = async (): Promise<void> => {
    for (const trace of waiting)
      await work(trace).catch((thrown: unknown) => {
        const error = asCallError(thrown);
        if (signal.aborted || error.code === UNREACHABLE || error.code === "UNAUTHENTICATED") throw error;
        trace.error = error;
      });
  };
  await Promise.all(Array.from({ length: PARALLEL_QUERIES }, worker));
}

/** The range from the first to the last point of the series that can be drawn, with a margin. */
function extentOf(traces: readonly Trace[], clock: Clock): Range | undefined {
  const times = traces
    .flatMap(({ extent, type = "" }) => (extent && kindOf(type) ? [extent.first, extent.last] : []))
    .sort((a, b) => Number(a - b));
  const [first, last] = [times[0], times.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  const margin = first === last ? ticksOf(30_000, clock) : (last - first) / 100n + 1n;
  return validRange({ from: first - margin, to: last + margin });
}

/** 24 hours if the first series has points in them, or less if it is younger. Otherwise, all points. */
function firstPeriod(traces: readonly Trace[], now: bigint, clock: Clock): Period {
  const extent = traces.find((trace) => trace.extent && kindOf(trace.type ?? ""))?.extent;
  if (extent === undefined) return "24h";
  if (extent.first >= now || extent.last < now - ticksOf(RECENT[2].ms, clock)) return "all";
  return RECENT.slice(0, 2).find(({ ms }) => extent.first >= now - ticksOf(ms, clock))?.name ?? "24h";
}

function rangeOf(period: Period, traces: readonly Trace[], now: bigint, clock: Clock): Range {
  if (typeof period === "object") return period;
  if (isCalendarRange(period)) return calendarRange(period, now, clock);
  const { ms } = RECENT.find(({ name }) => name === period) ?? RECENT[2];
  return (period === "all" ? extentOf(traces, clock) : undefined) ?? { from: now - ticksOf(ms, clock), to: now };
}

interface Request {
  readonly view: View;
  readonly clock: Clock;
  readonly pixels: number;
  readonly signal: AbortSignal;
  /** A recent drawing of the same period. */
  readonly known: Drawing | undefined;
}

function knownTrace({ path }: Trace, { known }: Request): Trace | undefined {
  return known?.traces.find((old) => old.path === path && !old.error);
}

async function ask(trace: Trace, sql: string, { signal }: Request, zone = "UTC"): Promise<SqlResult> {
  const result = await querySql(sql, { signal, parameters: { zone } });
  for (const note of result.notes) trace.notes.add(note);
  return result;
}

/** Reads the type, the unit and the extent of a series, unless they are known. */
async function describe(trace: Trace, request: Request): Promise<void> {
  const { view, known, signal } = request;
  const old = knownTrace(trace, request);
  const hasPoints = Boolean(old?.drawn?.samples.list.length || old?.aggregated?.curve);
  if (old !== undefined && (!view.isLive || (known?.period !== "all" && hasPoints)))
    return void Object.assign(trace, old, { notes: new Set(view.isLive ? [] : old.notes) });
  const { columns, rows } = await ask(trace, extentSql(trace.path), request);
  const [first = null, last = null, lastValue = null] = rows[0] ?? [];
  trace.type = columns[2]?.type ?? "";
  const [unit] = old === undefined ? await readUnits(selectionSql([trace.path]), [trace.path], signal) : [old.unit];
  trace.unit = unit ?? undefined;
  if (first !== null && last !== null) trace.extent = { first: BigInt(first), last: BigInt(last), lastValue };
}

async function draw(
  trace: Trace,
  { period, range, step, style, aggregation }: Drawing,
  now: bigint,
  request: Request,
): Promise<void> {
  const { view, known, clock } = request;
  const { path, type = "" } = trace;
  const kind = kindOf(type);
  const isSameStep = known?.step === step && known.aggregation?.interval === aggregation?.interval;
  const isSame = isSameStep && known.range.from === range.from && known.range.to === range.to;
  if (kind === undefined || ((trace.drawn ?? trace.aggregated) !== undefined && isSame && !view.isLive)) return;
  const old = isSame || (isSameStep && known.period === period) ? knownTrace(trace, request) : undefined;
  if (aggregation !== undefined && isNumeric(type)) {
    const source = {
      path,
      aggregation,
      style,
      now,
      clock,
      query: (sql: string) => ask(trace, sql, request, clock.zone),
    };
    const result = await readAggregate(source, old?.aggregated?.result);
    const ends = await readEnds(source, trace.extent?.first);
    const { curves, skipped, isSilent } = aggregateCurves(source, result, ends);
    const curve = curves[0] && { ...curves[0], unit: aggregation.name === "count" ? undefined : trace.unit };
    const sql = selectionSql([path], aggregation, { range, clock });
    trace.aggregated = { result, curve, skipped, silentSince: isSilent ? ends.times[0] : undefined, sql };
    return;
  }
  const hasEarlierPoints = trace.extent !== undefined && trace.extent.first < range.from;
  const query = async (sql: string): Promise<SqlResult["rows"]> => (await ask(trace, sql, request)).rows;
  const source = { path, kind, range, step, clock, now, style, hasEarlierPoints, query };
  const samples = await readSamples(source, old?.drawn?.samples);
  trace.drawn = { samples, curve: { ...curveOf(source, samples), unit: trace.unit }, sql: sqlOf(source, samples) };
}

async function load(request: Request): Promise<Drawing> {
  const { view, clock, pixels, signal, known } = request;
  const traces = view.paths.map((path): Trace => ({ path, notes: new Set() }));
  await forEachTrace(traces, signal, (trace) => describe(trace, request));
  const now = ticksOf(Math.floor(Date.now() / 1000 + 1) * 1000, clock);
  const period = view.period ?? firstPeriod(traces, now, clock);
  const asked = rangeOf(period, traces, now, clock);
  const aggregation = view.aggregate && planAggregation(view.aggregate, view.interval, asked, clock);
  const range = aggregation?.range ?? asked;
  const drawing: Drawing = {
    period,
    asked,
    range,
    step: roundSteps(clock).findLast((each) => each * BigInt(pixels) <= range.to - range.from) ?? 1n,
    style: view.style,
    aggregation,
    isBeyondCalendar: view.aggregate !== undefined && aggregation === undefined,
    traces,
    completeMs: known?.completeMs ?? Date.now(),
  };
  await forEachTrace(traces, signal, (trace) => draw(trace, drawing, now, request));
  if (view.style !== "xy") return drawing;
  const paths = traces.filter(({ type = "", error }) => isNumeric(type) && !error).map(({ path }) => path);
  return { ...drawing, xy: await readXy(paths, selectionSql(paths, aggregation, { range, clock }), clock, signal) };
}

interface LastDrawing {
  readonly drawing?: Drawing;
  readonly atMs?: number;
  reusableFor?: string | undefined;
  /** The period that the first series chose. */
  readonly chosenPeriod?: Period | undefined;
}

/** A change of the view cancels the running queries. The last drawing stays until the next one is complete. */
export function useDrawing(view: View, pixels: () => number): Polled<Drawing> & { readonly isLoading: boolean } {
  const clock = useConsole();
  const last = useRef<LastDrawing>({});
  // Days and months depend on the time zone. The scales, and writing the chosen period into the URL, change no query.
  const period = view.period === last.current.chosenPeriod ? undefined : view.period;
  const read: View = { ...view, period, zone: clock.zone, isSeparate: undefined };
  const periodKey = queryOf({ ...read, paths: [], isLive: false });
  const { data, error, refresh } = usePoll(
    async (signal) => {
      const { drawing, reusableFor } = last.current;
      const isReusable = reusableFor === periodKey && Date.now() - (drawing?.completeMs ?? 0) < REUSE_MS;
      const next = await load({ view, clock, pixels: pixels(), signal, known: isReusable ? drawing : undefined });
      const chosenPeriod = period === undefined ? next.period : undefined;
      const loaded = { drawing: next, atMs: Date.now(), reusableFor: periodKey, chosenPeriod };
      if (!signal.aborted) last.current = next.traces.length === 0 ? {} : loaded;
      return next;
    },
    view.isLive ? Math.max(LIVE_MS, LIVE_MS_PER_SERIES * view.paths.length) : NEVER_MS,
    queryOf(read),
  );
  useEffect(() => {
    const timer = error === undefined || view.isLive ? undefined : setTimeout(refresh, LIVE_MS);
    return () => clearTimeout(timer);
  }, [error]);
  const { drawing, atMs = 0 } = last.current;
  return {
    ...(drawing && { data: drawing, atMs }),
    ...(error && { error }),
    isLoading: data === undefined && error === undefined,
    refresh: () => {
      last.current.reusableFor = undefined;
      refresh();
    },
  };
}
