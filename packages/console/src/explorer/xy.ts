/* Reads the explorer's XY plot. It needs rows with all series, which the node samples as it does for a panel. */

import type { PanelRequest, PanelResult } from "@ringtide/proto";
import { asCallError, type CallError, call } from "../api/calls.ts";
import { completed, type ResultCurves } from "../plot/result-curves.ts";
import { resultXy } from "../plot/result-xy.ts";
import type { Clock } from "../plot/time.ts";

/** Longer than the node's own limit, whose error says more. */
const TIMEOUT_MS = 25_000;

export interface XyDrawing {
  /** The series with numbers. The first is the x-axis. */
  readonly paths: readonly string[];
  readonly sql: string;
  /** Absent with fewer than two series, and after an error. */
  readonly result?: ResultCurves;
  /** The series of each curve. */
  readonly curvePaths?: readonly string[];
  readonly notes?: readonly string[];
  readonly error?: CallError;
}

export async function readXy(
  paths: readonly string[],
  sql: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<XyDrawing> {
  if (paths.length < 2) return { paths, sql };
  // The statement's own bounds replace this range.
  const body: PanelRequest = { kind: "xy", sql, range: { lastMs: 1 }, zone: clock.zone };
  try {
    const { columns, rows, units, windows, notes } = await call<PanelResult>("panel", {
      body,
      signal,
      timeoutMs: TIMEOUT_MS,
    });
    const result = completed(resultXy(columns, rows, clock, { units, windows }));
    const names = columns.slice(1).map(({ name }) => name);
    return {
      paths,
      sql,
      result,
      notes,
      curvePaths: result.curves.map(({ label }) => paths[names.indexOf(label)] ?? ""),
    };
  } catch (thrown) {
    signal.throwIfAborted();
    return { paths, sql, error: asCallError(thrown) };
  }
}
