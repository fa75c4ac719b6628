/* Validates the JSON of a dashboard. Log entries pass through it too, so a later release must not make it stricter. */

import { RingtideError, utf8Bytes } from "@ringtide/common";
import type { Dashboard, DashboardRange, Panel } from "@ringtide/proto";

const MAX_PANELS = 24;
const MAX_BYTES = 64 * 1024;
/** About 285 years, which fit in a timestamp of any precision. */
const MAX_MS = 9e12;

interface Rule {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

function text(min: number, max: number): Rule {
  return {
    expected: `a text of ${min} to ${max} characters`,
    accepts: (value) => typeof value === "string" && value.trim().length >= min && value.length <= max,
  };
}

function integer(min: number, max: number): Rule {
  return {
    expected: `an integer from ${min} to ${max}`,
    accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  };
}

function oneOf(...values: readonly unknown[]): Rule {
  return { expected: `one of ${values.join(", ")}`, accepts: (value) => values.includes(value) };
}

function optional({ expected, accepts }: Rule): Rule {
  return { expected, accepts: (value) => value === undefined || accepts(value) };
}

const PANEL: Record<keyof Panel, Rule> = {
  title: text(0, 100),
  kind: oneOf("plot", "value", "table"),
  sql: text(1, 8000),
  isWide: optional(oneOf(true, false)),
  lines: optional(oneOf("auto", "lines", "steps")),
  unit: optional(text(0, 20)),
  decimals: optional(integer(0, 10)),
  low: optional({ expected: "a number", accepts: Number.isFinite }),
  high: optional({ expected: "a number", accepts: Number.isFinite }),
  staleAfterMs: optional(integer(0, MAX_MS)),
};

const DASHBOARD: Record<keyof Dashboard, Rule> = {
  name: text(1, 100),
  range: { expected: "an object with lastMs, or with fromMs and toMs", accepts: isObject },
  panels: {
    expected: `a list of at most ${MAX_PANELS} panels`,
    accepts: (value) => Array.isArray(value) && value.length <= MAX_PANELS,
  },
};

/** Returns a copy whose properties have a fixed order, so that equal dashboards have equal JSON. */
export function checkedDashboard(value: unknown): Dashboard {
  const { name, range, panels } = checked<Dashboard>(value, DASHBOARD, "the dashboard");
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
  const panel = checked<Panel>(value, PANEL, subject);
  if (panel.low !== undefined && panel.high !== undefined && panel.low > panel.high)
    throw invalid(`the low limit of ${subject} is above its high limit`);
  return panel;
}

export function checkedRange(value: unknown): DashboardRange {
  const subject = "the time range";
  if (isObject(value) && "lastMs" in value)
    return checked<{ lastMs: number }>(value, { lastMs: integer(1, MAX_MS) }, subject);
  const time = integer(-MAX_MS, MAX_MS);
  const range = checked<{ fromMs: number; toMs: number }>(value, { fromMs: time, toMs: time }, subject);
  if (range.fromMs >= range.toMs) throw invalid("the time range must end after it begins");
  return range;
}

function checked<Shape>(value: unknown, rules: Record<keyof Shape, Rule>, subject: string): Shape {
  if (!isObject(value)) throw invalid(`${subject} must be a JSON object`);
  const unknown = Object.keys(value).find((name) => !Object.hasOwn(rules, name));
  if (unknown !== undefined)
    throw invalid(
      `${subject} has the unknown property '${unknown.slice(0, 40)}': use ${Object.keys(rules).join(", ")}`,
    );
  const copy: Record<string, unknown> = {};
  for (const [name, { expected, accepts }] of Object.entries<Rule>(rules)) {
    if (!accepts(value[name])) throw invalid(`'${name}' of ${subject} must be ${expected}`);
    if (value[name] !== undefined) copy[name] = value[name];
  }
  return copy as Shape;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function invalid(message: string): RingtideError {
  return new RingtideError("DASHBOARD_INVALID", message);
}
