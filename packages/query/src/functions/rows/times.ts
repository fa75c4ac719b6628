/* The functions that read the local clock. The parser puts the time zone and the precision into their parameters. */

import { assert, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { LocalClock, MAX_CALENDAR_MS, RESOLUTION_MS, type TimeUnit } from "@ringtide/sql";
import { DataType, hasBit, MIN_TIME } from "@ringtide/tsfile";
import type { ClockSpec } from "../../held-model.ts";
import { type Kernel, ofColumns, type Preparation } from "../kernel.ts";
import { halvesOf, NumberWriter, remainderAt, roundedAt } from "../numbers.ts";

export const minute = field("minute", (date) => date.getUTCMinutes());
export const hour = field("hour", (date) => date.getUTCHours());
export const dayOfWeek = field("day", (date) => date.getUTCDay() || 7);
export const day = field("day", (date) => date.getUTCDate());
export const month = field("month", (date) => date.getUTCMonth() + 1);
export const year = field("year", (date) => date.getUTCFullYear());

export const dateTrunc: Preparation = ([first], parameters) => {
  assert(first?.constant?.kind === "text", "the unit of date_trunc is a constant");
  const unit = first.constant.value as TimeUnit;
  const spec = clockSpecOf(unit, parameters);
  const startOf: Compute = (clock, ms) => BigInt(clock.truncate(ms, unit)) * BigInt(spec.ticksPerMs);
  return ofColumns([1], kernelOf(DataType.INT64, spec, startOf));
};

export function clockSpecOf(unit: TimeUnit, parameters: ReadonlyMap<string, string> | undefined): ClockSpec {
  const zone = parameters?.get("zone");
  const precision = parameters?.get("precision") as Precision | undefined;
  assert(zone !== undefined && precision !== undefined, "the parser sets the time zone and the precision");
  return { zone, resolutionMs: RESOLUTION_MS[unit], ticksPerMs: Number(TICKS_PER_MS[precision]) };
}

type Compute = (clock: LocalClock, ms: number) => bigint;

function field(unit: TimeUnit, read: (local: Date) => number): Preparation {
  const compute: Compute = (clock, ms) => BigInt(read(new Date(clock.toLocal(ms))));
  return (_, parameters) => ofColumns([0], kernelOf(DataType.INT32, clockSpecOf(unit, parameters), compute));
}

/** Calls `compute` once for adjacent rows in the same unit. A time without a date, or an overflow, gives null. */
function kernelOf(type: DataType, { zone, resolutionMs, ticksPerMs }: ClockSpec, compute: Compute): Kernel {
  const clock = LocalClock.of(zone);
  return ([column], { rows }) => {
    assert(column?.type === DataType.INT64, "timestamps are stored as INT64");
    const halves = halvesOf(column.values);
    const writer = new NumberWriter(type, rows);
    let lastUnit = Number.NaN;
    let lastOffset = 0;
    let rounded = 0;
    let remainder = 0;
    for (let row = 0; row < rows; row++) {
      const ms = millisecondsAt(halves, row, ticksPerMs);
      if (!hasBit(column.present, row) || Math.abs(ms) > MAX_CALENDAR_MS) continue;
      const local = clock.toLocal(ms);
      const unit = Math.floor(local / resolutionMs);
      if (unit !== lastUnit || local - ms !== lastOffset) {
        const result = compute(clock, ms);
        if (result < MIN_TIME) continue;
        rounded = Number(result);
        remainder = Number(result - BigInt(rounded));
        lastUnit = unit;
        lastOffset = local - ms;
      }
      writer.set(row, rounded, remainder);
    }
    return writer.column();
  };
}

/** Rounds down exactly. As a double, the last nanosecond of an hour would belong to the next hour. */
function millisecondsAt(halves: Int32Array, row: number, ticksPerMs: number): number {
  const ticks = roundedAt(halves, row);
  if (ticksPerMs === 1) return ticks;
  const rest = ticks % ticksPerMs;
  return Math.round((ticks - rest) / ticksPerMs) + Math.floor((rest + remainderAt(halves, row)) / ticksPerMs);
}
