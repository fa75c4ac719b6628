/* What the explorer shows. It lives in the URL, so that a link or a reload restores it. */

import type { CalendarRange } from "@ringtide/proto";
import { useEffect } from "preact/hooks";
import { isCalendarRange } from "../plot/calendar.ts";
import type { Style } from "../plot/curve.ts";
import { type Range, validRange } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { href, replaceRoute, useRoute } from "../ui/route.ts";
import { readStored, writeStored } from "../ui/storage.ts";
import { AGGREGATES, type AggregateName, INTERVALS, type Interval } from "./aggregates.ts";

/** The ranges that end now. */
export const RECENT = [
  { name: "5m", title: "5 minutes", ms: 300_000 },
  { name: "1h", title: "1 hour", ms: 3_600_000 },
  { name: "24h", title: "24 hours", ms: 86_400_000 },
  { name: "7d", title: "7 days", ms: 7 * 86_400_000 },
  { name: "30d", title: "30 days", ms: 30 * 86_400_000 },
] as const;

export type Period = (typeof RECENT)[number]["name"] | CalendarRange | "all" | Range;

export interface View {
  /** From a link, so not validated. */
  readonly paths: readonly string[];
  /** Undefined lets the first series choose. */
  readonly period: Period | undefined;
  readonly isLive: boolean;
  readonly style: Style;
  /** Undefined draws the points. */
  readonly aggregate: AggregateName | undefined;
  /** Undefined lets the length of the range choose. */
  readonly interval: Interval | undefined;
  /** Whether each curve has a scale. Undefined lets their units and values choose. */
  readonly isSeparate: boolean | undefined;
  /** That of the times and the calendar. Undefined is the user's. */
  readonly zone: string | undefined;
}

/** Returns the name under which the browser knows the zone, or undefined if it does not. */
function knownZone(timeZone: string | null): string | undefined {
  if (timeZone === null) return undefined;
  try {
    return new Intl.DateTimeFormat("en", { timeZone }).resolvedOptions().timeZone;
  } catch (thrown) {
    if (thrown instanceof RangeError) return undefined;
    throw thrown;
  }
}

function periodOf(parameters: URLSearchParams): Period | undefined {
  const [from, to] = ["from", "to"].map((key) => /^-?\d{1,19}$/.exec(parameters.get(key) ?? "")?.[0]);
  if (from !== undefined && to !== undefined) return validRange({ from: BigInt(from), to: BigInt(to) });
  const range = parameters.get("range");
  return range === "all" || isCalendarRange(range) ? range : RECENT.find(({ name }) => name === range)?.name;
}

export function queryOf({ paths, period, isLive, style, aggregate, interval, isSeparate, zone }: View): string {
  const parameters = new URLSearchParams(paths.map((path) => ["series", path]));
  if (typeof period === "string") parameters.set("range", period);
  if (typeof period === "object") for (const key of ["from", "to"] as const) parameters.set(key, String(period[key]));
  if (isLive) parameters.set("live", "1");
  if (style !== "auto") parameters.set("lines", style);
  if (aggregate !== undefined) parameters.set("aggregate", aggregate);
  if (interval !== undefined) parameters.set("per", interval.name);
  if (isSeparate !== undefined) parameters.set("scales", isSeparate ? "separate" : "common");
  if (zone !== undefined) parameters.set("zone", zone);
  return parameters.toString();
}

function viewOf(parameters: URLSearchParams): View {
  return {
    paths: [...new Set(parameters.getAll("series"))],
    period: periodOf(parameters),
    isLive: parameters.get("live") === "1",
    style: (["lines", "steps", "bars", "xy"] as const).find((each) => each === parameters.get("lines")) ?? "auto",
    aggregate: (Object.keys(AGGREGATES) as AggregateName[]).find((each) => each === parameters.get("aggregate")),
    interval: INTERVALS.find(({ name }) => name === parameters.get("per")),
    isSeparate: parameters.has("scales") ? parameters.get("scales") === "separate" : undefined,
    zone: knownZone(parameters.get("zone")),
  };
}

/** A URL without parameters, such as that of the navigation, returns to the user's last view. */
export function useView(): readonly [View, (change: Partial<View>) => void] {
  const key = `explorer.${useConsole().user}`;
  const { page, parameters } = useRoute();
  const query = parameters.toString();
  // The user may choose another zone on another page.
  const store = (last: View): void =>
    void writeStored(key, last.paths.length === 0 ? "" : queryOf({ ...last, zone: undefined }));
  useEffect(() => {
    if (page !== "explorer") return;
    const stored = readStored(key, (value) => typeof value === "string");
    if (query !== "") store(viewOf(parameters));
    else if (stored) replaceRoute("explorer", stored);
  }, [query]);
  const view = viewOf(parameters);
  const update = (change: Partial<View>): void => {
    const next = change.paths?.length === 0 ? "" : queryOf({ ...view, ...change });
    store({ ...view, ...change });
    // The browser's Back button undoes a zoom.
    if (change.period === undefined) replaceRoute("explorer", next);
    else location.hash = href("explorer", next);
  };
  return [view, update];
}

/** Writes the zone and the period into the URL, because the defaults would differ for somebody else, or later. */
export function useCompleteUrl(view: View, zone: string, drawnPeriod: Period | undefined): void {
  const { hash } = location;
  const { page } = useRoute();
  const complete = queryOf({ ...view, zone: view.zone ?? zone, period: view.period ?? drawnPeriod });
  useEffect(() => {
    const isShown = page === "explorer" && location.hash === hash && view.paths.length > 0;
    if (isShown && complete !== queryOf(view)) replaceRoute("explorer", complete);
  }, [hash, complete]);
}
