import type { JSX } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { AddToDashboard } from "../dashboards/add-button.tsx";
import { type Lines, MAX_CURVES, seriesColor } from "../plot/curve.ts";
import { PlotOptions } from "../plot/legend.tsx";
import { shortLabels } from "../plot/names.ts";
import { Plot } from "../plot/plot.tsx";
import { useConsole } from "../ui/context.ts";
import { countText } from "../ui/format.ts";
import { Icon } from "../ui/icon.tsx";
import { Empty, Loaded, Notes, Notice } from "../ui/parts.tsx";
import { href } from "../ui/route.ts";
import { Controls, fixedView } from "./controls.tsx";
import { extentText, resolutionText, SeriesList, SqlDetails } from "./details.tsx";
import { type Drawing, useDrawing } from "./drawing.ts";
import { panelSql } from "./statements.ts";
import { SeriesTree } from "./tree/tree.tsx";
import { queryOf, useView, type View } from "./view.ts";

/** Matches the style sheet, which then puts the plot below the tree. */
const NARROW = "(width < 1000px)";
const MAX_NOTES = 3;

/** A series keeps its color while others come and go. */
function useColors(paths: readonly string[]): ReadonlyMap<string, string> {
  const numbers = useRef<readonly (string | undefined)[]>([]);
  return useMemo(() => {
    const owners = numbers.current.map((path) => (paths.includes(path ?? "") ? path : undefined));
    for (const path of paths) if (!owners.includes(path)) owners[[...owners, undefined].indexOf(undefined)] = path;
    numbers.current = owners;
    return new Map(paths.map((path) => [path, seriesColor(owners.indexOf(path))]));
  }, [JSON.stringify(paths)]);
}

interface PictureProps {
  readonly drawing: Drawing;
  readonly colors: ReadonlyMap<string, string>;
  readonly lines: Lines;
  readonly isLoading: boolean;
  readonly onChange: (change: Partial<View>) => void;
}

function NothingDrawn({ drawing: { traces }, onChange }: Pick<PictureProps, "drawing" | "onChange">): JSX.Element {
  const clock = useConsole();
  const trace = traces.find(({ drawn, extent, error }) => drawn && extent && !error);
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

function Picture({ drawing, colors, lines, isLoading, onChange }: PictureProps): JSX.Element {
  const clock = useConsole();
  const [isSeparate, onSeparate] = useState<boolean | undefined>(undefined);
  const { traces, range } = drawing;
  const curves = useMemo(
    () =>
      traces.flatMap(({ path, drawn, error }) => {
        const color = colors.get(path);
        return color && drawn?.curve.xs.length && !error ? { ...drawn.curve, color } : [];
      }),
    [traces, colors],
  );
  const paths = traces.filter(({ drawn, error }) => drawn && !error).map(({ path }) => path);
  const resolution = useMemo(() => resolutionText(drawing, clock), [drawing]);
  const notes = [...new Set(traces.flatMap((trace) => [...trace.notes]))];
  const more = notes.length > MAX_NOTES ? [`${notes.length - MAX_NOTES} more notes are not shown`] : [];
  return (
    <>
      <div class="picture" aria-busy={isLoading}>
        {curves.length === 0 ? (
          <NothingDrawn drawing={drawing} onChange={onChange} />
        ) : (
          <Plot
            label="Plot of the chosen series"
            curves={curves}
            range={range}
            isSeparate={isSeparate}
            onZoom={(to) => onChange(fixedView(to))}
          />
        )}
      </div>
      <div class="row caption">
        <p class="muted">
          {isLoading ? "Loading…" : resolution} {curves.length > 0 && <span class="for-mouse">Drag to zoom.</span>}
        </p>
        <PlotOptions
          curves={curves}
          lines={lines}
          onLines={(chosen) => onChange({ lines: chosen })}
          isSeparate={isSeparate}
          onSeparate={onSeparate}
        />
        {paths.length > 0 && (
          <AddToDashboard
            panel={{ title: shortLabels(paths).join(", "), kind: "plot", sql: panelSql(paths), lines }}
            range={range}
          />
        )}
        <CreateAlertLink paths={[...colors.keys()]} />
        <button type="button" class="button" onClick={() => onChange({ paths: [] })}>
          Remove all
        </button>
      </div>
      <Notes notes={[...notes.slice(0, MAX_NOTES), ...more]} />
    </>
  );
}

export function ExplorerPage(): JSX.Element {
  const [linked, update] = useView();
  const view = { ...linked, paths: linked.paths.slice(0, MAX_CURVES) };
  const { paths, period, isLive } = view;
  const [refused, setRefused] = useState(0);
  const root = useRef<HTMLDivElement>(null);
  const pane = useRef<HTMLElement>(null);
  const colors = useColors(paths);
  const loaded = useDrawing(view, () => Math.max(200, (pane.current?.clientWidth ?? 0) - 120));
  const { data } = loaded;
  const onToggle = (toggled: readonly string[], isChosen: boolean, matches = toggled.length): void => {
    const next = isChosen ? [...new Set([...paths, ...toggled])] : paths.filter((path) => !toggled.includes(path));
    setRefused(isChosen ? Math.max(0, next.length - MAX_CURVES) + matches - toggled.length : 0);
    update({ paths: next.slice(0, MAX_CURVES) });
    if (isChosen && matchMedia(NARROW).matches) root.current?.scrollIntoView();
  };
  // Choosing the current range again reloads it.
  const onChange = (change: Partial<View>): void => {
    if (change.paths !== undefined) setRefused(0);
    if (queryOf({ ...view, ...change }) === queryOf(view)) loaded.refresh();
    update(change);
  };
  const others = refused + linked.paths.length - paths.length;
  return (
    <div class="explorer" ref={root}>
      <section class="card explorer-tree" aria-label="Series">
        <SeriesTree chosen={colors} onToggle={onToggle} />
      </section>
      <section class="card explorer-plot" aria-label="Plot" ref={pane}>
        {paths.length === 0 ? (
          <Empty icon="explorer" title="Choose a series to draw it">
            <p>Open the tree or search it, then click a series. Each further click adds one to the plot.</p>
          </Empty>
        ) : (
          <>
            {data && <Controls period={period ?? data.period} range={data.range} isLive={isLive} onChange={onChange} />}
            {others > 0 && (
              <Notice tone="info">
                A plot has at most {MAX_CURVES} series. The first {paths.length} are drawn, and {countText(others)} more{" "}
                {others === 1 ? "is" : "are"} not.
              </Notice>
            )}
            <Loaded of={loaded}>
              {(drawing) => (
                <Picture
                  key="picture"
                  drawing={drawing}
                  colors={colors}
                  lines={view.lines}
                  isLoading={loaded.isLoading}
                  onChange={onChange}
                />
              )}
            </Loaded>
            <SeriesList colors={colors} drawing={data} onRemove={(path) => onToggle([path], false)} />
            <SqlDetails traces={data?.traces ?? []} />
          </>
        )}
      </section>
    </div>
  );
}
