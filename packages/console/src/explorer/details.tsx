/* The text around the explorer's plot: what it shows, what it leaves out, and its SQL. */

import type { JSX } from "preact";
import { isBand } from "../plot/curve.ts";
import { Swatch } from "../plot/readout.tsx";
import { remarksOf } from "../plot/result-plot.tsx";
import { type Clock, shortTimeText, timeText } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { counted, countText, sentence } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { href } from "../ui/route.ts";
import { AGGREGATES, type Aggregation, MAX_WINDOWS } from "./aggregates.ts";
import type { Drawing, Trace } from "./drawing.ts";
import { stepParts } from "./statements.ts";

const MAX_TEXT_LENGTH = 200;
const MAX_UNSORTED = 4;

export function extentText({ extent }: Trace, clock: Clock): string {
  if (extent === undefined) return "has no points";
  const [first, last] = [extent.first, extent.last].map((time) => timeText(time, clock));
  return first === last ? `has one point, at ${first}` : `has points from ${first} to ${last}`;
}

function remarkOf(trace: Trace, { period, range, aggregation, xy }: Drawing, clock: Clock): string {
  const { error, drawn, aggregated, extent, type } = trace;
  if (error !== undefined) return `${sentence(error.message)} ${error.code}`;
  if (extent === undefined) return "has no points";
  if (xy !== undefined && !xy.paths.includes(trace.path)) return `is ${type}, which an XY plot cannot show`;
  if (xy !== undefined) return xy.paths[0] === trace.path ? "is the x-axis" : "";
  if (aggregated !== undefined) {
    if (aggregated.curve === undefined) return `${extentText(trace, clock)}, and none in this range`;
    if (aggregated.silentSince !== undefined) return `has no data after ${timeText(aggregated.silentSince, clock)}`;
    return aggregated.skipped > 0 ? `has ${counted(aggregated.skipped, "NaN or infinite result")}, not drawn` : "";
  }
  if (aggregation !== undefined) return `is ${type}: not aggregated, and left out of downloads and new panels`;
  if (drawn === undefined) {
    const value = String(extent.lastValue);
    const shown = value.length > MAX_TEXT_LENGTH ? `${value.slice(0, MAX_TEXT_LENGTH)}…` : value;
    return `is ${type}, which cannot be drawn. Last value, at ${timeText(extent.last, clock)}: ${shown}`;
  }
  if (drawn.samples.list.length === 0 && drawn.curve.xs.length > 0)
    return `has no point in this range, and keeps its value of ${timeText(drawn.curve.read(0)[0], clock)}`;
  if (drawn.samples.list.length === 0) return `${extentText(trace, clock)}, and none in this range`;
  const skipped = drawn.samples.list.reduce((sum, sample) => sum + sample.skipped, 0);
  if (skipped > 0) return `has ${counted(skipped, "NaN or infinite value")}, not drawn`;
  // Recent ranges end at the browser's time, and its clock or that of the device may be wrong.
  const endsNow = typeof period === "string" && period !== "yesterday";
  const isAhead = endsNow && extent.last > range.to + (range.to - range.from) / 20n;
  return isAhead ? `also has points in the future, until ${timeText(extent.last, clock)}` : "";
}

interface SeriesListProps {
  readonly colors: ReadonlyMap<string, string>;
  readonly drawing: Drawing | undefined;
  readonly onRemove: (path: string) => void;
}

/** The legend. It also says why a series is missing from the plot. */
export function SeriesList({ colors, drawing, onRemove }: SeriesListProps): JSX.Element {
  const clock = useConsole();
  const entries = Array.from(colors, ([path, color]) => {
    const trace = drawing?.traces.find((each) => each.path === path);
    const remark = drawing && trace ? remarkOf(trace, drawing, clock) : "";
    const isBanded = trace?.drawn !== undefined && isBand(trace.drawn.curve.kind);
    const hasColor = !isBanded && drawing?.xy?.paths[0] !== path;
    return { path, color, hasColor, unit: trace?.unit, error: trace?.error, remark };
  });
  // The remarks would be overlooked at the end of a long list.
  if (entries.length > MAX_UNSORTED) entries.sort((a, b) => Number(a.remark === "") - Number(b.remark === ""));
  return (
    <ul class="legend series-list" aria-label="Chosen series">
      {entries.map(({ path, color, hasColor, unit, error, remark }) => (
        <li key={path} class={error && "bad"}>
          {hasColor && <Swatch color={color} />}
          <span>
            {path} {unit && `(${unit}) `}
            {remark !== "" && <span class="remark">{remark}</span>}
          </span>
          <button type="button" class="button quiet" aria-label={`Remove ${path}`} onClick={() => onRemove(path)}>
            <Icon name="close" />
          </button>
        </li>
      ))}
    </ul>
  );
}

/** True if a series with numbers has too many points to draw each. */
export function hasReducedLines({ traces }: Drawing): boolean {
  return traces.some(({ drawn }) => drawn?.samples.isRaw === false && !isBand(drawn.curve.kind));
}

function resolutionText(drawing: Drawing, clock: Clock): string {
  const { traces, step } = drawing;
  const drawn = traces.flatMap(({ drawn: each, error }) => (each && !error ? each.samples : []));
  const points = drawn.flatMap(({ list }) => list).reduce((sum, { count }) => sum + count, 0);
  if (points === 0) return "";
  if (drawn.every(({ isRaw }) => isRaw)) return `${counted(points, "point")}, not aggregated.`;
  const [count, unit] = stepParts(step, clock);
  const window = `${count} ${unit === "m" ? "min" : unit}`;
  const hasExtremes = hasReducedLines(drawing);
  return `${counted(points, "point")}, drawn as the ${hasExtremes ? "minimum and maximum" : "values"} of every ${window}.`;
}

function aggregationText({ name, interval, refused, range }: Aggregation, clock: Clock): string {
  const [from, to] = [range.from, range.to].map((time) => shortTimeText(time, clock));
  const text = `${AGGREGATES[name]} per ${interval.title}, from ${from} to ${to}.`;
  return refused ? `${text} Per ${refused.title}, this range has more than ${countText(MAX_WINDOWS)} windows.` : text;
}

/** Says what a point of the plot stands for. */
export function captionOf(drawing: Drawing, clock: Clock): string {
  const { aggregation, isBeyondCalendar, style, xy } = drawing;
  const xyPoints = xy?.result?.curves.reduce((sum, { xs }) => sum + xs.length, 0) ?? 0;
  return [
    aggregation && aggregationText(aggregation, clock),
    !aggregation && !xy && resolutionText(drawing, clock),
    xyPoints > 0 && xy?.result && `${counted(xyPoints, "pair")} of values. ${remarksOf(xy.result)}`,
    style === "bars" && hasReducedLines(drawing) && "For bars, choose an aggregate or zoom in.",
    isBeyondCalendar && "Aggregates need a range within the years 1 to 9999.",
  ]
    .filter(Boolean)
    .join(" ");
}

export function SqlDetails({ drawing: { traces, xy } }: { readonly drawing: Drawing }): JSX.Element | null {
  const statements = xy?.result
    ? [xy.sql]
    : traces.flatMap(({ drawn, aggregated }) => (drawn ?? aggregated)?.sql ?? []);
  const sql = statements.map((statement) => `${statement};`).join("\n\n");
  if (sql === "") return null;
  return (
    <details class="explorer-sql">
      <summary>Show the SQL</summary>
      <a href={href("sql", { q: sql })}>Open in the SQL page</a>
      <Code text={sql} />
    </details>
  );
}
