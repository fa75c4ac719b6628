/* The text around the explorer's plot: what it shows, what it leaves out, and its SQL. */

import type { JSX } from "preact";
import { isBand } from "../plot/curve.ts";
import { Swatch } from "../plot/readout.tsx";
import { type Clock, timeText } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { counted, sentence } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { href } from "../ui/route.ts";
import type { Drawing, Trace } from "./drawing.ts";
import { stepParts } from "./statements.ts";

const MAX_TEXT_LENGTH = 200;
const MAX_UNSORTED = 4;

export function extentText({ extent }: Trace, clock: Clock): string {
  if (extent === undefined) return "has no points";
  const [first, last] = [extent.first, extent.last].map((time) => timeText(time, clock));
  return first === last ? `has one point, at ${first}` : `has points from ${first} to ${last}`;
}

function remarkOf(trace: Trace, { period, range }: Drawing, clock: Clock): string {
  const { error, drawn, extent, type } = trace;
  if (error !== undefined) return `${sentence(error.message)} ${error.code}`;
  if (extent === undefined) return "has no points";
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
  const isAhead = typeof period === "string" && extent.last > range.to + (range.to - range.from) / 20n;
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
    const hasColor = trace?.drawn === undefined || !isBand(trace.drawn.curve.kind);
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

export function resolutionText({ traces, step }: Drawing, clock: Clock): string {
  const drawn = traces.flatMap(({ drawn: each, error }) => (each && !error ? each.samples : []));
  const points = drawn.flatMap(({ list }) => list).reduce((sum, { count }) => sum + count, 0);
  if (points === 0) return "";
  if (drawn.every(({ isRaw }) => isRaw)) return `${counted(points, "point")}, not aggregated.`;
  const [count, unit] = stepParts(step, clock);
  const window = `${count} ${unit === "m" ? "min" : unit}`;
  const hasExtremes = traces.some((trace) => trace.drawn?.samples.isRaw === false && !isBand(trace.drawn.curve.kind));
  return `${counted(points, "point")}, drawn as the ${hasExtremes ? "minimum and maximum" : "values"} of every ${window}.`;
}

export function SqlDetails({ traces }: Pick<Drawing, "traces">): JSX.Element | null {
  const sql = traces.flatMap(({ drawn }) => (drawn === undefined ? [] : `${drawn.sql};`)).join("\n\n");
  if (sql === "") return null;
  return (
    <details class="explorer-sql">
      <summary>Show the SQL</summary>
      <a href={href("sql", { q: sql })}>Open in the SQL page</a>
      <Code text={sql} />
    </details>
  );
}
