/* Validates the JSON of a dashboard. Log entries pass through it too, so a later release must not make it stricter. */

import { isObject, RingtideError, utf8Bytes } from "@ringtide/common";
import { parseWith } from "@ringtide/common/schema";
import type { Dashboard, DashboardRange, Panel } from "@ringtide/proto";
import * as v from "valibot";
import { fields, INTEGER, listOf, type Schema } from "../base/command-schema.ts";

const MAX_PANELS = 24;
export const MAX_PANEL_SQL_LENGTH = 8000;
const MAX_BYTES = 64 * 1024;
/** About 285 years, which fit in a timestamp of any precision. */
const MAX_MS = 9e12;

function text(min: number, max: number): Schema<string> {
  const hasLength = (value: string): boolean => value.trim().length >= min && value.length <= max;
  return v.message(v.pipe(v.string(), v.check(hasLength)), `must be a text of ${min} to ${max} characters`);
}

function integer(min: number, max: number): Schema<number> {
  return v.message(v.pipe(INTEGER, v.minValue(min), v.maxValue(max)), `must be an integer from ${min} to ${max}`);
}

const LIMIT = v.message(v.pipe(v.number(), v.finite()), "must be a number");

const PANEL = fields({
  title: text(0, 100),
  kind: v.picklist(["plot", "value", "table", "bars", "xy"], "must be one of plot, value, table, bars, xy"),
  sql: text(1, MAX_PANEL_SQL_LENGTH),
  isWide: v.optional(v.boolean("must be one of true, false")),
  lines: v.optional(v.picklist(["auto", "lines", "steps"], "must be one of auto, lines, steps")),
  unit: v.optional(text(0, 20)),
  decimals: v.optional(integer(0, 10)),
  low: v.optional(LIMIT),
  high: v.optional(LIMIT),
  staleAfterMs: v.optional(integer(0, MAX_MS)),
} satisfies Record<keyof Panel, v.GenericSchema>);

const DASHBOARD = fields({
  name: text(1, 100),
  range: v.custom(isObject, "must be an object with lastMs, with calendar, or with fromMs and toMs"),
  panels: v.message(listOf(v.unknown(), MAX_PANELS), `must be a list of at most ${MAX_PANELS} panels`),
} satisfies Record<keyof Dashboard, v.GenericSchema>);

const RELATIVE_RANGE = fields({ lastMs: integer(1, MAX_MS) });
const CALENDAR_RANGE = fields({
  calendar: v.picklist(
    ["today", "yesterday", "thisMonth", "thisYear"],
    "must be one of today, yesterday, thisMonth, thisYear",
  ),
});
const ABSOLUTE_RANGE = fields({ fromMs: integer(-MAX_MS, MAX_MS), toMs: integer(-MAX_MS, MAX_MS) });

/** Returns a copy whose properties have a fixed order, so that equal dashboards have equal JSON. */
export function checkedDashboard(value: unknown): Dashboard {
  const { name, range, panels } = checked(value, DASHBOARD, "the dashboard");
  const dashboard = {
    name: name.trim(),
    range: checkedRange(range),
    panels: panels.map((panel, at) => checkedPanel(panel, `panel ${at + 1}`)),
  };
  const bytes = dashboardBytes(dashboard);
  if (bytes > MAX_BYTES) throw invalid(`the dashboard has ${bytes} bytes, but the limit is ${MAX_BYTES}: split it`);
  return dashboard;
}

/** Each save adds up the sizes of all dashboards. */
const sizes = new WeakMap<Dashboard, number>();

export function dashboardBytes(dashboard: Dashboard): number {
  const bytes = sizes.get(dashboard) ?? utf8Bytes(JSON.stringify(dashboard)).length;
  sizes.set(dashboard, bytes);
  return bytes;
}

export function checkedPanel(value: unknown, subject: string): Panel {
  const panel = checked(value, PANEL, subject) as Panel;
  if (panel.low !== undefined && panel.high !== undefined && panel.low > panel.high)
    throw invalid(`the low limit of ${subject} is above its high limit`);
  return panel;
}

export function checkedRange(value: unknown): DashboardRange {
  const subject = "the time range";
  if (isObject(value) && "lastMs" in value) return checked(value, RELATIVE_RANGE, subject);
  if (isObject(value) && "calendar" in value) return checked(value, CALENDAR_RANGE, subject);
  const range = checked(value, ABSOLUTE_RANGE, subject);
  if (range.fromMs >= range.toMs) throw invalid("the time range must end after it begins");
  return range;
}

function checked<Output>(value: unknown, schema: Schema<Output> & { entries: object }, subject: string): Output {
  if (!isObject(value)) throw invalid(`${subject} must be a JSON object`);
  const names = Object.keys(schema.entries);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw invalid(`${subject} has the unknown property '${unknown.slice(0, 40)}': use ${names.join(", ")}`);
  // Pass a missing property as undefined, so that its error says which values it accepts.
  return parseWith(schema, Object.fromEntries(names.map((name) => [name, value[name]])), "DASHBOARD_INVALID", subject);
}

function invalid(message: string): RingtideError {
  return new RingtideError("DASHBOARD_INVALID", message);
}
