/* The text around the explorer's plot: what it shows, what it leaves out, and its SQL. */

import type { JSX } from "preact";
import { type Clock, timeText } from "../plot/time.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { counted, sentence } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { href } from "../ui/route.ts";
import type { Drawing, Trace } from "./drawing.ts";
import { stepParts } from "./statements.ts";

const MAX_TEXT_LENGTH = 200;

export function extentText({ extent }: Trace, clock: Clock): string {
  if (extent === undefined) return "has no points";
  const [first, last] = [extent.first, extent.last].map((time) => timeText(time, clock));
  return first === last ? `has one point, at ${first}` : `has points from ${first} to ${last}`;
}

function remarkOf(trace: Trace, clock: Clock): string {
  const { error, drawn, extent, type } = trace;
  if (error !== undefined) return `${sentence(error.message)} ${error.code}`;
  if (extent === undefined) return "has no points";
  if (drawn === undefined) {
    const value = String(extent.lastValue);
    const shown = value.length > MAX_TEXT_LENGTH ? `${value.slice(0, MAX_TEXT_LENGTH)}…` : value;
    return `is ${type}, which cannot be drawn. Last value, at ${timeText(extent.last, clock)}: ${shown}`;
  }
  if (drawn.samples.list.length === 0) return `${extentText(trace, clock)}, and none in this range`;
  const skipped = drawn.samples.list.reduce((sum, sample) => sum + sample.skipped, 0);
  return skipped === 0 ? "" : `has ${counted(skipped, "NaN or infinite value")}, not drawn`;
}

interface SeriesListProps {
  readonly colors: ReadonlyMap<string, string>;
  readonly traces: readonly Trace[];
  readonly onRemove: (path: string) => void;
}

/** The legend. It also says why a series is missing from the plot. */
export function SeriesList({ colors, traces, onRemove }: SeriesListProps): JSX.Element {
  const clock = useConsole();
  return (
    <ul class="legend series-list" aria-label="Chosen series">
      {[...colors].map(([path, color]) => {
        const trace = traces.find((each) => each.path === path);
        const remark = trace === undefined ? "" : remarkOf(trace, clock);
        return (
          <li key={path} class={trace?.error && "bad"}>
            <span class="swatch" style={{ background: color }} />
            <span>
              {path} {remark !== "" && <span class="remark">{remark}</span>}
            </span>
            <button type="button" class="button quiet" aria-label={`Remove ${path}`} onClick={() => onRemove(path)}>
              <Icon name="close" />
            </button>
          </li>
        );
      })}
    </ul>
  );
}

export function resolutionText({ traces, step }: Drawing, clock: Clock): string {
  const drawn = traces.flatMap(({ drawn: each, error }) => (each && !error ? each.samples : []));
  const points = drawn.flatMap(({ list }) => list).reduce((sum, { count }) => sum + count, 0);
  if (points === 0) return "";
  if (drawn.every(({ isRaw }) => isRaw)) return `${counted(points, "point")}, with exact values. Drag to zoom.`;
  const [count, unit] = stepParts(step, clock);
  const window = `${count} ${unit === "m" ? "min" : unit}`;
  return `${counted(points, "point")}, drawn as the minimum and maximum of every ${window}. Drag to zoom.`;
}

export function SqlDetails({ traces }: Pick<Drawing, "traces">): JSX.Element | null {
  const sql = traces.flatMap(({ drawn }) => (drawn === undefined ? [] : `${drawn.sql};`)).join("\n");
  if (sql === "") return null;
  return (
    <details class="explorer-sql">
      <summary>Show the SQL</summary>
      <Code text={sql} />
      <a href={href("sql", { q: sql })}>Open in the SQL page</a>
    </details>
  );
}
