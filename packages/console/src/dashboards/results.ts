/* Keeps the result of a panel current. Ages come from the node's time and a monotonic clock, never from the browser's date. */

import type { DashboardRange, Panel, PanelRequest, PanelResult } from "@ringtide/proto";
import { useEffect, useState } from "preact/hooks";
import { type CallError, call, UNREACHABLE } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";

/** Longer than the node's own limit, whose error says more. */
const TIMEOUT_MS = 25_000;
/** A result is marked once its successor is this late. */
const LATE_MS = 10_000;
const MIN_INTERVAL_MS = 2000;
const MAX_INTERVAL_MS = 30_000;
/** A plot is refreshed when it has moved by about a pixel. */
const PLOT_PIXELS = 720;

/** Runs two requests at a time. Each mounted panel has at most one waiting, and an aborted one ends at once in its turn. */
class RequestQueue {
  #free = 2;
  readonly #waiting: (() => void)[] = [];

  async run(body: PanelRequest, signal: AbortSignal): Promise<PanelResult> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await call("panel", { body, signal, timeoutMs: TIMEOUT_MS });
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }
}

// A browser opens six connections to a node. Slow plots must leave some for the values and for the check of the node.
const valueQueue = new RequestQueue();
const otherQueue = new RequestQueue();

let nodeOffsetMs: number | undefined;

/** Undefined until a panel has a result. */
export function nodeNowMs(): number | undefined {
  return nodeOffsetMs === undefined ? undefined : nodeOffsetMs + performance.now();
}

export function useRenderEverySecond(): void {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1000);
    return () => clearInterval(timer);
  }, []);
}

/** True for the rows of SELECT LAST. */
export function hasLastPoints({ rowUnits, computedFrom }: PanelResult): boolean {
  return rowUnits !== undefined && computedFrom === undefined;
}

interface PanelState {
  readonly result: PanelResult | undefined;
  /** Not set for an outage that the banner reports. */
  readonly error: CallError | undefined;
  /** The age of a result that could not be refreshed. */
  readonly outdatedMs: number | undefined;
}

export function usePanelResult({ kind, sql }: Panel, range: DashboardRange): PanelState {
  const { zone, isConnected } = useConsole();
  const request = { kind, sql, range, zone };
  const pixelMs = "lastMs" in range ? range.lastMs / PLOT_PIXELS : Infinity;
  // Last values are cheap whatever the range is, but aggregates are not.
  const [isLast, setLast] = useState(kind === "value");
  const intervalMs = isLast ? MIN_INTERVAL_MS : Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, pixelMs));
  const { data, error, refresh } = usePoll(
    async (signal) => {
      const result = await (isLast ? valueQueue : otherQueue).run(request, signal);
      nodeOffsetMs = result.nowMs - performance.now();
      return { result, receivedMs: performance.now() };
    },
    intervalMs,
    JSON.stringify(request),
  );
  useEffect(() => {
    if (data !== undefined) setLast(hasLastPoints(data.result));
  }, [data]);
  useEffect(() => {
    if (isConnected && (data ?? error) !== undefined) refresh();
  }, [isConnected]);
  useRenderEverySecond();
  if (data === undefined || error?.code === "NO_PERMISSION") return { result: undefined, error, outdatedMs: undefined };
  const ageMs = performance.now() - data.receivedMs;
  const isOutdated = !isConnected || error !== undefined || ageMs > intervalMs + LATE_MS;
  return {
    result: data.result,
    error: !isConnected && error?.code === UNREACHABLE ? undefined : error,
    outdatedMs: isOutdated ? ageMs : undefined,
  };
}
