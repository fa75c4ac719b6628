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
  /** Only a single point has an age. */
  readonly ageMs?: number;
  /** Why the window of the value is partial. */
  readonly partial?: string | undefined;
}

/** Returns a function that says why the window of a row is partial. */
export function partialRowsOf({ windows }: PanelResult, clock: Clock): (row: Row) => string | undefined {
  const reasonAt = partialReasonOf(windows, clock);
  return ([time]) => windows && reasonAt(parseTime(String(time), clock) ?? 0n);
}

/** Returns each series of SELECT LAST, or else the newest value of each column for each device or tag set. */
export function readingsOf(result: PanelResult, clock: Clock): Reading[] {
  const { columns, rows, units, rowUnits, nowMs } = result;
  const msOf = (cell: Cell | undefined): number => millisecondsOf(parseTime(String(cell), clock) ?? 0n, clock);
  if (rowUnits !== undefined)
    return rows.map(([time, name, cell = null, type], at) => ({
      name: String(name),
      cell,
      type: String(type),
      unit: rowUnits[at],
      ageMs: nowMs - msOf(time),
    }));
  const firstKey = columns[0]?.name === "Time" ? 1 : 0;
  // Unlike those of values, the columns of devices and tags are named neither by a path nor by a call.
  const firstValue = columns.findIndex(
    ({ name, type }, at) => at >= firstKey && (type !== "TEXT" || /^root\.|\(/.test(name) || at === columns.length - 1),
  );
  const ordered = firstKey === 0 ? rows : rows.toSorted((a, b) => msOf(a[0]) - msOf(b[0]));
  const readings = new Map<string, Reading>();
  const partialOf = partialRowsOf(result, clock);
  for (const [index, row] of ordered.entries()) {
    const keys = row.slice(firstKey, firstValue).map(String);
    for (const [at, { name, type }] of columns.entries()) {
      const id = JSON.stringify([firstKey === 0 ? index : keys, at]);
      const cell = row[at] ?? null;
      if (at < firstValue || (cell === null && readings.has(id))) continue;
      const parts = keys.length > 0 && columns.length === firstValue + 1 ? keys : [...keys, name];
      readings.set(id, { name: parts.join(" "), cell, type, unit: units[at], partial: partialOf(row) });
    }
  }
  return [...readings.values()];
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

/** Says which limit a value violates. A table has room only for the first character. */
export function limitText(cell: Cell, type: string, { low, high }: Panel): string | undefined {
  if (cell === null || !isNumeric(type) || (low ?? high) === undefined) return undefined;
  const value = Number(cell);
  if (high !== undefined && value > high) return `▲ Above ${high}`;
  if (low !== undefined && value < low) return `▼ Below ${low}`;
  return Number.isNaN(value) ? "? Not a number" : undefined;
}

/** A point in the future is marked too, because it hides the points that arrive until then. */
export function staleText(ageMs: number | undefined, { staleAfterMs = DEFAULT_STALE_MS }: Panel): string | undefined {
  if (ageMs === undefined || staleAfterMs === 0) return undefined;
  if (ageMs > staleAfterMs) return `Stale: ${ageText(ageMs)} old`;
  return -ageMs > Math.max(staleAfterMs, DEFAULT_STALE_MS) ? `${ageText(-ageMs)} in the future` : undefined;
}
