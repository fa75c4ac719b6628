/* Loads everything that the explorer draws, and keeps it current. */

import { useEffect, useRef } from "preact/hooks";
import { asCallError, type CallError, UNREACHABLE } from "../api/calls.ts";
import { type Polled, usePoll } from "../api/poll.ts";
import { type Cell, querySql, type SqlResult } from "../api/sql.ts";
import { type Curve, kindOf } from "../plot/curve.ts";
import { type Clock, type Range, roundSteps, ticksOf } from "../plot/time.ts";
import { readUnits } from "../plot/units.ts";
import { useConsole } from "../ui/context.ts";
import { curveOf, readSamples, type Samples, sqlOf } from "./samples.ts";
import { extentSql, panelSql } from "./statements.ts";
import { type Period, queryOf, RECENT, type View, validRange } from "./view.ts";

/** What is known about one chosen series. */
export interface Trace {
  readonly path: string;
  error?: CallError;
  type?: string;
  unit?: string | undefined;
  /** Absent if the series has no points. */
  extent?: { readonly first: bigint; readonly last: bigint; readonly lastValue: Cell };
  drawn?: { readonly samples: Samples; readonly curve: Curve; readonly sql: string };
  readonly notes: Set<string>;
}

export interface Drawing {
  readonly period: Period;
  readonly range: Range;
  readonly step: bigint;
  readonly traces: readonly Trace[];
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

async function load({ view, clock, pixels, signal, known }: Request): Promise<Drawing> {
  const knownOf = ({ path }: Trace): Trace | undefined => known?.traces.find((old) => old.path === path && !old.error);
  const traces = view.paths.map((path): Trace => ({ path, notes: new Set() }));
  const ask = async (trace: Trace, sql: string): Promise<SqlResult> => {
    const result = await querySql(sql, { signal, parameters: { zone: "UTC" } });
    for (const note of result.notes) trace.notes.add(note);
    return result;
  };
  await forEachTrace(traces, signal, async (trace) => {
    const old = knownOf(trace);
    const isCurrent = !view.isLive || (known?.period !== "all" && Boolean(old?.drawn?.samples.list.length));
    if (old !== undefined && isCurrent)
      return void Object.assign(trace, old, { notes: new Set(view.isLive ? [] : old.notes) });
    const { columns, rows } = await ask(trace, extentSql(trace.path));
    const [first = null, last = null, lastValue = null] = rows[0] ?? [];
    trace.type = columns[2]?.type ?? "";
    const [unit] = old === undefined ? await readUnits(panelSql([trace.path]), [trace.path], signal) : [old.unit];
    trace.unit = unit ?? undefined;
    if (first !== null && last !== null) trace.extent = { first: BigInt(first), last: BigInt(last), lastValue };
  });
  const now = ticksOf(Math.floor(Date.now() / 1000 + 1) * 1000, clock);
  const period = view.period ?? firstPeriod(traces, now, clock);
  const range = rangeOf(period, traces, now, clock);
  const step = roundSteps(clock).findLast((each) => each * BigInt(pixels) <= range.to - range.from) ?? 1n;
  await forEachTrace(traces, signal, async (trace) => {
    const kind = kindOf(trace.type ?? "");
    const isSame = known?.range.from === range.from && known.range.to === range.to && known.step === step;
    if (kind === undefined || (trace.drawn !== undefined && isSame && !view.isLive)) return;
    const source = {
      path: trace.path,
      kind,
      range,
      step,
      clock,
      now,
      lines: view.lines,
      hasEarlierPoints: trace.extent !== undefined && trace.extent.first < range.from,
      query: async (sql: string) => (await ask(trace, sql)).rows,
    };
    const isContinued = isSame || (known?.step === step && known.period === period);
    const samples = await readSamples(source, isContinued ? knownOf(trace)?.drawn?.samples : undefined);
    trace.drawn = { samples, curve: { ...curveOf(source, samples), unit: trace.unit }, sql: sqlOf(source, samples) };
  });
  return { period, range, step, traces, completeMs: known?.completeMs ?? Date.now() };
}

/** A change of the view cancels the running queries. The last drawing stays until the next one is complete. */
export function useDrawing(view: View, pixels: () => number): Polled<Drawing> & { readonly isLoading: boolean } {
  const clock = useConsole();
  const last = useRef<{ drawing?: Drawing; atMs?: number; reusableFor?: string | undefined }>({});
  const periodKey = queryOf({ ...view, paths: [], isLive: false });
  const { data, error, refresh } = usePoll(
    async (signal) => {
      const { drawing, reusableFor } = last.current;
      const isReusable = reusableFor === periodKey && Date.now() - (drawing?.completeMs ?? 0) < REUSE_MS;
      const next = await load({ view, clock, pixels: pixels(), signal, known: isReusable ? drawing : undefined });
      if (!signal.aborted)
        last.current = next.traces.length === 0 ? {} : { drawing: next, atMs: Date.now(), reusableFor: periodKey };
      return next;
    },
    view.isLive ? Math.max(LIVE_MS, LIVE_MS_PER_SERIES * view.paths.length) : NEVER_MS,
    queryOf(view),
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
