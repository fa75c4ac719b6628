/* The explorer's plot, and the buttons that act on what it shows. */

import type { Panel } from "@ringtide/proto";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { AddToDashboard, panelStyle } from "../dashboards/add-button.tsx";
import { isCalendarRange } from "../plot/calendar.ts";
import type { Curve, Style } from "../plot/curve.ts";
import { PlotOptions } from "../plot/legend.tsx";
import { shortLabels } from "../plot/names.ts";
import { Plot } from "../plot/plot.tsx";
import { XyAdvice } from "../plot/result-plot.tsx";
import { useConsole } from "../ui/context.ts";
import { Download } from "../ui/download.tsx";
import { Icon } from "../ui/icon.tsx";
import { Empty, ErrorNotice, Notes } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { AGGREGATES, aggregateStyle } from "./aggregates.ts";
import { fixedView } from "./controls.tsx";
import { captionOf, extentText, hasReducedLines } from "./details.tsx";
import type { Drawing } from "./drawing.ts";
import { selectionSql } from "./statements.ts";
import type { View } from "./view.ts";

interface PictureProps {
  readonly view: View;
  readonly drawing: Drawing;
  readonly colors: ReadonlyMap<string, string>;
  readonly isLoading: boolean;
  readonly onChange: (change: Partial<View>) => void;
}

function NothingDrawn({ drawing: { traces, xy }, onChange }: Pick<PictureProps, "drawing" | "onChange">): JSX.Element {
  const clock = useConsole();
  if (xy?.error !== undefined) return <ErrorNotice error={xy.error} />;
  if (xy !== undefined && (xy.paths.length < 2 || xy.result?.unpaired))
    return <XyAdvice unpaired={xy.result?.unpaired} />;
  const trace = traces.find(({ drawn, aggregated, extent, error }) => (drawn ?? aggregated) && extent && !error);
  if (trace === undefined)
    return (
      <Empty icon="explorer" title="Nothing to draw">
        <p>The list below has the reason. Choose a series that has numbers, booleans or texts.</p>
      </Empty>
    );
  return (
    <Empty icon="explorer" title="No points in this range">
      <p>
        {trace.path} {extentText(trace, clock)}.
      </p>
      <button type="button" class="button primary" onClick={() => onChange({ period: "all" })}>
        Show all points
      </button>
    </Empty>
  );
}

function CreateAlertLink({ paths }: { readonly paths: readonly string[] }): JSX.Element | null {
  if (!useConsole().alerts.mayCreate) return null;
  const parameters = paths.map((path) => ["series", path]);
  return (
    <a class="button" href={href("alerts", parameters)}>
      <Icon name="alerts" /> Create alert
    </a>
  );
}

function curvesOf({ traces, xy }: Drawing, colors: PictureProps["colors"]): Curve[] {
  if (xy !== undefined)
    return (xy.result?.curves ?? []).map((curve, at) => ({
      ...curve,
      color: colors.get(xy.curvePaths?.[at] ?? "") ?? "",
    }));
  return traces.flatMap(({ path, drawn, aggregated, error }) => {
    const color = colors.get(path);
    const curve = (drawn ?? aggregated)?.curve;
    return color && curve?.xs.length && !error ? { ...curve, color } : [];
  });
}

function panelOf(paths: readonly string[], { aggregation }: Drawing, style: Style): Panel {
  const names = shortLabels(paths).join(", ");
  const sql = selectionSql(paths, aggregation);
  if (aggregation === undefined) return { title: names, sql, ...panelStyle(style) };
  const title = `${AGGREGATES[aggregation.name]} per ${aggregation.interval.title}: ${names}`;
  return { title, sql, ...panelStyle(aggregateStyle(aggregation.name, style)) };
}

function Actions({ view, drawing, colors, onChange }: PictureProps): JSX.Element {
  const clock = useConsole();
  const { traces, period, asked, range, aggregation, xy } = drawing;
  // One statement cannot select both aggregates and points.
  const selected = traces.filter(({ error, aggregated }) => !error && (aggregation === undefined || aggregated));
  const paths = selected.map(({ path }) => path);
  const drawn = xy?.paths ?? selected.filter((trace) => trace.drawn ?? trace.aggregated).map(({ path }) => path);
  const sql = paths.length === 0 ? undefined : selectionSql(paths, aggregation, { range, clock });
  return (
    <div class="row">
      {drawn.length > 0 && (
        <AddToDashboard panel={panelOf(drawn, drawing, view.style)} range={isCalendarRange(period) ? period : asked} />
      )}
      <CreateAlertLink paths={[...colors.keys()]} />
      {sql !== undefined && <Download sql={sql} zone={clock.zone} range={() => ({ endsMeters: true })} />}
      <button type="button" class="button" onClick={() => onChange({ paths: [] })}>
        Remove all
      </button>
    </div>
  );
}

export function Picture(props: PictureProps): JSX.Element {
  const { view, drawing, colors, isLoading, onChange } = props;
  const clock = useConsole();
  const { isSeparate } = view;
  const { traces, xy } = drawing;
  const curves = useMemo(() => curvesOf(drawing, colors), [drawing, colors]);
  const caption = useMemo(() => captionOf(drawing, clock), [drawing]);
  const notes = [...new Set([...(xy?.notes ?? []), ...traces.flatMap((trace) => [...trace.notes])])];
  // There is no room for a bar for each of thousands of points.
  const onStyle = (style: Style): void =>
    onChange(style === "bars" && hasReducedLines(drawing) ? { style, aggregate: "avg" } : { style });
  const [xPath = "", yPath] = xy?.paths ?? [];
  const swapped = view.paths.map((path) => (path === xPath ? (yPath ?? path) : path === yPath ? xPath : path));
  return (
    <>
      <div class="picture" aria-busy={isLoading}>
        {curves.length === 0 ? (
          <NothingDrawn drawing={drawing} onChange={onChange} />
        ) : (
          <Plot
            // The canvas of an XY plot has no selection.
            key={xy === undefined}
            label="Plot of the chosen series"
            curves={curves}
            range={xy?.result?.range ?? drawing.range}
            xAxis={xy?.result?.xAxis}
            listsLines={false}
            isSeparate={isSeparate}
            {...(xy === undefined && { onZoom: (to) => onChange(fixedView(to)) })}
          />
        )}
      </div>
      <div class="row caption">
        <p class="muted">
          {isLoading ? "Loading…" : caption} {curves.length > 0 && !xy && <span class="for-mouse">Drag to zoom.</span>}
        </p>
        <PlotOptions
          curves={curves}
          style={view.style}
          onStyle={onStyle}
          isSeparate={isSeparate}
          onSeparate={(chosen) => onChange({ isSeparate: chosen })}
        />
        {yPath !== undefined && (
          <button type="button" class="button" onClick={() => onChange({ paths: swapped })}>
            Swap axes
          </button>
        )}
      </div>
      <Actions {...props} />
      <Notes notes={notes} />
    </>
  );
}
