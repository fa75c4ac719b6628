/* Tells the partial windows of a result from the whole ones. */

import type { ResultWindows, WindowsRequest, WindowsResponse } from "@ringtide/proto";
import { useEffect, useState } from "preact/hooks";
import { asCallError, type CallError, call } from "../api/calls.ts";
import type { Curve } from "./curve.ts";
import { type Clock, floorTo, shortTimeText, ticksOf } from "./time.ts";

export const IN_PROGRESS = "in progress";
/** A reason of its own kind: the window is whole, but its meter had an outage. */
export const ESTIMATED = "estimated between readings";

/** Returns why the window of the row at this time is partial, or undefined if it is whole. */
export type PartialReason = (time: bigint) => string | undefined;

export function partialReasonOf(windows: ResultWindows | undefined, clock: Clock): PartialReason {
  if (windows === undefined) return () => undefined;
  const { length, partialStart, partialEnd } = windows;
  // A bound such as `now() - 1d` has a fraction of a second, which says nothing about a long window.
  const resolution = BigInt(length) >= ticksOf(60_000, clock) ? ticksOf(1000, clock) : 1n;
  const text = (time: string): string => shortTimeText(floorTo(BigInt(time), resolution), clock);
  const start = partialStart && {
    before: BigInt(partialStart.rowsBefore),
    reason: `only from ${text(partialStart.countedFrom)}`,
  };
  const end = partialEnd && {
    from: BigInt(partialEnd.rowsFrom),
    reason: partialEnd.countedUntil === undefined ? IN_PROGRESS : `only until ${text(partialEnd.countedUntil)}`,
  };
  return (time) => {
    const endReason = end !== undefined && time >= end.from ? end.reason : undefined;
    if (start === undefined || time >= start.before) return endReason;
    return endReason === undefined ? start.reason : `${start.reason}, ${endReason}`;
  };
}

/** Marks the points of partial windows, and adds the reason to their readings. */
export function withPartialWindows<Marked extends Curve>(curve: Marked, reasonAt: PartialReason): Marked {
  const partial = new Map<number, string>();
  for (let at = 0; at < curve.xs.length; at++) {
    const reason = reasonAt(curve.read(at)[0]);
    if (reason !== undefined && !Number.isNaN(curve.ys[at])) partial.set(at, reason);
  }
  const read: Curve["read"] = (at) => {
    const [time, value] = curve.read(at);
    const reason = partial.get(at);
    if (reason === undefined) return [time, value];
    return [time, value, reason === ESTIMATED ? reason : `partial window: ${reason}`];
  };
  return { ...curve, partial, read };
}

/** A statement that has run through `/sql`. */
export interface RunStatement {
  readonly sql: string;
  readonly zone: string;
  /** By `performance.now()`. */
  readonly startMs: number;
}

/** Asks the node for the windows of a statement's result. Returns undefined until it has answered. */
export function useWindows({
  sql,
  zone,
  startMs,
}: RunStatement): (WindowsResponse & { error?: CallError }) | undefined {
  const [state, setState] = useState<ReturnType<typeof useWindows>>(undefined);
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    const body: WindowsRequest = { sql, zone, ageMs: performance.now() - startMs };
    call<WindowsResponse>("windows", { body, signal }).then(setState, (thrown: unknown) => {
      if (!signal.aborted) setState({ error: asCallError(thrown) });
    });
    return () => abort.abort();
  }, [sql, zone, startMs]);
  return state;
}
