/* Finds the values in a result, formats them, and compares them with the limits of their panel. */

import type { Panel, PanelResult } from "@ringtide/proto";
import type { Cell, Row } from "../api/sql.ts";
import { isNumeric } from "../plot/curve.ts";
import { shortLabels } from "../plot/names.ts";
import { type Clock, parseTime, timeText } from "../plot/time.ts";
import { partialReasonOf } from "../plot/windows.ts";
import { ageText } from "../ui/format.ts";
import { millisecondsOf } from "./ranges.ts";

export const DEFAULT_STALE_MS = 300_000;
const SIGNIFICANT_DIGITS = 4;

export interface Reading {
  readonly name: string;
  readonly cell: Cell;
  readonly type: string;
  readonly unit: string | null | undefined;
  /** The time since the point, or since the end of the window. An aggregate that is up to date has none. */
  readonly ageMs?: number;
  /** True if all series have newer points, for which the statement returns no value. */
  readonly isSuperseded?: boolean;
  /** The time since the start of the episode or data-driven window. */
  readonly sinceStartMs?: number;
  /** Why the window of the value is partial. */
  readonly partial?: string | undefined;
}

/** Returns a function that says why the window of a row is partial. */
export function partialRowsOf({ windows }: PanelResult, clock: Clock): (row: Row) => string | undefined {
  const reasonAt = partialReasonOf(windows, clock);
  return ([time]) => windows && reasonAt(parseTime(String(time), clock) ?? 0n);
}

/** Returns the end of the window of the row at this time, or undefined if it is the last window of the range. */
function windowEnd(time: bigint, { windows, range }: PanelResult): bigint | undefined {
  if (windows === undefined) return time;
  const lastStart = windows.partialEnd?.rowsFrom;
  const end = windows.isLabeledByEnd ? time : time + BigInt(windows.length);
  if (lastStart === undefined) return range !== undefined && end >= BigInt(range.to) - 1n ? undefined : end;
  if (time >= BigInt(lastStart)) return undefined;
  return end < BigInt(lastStart) ? end : BigInt(lastStart);
}

/** Reads rows like those of SELECT LAST. */
export function readingsOf(result: PanelResult, clock: Clock): Reading[] {
  const { rows, rowUnits, nowMs, computedFrom, oldest } = result;
  const reasonAt = partialReasonOf(result.windows, clock);
  // A point in the future is in no result yet.
  const supersededMs = computedFrom !== undefined && oldest && oldest.timeMs < nowMs ? oldest.timeMs : -Infinity;
  return rows.map(([timeCell, name, cell = null, type], at): Reading => {
    const reading = { name: String(name), cell, type: String(type), unit: rowUnits?.[at] };
    const time = parseTime(String(timeCell), clock);
    if (time === undefined) return reading;
    if (computedFrom === "periods") return { ...reading, sinceStartMs: nowMs - millisecondsOf(time, clock) };
    const partial = reasonAt(time);
    const end = windowEnd(time, result);
    if (end === undefined) return { ...reading, partial };
    const endMs = millisecondsOf(end, clock);
    return { ...reading, partial, ageMs: nowMs - endMs, isSuperseded: endMs < supersededMs };
  });
}

/** Also leaves out a measurement that all names end with, which the title of the panel is about. */
export function shortNames(names: readonly string[]): readonly string[] {
  const short = shortLabels(names, 1);
  const end = /\.\p{L}[\p{L}\w]*$/u.exec(short[0] ?? "")?.[0];
  return end && short.every((name) => name.endsWith(end)) ? short.map((name) => name.slice(0, -end.length)) : short;
}

export function valueText(cell: Cell, type: string, { decimals }: Panel, clock: Clock): string {
  if (cell === null) return "–";
  const time = type === "TIMESTAMP" ? parseTime(String(cell), clock) : undefined;
  if (time !== undefined) return timeText(time, clock);
  const value = Number(cell);
  if (!isNumeric(type) || !Number.isFinite(value)) return String(cell);
  if (type.startsWith("INT")) return BigInt(cell).toLocaleString("en-US");
  const magnitude = value === 0 ? 0 : Math.floor(Math.log10(Math.abs(value)));
  if (magnitude >= 15 || (decimals === undefined && magnitude < -6)) return value.toExponential(SIGNIFICANT_DIGITS - 1);
  return value.toLocaleString("en-US", {
    minimumFractionDigits: decimals ?? 0,
    maximumFractionDigits: decimals ?? Math.max(0, SIGNIFICANT_DIGITS - 1 - magnitude),
    signDisplay: "negative",
  });
}

/** A point in the future is marked too, because it hides the points that arrive until then. */
export function staleText(ageMs: number | undefined, { staleAfterMs = DEFAULT_STALE_MS }: Panel): string | undefined {
  if (ageMs === undefined || staleAfterMs === 0) return undefined;
  if (ageMs > staleAfterMs) return `Stale: ${ageText(ageMs)} old`;
  return -ageMs > Math.max(staleAfterMs, DEFAULT_STALE_MS) ? `${ageText(-ageMs)} in the future` : undefined;
}

/** Says why a value must not be taken for the current one. */
export function outdatedText({ ageMs, isSuperseded }: Reading, panel: Panel): string | undefined {
  return isSuperseded ? `Not current: ${ageText(ageMs ?? 0)} old` : staleText(ageMs, panel);
}
